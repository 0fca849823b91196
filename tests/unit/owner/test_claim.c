/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The ownership protocol without libvirt, interrupted before and after each of its writes. The
 * guest and the storage are in memory; records and run metadata go through their real encoders.
 */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/cluster/cluster.h"
#include "lib/owner/claim.h"
#include "lib/owner/reconcile.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "tests/unit/wrap.h"

#define UUID "11111111-2222-3333-4444-555555555555"
#define NONCE "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define OTHER_NONCE "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define MIGRATION "11111111111111111111111111111111"
#define EPOCH 5
#define MAX_FAULT_POINTS 12

static const struct run_meta reserved = { .state = RUN_META_RESERVED };
static const struct run_meta held = { .state = RUN_META_HELD, .epoch = EPOCH, .nonce = NONCE };
static const struct run_meta incoming = {
	.state = RUN_META_HELD,
	.epoch = EPOCH,
	.migration = MIGRATION,
	.source = "node1",
};

static struct {
	struct owner_store store;
	struct owner_record record, sidecar;
	struct run_meta meta;
	struct run_meta duplicate; /* the instance as it was before the current call */
	bool running, sealing;
	bool source_left; /* node1 is no longer in the cluster */
	int cib_confirms; /* 1, 0 or -errno */
	int resumes, destroys;
	int countdown; /* fault points until the failure; 0 for none */
	char events[1024];
} sim;

static void record_event(void *arg G_GNUC_UNUSED, const char *name,
			 const char *detail G_GNUC_UNUSED)
{
	if (sim.events[0])
		g_strlcat(sim.events, " ", sizeof sim.events);
	g_strlcat(sim.events, name, sizeof sim.events);
}

/* The protocol must stop at a failure, so that an error leaves the same state as a kill. */
static int fault_point(void)
{
	assert_true(sim.countdown >= 0);
	if (sim.countdown == 0 || --sim.countdown > 0)
		return 0;
	sim.countdown = -1;
	return -EINTR;
}

static int begin_write(const char *name)
{
	record_event(NULL, name, "");
	return fault_point();
}

static int put_record(const char *name, struct owner_record *dest, const struct owner_record *owner)
{
	ferry_autofree char *json = owner_to_json(owner);

	if (begin_write(name) < 0)
		return -EINTR;
	assert_int_equal(owner_from_json(json, strlen(json), dest, NULL), 0);
	return fault_point();
}

static int single_read(const struct owner_store *store G_GNUC_UNUSED,
		       const struct run_meta *meta G_GNUC_UNUSED, bool *ret_found,
		       struct owner_record *ret_owner, struct ferry_error *err G_GNUC_UNUSED)
{
	*ret_found = true;
	*ret_owner = sim.record;
	return 0;
}

static int single_write(const struct owner_store *store G_GNUC_UNUSED, struct owner_record *owner,
			struct ferry_error *err G_GNUC_UNUSED)
{
	assert_true(owner->epoch > sim.record.epoch || sim.sealing);
	return put_record("RECORD", &sim.record, owner);
}

static int pair_read(const struct owner_store *store G_GNUC_UNUSED, const struct run_meta *meta,
		     bool *ret_found, struct owner_record *ret_owner,
		     struct ferry_error *err G_GNUC_UNUSED)
{
	char conflict[OWNER_REASON_SIZE];

	*ret_found = owner_reconcile(&sim.record, &sim.sidecar, meta, UUID, ret_owner, conflict,
				     sizeof conflict);
	return 0;
}

static int pair_complete_write(const struct owner_store *store G_GNUC_UNUSED,
			       const struct owner_record *owner,
			       struct ferry_error *err G_GNUC_UNUSED)
{
	return put_record("SIDECAR", &sim.sidecar, owner);
}

static int pair_write(const struct owner_store *store, struct owner_record *owner,
		      struct ferry_error *err)
{
	owner->has_sidecar = true;
	if (single_write(store, owner, err) < 0)
		return -EINTR;
	return pair_complete_write(store, owner, err);
}

