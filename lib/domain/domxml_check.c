/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
/* What a gated guest must look like (declared in domxml.h). */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/domain/domxml.h"
#include "lib/util/ocf.h"

/* Whether PATH is a gate of this resource: /dev/mapper/ferry-RESOURCE-VOLUME. */
static bool on_gate(const char *path, const char *resource, int *ret_volume)
{
	char front[NAME_SIZE + 32];
	size_t len = (size_t)snprintf(front, sizeof front, "/dev/mapper/ferry-%s-", resource);
	const char *digits = path + len;
	int volume = 0;

	/* "ferry-a-1" is volume 1 of resource "a"; it does not belong to a resource "a-1". */
	if (len >= sizeof front || strncmp(path, front, len) != 0 || *digits == '\0' ||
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

int domxml_gate_volume(const struct domxml_disk *k, const char *resource)
{
	int volume;

	return resource && on_gate(k->source, resource, &volume) ? volume : -1;
}

static int fault(struct ferry_error *err, const struct domxml *d, const struct domxml_disk *k,
		 const char *what, const char *value, const char *cure)
{
	return error_set(err, OCF_ERR_INSTALLED, EINVAL, "domain %s, disk %s: %s%s%s; %s", d->name,
			 k->target[0] ? k->target : "(no target)", what,
			 value[0] ? " is " : " is not given", value, cure);
}

/* An image file that is only read can be the same on every node; a host's drive or directory
 * differs on each. */
static int check_image(const struct domxml *d, const struct domxml_disk *k, struct ferry_error *err)
{
	static const char cure[] = "use an image file that is on every node, or remove it";
	bool drive = strcmp(k->device, "cdrom") == 0 || strcmp(k->device, "floppy") == 0;

	if (drive && k->source[0] == '\0')
		return 0;
	if (!drive && strcmp(k->device, "disk") != 0)
		return fault(err, d, k, "device", k->device, cure);
	if (drive && strcmp(k->type, "block") == 0)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "domain %s, disk %s: <source> is %s, a drive of this host; %s",
				 d->name, k->target[0] ? k->target : "(no target)", k->source,
				 cure);
	if (strcmp(k->type, "dir") == 0 || strcmp(k->type, "nvme") == 0 ||
	    strncmp(k->type, "vhost", 5) == 0)
		return fault(err, d, k, "type", k->type, cure);
	return 0;
}

/* QEMU guesses the geometry of an IDE disk when it opens it, and on the target the gate is still
 * closed then. */
static int check_geometry(const struct domxml *d, const struct domxml_disk *k,
			  struct ferry_error *err)
{
	if (k->geometry || (strcmp(k->bus, "ide") != 0 && strcmp(k->bus, "sata") != 0))
		return 0;
	return error_set(err, OCF_ERR_INSTALLED, EINVAL,
			 "domain %s, disk %s: <geometry> is not given, and QEMU would guess it "
			 "anew from a closed gate; use <target bus='virtio'/>, which needs none, "
			 "or add <geometry cyls='C' heads='16' secs='63'/>, C: the disk's 512-byte "
			 "blocks / 1008, at most 16383",
			 d->name, k->target[0] ? k->target : "(no target)");
}

/* The driver's settings for a disk on the gate. */
static void check_driver(const struct domxml *d, const struct domxml_disk *k,
			 struct findings *findings)
{
	if (strcmp(k->format, "raw") != 0)
		fault(findings_next(findings), d, k, "<driver type=>", k->format,
		      "set type='raw': another format cannot be opened while the gate is closed");
	if (k->encrypted)
		fault(findings_next(findings), d, k, "<encryption>", "set",
		      "encrypt below DRBD or in the guest: a closed gate does not show the header");
	if (k->backing)
		fault(findings_next(findings), d, k, "<backingStore>", "not empty",
		      "flatten the image");
	if (strcmp(k->cache, "none") != 0 && strcmp(k->cache, "directsync") != 0)
		fault(findings_next(findings), d, k, "<driver cache=>", k->cache,
		      "set cache='none' (or 'directsync'): the host's cache does not move");
	if (strcmp(k->error_policy, "stop") != 0)
		fault(findings_next(findings), d, k, "<driver error_policy=>", k->error_policy,
		      "set error_policy='stop'");
	/* Without rerror_policy, libvirt applies error_policy to reads too. */
	if (k->rerror_policy[0] && strcmp(k->rerror_policy, "stop") != 0)
		fault(findings_next(findings), d, k, "<driver rerror_policy=>", k->rerror_policy,
		      "set rerror_policy='stop'");
	/* If it is not given, QEMU takes the device's own, which is compared when the gate is
	 * created. */
	if (k->logical_block_size != 0 && k->logical_block_size != 512)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "domain %s, disk %s: <blockio logical_block_size=> is %u; set it to "
			  "'512': a closed gate has no other",
			  d->name, k->target, k->logical_block_size);
	if (k->shareable)
		fault(findings_next(findings), d, k, "<shareable/>", "set",
		      "remove it: it allows two writers");
}

