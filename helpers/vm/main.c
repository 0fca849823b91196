/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ferry-vm and ocf:ferry:vm: verbs and actions. Each verb passes the parameters, which params.c
 * defines, to lib/vm/agent.
 */
#include <errno.h>
#include <glib.h>
#include <string.h>
#include <unistd.h>

#include "helpers/common/background.h"
#include "helpers/common/stop_params.h"
#include "helpers/vm/checkpoints.h"
#include "helpers/vm/params.h"
#include "lib/owner/lineage.h"
#include "lib/util/io.h"
#include "lib/util/json.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/agent/vm.h"
#include "lib/vm/agent/vm_overlay.h"
#include "lib/vm/agent/vm_standby.h"
#include "lib/vm/migration/supervisor.h"
#include "lib/vm/migration/worker.h"
#include "lib/vm/resource/identity.h"
#include "lib/vm/storage/takeover.h"

static int verb_start(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;
	int r;

	vm_params_collect(cli, params, &findings);
	vm_params_check_supported(cli, params, &findings);
	r = findings_report(&findings, err);
	if (r < 0)
		return r;
	return vm_start(&params->vm, err);
}

/*
 * Switch to the node's native hypervisor if the guest runs there and not in the configured one, and
 * say so in INVALID. Otherwise a wrong parameter would make a running guest appear stopped.
 */
static void correct_hypervisor(const struct cli *cli, struct vm_opts *vm,
			       struct ferry_error *invalid)
{
	const struct hypervisor_driver *given = hypervisor_get(), *native = hypervisor_native();

	if (given == native || !vm_is_absent(vm))
		return;
	hypervisor_select(native->system_uri);
	if (vm_is_absent(vm)) {
		hypervisor_select(given->system_uri);
		return;
	}
	vm->hypervisor = native->system_uri;
	cli_refuse(cli, "hypervisor", invalid, "the guest runs on %s; use %s", native->name,
		   native->system_uri);
}

/*
 * An active guest must be monitored and stopped even with an invalid name, path or URI. That is an
 * error only if the guest is absent; otherwise it is left in INVALID.
 */
static int read_params_if_active(const struct cli *cli, struct params *params,
				 struct ferry_error *invalid, struct ferry_error *err)
{
	const int r = vm_params_read(cli, params, invalid);

	correct_hypervisor(cli, &params->vm, invalid);
	if (r < 0 && vm_is_absent(&params->vm))
		return error_copy(err, invalid);
	if (!params->vm.hypervisor)
		params->vm.hypervisor = hypervisor_get()->system_uri;
	return 0;
}

static int verb_stop(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	struct ferry_error invalid = FERRY_ERROR_INIT;
	int r = read_params_if_active(cli, params, &invalid, err);

	if (r < 0)
		return r;
	if (invalid.code)
		log_warning("%s; stopping the guest anyway", invalid.text);
	return vm_stop(&params->vm, err);
}

static int verb_monitor(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	struct ferry_error invalid = FERRY_ERROR_INIT;
	const char *state = "";
	int r = read_params_if_active(cli, params, &invalid, err);

	if (r < 0)
		return r;
	r = vm_monitor(&params->vm, params->level >= 10, cli_exit_code(cli), &state, err);
	if (r < 0)
		return r;
	if (params->vm.probe && !params->vm.gate)
		lineage_note_join(params->vm.deadline);
	if (invalid.code && *cli_exit_code(cli) == OCF_SUCCESS) {
		*cli_exit_code(cli) = OCF_DEGRADED;
		error_set(err, OCF_DEGRADED, 0, "%s", invalid.text);
	}
	json_add_string(cli_answer(cli), "state", state);
	return 0;
}

static int verb_migrate_check(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	int r = vm_params_check_migration(cli, params, err);

	if (r < 0)
		return r;
	return migration_dry_run(&params->vm, params->target, err);
}

/*
 * An invalid setting refuses the migration, and the guest runs on until it is corrected. A shutdown
 * of the node cannot wait for that, and would stop the guest, so the setting is then ignored.
 */
static int read_migration_params(const struct cli *cli, struct params *params,
				 struct ferry_error *err)
{
	int r = vm_params_read(cli, params, err);

