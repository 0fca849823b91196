/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which cluster and which resource a container's name belongs to. */
#include "lib/container/name.h"

#include <errno.h>
#include <string.h>

#include "lib/cluster/pacemaker.h"
#include "lib/owner/cib.h"
#include "lib/util/bounded.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/util/xml.h"

#define IS_CONTAINER "@provider='ferry' and @type='container'"
#define NAME_VALUE "instance_attributes/nvpair[@name='name']/@value"
/* The container resources with a given name, which may come from a template or from the ID */
#define SAME_NAME_XPATH \
	"/cib/configuration/resources//primitive[@id%s'%s']" \
	"[(" IS_CONTAINER ") or @template=//template[" IS_CONTAINER "]/@id]" \
	"[" NAME_VALUE "='%s' or (not(" NAME_VALUE ") and " \
	"(@id='%s' or @template=//template[" NAME_VALUE "='%s']/@id))]"

/* Returns a digest that identifies this cluster even without its CIB. The caller frees it. */
static char *get_cluster_digest(void)
{
	static const char *const files[] = { "/etc/corosync/authkey",
					     "/etc/corosync/corosync.conf" };
	g_autoptr(GChecksum) sum = g_checksum_new(G_CHECKSUM_SHA256);

	for (size_t i = 0; i < G_N_ELEMENTS(files); i++) {
		g_autofree char *data = NULL;
		gsize len;

		if (g_file_get_contents(files[i], &data, &len, NULL))
			g_checksum_update(sum, (const guchar *)data, (gssize)len);
	}
	return g_strdup(g_checksum_get_string(sum));
}

static int claim_store(void *arg, void *reply, struct ferry_error *err)
{
	const struct container *ct = arg;
	g_autofree char *path =
		g_strdup_printf("%s/.%s.ferry-cluster", ct->opts->store, ct->opts->name);
	g_autofree char *digest = get_cluster_digest(), *last = NULL;
	const bool is_free = access(ct->shared.file, F_OK) < 0 && errno == ENOENT;
	bool found = false;
	struct owner_record owner;
	int r = 0;

	if (io_read_file(path, strlen(digest) + 1, &last, NULL) == 0 && strcmp(last, digest) == 0)
		return 0;
	if (!is_free)
		r = owner_cib_read(ct->uuid, ct->deadline, &found, &owner, err);
	if (r < 0)
		return r;
	if (!is_free && !(found && owner.has_sidecar))
		return error_set(err, OCF_ERR_INSTALLED, EEXIST,
				 "checkpoint_store has a container of this name that is not known "
				 "to be this cluster's; set another name or store, or if it is the "
				 "same container, delete %s",
				 ct->shared.file);
	/*
	 * Ignore a failure: a full disk must not prevent a start, and the file is needed only if
	 * the CIB loses the owner record.
	 */
	io_replace_file(path, digest, strlen(digest), 0600);
	return 0;
}

int container_claim_store(struct container *ct, struct ferry_error *err)
{
	if (container_store_is_local(ct->opts))
		return 0;
	return bounded("checking checkpoint_store", claim_store, ct, NULL, 0, ct->deadline, err);
}

/*
 * Returns -EEXIST if a resource in the CIB has the container's name. RELATION is "=" to consider
 * only the resource ID, or "!=" to consider all others.
 */
static int check_unique(const struct container *ct, const char *relation, const char *id,
			struct ferry_error *err)
{
	const char *name = ct->opts->name;
	g_autofree char *xpath = g_strdup_printf(SAME_NAME_XPATH, relation, id, name, name, name);
	ferry_autofree char *other = NULL;
	xml_autodoc xmlDoc *doc = NULL;
	int r = pacemaker_query(NULL, xpath, ct->deadline, &doc, err);

	if (r < 0 || !doc)
		return r;
	other = xml_xpath_string(xmlDocGetRootElement(doc), "//primitive/@id");
	return error_set(err, OCF_ERR_CONFIGURED, EEXIST,
			 "the resource %s has the same name; give one of them another", other);
}

/*
 * Returns -EEXIST if the resource that the state file names still has the container. Otherwise that
 * resource has been renamed. This retries until the CIB answers, because after an error Pacemaker
 * would restart the container (in a monitor) or fence the node (in a stop).
 */
static int check_holder(const struct container *ct, struct ferry_error *err)
{
	for (;;) {
		const int r = check_unique(ct, "=", ct->state.instance, err);

		if (r == 0 || r == -EEXIST ||
		    deadline_poll_ms(ct->deadline) < 2 * CONTAINER_RETRY_MS)
			return r;
		error_clear(err);
		deadline_sleep(ct->deadline, CONTAINER_RETRY_MS);
	}
}

int container_check_resource(const struct container *ct, bool starting, struct ferry_error *err)
{
	const char *self = ct->opts->instance, *holder = ct->state.instance;
	struct owner_record owner;
	bool found = false;
	int r;

	if (!self || strcmp(self, holder) == 0)
		return 0;
	if (holder[0])
		return check_holder(ct, err);
	if (!starting)
		return 0;
	r = owner_cib_read(ct->uuid, ct->deadline, &found, &owner, NULL);
	if (r == 0 && found && strcmp(owner.resource, self) == 0)
		return 0;
	return check_unique(ct, "!=", self, err);
}
