/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which local domain is the resource's guest. */
#include "lib/vm/resource/identity.h"

#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "lib/gate/device.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/statefile.h"
#include "lib/vm/guest/resume_policy_file.h"
#include "lib/vm/resource/migration_file.h"
#include "lib/vm/virt/hypervisor.h"

/*
 * One file per resource, with the lines "UUID NAME" and "PID START_TIME", of which an earlier
 * release wrote only the first. Like the guest, it does not survive a reboot.
 */
static const struct statefile record_file = { STATEFILE_RUN "/guest", "", name_valid };

/* Match criteria. A greater bit mask is a better match. */
enum { BY_NAME = 1, BY_UUID = 2, BY_ORIGIN = 4 };

struct identity {
	char uuid[UUID_SIZE], name[NAME_SIZE];
	bool bound; /* the record has the second line, with PID and START */
	int pid; /* 0 if there was no instance */
	uint64_t start;
};

static bool has_instance(const struct vm_opts *opts)
{
	return opts->instance && name_valid(opts->instance);
}

static bool record_read(const char *instance, struct identity *ret)
{
	ferry_autofree char *text = NULL;
	int n;

	if (statefile_read(&record_file, instance, &text, NULL, NULL) < 0)
		return false;
	n = sscanf(text, "%36s%*c%127[^\n] %d %" SCNu64, ret->uuid, ret->name, &ret->pid,
		   &ret->start);
	ret->bound = n == 4;
	return n >= 2;
}

static bool is_alive(const struct identity *identity)
{
	return identity->bound && identity->pid > 0 &&
	       virt_instance_alive(identity->pid, identity->start);
}

void vm_identity_record(const struct vm_ctx *vm)
{
	const char *uuid = vm->info.state != VIRT_OFF ? vm->info.uuid : vm->uuid;
	struct ferry_error err = FERRY_ERROR_INIT;
	g_autoptr(GString) text = g_string_new(NULL);
	struct identity old;
	uint64_t start = 0;
	pid_t pid;

	if (!uuid[0] || !has_instance(vm->opts))
		return;
	if (record_read(vm->opts->instance, &old) && strcmp(old.uuid, uuid) == 0 &&
	    strcmp(old.name, vm->domain) == 0 && is_alive(&old))
		return;
	g_string_printf(text, "%s %s\n", uuid, vm->domain);
	/* After an error, the next monitor adds the instance. */
	pid = virt_find_instance(vm->domain, uuid);
	if (pid == 0 || (pid > 0 && virt_instance_start(pid, &start) == 0))
		g_string_append_printf(text, "%d %" PRIu64 "\n", (int)pid, start);
	if (statefile_write(&record_file, vm->opts->instance, text->str, &err) < 0)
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
	struct identity identity;

	return has_instance(opts) && record_read(opts->instance, &identity);
}

bool vm_identity_missing(const char *instance)
{
	ferry_autofree char *text = NULL;

	return statefile_read(&record_file, instance, &text, NULL, NULL) == -ENOENT;
}

bool vm_identity_proved(const struct vm_opts *opts)
{
	struct identity identity;

	return has_instance(opts) && record_read(opts->instance, &identity) &&
	       (!identity.bound || is_alive(&identity));
}

char *vm_identity_name(const char *instance)
{
	struct identity identity;

	return record_read(instance, &identity) ? g_strdup(identity.name) : NULL;
}

void vm_identity_label(const struct vm_ctx *vm)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct domstatus status;
	struct origin origin;

	if (!vm->opts->config || virt_status_read(vm->domain, &status) < 0 ||
	    strcmp(status.origin.path, vm->opts->config) == 0 ||
	    origin_of(vm->opts->config, vm->xml, vm->xml_len, &origin) < 0)
		return;
	strcpy(origin.domain, status.uuid);
	if (virt_set_origin(vm->dom, &origin, &err) < 0)
		log_warning("%s: %s", vm->domain, err.text);
}

static bool belongs_to_other_resource(const char *instance, const char *uuid)
{
	ferry_autoclosedir DIR *dir = instance ? opendir(record_file.dir) : NULL;
	const struct dirent *entry;
	struct identity other;

	while (dir && (entry = readdir(dir)))
		if (strcmp(entry->d_name, instance) != 0 && record_read(entry->d_name, &other) &&
		    strcmp(other.uuid, uuid) == 0)
			return true;
	return false;
}

static int available_criteria(const struct vm_ctx *vm)
{
	return (vm->domain[0] ? BY_NAME : 0) | (vm->uuid[0] ? BY_UUID : 0) |
	       (vm->opts->config ? BY_ORIGIN : 0);
}

