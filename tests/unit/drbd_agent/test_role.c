/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A promotion that begins before DRBD 9.3 has noticed the loss of the Primary. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/drbd/drbd.h"
#include "lib/drbd_agent/actions.h"
#include "lib/drbd_agent/handoff_file.h"
#include "lib/drbd_agent/takeover_lock.h"
#include "lib/util/run.h"
#include "tests/unit/wrap.h"

#define NODE1 "name:r0 peer-node-id:0 conn-name:node1 "
#define NODE2 "name:r0 peer-node-id:1 conn-name:node2 "

static const char *const events[] = {
	"exists resource name:r0 role:Secondary suspended:no",
	"exists connection " NODE1 "connection:Connected role:Primary",
	"exists connection " NODE2 "connection:Connected role:Secondary",
	"exists device name:r0 volume:0 minor:1 disk:UpToDate",
	"exists peer-device " NODE1 "volume:0 replication:Established peer-disk:UpToDate",
	"exists peer-device " NODE2 "volume:0 replication:Established peer-disk:Outdated",
	/* These three lines are one change. */
	"change connection " NODE1 "connection:NetworkFailure role:Unknown",
	"change device name:r0 volume:0 minor:1 disk:Consistent",
	"change peer-device " NODE1 "volume:0 replication:Off peer-disk:DUnknown",
	"change device name:r0 volume:0 minor:1 disk:UpToDate",
	"change resource name:r0 role:Primary",
};

/* The kernel's state, as the number of events that have happened. */
static enum { CONNECTED = 6, PRIMARY_LOST = 9, RECONNECTED, PROMOTED } kernel = CONNECTED;

struct run_stream {
	size_t next, initial;
};

WRAP(int, run_stream_open, const char *const argv[], struct run_stream **ret_stream,
     struct ferry_error *err)
{
	*ret_stream = g_new0(struct run_stream, 1);
	(*ret_stream)->initial = kernel;
	return 0;
}

WRAP(int, run_stream_line, struct run_stream *stream, struct ferry_deadline deadline,
     const char **ret_line, size_t *ret_len)
{
	if (stream->next == stream->initial) {
		*ret_line = "exists -";
		stream->initial = SIZE_MAX;
		kernel = MAX(kernel, PRIMARY_LOST);
	} else if (stream->next < kernel) {
		*ret_line = events[stream->next++];
	} else {
		return -ETIMEDOUT;
	}
	*ret_len = strlen(*ret_line);
	return 1;
}

WRAP(void, run_stream_close, struct run_stream *stream)
{
	g_free(stream);
}

WRAP(int, drbd_get_state, const char *resource, struct ferry_deadline deadline,
     struct drbd_state *ret_state, struct ferry_error *err)
{
	return drbd_wait(resource, NULL, NULL, deadline, ret_state, err);
}

/* The resync with node2 has stalled, so only this makes the disk UpToDate. */
WRAP(int, drbd_restart_connection, const char *resource, const struct drbd_peer *peer,
     struct ferry_deadline deadline, struct ferry_error *err)
{
	assert_string_equal(peer->name, "node2");
	kernel = RECONNECTED;
	return 0;
}

WRAP(int, drbd_primary, const struct drbd_state *state, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	if (kernel != RECONNECTED)
		return error_fail(err, EIO, "Need access to UpToDate data");
	kernel = PROMOTED;
	return 0;
}

WRAP(int, drbd_secondary, const struct drbd_state *state, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	kernel = RECONNECTED;
	return 0;
}

static const char *generations = "EE08:0:0:0";

WRAP(int, run_checked, const char *const argv[], struct ferry_deadline deadline, char **ret_out,
     struct ferry_error *err)
{
	assert_string_equal(argv[1], "get-gi");
	*ret_out = g_strdup(generations);
	return 0;
}

WRAP(int, drbd_module_major, void)
{
	return 9;
}

WRAP(int, takeover_exclude, const char *resource, struct ferry_deadline deadline)
{
	return -ENOENT;
}

WRAP(void, takeover_cancel, const char *resource)
{
}

WRAP(int, handoff_file_lock, const char *resource, struct ferry_deadline deadline)
{
	return -ENOENT;
}

WRAP(void, handoff_file_end, enum handoff_object object, const char *resource)
{
}

static void test_primary_lost_during_promotion(void **state)
{
	const struct drbd_agent_opts opts = { .resource = "r0", .deadline = deadline_in(90000) };
	struct ferry_error err = FERRY_ERROR_INIT;

	if (drbd_agent_promote(&opts, &err) < 0)
		fail_msg("%s", err.text);
	assert_int_equal(kernel, PROMOTED);
}

static void test_no_promotion_in_a_shared_generation(void **state)
{
	const struct drbd_agent_opts opts = { .resource = "r0", .deadline = deadline_in(90000) };

	generations = "EE08:EE09:0:0";
	kernel = RECONNECTED;
	assert_int_equal(drbd_agent_promote(&opts, NULL), -EISCONN);
	assert_int_equal(kernel, RECONNECTED);
	/* An earlier attempt was killed before it could check. */
	kernel = PROMOTED;
	assert_int_equal(drbd_agent_promote(&opts, NULL), -EISCONN);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_primary_lost_during_promotion),
		cmocka_unit_test(test_no_promotion_in_a_shared_generation),
	};

	return cmocka_run_group_tests_name("role", tests, NULL, NULL);
}
