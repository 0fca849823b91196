/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Giving an existing DRBD resource a shared secret. */
#include "lib/admin/setup/drbd_secret.h"

#include <errno.h>
#include <glib.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/drbd/sections.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"

#define CONFIG_MAX (8 * 1024 * 1024)

const char *const drbd_secret_keys[DRBD_SECRET_OPTIONS] = {
	[DRBD_SECRET_TEXT] = "shared-secret",
	[DRBD_SECRET_HMAC] = "cram-hmac-alg",
};

static const char *get_option(const struct drbd_conf *conf, enum drbd_secret_option option)
{
	return option == DRBD_SECRET_TEXT ? conf->shared_secret : conf->cram_hmac_alg;
}

bool drbd_secret_can_write(const char *value)
{
	for (const char *p = value; *p; p++)
		if (!g_ascii_isprint(*p) || strchr("\"\\", *p))
			return false;
	return true;
}

/* Read the "resource" of ARGS from DRBD's files. Returns -ENOENT if they do not define it. */
static int read_conf(struct json_object *args, struct ferry_deadline deadline,
		     struct drbd_conf *ret_conf, struct ferry_error *err)
{
	char resource[NAME_SIZE];
	int r = json_read_string(args, "resource", name_valid, resource, sizeof resource, err);

	if (r < 0)
		return r;
	return drbd_files_read(resource, deadline, ret_conf, err);
}

/* DRBD ignores a secret without an algorithm. */
static bool has_secret(const struct drbd_conf *conf)
{
	return conf->shared_secret[0] && conf->cram_hmac_alg[0];
}

/*
 * Returns 1 if the kernel has a connection without the secret in CONF, else 0 or -errno. Only a
 * secret that Ferry has generated is compared, because drbdsetup may print others with escapes.
 */
static int kernel_is_stale(const struct drbd_conf *conf, struct ferry_deadline deadline,
			   struct ferry_error *err)
{
	g_autofree char *text = NULL;
	struct drbd_state state;
	int r = drbd_get_state(conf->resource, deadline, &state, err);

	if (r < 0 || !state.exists || !has_secret(conf))
		return r;
	r = drbd_show(conf->resource, deadline, &text, err);
	if (r < 0 || !strstr(text, "shared-secret"))
		return r;
	if (nonce_valid(conf->shared_secret) && !strstr(text, conf->shared_secret))
		return 1;
	return g_regex_match_simple("^\\s*cram-hmac-alg\\s+\"\";", text, G_REGEX_MULTILINE, 0);
}

static int inspect(struct json_object *args, struct json_object *reply,
		   struct ferry_deadline deadline, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct drbd_conf conf;
	int r = read_conf(args, deadline, &conf, &cause);

	if (r == -ENOENT)
		return 0;
	if (r < 0)
		return error_copy_as(err, -r, &cause);
	r = kernel_is_stale(&conf, deadline, err);
	if (r < 0)
		return r;
	json_add_u64(reply, "hosts", conf.nhosts + conf.ntiebreakers);
	for (enum drbd_secret_option i = 0; i < DRBD_SECRET_OPTIONS; i++)
		json_add_string(reply, drbd_secret_keys[i], get_option(&conf, i));
	json_add_bool(reply, "stale", r > 0);
	return 0;
}

const struct node_op drbd_secret_op_inspect = { "drbd-secret-read", inspect };

static int write_file(const char *path, const char *text, mode_t mode, struct ferry_error *err)
{
	return file_error(path, io_replace_file(path, text, strlen(text), mode), err);
}

/* Add the options in ARGS to *TEXT, or withdraw them. CONF is what the files have now. */
static int edit_options(struct json_object *args, const struct drbd_conf *conf, char **text,
			struct ferry_error *err)
{
	const bool withdraw = json_get_bool(args, "withdraw");

	for (enum drbd_secret_option i = 0; i < DRBD_SECRET_OPTIONS; i++) {
		const char *key = drbd_secret_keys[i], *value = json_get_string(args, key);
		const bool is_set = strcmp(get_option(conf, i), value) == 0;
		g_autofree char *quoted = g_strdup_printf("\"%s\"", value);
		char *edited;

		if (!value[0] || is_set != withdraw)
			continue;
		if (!drbd_secret_can_write(value))
			return error_set(err, OCF_ERR_ARGS, EINVAL, "invalid %s", key);
		if (!withdraw && get_option(conf, i)[0])
			return error_fail(err, EEXIST, "DRBD resource %s has got a %s meanwhile",
					  conf->resource, key);
		edited = drbd_section_set_option(*text, conf->resource, "net", key,
						 withdraw ? NULL : quoted);
		if (!edited)
			return error_set(err, OCF_ERR_INSTALLED, ENOENT,
					 "cannot find the section of DRBD resource %s in its file",
					 conf->resource);
		g_free(*text);
		*text = edited;
	}
	return 0;
}

static int write_secret(struct json_object *args, struct json_object *reply,
			struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *found = NULL, *old = NULL, *edited = NULL;
	ferry_autofree char *path = NULL;
	ferry_autoclose int lock = drbd_files_lock(deadline, err);
	struct drbd_conf conf;
	struct stat st;
	int r;

	if (lock < 0)
		return lock;
	r = read_conf(args, deadline, &conf, err);
	if (r < 0)
		return r;
	found = drbd_files_find(conf.resource);
	path = found ? realpath(found, NULL) : NULL;
	if (!path || stat(path, &st) < 0 || io_read_file(path, CONFIG_MAX, &old, NULL) < 0)
		return error_set(err, OCF_ERR_INSTALLED, ENOENT,
				 "cannot read the file that defines DRBD resource %s",
				 conf.resource);
	edited = g_strdup(old);
	r = edit_options(args, &conf, &edited, err);
	if (r < 0 || strcmp(edited, old) == 0)
		return r;
	r = write_file(path, edited, 0600, err);
	if (r < 0)
		return r;
	r = read_conf(args, deadline, &conf, err);
	if (r == 0 && (json_get_bool(args, "withdraw") || has_secret(&conf)))
		return 0;
	write_file(path, old, st.st_mode & 0777, NULL);
	error_set(err, OCF_ERR_INSTALLED, EINVAL, "drbdadm does not use the new secret");
	error_context(err, "set cram-hmac-alg and shared-secret in %s by hand", path);
	return r < 0 ? r : -EINVAL;
}

const struct node_op drbd_secret_op_write = { "drbd-secret-write", write_secret };

static int apply(struct json_object *args, struct json_object *reply,
		 struct ferry_deadline deadline, struct ferry_error *err)
{
	struct drbd_conf conf;
	int r = read_conf(args, deadline, &conf, err);

	if (r < 0)
		return r;
	r = kernel_is_stale(&conf, deadline, err);
	if (r <= 0)
		return r;
	r = drbd_snapshot_update(conf.resource, deadline, err);
	if (r < 0)
		return r;
	r = drbd_set_secret(&conf, deadline, err);
	if (r < 0)
		return r;
	r = kernel_is_stale(&conf, deadline, err);
	if (r <= 0)
		return r;
	return error_fail(err, EIO,
			  "DRBD resource %s has not taken its secret; run: drbdadm adjust %s",
			  conf.resource, conf.resource);
}

const struct node_op drbd_secret_op_apply = { "drbd-secret-apply", apply };
