/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ferry-gate and ocf:ferry:gate: parameters, verbs and actions. To add a parameter, add an entry to
 * param_table[] below, and the member that it fills to struct gate_opts in lib/gate/gate.h.
 */
#include <inttypes.h>
#include <stdio.h>

#include "helpers/common/background.h"
#include "helpers/common/cli.h"
#include "lib/gate/status.h"
#include "lib/util/json.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/agent/gate.h"
#include "lib/vm/guest/firmware.h"
#include "lib/vm/virt/hypervisor.h"

/* cli_verb.id */
enum {
	V_OPEN = 1 << 0,
	V_CLOSE = 1 << 1,
	V_MONITOR = 1 << 2,
	V_STATUS = 1 << 3,
	V_VALIDATE = 1 << 4,
	V_REPLICATE = 1 << 5,
};

struct params {
	struct gate_opts gate;
	int level;
};

static const struct param param_table[] = {
	{
		.name = "drbd_resource",
		PARAM_STRING(gate.resource, param_name),
		.flags = PARAM_REQUIRED | PARAM_UNIQUE,
		.shortdesc = "DRBD resource name",
		.longdesc = "The name of the resource in DRBD's configuration. The last MiB of its "
			    "volume 0 holds the owner record and is hidden from the guest.",
	},
	{
		.name = "domain",
		PARAM_STRING(gate.domain, param_domain),
		.flags = PARAM_REQUIRED,
		.verbs = ~V_STATUS,
		.required_by = V_OPEN | V_VALIDATE | V_REPLICATE,
		.shortdesc = "Name of the domain behind the gate",
		.longdesc = "The name of the guest's libvirt domain. If a domain of another name "
			    "uses the gate, that one is paused and resumed instead, with a "
			    "warning.",
	},
	{ PARAM_QEMU(gate.hypervisor), .verbs = ~V_STATUS },
	{ PARAM_NODE, .verbs = ~V_STATUS },
	{
		PARAM_PROBE(gate.probe),
		.verbs = V_MONITOR,
		.longdesc = "This monitor is a probe: report the actual state even during an early "
			    "handoff.",
	},
	{ PARAM_LEVEL(level), .verbs = V_VALIDATE },
	{ 0 },
};

/* PARAMS is filled even after an error; invalid values are NULL. */
static int read_params(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	params->gate.node = cli_node(cli);
	params->gate.deadline = cli_deadline(cli);
	return cli_read_params(cli, params, err);
}

static int verb_open(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	gate_find_guest(&params->gate);
	return gate_start(&params->gate, err);
}

static int verb_close(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	int r = read_params(cli, params, err);

	if (r == 0 && cli_is_agent(cli))
		r = cli_require(cli, "domain", err);
	if (r < 0) {
		if (!params->gate.resource || !cli_is_agent(cli))
			return r;
		/* A failed stop means fencing, and the resource is enough to identify the gate. */
		log_warning("%s; closing the gate anyway", err->text);
		error_clear(err);
	}
	if (!params->gate.hypervisor)
		params->gate.hypervisor = QEMU_SYSTEM_URI;
	gate_find_guest(&params->gate);
	return gate_stop(&params->gate, err);
}

static int verb_monitor(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	int r = read_params(cli, params, err);

	if (!params->gate.resource)
		return r;
	if (params->gate.probe)
		gate_find_guest(&params->gate);
	if (r == 0)
		return gate_monitor(&params->gate, cli_exit_code(cli), err);

	/* An invalid domain or hypervisor must not make an open gate appear stopped. */
	if (gate_monitor(&params->gate, cli_exit_code(cli), NULL) < 0 ||
	    *cli_exit_code(cli) == OCF_NOT_RUNNING)
		return r;
	*cli_exit_code(cli) = OCF_DEGRADED;
	return 0;
}

static json_object *text_or_null(const char *text)
{
	return *text ? json_object_new_string(text) : NULL;
}

static json_object *backing_device_json(const struct gate_volume *vol)
{
	json_object *obj = json_object_new_object();

	json_add_string(obj, "device", vol->lower);
	json_add_int(obj, "major", vol->info.major);
	json_add_int(obj, "minor", vol->info.minor);
	json_add_int(obj, "sectors", (int64_t)vol->lower_sectors);
	return obj;
}

