/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry-drbd and ocf:ferry:drbd: parameters, verbs and actions. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "helpers/common/background.h"
#include "helpers/common/cli.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd_agent/actions.h"
#include "lib/owner/disk.h"
#include "lib/util/cleanup.h"
#include "lib/util/json.h"
#include "lib/util/ocf.h"

/* cli_verb.id */
enum {
	V_START = 1 << 0,
	V_STOP = 1 << 1,
	V_PROMOTE = 1 << 2,
	V_DEMOTE = 1 << 3,
	V_MONITOR = 1 << 4,
	V_NOTIFY = 1 << 5,
	V_VALIDATE = 1 << 6,
	V_OWNER_SHOW = 1 << 7,
	V_OWNER_INIT = 1 << 8,
};

#define AGENT_VERBS (~(V_OWNER_SHOW | V_OWNER_INIT))

struct params {
	struct drbd_agent_opts disk;
	const char *event;
	int level;
	bool yes;
	uint64_t data_size;
};

static const char *event_from_env(void)
{
	const char *type = getenv("OCF_RESKEY_CRM_meta_notify_type");
	const char *operation = getenv("OCF_RESKEY_CRM_meta_notify_operation");
	static char event[64];

	snprintf(event, sizeof event, "%s-%s", type ? type : "", operation ? operation : "");
	return event;
}

static const struct param param_table[] = {
	{
		.name = "drbd_resource",
		PARAM_STRING(disk.resource, param_name),
		.flags = PARAM_REQUIRED | PARAM_UNIQUE,
		.shortdesc = "DRBD resource name",
		.longdesc = "The name of the resource in DRBD's configuration. For a guest with a "
			    "gate, the last MiB of volume 0 holds the owner record and is hidden "
			    "from the guest.",
	},
	{
		.name = "dual_primary",
		PARAM_ENUM(disk.during_migration, { "never", false }, { "during_migration", true }),
		.default_value = "never",
		.flags = PARAM_LENIENT,
		.verbs = AGENT_VERBS,
		.shortdesc = "When to allow two Primaries",
		.longdesc = "When DRBD may have two Primaries. With never, the guest usually has a "
			    "gate. With during_migration, allow-two-primaries is set at run time "
			    "before the target is promoted, and cleared after the source is "
			    "demoted. The guest then has no gate and uses the DRBD device "
			    "directly. It needs the constraints of the example dual-primary.crm.\n"
			    "This avoids the downtime of the disk handoff, but for some seconds "
			    "both nodes could write to the disk. Use it only with working fencing.",
	},
	{ PARAM_CLONE_INSTANCE(disk.instance), .verbs = AGENT_VERBS },
	{
		.name = "event",
		PARAM_STRING(event, param_text),
		.flags = PARAM_OPTION,
		.verbs = V_NOTIFY,
		.from_env = event_from_env,
		.shortdesc = "Notification, such as post-promote",
	},
	{
		.name = "promoting",
		PARAM_STRING(disk.promoting, param_text),
		.flags = PARAM_OPTION,
		.verbs = V_NOTIFY,
		.env = "OCF_RESKEY_CRM_meta_notify_promote_uname",
		.metavar = "NODES",
		.shortdesc = "For pre-promote: nodes to be promoted, separated by spaces",
	},
	{
		PARAM_PROBE(disk.probe),
		.verbs = V_MONITOR,
		.longdesc = "This monitor is a probe: set the promotion score even if it appears "
			    "to be set.",
	},
	{ PARAM_LEVEL(level), .verbs = V_VALIDATE },
	{ PARAM_YES("Confirm overwriting the owner record's area"), .verbs = V_OWNER_INIT },
	{
		.name = "data_size",
		PARAM_INT(data_size, 1, INT64_MAX),
		.flags = PARAM_OPTION,
		.verbs = V_OWNER_INIT,
		.metavar = "BYTES",
		.shortdesc = "Size of the data on the disk, if it cannot be detected",
	},
	{ 0 },
};

static int read_params(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	*params = (struct params){ .disk.deadline = cli_deadline(cli), .event = "" };
	if (cli_is_agent(cli))
		params->disk.daemonize = background_redirect;
	return cli_read_params(cli, params, err);
}

