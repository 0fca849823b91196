/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads a guest's definition on its node, and writes it on the others. */
#include "lib/admin/definition/definition.h"

#include <errno.h>
#include <string.h>

#include "lib/admin/status/drift.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/xml.h"
#include "lib/vm/agent/vm_firmware.h"
#include "lib/vm/agent/vm_overlay.h"
#include "lib/vm/guest/definition.h"
#include "lib/vm/resource/config.h"
#include "lib/vm/resource/config_file.h"
#include "lib/vm/resource/identity.h"
#include "lib/vm/resource/local.h"

/*
 * Returns -ESTALE if the guest runs behind a gate, but XML has none. libvirt may still have a
 * definition from before the guest was adopted or converted.
 */
static int check_gate(const char *name, const char *xml, struct ferry_error *err)
{
	g_autofree struct domxml *def = NULL;
	struct domstatus status;
	char gate[NAME_SIZE];
	int r;

	if (!virt_status_active(name, &status))
		return error_fail(err, ESRCH, "%s is not running", name);
	if (!status.gate[0])
		return 0;
	r = domxml_new(xml, strlen(xml), &def, err);
	if (r < 0 || domxml_find_gate(def, gate))
		return r;
	return error_fail(err, ESTALE,
			  "libvirt's definition of %s is outdated, and has no gate; on its node, "
			  "run: virsh undefine --keep-nvram --keep-tpm '%s'",
			  name, name);
}

static bool has_image(const struct domxml *def, const struct domxml_disk *image)
{
	domxml_for_each_disk (disk, def)
		if (strcmp(disk->source, image->source) == 0 &&
		    strcmp(disk->pool, image->pool) == 0 &&
		    strcmp(disk->server, image->server) == 0 &&
		    strcmp(disk->format, image->format) == 0)
			return true;
	return false;
}

/* A disk with the guest's data that DEF has and OTHER lacks, or NULL. */
static const struct domxml_disk *find_extra(const struct domxml *def, const struct domxml *other)
{
	domxml_for_each_disk (disk, def)
		if (!disk->readonly && !disk->transient && !has_image(other, disk))
			return disk;
	return NULL;
}

/*
 * Returns -ESTALE if XML has another disk in place of one that LIVE writes to, because that may be
 * an old copy. An edit that only adds or only removes disks is accepted.
 */
static int check_not_replaced(const struct domxml *live, const char *xml, struct ferry_error *err)
{
	g_autofree struct domxml *def = NULL;
	const struct domxml_disk *defined, *used;
	int r = domxml_new(xml, strlen(xml), &def, err);

	if (r < 0)
		return r;
	defined = find_extra(def, live);
	used = find_extra(live, def);
	if (!defined || !used)
		return 0;
	return error_fail(err, ESTALE,
			  "%s writes to %s, but libvirt's definition has %s instead; correct that "
			  "on its node, with: virsh edit '%s'",
			  live->name, used->source, defined->source, live->name);
}

/* Whether the running domain LIVE has other disks, CDs, interfaces, CPUs or memory than XML. */
static bool has_drifted(const char *xml, const char *live_xml, struct domxml *live)
{
	xml_autodoc xmlDoc *doc = NULL, *live_doc = NULL;
	g_autofree struct domxml *def = NULL;

	if (domxml_new(xml, strlen(xml), &def, NULL) < 0 ||
	    domxml_read_doc(xml, strlen(xml), &doc, NULL) < 0 ||
	    domxml_read_doc(live_xml, strlen(live_xml), &live_doc, NULL) < 0 ||
	    def->ndisks != live->ndisks)
		return true;
	domxml_for_each_disk (disk, live)
		if (!disk->transient && !has_image(def, disk))
			return true;
	return drift_find(&(struct parsed_domain){ doc, def },
			  &(struct parsed_domain){ live_doc, live }) != NULL;
}

/*
 * Read the definition to save. libvirt shows an undefined domain's old definition for as long as
 * the guest runs; if the guest has changed since, use the running domain's XML instead.
 */