static void describe_volume(struct json_object *obj, const struct gate_volume *vol)
{
	g_autofree char *device = g_strconcat("/dev/mapper/", vol->gate.name, NULL);

	json_add_int(obj, "volume", vol->gate.volume);
	json_add_string(obj, "device", device);
	json_add_string(obj, "state", gate_status_name(vol->info.state));
	json_object_object_add(obj, "detail", text_or_null(gate_status_detail(&vol->info)));
	json_add_bool(obj, "suspended", vol->info.suspended);
	json_add_bool(obj, "loaded", vol->info.loaded);
	json_add_int(obj, "sectors", (int64_t)vol->info.sectors);
	json_object_object_add(obj, "maps_to", vol->lower[0] ? backing_device_json(vol) : NULL);
	json_add_int(obj, "openers", vol->info.open_count);
	json_object_object_add(obj, "holder", text_or_null(vol->holder));
}

static void print_volume(const struct gate_volume *vol)
{
	const char *detail = gate_status_detail(&vol->info);

	printf("/dev/mapper/%s: %s%s%s%s\n", vol->gate.name, gate_status_name(vol->info.state),
	       *detail ? " (" : "", detail, *detail ? ")" : "");
	if (vol->info.sectors > 0)
		printf("  length     %" PRIu64 " sectors\n", vol->info.sectors);
	if (vol->lower[0])
		printf("  maps to    %s (%u:%u), %" PRIu64 " sectors\n", vol->lower,
		       vol->info.major, vol->info.minor, vol->lower_sectors);
	else
		printf("  maps to    nothing\n");
	printf("  suspended  %s\n", vol->info.suspended ? "yes" : "no");
	if (vol->info.open_count > 0)
		printf("  open       %d time%s: %s\n", vol->info.open_count,
		       vol->info.open_count == 1 ? "" : "s", vol->holder);
	else
		printf("  open       0 times\n");
}

static int verb_status(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	struct gate_volume volumes[DRBD_MAX_VOLUMES];
	json_object *list;
	unsigned int n = 0;
	int r = gate_status(&params->gate, volumes, &n, err);

	if (r < 0)
		return r;
	json_add_string(cli_answer(cli), "resource", params->gate.resource);
	list = json_add_array(cli_answer(cli), "volumes");
	for (unsigned int i = 0; i < n; i++)
		describe_volume(json_append_object(list), &volumes[i]);
	if (cli_json(cli))
		return 0;
	if (n == 0)
		printf("%s: no gate on this node\n", params->gate.resource);
	for (unsigned int i = 0; i < n; i++)
		print_volume(&volumes[i]);
	return 0;
}

static int verb_validate(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	return gate_validate(&params->gate, params->level, err);
}

static int verb_replicate(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	return firmware_fork_replicator(params->gate.resource, params->gate.domain,
					background_redirect, err);
}

