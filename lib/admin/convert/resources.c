/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest's resources in the cluster, during a conversion. */
#include <errno.h>

#include "lib/admin/cib/layout.h"
#include "lib/admin/cib/manage.h"
#include "lib/admin/cib/remove.h"
#include "lib/admin/convert/convert_priv.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/util/ocf.h"

struct resources {
	xmlDoc *cib;
	const xmlNode *vm; /* the guest's primitive in CIB */
	struct removal removal; /* only from find_resources() */
};

static void resources_clear(struct resources *resources)
{
	removal_clear(&resources->removal);
	xmlFreeDoc(resources->cib);
}

/*
 * Returns 1 with the primitive CONV->instance, 0 if there is none or it is another guest's, or
 * -errno. The guest is identified by its XML file or, in case that has been moved, by its gate.
 */
static int find_primitive(const struct conversion *conv, struct ferry_deadline deadline,
			  struct resources *resources, struct ferry_error *err)
{
	g_autofree char *xpath = g_strdup_printf("resources//primitive[@id='%s']", conv->instance);
	int r;

	if (!conv->instance[0])
		return 0;
	r = resources_read_configuration(deadline, &resources->cib, err);
	if (r < 0)
		return r;
	resources->vm = xml_xpath_node(xmlDocGetRootElement(resources->cib), xpath);
	if (resources->vm && g_str_equal(cib_param(resources->vm, "config"), conv->config))
		return 1;
	return conv->resource[0] && g_str_equal(cib_param(resources->vm, "gate"), conv->resource);
}

/* Returns 1 with all of the guest's RESOURCES, 0 if the cluster has none, or -errno. */
static int find_resources(const struct conversion *conv, struct ferry_deadline deadline,
			  struct resources *resources, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = find_primitive(conv, deadline, resources, err);

	if (r <= 0)
		return r;
	r = resources_plan_remove(xmlDocGetRootElement(resources->cib), conv->instance,
				  &resources->removal, &cause);
	if (r == -ENOENT)
		return 0;
	return r < 0 ? error_copy_as(err, -r, &cause) : 1;
}

int convert_has_resources(const struct conversion *conv, struct ferry_deadline deadline,
			  struct ferry_error *err)
{
	ferry_cleanup(resources_clear) struct resources resources = { 0 };

	return find_primitive(conv, deadline, &resources, err);
}

int resource_uses_config(const struct conversion *conv, const struct convert_opts *opts,
			 struct ferry_error *err)
{
	ferry_cleanup(resources_clear) struct resources resources = { 0 };
	int r = find_primitive(conv, opts->deadline, &resources, err);

	if (r <= 0)
		return r;
	return g_str_equal(cib_param(resources.vm, "config"), conv->config);
}

int convert_set_managed(const struct conversion *conv, bool managed, struct ferry_deadline deadline,
			struct ferry_error *err)
{
	ferry_cleanup(resources_clear) struct resources resources = { 0 };
	int r = find_resources(conv, deadline, &resources, err);

	if (r <= 0)
		return r;
	if (managed)
		return resources_release(&resources.removal, deadline, err);
	r = resources_hold(xmlDocGetRootElement(resources.cib), &resources.removal, deadline, err);
	if (r < 0)
		return r;
	return resources_await_idle(deadline, err);
}

int check_instance(struct conversion *conv, const struct convert_opts *opts,
		   struct ferry_error *err)
{
	ferry_cleanup(resources_clear) struct resources resources = { 0 };
	g_autofree char *id = layout_id(conv->domain);
	int r;

	if (conv->to_plain || (!conv->blank && conv->step != CONVERT_FINISH))
		return 0;
	g_strlcpy(conv->instance, id, sizeof conv->instance);
	r = find_resources(conv, opts->deadline, &resources, err);
	if (r == 0 && conv->configured) {
		r = journal_delete(conv, err);
		if (r < 0)
			return r;
		return error_set(err, OCF_ERR_ARGS, EALREADY,
				 "%s was converted, and has left the cluster since; see "
				 "ferry configure",
				 conv->domain);
	}
	if (r == 0)
		conv->instance[0] = '\0';
	conv->configured |= r > 0;
	return r;
}

bool is_handed_over(const struct conversion *conv, const struct convert_opts *opts)
{
	ferry_cleanup(resources_clear) struct resources resources = { 0 };

	if (find_resources(conv, opts->deadline, &resources, NULL) <= 0)
		return false;
	for (unsigned int i = 0; i < resources.removal.resources->len; i++) {
		g_autofree char *xpath =
			g_strdup_printf("resources/*[@id='%s']//"
					"nvpair[@name='is-managed'][@value='false']",
					(const char *)resources.removal.resources->pdata[i]);

		if (xml_xpath_node(xmlDocGetRootElement(resources.cib), xpath))
			return false;
	}
	return true;
}

int convert_remove_resources(const struct conversion *conv, struct ferry_deadline deadline,
			     struct ferry_error *err)
{
	ferry_cleanup(resources_clear) struct resources resources = { 0 };
	int r = find_resources(conv, deadline, &resources, err);

	if (r <= 0)
		return r;
	r = resources_disable(conv->instance, deadline, err);
	if (r < 0)
		return r;
	r = resources_manage(&resources.removal, deadline, err);
	if (r < 0)
		return r;
	return removal_run(&resources.removal, true, deadline, err);
}
