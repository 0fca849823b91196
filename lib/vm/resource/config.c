/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Loading, caching and recreating the domain XML file. */
#include "lib/vm/resource/config.h"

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
#include "lib/vm/resource/config_file.h"
#include "lib/vm/resource/peer.h"

#define READ_TIMEOUT_MS 5000
#define PEER_TIMEOUT_MS 30000

static const struct statefile cache_file = { STATEFILE_LIB "/config", "", NULL };

static char *cache_key(const char *config)
{
	return g_strdelimit(g_strdup(config), "/", '%');
}

static void cache_update(const char *config, const char *xml, size_t len)
{
	ferry_autofree char *key = cache_key(config), *old = NULL;
	size_t old_len = 0;

	if (statefile_read(&cache_file, key, &old, &old_len, NULL) == 0 && old_len == len &&
	    memcmp(old, xml, len) == 0)
		return;
	if (statefile_write_len(&cache_file, key, xml, len, NULL) < 0)
		log_warning("config='%s': cannot cache it in %s", config, cache_file.dir);
}

int vm_config_delete_cache(const char *config, struct ferry_error *err)
{
	ferry_autofree char *key = cache_key(config);

	return statefile_remove(&cache_file, key, err);
}

char *vm_config_cache_path(const char *config)
{
	ferry_autofree char *key = cache_key(config);

	return statefile_path(&cache_file, key, NULL);
}

static int load_file(struct vm_ctx *vm, const char *path, struct ferry_error *err)
{
	int r = io_read_file(path, DOMXML_MAX, &vm->xml, &vm->xml_len);

	if (r < 0)
		return error_set(err, OCF_ERR_INSTALLED, -r,
				 "config='%s': %s; put the domain's XML there on every node that "
				 "may run it",
				 path, strerror(-r));
	r = domxml_new(vm->xml, vm->xml_len, &vm->def, err);
	if (r < 0) {
		free(take_ptr(vm->xml));
		vm->xml_len = 0;
		error_context(err, "config='%s'", path);
		/* Only this node's file is bad: the guest may run elsewhere. */
		if (err)
			err->code = OCF_ERR_INSTALLED;
	}
	return r;
}

int vm_config_load(struct vm_ctx *vm, struct ferry_error *err)
{
	const char *config = vm->opts->config;
	struct ferry_error *cause = &vm->config_error;
	ferry_autofree char *cache_path = vm_config_cache_path(config);

	if (vm->opts->use_cached_config) {
		error_set(cause, OCF_ERR_INSTALLED, EAGAIN, "config='%s': not read", config);
	} else if (load_file(vm, config, cause) == 0) {
		cache_update(config, vm->xml, vm->xml_len);
		return 0;
	}

	if (!cache_path || load_file(vm, cache_path, NULL) < 0)
		return error_copy(err, cause);
	if (!vm->opts->use_cached_config)
		log_warning("%s; using the cached copy", cause->text);
	return 0;
}

static int read_in_child(void *arg, void *reply, struct ferry_error *err)
{
	const char *const *path = arg;
	ferry_autofree char *text = NULL;

	io_read_file(*path, DOMXML_MAX, &text, NULL);
	return 0;
}

bool vm_config_hangs(const struct vm_opts *opts)
{
	const struct ferry_deadline half = deadline_half(opts->deadline);
	const struct ferry_deadline deadline = deadline_min(half, READ_TIMEOUT_MS);
	const char *path = opts->config;

	if (!path || bounded(path, read_in_child, &path, NULL, 0, deadline, NULL) != -ETIMEDOUT)
		return false;
	log_warning("config='%s': read timed out; continuing without it", path);
	return true;
}

static bool is_same_on_all_nodes(const struct domxml_disk *disk)
{
	if (strcmp(disk->type, "file") == 0)
		return io_is_on_file_system(disk->source, IO_SHARED_TYPES);
	return disk->protocol[0] ||
	       g_regex_match_simple("^/dev/(drbd|disk/by-(id|uuid|partuuid)/)", disk->source, 0, 0);
}

/*
 * Whether DEF has the live DISK. A file in the place of a configured disk counts too: it is an
 * overlay or a copy, which lib/vm/agent/vm_overlay.c tracks.
 */
static bool is_configured(const struct domxml *def, const struct domxml_disk *disk)
{
	for (unsigned int i = 0; def && i < def->ndisks; i++) {
		const struct domxml_disk *other = &def->disks[i];

		if (other->readonly)
			continue;
		if (strcmp(other->target, disk->target) == 0 && strcmp(disk->type, "file") == 0)
			return true;
		if (strcmp(other->source, disk->source) == 0 &&
		    strcmp(other->pool, disk->pool) == 0)
			return true;
	}
	return false;
}

