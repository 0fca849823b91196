/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/vm/identity.h"

#include <errno.h>
#include <limits.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/gate/device.h"
#include "lib/migration/record_file.h"
#include "lib/util/proc.h"
#include "lib/guest/resume_policy_file.h"
#include "lib/virt/status.h"
#include "lib/util/ocf.h"

/* A file for each resource, with the line "UUID NAME". Like the guest, it ends with a reboot. */
#define RECORD_DIR "/run/ferry/guest"
#define RECORD_MAX (UUID_SIZE + NAME_SIZE + 1)

/* The clues, by their weight. */
enum { BY_NAME = 1, BY_UUID = 2, BY_ORIGIN = 4 };

struct record {
	char uuid[UUID_SIZE], name[NAME_SIZE];
};

static bool record_path(const char *instance, char ret_path[PATH_MAX])
{
	if (!instance || !name_valid(instance))
		return false;
	snprintf(ret_path, PATH_MAX, RECORD_DIR "/%s", instance);
	return true;
}

static bool record_read(const char *instance, struct record *ret)
{
	ferry_autofree char *text = NULL;
	char path[PATH_MAX];

	return record_path(instance, path) && io_read_file(path, RECORD_MAX, &text, NULL) == 0 &&
	       sscanf(text, "%36s%*c%127[^\n]", ret->uuid, ret->name) == 2;
}

void vm_identity_record(const struct vm_ctx *v)
{
	const char *uuid = v->info.run != VIRT_OFF ? v->info.uuid : v->uuid;
	char path[PATH_MAX], line[RECORD_MAX];
	struct record old;
	int r;

	if (!uuid[0] || !record_path(v->o->instance, path))
		return;
	if (record_read(v->o->instance, &old) && strcmp(old.uuid, uuid) == 0 &&
	    strcmp(old.name, v->domain) == 0)
		return;
	snprintf(line, sizeof line, "%s %s\n", uuid, v->domain);
	r = io_make_dirs(RECORD_DIR, 0700);
	if (r == 0)
		r = io_replace_file(path, line, strlen(line), 0600);
	if (r < 0)
		log_warning("%s: cannot write %s: %s", v->domain, path, strerror(-r));
}

void vm_identity_forget(const struct vm_opts *o)
{
	char path[PATH_MAX];

	if (record_path(o->instance, path) && unlink(path) < 0 && errno != ENOENT)
		log_warning("cannot remove %s: %s", path, strerror(errno));
}

bool vm_identity_recorded(const struct vm_opts *o)
{
	struct record rec;

	return record_read(o->instance, &rec);
}

void vm_identity_label(const struct vm_ctx *v)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct domstatus s;
	struct origin o;

	if (!v->o->config || virt_status_read(v->domain, &s) < 0 ||
	    strcmp(s.origin.path, v->o->config) == 0 ||
	    origin_of(v->o->config, v->xml, v->xml_len, &o) < 0)
		return;
	if (virt_set_origin(v->dom, &o, &why) < 0)
		log_warning("%s: %s", v->domain, why.text);
}

static bool recorded_for_another(const char *instance, const char *uuid)
{
	ferry_autoclosedir DIR *dir = instance ? opendir(RECORD_DIR) : NULL;
	const struct dirent *entry;
	struct record other;

	while (dir && (entry = readdir(dir)))
		if (strcmp(entry->d_name, instance) != 0 && record_read(entry->d_name, &other) &&
		    strcmp(other.uuid, uuid) == 0)
			return true;
	return false;
}

static int clues_known(const struct vm_ctx *v)
{
	return (v->domain[0] ? BY_NAME : 0) | (v->uuid[0] ? BY_UUID : 0) |
	       (v->o->config ? BY_ORIGIN : 0);
}

static int clues_matching(const struct vm_ctx *v, const struct domstatus *s)
{
	int clues = 0;

	if (strcmp(s->name, v->domain) == 0 || (v->o->domain && strcmp(s->name, v->o->domain) == 0))
		clues |= BY_NAME;
	if (strcmp(s->uuid, v->uuid) == 0)
		clues |= BY_UUID;
	if (v->o->config && strcmp(s->origin.path, v->o->config) == 0)
		clues |= BY_ORIGIN;
	return clues;
}

/* The XML has writable disks, and S uses none of them. */
static bool has_other_disks(const struct vm_ctx *v, const struct domstatus *s)
{
	ferry_autofree struct domxml *d = NULL;
	bool any = false;

	if (domxml_new(v->xml, v->xml_len, &d, NULL) < 0)
		return false;
	for (unsigned int i = 0; i < d->ndisks; i++) {
		if (d->disks[i].readonly || !d->disks[i].source[0])
			continue;
		if (domstatus_uses(s, d->disks[i].source))
			return false;
		any = true;
	}
	return any;
}

