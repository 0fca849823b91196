/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Watching and terminating processes. PIDs are reused, so a process is identified by its PID and
 * start time, or by a pidfd. Sources: proc(5), pidfd_open(2).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/types.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/util/ids.h"

/* Returns a pidfd, which becomes readable when the process exits, or -errno. */
int proc_open(pid_t pid);

/* Send SIGNUM. Returns 0, -ESRCH if the process has been reaped, or another -errno. */
int proc_signal(int pidfd, int signum);

/* Wait for CHILD to exit, and get its wait status. After -ETIMEDOUT it is still running. */
int proc_reap(pid_t child, int pidfd, struct ferry_deadline deadline, int *ret_status);

/* Kill CHILD or its process GROUP, and reap it unless it is in uninterruptible sleep. */
void proc_kill(pid_t child, int pidfd, bool group);

/*
 * Get the start time, in clock ticks since boot, and optionally the state letter. Returns -ESRCH
 * if there is no such process. A zombie with remaining threads is reported as 'D': a thread that
 * is blocked on frozen I/O outlives its leader, and its write may still reach the disk.
 */
int proc_start_time(pid_t pid, uint64_t *ret_ticks, char *ret_state);

/* False only if the process is known to have exited. START is from proc_start_time(). */
bool proc_alive(pid_t pid, uint64_t start);

/*
 * Whether the process is seen to have FILE open. A block device is identified by st_rdev, whichever
 * of its device nodes was opened; any other file by st_dev and st_ino.
 */
bool proc_has_open(pid_t pid, const struct stat *file);

/* Wait for the process to exit. Returns 0, -ETIMEDOUT or another -errno. */
int proc_wait_gone(pid_t pid, uint64_t start, struct ferry_deadline deadline,
		   struct ferry_error *err);

/* Send SIGNUM (0 for none) and wait as proc_wait_gone() does. Returns 0 if PID is not found. */
int proc_signal_and_wait(pid_t pid, int signum, struct ferry_deadline deadline,
			 struct ferry_error *err);

/* Send SIGTERM, then SIGKILL, and wait for the exit. Returns as proc_wait_gone() does. */
int proc_terminate(pid_t pid, struct ferry_deadline deadline, struct ferry_error *err);

/*
 * Raise or reset the scheduling priority of the calling thread, and of the threads and processes
 * that it starts from now on. Use it for short work during a guest's downtime, and while waiting
 * for such work. Does nothing without CAP_SYS_NICE.
 */
void proc_set_urgent(bool urgent);

/* The decimal number after the first KEY in TEXT, which may be NULL; 0 if there is none. */
uint64_t proc_parse_field(const char *text, const char *key);

/* The bytes in the line "KEY N kB" of /proc/meminfo or a process's status file; 0 if unknown. */
uint64_t proc_read_size(const char *path, const char *key);

/* The UUID that the kernel chose at this boot. Returns 0 or -errno. */
int proc_boot_id(char ret_id[UUID_SIZE]);