/*
 * Return a writable disk of LIVE that is neither in DEF, which may be NULL, nor known to be the
 * same on all nodes. Returns NULL if there is none.
 */
static const struct domxml_disk *find_unshared(const struct domxml *live, const struct domxml *def)
{
	domxml_for_each_disk (disk, live)
		if (!disk->readonly && disk->source[0] && !is_configured(def, disk) &&
		    !is_same_on_all_nodes(disk))
			return disk;
	return NULL;
}

/*
 * Get DOM's persistent definition. *RET_XML stays NULL if DOM is NULL or transient; libvirt would
 * return a transient domain's live XML.
 */
static int get_definition(struct virt_dom *dom, char **ret_xml, struct ferry_error *err)
{
	struct virt_info info;
	int r = dom ? virt_get_info(dom, &info, err) : 0;

	if (r < 0 || !dom || !info.persistent)
		return r;
	return virt_get_definition(dom, ret_xml, err);
}

struct definition_query {
	const struct vm_ctx *vm;
	const char *node;
};

/* For bounded_output_begin(). Writes nothing if the node has no definition. */
static int query_definition(void *arg, int fd, struct ferry_error *err)
{
	const struct definition_query *query = arg;
	ferry_cleanup(peer_close) struct peer peer;
	ferry_autofree char *xml = NULL;
	int r = peer_open(query->vm->opts, query->node, query->vm->domain, &peer, err);

	if (r < 0)
		return r;
	r = get_definition(peer.dom, &xml, err);
	if (r < 0 || !xml)
		return r;
	return io_write_all(fd, xml, strlen(xml));
}

/*
 * Get the XML whose disks are known to be right on TARGET, or on this node if TARGET is NULL.
 * *RET_XML, which the caller frees, is NULL or "" if there is none. The source's definition would
 * not do, because "virsh attach-disk --persistent" changes it only there.
 */
static int get_vouching_xml(const struct vm_ctx *vm, struct virt_dom *dom, const char *target,
			    char **ret_xml, struct ferry_error *err)
{
	struct definition_query query = { vm, target };
	struct bounded_output output = { .fn = query_definition, .arg = &query };

	if (vm->opts->config) {
		*ret_xml = g_strdup(vm->xml);
		return 0;
	}
	if (!target)
		return get_definition(dom, ret_xml, err);
	bounded_output_begin("reading the target's definition", &output);
	return bounded_output_end(&output, DOMXML_MAX,
				  deadline_min(vm->opts->deadline, PEER_TIMEOUT_MS), ret_xml, err);
}

int vm_config_check_hot_plugged(const struct vm_ctx *vm, struct virt_dom *dom, const char *target,
				struct ferry_error *err)
{
	ferry_autofree struct domxml *live = NULL, *def = NULL;
	ferry_autofree char *xml = NULL;
	const struct domxml_disk *disk;
	int r;

	if (vm->opts->gate) /* it has no such disks */
		return 0;
	r = virt_get_live_def(dom, &live, err);
	if (r < 0)
		return r;
	if (!find_unshared(live, NULL))
		return 0;
	r = get_vouching_xml(vm, dom, target, &xml, err);
	if (r < 0)
		return r;
	if (xml && xml[0])
		domxml_new(xml, strlen(xml), &def, NULL);
	disk = find_unshared(live, def);
	if (!disk)
		return 0;
	if (!def)
		return error_fail(err, EXDEV,
				  "%s: %s (%s) may differ between the nodes, and no XML vouches "
				  "for it; put the guest's XML on every node",
				  vm->domain, disk->target, disk->source);
	return error_fail(err, EXDEV,
			  "%s: hot-plugged %s (%s) may differ between the nodes; if it is shared, "
			  "add it to the guest's XML on every node, else detach it on its own node",
			  vm->domain, disk->target, disk->source);
}

int vm_config_with_origin(const struct vm_ctx *vm, char **ret_xml, struct ferry_error *err)
{
	struct origin origin = { .path = "" };

	origin_of(vm->opts->config, vm->xml, vm->xml_len, &origin);
	g_strlcpy(origin.domain, vm->def->uuid[0] ? vm->def->uuid : vm->def->name,
		  sizeof origin.domain);
	return domxml_with_origin(vm->xml, vm->xml_len, &origin, ret_xml, err);
}

