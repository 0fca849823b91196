/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The takeover on a simulated node, with real handoff records and locks. */
#include <errno.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "lib/cluster/pacemaker.h"
#include "lib/cluster/quorum.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd_agent/handoff_file.h"
#include "lib/drbd_agent/takeover_lock.h"
#include "lib/gate/gate.h"
#include "lib/owner/disk.h"
#include "lib/util/detach.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/vm/storage/takeover.h"
#include "lib/vm/virt/hypervisor.h"
#include "tests/unit/run_kit.h"

#define UUID "11111111-2222-3333-4444-555555555555"
#define MIGRATION "11111111111111111111111111111111"
#define OTHER "22222222222222222222222222222222"
#define MINOR 3
#define ALL_STEPS "promote token gate resume"

static struct node {
	struct drbd_state drbd;
	enum owner_state owner_state;
	struct owner_record owner;
	enum gate_state gate;
	bool quorate;
	bool active; /* the instance exists */
	struct domstatus status;
	int libvirtd; /* how often it has been started; 0: it is down */
	int action_lock; /* -1 unless an action of Pacemaker's is running */
	int quorum_error, promote_error, read_error, gate_error, resume_error;
} node;

/* Happens once, after ten seconds. */
static void (*event)(void);
static char calls[100];
static int forks;
static bool provisional; /* in the request */
static int status_events; /* that are yet to come; only the last is for this domain */

static int simulated(int r, struct ferry_error *err)
{
	return r < 0 ? error_set(err, OCF_ERR_GENERIC, -r, "simulated") : 0;
}

static bool is_locked(void)
{
	ferry_autoclose int fd = takeover_lock("r0", deadline_in(0), NULL);

	return fd < 0;
}

/* Every step must be made under the takeover's own lock. */
static int step(const char *name, int r, struct ferry_error *err)
{
	assert_true(node.action_lock < 0 && is_locked());
	if (calls[0])
		g_strlcat(calls, " ", sizeof calls);
	g_strlcat(calls, name, sizeof calls);
	return simulated(r, err);
}

/* A takeover that waits has changed nothing, and does not keep Pacemaker's actions out. */
static void on_sleep(void)
{
	assert_string_equal(calls, "");
	assert_true(node.action_lock >= 0 || !is_locked());
	if (event && slept_ms >= 10000) {
		event();
		event = NULL;
	}
}

static enum handoff record(enum handoff_object object)
{
	return handoff_file_read(object, "r0", NULL);
}

/* A handle is valid only for the libvirtd that has issued it. */
static struct virt_dom *current_handle(void)
{
	static char handles[3];

	return node.libvirtd ? (struct virt_dom *)&handles[node.libvirtd] : NULL;
}

WRAP(int, drbd_watch_open, const char *resource, struct drbd_watch **ret_watch,
     struct ferry_error *err)
{
	*ret_watch = NULL;
	return 0;
}

WRAP(int, drbd_watch_until, struct drbd_watch *watch,
     bool (*done)(const struct drbd_state *, void *), void *arg, struct ferry_deadline deadline,
     struct drbd_state *ret_state, struct ferry_error *err)
{
	*ret_state = node.drbd;
	if (!done || done(ret_state, arg))
		return 0;
	deadline_sleep(deadline, INT32_MAX);
	return simulated(-ETIMEDOUT, err);
}

WRAP(const struct drbd_state *, drbd_watch_all_peers, const struct drbd_watch *watch)
{
	return &node.drbd;
}

WRAP(int, drbd_watch_poll, struct drbd_watch *watch, const struct drbd_state **ret_state,
     struct ferry_error *err)
{
	*ret_state = &node.drbd;
	return 0;
}

WRAP(int, drbd_get_state, const char *resource, struct ferry_deadline deadline,
     struct drbd_state *ret_state, struct ferry_error *err)
{
	*ret_state = node.drbd;
	return 0;
}

WRAP(int, drbd_primary, const struct drbd_state *state, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	assert_int_not_equal(record(HANDOFF_DISK), HANDOFF_NONE); /* for a concurrent monitor */
	if (node.promote_error == 0)
		node.drbd.role = DRBD_PRIMARY;
	return step("promote", node.promote_error, err);
}