/* One atomic record, as on DRBD; and two that are written in turn, as on shared storage. */
static const struct owner_backend single = { single_read, single_write, NULL, true };
static const struct owner_backend pair = { pair_read, pair_write, pair_complete_write, false };

static bool may_resume(const struct run_meta *meta)
{
	struct owner_record owner;
	enum verdict verdict;
	bool found;

	sim.store.backend->read(&sim.store, meta, &found, &owner, NULL);
	verdict = verdict_of(meta, UUID, &owner);
	return verdict == VERDICT_RUN_CLAIMED || verdict == VERDICT_RUN_ORIGINAL ||
	       verdict == VERDICT_RUN_SUCCESSOR;
}

static int sim_set_meta(const struct owner_guest *guest G_GNUC_UNUSED, const struct run_meta *meta,
			struct ferry_error *err G_GNUC_UNUSED)
{
	ferry_autofree char *xml = run_meta_to_xml(meta);

	if (begin_write("META") < 0)
		return -EINTR;
	assert_non_null(xml);
	assert_int_equal(run_meta_from_xml(xml, &sim.meta, NULL), 0);
	return fault_point();
}

static int sim_resume(const struct owner_guest *guest G_GNUC_UNUSED,
		      struct ferry_error *err G_GNUC_UNUSED)
{
	if (begin_write("RESUME") < 0)
		return -EINTR;

	/* The safety property: by now this instance owns the disk, and no duplicate of it does. */
	assert_true(may_resume(&sim.meta));
	assert_false(may_resume(&sim.duplicate));
	sim.running = true;
	sim.resumes++;
	return fault_point();
}

static int sim_suspend(const struct owner_guest *guest G_GNUC_UNUSED,
		       struct ferry_error *err G_GNUC_UNUSED)
{
	sim.running = false;
	return begin_write("SUSPEND");
}

static int sim_destroy(const struct owner_guest *guest G_GNUC_UNUSED,
		       struct ferry_error *err G_GNUC_UNUSED)
{
	sim.destroys++;
	return begin_write("DESTROY");
}

static int sim_recreate(struct owner_guest *guest, struct ferry_error *err G_GNUC_UNUSED)
{
	guest->meta = sim.meta = reserved;
	return begin_write("RECREATE");
}

static const struct owner_guest_ops sim_ops = {
	.set_meta = sim_set_meta,
	.resume = sim_resume,
	.suspend = sim_suspend,
	.destroy = sim_destroy,
	.recreate = sim_recreate,
	.discard_command = "discard",
};

WRAP(int, cluster_get_membership, struct ferry_deadline deadline,
     struct cluster_membership *ret_members, struct ferry_error *err)
{
	*ret_members = (struct cluster_membership){ .nnodes = sim.source_left ? 1 : 2,
						    .nodes = { "node2", "node1" } };
	return 0;
}

WRAP(int, cluster_migration_is_confirmed, const char *resource, const char *migration,
     struct ferry_deadline deadline, struct ferry_error *err)
{
	assert_string_equal(migration, sim.record.token.migration);
	return sim.cib_confirms;
}

WRAP(int, cluster_delete_confirmation, const char *resource, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	assert_false(sim.record.has_token);
	sim.cib_confirms = 0;
	return 0;
}

static void reset(const struct owner_backend *backend, struct run_meta meta)
{
	memset(&sim, 0, sizeof sim);
	sim.store = (struct owner_store){ .backend = backend, .resource = "r0", .node = "node2" };
	sim.meta = meta;
	sim.sidecar = sim.record = (struct owner_record){
		.resource = "r0",
		.domain = "vm1",
		.uuid = UUID,
		.epoch = EPOCH,
		.nonce = NONCE,
		.node = "node1",
		.has_token = meta.migration[0] != '\0',
		.token = { .migration = MIGRATION, .epoch = EPOCH },
		.has_sidecar = backend == &pair,
	};
}

/* Prepare a call that fails at fault point number FAULT, or not at all for 0. */
static struct owner_guest begin_call(int fault)
{
	sim.countdown = fault;
	sim.duplicate = sim.meta;
	sim.events[0] = '\0';
	return (struct owner_guest){
		.ops = &sim_ops,
		.name = "vm1",
		.uuid = UUID,
		.state_name = sim.running ? "running" : "paused",
		.meta = sim.meta,
		.running = sim.running,
	};
}