	if (r == 0)
		r = vm_params_check_migration(cli, params, err);
	if (r == 0 || !vm_node_is_shutting_down(&params->vm))
		return r;
	log_warning("%s; trying to migrate anyway, because this node is shutting down", err->text);
	error_clear(err);
	return cli_read_leniently(cli, params, err);
}

static int verb_migrate_to(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	/* Start the supervisor first: Pacemaker also blocks the guest after a bad parameter. */
	ferry_autoclose int supervisor = supervisor_start(cli_get(cli, "instance"));
	int r = read_migration_params(cli, params, err);

	if (r < 0)
		return r;
	r = vm_migrate_to(&params->vm, params->target, err);
	if (r == 0)
		supervisor_dismiss(supervisor);
	return r;
}

static int verb_migrate_recover(const struct cli *cli, struct params *params,
				struct ferry_error *err)
{
	return migration_recover_abandoned(&params->vm, err);
}

static int verb_migrate_from(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	int r = vm_migrate_from(&params->vm, params->source, err);

	/* A probe normally notes this, but there is none after a rolling upgrade. */
	if (r == 0 && !params->vm.gate)
		lineage_note_join(params->vm.deadline);
	return r;
}

/* The caller frees *RET_XML. */
static int read_xml(char **ret_xml, size_t *ret_len, struct ferry_error *err)
{
	int r = io_read_fd(STDIN_FILENO, DOMXML_MAX, ret_xml, ret_len);

	if (r < 0)
		return error_set(err, OCF_ERR_ARGS, -r, "cannot read the domain XML from stdin: %s",
				 strerror(-r));
	return 0;
}

static int verb_takeover(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	ferry_autofree char *xml = NULL;
	size_t len = 0;
	int r = read_xml(&xml, &len, err);

	if (r < 0)
		return r;
	return takeover_start(&params->vm, xml, len, background_redirect, err);
}

static int verb_watch(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	ferry_autofree char *xml = NULL;
	int r = read_xml(&xml, NULL, err);

	if (r < 0)
		return r;
	return vm_overlay_fork_watcher(&params->vm, xml, background_redirect, err);
}

/* Must not fail for a reloadable parameter: Pacemaker would restart the guest. */
static int verb_reload(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	ferry_autofree char *domain = NULL;

	call_or_warn(vm_params_check_migration, cli, params);
	domain = vm_identity_name(params->vm.instance);
	if (domain) {
		struct vm_ctx vm = { .opts = &params->vm };

		g_strlcpy(vm.domain, domain, sizeof vm.domain);
		vm_write_resume_policy(&vm);
	}
	return 0;
}

static int verb_validate(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;

	if (!cli_get(cli, "config") && !cli_get(cli, "domain"))
		error_set(findings_next(&findings), OCF_ERR_CONFIGURED, EINVAL,
			  "neither config nor domain is set; give the path of the domain XML or "
			  "the name of a defined domain");
	vm_params_collect(cli, params, &findings);
	vm_params_check_supported(cli, params, &findings);
	vm_params_check_migration(cli, params, findings_next(&findings));
	if (!hypervisor_has(HYPERVISOR_HOLD)) /* refused above; do not ask for disks on it */
		params->vm.gate = NULL;
	vm_validate(&params->vm, params->level, &findings);
	return findings_report(&findings, err);
}