static int verb_start(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	return drbd_agent_start(&params->disk, err);
}

static int verb_stop(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	return drbd_agent_stop(&params->disk, err);
}

static int verb_promote(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	return drbd_agent_promote(&params->disk, err);
}

static int verb_demote(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	return drbd_agent_demote(&params->disk, err);
}

static void list_volumes(struct json_object *list, const struct drbd_state *state)
{
	drbd_for_each_volume (vol, state) {
		json_object *volume = json_append_object(list);

		json_add_int(volume, "volume", vol->volume);
		json_add_int(volume, "minor", vol->minor);
		json_add_string(volume, "disk", drbd_disk_name(vol->disk));
	}
}

static void list_peers(struct json_object *list, const struct drbd_state *state)
{
	drbd_for_each_peer (peer, state) {
		json_object *item = json_append_object(list);

		json_add_string(item, "name", peer->name);
		json_add_string(item, "connection", peer->connection);
		json_add_string(item, "role", drbd_role_name(peer->role));
	}
}

static void print_state(const struct cli *cli, const struct drbd_state *state)
{
	char text[200];

	json_add_string(cli_answer(cli), "resource", state->resource);
	json_add_bool(cli_answer(cli), "up", state->exists);
	if (!state->exists) {
		say(cli, "%s: down\n", state->resource);
		return;
	}
	json_add_string(cli_answer(cli), "role", drbd_role_name(state->role));
	json_add_bool(cli_answer(cli), "suspended", state->suspended);
	json_add_bool(cli_answer(cli), "uptodate", drbd_all_uptodate(state));
	json_add_bool(cli_answer(cli), "redundant", !drbd_degradation(state));
	json_add_int(cli_answer(cli), "score", drbd_agent_score(state));
	list_volumes(json_add_array(cli_answer(cli), "volumes"), state);
	list_peers(json_add_array(cli_answer(cli), "peers"), state);
	drbd_redundancy_text(state, text, sizeof text);
	say(cli, "%s: %s, score %d, %s\n", state->resource, drbd_role_name(state->role),
	    drbd_agent_score(state), text[0] ? text : "redundant");
}

static int verb_monitor(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	struct drbd_state state;
	int r = drbd_agent_monitor(&params->disk, cli_exit_code(cli), &state, err);

	if (r < 0)
		return r;
	print_state(cli, &state);
	return 0;
}

static int verb_notify(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	return drbd_agent_notify(&params->disk, params->event, err);
}

static int verb_validate(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	return drbd_agent_validate(&params->disk, params->level, err);
}

/* Returns the minor of the volume with the owner record, or -errno. */
static int get_owner_minor(const struct drbd_agent_opts *opts, struct ferry_error *err)
{
	struct drbd_conf conf;
	int r = drbd_conf_load(opts->resource, opts->deadline, &conf, err);

	if (r < 0)
		return r;
	if (conf.nvolumes == 0 || conf.volumes[0] != 0)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "DRBD resource '%s' has no volume 0", opts->resource);
	return conf.minors[0];
}

static int verb_owner_show(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	ferry_autofree char *json = NULL;
	struct owner_reading record;
	int minor, r;

	minor = get_owner_minor(&params->disk, err);
	if (minor < 0)
		return minor;
	r = owner_disk_read(minor, params->disk.deadline, &record, err);
	if (r < 0)
		return r;
	if (record.state == OWNER_NEWER)
		return error_fail(err, EBADMSG,
				  "%s: the owner record is of a newer release (%s); upgrade Ferry "
				  "on this node",
				  params->disk.resource, record.reason);
	if (record.state == OWNER_FOREIGN)
		return error_fail(err, EBADMSG,
				  "%s: the last MiB of volume 0 is not an owner record: %s",
				  params->disk.resource, record.reason);
	if (record.state == OWNER_ABSENT) {
		json_object_object_add(cli_answer(cli), "owner", NULL);
		say(cli, "no owner record: the resource is fresh\n");
		return 0;
	}
	json = owner_to_json(&record.owner);
	json_add(cli_answer(cli), "owner", json_tokener_parse(json));
	say(cli, "%s\n", json);
	return 0;
}

