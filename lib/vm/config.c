/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/vm/config.h"

#include <errno.h>
#include <glib.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/statefile.h"

#define READ_MS 5000

/* Copies of the domains' XML files. */
static const struct statefile cache_file = { STATEFILE_LIB "/config", "", NULL };

static char *cache_key(const char *config)
{
	return g_strdelimit(g_strdup(config), "/", '%');
}

static void keep_copy(const char *config, const char *xml, size_t len)
{
	ferry_autofree char *key = cache_key(config), *old = NULL;
	size_t old_len = 0;

	if (statefile_read(&cache_file, key, &old, &old_len, NULL) == 0 && old_len == len &&
	    memcmp(old, xml, len) == 0)
		return;
	if (statefile_write_len(&cache_file, key, xml, len, NULL) < 0)
		log_warning("no copy of %s could be kept in %s", config, cache_file.dir);
}

/* Load PATH into VM and *RET_DOM, which the caller frees. */
static int load_from(struct vm_ctx *vm, const char *path, struct domxml **ret_dom,
		     struct ferry_error *err)
{
	int r = io_read_file(path, DOMXML_MAX, &vm->xml, &vm->xml_len);

	if (r < 0)
		return error_set(err, OCF_ERR_INSTALLED, -r,
				 "config='%s': %s; put the domain's XML there on every node that "
				 "may run it",
				 path, strerror(-r));
	r = domxml_new(vm->xml, vm->xml_len, ret_dom, err);
	if (r == 0)
		return 0;
	free(vm->xml);
	vm->xml = NULL;
	vm->xml_len = 0;
	error_context(err, "config='%s'", path);
	if (err) /* it is this node's file that is bad: the guest may run elsewhere */
		err->code = OCF_ERR_INSTALLED;
	return r;
}

/* If this node has lost or damaged the file (a crash can leave it empty), use the copy that Ferry
 * kept: a running guest must be monitored and stopped all the same. */
int vm_config_load(struct vm_ctx *vm, struct domxml **ret_dom, struct ferry_error *err)
{
	struct ferry_error *why = &vm->config_error;
	ferry_autofree char *key = cache_key(vm->opts->config);
	ferry_autofree char *path = statefile_path(&cache_file, key, NULL);
	int r;

	if (vm->opts->kept_config)
		r = error_set(why, OCF_ERR_INSTALLED, EAGAIN, "config='%s' is not read",
			      vm->opts->config);
	else
		r = load_from(vm, vm->opts->config, ret_dom, why);
	if (r == 0) {
		keep_copy(vm->opts->config, vm->xml, vm->xml_len);
		return 0;
	}
	if (path && load_from(vm, path, ret_dom, NULL) == 0) {
		if (!vm->opts->kept_config)
			log_warning("%s; using the copy that Ferry kept", why->text);
		return 0;
	}
	return error_set(err, why->code, why->err, "%s", why->text);
}

/* For bounded(). */
static int read_once(void *arg, void *reply, struct ferry_error *err)
{
	const char *const *path = arg;
	ferry_autofree char *text = NULL;

	(void)reply;
	(void)err;
	io_read_file(*path, DOMXML_MAX, &text, NULL);
	return 0;
}

bool vm_config_hangs(const struct vm_opts *opts)
{
	const struct ferry_deadline half = deadline_reserve(opts->deadline, 2, INT32_MAX);
	const char *path = opts->config;

	if (!path || bounded(path, read_once, &path, NULL, 0, deadline_min(half, READ_MS), NULL) !=
			     -ETIMEDOUT)
		return false;
	log_warning("config='%s': reading it hangs; going on without it", path);
	return true;
}

int vm_config_with_origin(const struct vm_ctx *vm, char **ret_xml, struct ferry_error *err)
{
	struct origin o = { .path = "" };

	origin_of(vm->opts->config, vm->xml, vm->xml_len, &o);
	return domxml_with_origin(vm->xml, vm->xml_len, &o, ret_xml, err);
}

/* The first line of a recreated file names the original and its hash, so that is_another() accepts
 * it. */
static int made_head(const struct vm_ctx *vm, const struct origin *o, char *ret, size_t size)
{
	return snprintf(ret, size,
			"<!-- Given back by Ferry: the guest %s as it ran, for %s (%s). -->\n",
			vm->domain, vm->opts->config, o->hash);
}

