/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Edits of the hosts and volumes of RESOURCE in TEXT, a DRBD configuration file. Everything else
 * keeps its form and comments. Source: drbd.conf(5).
 *
 * Each function returns false, and leaves TEXT as it is, if the resource has a form that it cannot
 * edit. The caller validates the names, and has drbdadm check the result.
 */
#pragma once

#include <glib.h>
#include <stdbool.h>
#include <stdint.h>

/* Give VOLUME on HOST the backing device DISK, with internal metadata; or "none". */
bool drbd_hosts_set_disk(GString *text, const char *resource, const char *host, int volume,
			 const char *disk);

/* Make HOST, at the IP address ADDRESS, take the place, the port and any node ID of OLD. */
bool drbd_hosts_replace(GString *text, const char *resource, const char *old, const char *host,
			const char *address);

/* Add HOST with the devices and the port of MODEL and a free node ID, and connect it to all. */
bool drbd_hosts_add(GString *text, const char *resource, const char *model, const char *host,
		    const char *address);

/* Whether HOST has a node-id. Without one, DRBD 9 derives the IDs from the addresses. */
bool drbd_hosts_has_id(const GString *text, const char *resource, const char *host);

/*
 * Volumes. These first give an implicit volume 0 a section, and return nothing: whether they have
 * understood the file shows when drbdadm parses the result.
 */

/* Add VOLUME for all hosts, as /dev/drbdMINOR on DISK, with internal metadata. */
void drbd_volumes_add(GString *text, const char *resource, int volume, unsigned int minor,
		      const char *disk);

/* Set an option in VOLUME's disk section. */
void drbd_volumes_set_option(GString *text, const char *resource, int volume, const char *key,
			     const char *value);

/* Set the size of VOLUME's DRBD device to BYTES, a multiple of 512. */
void drbd_volumes_set_size(GString *text, const char *resource, int volume, uint64_t bytes);

/* Delete VOLUME, which is not 0. */
void drbd_volumes_remove(GString *text, const char *resource, int volume);