static int verb_owner_init(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	int minor;

	if (!params->yes)
		return error_set(err, OCF_ERR_ARGS, EINVAL,
				 "this overwrites the first 12 KiB of the last MiB of volume 0; "
				 "confirm with --yes if the guest's data ends before that");
	minor = get_owner_minor(&params->disk, err);
	if (minor < 0)
		return minor;
	return owner_disk_clear(minor, params->data_size, params->disk.deadline, err);
}

static const struct cli_verb verbs[] = {
	{
		.name = "start",
		.id = V_START,
		.run = verb_start,
		.shortdesc = "Bring the resource up and create its gates, closed",
		.longdesc = "Load the kernel module if necessary, refuse an unsafe configuration "
			    "(see validate), bring the resource up, wait for its disks to attach, "
			    "create a closed gate /dev/mapper/ferry-NAME-VOLUME for each volume, "
			    "and wait up to 10 seconds for the peer. An open gate stays open. With "
			    "--dual-primary during_migration no gates are created.",
	},
	{
		.name = "stop",
		.id = V_STOP,
		.flags = VERB_LENIENT,
		.run = verb_stop,
		.shortdesc = "Remove the gates and take the resource down",
		.longdesc = "Remove the gates and take the resource down, without reading any "
			    "configuration file. Fails if an open gate is in use, or if a DRBD "
			    "device stays open for half of the timeout. A closed gate that a held "
			    "domain still has open is harmless, and is left for the next stop. A "
			    "gate that a takeover has opened, without Pacemaker's confirmation so "
			    "far, is closed first, which pauses its domain.",
	},
	{
		.name = "promote",
		.id = V_PROMOTE,
		.run = verb_promote,
		.shortdesc = "Make the resource Primary",
		.longdesc = "Make the resource Primary, never by force. Every local disk must be "
			    "UpToDate, and no peer may be Primary unless --dual-primary allows it. "
			    "Waits up to 30 seconds for a resync to this node. If a disk is not "
			    "UpToDate afterwards, the resource is demoted again and the promotion "
			    "fails.",
	},
	{
		.name = "demote",
		.id = V_DEMOTE,
		.flags = VERB_LENIENT,
		.run = verb_demote,
		.shortdesc = "Make the resource Secondary",
		.longdesc = "Make the resource Secondary. Fails while a gate is open or a device "
			    "is otherwise in use; the message names the stacked device, mount or "
			    "process.",
	},
	{
		.name = "monitor",
		.id = V_MONITOR,
		.flags = VERB_QUIET,
		.run = verb_monitor,
		.shortdesc = "Report the resource's role and state",
		.longdesc = "Exit with 0 for Secondary, 8 for Primary, and 7 if the resource is "
			    "known to be down. Exit with 1 (9 on a Primary) for a failed or "
			    "detached disk or a foreign device with a gate's name. A DRBD command "
			    "that does not respond is a failure, never 7. Lost redundancy does not "
			    "change the exit code. A missing gate is created, closed.\n"
			    "With --dual-primary during_migration, also clear a leftover "
			    "allow-two-primaries, and exit with 191 (promoted, degraded) if two "
			    "consecutive monitors find two Primaries in an idle cluster.\n"
			    "The output of --json has the role, disks, peers and promotion score.",
	},
	{
		.name = "notify",
		.id = V_NOTIFY,
		.flags = VERB_QUIET,
		.run = verb_notify,
		.shortdesc = "Handle a clone notification",
		.longdesc = "Update the promotion score after a peer has started or stopped. With "
			    "--dual-primary during_migration, set allow-two-primaries before a "
			    "second node is promoted, and clear it afterwards.",
	},
	{
		.name = "validate",
		.id = V_VALIDATE,
		.flags = VERB_QUIET,
		.run = verb_validate,
		.shortdesc = "Validate the parameters and, at level 10, DRBD and the host",
		.longdesc = "Validate the parameters. At --level 10, also require a volume 0, "
			    "protocol C, fencing resource-and-stonith, no allow-two-primaries and, "
			    "with DRBD 9, no auto-promote.\n"
			    "Level 10 also checks the host as start does: the module can be "
			    "loaded; each backing device exists, has DRBD metadata and, for a "
			    "gate, logical blocks of at most 4096 bytes and space for the owner "
			    "record; the minors and gate names are free. Minors may differ between "
			    "nodes.\n"
			    "A fence-peer handler that is not installed, or DRBD's own handlers "
			    "instead of ferry-fence(8), are errors. start only warns about them, "
			    "except for DRBD 8.4's handler without a quorum check. All problems "
			    "are reported at once. Run it on every node.",
	},
	{
		.name = "owner-show",
		.id = V_OWNER_SHOW,
		.flags = VERB_QUIET,
		.run = verb_owner_show,
		.shortdesc = "Print the owner record (on a Primary)",
		.longdesc = "Print the owner record as JSON: the epoch that the disk belongs to, "
			    "and which instance of the guest may continue it. Works only on a "
			    "Primary.",
	},
	{
		.name = "owner-init",
		.id = V_OWNER_INIT,
		.run = verb_owner_init,
		.shortdesc = "Erase the owner record (on a Primary)",
		.longdesc = "Zero the owner record's area, at the start of the last MiB of volume "
			    "0, to prepare a previously used volume for a guest with a gate. The "
			    "resource then counts as new: held domains and checkpoints no longer "
			    "match it. Works only on a Primary, requires --yes, and is refused if "
			    "data extends into that MiB.\n"
			    "NEVER use it if the guest uses the DRBD device directly "
			    "(active-passive.crm, dual-primary.crm): it would destroy the guest's "
			    "data. The owner record of such a guest, if any, is on its checkpoint "
			    "volume; zero the last MiB of that volume instead.",
	},
	{ 0 },
};

