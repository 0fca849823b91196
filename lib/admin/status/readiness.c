/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks the guests' definitions against this node, in a child, because libvirt may hang. */
#include "lib/admin/status/readiness.h"

#include <errno.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "lib/admin/cib/inventory.h"
#include "lib/admin/status/details.h"
#include "lib/admin/status/drift.h"
#include "lib/admin/status/problem.h"
#include "lib/util/bounded.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/util/statefile.h"
#include "lib/vm/agent/vm_firmware.h"
#include "lib/vm/agent/vm_overlay.h"
#include "lib/vm/agent/vm_xml.h"
#include "lib/vm/guest/definition.h"
#include "lib/vm/resource/migration_file.h"
#include "lib/vm/virt/hypervisor.h"
#include "lib/vm/virt/validate.h"

#define REPLY_MAX (1024 * 1024)
/* No guest is begun in the last quarter of the time, so that the results arrive in time. */
#define LAST_SHARE 4

#define VIRTQEMUD_SOCKET "/run/libvirt/virtqemud-sock"
#define TRIAL_DOMAIN "ferry-trial"

struct readiness {
	struct bounded_output output;
	struct json_object *requests;
	bool with_details;
	struct ferry_deadline deadline;
	int answered_fd; /* an eventfd, which the child signals once libvirtd has answered */
};

/* What the child uses for all guests. */
struct examiner {
	struct virt_conn *conn;
	struct virt_validator *validator;
	bool with_details;
	struct json_object *servers;
};

static void note_missing_cds(const struct domxml *def, GPtrArray *problems)
{
	domxml_for_each_disk (disk, def)
		if (disk->droppable && disk->source[0] && access(disk->source, R_OK) < 0)
			problems_add(problems, PROBLEM_CD_IMAGE, "",
				     "lacks %s, and would leave that drive empty", disk->source);
}

static void note_firmware(const struct domxml *def, const char *xml, struct json_object *result)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	char resource[NAME_SIZE];

	/* A gate replicates the firmware state. Each call below would parse XML to learn that. */
	if (domxml_find_gate(def, resource))
		return;
	if (vm_firmware_check(xml, &cause) < 0)
		json_add_string(result, "firmware_problem", cause.text);
	for (int i = 0; i < FIRMWARE_FILES; i++) {
		const struct firmware_location found = vm_firmware_locate(xml, i);

		if (found.place == FIRMWARE_MISSING)
			json_add_string(result, "firmware_missing", found.path);
		if (found.place == FIRMWARE_SHARED)
			json_add_bool(result, "firmware_shared", true);
	}
}

/*
 * Add a notice if libvirt has a definition of DOM that differs from FILE, the text of its XML file.
 * Ferry's domains are transient, but virsh edit and virt-manager make them persistent.
 */
static void note_edit(struct virt_dom *dom, const char *id, const char *file, GPtrArray *problems)
{
	g_autofree char *defined = NULL;
	struct virt_info info;

	if (!dom || virt_get_info(dom, &info, NULL) < 0 || !info.persistent ||
	    definition_read(dom, &defined, NULL) < 0 || strcmp(defined, file) == 0)
		return;
	if (info.state == VIRT_OFF) {
		problems_add(problems, PROBLEM_UNSAVED_CHANGE, "",
			     "has a definition in libvirt that the cluster does not use");
		problems_advise(problems,
				"copy what you need to its file, and run there: virsh undefine "
				"--keep-nvram --keep-tpm '%s'",
				info.name);
	} else {
		problems_add(problems, PROBLEM_UNSAVED_CHANGE, "",
			     "has a definition in libvirt that differs from its file");
		problems_advise(problems, "to keep that, run: ferry save %s", id);
	}
}

/*
 * Add a notice if the running domain has a disk that DEF lacks. A failover would leave that disk
 * behind, and a migration may be refused.
 */
static void note_hot_plugged(const struct domxml *def, const struct domxml *live,
			     GPtrArray *problems)
{
	domxml_for_each_disk (disk, live) {
		if (!disk->source[0] || domxml_find_disk(def, disk->target))
			continue;
		problems_add(problems, PROBLEM_UNSAVED_CHANGE, "",
			     "runs it with %s (%s), which its XML lacks", disk->target,
			     disk->source);
		problems_advise(problems, "if all nodes share that, add it to the XML on each, "
					  "else detach it");
	}
}

static void note_disk_job(const char *name, GPtrArray *problems)
{
	json_auto struct json_object *journal = NULL;

	if (statefile_read_json(&vm_disk_journal, name, &journal, NULL) < 0)
		return;
	/* Until then, the XML and the domain differ, and a restart is the wrong cure. */
	for (unsigned int i = problems->len; i-- > 0;)
		if (((const struct problem *)problems->pdata[i])->code == PROBLEM_UNSAVED_CHANGE)
			g_ptr_array_remove_index(problems, i);
	problems_add(problems, PROBLEM_JOB, "", "has an unfinished change of a disk");
	problems_advise(problems, "if that was interrupted, run: %s",
			json_get_string(journal, "command"));
}