static int resume(int fault)
{
	static const struct owner_policy policy = { .stale_fails = false };
	struct owner_guest guest = begin_call(fault);
	int r = owner_resume(&sim.store, &guest, &policy, NULL, NULL);

	assert_int_equal(r == -EINTR, sim.countdown < 0);
	return r;
}

static void assert_claimed(void)
{
	assert_int_equal(sim.meta.state, RUN_META_RUNNING);
	assert_true(sim.record.epoch > EPOCH);
	assert_int_equal(sim.meta.epoch, sim.record.epoch);
	assert_string_equal(sim.meta.nonce, sim.record.nonce);
	assert_string_equal(sim.meta.claim, "");
	assert_string_equal(sim.record.node, "node2");
	assert_false(sim.record.has_token);
	assert_true(may_resume(&sim.meta));
}

static void test_order(void **state)
{
	(void)state;
	reset(&single, incoming);
	assert_int_equal(resume(0), 0);
	assert_string_equal(sim.events, "verdict META claim-recorded RECORD epoch-advanced RESUME "
					"resumed META");
	assert_claimed();
	assert_int_equal(sim.record.epoch, EPOCH + 1);

	assert_int_equal(resume(0), 0);
	assert_string_equal(sim.events, "");
}

/* Interrupt the claim at each of its POINTS, and then the retry at each of its own. */
static void interrupt_everywhere(const struct owner_backend *backend, struct run_meta meta,
				 int points)
{
	for (int first = 1; first <= points + 1; first++) {
		for (int second = 0; second <= MAX_FAULT_POINTS; second++) {
			reset(backend, meta);
			assert_int_equal(resume(first), first <= points ? -EINTR : 0);
			resume(second);
			assert_int_equal(resume(0), 0);
			assert_claimed();
			assert_int_equal(sim.resumes, 1);
			assert_int_equal(sim.destroys, 0);
		}
	}
}

static void test_interrupted(void **state)
{
	(void)state;
	interrupt_everywhere(&single, incoming, 8);
	interrupt_everywhere(&single, held, 8);
	interrupt_everywhere(&single, reserved, 8);
}

static void test_interrupted_with_sidecar(void **state)
{
	(void)state;
	interrupt_everywhere(&pair, held, 10);
	interrupt_everywhere(&pair, reserved, 10);
}

static int reclaim(int fault)
{
	struct owner_guest guest = begin_call(fault);

	guest.user_paused = !sim.running;
	return owner_reclaim(&sim.store, &guest, NULL);
}

static void interrupt_reclaim(const struct owner_backend *backend, bool running)
{
	for (int first = 1; first <= MAX_FAULT_POINTS; first++) {
		for (int second = 0; second <= MAX_FAULT_POINTS; second++) {
			reset(backend, held);
			assert_int_equal(resume(0), 0);
			sim.running = running;
			reclaim(first);
			reclaim(second);
			assert_int_equal(sim.meta.state, RUN_META_RUNNING);
			assert_int_equal(reclaim(0), 0);
			assert_claimed();
			assert_int_equal(sim.running, running);
		}
	}
}

static void test_interrupted_reclaim(void **state)
{
	interrupt_reclaim(&single, true);
	interrupt_reclaim(&single, false);
	interrupt_reclaim(&pair, true);
	interrupt_reclaim(&pair, false);
}

static void test_register_after_interruption(void **state)
{
	for (int fault = 0; fault <= MAX_FAULT_POINTS; fault++) {
		struct owner_guest guest;

		reset(&pair, held);
		assert_int_equal(resume(0), 0);
		assert_int_equal(reclaim(4), -EINTR);
		guest = begin_call(fault);
		owner_register(&sim.store, &guest, NULL);
		assert_true(may_resume(&sim.meta));
	}
}

