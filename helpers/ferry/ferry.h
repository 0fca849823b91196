/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The options and subcommands of ferry(8). Each subcommand has a file of its own. */
#pragma once

#include <libxml/tree.h>

#include "helpers/common/cli.h"
#include "lib/admin/cib/layout.h"
#include "lib/admin/convert/journal.h"
#include "lib/admin/cross/cross.h"
#include "lib/admin/move/move.h"
#include "lib/admin/move/predict.h"
#include "lib/admin/replica/ops.h"
#include "lib/vm/domain/domxml.h"

#define DEFAULT_IMAGE_DIR "/var/lib/libvirt/images"

enum output_format { OUTPUT_CRM, OUTPUT_PCS };

struct params {
	const char *guest;
	const char *config;
	const char *dual_primary; /* a DRBD resource */
	const char *params;
	const char *assume_shared; /* TARGET,... */
	enum output_format format;
	bool apply, dry_run, yes;

	bool colo;

	/* configure --container */
	bool container;
	const char *drbd, *mount, *fstype;

	/* status, check, migrate and the like */
	const char *target, *source;
	bool watch, prometheus, force, discard, recreate, verbose;

	const char *ignore; /* verify */
	bool data; /* verify */
	const char *output; /* report */
	const char *disk, *size; /* disk */
	bool purge; /* remove */
	const char *file; /* edit */
	bool incoming; /* admit */
	const char *firmware_from; /* adopt */
	const char *resource; /* upgrade-drbd */

	/* backup and restore */
	const char *path, *scratch, *as;
	bool incremental, verify;

	/* repair */
	const char *node, *keep, *files_from, *save, *overwrite, *replace;
	bool add;

	/* migrate --to-cluster */
	const char *to_cluster, *pool, *map_network;

	/* convert; some also apply to migrate --to-cluster */
	const char *peer, *tiebreaker, *vg, *thin_pool, *network, *directory;
	unsigned int bandwidth_mib;
	bool in_place, no_wait, to_plain, abort;
};

int cmd_admit(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_adopt(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_backup(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_cancel(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_check(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_configure(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_console(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_convert(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_disk_add(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_disk_grow(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_disk_list(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_disk_remove(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_edit(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_evacuate(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_export(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_incoming(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_log(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_migrate(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_node(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_recover(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_remove(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_repair(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_report(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_restart(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_restore(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_save(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_settle(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_setup(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_status(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_upgrade_drbd(const struct cli *cli, struct params *options, struct ferry_error *err);
int cmd_verify(const struct cli *cli, struct params *options, struct ferry_error *err);

/* What migrate and recover do for a cross-cluster migration. */
int migrate_to_cluster(const struct cli *cli, const struct params *options,
		       struct ferry_error *err);
int recover_cross_cluster(const struct cli *cli, const struct params *options, const char *domain,
			  struct ferry_error *err);
struct cross_opts cross_opts_for(const struct cli *cli);

/* Returns GUEST's domain name if it is migrating between clusters, or NULL. The caller frees it. */
char *find_cross_migration(const char *guest);

/* Warn about each cross-cluster migration on this host, or only GUEST's. Returns their number. */
unsigned int show_cross_migrations(const char *guest);

/* Like say(), for one line with text from the CIB or another host: see printable(). */
void say_line(const struct cli *cli, const char *fmt, ...) G_GNUC_PRINTF(2, 3);

/* Ask on the terminal. Returns 0 or -ECANCELED. */
int ask_to_continue(struct ferry_error *err);

/* Likewise, unless --yes was given. Without a terminal, that is required. */
int require_consent(const struct params *options, struct ferry_error *err);

/* For struct job: print the description of STEP. ARG is the struct cli. */
void announce_step(void *arg, const struct job_step *step);

/* Copy TEXT, from the CIB or another node, without control characters. The caller frees it. */
char *printable(const char *text);

/* Format MS as in "412 ms", "3.2 s" or "5 min". The caller frees the text. */
char *format_duration(int64_t ms);

/* Print the findings from MINIMUM on, and return them all as an array. */
struct json_object *show_findings(const struct cli *cli, struct check_result *result,
				  enum severity minimum);

/* What the outcome means, after "would". The caller frees it. */
char *describe_outcome(const struct check_result *result);

/* Warn about each node and daemon that does not answer. */
void warn_about_view(const struct view *view);

/* Warn if the CIB's CONFIGURATION has a running or unfinished job for DOMAIN. */
void warn_about_job(const struct cli *cli, const xmlNode *configuration, const char *domain);

/* view_load() for one GUEST. If it has no resource, name the job that may be about to add one. */
int load_guest(const struct cli *cli, struct view *view, const char *guest, unsigned int flags,
	       struct ferry_error *err);

/* Tell the administrator if the constraint of a move had to be kept. */
void show_pin(const struct cli *cli, const char *guest, const struct move_result *result);

/* Add the unmanaged resources of a converted guest to the cluster, or only CHECK that. */
int configure_converted(const struct cli *cli, const struct conversion *conv, bool check,
			struct ferry_error *err);

/* Split TEXT, the value of --params, into NAME=VALUE. The caller frees *RET_PARAMS in any case. */
int parse_vm_params(const struct cli *cli, const char *text, char ***ret_params,
		    struct ferry_error *err);

/* Add an array with copies of STRINGS to OBJ. */
void add_strings(struct json_object *obj, const char *key, const GPtrArray *strings);

/* Print "LABEL: ID..." unless IDS is empty; with --json, make them the array MEMBER instead. */
void report_ids(const struct cli *cli, const char *label, const char *member, const GPtrArray *ids);

/*
 * Parse the resource's domain XML file. If that fails, the result has only the name from the
 * parameter "domain". The caller frees it.
 */
struct domxml *read_guest_definition(const xmlNode *primitive);

/* The resources in a <configuration> that run a domain */
#define DOMAINS_XPATH "resources//primitive[@type='vm' or @type='colo' or @type='VirtualDomain']"

/* The ID, owned by CIB, of the first of those whose domain has this name; or NULL. */
const char *find_guest_by_name(xmlDoc *cib, const char *domain);
