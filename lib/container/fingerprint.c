/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a container is created from, and whether that has changed. */
#include "lib/container/fingerprint.h"

#include <errno.h>
#include <string.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/container/driver.h"
#include "lib/util/xml.h"

#define CIB_SECRET "lrm://" /* stands for the value: see cibsecret(8) */
/* The resource with the given ID, if all its parameters are plain values of its own */
#define PLAIN_RESOURCE_XPATH \
	"/cib/configuration/resources//primitive[@id='%s'][not(@template)]" \
	"[not(../instance_attributes)][count(instance_attributes)=1][not(.//rule|.//@id-ref)]"

static void finish_digest(const struct container *ct, GChecksum *sum,
			  char ret_digest[FINGERPRINT_SIZE])
{
	const struct container_opts *opts = ct->opts;
	const char *const values[] = { ct->state.runtime, opts->run_opts, opts->run_cmd, opts->ip,
				       opts->gateway };

	for (size_t i = 0; i < G_N_ELEMENTS(values); i++) {
		const char *value = values[i] ? values[i] : "";

		g_checksum_update(sum, (const guchar *)value, (gssize)strlen(value) + 1);
	}
	g_strlcpy(ret_digest, g_checksum_get_string(sum), FINGERPRINT_SIZE);
}

int container_prepare(const struct container *ct, char ret_fingerprint[FINGERPRINT_SIZE],
		      struct ferry_error *err)
{
	g_autoptr(GChecksum) sum = g_checksum_new(G_CHECKSUM_SHA256);
	const int r = ct->driver->prepare(ct, sum, err);

	if (r < 0)
		return r;
	finish_digest(ct, sum, ret_fingerprint);
	return 0;
}

void container_digest_parameters(const struct container *ct, char ret_digest[FINGERPRINT_SIZE])
{
	g_autoptr(GChecksum) sum = g_checksum_new(G_CHECKSUM_SHA256);
	const char *source = ct->opts->bundle ? ct->opts->bundle : ct->opts->image;

	g_checksum_update(sum, (const guchar *)(source ? source : ""), -1);
	finish_digest(ct, sum, ret_digest);
}

/*
 * Returns the name of a parameter that has another value in the CIB, or NULL if none is known to.
 * Pacemaker gives a stop the parameters of the start, so only the CIB shows a change. Rules and
 * templates are not evaluated.
 */
static const char *find_changed_parameter(const struct container *ct)
{
	const struct container_opts *opts = ct->opts;
	const char *const params[][2] = {
		{ "image", opts->image },     { "run_opts", opts->run_opts },
		{ "run_cmd", opts->run_cmd }, { "bundle", opts->bundle },
		{ "runtime", opts->runtime }, { "ip", opts->ip },
		{ "gateway", opts->gateway },
	};
	g_autofree char *xpath = NULL;
	xml_autodoc xmlDoc *doc = NULL;
	const char *name;

	if (!opts->instance)
		return NULL;
	xpath = g_strdup_printf(PLAIN_RESOURCE_XPATH, opts->instance);
	if (pacemaker_query(NULL, xpath, ct->deadline, &doc, NULL) < 0 || !doc)
		return NULL;
	name = cib_nvpair(xmlDocGetRootElement(doc), "instance_attributes", "name");
	if (strcmp(name[0] ? name : opts->instance, opts->name) != 0 &&
	    strcmp(name, CIB_SECRET) != 0)
		return "name";
	for (size_t i = 0; i < G_N_ELEMENTS(params); i++) {
		const char *value =
			cib_nvpair(xmlDocGetRootElement(doc), "instance_attributes", params[i][0]);

		if (strcmp(value, params[i][1] ? params[i][1] : "") != 0 &&
		    strcmp(value, CIB_SECRET) != 0)
			return params[i][0];
	}
	return NULL;
}

int container_check_current(struct container *ct, struct ferry_error *err)
{
	const char *changed = find_changed_parameter(ct);
	char fingerprint[FINGERPRINT_SIZE];
	int r;

	if (changed)
		return error_fail(err, ESTALE, "the parameter %s has changed", changed);
	/*
	 * A dump would carry podman's restart policy to the next node. Any failure gives -EIO,
	 * after which a stop tries again.
	 */
	if (podman_disable_restart(ct, err) < 0)
		return -EIO;
	r = container_prepare(ct, fingerprint, err);
	if (r < 0)
		return r;
	if (ct->state.fingerprint[0] && strcmp(ct->state.fingerprint, fingerprint) != 0)
		return error_fail(err, ESTALE, "its config.json or parameters have changed");
	memcpy(ct->state.fingerprint, fingerprint, sizeof fingerprint);
	return 0;
}