/* The content of a recreated file: the kept copy if the guest was started from exactly that, else
 * the XML that it runs with. */
static int lost_content(const struct vm_ctx *vm, const char *live, const struct origin *o,
			char **ret, size_t *ret_len, struct ferry_error *err)
{
	ferry_autofree char *plain = NULL;
	char head[NAME_SIZE + sizeof o->path + 128];
	struct origin kept;
	int n, r;

	if (vm->xml && origin_of(vm->opts->config, vm->xml, vm->xml_len, &kept) == 0 &&
	    strcmp(kept.hash, o->hash) == 0) {
		*ret = strdup(vm->xml);
		*ret_len = vm->xml_len;
		return *ret ? 0 : -ENOMEM;
	}
	r = domxml_plain(live, strlen(live), &plain, err);
	if (r < 0)
		return r;
	made_head(vm, o, head, sizeof head);
	n = asprintf(ret, "%s%s\n", head, plain);
	if (n < 0)
		return -ENOMEM;
	*ret_len = (size_t)n;
	return 0;
}

static int make_parent(const char *path)
{
	const char *slash = strrchr(path, '/');
	char parent[sizeof((struct origin *)NULL)->path];

	if (!slash || slash == path)
		return 0;
	if ((size_t)(slash - path) >= sizeof parent)
		return -ENAMETOOLONG;
	memcpy(parent, path, (size_t)(slash - path));
	parent[slash - path] = '\0';
	return io_make_dirs(parent, 0755);
}

static int give_file_back(const struct vm_ctx *vm, const char *live, const struct origin *o,
			  struct ferry_error *err)
{
	ferry_autofree char *text = NULL;
	size_t len = 0;
	int r = lost_content(vm, live, o, &text, &len, err);

	if (r == 0)
		r = make_parent(vm->opts->config);
	if (r == 0)
		r = io_replace_file(vm->opts->config, text, len, 0600);
	if (r < 0)
		return error_set(err, OCF_ERR_GENERIC, -r, "%s", strerror(-r));
	trace_event("config-recreated", "%s", vm->opts->config);
	log_warning("%s was missing on this node: given back from the guest %s, which runs with it",
		    vm->opts->config, vm->domain);
	return 0;
}

/* Is the file here neither the one that the guest was started from nor recreated from that guest?
 */
static bool is_another(const struct vm_ctx *vm, const char *text, size_t len,
		       const struct origin *o)
{
	char head[NAME_SIZE + sizeof o->path + 128];
	struct origin here;

	if (strcmp(o->path, vm->opts->config) != 0 ||
	    origin_of(vm->opts->config, text, len, &here) < 0)
		return false;
	made_head(vm, o, head, sizeof head);
	return strcmp(here.hash, o->hash) != 0 && strncmp(text, head, strlen(head)) != 0;
}

static int give_back(struct vm_ctx *vm, struct ferry_error *err)
{
	ferry_autofree struct domxml *d = NULL;
	ferry_autofree char *live = NULL, *text = NULL, *plain = NULL;
	size_t len = 0;
	int r = virt_get_xml(vm->dom, &live, err);

	if (r == 0)
		r = domxml_new(live, strlen(live), &d, err);
	if (r < 0)
		return r;
	if (!vm->opts->config) {
		r = domxml_plain(live, strlen(live), &plain, err);
		if (r == 0)
			r = virt_define(vm->conn, plain, err);
		if (r == 0)
			trace_event("definition-recreated", "%s", vm->domain);
		return r;
	}
	r = io_read_file(vm->opts->config, DOMXML_MAX, &text, &len);
	if (r == -ENOENT || (r == 0 && len == 0))
		return give_file_back(vm, live, &d->origin, err);
	if (r == 0 && is_another(vm, text, len, &d->origin))
		log_warning("%s on this node is not the file that the guest %s was started from: "
			    "it runs on with its own; make them the same on every node",
			    vm->opts->config, vm->domain);
	return 0;
}

void vm_config_recreate(struct vm_ctx *vm)
{
	struct ferry_error why = FERRY_ERROR_INIT;

	if (!vm->dom || vm->info.run == VIRT_OFF || (!vm->opts->config && vm->info.persistent))
		return;
	if (give_back(vm, &why) < 0)
		log_warning("%s: %s could not be given back to this node: %s", vm->domain,
			    vm->opts->config ? vm->opts->config : "its definition", why.text);
}
