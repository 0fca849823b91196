/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Requirements for the XML of a domain behind a gate. No I/O. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/ocf.h"
#include "lib/vm/domain/domxml.h"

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

const struct domxml_disk *domxml_find_disk(const struct domxml *def, const char *target)
{
	for (unsigned int i = 0; def && i < def->ndisks; i++)
		if (strcmp(def->disks[i].target, target) == 0)
			return &def->disks[i];
	return NULL;
}

bool domxml_find_gate(const struct domxml *def, char ret_resource[NAME_SIZE])
{
	domxml_for_each_disk (disk, def)
		if (domxml_gate_resource(disk->source, ret_resource))
			return true;
	return false;
}

int domxml_gate_volume(const struct domxml_disk *disk, const char *resource)
{
	char found[NAME_SIZE];
	const char *digits;

	if (!resource || !domxml_gate_resource(disk->source, found) || strcmp(found, resource) != 0)
		return -1;
	digits = strrchr(disk->source, '-') + 1;
	/* Reject leading zeros, and numbers that are too long for a volume. */
	return strlen(digits) > 5 || (digits[0] == '0' && digits[1]) ? -1 : atoi(digits);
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

	for (unsigned int i = 0; i < def->host.nblockers; i++)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL, "domain %s: %s",
			  def->name, def->host.blockers[i]);
	domxml_for_each_disk (disk, def)
		gated |= check_disk(def, disk, resource, findings);
	if (!gated)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "domain %s has no disk on the gate of DRBD resource %s; use <source "
			  "dev='/dev/mapper/ferry-%s-0'/>",
			  def->name, resource, resource);
	check_duplicate_sources(def, findings);
}
