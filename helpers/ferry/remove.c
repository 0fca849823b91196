/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry remove: take a guest out of the cluster's configuration. */
#include "lib/admin/cib/remove.h"

#include <errno.h>
#include <string.h>

#include "helpers/ferry/colo.h"
#include "helpers/ferry/ferry.h"
#include "lib/admin/cib/manage.h"
#include "lib/admin/disk/purge.h"
#include "lib/admin/job/lock.h"
#include "lib/admin/status/state.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/container/container.h"
#include "lib/owner/cib.h"
#include "lib/util/cleanup.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/xml.h"

/*
 * Whether the stop of a running GUEST would save it, although anybody can use its data afterwards.
 * They would need what it has only in memory, and by changing the data would make the checkpoint
 * unsafe to restore. A guest whose owner record is on its DRBD resource may be saved, so that it
 * can be configured anew with its memory.
 */
static bool must_not_be_saved(const xmlNode *guest)
{
	if (strcmp(cib_param(guest, "stop_mode"), "checkpoint") != 0)
		return false;
	if (xml_prop_is(guest, "type", "container"))
		return true;
	return !cib_param(guest, "gate")[0] &&
	       !g_str_has_prefix(cib_param(guest, "checkpoint_store"), "volume:");
}

/* Make the guest's next stop a shutdown. */
static int prevent_checkpoint(const struct cli *cli, const xmlNode *guest, struct ferry_error *err)
{
	const int r = resources_set_param(cib_attr(guest, "id"), "stop_mode", "shutdown",
					  cli_deadline(cli), err);

	if (r < 0)
		return r;
	/* The stop gets the new value only after Pacemaker's reload. */
	return resources_await_idle(cli_deadline(cli), err);
}

/* Lock the guest on this node, and check that no other node has a job for it. */
static int lock_guest(const struct cli *cli, const struct removal *removal, struct job_lock *lock,
		      struct ferry_error *err)
{
	g_autofree struct domxml *def = read_guest_definition(removal->primitive);
	const char *name = def->name[0] ? def->name : cib_param(removal->primitive, "name");

	return job_lock_take(lock, domain_name_valid(name) ? name : removal->vm, JOB_REMOVE, true,
			     cli_deadline(cli), err);
}

static void report_checkpoint(const struct cli *cli, const xmlNode *container)
{
	const char *name = cib_param(container, "name");
	struct owner_checkpoint saved;

	if (!name[0])
		name = cib_attr(container, "id");
	if (container_find_saved(name, cli_deadline(cli), &saved, NULL) == 0 && saved.id[0])
		log_warning("%s was saved, not shut down, so its files lack what it had only in "
			    "memory; its checkpoint is kept in %s",
			    name, saved.store);
}

/*
 * Warn if the guest leaves an owner record in the CIB. The record is not deleted, because it
 * decides whether a checkpoint is valid if the guest returns.
 */
static void report_owner_record(const struct cli *cli, const xmlNode *vm)
{
	g_autofree struct domxml *def = read_guest_definition(vm);
	xml_autodoc xmlDoc *cib = NULL;
	g_autofree char *record = NULL;

	/* Read the CIB again, because the stop may have created the record. */
	if (resources_read_configuration(cli_deadline(cli), &cib, NULL) == 0)
		record = owner_cib_find(xmlDocGetRootElement(cib), def->name, def->uuid);
	if (record)
		log_warning(for_shell("the owner record of %s is kept for its return, and may keep "
				      "libvirt from starting it while the cluster is down; if it "
				      "has left for good, run: crm configure delete %s"),
			    cib_attr(vm, "id"), record);
}

static void append_word(GString *command, const char *word)
{
	g_autofree char *quoted = shell_word(word);

	g_string_append_printf(command, " %s", quoted);
}