/* Get the XML from which this node would start the guest. The caller frees it. */
static int read_xml(const struct vm_opts *opts, const char *id, struct virt_dom *dom,
		    char **ret_xml, struct ferry_error *err)
{
	int r;

	if (!opts->config && !dom)
		return error_set(err, OCF_ERR_INSTALLED, ENOENT, "it is not defined in libvirt");
	if (!opts->config)
		return virt_get_definition(dom, ret_xml, err);
	r = io_read_file(opts->config, DOMXML_MAX, ret_xml, NULL);
	if (r < 0)
		return error_set(err, OCF_ERR_INSTALLED, -r, "%s: %s; run: ferry repair %s",
				 opts->config, strerror(-r), id);
	return 0;
}

/*
 * Returns a digest of the UUID and the writable disks, which the caller frees. The rest is left
 * out, because each node's libvirt completes a definition in its own way.
 */
static char *digest_definition(const struct domxml *def)
{
	g_autoptr(GString) text = g_string_new(def->uuid);

	domxml_for_each_disk (disk, def)
		if (!disk->readonly && disk->source[0])
			g_string_append_printf(text, "\n%s %s", disk->pool, disk->source);
	return g_compute_checksum_for_string(G_CHECKSUM_SHA256, text->str, -1);
}

static void examine_guest(const struct examiner *examiner, struct json_object *request,
			  struct json_object *result, struct findings *findings)
{
	const struct vm_opts opts = { .config = json_get_optional(request, "config"),
				      .gate = json_get_optional(request, "gate") };
	const char *id = json_get_string(request, "id"), *name = json_get_optional(request, "name");
	struct virt_validator *validator = examiner->validator;
	g_autofree char *xml = NULL, *live_xml = NULL, *digest = NULL;
	g_autofree struct domxml *def = NULL, *live = NULL;
	g_autoptr(GPtrArray) problems = problems_new();
	struct virt_dom *dom = NULL;
	struct guest_definition guest;
	struct domstatus status;

	if (!opts.config && name)
		dom = virt_validator_find(validator, name);
	if (read_xml(&opts, id, dom, &xml, findings_next(findings)) < 0)
		return;
	def = vm_xml_parse(&opts, xml, strlen(xml), findings);
	if (!def)
		return;
	vm_overlay_check_note(def, json_get_string(request, "overlay"), findings_next(findings));
	vm_xml_validate_files(&opts, def, json_get_bool(request, "has_disks"), findings);
	virt_validator_check(validator, def, xml, strlen(xml), findings);
	note_missing_cds(def, problems);
	note_firmware(def, xml, result);

	if (opts.config)
		digest = g_compute_checksum_for_string(G_CHECKSUM_SHA256, xml, -1);
	else
		digest = digest_definition(def);
	json_add_string(result, "digest", digest);
	json_add_bool(result, "defined", !opts.config);
	if (opts.config) {
		dom = virt_validator_find(validator, def->name);
		note_edit(dom, id, xml, problems);
	}
	if (dom && virt_status_active(def->name, &status) &&
	    virt_get_live_xml(dom, &live_xml, NULL) == 0 &&
	    domxml_new(live_xml, strlen(live_xml), &live, NULL) == 0)
		note_hot_plugged(def, live, problems);
	guest = (struct guest_definition){ request, dom, xml, def, live_xml, live };
	if (examiner->with_details)
		details_examine(examiner->conn, examiner->servers, &guest, result, problems);
	else if (live && !drift_find_stale_disk(def, live)) /* an overlay is reported elsewhere */
		details_compare(&guest, problems, NULL);
	note_disk_job(def->name, problems);
	json_add(result, "problems", problems_to_json(problems));
}

static int examine_all(void *arg, int fd, struct ferry_error *err)
{
	const struct readiness *readiness = arg;
	const struct ferry_deadline last =
		deadline_reserve(readiness->deadline, LAST_SHARE, INT32_MAX);
	json_auto struct json_object *reply = json_object_new_object();
	struct json_object *results = json_add_object(reply, "readiness");
	json_auto struct json_object *servers = json_object_new_object();
	virt_autoconn struct virt_conn *conn = NULL;
	virt_autovalidator struct virt_validator *validator = NULL;
	const char *text;
	int r = virt_open(hypervisor_get()->system_uri, &conn, err);

	if (r < 0)
		return r;
	/* Listing the domains locks each of them, so a report that needs no list does without. */
	if (readiness->requests)
		r = virt_validator_new(conn, &validator, err);
	if (r < 0)
		return r;
	/* A libvirtd that is deadlocked on one domain still accepts connections for a while. */
	eventfd_write(readiness->answered_fd, 1);
	if (readiness->with_details)
		r = details_describe_host(conn, json_add_object(reply, "hypervisor"), err);
	if (r < 0)
		return r;
	json_for_each (request, readiness->requests) {
		const struct examiner examiner = { conn, validator, readiness->with_details,
						   servers };
		struct findings findings = FINDINGS_INIT;
		struct json_object *result, *obstacles;

		if (json_get_number(request, "kind") != GUEST_VM || deadline_passed(last))
			continue;
		result = json_add_object(results, json_get_string(request, "id"));
		examine_guest(&examiner, request, result, &findings);
		obstacles = json_add_array(result, "obstacles");
		for (size_t i = 0;
		     findings_get(&findings, i) && (i == 0 || readiness->with_details); i++)
			json_append(obstacles,
				    json_object_new_string(findings_get(&findings, i)->text));
	}
	text = json_object_to_json_string(reply);
	return io_write_all(fd, text, strlen(text));
}

