/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A three-stage thread pipeline over a ring of chunk buffers. */
#include "lib/checkpoint/pipeline.h"

#include <errno.h>
#include <glib.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/checkpoint/store_io.h"
#include "lib/util/ocf.h"

#define SPARE_SLOTS 4 /* for filling and draining while all workers are busy */
#define MAX_SLOTS (PIPELINE_MAX_WORKERS + SPARE_SLOTS)

struct worker {
	struct pipeline_state *state;
	struct chunk_codec *codec;
};

struct pipeline_state {
	const struct pipeline *pipeline;
	pthread_mutex_t lock;
	pthread_cond_t slot_free, slot_filled, slot_done;
	struct pipeline_slot slot[MAX_SLOTS];
	bool done[MAX_SLOTS]; /* work() has finished */
	unsigned int nslots;
	/* Chunk counters: filled >= taken >= drained. Chunk i is in slot i % nslots. */
	uint64_t filled, taken, drained;
	bool eof; /* fill() has returned 0 */
	int result; /* the first failure, which stops all threads */
	struct ferry_error err;
	struct worker worker[PIPELINE_MAX_WORKERS];
	pthread_t thread[1 + PIPELINE_MAX_WORKERS];
	unsigned int nthreads, workers;
};

static void wake_all(struct pipeline_state *state)
{
	pthread_cond_broadcast(&state->slot_free);
	pthread_cond_broadcast(&state->slot_filled);
	pthread_cond_broadcast(&state->slot_done);
}

static void fail_locked(struct pipeline_state *state, int r, const struct ferry_error *err)
{
	if (state->result == 0) {
		state->result = r;
		state->err = *err;
	}
	wake_all(state);
}

static void *reader_thread(void *arg)
{
	struct pipeline_state *state = arg;

	pthread_mutex_lock(&state->lock);
	for (;;) {
		struct ferry_error err = FERRY_ERROR_INIT;
		unsigned int i;
		int r;

		while (state->result == 0 && state->filled - state->drained == state->nslots)
			pthread_cond_wait(&state->slot_free, &state->lock);
		if (state->result != 0)
			break;
		i = (unsigned int)(state->filled % state->nslots);
		state->slot[i].index = (size_t)state->filled;
		pthread_mutex_unlock(&state->lock);
		r = state->pipeline->fill(state->pipeline->arg, &state->slot[i], &err);
		pthread_mutex_lock(&state->lock);
		if (r < 0) {
			fail_locked(state, r, &err);
			break;
		}
		if (r == 0) {
			state->eof = true;
			wake_all(state);
			break;
		}
		state->done[i] = false;
		state->filled++;
		pthread_cond_signal(&state->slot_filled);
	}
	pthread_mutex_unlock(&state->lock);
	return NULL;
}

static void *worker_thread(void *arg)
{
	struct worker *worker = arg;
	struct pipeline_state *state = worker->state;

	pthread_mutex_lock(&state->lock);
	for (;;) {
		struct ferry_error err = FERRY_ERROR_INIT;
		unsigned int i;
		int r;

		while (state->result == 0 && state->taken == state->filled && !state->eof)
			pthread_cond_wait(&state->slot_filled, &state->lock);
		if (state->result != 0 || state->taken == state->filled)
			break;
		i = (unsigned int)(state->taken++ % state->nslots);
		pthread_mutex_unlock(&state->lock);
		r = state->pipeline->work(state->pipeline->arg, worker->codec, &state->slot[i],
					  &err);
		pthread_mutex_lock(&state->lock);
		if (r < 0) {
			fail_locked(state, r, &err);
			break;
		}
		state->done[i] = true;
		pthread_cond_signal(&state->slot_done);
	}
	pthread_mutex_unlock(&state->lock);
	return NULL;
}

