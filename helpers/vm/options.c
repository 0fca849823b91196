/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/vm/options.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/ocf.h"

const struct cli_option vm_options[] = {
	{ "domain", "NAME", NULL, "name of the guest's domain; needed unless --config names it" },
	{ "config", "PATH", NULL, "XML of the guest's domain" },
	{ "gate", "RESOURCE", NULL,
	  "DRBD resource of the guest's gate; default: the guest has no gate" },
	{ "hypervisor", "URI", "qemu:///system", "libvirt of this node" },
	{ "node", "NAME", NULL, "this node's name in the cluster; default: uname -n" },
	{ "instance", "NAME", NULL,
	  "the cluster's name of this resource; default: Pacemaker's record of finished moves is "
	  "not cleaned up" },
	{ "probe", NULL, NULL, "this monitor is the first after the cluster's start or a cleanup" },
	{ "peers", "NAMES", NULL,
	  "without a gate: the nodes that may run the guest, separated by blanks; default: all" },
	{ "migration-transport", "WORD", "tls",
	  "how the nodes' libvirt daemons reach each other: tls, ssh or tcp" },
	{ "migration-address-attribute", "NAME", NULL,
	  "node attribute with the address that moves to that node go to; none: its name" },
	{ "target", "NODE", NULL, "where to move the guest" },
	{ "source", "NODE", NULL, "the node that the guest came from" },
	{ "migration-downtime", "MS", "300",
	  "longest expected pause for the last changes of memory, milliseconds; 0: the default" },
	{ "migration-bandwidth", "MIB", "0", "limit of the migration's bandwidth, MiB/s; 0: none" },
	{ "migration-convergence", "WORD", "auto-converge",
	  "when RAM changes faster than it can be sent: none, auto-converge or pause" },
	{ "migration-parallel", "N", "0", "connections for the RAM, up to 255; 0: the usual one" },
	{ "migration-retries", "N", "1",
	  "how often a migration that broke is retried, within the action's time" },
	{ "handoff", "WORD", "early",
	  "how the disk follows a move: early, or ordered (by Pacemaker's actions)" },
	{ "stop-mode", "WORD", "shutdown", "shutdown, checkpoint or destroy" },
	{ "checkpoint-store", "PLACE", STORE_DEFAULT,
	  "where checkpoints are kept: a directory, or volume:RESOURCE/NUMBER" },
	{ "checkpoint-peers", "NODES", NULL,
	  "nodes that get a copy of each checkpoint, separated by blanks; all: every node that may "
	  "run the guest" },
	{ "checkpoint-compression", "WORD", "none", "compression of checkpoints: none or zstd" },
	{ "checkpoint-bandwidth", "MIB", "0", "limit for writing a checkpoint, MiB/s; 0: none" },
	{ "checkpoint-freeze", "BOOL", "false",
	  "freeze the guest's file systems before its memory is saved: true or false" },
	{ "sync-time", "BOOL", "true",
	  "set the clock of a guest that resumes after a stop: true or false" },
	{ "on-stale", "WORD", "boot", "when a checkpoint cannot be used: boot or fail" },
	{ "on-full", "WORD", "shutdown", "when a checkpoint cannot be written: shutdown or fail" },
	{ "id", "ID", NULL, "ID of a checkpoint; default: the newest" },
	{ "level", "N", "0", "OCF check level: 0, or 10 for a deep look" },
	{ "yes", NULL, NULL, "confirm that the memory is to be deleted" },
	{ NULL, NULL, NULL, NULL },
};

/* The readers below return the option's default, or NULL, in place of a value that they refuse. */
static const char *default_of(const char *option)
{
	const struct cli_option *o = vm_options;

	while (strcmp(o->name, option) != 0)
		o++;
	return o->def;
}

static unsigned int number(const struct cli *c, const char *option, int64_t max,
			   struct findings *findings)
{
	int64_t n = 0;

	if (cli_get_int(c, option, 0, max, &n, findings_next(findings)) < 0)
		n = atoi(default_of(option));
	return (unsigned int)n;
}

static const char *word(const struct cli *c, const char *option, const char *words,
			struct findings *findings)
{
	const char *value = default_of(option);

	cli_get_word(c, option, words, &value, findings_next(findings));
	return value;
}

