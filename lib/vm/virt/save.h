/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Streams a save image out of libvirt and back in through a root-only FIFO, while another thread
 * runs the libvirt call. The stream is a complete image, as virDomainRestoreFlags() expects it.
 *
 * libvirt writes a header with a "partial" magic, the domain XML and QEMU's stream. It then reopens
 * the path, rewrites the header with the final magic, and destroys the domain. As soon as data
 * arrives, we replace the FIFO with a second, full one, the latch, so that this last write blocks.
 * virt_save_end() drains the latch once the image is durable, or removes it, in which case the
 * domain survives. Source: qemuSaveImageCreate() in libvirt 9.0.
 *
 * If the hypervisor's driver rewrites no header, there is no latch: the domain is destroyed as soon
 * as the end of the image is in the FIFO. It survives an abort until then.
 */
#pragma once

#include <sys/types.h>

#include "lib/vm/virt/virt.h"

struct virt_save;
struct virt_restore;

/* Start saving DOM, which must be running unless the hypervisor has HYPERVISOR_HOLD. */
int virt_save_begin(struct virt_dom *dom, struct ferry_deadline deadline,
		    struct virt_save **ret_save, struct ferry_error *err);

/* Returns the number of bytes read, 0 after a whole image, or -errno. ARG is the virt_save. */
ssize_t virt_save_read(void *arg, void *buf, size_t len, struct ferry_error *err);

/*
 * Arrange that, if this process dies, a child calls IS_STORED and lets libvirt destroy the domain
 * if the result is true. Call this after the entire image has been read.
 */
int virt_save_guard(struct virt_save *save, bool (*is_stored)(void *arg), void *arg,
		    struct ferry_error *err);

/*
 * Allow libvirt to destroy the domain, without waiting. The entire image must have been read and be
 * crash-safe. Follow with virt_save_end(), with DURABLE true.
 */
int virt_save_release(struct virt_save *save, struct ferry_error *err);

/*
 * Finish the save and free SAVE. DURABLE: the entire image was read and is crash-safe; otherwise
 * the save is aborted with -ECANCELED and ERR is not set.
 *
 * On success the domain is destroyed. On error it still exists, paused or, if it ran before,
 * possibly running. The exception is -ENODATA: libvirt destroyed it although the image was not
 * stored. With a latch, that is only possible if nothing was read at all.
 */
int virt_save_end(struct virt_save *save, bool durable, struct ferry_error *err);

/* Start restoring a domain, paused, from the data passed to virt_restore_write(). */
int virt_restore_begin(struct virt_conn *conn, struct ferry_deadline deadline,
		       struct virt_restore **ret_restore, struct ferry_error *err);

/*
 * Write LEN bytes of the image. 0 or -errno; virt_restore_end() gives libvirt's own error. ARG is
 * the struct virt_restore.
 */
int virt_restore_write(void *arg, const void *buf, size_t len);

/*
 * Finish the restore and free RESTORE. Unless COMPLETE, libvirt sees a truncated image and creates
 * no domain. On success the domain is paused.
 */
int virt_restore_end(struct virt_restore *restore, bool complete, struct ferry_error *err);

/*
 * Save the domain to the file PATH, and destroy it. After an error it normally still exists, but
 * libvirtd may also have died after the save.
 */
int virt_save_file(struct virt_dom *dom, const char *path, struct ferry_error *err);

/*
 * Restore a domain from the file PATH, paused. XML, unless NULL, replaces the XML in the image, and
 * may give the disks other sources.
 */
int virt_restore_file(struct virt_conn *conn, const char *path, const char *xml,
		      struct ferry_error *err);
