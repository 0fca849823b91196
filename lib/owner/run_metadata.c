/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
#include "lib/owner/run_metadata.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/util/ocf.h"
#include "lib/util/xml.h"

#define MARK_MAX 4096 /* bytes of the element's text; ours have under 400 */

static const char *const state_names[] = {
	[RUN_META_NONE] = "none",
	[RUN_META_RESERVED] = "reserved",
	[RUN_META_HELD] = "held",
	[RUN_META_RUNNING] = "running",
};

const char *run_meta_state_name(enum run_meta_state s)
{
	return (unsigned int)s <= RUN_META_RUNNING ? state_names[s] : "unknown";
}

/* All zeros is the nonce of a disk that never ran: no copy may claim it. */
static bool is_claim(const char *nonce)
{
	return nonce_valid(nonce) && strspn(nonce, "0") != NONCE_LEN;
}

bool run_meta_valid(const struct run_meta *meta)
{
	bool nonce = meta->nonce[0] != '\0', move = meta->move[0] != '\0';
	bool source = meta->source[0] != '\0', claim = meta->claim[0] != '\0';

	if ((nonce && !is_claim(meta->nonce)) || (move && !is_claim(meta->move)) ||
	    (source && !name_valid(meta->source)) || (claim && !is_claim(meta->claim)) ||
	    meta->epoch >= UINT64_MAX - 1)
		return false;
	switch (meta->state) {
	case RUN_META_NONE:
		return !meta->user_paused && meta->epoch == 0 && !nonce && !move && !source &&
		       !claim;
	case RUN_META_RESERVED:
		return !meta->user_paused && meta->epoch == 0 && !nonce && !move && !source;
	case RUN_META_HELD:
		return move == source && nonce != move && (move || meta->epoch > 0);
	case RUN_META_RUNNING:
		return !move && !source && nonce == (meta->epoch > 0) && (nonce || !claim);
	}
	return false;
}

struct run_meta run_meta_held(uint64_t epoch, const char *nonce)
{
	struct run_meta meta = { .state = RUN_META_HELD, .epoch = epoch };

	snprintf(meta.nonce, sizeof meta.nonce, "%s", nonce);
	return meta;
}

static bool mark_is_node(const xmlNode *node)
{
	return node->type == XML_ELEMENT_NODE && strcmp((const char *)node->name, "mark") == 0 &&
	       (!node->ns || strcmp((const char *)node->ns->href, RUN_META_URI) == 0);
}

static int state_from_name(const char *name, enum run_meta_state *ret)
{
	for (enum run_meta_state s = RUN_META_RESERVED; s <= RUN_META_RUNNING; s++) {
		if (strcmp(name, state_names[s]) == 0) {
			*ret = s;
			return 0;
		}
	}
	return -EINVAL;
}

int run_meta_from_node(const xmlNode *node, struct run_meta *ret_run_meta, struct ferry_error *err)
{
	struct run_meta meta;
	char state[16], paused[8];
	int r;

	memset(&meta, 0, sizeof meta);
	if (!mark_is_node(node))
		return error_set(err, OCF_ERR_GENERIC, EINVAL, "<%s> is not Ferry's mark",
				 (const char *)node->name);
	r = xml_attr(node, "state", state, sizeof state, err);
	if (r < 0)
		return r;
	if (state_from_name(state, &meta.state) < 0)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "Ferry's mark has the unknown state \"%s\"", state);
	r = xml_attr_u64(node, "epoch", UINT64_MAX - 2, &meta.epoch, err);
	if (r == -ENOENT)
		return error_set(err, OCF_ERR_GENERIC, EINVAL, "Ferry's mark has no epoch");
	if (r == 0)
		r = xml_attr(node, "nonce", meta.nonce, sizeof meta.nonce, err);
	if (r == 0)
		r = xml_attr(node, "move", meta.move, sizeof meta.move, err);
	if (r == 0)
		r = xml_attr(node, "source", meta.source, sizeof meta.source, err);
	if (r == 0)
		r = xml_attr(node, "claim", meta.claim, sizeof meta.claim, err);
	if (r == 0)
		r = xml_attr(node, "paused", paused, sizeof paused, err);
	if (r == 0 && paused[0] && strcmp(paused, "user") != 0)
		r = error_set(err, OCF_ERR_GENERIC, EINVAL,
			      "Ferry's mark says that it was paused by \"%s\"", paused);
	meta.user_paused = r == 0 && paused[0];
	if (r == 0 && !run_meta_valid(&meta))
		r = error_set(err, OCF_ERR_GENERIC, EINVAL,
			      "Ferry's mark \"%s\" contradicts itself", state);
	if (r == 0)
		*ret_run_meta = meta;
	return r;
}

int run_meta_from_xml(const char *xml, struct run_meta *ret_run_meta, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	int r = xml_read_doc(xml, strlen(xml), MARK_MAX, "Ferry's mark", &doc, err);

	return r < 0 ? r : run_meta_from_node(xmlDocGetRootElement(doc), ret_run_meta, err);
}

int run_meta_from_domain(const xmlNode *domain, struct run_meta *ret_run_meta,
			 struct ferry_error *err)
{
	struct run_meta meta;
	bool found = false;

	memset(&meta, 0, sizeof meta);
	for (const xmlNode *md = xml_child(domain, "metadata"); md; md = xml_next(md, "metadata")) {
		for (const xmlNode *n = md->children; n; n = n->next) {
			int r;

			/* Any element in our namespace must be one that we understand. */
			if (n->type != XML_ELEMENT_NODE || !n->ns ||
			    strcmp((const char *)n->ns->href, RUN_META_URI) != 0)
				continue;
			if (found)
				return error_set(err, OCF_ERR_GENERIC, EINVAL,
						 "the domain has two of Ferry's marks");
			r = run_meta_from_node(n, &meta, err);
			if (r < 0)
				return r;
			found = true;
		}
	}
	*ret_run_meta = meta;
	return 0;
}

static bool add_prop(xmlNode *n, const char *name, const char *value)
{
	return value[0] == '\0' || xmlNewProp(n, (const xmlChar *)name, (const xmlChar *)value);
}

xmlNode *run_meta_to_node(const struct run_meta *meta)
{
	char epoch[24];
	xmlNode *n;

	if (meta->state == RUN_META_NONE || !run_meta_valid(meta))
		return NULL;
	n = xmlNewNode(NULL, (const xmlChar *)"mark");
	snprintf(epoch, sizeof epoch, "%" PRIu64, meta->epoch);
	if (n && add_prop(n, "state", state_names[meta->state]) && add_prop(n, "epoch", epoch) &&
	    add_prop(n, "nonce", meta->nonce) && add_prop(n, "move", meta->move) &&
	    add_prop(n, "source", meta->source) && add_prop(n, "claim", meta->claim) &&
	    add_prop(n, "paused", meta->user_paused ? "user" : ""))
		return n;
	xmlFreeNode(n);
	return NULL;
}

char *run_meta_to_xml(const struct run_meta *meta)
{
	xmlNode *n = run_meta_to_node(meta);
	xmlBuffer *buf = n ? xmlBufferCreate() : NULL;
	char *copy = NULL;

	if (buf && xmlNodeDump(buf, NULL, n, 0, 0) >= 0)
		copy = strdup((const char *)xmlBufferContent(buf));
	if (buf)
		xmlBufferFree(buf);
	xmlFreeNode(n);
	return copy;
}