/* Returns the command that adds VM again, with its parameters. The caller frees it. */
static char *format_way_back(const xmlNode *vm)
{
	g_autofree struct domxml *def = read_guest_definition(vm);
	const char *name = def->name[0] ? def->name : cib_id(vm);
	g_autofree char *usual = g_strdup_printf(CONFIG_DIR "/%s.xml", name);
	g_autoptr(GString) params = g_string_new(NULL);
	GString *command = g_string_new("ferry configure");

	append_word(command, name);
	g_string_append(command, " --apply");
	xml_for_each_match (pair, vm, "instance_attributes[not(rule)]/nvpair[@value!='']") {
		const char *param = cib_attr(pair, "name"), *value = cib_attr(pair, "value");
		g_autofree char *word = g_strconcat(param, "=", value, NULL);

		if (g_str_equal(param, "config") && !g_str_equal(value, usual)) {
			g_string_append(command, " --config");
			append_word(command, value);
		} else if (!g_strv_contains(ARGV("config", "gate", "domain"), param)) {
			append_word(params, word);
		}
	}
	if (params->len > 0) {
		g_string_append(command, " --params");
		append_word(command, params->str + 1);
	}
	return g_string_free(command, FALSE);
}

static void report_vm(const struct cli *cli, const xmlNode *vm)
{
	g_autofree char *command = format_way_back(vm);

	if (cib_param(vm, "gate")[0])
		log_info("its XML and the DRBD resource '%s' are kept; to run it again, or before "
			 "ferry convert --to-plain, run: %s",
			 cib_param(vm, "gate"), command);
	report_owner_record(cli, vm);
}

/* Whether the removal of VM, which may be ACTIVE, may leave a checkpoint. Call this before it. */
static bool may_stay_saved(const struct cli *cli, const xmlNode *vm, bool active)
{
	const struct ferry_deadline deadline = deadline_half(cli_deadline(cli));
	const bool shuts_down =
		must_not_be_saved(vm) || cib_is_true(cib_param(vm, "shutdown_if_disabled"));
	view_auto struct view view = { 0 };
	state_auto struct guest_state state = { 0 };

	if (g_str_equal(cib_param(vm, "stop_mode"), "checkpoint"))
		return !(active && shuts_down);
	if (active || !cib_param(vm, "gate")[0])
		return false;
	/* A standby or a failed migration may have saved it, whatever its stop_mode says. */
	if (call_or_warn(view_load, &view, cib_id(vm), VIEW_LIVE, deadline) < 0)
		return true;
	state_get(&view, view.guest, &state);
	return state.saved != SAVED_NO;
}

/* Stop the guest, and delete its resources. If the stop WOULD_SAVE it, prevent that. */
static int stop_and_remove(const struct cli *cli, const struct removal *removal, bool would_save,
			   struct ferry_error *err)
{
	int r = 0;

	if (would_save)
		r = prevent_checkpoint(cli, removal->primitive, err);
	if (r == 0)
		r = removal_run(removal, false, cli_deadline(cli), err);
	if (r < 0)
		log_warning("%s may be left stopped; run ferry remove again to finish",
			    removal->vm);
	/* The old stop_mode is not restored, because Pacemaker may have yet to run the stop. */
	if (r < 0 && would_save)
		log_warning("%s may be left with stop_mode=shutdown; to keep it instead, run: "
			    "crm_resource -r %s -p stop_mode -v checkpoint",
			    removal->vm, removal->vm);
	return r;
}

static int remove_guest(const struct cli *cli, const struct params *options,
			struct ferry_error *err)
{
	xml_autodoc xmlDoc *cib = NULL;
	ferry_cleanup(removal_clear) struct removal removal = { 0 };
	job_lock_auto struct job_lock lock = JOB_LOCK_INIT;
	const char *id;
	bool active = false, saved;
	int r = resources_read_configuration(cli_deadline(cli), &cib, err);

	if (r < 0)
		return r;
	id = find_guest_by_name(cib, options->guest);
	r = resources_plan_remove(xmlDocGetRootElement(cib), id ? id : options->guest, &removal,
				  err);
	if (r == -ENOENT)
		warn_about_job(cli, xmlDocGetRootElement(cib), options->guest);
	if (r < 0)
		return r;
	r = lock_guest(cli, &removal, &lock, err);
	if (r < 0)
		return r;
	r = removal_check(&removal, cli_deadline(cli), &active, err);
	if (r < 0)
		return r;
	saved = xml_prop_is(removal.primitive, "type", "vm") &&
		may_stay_saved(cli, removal.primitive, active);