static int read_current(const struct local_domain *guest, char **ret_text, struct ferry_error *err)
{
	g_autofree char *xml = NULL;
	int r = definition_read(guest->dom, ret_text, err);

	if (r < 0 || guest->info.persistent)
		return r;
	r = virt_get_xml(guest->dom, &xml, err);
	if (r < 0 || !has_drifted(*ret_text, xml, guest->def))
		return r;
	g_clear_pointer(ret_text, g_free);
	return definition_format(xml, ret_text, err);
}

/* Returns a gate that DEF has, and that both A and B lack; or NULL. */
static const struct domxml_disk *find_extra_gate(const struct domxml *def, const struct domxml *a,
						 const struct domxml *b)
{
	char resource[NAME_SIZE];

	domxml_for_each_disk (disk, def)
		if (domxml_gate_resource(disk->source, resource) && !has_image(a, disk) &&
		    !has_image(b, disk))
			return disk;
	return NULL;
}

/* Returns -ESTALE if XML, in place of FILE (may be NULL), would undo the work of ferry disk. */
static int check_same_gates(const struct domxml *live, const char *xml, const char *file,
			    struct ferry_error *err)
{
	g_autofree struct domxml *new = NULL, *old = NULL;
	const struct domxml_disk *disk;

	if (!file || domxml_new(file, strlen(file), &old, NULL) < 0 ||
	    domxml_new(xml, strlen(xml), &new, NULL) < 0 || !g_str_equal(old->name, new->name))
		return 0;
	disk = find_extra_gate(old, new, new);
	if (!disk)
		disk = find_extra_gate(new, old, live);
	if (!disk)
		return 0;
	return error_fail(err, ESTALE,
			  "libvirt and the XML of %s disagree on the replicated disk %s; make your "
			  "changes with ferry edit",
			  live->name, disk->target);
}

static int run_read(struct json_object *args, struct json_object *reply,
		    struct ferry_deadline deadline, struct ferry_error *err)
{
	ferry_cleanup(local_domain_clear) struct local_domain guest = { 0 };
	const char *config = json_get_string(args, "config");
	g_autofree char *text = NULL, *file = io_try_read(DOMXML_MAX, "%s", config);
	char name[NAME_SIZE];
	int r;

	r = json_read_string(args, "name", domain_name_valid, name, sizeof name, err);
	if (r < 0)
		return r;
	r = definition_check_disks(name, err);
	if (r < 0)
		return r;
	r = local_domain_load(&guest, name, err);
	if (r < 0)
		return r;
	if (!guest.dom)
		return error_fail(err, ESRCH, "%s is not running", name);
	r = read_current(&guest, &text, err);
	if (r < 0)
		return r;
	r = check_gate(name, text, err);
	if (r < 0)
		return r;
	r = check_not_replaced(guest.def, text, err);
	if (r == 0)
		r = check_same_gates(guest.def, text, file, err);
	if (r < 0)
		return r;
	json_add_string(reply, "xml", text);
	json_add_bool(reply, "defined", guest.info.persistent);
	json_add_bool(reply, "pending",
		      file && file[0] && !g_str_equal(file, text) &&
			      origin_is_outdated(&guest.def->origin, config, file));
	return 0;
}

const struct node_op definition_op_read = { "definition-read", run_read };

static int run_file(struct json_object *args, struct json_object *reply,
		    struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *path = json_get_string(args, "config");
	g_autofree char *xml = NULL;
	const int r = io_read_file(path, DOMXML_MAX, &xml, NULL);

	if (r < 0)
		return error_set(err, OCF_ERR_INSTALLED, -r, "%s: %s; run: ferry repair", path,
				 strerror(-r));
	json_add_string(reply, "xml", xml);
	return 0;
}

const struct node_op definition_op_file = { "definition-file", run_file };

