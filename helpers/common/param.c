/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parameter types, and queries on the entries of a parameter table. */
#include "helpers/common/param.h"

#include <errno.h>
#include <glib.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/ids.h"
#include "lib/util/ocf.h"
#include "lib/util/store_name.h"

/* The cached copy of a domain XML has the original's whole path as its file name. */
#define PATH_LEN_MAX 255
#define URI_LEN_MAX 255

int param_invalid(struct ferry_error *err, const char *fmt, ...)
{
	char text[320];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof text, fmt, ap);
	va_end(ap);
	return error_set(err, OCF_ERR_CONFIGURED, EINVAL, "%s", text);
}

static int store_scalar(const struct param *param, int64_t value, void *field)
{
	switch (param->size) {
	case sizeof(uint8_t):
		memcpy(field, &(uint8_t){ (uint8_t)value }, sizeof(uint8_t));
		break;
	case sizeof(uint16_t):
		memcpy(field, &(uint16_t){ (uint16_t)value }, sizeof(uint16_t));
		break;
	case sizeof(uint32_t):
		memcpy(field, &(uint32_t){ (uint32_t)value }, sizeof(uint32_t));
		break;
	default:
		memcpy(field, &value, sizeof value);
	}
	return 0;
}

static int parse_text(const struct param *param, const char *value, void *field,
		      struct ferry_error *err)
{
	*(const char **)field = value;
	return 0;
}

static int parse_int(const struct param *param, const char *value, void *field,
		     struct ferry_error *err)
{
	const char *digits = *value == '-' ? value + 1 : value;
	long long n;

	errno = 0;
	n = strtoll(value, NULL, 10);
	if (errno || !*digits || digits[strspn(digits, "0123456789")] || n < param->min ||
	    n > param->max)
		return param_invalid(err, "expected an integer from %lld to %lld",
				     (long long)param->min, (long long)param->max);
	return store_scalar(param, n, field);
}

static int parse_bool(const struct param *param, const char *value, void *field,
		      struct ferry_error *err)
{
	/* Pacemaker Explained, "Configuration Value Types" */
	static const char *const words[] = { "false", "true", "no", "yes", "n",
					     "y",     "off",  "on", "0",   "1" };

	for (size_t i = 0; i < G_N_ELEMENTS(words); i++)
		if (strcasecmp(value, words[i]) == 0)
			return store_scalar(param, i % 2, field);
	return param_invalid(err, "expected one of: true false");
}

static int parse_choice(const struct param *param, const char *value, void *field,
			struct ferry_error *err)
{
	char list[256];

	for (const struct param_choice *choice = param->choices; choice->name; choice++) {
		if (strcmp(value, choice->name) != 0)
			continue;
		if (param->type == &param_keyword)
			return parse_text(param, value, field, err);
		return store_scalar(param, choice->value, field);
	}
	return param_invalid(err, "expected one of: %s",
			     param_list_choices(param, list, sizeof list));
}

static int parse_name(const struct param *param, const char *value, void *field,
		      struct ferry_error *err)
{
	if (!name_valid(value))
		return param_invalid(err,
				     "a name has 1 to %d of the characters A-Z a-z 0-9 . _ + -, "
				     "and does not begin with . or -",
				     NAME_SIZE - 1);
	return parse_text(param, value, field, err);
}

static int parse_name_list(const struct param *param, const char *value, void *field,
			   struct ferry_error *err)
{
	char name[NAME_SIZE];

	for (const char *p = value; *(p += strspn(p, " ")); p += strcspn(p, " ")) {
		if (snprintf(name, sizeof name, "%.*s", (int)strcspn(p, " "), p) >= NAME_SIZE ||
		    !name_valid(name))
			return param_invalid(err, "expected names separated by spaces, of the "
						  "characters A-Z a-z 0-9 . _ + -");
	}
	return parse_text(param, value, field, err);
}

static int parse_domain(const struct param *param, const char *value, void *field,
			struct ferry_error *err)
{
	if (!domain_name_valid(value))
		return param_invalid(err, DOMAIN_NAME_RULE);
	return parse_text(param, value, field, err);
}

