/* SPDX-License-Identifier: GPL-2.0-or-later */
/* peer_query() against a mock libvirt that answers, refuses or hangs. */
#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/util/ocf.h"
#include "lib/vm/resource/peer.h"

static enum { ANSWERS, NO_DOMAIN, REFUSES, HANGS } peer_mode;

int virt_open(const char *uri, struct virt_conn **ret_conn, struct ferry_error *err)
{
	assert_string_equal(uri, "qemu+tcp://node2/system");
	if (peer_mode == HANGS)
		pause();
	if (peer_mode == REFUSES)
		return error_set(err, OCF_ERR_GENERIC, ECONNREFUSED, "mock: refused");
	*ret_conn = (struct virt_conn *)&peer_mode;
	return 0;
}

int virt_lookup(struct virt_conn *conn, const char *name, struct virt_dom **ret_dom,
		struct ferry_error *err)
{
	(void)err;
	assert_ptr_equal(conn, &peer_mode);
	assert_string_equal(name, "vm1");
	*ret_dom = peer_mode == NO_DOMAIN ? NULL : (struct virt_dom *)&peer_mode;
	return 0;
}

int virt_lookup_active(struct virt_conn *conn, const char *uuid, const char *config,
		       struct virt_dom **ret_dom, struct ferry_error *err)
{
	(void)conn;
	(void)uuid;
	(void)config;
	(void)err;
	*ret_dom = NULL;
	return 0;
}

int virt_get_info(struct virt_dom *dom, struct virt_info *ret_info, struct ferry_error *err)
{
	(void)dom;
	(void)err;
	*ret_info = (struct virt_info){ .state = VIRT_PAUSED_USER,
					.meta.state = RUN_META_HELD,
					.meta.epoch = 7 };
	return 0;
}

void virt_dom_free(struct virt_dom *dom)
{
	(void)dom;
}

void virt_close(struct virt_conn *conn)
{
	(void)conn;
}

/* Simulated by raising the timeout signal at once. */
static bool directory_hangs;

void remote_checkpoint_scan(struct virt_conn *conn, const struct vm_opts *opts, const char *node,
			    const char *domain, struct remote_checkpoint *remote)
{
	(void)opts;
	assert_ptr_equal(conn, &peer_mode);
	assert_string_equal(domain, "vm1");
	remote->found = true;
	snprintf(remote->node, sizeof remote->node, "%s", node);
	if (directory_hangs)
		raise(SIGALRM);
}

static int query(int64_t timeout_ms, struct virt_info *ret_info, struct ferry_error *err)
{
	static const struct vm_opts opts = { .transport = "tcp", .hypervisor = "qemu:///system" };

	return peer_query(&opts, "node2", "vm1", deadline_in(timeout_ms), ret_info, NULL, err);
}

static void test_query(void **state)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct virt_info info;

	(void)state;
	peer_mode = ANSWERS;
	assert_int_equal(query(60000, &info, &err), 0);
	assert_int_equal(info.state, VIRT_PAUSED_USER);
	assert_int_equal(info.meta.state, RUN_META_HELD);
	assert_int_equal(info.meta.epoch, 7);
	peer_mode = NO_DOMAIN;
	assert_int_equal(query(60000, &info, &err), 0);
	assert_int_equal(info.state, VIRT_OFF);
	info.state = VIRT_CRASHED;
	peer_mode = REFUSES;
	assert_int_equal(query(60000, &info, &err), -ECONNREFUSED);
	assert_int_equal(info.state, VIRT_CRASHED); /* untouched: there was no answer */
	assert_non_null(strstr(err.text, "mock: refused; ")); /* followed by a hint */
}

static void test_checkpoint_scan(void **state)
{
	static const struct vm_opts opts = { .transport = "tcp", .hypervisor = "qemu:///system" };
	struct ferry_error err = FERRY_ERROR_INIT;
	struct remote_checkpoint remote = { .found = false };
	struct virt_info info;

	(void)state;
	peer_mode = ANSWERS; /* no scan if the guest is active */
	assert_int_equal(peer_query(&opts, "node2", "vm1", deadline_in(60000), &info, &remote,
				    &err),
			 0);
	assert_false(remote.found);
	peer_mode = NO_DOMAIN;
	directory_hangs = true;
	assert_int_equal(peer_query(&opts, "node2", "vm1", deadline_in(60000), &info, &remote,
				    &err),
			 0);
	assert_int_equal(info.state, VIRT_OFF); /* the state is still reported */
	assert_false(remote.found);
	assert_true(remote.unsearched);
	directory_hangs = false;
	assert_int_equal(peer_query(&opts, "node2", "vm1", deadline_in(60000), &info, &remote,
				    &err),
			 0);
	assert_true(remote.found);
	assert_string_equal(remote.node, "node2");
}

static void test_timeout(void **state)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct virt_info info;

	(void)state;
	peer_mode = HANGS;
	assert_int_equal(query(50, &info, &err), -ETIMEDOUT);
	assert_non_null(strstr(err.text, "libvirt on node2 did not finish in time"));
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_query),
		cmocka_unit_test(test_checkpoint_scan),
		cmocka_unit_test(test_timeout),
	};

	return cmocka_run_group_tests_name("peer", tests, NULL, NULL);
}
