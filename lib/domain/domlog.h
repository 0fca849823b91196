/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * libvirt's log of a QEMU domain, /var/log/libvirt/qemu/NAME.log, as evidence of how a migration
 * ended. It also contains QEMU's own output, and may be rotated, by renaming or by truncation.
 *
 * libvirt (qemu_migration.c, 9.0 to 11.3) writes ": initiating migration" before the first byte is
 * sent, and ": shutting down, reason=migrated" exactly when its migrate call succeeds, before it
 * ends QEMU here; from then on libvirt never resumes that QEMU. After a failed migration libvirt
 * resumes QEMU and writes nothing; if that QEMU ends later, the log gives another reason, or
 * another migration. Recorded fixtures: tests/fixtures/libvirt.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define DOMLOG_TAIL 512 /* bytes before a place whose checksum identifies the log */

/* Where a log ended at some moment. SIZE 0: the log was empty or missing, so it cannot be
 * recognised later. */
struct domlog_position {
	uint64_t size;
	uint64_t sum; /* 63 bits, which JSON can hold */
};

/* Offset of the first byte that domlog_position() needs of a log of SIZE bytes. */
uint64_t domlog_tail_offset(uint64_t size);
/* TEXT: the log from domlog_tail_offset(SIZE) to SIZE. */
struct domlog_position domlog_position(const char *text, uint64_t size);

/* Whether libvirt ended QEMU because the guest had migrated, by the only migration begun after
 * SINCE. TEXT: LEN bytes, the log from domlog_tail_offset(SINCE->size) to its end. False whenever
 * there is doubt: another log, other migrations, a later start. */
bool domlog_migrated(const struct domlog_position *since, const char *text, size_t len);
