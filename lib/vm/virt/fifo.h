/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs a blocking libvirt call in a thread, with a FIFO for its data. For save.c and restore.c. */
#pragma once

#include <pthread.h>
#include <stdbool.h>

#include "lib/vm/virt/virt_priv.h"

#define FIFO_PATH_SIZE 128

struct virt_fifo {
	virDomainPtr dom; /* save */
	char *dxml; /* save: replaces the XML in the image; may be NULL */
	virConnectPtr conn; /* restore */
	struct ferry_deadline deadline;
	char path[FIFO_PATH_SIZE]; /* of the FIFO, "" if there is none */
	int guard_fd; /* pipe to the guard: a byte dismisses it, EOF triggers it */
	pid_t guard;
	bool (*is_stored)(void *arg); /* see fifo_guard_latch() */
	void *arg;
	int done_fd; /* readable once the call has returned */
	int (*call)(struct virt_fifo *fifo);
	pthread_t thread;
	bool started, joined; /* state of the thread */
	int result;
	struct ferry_error error;
};

/*
 * Create a root-only FIFO and fork a guard process. If we die, libvirt could block forever opening
 * the FIFO, with the domain locked; the guard unblocks it. Call fifo_clear() also on error.
 */
int fifo_init(struct virt_fifo *fifo, struct ferry_deadline deadline, struct ferry_error *err);

/*
 * Replace the guard by one that keeps LATCH_FD (see save.h) open. If this process dies, that guard
 * drains the latch, provided that FIFO->is_stored() is true.
 */
int fifo_guard_latch(struct virt_fifo *fifo, int latch_fd, struct ferry_error *err);

/* Create a FIFO with a new name, in the directory that fifo_init() has prepared. */
int fifo_create(char ret_path[FIFO_PATH_SIZE], struct ferry_error *err);

/* Replace the FIFO with a directory, so that opening the path for writing fails immediately. */
void fifo_block(struct virt_fifo *fifo);

/* Run CALL in a new thread. It returns a negative value on a libvirt error. */
int fifo_begin(struct virt_fifo *fifo, int (*call)(struct virt_fifo *fifo),
	       struct ferry_error *err);

/* Enlarge the pipe buffer, if permitted, so that neither end waits for the other's time slice. */
void fifo_enlarge(int fd);

/*
 * Poll FD for EVENTS. Returns 1 if it is ready, 0 if the libvirt call has returned, -ETIMEDOUT or
 * another -errno. Sleeps briefly before returning 1 to batch the data; otherwise every page would
 * cost two context switches.
 */
int fifo_wait(const struct virt_fifo *fifo, int fd, short events);

/* Wait for the call to return. 0, or -errno with libvirt's message. */
int fifo_join(struct virt_fifo *fifo, struct ferry_error *err);

/* Dismiss the guard and remove the FIFO. */
void fifo_clear(struct virt_fifo *fifo);