static void drain_all(struct pipeline_state *state)
{
	pthread_mutex_lock(&state->lock);
	for (;;) {
		struct ferry_error err = FERRY_ERROR_INIT;
		unsigned int i = (unsigned int)(state->drained % state->nslots);
		int r;

		/* Wait until a worker has finished the next chunk, or there are no more chunks. */
		while (state->result == 0 && !(state->drained < state->filled && state->done[i]) &&
		       !(state->eof && state->drained == state->filled))
			pthread_cond_wait(&state->slot_done, &state->lock);
		if (state->result != 0 || state->drained == state->filled)
			break;
		pthread_mutex_unlock(&state->lock);
		r = state->pipeline->drain(state->pipeline->arg, &state->slot[i], &err);
		pthread_mutex_lock(&state->lock);
		if (r < 0) {
			fail_locked(state, r, &err);
			break;
		}
		state->drained++;
		pthread_cond_signal(&state->slot_free);
	}
	pthread_mutex_unlock(&state->lock);
}

static int alloc_buffers(struct pipeline_state *state, struct ferry_error *err)
{
	long cpus = state->pipeline->workers ? (long)state->pipeline->workers
					     : sysconf(_SC_NPROCESSORS_ONLN);

	state->workers = (unsigned int)CLAMP(cpus, 1, PIPELINE_MAX_WORKERS);
	state->nslots = state->workers + SPARE_SLOTS;
	for (unsigned int i = 0; i < state->nslots; i++) {
		state->slot[i].in = store_io_alloc(CHUNK_BYTES);
		state->slot[i].out = store_io_alloc(CHUNK_BYTES);
		if (!state->slot[i].in || !state->slot[i].out)
			return error_fail(err, ENOMEM, "out of memory for chunk buffers");
	}
	for (unsigned int i = 0; i < state->workers; i++) {
		state->worker[i] = (struct worker){ state, chunk_codec_new(state->pipeline->mac) };
		if (!state->worker[i].codec)
			return error_fail(err, ENOMEM, "out of memory for compression");
	}
	return 0;
}

/*
 * The reader and one worker suffice; fewer workers are only slower. The threads block all signals,
 * leaving them to the caller.
 */
static int start_threads(struct pipeline_state *state, struct ferry_error *err)
{
	sigset_t all, old_mask;
	int r;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &old_mask);
	r = pthread_create(&state->thread[0], NULL, reader_thread, state);
	if (r == 0)
		state->nthreads = 1;
	for (unsigned int i = 0; r == 0 && i < state->workers; i++) {
		r = pthread_create(&state->thread[state->nthreads], NULL, worker_thread,
				   &state->worker[i]);
		if (r == 0)
			state->nthreads++;
	}
	pthread_sigmask(SIG_SETMASK, &old_mask, NULL);
	if (state->nthreads >= 2)
		return 0;
	return error_errno(err, r, "cannot create thread");
}

int pipeline_run(const struct pipeline *pipeline, struct ferry_error *err)
{
	struct pipeline_state *state = g_new0(struct pipeline_state, 1);
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r;

	state->pipeline = pipeline;
	pthread_mutex_init(&state->lock, NULL);
	pthread_cond_init(&state->slot_free, NULL);
	pthread_cond_init(&state->slot_filled, NULL);
	pthread_cond_init(&state->slot_done, NULL);
	r = alloc_buffers(state, &cause);
	if (r == 0)
		r = start_threads(state, &cause);
	if (r == 0) {
		drain_all(state);
	} else {
		pthread_mutex_lock(&state->lock);
		fail_locked(state, r, &cause);
		pthread_mutex_unlock(&state->lock);
	}
	for (unsigned int i = 0; i < state->nthreads; i++)
		pthread_join(state->thread[i], NULL);
	r = state->result;
	if (r < 0)
		error_set(err, state->err.code ? state->err.code : OCF_ERR_GENERIC, -r, "%s",
			  state->err.text);
	for (unsigned int i = 0; i < MAX_SLOTS; i++) {
		free(state->slot[i].in);
		free(state->slot[i].out);
	}
	for (unsigned int i = 0; i < PIPELINE_MAX_WORKERS; i++)
		chunk_codec_free(state->worker[i].codec);
	pthread_cond_destroy(&state->slot_free);
	pthread_cond_destroy(&state->slot_filled);
	pthread_cond_destroy(&state->slot_done);
	pthread_mutex_destroy(&state->lock);
	g_free(state);
	return r;
}