static const struct cli_action actions[] = {
	{ .name = "start", .verb = V_START, .timeout = 240 },
	{ .name = "stop", .verb = V_STOP, .timeout = 100 },
	{ .name = "promote", .verb = V_PROMOTE, .timeout = 90 },
	{ .name = "demote", .verb = V_DEMOTE, .timeout = 90 },
	{
		.name = "monitor",
		.verb = V_MONITOR,
		.timeout = 20,
		.interval = 10,
		.role = "Promoted",
	},
	{
		.name = "monitor",
		.verb = V_MONITOR,
		.timeout = 20,
		.interval = 20,
		.role = "Unpromoted",
	},
	{ .name = "status", .verb = V_MONITOR },
	{ .name = "notify", .verb = V_NOTIFY, .timeout = 90 },
	{ .name = "validate-all", .verb = V_VALIDATE, .timeout = 20 },
	{ 0 },
};

static const struct cli_agent agent = {
	.name = "drbd",
	.actions = actions,
	.is_stopped = cli_lacks_drbd_resource,
	.shortdesc = "Manages a guest's DRBD resource as a promotable clone",
	.longdesc = "Manages the DRBD resource with a guest's disks as a promotable clone, and "
		    "creates a closed gate for each volume. Only an UpToDate disk is promoted, and "
		    "never by force. All UpToDate nodes have the same promotion score, so clearing "
		    "a location constraint does not move the guest back.\n"
		    "The resource must use protocol C, fencing resource-and-stonith with the "
		    "handlers of ferry-fence(8), no allow-two-primaries and, with DRBD 9, "
		    "auto-promote no. A volume must have the same logical block size on both "
		    "nodes, at most 4096 bytes.\n"
		    "A missing or outdated replica is not a failure. The monitor logs it and sets "
		    "the node attribute ferry-degraded-RESOURCE (see crm_mon -A) until redundancy "
		    "is restored.\n"
		    "Use the clone options promotable=true promoted-max=1 promoted-node-max=1 "
		    "clone-max=2 clone-node-max=1 interleave=true, as in the example "
		    "single-primary.crm. notify=true would only add to the migration downtime. "
		    "dual_primary=during_migration does need it, as well as promoted-max=2 and "
		    "different constraints: see dual-primary.crm.",
};

static const struct cli_program program = {
	.name = "ferry-drbd",
	.shortdesc = "Manage a guest's DRBD resource and its owner record",
	.params = param_table,
	.verbs = verbs,
	.strict_verbs = ALL_VERBS,
	.params_size = sizeof(struct params),
	.read_params = read_params,
	.agent = &agent,
};

int main(int argc, char **argv)
{
	return cli_main(&program, argc, argv);
}
