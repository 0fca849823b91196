/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Streams a guest's memory out of libvirt and back, through a FIFO in a directory for root alone,
 * while another thread is in libvirt's call. What is read is libvirt's save image as
 * virDomainRestoreFlags wants it, from the first byte to the last.
 *
 * libvirt writes the image's header (92 bytes) with an unfinished magic, the domain's XML and
 * QEMU's stream; then it opens the path once more and writes the header with the finished magic,
 * and after that it ends the domain. So the first FIFO is for the stream. As soon as data flows, a
 * second FIFO takes its place at the path, already full: libvirt blocks in that last write.
 * virt_save_end() either lets it write, because all of the stream is safe, or removes the FIFO, and
 * then the guest is still there. Source: libvirt 9.0, src/qemu/qemu_saveimage.c
 * (qemuSaveImageCreate, struct _virQEMUSaveHeader).
 */
#pragma once

#include <sys/types.h>

#include "lib/virt/virt.h"

struct virt_save;
struct virt_restore;

/* Begin to save DOM, and pause it if it runs. After a restore it will be paused. */
int virt_save_begin(struct virt_dom *dom, struct ferry_deadline deadline, struct virt_save **ret_s,
		    struct ferry_error *err);
/* The next bytes, at least one; 0 at the end of the image; -errno. ARG is the struct virt_save. */
ssize_t virt_save_read(void *arg, void *buf, size_t len, struct ferry_error *err);
/* Everything was read, to the end, and would survive a crash of this node: let libvirt end the
 * guest, while the caller goes on. virt_save_end() must follow, with SAFE true, and waits for that.
 */
int virt_save_release(struct virt_save *s, struct ferry_error *err);
/*
 * Finish the save. SAFE: everything was read, to the end, and would survive a crash of this node.
 * 0: libvirt says that the save is complete, and the domain is gone. On an error (-ECANCELED, ERR
 * untouched, if not SAFE) the domain is still there, paused, or running again if it ran before:
 * look. The exception is -ENODATA: libvirt had finished the save and ended the guest, although the
 * image was not kept; only possible if not even its first byte was read. Frees S in any case;
 * accepts NULL.
 */
int virt_save_end(struct virt_save *s, bool safe, struct ferry_error *err);

/* Begin to restore: the domain will be created, paused, from what is written. */
int virt_restore_begin(struct virt_conn *conn, struct ferry_deadline deadline,
		       struct virt_restore **ret_r, struct ferry_error *err);
/* Write LEN bytes of the image. 0 or -errno; virt_restore_end() gives libvirt's own error. ARG is
 * the struct virt_restore. */
int virt_restore_write(void *arg, const void *buf, size_t len);
/* WHOLE: all of the image was written. If not, libvirt gets a truncated image and creates nothing.
 * 0: the domain is here, paused. Frees R in any case; accepts NULL. */
int virt_restore_end(struct virt_restore *r, bool whole, struct ferry_error *err);
