/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The main program of every helper. A helper is a table of verbs and a table of parameters
 * (param.h), and is called in one of two ways:
 *
 *	ferry-gate VERB [--OPTION VALUE]...	never reads OCF_* variables
 *	ferry-gate --agent ACTION		by the resource agent; reads only those
 *
 * Exit codes are OCF's, and the last line on stderr after a failure is "ocf-exit-reason:TEXT". With
 * --json, stdout is exactly one object: "code", "reason" if there is one, and the members added to
 * cli_answer().
 */
#pragma once

#include <stdbool.h>

#include "helpers/common/param.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/util/findings.h"

#define CLI_TIMEOUT_MS 20000
#define CLI_SLOW_TIMEOUT_MS 3600000
#define CLI_MAX_TIMEOUT_MS 604800000 /* a week */
#define CLI_MAX_ARGS 3
/* Source: Monitoring Plugins Development Guidelines, "Plugin Return Codes" */
#define CLI_PLUGIN_UNKNOWN 3
#define ALL_VERBS (~0u) /* as a mask of cli_verb.id */

struct cli;
struct cli_program;
struct json_object;

enum cli_verb_flags {
	/* Runs often, so it is traced only if it fails. */
	VERB_QUIET = 1 << 0,
	/* Acts on a running resource, so a mistyped setting must not fail it: see PARAM_LENIENT. */
	VERB_LENIENT = 1 << 1,
	/* The default timeout is CLI_SLOW_TIMEOUT_MS. */
	VERB_SLOW = 1 << 2,
	/* With VERB_SLOW, for a verb that copies disks: the default is CLI_MAX_TIMEOUT_MS. */
	VERB_DAYS = 1 << 3,
	/* Not for the administrator, so no error suggests it. */
	VERB_INTERNAL = 1 << 4,
	/* A monitoring plugin, which exits with CLI_PLUGIN_UNKNOWN after any error. */
	VERB_PLUGIN = 1 << 5,
	/* Does not need root. */
	VERB_ANY_USER = 1 << 6,
};

struct cli_verb {
	/* A name with a hyphen may be given as two words. */
	const char *name;
	/* A single bit, by which parameters and actions refer to the verb */
	unsigned int id;
	unsigned int flags;
	/* Parameters that may be given as positional arguments */
	const char *args[CLI_MAX_ARGS];
	/*
	 * Returns -errno with ERR filled, or 0. In that case the exit code is *cli_exit_code(), and
	 * ERR has the reason for a degraded one. PARAMS is valid until the verb returns.
	 */
	int (*run)(const struct cli *cli, struct params *params, struct ferry_error *err);
	/* As in struct param */
	const char *shortdesc, *longdesc;
};

/* An action of a resource agent. meta-data is implicit. */
struct cli_action {
	const char *name;
	unsigned int verb;
	/* Advised values in seconds. An action without a timeout is not advertised. */
	unsigned int timeout, interval;
	const char *role;
	/* A parameter of the verb that this action leaves unset */
	const char *omit;
};

struct cli_agent {
	/* NAME in ocf:ferry:NAME */
	const char *name;
	const char *shortdesc, *longdesc;
	const struct cli_action *actions;
	/* Called if a stop fails for invalid parameters: true if nothing can be running. */
	bool (*is_stopped)(const struct cli *cli);
	/* Optional; called before the action's verb. */
	void (*prepare)(struct cli *cli, const struct cli_program *program);
};

/* Every table ends with a zeroed entry. */
struct cli_program {
	const char *name;
	const char *shortdesc;
	const struct param *params;
	const struct cli_verb *verbs;
	/* Mask of the verbs that take a parameter without a mask of its own; 0: all. */
	unsigned int default_verbs;
	/*
	 * Mask of the verbs that are run only if read_params() succeeds, and get its result. A verb
	 * that has work to do in spite of invalid values is left out. It gets a zeroed struct, and
	 * reads the parameters itself.
	 */
	unsigned int strict_verbs;
	/* The size of the program's struct params */
	size_t params_size;
	/* Fills that struct, which is zeroed: cli_read_params(), or a function that adds to it. */
	int (*read_params)(const struct cli *cli, struct params *dest, struct ferry_error *err);
	/* NULL if the program implements no resource agent */
	const struct cli_agent *agent;
	/* Run by people only: errors begin with "error: ", and an option cannot be repeated. */
	bool interactive;
};

/* Parse the arguments, run the verb under the watchdog, and return the exit code. */
int cli_main(const struct cli_program *program, int argc, char **argv);

/* The exit code of a verb that returns 0, for the verb to change. It starts as OCF_SUCCESS. */
int *cli_exit_code(const struct cli *cli);

/*
 * Store every parameter in DEST, which the caller has initialized.
 * Strings remain valid until exit. An invalid choice becomes its default; any other invalid value
 * leaves its member alone. Returns 0, or -EINVAL with the first invalid value in ERR.
 */
int cli_read_params(const struct cli *cli, struct params *dest, struct ferry_error *err);

/* The same, adding every invalid value to FINDINGS. */
void cli_collect_params(const struct cli *cli, struct params *dest, struct findings *findings);

/* Call the program's read_params() as if the verb had VERB_LENIENT, and return its result. */
int cli_read_leniently(const struct cli *cli, struct params *dest, struct ferry_error *err);

/* The unvalidated value of a parameter, its default, or NULL. Aborts if NAME is unknown. */
const char *cli_get(const struct cli *cli, const char *name);

/* An is_stopped(): drbd_resource is unset or invalid, so it names no DRBD resource or gate. */
bool cli_lacks_drbd_resource(const struct cli *cli);

/* Replace a value; NULL unsets it. VALUE is not copied. */
void cli_set(struct cli *cli, const char *name, const char *value);

/* Fill ERR with OCF_ERR_CONFIGURED and the parameter's name, value and a hint. Returns -EINVAL. */
int cli_refuse(const struct cli *cli, const char *name, struct ferry_error *err, const char *fmt,
	       ...) __attribute__((format(printf, 4, 5)));

/* Returns 0 if the parameter has a value, else -EINVAL with OCF_ERR_CONFIGURED. */
int cli_require(const struct cli *cli, const char *name, struct ferry_error *err);

/* Whether the verb with this cli_verb.id takes PARAM, and whether it needs it. */
bool param_applies(const struct cli_program *program, const struct param *param, unsigned int verb);
bool param_is_required(const struct cli_program *program, const struct param *param,
		       unsigned int verb);

unsigned int cli_verb_id(const struct cli *cli);
bool cli_verb_is(const struct cli *cli, const char *name);

/* NULL if PROGRAM has no such verb. */
const struct cli_verb *cli_find_verb(const struct cli_program *program, const char *name);

/* Whether --agent, or --json, was given. */
bool cli_is_agent(const struct cli *cli);
bool cli_json(const struct cli *cli);

/* Print to stdout, unless --json was given. */
void say(const struct cli *cli, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/* The end of the timeout, less a margin for reporting a failure. */
struct ferry_deadline cli_deadline(const struct cli *cli);

/* The local node's name: the value of PARAM_NODE, else uname -n. */
const char *cli_node(const struct cli *cli);

/* The object that --json prints, for the verb to add to. It exists without --json too. */
struct json_object *cli_answer(const struct cli *cli);

/* The first verb of a table, from VERB on, that is named GROUP-WORD; NULL if there is none. */
const struct cli_verb *cli_find_in_group(const struct cli_verb *verb, const char *group);
