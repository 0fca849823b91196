/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parameter tables. Each program has one, from which come its command-line options, the parsing of
 * OCF_RESKEY_*, the agent's meta-data, --help and the manuals:
 *
 *	struct params {
 *		int retries;
 *	};
 *
 *	static const struct param params[] = {
 *		{
 *			.name = "retry_count",
 *			PARAM_INT(retries, 0, 100),
 *			.default_value = "1",
 *			.shortdesc = "Number of retries",
 *		},
 *		{ 0 },
 *	};
 *
 * cli_read_params() then stores --retry-count or OCF_RESKEY_retry_count in the member "retries".
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/util/error.h"
#include "lib/vm/virt/hypervisor.h"

#define PARAM_NAME_SIZE 64

enum param_flags {
	/* The attributes of the same names in the OCF Resource Agent API 1.1 */
	PARAM_REQUIRED = 1 << 0,
	PARAM_UNIQUE = 1 << 1,
	PARAM_RELOADABLE = 1 << 2,
	/* VERB_LENIENT verbs replace an invalid value by the default. Implied by reloadable. */
	PARAM_LENIENT = 1 << 3,
	/* A command-line option only, not a parameter of the agent */
	PARAM_OPTION = 1 << 4,
	/* An empty option is an error, instead of the same as none. */
	PARAM_NOT_EMPTY = 1 << 5,
};

struct param;
/* The values of a program's parameters. Each program has its own definition. */
struct params;

struct param_type {
	/* Content type in the meta-data */
	const char *ocf_type;
	/* Stands for the value in usage texts; NULL if the option takes none. */
	const char *metavar;
	/* Store VALUE in FIELD (strings are not copied), or fail with what was expected. */
	int (*parse)(const struct param *param, const char *value, void *field,
		     struct ferry_error *err);
};

struct param_choice {
	const char *name;
	int value;
};

struct param {
	/* With underscores; the option has hyphens instead. */
	const char *name;

	/* Set by the PARAM_* macros below. With size 0 the value is only for cli_get(). */
	const struct param_type *type;
	size_t offset, size;
	int64_t min, max;
	const struct param_choice *choices;
	bool (*valid)(const char *value);
	const char *hint;

	/* Used if the value is unset or empty. NULL: the member is left alone. */
	const char *default_value;
	unsigned int flags;
	/*
	 * Mask of the verbs (cli_verb.id) that take it; 0: cli_program.default_verbs. The others
	 * see the default value.
	 */
	unsigned int verbs;
	/* Mask of the verbs that need it; 0: all if PARAM_REQUIRED is set, else none. */
	unsigned int required_by;

	/* Source of a PARAM_OPTION when called as an agent: a variable, a function, or neither */
	const char *env;
	const char *(*from_env)(void);

	/* Overrides the type's. */
	const char *metavar;
	/* One line, without a full stop */
	const char *shortdesc;
	/* Optional. "\n" separates paragraphs. Range, choices and default are added for you. */
	const char *longdesc;
};

extern const struct param_type param_int, param_bool, param_flag, param_enum, param_keyword;

/* Types for PARAM_STRING() */
extern const struct param_type param_text; /* anything */
extern const struct param_type param_name; /* name_valid() */
extern const struct param_type param_name_list; /* the same, separated by spaces */
extern const struct param_type param_domain; /* domain_name_valid() */
extern const struct param_type param_path; /* an absolute path */
extern const struct param_type param_store; /* lib/util/store_name.h */
extern const struct param_type param_hypervisor; /* a local URI; calls hypervisor_select() */
extern const struct param_type param_qemu; /* the same, for QEMU only */

#define PARAM_MEMBER(member) (((struct params *)0)->member)
#define PARAM_FIELD(member, type_, size_) \
	.type = &(type_), .offset = offsetof(struct params, member), .size = (size_)
#define PARAM_CHOICES(...) .choices = ((const struct param_choice[]){ __VA_ARGS__, { 0 } })

/* These do not compile unless MEMBER is a string, or an integer, enum or bool, respectively. */
#define PARAM_STRING(member, type) \
	PARAM_FIELD(member, type, _Generic(PARAM_MEMBER(member), const char *: sizeof(char *)))
