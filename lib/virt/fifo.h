/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A libvirt call in a thread of its own, with a FIFO beside it: what virt_save.c and virt_restore.c
 * share; nobody else includes it. */
#pragma once

#include <pthread.h>
#include <stdbool.h>

#include "lib/virt/virt_priv.h"

struct virt_fifo {
	const struct virt_api *api;
	virDomainPtr dom; /* save */
	virConnectPtr conn; /* restore */
	struct ferry_deadline deadline;
	char path[128]; /* of the FIFO, "" if there is none */
	int guard_fd; /* the guard waits while this is open and nothing was written to it */
	pid_t guard;
	int done_fd; /* readable once the call has returned */
	pthread_t thread;
	bool begun, over; /* begun: the thread was started; over: fifo_join() has joined it */
	int result;
	struct ferry_error error;
};

/*
 * Create a FIFO for root alone, and its guard: a process that acts only if this one dies. libvirt
 * might then wait for ever at the FIFO for a reader or a writer, holding the domain; the guard
 * releases it.
 */
int fifo_init(struct virt_fifo *f, struct ferry_deadline deadline, struct ferry_error *err);
/* Create another FIFO beside it, at RET_TMP (of the size of f->path). */
int fifo_create_sibling(const struct virt_fifo *f, char *ret_tmp, struct ferry_error *err);
/* Put a directory in the FIFO's place: opening the path for writing then fails at once. */
void fifo_block(struct virt_fifo *f);
/* Start a thread that runs CALL(f), which returns libvirt's int. */
int fifo_begin(struct virt_fifo *f, int (*call)(struct virt_fifo *f), struct ferry_error *err);
/* Enlarge the FIFO's buffer, so that neither end has to wait until the other is scheduled. If that
 * is not allowed, the FIFO stays as it is. */
void fifo_enlarge(int fd);
/* Wait until FD is ready for EVENTS (poll(2)): 1; 0 if the call has returned instead; -ETIMEDOUT,
 * -errno. Once FD is ready this waits a moment longer, so that data gathers: page by page, each
 * transfer would cost two context switches. */
int fifo_wait(const struct virt_fifo *f, int fd, short events);
/* Wait for the call to return. 0, or -errno with libvirt's message. */
int fifo_join(struct virt_fifo *f, struct ferry_error *err);
void fifo_clear(struct virt_fifo *f);
