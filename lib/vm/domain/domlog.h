/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * libvirt's log of a QEMU domain, /var/log/libvirt/qemu/NAME.log, as evidence of how a migration
 * ended. It also contains QEMU's own output, and may be rotated, by renaming or by truncation.
 *
 * libvirt (qemu_migration.c, 9.0 to 11.3) writes ": initiating migration" before the first byte is
 * sent, and ": shutting down, reason=migrated" exactly when its migrate call succeeds, before it
 * kills the source QEMU; from then on it never resumes that QEMU. After a failed migration libvirt
 * resumes QEMU and writes nothing; if that QEMU exits later, the log gives another reason, or
 * another migration. Recorded fixtures: tests/fixtures/libvirt.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A log is identified by the checksum of this many bytes before a position. */
#define DOMLOG_TAIL 512

/*
 * The end of a log at some moment. Size 0 means that the log was empty or missing; such a position
 * cannot be used to prove a migration.
 */
struct domlog_position {
	uint64_t size;
	uint64_t sum; /* 63 bits, which JSON can hold */
};

/* Offset of the first byte that domlog_position() needs of a log of SIZE bytes. */
uint64_t domlog_tail_offset(uint64_t size);

/* The position SIZE in a log. TEXT is the part from domlog_tail_offset(SIZE) to SIZE. */
struct domlog_position domlog_position(const char *text, uint64_t size);

/*
 * Whether exactly one migration started after SINCE, and libvirt stopped QEMU because it succeeded.
 * TEXT is the log from domlog_tail_offset(SINCE->size) to its end. Returns false when in doubt: the
 * log was rotated, or shows further migrations or a later start.
 */
bool domlog_migrated(const struct domlog_position *since, const char *text, size_t len);

/*
 * Whether the domain may have been started after SINCE. A start that has failed does not count.
 * TEXT is as above. Returns true if the log was rotated.
 */
bool domlog_started(const struct domlog_position *since, const char *text, size_t len);

/*
 * Whether the domain may have migrated away after SINCE, and has not been started here again. TEXT
 * is as above. Returns true if the log was rotated.
 */
bool domlog_may_have_left(const struct domlog_position *since, const char *text, size_t len);