static int matching_criteria(const struct vm_ctx *vm, const struct domstatus *status)
{
	int match = 0;

	if (strcmp(status->name, vm->domain) == 0 ||
	    (vm->opts->domain && strcmp(status->name, vm->opts->domain) == 0))
		match |= BY_NAME;
	if (strcmp(status->uuid, vm->uuid) == 0)
		match |= BY_UUID;
	if (vm->opts->config && strcmp(status->origin.path, vm->opts->config) == 0)
		match |= BY_ORIGIN;
	return match;
}

/* Whether SOURCE might be another name for one of the domain's disks. */
static bool may_be_alias(const struct domstatus *status, const char *source)
{
	struct stat ours = { 0 }, theirs;

	if (source[0] != '/' || (stat(source, &ours) < 0 && errno != ENOENT))
		return true;
	domstatus_for_each_disk (disk, status) {
		if (stat(disk->source, &theirs) < 0 ||
		    (ours.st_dev == theirs.st_dev && ours.st_ino == theirs.st_ino))
			return true;
		/* Devices of different drivers may be stacked, like DRBD on a logical volume. */
		if (S_ISBLK(ours.st_mode) && S_ISBLK(theirs.st_mode) &&
		    (ours.st_rdev == theirs.st_rdev ||
		     major(ours.st_rdev) != major(theirs.st_rdev)))
			return true;
	}
	return false;
}

/* Whether the XML has writable disks, and the domain uses none of them. */
static bool has_other_disks(const struct vm_ctx *vm, const struct domstatus *status)
{
	const struct domxml *def = vm->def;
	bool has_writable = false;

	domxml_for_each_disk (disk, def) {
		if (disk->readonly || !disk->source[0])
			continue;
		if (domstatus_uses(status, disk->source))
			return false;
		/*
		 * Without a UUID the disks are the only evidence, and overlooking the guest would
		 * get it started twice.
		 */
		if (!vm->uuid[0] && may_be_alias(status, disk->source))
			return false;
		has_writable = true;
	}
	return has_writable;
}

/* Whether the resource has a gate, but the domain shows no sign of ever having used that disk. */
static bool is_off_gate(const struct vm_ctx *vm, const struct domstatus *status)
{
	const char *gate = vm->opts->gate;
	ferry_autofree char *journal = NULL;

	if (!gate || status->meta.state != RUN_META_NONE || strcmp(status->gate, gate) == 0 ||
	    statefile_read(&vm_conversion_journal, status->name, &journal, NULL, NULL) == 0)
		return false;
	domstatus_for_each_disk (disk, status)
		if (disk->overlay || vm_disk_is_on(vm, disk->source, gate, NULL) != 0)
			return false;
	return true;
}

/* Whether the domain is another guest, even though the criteria in MATCH apply to it. */
static bool is_foreign(const struct vm_ctx *vm, const struct domstatus *status, int match)
{
	const bool multiple = match & (match - 1);
	bool other_file, other_resource;

	if (!vm->def)
		return match == BY_NAME && is_off_gate(vm, status);
	other_file = !(match & BY_ORIGIN) && status->origin.path[0] &&
		     access(status->origin.path, F_OK) == 0;
	other_resource = belongs_to_other_resource(vm->opts->instance, status->uuid);
	if (multiple)
		return other_file && other_resource;
	if (other_file || other_resource)
		return true;
	/* Origin metadata that does not name its domain may have been copied to a clone. */
	if (match == BY_ORIGIN)
		return !status->origin.domain[0] && has_other_disks(vm, status);
	/* Ferry has started or adopted this domain; its file may have been moved and edited. */
	if (!vm->uuid[0] && (status->origin.path[0] || status->meta.state != RUN_META_NONE))
		return false;
	return has_other_disks(vm, status);
}

/*
 * Search the active domains for the guest. Returns 1 with its status in *RET, or 0 if it is absent.
 * Returns -EEXIST with the status of another guest if only that has its name or UUID.
 */
static int find_best_match(const struct vm_ctx *vm, struct domstatus *ret)
{
	ferry_autoclosedir DIR *dir = NULL;
	struct domstatus status;
	int best = 0, r = 0;

	if (domain_name_valid(vm->domain) && virt_status_active(vm->domain, ret) &&
	    matching_criteria(vm, ret) == available_criteria(vm) &&
	    (vm->opts->config || !is_off_gate(vm, ret)))
		return 1;
	while (virt_status_next(&dir, &status)) {
		const int match = matching_criteria(vm, &status);

		if (match <= best)
			continue;
		if (!is_foreign(vm, &status, match)) {
			best = match;
			*ret = status;
			r = 1;
		} else if (r == 0 && match != BY_ORIGIN) {
			*ret = status;
			r = -EEXIST;
		}
	}
	return r;
}

