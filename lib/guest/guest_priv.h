/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Internals of guest.h, shared by the files of lib/action. */
#pragma once

#include "lib/guest/guest.h"
#include "lib/owner/record.h"

/* Read the stamp of w->resource, to judge META by. *ret_there: false if no stamp was ever written.
 * Foreign data in its place is an error. */
int guest_read_owner(const struct guest_ctx *ctx, const struct run_meta *meta, bool *ret_there,
		     struct owner_record *ret_owner, struct ferry_error *err);
/* Write the stamp, on DRBD or shared storage. -ESTALE (shared storage only): another node has
 * claimed the guest's next run. */
int guest_write_owner(const struct guest_ctx *ctx, struct owner_record *owner,
		      struct ferry_error *err);

/* The claim is on the stamp: resume the guest unless its user had paused it, then set its mark to
 * "running". */
int guest_resume_claimed(struct virt_dom *dom, const struct virt_info *info, uint64_t epoch,
			 const char *nonce, struct ferry_error *err);
/* Begin a new run, with an epoch after DISK_EPOCH and the copy's own, by the whole claim that
 * guest.h describes. */
int guest_claim_and_resume(struct virt_dom *dom, const struct virt_info *info,
			   const struct guest_ctx *ctx, uint64_t disk_epoch,
			   struct ferry_error *err);
/* An earlier call's claim is already on the stamp OWNER, so this copy is the original: claim a new
 * run for it. */
int guest_claim_again(struct virt_dom *dom, const struct virt_info *info,
		      const struct guest_ctx *ctx, const struct owner_record *owner,
		      struct ferry_error *err);
/*
 * A mark that says "running" is valid only on the node that wrote the stamp: a plain `virsh
 * migrate` takes mark and nonce along, and if its last reply is lost both copies have them. Such a
 * copy is paused and loses the nonce, so that no later hold or restore makes it the heir.
 */
int guest_check_owner_node(struct virt_dom *dom, const struct virt_info *info,
			   const struct guest_ctx *ctx, const struct owner_record *owner,
			   struct ferry_error *err);

/* Recreate an ended guest as a paused reservation: from its definition, or from XML if it is
 * transient. */
int guest_recreate_paused(struct virt_conn *conn, const struct virt_info *info, const char *xml,
			  struct virt_dom **ret_dom, struct ferry_error *err);