static void test_register_paused_after_reboot(void **state)
{
	for (unsigned int rebooted = 0; rebooted < 2; rebooted++) {
		struct owner_guest guest;
		uint64_t epoch;

		reset(&single, held);
		assert_int_equal(resume(0), 0);
		epoch = sim.record.epoch;
		sim.meta = (struct run_meta){ .state = RUN_META_NONE };
		sim.running = false;
		guest = begin_call(0);
		guest.user_paused = true;
		guest.rebooted = rebooted;
		assert_int_equal(owner_register(&sim.store, &guest, NULL), 0);
		assert_int_equal(sim.record.epoch, epoch + rebooted);
		assert_int_equal(sim.meta.user_paused, rebooted);
		assert_false(sim.running);
	}
}

static void test_register_spares_other_guest(void **state)
{
	struct owner_guest guest;

	reset(&single, held);
	assert_int_equal(resume(0), 0);
	sim.record.uuid[0] = '9';
	guest = begin_call(0);
	assert_int_equal(owner_register(&sim.store, &guest, NULL), -EEXIST);
	assert_string_equal(sim.events, "");
}

/* The guest has run, although its metadata still says "reserved": its memory must be kept. */
static void test_hold_after_interruption(void **state)
{
	struct owner_guest guest;

	(void)state;
	reset(&single, reserved);
	assert_int_equal(resume(6), -EINTR);
	assert_true(sim.running);

	guest = begin_call(0);
	assert_int_equal(owner_hold(&sim.store, &guest, NULL), 0);
	assert_string_equal(sim.events, "META SUSPEND held");
	assert_int_equal(sim.meta.state, RUN_META_HELD);
	assert_true(may_resume(&sim.meta));
}

static void test_hold_completes_sidecar(void **state)
{
	for (int fault = 0; fault <= 1; fault++) {
		struct owner_guest guest;

		reset(&pair, held);
		assert_int_equal(resume(4), -EINTR);
		guest = begin_call(fault);
		assert_int_equal(owner_hold(&sim.store, &guest, NULL), 0);
		assert_true(may_resume(&sim.meta));
	}
}

static int seal(int fault)
{
	const struct owner_guest guest = begin_call(fault);
	int r;

	sim.sealing = true;
	r = owner_seal(&sim.store, &guest, NULL);
	sim.sealing = false;
	return r;
}

/* A replica has parted while the guest ran, and then survives the split brain. */
static void test_parted_replica(void **state)
{
	struct owner_record parted;

	reset(&single, held);
	parted = sim.record;
	assert_int_equal(seal(0), 0);
	assert_true(may_resume(&sim.meta));
	assert_true(sim.record.held);
	assert_string_equal(sim.record.node, "node2");

	sim.record = parted;
	assert_int_equal(seal(0), 0);
	assert_int_equal(resume(0), -EKEYREJECTED);
	assert_string_equal(sim.events, "verdict");
}

static void test_interrupted_seal(void **state)
{
	for (int first = 1; first <= 6; first++) {
		for (int second = 0; second <= MAX_FAULT_POINTS; second++) {
			reset(&single, held);
			assert_int_equal(seal(first), -EINTR);
			resume(second);
			assert_int_equal(resume(0), 0);
			assert_claimed();
			assert_int_equal(sim.destroys, 0);
		}
	}
}

static void test_resumed_by_hand_outdates_checkpoint(void **state)
{
	reset(&single, held);
	sim.running = true;
	assert_int_equal(resume(0), 0);
	assert_false(may_resume(&held));
	assert_claimed();
}

static void test_user_pause_is_kept(void **state)
{
	(void)state;
	for (int fault = 1; fault <= 5; fault++) {
		reset(&single, incoming);
		sim.meta.user_paused = true;
		assert_int_equal(resume(fault), -EINTR);
		assert_int_equal(resume(0), 0);
		assert_claimed();
		assert_true(sim.meta.user_paused);
		assert_int_equal(sim.resumes, 0);
	}
}

static void test_stale_is_replaced(void **state)
{
	(void)state;
	reset(&single, run_meta_held(EPOCH - 1, OTHER_NONCE));
	assert_int_equal(resume(0), 0);
	assert_string_equal(sim.events, "verdict DESTROY stale-discarded RECREATE META "
					"claim-recorded RECORD epoch-advanced RESUME resumed META "
					"memory-abandoned");
	assert_claimed();
}