WRAP(int, drbd_secondary, const struct drbd_state *state, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	node.drbd.role = DRBD_SECONDARY;
	return step("demote", 0, err);
}

WRAP(void, quorum_prepare, void)
{
}

WRAP(int, quorum_query, struct ferry_error *err)
{
	int r = simulated(node.quorum_error, err);

	return r < 0 ? r : node.quorate;
}

WRAP(int, owner_disk_read, int minor, struct ferry_deadline deadline,
     struct owner_reading *ret_record, struct ferry_error *err)
{
	assert_int_equal(minor, MINOR);
	ret_record->state = node.owner_state;
	ret_record->owner = node.owner;
	return step("token", node.read_error, err);
}

WRAP(int, gate_list, const char *resource, struct gate_set *ret_gates, struct ferry_error *err)
{
	ret_gates->count = 0; /* the demotion finds no open gate */
	return 0;
}

WRAP(void, proc_set_urgent, bool urgent)
{
}

WRAP(int, gate_resource_state, const char *resource)
{
	return node.gate;
}

WRAP(int, gate_open, const struct drbd_conf *conf, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	assert_int_equal(conf->minors[0], MINOR);
	assert_true(node.gate == GATE_OPEN || record(HANDOFF_GATE) != HANDOFF_NONE);
	if (node.gate_error == 0)
		node.gate = GATE_OPEN;
	return step("gate", node.gate_error, err);
}

WRAP(bool, virt_status_active, const char *domain, struct domstatus *ret_status)
{
	assert_string_equal(domain, "vm1");
	if (node.active)
		*ret_status = node.status;
	return node.active;
}

WRAP(int, virt_status_watch, void)
{
	return -ENOENT;
}

/* This is the wait for a change of the status file. */
WRAP(int, poll, struct pollfd *fds, nfds_t count, int timeout_ms)
{
	if (status_events > 0) {
		node.status.meta.confirmed = --status_events == 0;
		return 1;
	}
	deadline_sleep(deadline_never(), timeout_ms);
	return 0;
}

WRAP(bool, virt_status_changed, int fd, const char *domain)
{
	return node.status.meta.confirmed;
}

WRAP(int, vm_ctx_connect, struct vm_ctx *vm, struct ferry_error *err)
{
	vm->dom = node.active ? current_handle() : NULL;
	return simulated(node.libvirtd ? 0 : -ECONNREFUSED, err);
}

WRAP(void, virt_dom_free, struct virt_dom *dom)
{
}

WRAP(int, guest_resume, struct virt_conn *conn, struct virt_dom *dom, const struct guest_ctx *ctx,
     enum verdict *ret_verdict, struct ferry_error *err)
{
	/* A failed attempt may have changed the owner record, so a retry must read it again. */
	assert_int_equal(ctx->owner == NULL, g_str_has_suffix(calls, "resume"));
	assert_int_equal(ctx->owner_minor, MINOR);
	assert_string_equal(ctx->node, "node2");
	return step("resume", dom == current_handle() ? node.resume_error : -EPIPE, err);
}

WRAP(int, pacemaker_local_node, struct ferry_deadline deadline, char ret_node[NAME_SIZE],
     struct ferry_error *err)
{
	strcpy(ret_node, "node2");
	return 0;
}

WRAP(int, detach_run, detach_fn fn, void *arg, struct ferry_error *err)
{
	forks++;
	return fn(arg, NULL, err);
}

static int keep_streams(struct ferry_error *err)
{
	(void)err;
	return 0;
}

WRAP(void, detach_succeed, struct detached *self)
{
}

WRAP(void, detach_exit_after, unsigned int seconds)
{
}