static const struct cli_verb verbs[] = {
	{
		.name = "start",
		.id = V_START,
		.run = verb_start,
		.shortdesc = "Start the domain, resuming from a checkpoint if there is a valid one",
		.longdesc = "Start the domain, keeping its memory if possible. In order of "
			    "preference: adopt a domain that is held on this node, migrate one "
			    "that is held on an online peer, restore a local or remote checkpoint, "
			    "or create the domain. Behind a closed gate it stays paused until "
			    "ferry-gate(8) resumes it.\n"
			    "A managed save image is not restored but renamed to "
			    "NAME.save.set-aside-TIME. A domain with autostart is refused. The "
			    "start fails if an online peer does not respond, because the guest may "
			    "be there.",
	},
	{
		.name = "stop",
		.id = V_STOP,
		.flags = VERB_LENIENT,
		.run = verb_stop,
		.shortdesc = "Shut down, checkpoint or destroy the domain",
		.longdesc = "Stop the domain according to --stop-mode, and verify that its QEMU "
			    "has exited.\n"
			    "Before a shutdown or checkpoint, a running job is aborted (or, if it "
			    "cannot be, given half of the timeout), and a guest that is suspended "
			    "to RAM is woken. A domain paused by the user is saved as it is, or "
			    "resumed for a shutdown if it still owns its disks.\n"
			    "If QEMU or libvirtd hangs, or libvirtd stays down, QEMU is killed at "
			    "the latest when an eighth of the timeout (3 to 15 seconds) remains. "
			    "With --on-full fail, the stop fails instead if a healthy guest should "
			    "be saved but cannot be.",
	},
	{
		.name = "monitor",
		.id = V_MONITOR,
		.flags = VERB_QUIET | VERB_LENIENT,
		.run = verb_monitor,
		.shortdesc = "Check whether the domain is running",
		.longdesc =
			"Exit with 0 if the domain is active, including during a dump, "
			"snapshot, backup, block job or suspend to RAM; with 7 if it is known "
			"to be inactive or is an incomplete incoming migration; with 1 if it "
			"has crashed, or is paused by an I/O error, its watchdog or a failed "
			"post-copy.\n"
			"Exit with 190 (degraded) if it is paused by the user or behind an "
			"open gate, writes to an overlay or another file instead of DRBD, or "
			"is in an unknown state.\n"
			"A QEMU that hangs is degraded at first, and has failed after a minute.\n"
			"If libvirt is needed and does not respond, the result is 190 if its "
			"status file and /proc show a domain that has not failed, else 1, and "
			"never 7. At --level 10, libvirt is always queried.",
	},
	{
		.name = "migrate-to",
		.id = V_MIGRATE_TO,
		.run = verb_migrate_to,
		.shortdesc = "Live-migrate the domain to another node",
		.longdesc = "Live-migrate the domain to --target; allow for its memory in "
			    "--timeout. All preconditions are checked first, including hotplugged "
			    "devices. A running job is given half of the timeout to finish, and a "
			    "guest that is suspended to RAM is woken.\n"
			    "With a gate the domain arrives paused. Once the local QEMU is known "
			    "to have exited, this node's last write to the disk is the handoff "
			    "token, which allows the target to resume the domain.\n"
			    "A separate worker process does the migration. If the command is "
			    "killed, the worker cancels the migration before the switchover and "
			    "completes it afterwards; a repeated command waits for the worker. "
			    "After a failure, either the guest is on this node or the message says "
			    "where its memory is.",
	},
	{
		.name = "migrate-check",
		.id = V_MIGRATE_CHECK,
		.flags = VERB_QUIET,
		.run = verb_migrate_check,
		.shortdesc = "Check the preconditions of migrate-to, and change nothing",
	},
	{
		.name = "migrate-recover",
		.id = V_MIGRATE_RECOVER,
		.flags = VERB_LENIENT,
		.run = verb_migrate_recover,
		.shortdesc = "Internal: end a migration whose migrate-to was killed",
		.longdesc = "If both migrate-to and its worker have died, libvirt continues the "
			    "migration of --domain. Cancel it, or complete it if libvirt has "
			    "recorded its success. A domain without a gate that has arrived on the "
			    "target is resumed there. The supervisor, ferry settle, runs this "
			    "before it returns the guest to Pacemaker.",
	},
	{
		.name = "migrate-from",
		.id = V_MIGRATE_FROM,
		.flags = VERB_LENIENT,
		.run = verb_migrate_from,
		.shortdesc = "Complete an incoming migration",
		.longdesc = "Succeed only if the domain is running on this node, or is complete "
			    "and held after a migration (from --source, if given). A missing XML "
			    "file or persistent definition is recreated from the domain.\n"
			    "When called by the cluster, this also saves the current parameters "
			    "for the next stop, to which Pacemaker would pass those of this node's "
			    "last start or probe.",
	},
	{
		.name = "takeover",
		.id = V_TAKEOVER,
		.flags = VERB_QUIET,
		.run = verb_takeover,
		.shortdesc = "Resume an incoming domain once the source has demoted",
		.longdesc = "For Ferry's libvirt hook; see ferry-host(7). Read the XML of an "
			    "incoming domain from standard input. If the source has requested an "
			    "early handoff, start a background process that waits for it to "
			    "demote, then promotes, verifies the handoff token, opens the gate and "
			    "resumes the domain. That process logs to syslog, and exits when the "
			    "migration fails or times out.",
	},
	{
		.name = "watch",
		.id = V_WATCH,
		.flags = VERB_QUIET,
		.run = verb_watch,
		.shortdesc = "Internal: note the domain's external snapshots in the CIB",
		.longdesc = "Read the XML from which the domain boots from standard input, and "
			    "leave a process that keeps the constraint ferry-overlay-ID for as "
			    "long as the domain writes to an overlay. The agent runs this for "
			    "each active guest, and again if the process has died.",
	},
	{
		.name = "reload",
		.id = V_RELOAD,
		.flags = VERB_QUIET | VERB_LENIENT,
		.run = verb_reload,
		.shortdesc = "Warn about invalid reloadable parameters",
		.longdesc = "Warn about invalid reloadable parameters, and pass on_stale and "
			    "sync_time on to the gate. Every verb reads the parameters again.\n"
			    "Like stop, monitor and migrate-from, this verb replaces such a value "
			    "by its default; monitor then exits with 190. While the domain is "
			    "active, stop and monitor also ignore an invalid name, path or URI.",
	},
	{
		.name = "validate",
		.id = V_VALIDATE,
		.flags = VERB_QUIET,
		.run = verb_validate,
		.shortdesc = "Validate the parameters and, at level 10, the host",
		.longdesc = "Validate the parameters, and the domain XML if this node has the "
			    "file. At --level 10, also check DRBD and its volumes, the checkpoint "
			    "store, the guest's images, disks, networks and bridges, and whether "
			    "libvirt accepts the definition for the local QEMU. Run it on every "
			    "node. All problems are reported, one per line, but libvirt stops at "
			    "its first.\n"
			    "Nothing is defined or started, so problems that only QEMU detects, "
			    "such as lack of memory, are not found. Host devices and TPMs are not "
			    "checked.\n"
			    "The XML is limited to 1 MiB, 256 disks and paths of 511 bytes, and "
			    "must have no document type declaration. A gate must be named by its "
			    "path in /dev/mapper, not by a link.",
	},
	{
		.name = "discard",
		.id = V_DISCARD,
		.run = verb_discard,
		.shortdesc = "Destroy a held domain and delete its checkpoints",
		.longdesc = "Destroy the domain if it is held on this node, and delete its "
			    "checkpoints in the default directories and in --checkpoint-store. The "
			    "local ferryd(8) has the other nodes delete their replicas. With "
			    "--local, replicas and what other nodes have saved are kept. The "
			    "guest's memory is lost, so --yes is required. A running domain is "
			    "refused.\n"
			    "All of the guest's saved memory also becomes stale, wherever it is; "
			    "but not with --local, or while a node has the domain. On DRBD, only "
			    "the Primary can do that. "
			    "--config, --gate and --checkpoint-store default to those of the "
			    "domain's resource.\n"
			    "A checkpoint on a volume is not deleted: use checkpoint-discard on "
			    "the Primary.",
	},
	{
		.name = "checkpoint-save",
		.id = V_CHECKPOINT_SAVE,
		.flags = VERB_SLOW,
		.run = verb_checkpoint_save,
		.shortdesc = "Checkpoint and stop the domain; on failure it keeps running",
	},
	{
		.name = "checkpoint-restore",
		.id = V_CHECKPOINT_RESTORE,
		.flags = VERB_SLOW,
		.run = verb_checkpoint_restore,
		.shortdesc = "Like start, but fail if the checkpoint is unusable",
	},
	{
		.name = "checkpoint-list",
		.id = V_CHECKPOINT_LIST,
		.flags = VERB_QUIET,
		.run = verb_checkpoint_list,
		.shortdesc = "List the checkpoints in a store",
		.longdesc = "List the checkpoints of one domain or of all: ID, domain, epoch, "
			    "when, where and why each was taken, its image size and its stored "
			    "size. Invalid checkpoints are listed too.",
	},
	{
		.name = "checkpoint-show",
		.id = V_CHECKPOINT_SHOW,
		.flags = VERB_QUIET,
		.run = verb_checkpoint_show,
		.shortdesc = "Print the manifest of the checkpoint --id, or of the newest",
	},
	{
		.name = "checkpoint-verify",
		.id = V_CHECKPOINT_VERIFY,
		.flags = VERB_QUIET | VERB_SLOW,
		.run = verb_checkpoint_verify,
		.shortdesc = "Verify the signature and all data of the checkpoint --id, or of the "
			     "newest",
	},
	{
		.name = "checkpoint-discard",
		.id = V_CHECKPOINT_DISCARD,
		.run = verb_checkpoint_discard,
		.shortdesc = "Delete the checkpoint --id, or all of the domain's; requires --yes",
	},
	{ 0 },
};