static bool boot_abandons_memory(bool saved, bool was_held, bool has_token)
{
	reset(&single, reserved);
	sim.record.saved = saved;
	sim.record.held = was_held;
	sim.record.has_token = has_token;
	assert_int_equal(resume(0), 0);
	return g_str_has_suffix(sim.events, "resumed META memory-abandoned");
}

static void test_abandoned_memory(void **state)
{
	assert_false(boot_abandons_memory(false, false, false));
	assert_true(boot_abandons_memory(true, false, false));
	assert_true(boot_abandons_memory(false, true, false));
	assert_true(boot_abandons_memory(false, false, true));
}

static void test_old_disk_changes_nothing(void **state)
{
	(void)state;
	reset(&single, run_meta_held(EPOCH + 1, OTHER_NONCE));
	assert_int_equal(resume(0), -EKEYREJECTED);
	assert_string_equal(sim.events, "verdict");
}

static void test_same_epoch_is_not_called_older(void **state)
{
	static const struct owner_policy policy = { .stale_fails = false };
	struct ferry_error err = FERRY_ERROR_INIT;
	struct owner_guest guest;

	reset(&single, run_meta_held(EPOCH, OTHER_NONCE));
	guest = begin_call(0);
	assert_int_equal(owner_resume(&sim.store, &guest, &policy, NULL, &err), -EKEYREJECTED);
	assert_non_null(strstr(err.text, "have diverged"));
}

static void test_migrated_outside_ferry(void **state)
{
	(void)state;
	reset(&single, held);
	sim.meta.state = RUN_META_RUNNING;
	sim.running = true;
	assert_int_equal(resume(0), -EKEYREJECTED);
	assert_false(sim.running);
	assert_false(may_resume(&sim.meta));
}

/* Such an instance never runs. A boot must wait too, because it makes the original stale. */
static void test_no_token(void **state)
{
	reset(&single, incoming);
	sim.record.has_token = false;
	assert_int_equal(resume(0), -EKEYREJECTED);
	assert_string_equal(sim.events, "verdict");

	sim.source_left = true;
	assert_int_equal(resume(0), 0);
	assert_int_equal(sim.destroys, 1);
	assert_claimed();
}

static void test_every_boot_obeys_on_stale(void **state)
{
	static const struct owner_policy policy = { .stale_fails = true };
	struct owner_guest guest;

	reset(&single, reserved);
	sim.record.has_token = true;
	guest = begin_call(0);
	assert_int_equal(owner_resume(&sim.store, &guest, &policy, NULL, NULL), -EKEYREJECTED);
	assert_int_equal(resume(0), 0);

	reset(&single, incoming);
	sim.record.has_token = false;
	sim.record.saved = sim.source_left = true;
	guest = begin_call(0);
	assert_int_equal(owner_resume(&sim.store, &guest, &policy, NULL, NULL), -EKEYREJECTED);
}

static void test_unrecorded_checkpoint(void **state)
{
	static const struct owner_policy policy = { .stale_fails = true };
	struct owner_guest guest;

	reset(&single, reserved);
	sim.record.held = true;
	guest = begin_call(0);
	assert_int_equal(owner_resume(&sim.store, &guest, &policy, NULL, NULL), -EKEYREJECTED);
	assert_true(may_resume(&held));
	assert_int_equal(owner_revoke_saved(&sim.store, &guest, NULL), 0);
	assert_false(may_resume(&held));
}

static void test_intruder_outdates_checkpoint(void **state)
{
	reset(&single, reserved);
	sim.record.saved = sim.running = true;
	assert_int_equal(resume(0), -EKEYREJECTED);
	assert_false(may_resume(&held));
}

static void given_token(struct run_meta meta, bool provisional)
{
	reset(&single, meta);
	sim.record.has_token = true;
	sim.record.token.provisional = provisional;
}