/* The instance has arrived, and the source has written the token and demoted. */
static void become_ready(void)
{
	if (node.action_lock >= 0)
		close(node.action_lock);
	node = (struct node){
		.owner_state = OWNER_VALID,
		.owner = { .uuid = UUID,
			   .epoch = 5,
			   .has_token = true,
			   .token = { .migration = MIGRATION, .epoch = 5 } },
		.gate = GATE_CLOSED,
		.quorate = true,
		.active = true,
		.status = { .state = VIRT_PAUSED_USER, .uuid = UUID, .gate = "r0" },
		.libvirtd = 1,
		.action_lock = -1,
	};
	node.status.meta = (struct run_meta){ .state = RUN_META_HELD,
					      .epoch = 5,
					      .migration = MIGRATION,
					      .source = "node1" };
	drbd_state_init(&node.drbd, "r0");
	node.drbd.exists = node.drbd.initial_done = true;
	node.drbd.role = DRBD_SECONDARY;
	node.drbd.nvolumes = node.drbd.npeers = 1;
	node.drbd.volumes[0] = (struct drbd_volume){ .minor = MINOR, .disk = DRBD_UPTODATE };
	node.drbd.peers[0] =
		(struct drbd_peer){ .connected = true, .nvolumes = 1, .role = DRBD_SECONDARY };
	node.drbd.peers[0].volumes[0] =
		(struct drbd_peer_volume){ .disk = DRBD_UPTODATE, .replication = "Established" };
}

static void reset(void)
{
	become_ready();
	handoff_file_end(HANDOFF_DISK, "r0");
	handoff_file_end(HANDOFF_GATE, "r0");
	event = NULL;
	calls[0] = '\0';
	slept_ms = forks = status_events = 0;
	provisional = false;
}

/* Run a takeover on the ready node, changed by the expressions that follow RESULT and STEPS. */
#define EXPECT(result, steps, ...) \
	do { \
		reset(); \
		__VA_ARGS__; \
		assert_int_equal(run(), result); \
		assert_string_equal(calls, steps); \
	} while (0)

static int run(void)
{
	const struct vm_opts opts = { .domain = "vm1",
				      .gate = "r0",
				      .node = "node2",
				      .deadline = deadline_in(120000) };
	struct ferry_error err = FERRY_ERROR_INIT;
	int r = takeover_run(&opts, MIGRATION, "node1", provisional, &err);

	assert_int_equal(err.err, -r);
	assert_true(node.action_lock >= 0 || !is_locked());
	return r;
}

static void test_order(void **state)
{
	EXPECT(0, ALL_STEPS);
	assert_int_equal(slept_ms, 0);
	assert_int_equal(record(HANDOFF_DISK), HANDOFF_ACQUIRED);
	assert_int_equal(record(HANDOFF_GATE), HANDOFF_ACQUIRED);
}

/* It times out while the condition holds, and completes once the condition ends. */
#define EXPECT_WAIT(condition) \
	do { \
		EXPECT(-ETIMEDOUT, "", condition); \
		EXPECT(0, ALL_STEPS, condition, event = become_ready); \
	} while (0)

static void test_waits_for_the_instance(void **state)
{
	EXPECT_WAIT(node.status.state = VIRT_PAUSED_MIGRATING);
	EXPECT(0, ALL_STEPS, node.active = false, event = become_ready);
	EXPECT(0, "", node.active = false); /* QEMU has failed to start */
}

static void test_waits_for_the_peer(void **state)
{
	EXPECT_WAIT(node.drbd.peers[0].role = DRBD_PRIMARY);
	EXPECT_WAIT(node.drbd.peers[0].connected = false);
	EXPECT_WAIT(node.drbd.peers[0].volumes[0].disk = DRBD_INCONSISTENT);
	EXPECT_WAIT(node.drbd.volumes[0].disk = DRBD_INCONSISTENT);
	EXPECT_WAIT(node.drbd.exists = false);
}

static void start_action(void)
{
	node.action_lock = takeover_exclude("r0", deadline_in(0));
	assert_true(node.action_lock >= 0);
}

static void action_resumes_guest(void)
{
	become_ready();
	node.status.state = VIRT_RUNNING;
}

static void action_loses_peer(void)
{
	become_ready();
	node.drbd.peers[0].connected = false;
}

/* Whatever it has seen before it gets the lock may have changed. */
static void test_waits_for_an_action(void **state)
{
	EXPECT_WAIT(start_action());
	EXPECT(0, "", start_action(), event = action_resumes_guest);
	EXPECT(-EBUSY, "", start_action(), event = action_loses_peer);
}