static int parse_path(const struct param *param, const char *value, void *field,
		      struct ferry_error *err)
{
	if (*value != '/' || strlen(value) > PATH_LEN_MAX || !line_valid(value))
		return param_invalid(err,
				     "expected an absolute path of at most %d bytes, without "
				     "control characters",
				     PATH_LEN_MAX);
	return parse_text(param, value, field, err);
}

static int parse_store(const struct param *param, const char *value, void *field,
		       struct ferry_error *err)
{
	struct store_name name;
	int r = store_name_parse(value, &name, err);

	if (r < 0)
		return r;
	return parse_text(param, value, field, err);
}

static int parse_hypervisor(const struct param *param, const char *value, void *field,
			    struct ferry_error *err)
{
	size_t scheme = strspn(value, "abcdefghijklmnopqrstuvwxyz0123456789+.-");

	/* A remote libvirt would not match the local /proc, which Ferry also reads. */
	if (scheme == 0 || strncmp(value + scheme, ":///", 4) != 0 || strlen(value) > URI_LEN_MAX ||
	    !line_valid(value) || strchr(value, ' '))
		return param_invalid(err, "expected a local libvirt URI without a host, such as "
					  "qemu:///system");
	if (!hypervisor_select(value))
		return param_invalid(err, "this driver is not supported; use qemu:///system or "
					  "xen:///system");
	return parse_text(param, value, field, err);
}

static int parse_qemu(const struct param *param, const char *value, void *field,
		      struct ferry_error *err)
{
	/* Select the driver first, because a stop or monitor continues after an invalid value. */
	hypervisor_select(QEMU_SYSTEM_URI);
	if (strstr(value, ":///") && strncmp(value, "qemu", 4) != 0)
		return param_invalid(err, "this driver is not supported; use qemu:///system");
	return parse_hypervisor(param, value, field, err);
}

const struct param_type param_int = { "integer", "N", parse_int };
const struct param_type param_bool = { "boolean", "BOOL", parse_bool };
const struct param_type param_flag = { "boolean", NULL, parse_bool };
const struct param_type param_enum = { "string", "WORD", parse_choice };
const struct param_type param_keyword = { "string", "WORD", parse_choice };
const struct param_type param_text = { "string", "NAME", parse_text };
const struct param_type param_name = { "string", "NAME", parse_name };
const struct param_type param_name_list = { "string", "NAMES", parse_name_list };
const struct param_type param_domain = { "string", "NAME", parse_domain };
const struct param_type param_path = { "string", "PATH", parse_path };
const struct param_type param_store = { "string", "STORE", parse_store };
const struct param_type param_hypervisor = { "string", "URI", parse_hypervisor };
const struct param_type param_qemu = { "string", "URI", parse_qemu };

const char *param_getenv(const struct param *param)
{
	char variable[sizeof "OCF_RESKEY_" + PARAM_NAME_SIZE];
	const char *value = NULL;

	if (param->from_env) {
		value = param->from_env();
	} else if (param->env) {
		value = getenv(param->env);
	} else if (!(param->flags & PARAM_OPTION)) {
		snprintf(variable, sizeof variable, "OCF_RESKEY_%s", param->name);
		value = getenv(variable);
	}
	return value && *value ? value : NULL;
}

const char *param_probe_from_env(void)
{
	const char *interval = getenv("OCF_RESKEY_CRM_meta_interval");

	/* Pacemaker either omits the interval of a probe or passes 0. */
	return !interval || strcmp(interval, "0") == 0 ? "true" : NULL;
}

const char *param_option_name(const struct param *param, char buf[PARAM_NAME_SIZE])
{
	snprintf(buf, PARAM_NAME_SIZE, "%s", param->name);
	return g_strdelimit(buf, "_", '-');
}

const char *param_list_choices(const struct param *param, char *buf, size_t size)
{
	size_t len = 0;

	*buf = '\0';
	for (const struct param_choice *c = param->choices; c->name && len < size; c++)
		len += (size_t)snprintf(buf + len, size - len, "%s%s", len ? " " : "", c->name);
	return buf;
}

const char *param_metavar(const struct param *param)
{
	return param->metavar ? param->metavar : param->type->metavar;
}