static int run_origin(struct json_object *args, struct json_object *reply,
		      struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *path = json_get_string(args, "config"), *xml = json_get_string(args, "xml");
	const char *old = json_get_optional(args, "old");
	ferry_cleanup(local_domain_clear) struct local_domain guest = { 0 };
	struct origin origin = { .path = "" };
	const int r = local_domain_load(&guest, json_get_string(args, "name"), err);

	if (r < 0 || !local_domain_is_active(&guest) ||
	    (old && origin_is_outdated(&guest.def->origin, path, old)))
		return r;
	if (origin_of(path, xml, strlen(xml), &origin) < 0)
		return file_error(path, -ENAMETOOLONG, err);
	g_strlcpy(origin.domain, guest.def->uuid, sizeof origin.domain);
	return virt_set_origin(guest.dom, &origin, err);
}

const struct node_op definition_op_origin = { "definition-origin", run_origin };

static int write_file(const char *path, const char *text, struct ferry_error *err)
{
	g_autofree char *dir = g_path_get_dirname(path);

	io_make_dirs(dir, 0755);
	/* Only root may read the XML, because it can have the password of the console. */
	return file_error(path, io_replace_file(path, text, strlen(text), 0600), err);
}

/* Whether a file with the LEN bytes of OLD (NULL if unreadable) is empty or defines NAME. */
static bool may_replace(const char *old, size_t len, const char *name)
{
	g_autofree struct domxml *def = NULL;

	if (!old)
		return false;
	return len == 0 || (domxml_new(old, len, &def, NULL) == 0 && g_str_equal(def->name, name));
}

static int run_write(struct json_object *args, struct json_object *reply,
		     struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *given = json_get_string(args, "path"), *xml = json_get_string(args, "xml");
	g_autofree struct domxml *def = NULL;
	g_autofree char *real = realpath(given, NULL), *old = NULL, *backup = NULL;
	const char *path = real ? real : given;
	size_t len = 0;
	int r;

	if (path[0] != '/')
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "config='%s': expected an absolute path", path);
	r = domxml_new(xml, strlen(xml), &def, err);
	if (r < 0)
		return r;
	io_read_file(path, DOMXML_MAX, &old, &len);
	if (g_strcmp0(old, xml) == 0)
		return 0;
	if (real && !may_replace(old, len, def->name))
		return error_fail(err, EEXIST, "%s is not a definition of %s; delete it first",
				  path, def->name);
	backup = g_strconcat(path, "~", NULL);
	if (old) {
		r = write_file(backup, old, err);
		if (r < 0)
			return r;
	}
	json_add_bool(reply, "changed", true);
	return write_file(path, xml, err);
}

const struct node_op definition_op_write = { "definition-write", run_write };

int definition_distribute(const struct view *view, const struct managed_guest *guest,
			  const char *xml, GPtrArray *changed, struct ferry_deadline deadline,
			  struct ferry_error *err)
{
	int result = 0;

	view_for_each_node (node, view) {
		json_auto struct json_object *reply = NULL;
		int r;

		if (!inventory_may_run(guest, node->name))
			continue;
		if (!node->report) {
			result =
				error_fail(err, EHOSTUNREACH,
					   "%s does not answer, and keeps the old definition; when "
					   "it is back, run: ferry save %s",
					   node->name, guest->id);
			continue;
		}
		r = view_call(view, node->name, &definition_op_write,
			      JSON_STRINGS({ "path", cib_param(guest->primitive, "config") },
					   { "xml", xml }),
			      deadline, &reply, err);
		if (r < 0)
			result = r;
		else if (json_get_bool(reply, "changed"))
			g_ptr_array_add(changed, (char *)node->name);
	}
	return result;
}