#define PARAM_SCALAR(member, type) \
	PARAM_FIELD(member, type, \
		    sizeof PARAM_MEMBER(member) + 0 * sizeof(PARAM_MEMBER(member) % 2))

#define PARAM_INT(member, min_, max_) PARAM_SCALAR(member, param_int), .min = (min_), .max = (max_)
#define PARAM_BOOL(member) PARAM_SCALAR(member, param_bool)
/* An option without a value */
#define PARAM_FLAG(member) PARAM_SCALAR(member, param_flag)
/* One of a list of struct param_choice. An enum stores its value, a keyword its name. */
#define PARAM_ENUM(member, ...) PARAM_SCALAR(member, param_enum), PARAM_CHOICES(__VA_ARGS__)
#define PARAM_KEYWORD(member, ...) PARAM_STRING(member, param_keyword), PARAM_CHOICES(__VA_ARGS__)
/* A string that is refused with HINT unless the function VALID accepts it */
#define PARAM_CHECKED(member, metavar_, valid_, hint_) \
	PARAM_STRING(member, param_text), .metavar = (metavar_), .valid = (valid_), .hint = (hint_)
/* For a type of the program's own */
#define PARAM_CUSTOM(member, type) PARAM_FIELD(member, type, sizeof PARAM_MEMBER(member))

/* Entries that several programs share */
/* clang-format off */
#define PARAM_QEMU(member) \
	.name = "hypervisor", \
	PARAM_STRING(member, param_qemu), \
	.default_value = QEMU_SYSTEM_URI, \
	.shortdesc = "Hypervisor URI", \
	.longdesc = "The URI with which each node connects to its local libvirt. Only the system " \
		    "instance of the QEMU driver is supported, optionally with a transport and " \
		    "parameters."

#define PARAM_NODE \
	.name = "node", \
	.type = &param_text, \
	.flags = PARAM_OPTION, \
	.env = "OCF_RESKEY_CRM_meta_on_node", \
	.shortdesc = "Cluster name of the local node, if it differs from uname -n"

#define PARAM_LEVEL(member) \
	.name = "level", \
	PARAM_INT(member, 0, 20), \
	.default_value = "0", \
	.flags = PARAM_OPTION | PARAM_LENIENT, \
	.env = "OCF_CHECK_LEVEL", \
	.shortdesc = "OCF check level; 10 or more for a thorough check"

#define PARAM_PROBE(member) \
	.name = "probe", \
	PARAM_FLAG(member), \
	.flags = PARAM_OPTION, \
	.from_env = param_probe_from_env, \
	.shortdesc = "This monitor is a probe"

#define PARAM_TARGET(member) \
	.name = "target", \
	PARAM_STRING(member, param_name), \
	.flags = PARAM_OPTION | PARAM_REQUIRED, \
	.env = "OCF_RESKEY_CRM_meta_migrate_target", \
	.metavar = "NODE", \
	.shortdesc = "Migration target"

#define PARAM_YES(description) \
	.name = "yes", \
	PARAM_FLAG(yes), \
	.flags = PARAM_OPTION, \
	.shortdesc = (description)

/* The ID of a clone's instance may end in ":N", so it is not a param_name. */
#define PARAM_CLONE_INSTANCE(member) \
	.name = "instance", \
	PARAM_STRING(member, param_text), \
	.flags = PARAM_OPTION, \
	.env = "OCF_RESOURCE_INSTANCE", \
	.shortdesc = "Pacemaker resource ID; without it no promotion score is set"
/* clang-format on */

/* For parse functions: fill ERR with OCF_ERR_CONFIGURED and return -EINVAL. */
int param_invalid(struct ferry_error *err, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));

/* The value in the agent's environment; NULL if it is unset or empty. */
const char *param_getenv(const struct param *param);

/* Not NULL if the agent was called for a probe. */
const char *param_probe_from_env(void);

/* Write the option's name, without the leading dashes, to BUF. Returns BUF. */
const char *param_option_name(const struct param *param, char buf[PARAM_NAME_SIZE]);

/* Write the choices, separated by spaces, to BUF. Returns BUF. */
const char *param_list_choices(const struct param *param, char *buf, size_t size);

/* "PATH", "N", ...; NULL if the option takes no value. */
const char *param_metavar(const struct param *param);