/* Returns whether the disk is on the gate, or has to be. */
static bool check_disk(const struct domxml *d, const struct domxml_disk *k, const char *resource,
		       struct findings *findings)
{
	bool gated = domxml_gate_volume(k, resource) >= 0;

	if (k->transient)
		fault(findings_next(findings), d, k, "<transient/>", "set",
		      "remove it: what the guest writes would stay in a file on this host");
	if (k->mirror)
		fault(findings_next(findings), d, k, "<mirror>", "set",
		      "end the block job first (virsh blockjob)");
	if (k->readonly && !gated) {
		check_image(d, k, findings_next(findings));
		return false;
	}
	if (strcmp(k->device, "floppy") == 0) {
		if (k->source[0])
			fault(findings_next(findings), d, k, "device",
			      "a floppy that can be written to", "add <readonly/>");
		return false;
	}
	if (strcmp(k->device, "disk") != 0)
		fault(findings_next(findings), d, k, "device", k->device,
		      "only device='disk' can be behind a gate");
	if (strcmp(k->type, "block") != 0 || !gated)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "domain %s, disk %s: <source> is %s \"%s\", outside the gate; use <disk "
			  "type='block'> with <source dev='/dev/mapper/ferry-%s-VOLUME'/>, or "
			  "<readonly/>",
			  d->name, k->target[0] ? k->target : "(no target)", k->type, k->source,
			  resource);
	check_driver(d, k, findings);
	check_geometry(d, k, findings_next(findings));
	return true;
}

/* The same volume under two disks would be written twice at once, or read while it is written. */
static void check_unique(const struct domxml *d, struct findings *findings)
{
	for (unsigned int i = 0; i < d->ndisks; i++)
		for (unsigned int j = 0; j < i; j++)
			if (!(d->disks[i].readonly && d->disks[j].readonly) &&
			    d->disks[i].source[0] != '\0' &&
			    strcmp(d->disks[i].source, d->disks[j].source) == 0)
				fault(findings_next(findings), d, &d->disks[i], "<source>",
				      d->disks[i].source, "it is another disk's too: remove one");
}

void domxml_check_gated(const struct domxml *d, const char *resource, struct findings *findings)
{
	bool gated = false;

	if (d->uuid[0] == '\0')
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "domain %s has no <uuid>: libvirt would make up another on each node; "
			  "add one (uuidgen)",
			  d->name);
	if (strcmp(d->on_crash, "restart") == 0 || strcmp(d->on_crash, "coredump-restart") == 0)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "domain %s: <on_crash> is %s: libvirt would start it without Ferry; set "
			  "destroy",
			  d->name, d->on_crash);
	for (unsigned int i = 0; i < d->host.nblockers; i++)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL, "domain %s: %s",
			  d->name, d->host.blockers[i]);
	for (unsigned int i = 0; i < d->ndisks; i++)
		gated |= check_disk(d, &d->disks[i], resource, findings);
	if (!gated)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "domain %s has no disk on the gate of DRBD resource %s; use <source "
			  "dev='/dev/mapper/ferry-%s-0'/>",
			  d->name, resource, resource);
	check_unique(d, findings);
}
