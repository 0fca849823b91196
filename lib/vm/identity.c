/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/vm/identity.h"

#include <errno.h>
#include <string.h>

#include "lib/gate/device.h"
#include "lib/guest/resume_policy_file.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/util/statefile.h"
#include "lib/virt/hypervisor.h"
#include "lib/vm/migration_file.h"

/* A file for each resource, with the line "UUID NAME". Like the guest, it ends with a reboot. */
static const struct statefile record_file = { STATEFILE_RUN "/guest", "", name_valid };

/* The clues, by their weight. */
enum { BY_NAME = 1, BY_UUID = 2, BY_ORIGIN = 4 };

struct record {
	char uuid[UUID_SIZE], name[NAME_SIZE];
};

static bool has_instance(const struct vm_opts *opts)
{
	return opts->instance && name_valid(opts->instance);
}

static bool record_read(const char *instance, struct record *ret)
{
	ferry_autofree char *text = NULL;

	return statefile_read(&record_file, instance, &text, NULL, NULL) == 0 &&
	       sscanf(text, "%36s%*c%127[^\n]", ret->uuid, ret->name) == 2;
}

void vm_identity_record(const struct vm_ctx *vm)
{
	const char *uuid = vm->info.run != VIRT_OFF ? vm->info.uuid : vm->uuid;
	struct ferry_error err = FERRY_ERROR_INIT;
	char line[UUID_SIZE + NAME_SIZE + 1];
	struct record old;

	if (!uuid[0] || !has_instance(vm->opts))
		return;
	if (record_read(vm->opts->instance, &old) && strcmp(old.uuid, uuid) == 0 &&
	    strcmp(old.name, vm->domain) == 0)
		return;
	snprintf(line, sizeof line, "%s %s\n", uuid, vm->domain);
	if (statefile_write(&record_file, vm->opts->instance, line, &err) < 0)
		log_warning("%s: cannot write %s", vm->domain, err.text);
}

void vm_identity_delete(const struct vm_opts *opts)
{
	struct ferry_error err = FERRY_ERROR_INIT;

	if (has_instance(opts) && statefile_remove(&record_file, opts->instance, &err) < 0)
		log_warning("cannot remove %s", err.text);
}

bool vm_identity_recorded(const struct vm_opts *opts)
{
	struct record rec;

	return record_read(opts->instance, &rec);
}

void vm_identity_label(const struct vm_ctx *vm)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct domstatus s;
	struct origin o;

	if (!vm->opts->config || virt_status_read(vm->domain, &s) < 0 ||
	    strcmp(s.origin.path, vm->opts->config) == 0 ||
	    origin_of(vm->opts->config, vm->xml, vm->xml_len, &o) < 0)
		return;
	if (virt_set_origin(vm->dom, &o, &why) < 0)
		log_warning("%s: %s", vm->domain, why.text);
}

static bool recorded_for_another(const char *instance, const char *uuid)
{
	ferry_autoclosedir DIR *dir = instance ? opendir(record_file.dir) : NULL;
	const struct dirent *entry;
	struct record other;

	while (dir && (entry = readdir(dir)))
		if (strcmp(entry->d_name, instance) != 0 && record_read(entry->d_name, &other) &&
		    strcmp(other.uuid, uuid) == 0)
			return true;
	return false;
}

static int clues_known(const struct vm_ctx *vm)
{
	return (vm->domain[0] ? BY_NAME : 0) | (vm->uuid[0] ? BY_UUID : 0) |
	       (vm->opts->config ? BY_ORIGIN : 0);
}

static int clues_matching(const struct vm_ctx *vm, const struct domstatus *s)
{
	int clues = 0;

	if (strcmp(s->name, vm->domain) == 0 ||
	    (vm->opts->domain && strcmp(s->name, vm->opts->domain) == 0))
		clues |= BY_NAME;
	if (strcmp(s->uuid, vm->uuid) == 0)
		clues |= BY_UUID;
	if (vm->opts->config && strcmp(s->origin.path, vm->opts->config) == 0)
		clues |= BY_ORIGIN;
	return clues;
}

