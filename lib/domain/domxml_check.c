/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Requirements for the XML of a domain behind a gate. No I/O. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/domain/domxml.h"
#include "lib/util/ocf.h"

#define GATE_PATH_PREFIX "/dev/mapper/ferry-"

bool domxml_gate_resource(const char *path, char ret_resource[NAME_SIZE])
{
	const char *name, *dash;

	if (strncmp(path, GATE_PATH_PREFIX, strlen(GATE_PATH_PREFIX)) != 0)
		return false;
	name = path + strlen(GATE_PATH_PREFIX);
	dash = strrchr(name, '-');
	if (!dash || !dash[1] || dash[1 + strspn(dash + 1, "0123456789")])
		return false;
	snprintf(ret_resource, NAME_SIZE, "%.*s", (int)(dash - name), name);
	return true;
}

/* Whether PATH is a gate of this resource: /dev/mapper/ferry-RESOURCE-VOLUME. */
static bool parse_gate_path(const char *path, const char *resource, int *ret_volume)
{
	char prefix[NAME_SIZE + 32];
	size_t len = (size_t)snprintf(prefix, sizeof prefix, GATE_PATH_PREFIX "%s-", resource);
	const char *digits = path + len;
	int volume = 0;

	/* "ferry-a-1" is volume 1 of resource "a"; it does not belong to a resource "a-1". */
	if (len >= sizeof prefix || strncmp(path, prefix, len) != 0 || *digits == '\0' ||
	    strlen(digits) > 5)
		return false;
	if (digits[0] == '0' && digits[1] != '\0')
		return false;
	for (; *digits; digits++) {
		if (*digits < '0' || *digits > '9')
			return false;
		volume = volume * 10 + (*digits - '0');
	}
	*ret_volume = volume;
	return true;
}

int domxml_gate_volume(const struct domxml_disk *disk, const char *resource)
{
	int volume;

	return resource && parse_gate_path(disk->source, resource, &volume) ? volume : -1;
}

static const char *disk_name(const struct domxml_disk *disk)
{
	return disk->target[0] ? disk->target : "(no target)";
}

static int disk_error(struct ferry_error *err, const struct domxml *def,
		      const struct domxml_disk *disk, const char *setting, const char *value,
		      const char *hint)
{
	return error_set(err, OCF_ERR_INSTALLED, EINVAL, "domain %s, disk %s: %s%s%s; %s",
			 def->name, disk_name(disk), setting, value[0] ? " is " : " is not set",
			 value, hint);
}

/* A read-only image can be identical on all nodes; a host drive or directory cannot. */
static int check_readonly_disk(const struct domxml *def, const struct domxml_disk *disk,
			       struct ferry_error *err)
{
	static const char hint[] = "use an image file that exists on every node, or remove it";
	bool removable = strcmp(disk->device, "cdrom") == 0 || strcmp(disk->device, "floppy") == 0;

	if (removable && disk->source[0] == '\0')
		return 0;
	if (!removable && strcmp(disk->device, "disk") != 0)
		return disk_error(err, def, disk, "device", disk->device, hint);
	if (removable && strcmp(disk->type, "block") == 0)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "domain %s, disk %s: <source> is %s, a host drive; %s", def->name,
				 disk_name(disk), disk->source, hint);
	if (strcmp(disk->type, "dir") == 0 || strcmp(disk->type, "nvme") == 0 ||
	    strncmp(disk->type, "vhost", 5) == 0)
		return disk_error(err, def, disk, "type", disk->type, hint);
	return 0;
}

/*
 * QEMU guesses the geometry of an IDE disk when it opens it, and on the target the gate is still
 * closed then.
 */
static int check_geometry(const struct domxml *def, const struct domxml_disk *disk,
			  struct ferry_error *err)
{
	if (disk->geometry || (strcmp(disk->bus, "ide") != 0 && strcmp(disk->bus, "sata") != 0))
		return 0;
	return error_set(err, OCF_ERR_INSTALLED, EINVAL,
			 "domain %s, disk %s: <geometry> is not set and cannot be probed through a "
			 "closed gate; use <target bus='virtio'/>, which needs none, or add "
			 "<geometry cyls='C' heads='16' secs='63'/>, where C is the size in "
			 "512-byte sectors / 1008, at most 16383",
			 def->name, disk_name(disk));
}

