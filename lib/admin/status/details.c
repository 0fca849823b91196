/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The checks of a domain that only ferry verify asks for. */
#include "lib/admin/status/details.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "lib/admin/status/drift.h"
#include "lib/admin/status/reach.h"
#include "lib/util/io.h"
#include "lib/util/store_name.h"
#include "lib/util/units.h"
#include "lib/util/xml.h"
#include "lib/vm/virt/host_info.h"
#include "lib/vm/virt/hypervisor.h"
#include "lib/vm/virt/validate.h"

uint64_t details_free_mib(const char *dir)
{
	g_autofree char *parent = g_path_get_dirname(dir);

	if (access(dir, F_OK) < 0 && errno == ENOENT)
		return details_free_mib(parent);
	return io_free_space(dir) / MIB;
}

/* ferry save takes a PERSISTENT domain's definition, and not what runs. */
static void note_drift(const struct guest_definition *guest, const char *part, bool persistent,
		       GPtrArray *problems)
{
	const char *id = json_get_string(guest->request, "id"),
		   *config = json_get_string(guest->request, "config");
	const struct domxml_disk *stale = drift_find_stale_disk(guest->def, guest->live);
	g_autofree char *keep =
		g_strdup_printf("run: ferry %s %s", persistent ? "edit" : "save", id);

	if (stale) {
		problems_add(problems, PROBLEM_STALE_DISK, "",
			     "would start it with %s as %s, but the guest writes to another image",
			     stale->source, stale->target);
		problems_advise(problems,
				"do not restart it, but merge that image back, or if all nodes "
				"share it, %s",
				keep);
	} else if (config[0] && origin_is_outdated(&guest->live->origin, config, guest->xml)) {
		problems_add(problems, PROBLEM_UNSAVED_CHANGE, "",
			     "has changes to its XML that wait for a restart%s%s",
			     part ? ", and runs a domain that differs in the " : "",
			     part ? part : "");
		problems_advise(problems, "run: ferry restart %s", id);
	} else if (part) {
		problems_add(problems, PROBLEM_UNSAVED_CHANGE, "",
			     "runs a domain that differs from its XML in the %s, which a failover "
			     "would undo",
			     part);
		problems_advise(problems, "to keep what runs, %s", keep);
	}
}

int details_compare(const struct guest_definition *guest, GPtrArray *problems,
		    struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL, *live_doc = NULL;
	struct virt_info info = { .persistent = false };
	struct domstatus status;
	const char *part;
	int r;

	if (!virt_status_active(guest->def->name, &status) || status.job == VIRT_JOB_MIGRATION_IN)
		return 0;
	if (!guest->live)
		return error_fail(err, EIO, "libvirt has not described the running domain");
	r = domxml_read_doc(guest->xml, strlen(guest->xml), &doc, err);
	if (r == 0)
		r = domxml_read_doc(guest->live_xml, strlen(guest->live_xml), &live_doc, err);
	if (r == 0)
		r = virt_get_info(guest->dom, &info, err);
	if (r < 0)
		return r;
	part = drift_find(&(struct parsed_domain){ doc, guest->def },
			  &(struct parsed_domain){ live_doc, guest->live });
	note_drift(guest, part, info.persistent, problems);
	return 0;
}

/* Examine the domain that libvirt has. */
static int examine_domain(const struct guest_definition *guest, GPtrArray *problems,
			  struct ferry_error *err)
{
	struct virt_info info;
	const int r = virt_get_info(guest->dom, &info, err);

	if (r < 0)
		return r;
	if (info.autostart) {
		problems_add(problems, PROBLEM_AUTOSTART, "",
			     "would start it at boot, bypassing the cluster");
		problems_advise(problems, "run there: virsh autostart --disable '%s'", info.name);
	}
	return details_compare(guest, problems, err);
}

static void check_cpu(struct virt_conn *conn, const char *xml, GPtrArray *problems)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	g_autofree char *message = NULL;
	const int r = virt_validate_cpu(conn, xml, &cause);
	const char *hint = problem_split_error(cause.text, &message);

	if (r == -EINVAL) {
		problems_add(problems, PROBLEM_CPU, "", "lacks its CPU model: %s", message);
		problems_advise(problems, "%s", hint);
	} else if (r < 0) {
		problems_add(problems, PROBLEM_NO_ANSWER, "", "cannot check its CPU model: %s",
			     message);
	}
}

static void describe_needs(const struct guest_definition *guest, const xmlNode *root,
			   struct json_object *result)
{
	const char *store = json_get_string(guest->request, "store");
	const struct domxml *def = guest->def;

	json_add_u64(result, "memory", def->memory_mib);
	json_add_bool(result, "huge_pages",
		      xml_child(xml_child(root, "memoryBacking"), "hugepages") != NULL);
	json_add_bool(result, "host_cpu",
		      g_str_equal(def->domain_type, "kvm") && def->cpu_mode[0] &&
			      !g_str_equal(def->cpu_mode, "custom"));
	domxml_for_each_disk (disk, def)
		if (domstatus_is_drbd(disk->source))
			json_add_bool(result, "on_drbd", true);
	if (!store[0])
		store = STORE_DEFAULT;
	if (store[0] == '/')
		json_add_u64(result, "store_free", details_free_mib(store));
}

void details_examine(struct virt_conn *conn, struct json_object *servers,
		     const struct guest_definition *guest, struct json_object *result,
		     GPtrArray *problems)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	xml_autodoc xmlDoc *doc = NULL;
	int r = domxml_read_doc(guest->xml, strlen(guest->xml), &doc, &cause);

	describe_needs(guest, xmlDocGetRootElement(doc), result);
	check_cpu(conn, guest->xml, problems);
	reach_check(xmlDocGetRootElement(doc), servers, problems);
	if (r == 0 && guest->dom)
		r = examine_domain(guest, problems, &cause);
	if (r < 0)
		problems_add(problems, PROBLEM_NO_ANSWER, "", "cannot examine its domain: %s",
			     cause.text);
}

static void add_version(struct json_object *versions, const char *name, uint64_t number)
{
	g_autofree char *text =
		g_strdup_printf("%" PRIu64 ".%" PRIu64 ".%" PRIu64, number / 1000000,
				number / 1000 % 1000, number % 1000);

	json_add_string(versions, name, text);
}

int details_describe_host(struct virt_conn *conn, struct json_object *result,
			  struct ferry_error *err)
{
	struct json_object *versions = json_add_object(result, "versions");
	struct virt_host_info host;
	const int r = virt_get_host_info(conn, &host, err);

	if (r < 0)
		return r;
	add_version(versions, hypervisor_get()->name, host.qemu);
	add_version(versions, "libvirt", host.libvirt);
	json_add_string(result, "cpu", host.host_cpu);
	return 0;
}
