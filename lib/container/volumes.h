/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether a saved container's files have changed while the cluster was not watching: the resource
 * was deleted and added again, or Pacemaker was stopped. A probe follows either, so an ordinary
 * move need not look at any file. The resource may also have run under another name.
 */
#pragma once

#include "lib/container/container.h"

/* Record the time of a probe, for volumes_check_unchanged(). */
void volumes_note_probe(const struct container *ct);

/* Set CT->state.format.other_epochs from the CIB, before a dump. */
void volumes_note_names(struct container *ct);

/* Set FORMAT->written_ms, once the dumped container's writes are flushed. Hangs if a share does. */
void volumes_note_time(struct dump_format *format);

/*
 * -EAGAIN if the volumes in CT->state.format have changed since the dump, or cannot be searched.
 * They are searched only if this node was probed after MADE_MS, by the wall clock, or if the
 * resource has run under another name. The change may be harmless, so the administrator decides.
 */
int volumes_check_unchanged(struct container *ct, int64_t made_ms, struct ferry_error *err);