static void test_needs_quorum(void **state)
{
	EXPECT(-EHOSTDOWN, "", node.quorate = false);
	EXPECT(-ENOTCONN, "", node.quorum_error = -ENOTCONN);
	assert_int_equal(record(HANDOFF_DISK), HANDOFF_NONE);
}

static void test_needs_its_token(void **state)
{
	static const char undone[] = "promote token demote";

	EXPECT(-EKEYREJECTED, undone, node.owner.has_token = false);
	EXPECT(-EKEYREJECTED, undone, strcpy(node.owner.token.migration, OTHER));
	EXPECT(-EKEYREJECTED, undone, node.owner.epoch = node.owner.token.epoch = 6);
	EXPECT(-EKEYREJECTED, undone, node.owner.uuid[0] = '9');
	EXPECT(-EKEYREJECTED, undone, node.owner_state = OWNER_FOREIGN);
	EXPECT(-EIO, undone, node.read_error = -EIO);
	assert_int_equal(record(HANDOFF_DISK), HANDOFF_NONE);
	assert_int_equal(record(HANDOFF_GATE), HANDOFF_NONE);
	/* It does not undo Pacemaker's promotion. */
	EXPECT(-EKEYREJECTED, "token", node.owner.has_token = false, node.drbd.role = DRBD_PRIMARY);
}

static void instance_vanishes(void)
{
	node.active = false;
}

static void test_instance_is_gone(void **state)
{
	EXPECT(0, "", node.status.state = VIRT_RUNNING);
	EXPECT(0, "", strcpy(node.status.meta.migration, OTHER));
	EXPECT(0, "", strcpy(node.status.gate, "r1"));
	/* The migration fails: the source stays Primary, so there is no DRBD event. */
	EXPECT(0, "", node.status.state = VIRT_PAUSED_MIGRATING,
	       node.drbd.peers[0].role = DRBD_PRIMARY, event = instance_vanishes);
	assert_true(slept_ms < 12000);
}

static void released_early(void)
{
	provisional = node.owner.token.provisional = true;
}

static void source_confirms(void)
{
	node.status.meta.confirmed = true;
}

static void test_waits_for_the_confirmation(void **state)
{
	EXPECT(-ETIMEDOUT, "", released_early());
	EXPECT(0, "", released_early(), event = instance_vanishes);
	EXPECT(0, ALL_STEPS, released_early(), event = source_confirms);
	EXPECT(0, ALL_STEPS, released_early(), status_events = 2);
	assert_int_equal(slept_ms, 0);
	/* A confirmation does not replace the demotion. */
	EXPECT(-ETIMEDOUT, "", released_early(), source_confirms(),
	       node.drbd.peers[0].role = DRBD_PRIMARY);
	/* The token needs the confirmation, whatever the request says. */
	EXPECT(-EKEYREJECTED, "promote token demote", node.owner.token.provisional = true);
}

static void source_promotes(void)
{
	node.drbd.peers[0].role = DRBD_PRIMARY;
}

static void test_source_takes_the_disk_back(void **state)
{
	EXPECT(0, "", released_early(), event = source_promotes);
	assert_true(slept_ms < 12000);
}

static void libvirtd_restarts(void)
{
	become_ready();
	node.libvirtd = 2;
}

static void test_libvirtd_restarts(void **state)
{
	EXPECT(0, ALL_STEPS " resume", node.drbd.peers[0].role = DRBD_PRIMARY,
	       event = libvirtd_restarts);
	EXPECT(0, ALL_STEPS, node.drbd.peers[0].role = DRBD_PRIMARY, node.libvirtd = 0,
	       event = libvirtd_restarts);
	EXPECT(-ECONNREFUSED, "promote token gate", node.libvirtd = 0);
}