static const char *name(const struct cli *c, const char *option, struct findings *findings)
{
	const char *value = NULL;

	if (cli_get(c, option))
		cli_get_name(c, option, &value, findings_next(findings));
	return value;
}

static void read_migration(const struct cli *c, struct vm_opts *opts, struct findings *findings)
{
	const char *convergence =
		word(c, "migration-convergence", "none auto-converge pause", findings);

	opts->convergence = strcmp(convergence, "none") == 0	? VIRT_CONVERGE_NONE
			    : strcmp(convergence, "pause") == 0 ? VIRT_CONVERGE_PAUSE
								: VIRT_CONVERGE_AUTO;
	opts->transport = word(c, "migration-transport", "tls ssh tcp", findings);
	opts->early_handoff = strcmp(word(c, "handoff", "early ordered", findings), "early") == 0;
	opts->downtime_ms = number(c, "migration-downtime", 2000000, findings);
	if (opts->downtime_ms == 0) /* as for ocf:heartbeat:VirtualDomain */
		opts->downtime_ms = (unsigned int)atoi(default_of("migration-downtime"));
	opts->bandwidth_mib = number(c, "migration-bandwidth", 1000000, findings);
	opts->parallel = number(c, "migration-parallel", 255, findings);
	opts->retries = number(c, "migration-retries", 100, findings);
}

static void read_checkpoint(const struct cli *c, struct vm_opts *opts, struct findings *findings)
{
	const char *mode = word(c, "stop-mode", "shutdown checkpoint destroy", findings);
	bool sync = true;

	opts->stop_mode = strcmp(mode, "destroy") == 0	    ? VM_STOP_DESTROY
			  : strcmp(mode, "checkpoint") == 0 ? VM_STOP_CHECKPOINT
							    : VM_STOP_SHUTDOWN;
	opts->compress =
		strcmp(word(c, "checkpoint-compression", "none zstd", findings), "zstd") == 0;
	opts->stale_fails = strcmp(word(c, "on-stale", "boot fail", findings), "fail") == 0;
	opts->full_fails = strcmp(word(c, "on-full", "shutdown fail", findings), "fail") == 0;
	opts->checkpoint_bandwidth_mib = number(c, "checkpoint-bandwidth", 1000000, findings);
	cli_get_store(c, "checkpoint-store", &opts->store, findings_next(findings));
	cli_get_names(c, "checkpoint-peers", &opts->copies, findings_next(findings));
	cli_get_bool(c, "checkpoint-freeze", &opts->freeze, findings_next(findings));
	cli_get_bool(c, "sync-time", &sync, findings_next(findings));
	opts->keep_clock = !sync;
}

void vm_collect_opts(const struct cli *c, struct vm_opts *opts, struct findings *findings)
{
	memset(opts, 0, sizeof *opts);
	if (cli_get(c, "domain"))
		cli_get_domain(c, "domain", &opts->domain, findings_next(findings));
	opts->instance = name(c, "instance", findings);
	opts->gate = name(c, "gate", findings);
	cli_get_path(c, "config", &opts->config, findings_next(findings));
	cli_get_uri(c, "hypervisor", &opts->hypervisor, findings_next(findings));
	cli_get_names(c, "peers", &opts->peers, findings_next(findings));
	read_migration(c, opts, findings);
	read_checkpoint(c, opts, findings);
	opts->probe = cli_flag(c, "probe");
	opts->node = cli_node(c);
	opts->deadline = cli_deadline(c);
}

int vm_read_opts(const struct cli *c, struct vm_opts *opts, struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;

	vm_collect_opts(c, opts, &findings);
	return findings_report(&findings, err);
}

void vm_collect_way(const struct cli *c, struct vm_opts *opts, struct findings *findings)
{
	if (opts->parallel > 0 && strcmp(opts->transport, "ssh") == 0)
		cli_refuse(c, "migration-parallel", findings_next(findings),
			   "by ssh the RAM goes inside libvirt's one connection; leave it at 0, or "
			   "move by tls or tcp");
	opts->address_attribute = name(c, "migration-address-attribute", findings);
}

int vm_read_way(const struct cli *c, struct vm_opts *opts, struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;

	vm_collect_way(c, opts, &findings);
	return findings_report(&findings, err);
}
