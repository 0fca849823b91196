/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The options and subcommands of ferry(8). Each subcommand has a file of its own. */
#pragma once

#include <libxml/tree.h>

#include "helpers/common/cli.h"
#include "lib/domain/domxml.h"
#include "lib/resources/layout.h"

#define CONFIG_DIR "/etc/ferry"

enum output_format { OUTPUT_CRM, OUTPUT_PCS };

struct ferry_options {
	const char *guest;
	const char *config;
	const char *dual_primary; /* a DRBD resource */
	const char *params;
	enum output_format format;
	bool apply, dry_run, yes;
};

int cmd_configure(const struct cli *cli, int *ret_code, struct ferry_error *err);
int cmd_node(const struct cli *cli, int *ret_code, struct ferry_error *err);
int cmd_remove(const struct cli *cli, int *ret_code, struct ferry_error *err);
int cmd_setup(const struct cli *cli, int *ret_code, struct ferry_error *err);

/* The live CIB's <configuration>. The caller frees *RET_DOC. */
int read_configuration(const struct cli *cli, xmlDoc **ret_doc, struct ferry_error *err);

/* Print "LABEL: ID..." unless IDS is empty; with --json, make them the array MEMBER instead. */
void report_ids(const struct cli *cli, const char *label, const char *member, const GPtrArray *ids);

/*
 * The ID, owned by CIB, of the first ocf:ferry:vm or VirtualDomain resource whose domain MATCHES,
 * or NULL. The resource EXCEPT (may be NULL) is skipped.
 */
const char *find_guest(xmlDoc *cib, const char *except,
		       bool (*matches)(const struct domxml *def, void *arg), void *arg);