int definition_save(const struct view *view, const struct managed_guest *guest, bool discard,
		    GPtrArray *changed, struct ferry_deadline deadline, struct ferry_error *err)
{
	state_auto struct guest_state state = { 0 };
	json_auto struct json_object *reply = NULL;
	const char *config = cib_param(guest->primitive, "config"), *xml;
	int r;

	if (guest->kind != GUEST_VM || !config[0])
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "%s is not an ocf:ferry:vm with the parameter config", guest->id);
	state_get(view, guest, &state);
	if (!state.node[0])
		return error_fail(err, ESRCH, "%s is not running", guest->id);
	r = view_call(view, state.node, &definition_op_read,
		      JSON_STRINGS({ "name", state.name }, { "config", config }), deadline, &reply,
		      err);
	if (r < 0)
		return r;
	xml = json_get_string(reply, "xml");
	if (!discard && json_get_bool(reply, "pending"))
		return error_fail(err, EBUSY,
				  "the XML of %s has changes that wait for a restart, and this "
				  "would replace them; add yours with ferry edit, or use --discard",
				  guest->id);
	r = definition_distribute(view, guest, xml, changed, deadline, err);
	/* What virsh edit has changed takes effect only at the next boot. */
	if (!json_get_bool(reply, "defined"))
		view_call(view, state.node, &definition_op_origin,
			  JSON_STRINGS({ "name", state.name }, { "config", config },
				       { "xml", xml }),
			  deadline, NULL, NULL);
	return r;
}

int definition_drop_saved(const struct local_domain *guest, const char *config, const char *old,
			  const char *xml, struct ferry_error *err)
{
	g_autofree char *defined = NULL;
	struct domstatus status;
	int r;

	if (!guest->info.persistent)
		return 0;
	r = definition_read(guest->dom, &defined, err);
	if (r < 0 || g_strcmp0(defined, old) != 0)
		return r;
	/* Only a definition keeps libvirt from deleting the state of such a TPM. */
	if (!virt_status_active(guest->info.name, &status) || status.transient_tpm)
		return xml ? local_domain_define(guest, xml, err) : 0;
	return local_domain_undefine_keeping(guest, config, err);
}

static int run_create(struct json_object *args, struct json_object *reply,
		      struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *xml = json_get_string(args, "xml");
	g_autofree char *path = NULL, *old = NULL;
	char domain[NAME_SIZE];
	int r;

	if (json_read_string(args, "domain", domain_name_valid, domain, sizeof domain, err) < 0)
		return -EINVAL;
	/* Keep copies of old firmware files, which the first migration here would overwrite. */
	if (virt_find_instance(domain, NULL) == 0)
		vm_firmware_keep_files(xml, deadline);
	path = g_strdup_printf(CONFIG_DIR "/%s.xml", domain);
	/* The file did not exist when the conversion was planned, but that may be days ago. */
	io_read_file(path, DOMXML_MAX, &old, NULL);
	if (g_strcmp0(old, xml) != 0) {
		r = io_set_aside_if_present(path, err);
		if (r < 0)
			return r;
	}
	return write_file(path, xml, err);
}

const struct node_op definition_op_create = { "convert-write-xml", run_create };

static int run_release(struct json_object *args, struct json_object *reply,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	const struct vm_opts opts = { .config = json_get_string(args, "config"),
				      .instance = json_get_string(args, "instance"),
				      .deadline = deadline };
	const char *disk = json_get_string(args, "disk");
	int r;

	if (opts.config[0] != '/')
		return error_set(err, OCF_ERR_ARGS, EINVAL, "invalid path of the domain XML");
	if (disk[0] && !io_file_contains(opts.config, RUN_OUTPUT_MAX, disk))
		return 0;
	r = config_file_put_back(opts.config, err);
	if (r < 0)
		return r;
	r = io_set_aside_if_present(opts.config, err);
	if (r < 0)
		return r;
	r = vm_config_delete_cache(opts.config, err);
	vm_identity_delete(&opts);
	/*
	 * The guest keeps running, and its overlay watcher would mistake the next conversion for a
	 * pivot.
	 */
	vm_overlay_unwatch(&opts, json_get_string(args, "domain"));
	return r;
}

const struct node_op definition_op_release = { "convert-release", run_release };