/* The original withdraws a provisional token, but leaves a final one alone. */
static void test_seal_with_token(void **state)
{
	for (int provisional = 0; provisional <= 1; provisional++) {
		given_token(held, provisional);
		assert_int_equal(seal(0), 0);
		assert_int_equal(sim.record.held, provisional);
		assert_int_equal(sim.record.has_token, !provisional);
		assert_true(may_resume(&sim.meta));
	}
}

static void test_checkpoint_with_token(void **state)
{
	for (int provisional = 0; provisional <= 1; provisional++) {
		given_token(held, provisional);
		sim.sealing = true; /* this write also stays in the epoch */
		assert_int_equal(owner_add_checkpoint(&sim.store, &held, NONCE, "/srv", NULL), 0);
		assert_int_equal(sim.record.saved, provisional);
		assert_int_equal(sim.record.has_token, !provisional);
	}
}

static void test_settle_with_token(void **state)
{
	for (int provisional = 0; provisional <= 1; provisional++) {
		given_token(run_meta_held(EPOCH - 1, OTHER_NONCE), provisional);
		strcpy(sim.meta.claim, NONCE);
		assert_int_equal(owner_settle_claim(&sim.store, &sim.meta, NULL), 0);
		assert_string_equal(sim.meta.nonce, provisional ? NONCE : OTHER_NONCE);
		assert_int_equal(may_resume(&sim.meta), provisional);
	}
}

static void test_claim_with_provisional_token(void **state)
{
	given_token(incoming, true);
	assert_int_equal(resume(0), -EKEYREJECTED);
	assert_string_equal(sim.events, "verdict");
	sim.meta.confirmed = true;
	assert_int_equal(resume(0), 0);
	assert_int_equal(sim.destroys, 0);
	assert_claimed();

	given_token(held, true);
	assert_int_equal(resume(0), 0);
	assert_int_equal(sim.destroys, 0);
	assert_claimed();
}

static void test_confirmation_in_the_cib(void **state)
{
	given_token(incoming, true);
	assert_int_equal(resume(0), -EKEYREJECTED);

	/* Without a confirmation, this instance would now be destroyed. */
	sim.source_left = true;
	sim.cib_confirms = -ETIMEDOUT;
	assert_int_equal(resume(0), -ETIMEDOUT);

	sim.cib_confirms = 1;
	assert_int_equal(resume(0), 0);
	assert_int_equal(sim.destroys, 0);
	assert_claimed();
	assert_int_equal(sim.cib_confirms, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_order),
		cmocka_unit_test(test_interrupted),
		cmocka_unit_test(test_interrupted_with_sidecar),
		cmocka_unit_test(test_interrupted_reclaim),
		cmocka_unit_test(test_register_after_interruption),
		cmocka_unit_test(test_register_paused_after_reboot),
		cmocka_unit_test(test_register_spares_other_guest),
		cmocka_unit_test(test_hold_after_interruption),
		cmocka_unit_test(test_hold_completes_sidecar),
		cmocka_unit_test(test_parted_replica),
		cmocka_unit_test(test_interrupted_seal),
		cmocka_unit_test(test_resumed_by_hand_outdates_checkpoint),
		cmocka_unit_test(test_user_pause_is_kept),
		cmocka_unit_test(test_stale_is_replaced),
		cmocka_unit_test(test_abandoned_memory),
		cmocka_unit_test(test_old_disk_changes_nothing),
		cmocka_unit_test(test_same_epoch_is_not_called_older),
		cmocka_unit_test(test_migrated_outside_ferry),
		cmocka_unit_test(test_no_token),
		cmocka_unit_test(test_every_boot_obeys_on_stale),
		cmocka_unit_test(test_unrecorded_checkpoint),
		cmocka_unit_test(test_intruder_outdates_checkpoint),
		cmocka_unit_test(test_seal_with_token),
		cmocka_unit_test(test_checkpoint_with_token),
		cmocka_unit_test(test_settle_with_token),
		cmocka_unit_test(test_claim_with_provisional_token),
		cmocka_unit_test(test_confirmation_in_the_cib),
	};

	trace_set_sink(record_event, NULL);
	return cmocka_run_group_tests_name("claim", tests, NULL, NULL);
}