/* The records remain for Pacemaker's actions, which do the rest. */
static void test_failed_step(void **state)
{
	EXPECT(-EIO, "promote", node.promote_error = -EIO);
	EXPECT(-EIO, "promote token gate", node.gate_error = -EIO);
	EXPECT(-EIO, ALL_STEPS " resume", node.resume_error = -EIO);
	assert_int_equal(record(HANDOFF_DISK), HANDOFF_ACQUIRED);
	assert_int_equal(record(HANDOFF_GATE), HANDOFF_ACQUIRED);
}

/* Pacemaker believes disk and gate active, and would never confirm a record. */
static void test_reversed_migration(void **state)
{
	EXPECT(0, ALL_STEPS, handoff_file_begin(HANDOFF_DISK, "r0", HANDOFF_RELEASED, NULL),
	       handoff_file_begin(HANDOFF_GATE, "r0", HANDOFF_RELEASED, NULL));
	assert_int_equal(record(HANDOFF_DISK), HANDOFF_NONE);
	assert_int_equal(record(HANDOFF_GATE), HANDOFF_NONE);
	EXPECT(0, "token gate resume", node.drbd.role = DRBD_PRIMARY, node.gate = GATE_OPEN);
	assert_int_equal(record(HANDOFF_DISK), HANDOFF_NONE);
	assert_int_equal(record(HANDOFF_GATE), HANDOFF_NONE);
}

#define DOMAIN_FORMAT "<domain type='kvm'><name>%s</name><metadata>%s</metadata></domain>"
#define MARK(state, nonce, migration, source) \
	"<m:mark xmlns:m='" RUN_META_URI "' state='" state "' epoch='5' nonce='" nonce \
	"' move='" migration "' source='" source "' claim=''/>"
#define HELD MARK("held", "", MIGRATION, "node1")
#define REQUEST(node, gate) \
	"<t:request xmlns:t='" TAKEOVER_URI "' node='" node "' gate='" gate "' timeout='60'/>"
#define PROVISIONAL \
	"<t:request xmlns:t='" TAKEOVER_URI "' node='node2' provisional='r0' timeout='60'/>"

static void test_start(void **state)
{
	static const struct {
		const char *domain, *metadata;
		int result, forks;
		const char *calls;
	} rows[] = {
		{ "vm1", HELD REQUEST("node2", "r0"), 0, 1, ALL_STEPS },
		{ "vm1", HELD REQUEST("node3", "r0"), 0, 1, "" }, /* relayed from there */
		{ "vm1", HELD PROVISIONAL, -ETIMEDOUT, 1, "" },
		{ "vm1", HELD, 0, 0, "" },
		{ "vm1", HELD REQUEST("node2", "../r0"), 0, 0, "" },
		{ "vm1", REQUEST("node2", "r0"), 0, 0, "" },
		{ "vm1", MARK("running", OTHER, "", "") REQUEST("node2", "r0"), 0, 0, "" },
		{ "vm1", MARK("held", OTHER, "", "") REQUEST("node2", "r0"), 0, 0, "" },
		{ "-vm1", HELD REQUEST("node2", "r0"), -EINVAL, 0, "" },
	};
	const struct vm_opts opts = { .node = "node2.example.org" };

	for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
		g_autofree char *xml =
			g_strdup_printf(DOMAIN_FORMAT, rows[i].domain, rows[i].metadata);
		struct ferry_error err = FERRY_ERROR_INIT;

		reset();
		assert_int_equal(takeover_start(&opts, xml, strlen(xml), keep_streams, &err),
				 rows[i].result);
		assert_int_equal(forks, rows[i].forks);
		assert_string_equal(calls, rows[i].calls);
	}
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, run_setup, run_teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_order),
		TEST(test_waits_for_the_instance),
		TEST(test_waits_for_the_peer),
		TEST(test_waits_for_an_action),
		TEST(test_needs_quorum),
		TEST(test_needs_its_token),
		TEST(test_instance_is_gone),
		TEST(test_libvirtd_restarts),
		TEST(test_failed_step),
		TEST(test_reversed_migration),
		TEST(test_start),
		TEST(test_waits_for_the_confirmation),
		TEST(test_source_takes_the_disk_back),
	};

	node.action_lock = -1;
	return cmocka_run_group_tests_name("takeover", tests, NULL, NULL);
}