	if (!options->dry_run) {
		if (active && !options->yes)
			return error_set(err, OCF_ERR_ARGS, EBUSY,
					 "%s is running; add --yes to stop it", removal.vm);
		/* This comes after all checks, so that a refusal leaves the CIB unchanged. */
		r = job_lock_cluster(&lock, JOB_REMOVE, false, cli_deadline(cli), err);
		if (r < 0)
			return r;
		r = stop_and_remove(cli, &removal, active && must_not_be_saved(removal.primitive),
				    err);
		if (r < 0)
			return r;
	}
	report_ids(cli, options->dry_run ? "Would stop and remove" : "Removed resources",
		   "resources", removal.resources);
	report_ids(cli, options->dry_run ? "Would remove constraints" : "Removed constraints",
		   "constraints", removal.constraints);
	if (saved)
		log_warning("once removed, %s may have a checkpoint, so its disks may lack what it "
			    "had only in memory; before you use them otherwise, let the cluster "
			    "run it as before, with all nodes online, and remove it with "
			    "stop_mode=shutdown",
			    removal.vm);
	if (options->dry_run)
		return 0;
	if (xml_prop_is(removal.primitive, "type", "container"))
		report_checkpoint(cli, removal.primitive);
	else if (xml_prop_is(removal.primitive, "type", "vm"))
		report_vm(cli, removal.primitive);
	else if (xml_is(removal.primitive->parent, "clone"))
		colo_release(cli, removal.primitive);
	return 0;
}

static void show_lines(const struct cli *cli, const char *heading, const char *member,
		       const GPtrArray *lines)
{
	add_strings(cli_answer(cli), member, lines);
	if (lines->len > 0)
		say(cli, "%s:\n", heading);
	ptr_array_for_each (const char, line, lines)
		say_line(cli, "  %s", line);
}

/* The lock is held while the question is open, so that the list stays true. */
static int purge_guest(const struct cli *cli, const struct params *options, struct ferry_error *err)
{
	ferry_cleanup(purge_clear) struct purge purge = { 0 };
	ferry_cleanup(removal_clear) struct removal removal = { 0 };
	job_lock_auto struct job_lock lock = JOB_LOCK_INIT;
	bool active = false;
	g_autofree char *usual = g_strdup_printf(CONFIG_DIR "/%s.xml", options->guest);
	int r = purge_plan(&purge, options->guest, options->config ? options->config : usual,
			   cli_deadline(cli), err);

	if (r == 0 && purge.view.guest)
		r = resources_plan_remove(purge.view.configuration, purge.view.guest->id, &removal,
					  err);
	if (r == 0 && purge.view.guest)
		r = removal_check(&removal, cli_deadline(cli), &active, err);
	if (r == 0)
		r = job_lock_take(&lock, purge.name, JOB_REMOVE, options->dry_run,
				  cli_deadline(cli), err);
	if (r < 0)
		return r;
	if (purge.view.guest)
		report_ids(cli, active ? "STOP the running guest, and remove" : "Remove",
			   "resources", removal.resources);
	show_lines(cli, "DELETE", "deleted", purge.deleted);
	show_lines(cli, "Keep", "kept", purge.kept);
	if (options->dry_run)
		return 0;
	r = require_consent(options, err);
	if (r == 0)
		r = purge_checkpoints(&purge, cli_deadline(cli), err);
	if (r == 0 && purge.view.guest)
		r = stop_and_remove(cli, &removal,
				    active && g_str_equal(cib_param(removal.primitive, "stop_mode"),
							  "checkpoint"),
				    err);
	if (r < 0)
		return r;
	r = purge_run(&purge, cli_deadline(cli), err);
	if (r < 0)
		log_warning("not finished; run: ferry remove '%s' --purge --config '%s'",
			    purge.name, json_get_string(purge.args, "config"));
	else
		say(cli, "%s is purged.\n", purge.name);
	return r;
}

int cmd_remove(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	if (options->purge)
		return purge_guest(cli, options, err);
	return remove_guest(cli, options, err);
}