/* The XML has writable disks, and S uses none of them. */
static bool has_other_disks(const struct vm_ctx *vm, const struct domstatus *s)
{
	ferry_autofree struct domxml *d = NULL;
	bool any = false;

	if (domxml_new(vm->xml, vm->xml_len, &d, NULL) < 0)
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
static bool is_foreign(const struct vm_ctx *vm, const struct domstatus *s, int clues)
{
	const bool several = clues & (clues - 1);
	bool other_file, other_resource;

	if (!vm->xml) /* nothing contradicts */
		return false;
	other_file = !(clues & BY_ORIGIN) && s->origin.path[0] && access(s->origin.path, F_OK) == 0;
	other_resource = recorded_for_another(vm->opts->instance, s->uuid);
	if (several)
		return other_file && other_resource;
	return other_file || other_resource ||
	       (clues != BY_ORIGIN && vm->uuid[0] && has_other_disks(vm, s));
}

/* 1: found, in *RET. 0: none. -EEXIST: none, and the guest in *RET has its name or UUID. */
static int search(const struct vm_ctx *vm, struct domstatus *ret)
{
	ferry_autoclosedir DIR *dir = NULL;
	struct domstatus s;
	int best = 0, r = 0;

	if (domain_name_valid(vm->domain) && virt_status_active(vm->domain, ret) &&
	    clues_matching(vm, ret) == clues_known(vm))
		return 1;
	while (virt_status_next(&dir, &s)) {
		const int clues = clues_matching(vm, &s);

		if (clues <= best)
			continue;
		if (!is_foreign(vm, &s, clues)) {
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

static int take_status(struct vm_ctx *vm, const struct domstatus *s)
{
	int state = GATE_OPEN;

	memcpy(vm->domain, s->name, sizeof vm->domain);
	memcpy(vm->uuid, s->uuid, sizeof vm->uuid);
	/* The name alone could also be that of a logical volume. */
	if (s->gate[0] && (!vm->opts->gate || strcmp(vm->opts->gate, s->gate) != 0))
		state = name_valid(s->gate) ? gate_resource_state(s->gate) : GATE_ABSENT;
	if (state == GATE_OPEN || state == GATE_CLOSED)
		memcpy(vm->gate, s->gate, sizeof vm->gate);
	return 0;
}

/* The recorded guest has no usable status file. It still matters if libvirt has lost track of its
 * QEMU, while it is being restored, and until its migration from here is confirmed. */
static bool lingers(const struct record *rec)
{
	struct migration_record record;

	return virt_find_process(rec->name, rec->uuid) != 0 || restore_is_locked(rec->name) ||
	       (migration_file_read(rec->name, &record, NULL) == 0 &&
		record.phase != MIGRATION_NONE);
}

int vm_identify(struct vm_ctx *vm, const struct vm_opts *opts, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct domstatus s;
	struct record rec;
	bool recorded = record_read(opts->instance, &rec);
	int found, r = vm_ctx_init(vm, opts, &why);

	if (recorded && virt_status_active(rec.name, &s)) {
		if (strcmp(s.uuid, rec.uuid) == 0)
			return take_status(vm, &s);
		recorded = false;
	}
	found = search(vm, &s);
	if (found > 0)
		return take_status(vm, &s);
	if (recorded && lingers(&rec)) {
		memcpy(vm->domain, rec.name, sizeof vm->domain);
		memcpy(vm->uuid, rec.uuid, sizeof vm->uuid);
		return 0;
	}
	if (r < 0 && (found < 0 || !vm->domain[0] || vm_find_process(vm) == 0))
		return error_set(err, why.code, -r, "%s", why.text);
	if (found < 0)
		return error_set(err, OCF_ERR_INSTALLED, EEXIST,
				 "config='%s': its <%s> is that of another guest, '%s'; change it",
				 opts->config, strcmp(s.uuid, vm->uuid) == 0 ? "uuid" : "name",
				 s.name);
	return 0;
}

int vm_identity_check_unchanged(const struct vm_ctx *vm, struct ferry_error *err)
{
	ferry_autofree struct domxml *d = NULL;

	if (!vm->xml || domxml_new(vm->xml, vm->xml_len, &d, NULL) < 0 ||
	    (strcmp(d->name, vm->domain) == 0 && (!d->uuid[0] || strcmp(d->uuid, vm->uuid) == 0)))
		return 0;
	return error_set(err, OCF_ERR_GENERIC, ESTALE,
			 "<name> or <uuid> of '%s' was changed in %s, so no start could restore it",
			 vm->domain, vm->opts->config);
}

pid_t vm_find_process(const struct vm_ctx *vm)
{
	return virt_find_process(vm->domain, vm->uuid[0] ? vm->uuid : NULL);
}

bool vm_is_absent(const struct vm_opts *opts)
{
	struct vm_ctx vm;
	bool absent = vm_identify(&vm, opts, NULL) < 0 || vm_find_process(&vm) == 0;

	vm_ctx_clear(&vm);
	return absent;
}