static int identify_from_status(struct vm_ctx *vm, const struct domstatus *status)
{
	int state = GATE_OPEN;

	memcpy(vm->domain, status->name, sizeof vm->domain);
	memcpy(vm->uuid, status->uuid, sizeof vm->uuid);
	/* Verify an unexpected gate, because a logical volume can have the same kind of name. */
	if (status->gate[0] && (!vm->opts->gate || strcmp(vm->opts->gate, status->gate) != 0))
		state = name_valid(status->gate) ? gate_resource_state(status->gate) : GATE_ABSENT;
	if (state == GATE_OPEN || state == GATE_CLOSED)
		memcpy(vm->gate, status->gate, sizeof vm->gate);
	return 0;
}

/*
 * A recorded guest without a usable status file still counts if libvirt has lost track of its QEMU,
 * while it is being restored, and until its outgoing migration is confirmed.
 */
static bool identity_in_use(const struct identity *identity)
{
	struct migration_record record;

	return virt_find_instance(identity->name, identity->uuid) != 0 ||
	       restore_is_locked(identity->name) ||
	       (migration_file_read(identity->name, &record, NULL) == 0 &&
		record.phase != MIGRATION_NONE);
}

int vm_identify(struct vm_ctx *vm, const struct vm_opts *opts, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct domstatus status;
	struct identity identity;
	bool recorded = record_read(opts->instance, &identity);
	int found, r = vm_ctx_init(vm, opts, &cause);

	if (recorded && virt_status_active(identity.name, &status)) {
		if (strcmp(status.uuid, identity.uuid) == 0)
			return identify_from_status(vm, &status);
		recorded = false;
	}
	found = find_best_match(vm, &status);
	if (found > 0)
		return identify_from_status(vm, &status);
	if (recorded && identity_in_use(&identity)) {
		memcpy(vm->domain, identity.name, sizeof vm->domain);
		memcpy(vm->uuid, identity.uuid, sizeof vm->uuid);
		return 0;
	}
	if (r < 0 && (found < 0 || !vm->domain[0] || vm_find_instance(vm) == 0))
		return error_copy_as(err, -r, &cause);
	if (found < 0 && !vm->xml)
		return error_set(err, OCF_ERR_INSTALLED, EEXIST,
				 "domain='%s': the guest of that name here has no disk on "
				 "gate='%s'; shut it down, or correct the parameters",
				 status.name, opts->gate);
	if (found < 0)
		return error_set(err, OCF_ERR_INSTALLED, EEXIST,
				 "config='%s': <%s> is already used by guest '%s'; change it",
				 opts->config, strcmp(status.uuid, vm->uuid) == 0 ? "uuid" : "name",
				 status.name);
	return 0;
}

int vm_identify_effective(struct vm_ctx *vm, struct vm_opts *opts, struct ferry_error *err)
{
	int r = vm_identify(vm, opts, err);

	if (vm->gate[0])
		opts->gate = vm->guest.resource = vm->gate;
	return r;
}

int vm_identity_check_unchanged(const struct vm_ctx *vm, struct ferry_error *err)
{
	if (!vm->def || (strcmp(vm->def->name, vm->domain) == 0 &&
			 (!vm->def->uuid[0] || strcmp(vm->def->uuid, vm->uuid) == 0)))
		return 0;
	return error_fail(err, ESTALE,
			  "%s: <name> or <uuid> was changed in %s, so a checkpoint could not be "
			  "restored",
			  vm->domain, vm->opts->config);
}

/* Whether PID is the source of a migration that has succeeded, and so has been killed. */
static bool has_migrated_away(const char *domain, pid_t pid)
{
	struct migration_record record;
	struct domstatus status;
	uint64_t start;

	if (migration_file_read(domain, &record, NULL) < 0 || !migration_was_sent(&record) ||
	    record.source_pid != pid)
		return false;
	/* The record outlasts a reboot, after which a live guest could match it by chance. */
	return virt_instance_start(pid, &start) == 0 && record.source_start_time == start &&
	       !virt_status_active(domain, &status);
}

pid_t vm_find_instance(const struct vm_ctx *vm)
{
	const pid_t pid = virt_find_instance(vm->domain, vm->uuid[0] ? vm->uuid : NULL);

	return pid > 0 && has_migrated_away(vm->domain, pid) ? 0 : pid;
}

bool vm_is_absent(const struct vm_opts *opts)
{
	vm_autoctx struct vm_ctx vm = { 0 };

	return vm_identify(&vm, opts, NULL) < 0 || vm_find_instance(&vm) == 0;
}

bool vm_is_unproved(const char *instance, const char *domain)
{
	struct domstatus status;

	return virt_status_active(domain, &status) && status.incoming &&
	       status.state != VIRT_RUNNING &&
	       !vm_identity_proved(&(struct vm_opts){ .instance = instance });
}