struct readiness *readiness_begin(struct json_object *args, struct ferry_deadline deadline)
{
	struct readiness *readiness = g_new(struct readiness, 1);

	*readiness = (struct readiness){
		.output = { .fn = examine_all, .arg = readiness },
		.with_details = json_get_bool(args, "details"),
		.deadline = deadline,
		.answered_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
	};
	if (json_get_bool(args, "readiness"))
		readiness->requests = json_object_object_get(args, "guests");
	bounded_output_begin("connecting", &readiness->output);
	return readiness;
}

int readiness_end(struct readiness *readiness, struct json_object *reply, struct ferry_error *err)
{
	ferry_autoclose int answered_fd = readiness->answered_fd;
	struct ferry_error cause = FERRY_ERROR_INIT;
	g_autofree char *text = NULL;
	json_auto struct json_object *results = NULL;
	eventfd_t count;
	int r = bounded_output_end(&readiness->output, REPLY_MAX, readiness->deadline, &text,
				   &cause);

	g_free(readiness);
	results = r < 0 ? NULL : json_read_object(text, strlen(text), NULL);
	if (results)
		json_add_all(reply, results);
	/* A later failure need not be libvirtd's: a guest's file system may hang too. */
	if (r < 0 && eventfd_read(answered_fd, &count) < 0)
		return error_fail(err, -r,
				  "libvirtd does not answer: %s; if that lasts, run there: "
				  "systemctl restart %s",
				  cause.text,
				  access(VIRTQEMUD_SOCKET, F_OK) == 0 ? "virtqemud" : "libvirtd");
	return 0;
}

/* Make the XML of a trial domain, without the guest's identity or any device with its data. */
static int make_trial_xml(const char *xml, char **ret_xml, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	xmlNode *root;
	int r = domxml_read_doc(xml, strlen(xml), &doc, err);

	if (r < 0)
		return r;
	root = xmlDocGetRootElement(doc);
	xml_remove_all(root,
		       "uuid | metadata | sysinfo | *[namespace-uri() != ''] | "
		       "os/smbios | os/firmware | os/loader | os/nvram | "
		       "devices/disk | devices/filesystem | devices/hostdev | devices/lease | "
		       "devices/memory | devices/pstore | devices/shmem | devices/tpm");
	/* A virtual switch would take the port away from the running guest. */
	xml_remove_all(root, "devices/interface[@type='hostdev' or virtualport]");
	xml_remove_all(root, "devices/interface/mac");
	/* The running guest may write to the same log files, so they must not be truncated. */
	xml_for_each_match (log, root, "devices//log | devices//*[@type='file']/source")
		xml_set(log, "append", "on");
	xmlUnsetProp(xml_child(root, "os"), BAD_CAST "firmware");
	xmlNodeSetContent(xml_need_child(root, "name"), BAD_CAST TRIAL_DOMAIN);
	return xml_print(doc, ret_xml, err);
}

static int try_start(struct json_object *args, struct json_object *reply,
		     struct ferry_deadline deadline, struct ferry_error *err)
{
	const struct vm_opts opts = { .config = json_get_optional(args, "config") };
	g_autofree char *xml = g_strdup(json_get_optional(args, "xml")), *trial = NULL;
	const char *name = json_get_string(args, "name");
	virt_autoconn struct virt_conn *conn = NULL;
	virt_autodom struct virt_dom *dom = NULL;
	int r;

	if (!hypervisor_get()->try_create)
		return 0;
	r = virt_open(hypervisor_get()->system_uri, &conn, err);
	if (r < 0)
		return r;
	if (!xml) {
		r = virt_lookup(conn, name, &dom, err);
		if (r < 0)
			return r;
		r = read_xml(&opts, name, dom, &xml, err);
		if (r < 0)
			return r;
	}
	r = make_trial_xml(xml, &trial, err);
	if (r < 0)
		return r;
	return hypervisor_get()->try_create(conn, trial, err);
}

const struct node_op readiness_op_try_start = { "try-start", try_start };
