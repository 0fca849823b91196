/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Another node's libvirt is asked, answers, refuses, and says nothing at all; libvirt is played
 * here. */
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
#include "lib/vm/peer.h"

static enum { ANSWERS, NO_DOMAIN, REFUSES, SILENT } played;

int virt_open(const char *uri, struct virt_conn **ret_conn, struct ferry_error *e)
{
	assert_string_equal(uri, "qemu+tcp://node2/system");
	if (played == SILENT)
		pause();
	if (played == REFUSES)
		return error_set(e, OCF_ERR_GENERIC, ECONNREFUSED, "played: refused");
	*ret_conn = (struct virt_conn *)&played;
	return 0;
}

int virt_lookup(struct virt_conn *c, const char *name, struct virt_dom **ret_dom,
		struct ferry_error *e)
{
	(void)e;
	assert_ptr_equal(c, &played);
	assert_string_equal(name, "vm1");
	*ret_dom = played == NO_DOMAIN ? NULL : (struct virt_dom *)&played;
	return 0;
}

int virt_lookup_active(struct virt_conn *c, const char *uuid, const char *config,
		       struct virt_dom **ret_dom, struct ferry_error *e)
{
	(void)c;
	(void)uuid;
	(void)config;
	(void)e;
	*ret_dom = NULL;
	return 0;
}

int virt_get_info(struct virt_dom *d, struct virt_info *ret_info, struct ferry_error *e)
{
	(void)d;
	(void)e;
	*ret_info = (struct virt_info){ .run = VIRT_PAUSED_USER,
					.meta.state = RUN_META_HELD,
					.meta.epoch = 7 };
	return 0;
}

void virt_dom_free(struct virt_dom *d)
{
	(void)d;
}

void virt_close(struct virt_conn *c)
{
	(void)c;
}

/* Its directory hangs: what ends the child then comes at once. */
static bool directory_hangs;

void remote_checkpoint_scan(struct virt_conn *c, const struct vm_opts *o, const char *node,
			    const char *domain, struct remote_checkpoint *s)
{
	(void)o;
	assert_ptr_equal(c, &played);
	assert_string_equal(domain, "vm1");
	s->there = true;
	snprintf(s->node, sizeof s->node, "%s", node);
	if (directory_hangs)
		raise(SIGALRM);
}

static int ask(int64_t ms, struct virt_info *ret_info, struct ferry_error *e)
{
	static const struct vm_opts o = { .transport = "tcp", .hypervisor = "qemu:///system" };

	return peer_query(&o, "node2", "vm1", deadline_in(ms), ret_info, NULL, e);
}

static void test_ask(void **state)
{
	struct ferry_error e = FERRY_ERROR_INIT;
	struct virt_info info;

	(void)state;
	played = ANSWERS;
	assert_int_equal(ask(60000, &info, &e), 0);
	assert_int_equal(info.run, VIRT_PAUSED_USER);
	assert_int_equal(info.meta.state, RUN_META_HELD);
	assert_int_equal(info.meta.epoch, 7);
	played = NO_DOMAIN;
	assert_int_equal(ask(60000, &info, &e), 0);
	assert_int_equal(info.run, VIRT_OFF);
	info.run = VIRT_CRASHED;
	played = REFUSES;
	assert_int_equal(ask(60000, &info, &e), -ECONNREFUSED);
	assert_int_equal(info.run, VIRT_CRASHED); /* untouched: there was no answer */
	assert_non_null(strstr(e.text, "played: refused; ")); /* and the cure of that transport */
}

static void test_saved(void **state)
{
	static const struct vm_opts o = { .transport = "tcp", .hypervisor = "qemu:///system" };
	struct ferry_error e = FERRY_ERROR_INIT;
	struct remote_checkpoint s = { .there = false };
	struct virt_info info;

	(void)state;
	played = ANSWERS; /* the guest is there, so its memory is no saved one */
	assert_int_equal(peer_query(&o, "node2", "vm1", deadline_in(60000), &info, &s, &e), 0);
	assert_false(s.there);
	played = NO_DOMAIN;
	directory_hangs = true;
	assert_int_equal(peer_query(&o, "node2", "vm1", deadline_in(60000), &info, &s, &e), 0);
	assert_int_equal(info.run, VIRT_OFF); /* this answer is not lost to it */
	assert_false(s.there);
	directory_hangs = false;
	assert_int_equal(peer_query(&o, "node2", "vm1", deadline_in(60000), &info, &s, &e), 0);
	assert_true(s.there);
	assert_string_equal(s.node, "node2");
}

static void test_silence(void **state)
{
	struct ferry_error e = FERRY_ERROR_INIT;
	struct virt_info info;

	(void)state;
	played = SILENT;
	assert_int_equal(ask(50, &info, &e), -ETIMEDOUT);
	assert_non_null(strstr(e.text, "libvirt on node2 did not finish in time"));
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_ask),
		cmocka_unit_test(test_saved),
		cmocka_unit_test(test_silence),
	};

	return cmocka_run_group_tests_name("peer", tests, NULL, NULL);
}