static const struct cli_verb verbs[] = {
	{
		.name = "open",
		.id = V_OPEN,
		.run = verb_open,
		.shortdesc = "Open the gate, and resume the domain if it owns the disk",
		.longdesc = "On a Primary, open the gate of every volume, drop cached data, and "
			    "read the owner record. A local domain is resumed if the record names "
			    "it, or if the handoff token names the migration that brought it. The "
			    "epoch is advanced and flushed before its vCPUs start.\n"
			    "A domain that is known to be stale is destroyed, and the guest boots. "
			    "If that is undecidable, because the source node is online and left no "
			    "token, the verb fails and the domain stays paused. A disk without an "
			    "owner record is refused if the gate would truncate its data: see "
			    "ferry-drbd(8).",
	},
	{
		.name = "close",
		.id = V_CLOSE,
		.run = verb_close,
		.shortdesc = "Pause the domain if it is running, then flush and close the gate",
		.longdesc = "Pause the domain if it is running, keeping its memory for a later "
			    "open. Then flush and close the gate of every volume, and verify that "
			    "the DRBD devices are released. Without --domain, it is the one that "
			    "uses the gate.\n"
			    "The gates are closed even if libvirtd or QEMU does not respond, or "
			    "the agent's domain or hypervisor is invalid. QEMU then pauses the "
			    "guest at its next I/O request, and retries the request after open.",
	},
	{
		.name = "monitor",
		.id = V_MONITOR,
		.flags = VERB_QUIET,
		.run = verb_monitor,
		.shortdesc = "Check whether the gate is open",
		.longdesc = "Exit with 0 if the gates of all volumes are open, 7 if they are "
			    "closed or absent, and 1 otherwise.\n"
			    "A gate closed by an early handoff is reported as open until Pacemaker "
			    "stops it, or as degraded (190) if that has not happened after a "
			    "minute although the cluster is idle. An open gate is also degraded if "
			    "its guest has left in a migration that then failed, because Pacemaker "
			    "blocks the guest without showing a reason.",
	},
	{
		.name = "status",
		.id = V_STATUS,
		.flags = VERB_QUIET,
		.run = verb_status,
		.shortdesc = "Show the state, backing device and holder of each gate",
		.longdesc = "Show the state of each volume's gate: open (I/O goes to the DRBD "
			    "device), closed (I/O fails), half (a crash left it suspended, without "
			    "a table, or with an inactive table; open and close repair that), or "
			    "foreign (the device is not Ferry's). Details follow in parentheses.\n"
			    "Also show its size, the backing device and its size (one MiB more on "
			    "volume 0), whether it is suspended, its open count, and the first "
			    "holder found: a stacked device, mount or process. Only the kernel is "
			    "queried, so this works even if DRBD, libvirt or the cluster hangs. "
			    "The exit code is 0 in every state.\n"
			    "With --json, volumes is an array of objects with volume, device, "
			    "state, detail (or null), suspended, loaded, sectors (of 512 bytes), "
			    "maps_to (null, or device, major, minor and sectors), openers and "
			    "holder (or null).",
	},
	{
		.name = "validate",
		.id = V_VALIDATE,
		.flags = VERB_QUIET,
		.run = verb_validate,
		.shortdesc = "Validate the parameters and, at level 10, DRBD's configuration",
		.longdesc = "Validate the parameters. At --level 10, also check DRBD's "
			    "configuration and, on a Primary, that the disk's data fits behind the "
			    "gate.",
	},
	{
		.name = "replicate",
		.id = V_REPLICATE,
		.flags = VERB_QUIET,
		.run = verb_replicate,
		.shortdesc = "Internal: replicate the domain's UEFI variables and TPM state",
		.longdesc = "Copy the UEFI variables and the TPM state of a running domain to "
			    "DRBD, and leave a process that copies each change until the gate is "
			    "closed. Ferry runs this when it resumes a domain. The monitor runs it "
			    "again if the process has died, and is degraded if that fails.",
	},
	{ 0 },
};

static const struct cli_action actions[] = {
	{ .name = "start", .verb = V_OPEN, .timeout = 120 },
	{ .name = "stop", .verb = V_CLOSE, .timeout = 60 },
	{ .name = "monitor", .verb = V_MONITOR, .timeout = 20, .interval = 10 },
	{ .name = "status", .verb = V_MONITOR },
	{ .name = "validate-all", .verb = V_VALIDATE, .timeout = 20 },
	{ 0 },
};

static const struct cli_agent agent = {
	.name = "gate",
	.actions = actions,
	.is_stopped = cli_lacks_drbd_resource,
	.shortdesc = "Controls a guest's access to its DRBD disks",
	.longdesc = "Controls a guest's access to its DRBD disks. A gate is a device-mapper "
		    "device, /dev/mapper/ferry-RESOURCE-VOLUME, that is either closed (all I/O "
		    "fails) or open (mapped to the DRBD device). ocf:ferry:drbd creates one for "
		    "each volume, closed. This agent opens them after the promotion, and resumes "
		    "the domain if the disk's owner record shows that memory and disk match.\n"
		    "Stop flushes and closes the gates. A running domain is paused first and keeps "
		    "its memory. The example single-primary.crm has the necessary order and "
		    "colocation constraints.",
};

static const struct cli_program program = {
	.name = "ferry-gate",
	.shortdesc = "Open and close a guest's access to its DRBD disks",
	.params = param_table,
	.verbs = verbs,
	.strict_verbs = ~(V_CLOSE | V_MONITOR),
	.params_size = sizeof(struct params),
	.read_params = read_params,
	.agent = &agent,
};

int main(int argc, char **argv)
{
	return cli_main(&program, argc, argv);
}