static const struct cli_action actions[] = {
	{ .name = "start", .verb = V_START, .timeout = 120 },
	{ .name = "stop", .verb = V_STOP, .timeout = 180 },
	{ .name = "monitor", .verb = V_MONITOR, .timeout = 30, .interval = 10 },
	/* Pacemaker does not call this, so it must leave the resource's history alone. */
	{ .name = "status", .verb = V_MONITOR, .omit = "instance" },
	{ .name = "migrate_to", .verb = V_MIGRATE_TO, .timeout = 600 },
	{ .name = "migrate_from", .verb = V_MIGRATE_FROM, .timeout = 120 },
	{ .name = "migrate_check", .verb = V_MIGRATE_CHECK }, /* for ferry check */
	{ .name = "migrate_recover", .verb = V_MIGRATE_RECOVER }, /* for ferry settle */
	{ .name = "reload-agent", .verb = V_RELOAD, .timeout = 20 },
	{ .name = "validate-all", .verb = V_VALIDATE, .timeout = 30 },
	{ 0 },
};

static bool is_stopped(const struct cli *cli)
{
	struct findings ignored = FINDINGS_INIT;
	struct params params;

	vm_params_collect(cli, &params, &ignored);
	return vm_is_absent(&params.vm);
}

static const struct cli_agent agent = {
	.name = "vm",
	.actions = actions,
	.is_stopped = is_stopped,
	.prepare = stop_params_prepare,
	.shortdesc = "Manages a libvirt domain, with live migration and checkpoints",
	.longdesc = "Manages a libvirt domain, and preserves its memory when Pacemaker moves it "
		    "between nodes.\n"
		    "With the gate parameter, the guest's disks are the volumes of one DRBD "
		    "resource, which QEMU opens as /dev/mapper/ferry-RESOURCE-VOLUME. It then "
		    "migrates live without allow-two-primaries: the domain arrives paused, DRBD is "
		    "demoted and promoted, and the domain is resumed once the disk's owner record "
		    "shows that memory and disk match.\n"
		    "Such a guest needs three resources: a promotable clone of ocf:ferry:drbd, an "
		    "ocf:ferry:gate, and this one with allow-migrate=true and on-fail=block for "
		    "migrate_to. ferry convert and ferry configure create them with their "
		    "constraints, as in the example single-primary.crm; see ferry(8).\n"
		    "Its XML must have raw disks on its own gate. It must not use autostart, "
		    "managed save, host devices or directories, or writable files outside the gate "
		    "(log a pty console instead of using a file). UEFI variables and the state of "
		    "an emulated TPM are replicated. Cache mode, error policy, geometry and UUID "
		    "are filled in, and on_crash=restart is left to Pacemaker. "
		    "Read-only images must be identical on all nodes. validate-all reports "
		    "violations, and a migration also checks hotplugged devices.\n"
		    "A domain that is paused by the user or behind an open gate, writes to an "
		    "overlay instead of DRBD, or is in an unknown state is reported as degraded "
		    "(190), which Pacemaker displays but does not recover. Dumps, snapshots, "
		    "backups and suspend to RAM are normal operation. An active domain is "
		    "identified by its UUID, so it is still monitored and stopped after its XML or "
		    "these parameters have changed.\n"
		    "Reloadable parameters can be changed while the guest runs; changing any other "
		    "restarts it. An invalid reloadable value does not harm a running guest: the "
		    "monitor reports it as degraded, stop uses the default, and a migration that "
		    "needs the value is refused.",
};

static const struct cli_program program = {
	.name = "ferry-vm",
	.shortdesc = "Start, stop, migrate and checkpoint a libvirt domain",
	.params = vm_param_table,
	.verbs = verbs,
	.strict_verbs = ~(V_START | V_STOP | V_MONITOR | V_MIGRATE_TO | V_VALIDATE),
	.params_size = sizeof(struct params),
	.read_params = vm_params_read,
	.agent = &agent,
};

int main(int argc, char **argv)
{
	return cli_main(&program, argc, argv);
}