/* CLUES, at least one, match S. Is it another guest all the same? */
static bool is_foreign(const struct vm_ctx *v, const struct domstatus *s, int clues)
{
	const bool several = clues & (clues - 1);
	bool other_file, other_resource;

	if (!v->xml) /* nothing contradicts */
		return false;
	other_file = !(clues & BY_ORIGIN) && s->origin.path[0] && access(s->origin.path, F_OK) == 0;
	other_resource = recorded_for_another(v->o->instance, s->uuid);
	if (several)
		return other_file && other_resource;
	return other_file || other_resource ||
	       (clues != BY_ORIGIN && v->uuid[0] && has_other_disks(v, s));
}

/* 1: found, in *RET. 0: none. -EEXIST: none, and the guest in *RET has its name or UUID. */
static int search(const struct vm_ctx *v, struct domstatus *ret)
{
	ferry_autoclosedir DIR *dir = NULL;
	struct domstatus s;
	int best = 0, r = 0;

	if (domain_name_valid(v->domain) && virt_status_active(v->domain, ret) &&
	    clues_matching(v, ret) == clues_known(v))
		return 1;
	while (virt_status_next(&dir, &s)) {
		const int clues = clues_matching(v, &s);

		if (clues <= best)
			continue;
		if (!is_foreign(v, &s, clues)) {
			best = clues;
			*ret = s;
			r = 1;
		} else if (r == 0 && clues != BY_ORIGIN) {
			*ret = s;
			r = -EEXIST;
		}
	}
	return r;
}

static int take_status(struct vm_ctx *v, const struct domstatus *s)
{
	int state = GATE_OPEN;

	memcpy(v->domain, s->name, sizeof v->domain);
	memcpy(v->uuid, s->uuid, sizeof v->uuid);
	/* The name alone could also be that of a logical volume. */
	if (s->gate[0] && (!v->o->gate || strcmp(v->o->gate, s->gate) != 0))
		state = name_valid(s->gate) ? dm_gate_all(s->gate) : GATE_ABSENT;
	if (state == GATE_OPEN || state == GATE_CLOSED)
		memcpy(v->gate, s->gate, sizeof v->gate);
	return 0;
}

/* The recorded guest has no usable status file. It still matters if libvirt has lost track of its
 * QEMU, while it is being restored, and until its migration from here is confirmed. */
static bool lingers(const struct record *rec)
{
	struct move m;

	return proc_find_qemu(rec->name, rec->uuid) != 0 || start_locked(rec->name) ||
	       (move_file_read(rec->name, &m, NULL) == 0 && m.phase != MOVE_NONE);
}

int vm_identify(struct vm_ctx *v, const struct vm_opts *o, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct domstatus s;
	struct record rec;
	bool recorded = record_read(o->instance, &rec);
	int found, r = vm_ctx_init(v, o, &why);

	if (recorded && virt_status_active(rec.name, &s)) {
		if (strcmp(s.uuid, rec.uuid) == 0)
			return take_status(v, &s);
		recorded = false;
	}
	found = search(v, &s);
	if (found > 0)
		return take_status(v, &s);
	if (recorded && lingers(&rec)) {
		memcpy(v->domain, rec.name, sizeof v->domain);
		memcpy(v->uuid, rec.uuid, sizeof v->uuid);
		return 0;
	}
	if (r < 0 && (found < 0 || !v->domain[0] || vm_find_qemu(v) == 0))
		return error_set(e, why.code, -r, "%s", why.text);
	if (found < 0)
		return error_set(e, OCF_ERR_INSTALLED, EEXIST,
				 "config='%s': its <%s> is that of another guest, '%s'; change it",
				 o->config, strcmp(s.uuid, v->uuid) == 0 ? "uuid" : "name", s.name);
	return 0;
}

int vm_identity_check_unchanged(const struct vm_ctx *v, struct ferry_error *e)
{
	ferry_autofree struct domxml *d = NULL;

	if (!v->xml || domxml_new(v->xml, v->xml_len, &d, NULL) < 0 ||
	    (strcmp(d->name, v->domain) == 0 && (!d->uuid[0] || strcmp(d->uuid, v->uuid) == 0)))
		return 0;
	return error_set(e, OCF_ERR_GENERIC, ESTALE,
			 "<name> or <uuid> of '%s' was changed in %s, so no start could restore it",
			 v->domain, v->o->config);
}

pid_t vm_find_qemu(const struct vm_ctx *v)
{
	return proc_find_qemu(v->domain, v->uuid[0] ? v->uuid : NULL);
}

bool vm_is_absent(const struct vm_opts *o)
{
	struct vm_ctx v;
	bool absent = vm_identify(&v, o, NULL) < 0 || vm_find_qemu(&v) == 0;

	vm_ctx_clear(&v);
	return absent;
}
