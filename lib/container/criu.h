/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * CRIU, which the runtimes run. It works in a directory of the runtime's choice, and writes
 * dump.log and restore.log there. Source: criu(8).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"

#define CRIU_DUMP_LOG "dump.log"
#define CRIU_RESTORE_LOG "restore.log"

/* The directory with the wrappers of CRIU and podman's network helper (agents/host/runtime) */
#define RUNTIME_WRAPPERS FERRY_PKGLIBEXECDIR "/runtime"

/*
 * Returns "PATH=..." for a runtime that dumps or restores. Without TCP_ESTABLISHED, it selects the
 * wrapper that makes CRIU close TCP connections.
 */
const char *criu_path_variable(bool tcp_established);

/* Remove the mounts that a CRIU or a runtime has left in DIR when it was killed. */
void criu_unmount(const char *dir);

/*
 * Let any runtime or CRIU that works in DIR go on until GRACE. Then kill it, with what it has
 * restored so far, wait until DEADLINE, and call criu_unmount().
 */
int criu_terminate(const char *dir, struct ferry_deadline grace, struct ferry_deadline deadline,
		   struct ferry_error *err);

/* If DIR/LOG has an error, make it ERR's text: the runtimes only say that CRIU has failed. */
void criu_explain(const char *dir, const char *log, struct ferry_error *err);

enum criu_progress { CRIU_NOT_STARTED, CRIU_NOT_RESUMED, CRIU_MAY_HAVE_RESUMED };

/* How far a failed restore in DIR ("" if there is none) has got, according to its log. */
enum criu_progress criu_restore_progress(const char *dir);

/* Estimate the bytes in a dump of PID and its descendants. */
uint64_t criu_estimate_size(pid_t pid);

/* Whether the log in DIR proves that a dump is complete, and has ended the processes. */
bool criu_has_dumped(const char *dir);

/* Whether the log in DIR shows that a restore has resumed all processes. */
bool criu_has_restored(const char *dir);

/*
 * Returns -ENOPKG unless AppArmor has loaded each profile in a process's LABEL, which may be "".
 * A restore would hang.
 */
int criu_check_profile(const char *label, struct ferry_error *err);