/* The first line of a recreated file. A stored format: origin_is_outdated() recognises it. */
static char *format_header(const struct vm_ctx *vm, const struct origin *origin)
{
	return g_strdup_printf("<!-- Recreated by Ferry from the running domain "
			       "%s" ORIGIN_RECREATED,
			       vm->domain, vm->opts->config, origin->hash);
}

/*
 * Make the text of a recreated config file. It is the cached copy if the guest was started from
 * exactly that, and otherwise derived from LIVE_XML.
 */
static int format_file(const struct vm_ctx *vm, const char *live_xml, const struct origin *origin,
		       char **ret_text, size_t *ret_len, struct ferry_error *err)
{
	ferry_autofree char *header = NULL, *plain = NULL;
	struct origin cached;
	int r;

	if (vm->xml && origin_of(vm->opts->config, vm->xml, vm->xml_len, &cached) == 0 &&
	    strcmp(cached.hash, origin->hash) == 0) {
		*ret_text = g_strndup(vm->xml, vm->xml_len);
		*ret_len = vm->xml_len;
		return 0;
	}
	r = domxml_plain(live_xml, strlen(live_xml), &plain, err);
	if (r < 0)
		return r;
	header = format_header(vm, origin);
	*ret_text = g_strconcat(header, plain, "\n", NULL);
	*ret_len = strlen(*ret_text);
	return 0;
}

static int recreate_file(const struct vm_ctx *vm, const char *live_xml, const struct origin *origin,
			 struct ferry_error *err)
{
	ferry_autofree char *dir = g_path_get_dirname(vm->opts->config), *text = NULL;
	size_t len = 0;
	int r = format_file(vm, live_xml, origin, &text, &len, err);

	if (r < 0)
		return r;
	r = io_make_dirs(dir, 0755);
	if (r == 0)
		r = io_replace_file(vm->opts->config, text, len, 0600);
	if (r < 0)
		return error_fail(err, -r, "%s", strerror(-r));
	trace_event("config-recreated", "%s", vm->opts->config);
	log_warning("%s: recreated the missing %s from the running guest", vm->domain,
		    vm->opts->config);
	return 0;
}

static int recreate_definition(const struct vm_ctx *vm, const char *live_xml,
			       struct ferry_error *err)
{
	ferry_autofree char *plain = NULL;
	int r = domxml_plain(live_xml, strlen(live_xml), &plain, err);

	if (r < 0)
		return r;
	r = virt_define(vm->conn, plain, err);
	if (r < 0)
		return r;
	trace_event("definition-recreated", "%s", vm->domain);
	return 0;
}

static int recreate_if_missing(const struct vm_ctx *vm, struct ferry_error *err)
{
	ferry_autofree struct domxml *def = NULL;
	ferry_autofree char *live_xml = NULL, *text = NULL;
	size_t len = 0;
	int r = virt_get_xml(vm->dom, &live_xml, err);

	if (r < 0)
		return r;
	r = domxml_new(live_xml, strlen(live_xml), &def, err);
	if (r < 0)
		return r;
	if (!vm->opts->config)
		return recreate_definition(vm, live_xml, err);

	r = io_read_file(vm->opts->config, DOMXML_MAX, &text, &len);
	if (r == -ENOENT || (r == 0 && len == 0)) /* a crash can leave it empty */
		return recreate_file(vm, live_xml, &def->origin, err);
	if (r == 0 && origin_is_outdated(&def->origin, vm->opts->config, text))
		log_warning("%s: %s differs from the XML that the guest was started from and still "
			    "uses; make it the same on every node",
			    vm->domain, vm->opts->config);
	return 0;
}

void vm_config_recreate(struct vm_ctx *vm)
{
	struct ferry_error err = FERRY_ERROR_INIT;

	if (!vm->dom || vm->info.state == VIRT_OFF || (!vm->opts->config && vm->info.persistent))
		return;
	if (recreate_if_missing(vm, &err) < 0)
		log_warning("%s: cannot recreate %s: %s", vm->domain,
			    vm->opts->config ? vm->opts->config : "the domain definition",
			    err.text);
}

int vm_config_set_definition(const struct vm_ctx *vm, struct virt_dom *dom, const char *xml,
			     struct ferry_error *err)
{
	/* A config file that hangs is not libvirt's own, and must not be touched. */
	const char *config =
		vm->opts->config && !vm->opts->use_cached_config ? vm->opts->config : "";
	int r = config_file_keep(config, err);

	if (r < 0)
		return r;
	if (xml)
		r = virt_define(vm->conn, xml, err);
	else
		r = virt_undefine(dom, err);
	call_or_warn(config_file_put_back, config);
	return r;
}
