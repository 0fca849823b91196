/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Shared by all helpers: the verb table that defines a program, its options, its usage text, the
 * watchdog, and the sinks for log, steps and exit reason.
 *
 *   ferry-gate VERB [--option VALUE]...
 *
 * A verb with a hyphen may be given as two words: "checkpoint list" is checkpoint-list.
 * Every option is declared once, in the helper's option table; each verb names those it takes.
 * `--help` (before or after the verb), `--version`, `--timeout` and `--json` are always there. An
 * option given with an empty value counts as not given, so that an agent may pass on what
 * Pacemaker left unset. Exit codes are OCF's. On a failure the last line on stderr is
 * "ocf-exit-reason:TEXT". An error about a value names the option; with --agent, which the resource
 * agents pass, it names the agent's parameter, because that is what users set, and exit codes that
 * would mislead Pacemaker are replaced (cli.c).
 *
 * With --json exactly one object goes to stdout: "code", on a failure "reason", and what the verb
 * gave to cli_answer().
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"

#define CLI_MAX_OPTIONS 32

struct cli_option {
	const char *name; /* "domain": given as --domain VALUE or --domain=VALUE */
	const char *value; /* "NAME" in the usage text; NULL: a flag without a value */
	const char *def; /* default, NULL if none */
	const char *help; /* one line */
};

struct cli;

struct cli_verb {
	const char *name;
	const char *summary;
	const char *required; /* option names that must be given, blank-separated */
	const char *optional; /* those that may be given; --timeout and --json always may */
	bool looks; /* called often, as a monitor is: kept out of the trace unless it fails */
	/* Returns 0 or -errno with E filled; *ret_code is the exit code on 0 (OCF_SUCCESS unless
	 * set). For a degraded code E gives the reason, too. Prints its answer on stdout unless
	 * cli_json(). */
	int (*run)(const struct cli *c, int *ret_code, struct ferry_error *e);
};

/* The agent's parameter for an option, where it is not the option's name with '_' for '-'. */
struct cli_parameter {
	const char *option, *parameter;
};

/* Words after a verb are short for options that it always needs: the first word for the first of
 * OPTIONS (blank-separated), and so on. */
struct cli_words {
	const char *verb, *options;
};

struct cli_program {
	const char *name; /* "ferry-gate" */
	const char *summary;
	const struct cli_parameter *parameters; /* ends with option NULL; NULL: there are none */
	/* Verbs (blank-separated) that must not fail for a bad word or number, because they look
	 * after a guest that is here: they warn, and use the default. NULL: none. */
	const char *forgiving;
	/* Verbs whose duration depends on the size of a guest's memory: their default time-out is
	 * one hour, the others' 20 s. NULL: none. */
	const char *patient;
	/* The verb that the agent's stop calls. If its values are invalid, nothing_here() is asked:
	 * true if nothing can run here that would have to be stopped. */
	const char *stop;
	bool (*nothing_here)(const struct cli *c);
	void (*prepare)(
		struct cli *c); /* called before the verb, and may replace values; or NULL */
	const struct cli_words *words; /* ends with verb NULL; NULL: a verb is the only word */
	const struct cli_option *options; /* ends with name NULL */
	const struct cli_verb *verbs; /* ends with name NULL */
};

/* The whole of main(): parse, set the sinks up, arm the watchdog, run the verb, print, exit code.
 */
int cli_main(const struct cli_program *p, int argc, char **argv);

/* Value of an option, its default, or NULL. The option must be in the table (else abort). */
const char *cli_get(const struct cli *c, const char *option);
bool cli_flag(const struct cli *c, const char *option);
/* Fill ERR: the value of OPTION as it was given, by its name (above), then ": " and what to give
 * instead. OCF_ERR_CONFIGURED; returns -EINVAL. */
int cli_refuse(const struct cli *c, const char *option, struct ferry_error *err, const char *fmt,
	       ...) __attribute__((format(printf, 4, 5)));
/* A whole number within MIN..MAX; an error names option, value, range (OCF_ERR_CONFIGURED). */
int cli_get_int(const struct cli *c, const char *option, int64_t min, int64_t max,
		int64_t *ret_value, struct ferry_error *err);
/* One of the blank-separated WORDS. */
int cli_get_word(const struct cli *c, const char *option, const char *words, const char **ret_value,
		 struct ferry_error *err);
/* true or false, in any spelling that Pacemaker accepts. */
int cli_get_bool(const struct cli *c, const char *option, bool *ret_value, struct ferry_error *err);
/* A valid name (name_valid). */
int cli_get_name(const struct cli *c, const char *option, const char **ret_value,
		 struct ferry_error *err);
/* The name of a libvirt domain (domain_name_valid). */
int cli_get_domain(const struct cli *c, const char *option, const char **ret_value,
		   struct ferry_error *err);
/* Valid names with blanks between them, NULL if not given. */
int cli_get_names(const struct cli *c, const char *option, const char **ret_value,
		  struct ferry_error *err);
/* An absolute path, NULL if not given. */
int cli_get_path(const struct cli *c, const char *option, const char **ret_value,
		 struct ferry_error *err);
/* Where checkpoints are kept (lib/util/store_name.h). */
int cli_get_store(const struct cli *c, const char *option, const char **ret_value,
		  struct ferry_error *err);
/* The URI of the system instance of libvirt's QEMU driver on this node. */
int cli_get_uri(const struct cli *c, const char *option, const char **ret_value,
		struct ferry_error *err);
bool cli_agent(const struct cli *c); /* --agent was given */
bool cli_json(const struct cli *c);
/* From --timeout (ms, the action's own time-out as Pacemaker gives it in
 * OCF_RESKEY_CRM_meta_timeout; default 20 s, or one hour for patient verbs) less a margin for
 * reporting a failure. */
struct ferry_deadline cli_deadline(const struct cli *c);
/* This node's name: --node (if the program declares it), else uname -n. */
const char *cli_node(const struct cli *c);

/* The member NAME of the object that --json prints; takes ownership of VALUE. Ignored without
 * --json. */
struct json_object;
void cli_answer(const struct cli *c, const char *name, struct json_object *value);

/*
 * The watchdog ends the helper with an exit reason when a call does not come back in time, between
 * cli_deadline() and the action's time-out. A forked child has none (fork(2): timers are not
 * inherited); this is for a process that goes on working after it has given its answer.
 */
void cli_watchdog_disarm(void);