/* The driver's settings for a disk on the gate. */
static void check_driver(const struct domxml *def, const struct domxml_disk *disk,
			 struct findings *findings)
{
	if (strcmp(disk->format, "raw") != 0)
		disk_error(findings_next(findings), def, disk, "<driver type=>", disk->format,
			   "set type='raw': other formats cannot be opened while the gate is "
			   "closed");
	if (disk->encrypted)
		disk_error(findings_next(findings), def, disk, "<encryption>", "set",
			   "encrypt below DRBD or in the guest: a closed gate hides the header");
	if (disk->backing)
		disk_error(findings_next(findings), def, disk, "<backingStore>", "not empty",
			   "flatten the image");
	if (strcmp(disk->cache, "none") != 0 && strcmp(disk->cache, "directsync") != 0)
		disk_error(findings_next(findings), def, disk, "<driver cache=>", disk->cache,
			   "set cache='none' (or 'directsync'): the host page cache is not "
			   "migrated");
	if (strcmp(disk->error_policy, "stop") != 0)
		disk_error(findings_next(findings), def, disk, "<driver error_policy=>",
			   disk->error_policy, "set error_policy='stop'");
	/* Without rerror_policy, libvirt applies error_policy to reads too. */
	if (disk->rerror_policy[0] && strcmp(disk->rerror_policy, "stop") != 0)
		disk_error(findings_next(findings), def, disk, "<driver rerror_policy=>",
			   disk->rerror_policy, "set rerror_policy='stop'");
	/* If unset, QEMU uses that of the device, which is checked when the gate is created. */
	if (disk->logical_block_size != 0 && disk->logical_block_size != 512)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "domain %s, disk %s: <blockio logical_block_size=> is %u; set it to "
			  "'512': a closed gate supports no other size",
			  def->name, disk->target, disk->logical_block_size);
	if (disk->shareable)
		disk_error(findings_next(findings), def, disk, "<shareable/>", "set",
			   "remove it: it allows two writers");
}

/* Returns whether the disk is on the gate, or has to be. */
static bool check_disk(const struct domxml *def, const struct domxml_disk *disk,
		       const char *resource, struct findings *findings)
{
	bool gated = domxml_gate_volume(disk, resource) >= 0;

	if (disk->transient)
		disk_error(findings_next(findings), def, disk, "<transient/>", "set",
			   "remove it: guest writes would go to a local file");
	if (disk->mirror)
		disk_error(findings_next(findings), def, disk, "<mirror>", "set",
			   "finish or abort the block job first (virsh blockjob)");
	if (disk->readonly && !gated) {
		check_readonly_disk(def, disk, findings_next(findings));
		return false;
	}
	if (strcmp(disk->device, "floppy") == 0) {
		if (disk->source[0])
			disk_error(findings_next(findings), def, disk, "device",
				   "a writable floppy", "add <readonly/>");
		return false;
	}
	if (strcmp(disk->device, "disk") != 0)
		disk_error(findings_next(findings), def, disk, "device", disk->device,
			   "only device='disk' can be behind a gate");
	if (strcmp(disk->type, "block") != 0 || !gated)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "domain %s, disk %s: <source> is %s \"%s\", outside the gate; use <disk "
			  "type='block'> with <source dev='/dev/mapper/ferry-%s-VOLUME'/>, or "
			  "<readonly/>",
			  def->name, disk_name(disk), disk->type, disk->source, resource);
	check_driver(def, disk, findings);
	check_geometry(def, disk, findings_next(findings));
	return true;
}

/* Two disks on one volume would bypass each other's writes. */
static void check_duplicate_sources(const struct domxml *def, struct findings *findings)
{
	for (unsigned int i = 0; i < def->ndisks; i++)
		for (unsigned int j = 0; j < i; j++)
			if (!(def->disks[i].readonly && def->disks[j].readonly) &&
			    def->disks[i].source[0] != '\0' &&
			    strcmp(def->disks[i].source, def->disks[j].source) == 0)
				disk_error(findings_next(findings), def, &def->disks[i], "<source>",
					   def->disks[i].source,
					   "another disk has the same source: remove one");
}

void domxml_check_gated(const struct domxml *def, const char *resource, struct findings *findings)
{
	bool gated = false;

	if (def->uuid[0] == '\0')
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "domain %s has no <uuid>: libvirt would generate a different one on each "
			  "node; add one (uuidgen)",
			  def->name);
	if (strcmp(def->on_crash, "restart") == 0 || strcmp(def->on_crash, "coredump-restart") == 0)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "domain %s: <on_crash> is %s: libvirt would start it without Ferry; set "
			  "destroy",
			  def->name, def->on_crash);
	for (unsigned int i = 0; i < def->host.nblockers; i++)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL, "domain %s: %s",
			  def->name, def->host.blockers[i]);
	for (unsigned int i = 0; i < def->ndisks; i++)
		gated |= check_disk(def, &def->disks[i], resource, findings);
	if (!gated)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "domain %s has no disk on the gate of DRBD resource %s; use <source "
			  "dev='/dev/mapper/ferry-%s-0'/>",
			  def->name, resource, resource);
	check_duplicate_sources(def, findings);
}
