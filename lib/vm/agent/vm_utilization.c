/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps a resource's utilization attributes equal to the size of its guest. */
#include "lib/vm/agent/vm_utilization.h"

#include <glib.h>
#include <inttypes.h>

#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"
#include "lib/util/xml.h"

#define UPDATE_TIMEOUT_MS 10000

static const struct statefile cache_file = { STATEFILE_RUN "/utilization", "", name_valid };

static uint64_t get_number(xmlDoc *status, const char *xpath)
{
	g_autofree char *text = xml_xpath_string(xmlDocGetRootElement(status), xpath);

	return text ? g_ascii_strtoull(text, NULL, 10) : 0;
}

/* Set a utilization attribute of the resource, unless VALUE is 0. */
static int set_attribute(const char *instance, const char *name, uint64_t value,
			 struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *text = g_strdup_printf("%" G_GUINT64_FORMAT, value);

	if (value == 0)
		return 0;
	return RUN(deadline, NULL, err, "crm_resource", "--resource", instance, "--utilization",
		   "--set-parameter", name, "--parameter-value", text);
}

static int update(const struct vm_opts *opts, xmlDoc *status, struct ferry_error *err)
{
	const struct ferry_deadline deadline =
		deadline_min(deadline_half(opts->deadline), UPDATE_TIMEOUT_MS);
	const uint64_t mib = get_number(status, "domain/memory[@unit='KiB']") / 1024;
	const uint64_t host_memory = opts->set_host_memory ? mib : 0;
	const uint64_t hv_memory = opts->set_hv_memory ? mib : 0;
	const uint64_t cpu =
		opts->set_cpu
			? get_number(status, "domain/vcpu/@current | domain/vcpu[not(@current)]")
			: 0;
	g_autofree char *values =
		g_strdup_printf("%" PRIu64 " %" PRIu64 " %" PRIu64, cpu, host_memory, hv_memory);
	g_autofree char *cached = NULL;
	int r;

	statefile_read(&cache_file, opts->instance, &cached, NULL, NULL);
	if (g_strcmp0(cached, values) == 0)
		return 0;
	r = set_attribute(opts->instance, "cpu", cpu, deadline, err);
	if (r < 0)
		return r;
	r = set_attribute(opts->instance, "host_memory", host_memory, deadline, err);
	if (r < 0)
		return r;
	r = set_attribute(opts->instance, "hv_memory", hv_memory, deadline, err);
	if (r < 0)
		return r;
	return statefile_write(&cache_file, opts->instance, values, err);
}

void vm_utilization_update(const struct vm_ctx *vm)
{
	const struct vm_opts *opts = vm->opts;
	struct ferry_error err = FERRY_ERROR_INIT;
	g_autofree char *path = NULL, *xml = NULL;
	xml_autodoc xmlDoc *status = NULL;
	size_t len;

	if (!opts->instance || !(opts->set_cpu || opts->set_host_memory || opts->set_hv_memory))
		return;
	if (opts->probe) {
		vm_utilization_forget(opts);
		return;
	}
	path = virt_status_path(vm->domain);
	if (io_read_file(path, DOMXML_MAX, &xml, &len) < 0)
		return;
	if (xml_read_doc(xml, len, DOMXML_MAX, path, &status, &err) < 0 ||
	    update(opts, status, &err) < 0)
		log_warning("%s: cannot set its utilization: %s", vm->domain, err.text);
}

void vm_utilization_forget(const struct vm_opts *opts)
{
	statefile_remove(&cache_file, opts->instance, NULL);
}
