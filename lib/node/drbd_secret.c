/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Giving an existing DRBD resource a shared secret. */
#include "lib/node/drbd_secret.h"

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

static int read_resource(struct json_object *args, char ret_resource[NAME_SIZE],
			 struct ferry_error *err)
{
	return json_read_string(args, "resource", name_valid, ret_resource, NAME_SIZE, err);
}

/* DRBD ignores a secret without an algorithm. */
static bool has_secret(const struct drbd_conf *conf)
{
	return conf->shared_secret[0] && conf->cram_hmac_alg[0];
}

/*
 * Returns 1 if the kernel has a connection without the secret in CONF, else 0 or -errno. The
 * administrator's secret may be printed with escapes, so there any secret counts.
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
	g_autofree char *digest = NULL;
	char resource[NAME_SIZE];
	struct drbd_conf conf;
	int r = read_resource(args, resource, err);

	if (r < 0)
		return r;
	r = drbd_files_read(resource, deadline, &conf, &cause);
	if (r == -ENOENT)
		return 0;
	if (r < 0)
		return error_set(err, cause.code, -r, "%s", cause.text);
	r = kernel_is_stale(&conf, deadline, err);
	if (r < 0)
		return r;
	if (has_secret(&conf) && nonce_valid(conf.shared_secret))
		digest = g_compute_checksum_for_string(G_CHECKSUM_SHA256, conf.shared_secret, -1);
	else
		digest = g_strdup(has_secret(&conf) ? "foreign" : "");
	json_add(reply, "hosts", json_object_new_uint64(conf.nhosts));
	json_add_string(reply, "secret", digest);
	json_add(reply, "stale", json_object_new_boolean(r > 0));
	return 0;
}

const struct node_op drbd_secret_op_inspect = { "drbd-secret-inspect", inspect };

static int write_file(const char *path, const char *text, mode_t mode, struct ferry_error *err)
{
	int r = io_replace_file(path, text, strlen(text), mode);

	return r < 0 ? error_set(err, OCF_ERR_GENERIC, -r, "%s: %s", path, strerror(-r)) : 0;
}

/* SECRET may be "". The caller frees the result, which is NULL if TEXT does not define RESOURCE. */
static char *set_secret(const char *text, const char *resource, const char *secret)
{
	g_autofree char *quoted = secret[0] ? g_strdup_printf("\"%s\"", secret) : NULL;
	g_autofree char *half =
		drbd_section_set_option(text, resource, "net", "shared-secret", quoted);

	if (!half)
		return NULL;
	return drbd_section_set_option(half, resource, "net", "cram-hmac-alg",
				       quoted ? DRBD_SECRET_ALGORITHM : NULL);
}

static bool is_secret_or_empty(const char *text)
{
	return !text[0] || nonce_valid(text);
}

static int write_secret(struct json_object *args, struct json_object *reply,
			struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *found = NULL, *old = NULL, *edited = NULL;
	char resource[NAME_SIZE], secret[NONCE_SIZE];
	ferry_autofree char *path = NULL;
	struct drbd_conf conf;
	struct stat st;
	int r;

	(void)reply;
	if (read_resource(args, resource, err) < 0 ||
	    json_read_string(args, "secret", is_secret_or_empty, secret, sizeof secret, err) < 0)
		return -EINVAL;
	found = drbd_files_find(resource);
	path = found ? realpath(found, NULL) : NULL;
	if (path && stat(path, &st) == 0 && io_read_file(path, CONFIG_MAX, &old, NULL) == 0)
		edited = set_secret(old, resource, secret);
	if (!edited)
		return error_set(err, OCF_ERR_INSTALLED, ENOENT,
				 "cannot read the file that defines DRBD resource %s", resource);
	r = write_file(path, edited, 0600, err);
	if (r < 0)
		return r;
	r = drbd_files_read(resource, deadline, &conf, err);
	if (r == 0 &&
	    (!secret[0] || (has_secret(&conf) && strcmp(conf.shared_secret, secret) == 0)))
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
	char resource[NAME_SIZE];
	struct drbd_conf conf;
	int r = read_resource(args, resource, err);

	(void)reply;
	if (r < 0)
		return r;
	r = drbd_files_read(resource, deadline, &conf, err);
	if (r < 0)
		return r;
	r = kernel_is_stale(&conf, deadline, err);
	if (r <= 0)
		return r;
	r = drbd_snapshot_update(resource, deadline, err);
	if (r < 0)
		return r;
	r = drbd_set_secret(&conf, deadline, err);
	if (r < 0)
		return r;
	r = kernel_is_stale(&conf, deadline, err);
	if (r <= 0)
		return r;
	return error_set(err, OCF_ERR_GENERIC, EIO,
			 "DRBD resource %s has not taken its secret; run: drbdadm adjust %s",
			 resource, resource);
}

const struct node_op drbd_secret_op_apply = { "drbd-secret-apply", apply };
