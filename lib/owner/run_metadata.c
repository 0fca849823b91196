/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Validation and XML form of the run metadata. */
/* Pure: no I/O, no clock. */
#include "lib/owner/run_metadata.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/util/xml.h"

/* In bytes. Ferry writes fewer than 400. */
#define XML_SIZE_MAX 4096

static const char *const state_names[] = {
	[RUN_META_NONE] = "none",
	[RUN_META_RESERVED] = "reserved",
	[RUN_META_HELD] = "held",
	[RUN_META_RUNNING] = "running",
};

const char *run_meta_state_name(enum run_meta_state state)
{
	return (unsigned int)state <= RUN_META_RUNNING ? state_names[state] : "unknown";
}

/* All zeros is the nonce of epoch 0, which no instance may have. */
static bool id_valid(const char *nonce)
{
	return nonce_valid(nonce) && strspn(nonce, "0") != NONCE_LEN;
}

bool run_meta_valid(const struct run_meta *meta)
{
	bool nonce = meta->nonce[0] != '\0', migration = meta->migration[0] != '\0';
	bool source = meta->source[0] != '\0', claim = meta->claim[0] != '\0';

	if ((nonce && !id_valid(meta->nonce)) || (migration && !id_valid(meta->migration)) ||
	    (source && !name_valid(meta->source)) || (claim && !id_valid(meta->claim)) ||
	    meta->epoch >= UINT64_MAX - 1)
		return false;
	switch (meta->state) {
	case RUN_META_NONE:
		return !meta->user_paused && meta->epoch == 0 && !nonce && !migration && !source &&
		       !claim;
	case RUN_META_RESERVED:
		return !meta->user_paused && meta->epoch == 0 && !nonce && !migration && !source;
	case RUN_META_HELD:
		/* It is either a migrated instance or an original: see run_metadata.h. */
		return migration == source && nonce != migration && (migration || meta->epoch > 0);
	case RUN_META_RUNNING:
		return !migration && !source && nonce == (meta->epoch > 0) && (nonce || !claim);
	}
	return false;
}

struct run_meta run_meta_held(uint64_t epoch, const char *nonce)
{
	struct run_meta meta = { .state = RUN_META_HELD, .epoch = epoch };

	snprintf(meta.nonce, sizeof meta.nonce, "%s", nonce);
	return meta;
}

static bool is_run_meta_element(const xmlNode *node)
{
	return node->type == XML_ELEMENT_NODE && strcmp((const char *)node->name, "mark") == 0 &&
	       (!node->ns || strcmp((const char *)node->ns->href, RUN_META_URI) == 0);
}

static int parse_element(const xmlNode *node, struct run_meta *ret_meta, struct ferry_error *err)
{
	struct run_meta meta;
	char state[16], paused[8];
	int r;

	memset(&meta, 0, sizeof meta);
	if (!is_run_meta_element(node))
		return error_fail(err, EINVAL, "<%s> is not Ferry's run metadata",
				  (const char *)node->name);
	r = xml_attr(node, "state", state, sizeof state, err);
	if (r < 0)
		return r;
	for (enum run_meta_state known = RUN_META_RESERVED; known <= RUN_META_RUNNING; known++)
		if (strcmp(state, state_names[known]) == 0)
			meta.state = known;
	if (meta.state == RUN_META_NONE)
		return error_fail(err, EINVAL, "run metadata: unknown state \"%s\"", state);
	r = xml_attr_u64(node, "epoch", UINT64_MAX - 2, &meta.epoch, err);
	if (r == -ENOENT)
		return error_fail(err, EINVAL, "run metadata: missing epoch");
	if (r < 0)
		return r;

	if (xml_attr(node, "nonce", meta.nonce, sizeof meta.nonce, err) < 0 ||
	    xml_attr(node, "move", meta.migration, sizeof meta.migration, err) < 0 ||
	    xml_attr(node, "source", meta.source, sizeof meta.source, err) < 0 ||
	    xml_attr(node, "claim", meta.claim, sizeof meta.claim, err) < 0 ||
	    xml_attr(node, "paused", paused, sizeof paused, err) < 0)
		return -EINVAL;
	if (paused[0] && strcmp(paused, "user") != 0)
		return error_fail(err, EINVAL, "run metadata: invalid value paused=\"%s\"", paused);
	meta.user_paused = paused[0] != '\0';

	if (!run_meta_valid(&meta))
		return error_fail(err, EINVAL,
				  "run metadata: inconsistent attributes for state \"%s\"", state);
	*ret_meta = meta;
	return 0;
}

int run_meta_from_xml(const char *xml, struct run_meta *ret_meta, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	int r = xml_read_doc(xml, strlen(xml), XML_SIZE_MAX, "run metadata", &doc, err);

	if (r < 0)
		return r;
	return parse_element(xmlDocGetRootElement(doc), ret_meta, err);
}

int run_meta_from_domain(const xmlNode *domain, struct run_meta *ret_meta, struct ferry_error *err)
{
	const xmlNode *node = xml_metadata_next(domain, NULL, RUN_META_URI);
	struct run_meta meta;

	memset(&meta, 0, sizeof meta);
	if (node) {
		/* Any element in our namespace must be one that we understand. */
		int r = parse_element(node, &meta, err);

		if (r < 0)
			return r;
		if (xml_metadata_next(domain, node, RUN_META_URI))
			return error_fail(err, EINVAL, "domain has duplicate run metadata");
	}
	*ret_meta = meta;
	return 0;
}

static bool add_prop(xmlNode *node, const char *name, const char *value)
{
	return value[0] == '\0' || xmlNewProp(node, (const xmlChar *)name, (const xmlChar *)value);
}

xmlNode *run_meta_to_node(const struct run_meta *meta)
{
	char epoch[24];
	xmlNode *node;

	if (meta->state == RUN_META_NONE || !run_meta_valid(meta))
		return NULL;
	node = xmlNewNode(NULL, (const xmlChar *)"mark");
	snprintf(epoch, sizeof epoch, "%" PRIu64, meta->epoch);
	if (node && add_prop(node, "state", state_names[meta->state]) &&
	    add_prop(node, "epoch", epoch) && add_prop(node, "nonce", meta->nonce) &&
	    add_prop(node, "move", meta->migration) && add_prop(node, "source", meta->source) &&
	    add_prop(node, "claim", meta->claim) &&
	    add_prop(node, "paused", meta->user_paused ? "user" : ""))
		return node;
	xmlFreeNode(node);
	return NULL;
}

char *run_meta_to_xml(const struct run_meta *meta)
{
	return xml_node_to_text(run_meta_to_node(meta));
}
