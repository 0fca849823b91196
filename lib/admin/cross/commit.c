/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Brings both ends to the same decision, and carries it out. All of it can be repeated. */
#include <errno.h>
#include <string.h>

#include "lib/admin/cib/manage.h"
#include "lib/admin/cross/cross_priv.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/statefile.h"

/*
 * How long cross_serve() waits for the lock. The destination may be finishing by itself, so it gets
 * much time. The source must give up soon, or two ends that call each other would deadlock.
 */
#define DESTINATION_WAIT_MS 480000
#define SOURCE_WAIT_MS 5000
#define OWN_WAIT_MS 60000 /* for a process that has yet to miss the heartbeat */

static const struct statefile override_file = { STATEFILE_LIB "/override", "", nonce_valid };
static const struct node_op settle_op = { CROSS_OPERATION, NULL }; /* never run locally */

static const struct cross_role *get_role(const struct cross_end *end)
{
	return end->record.is_source ? &cross_source : &cross_destination;
}

static bool is_decided(enum cross_state state)
{
	return state == CROSS_COMMITTED || state == CROSS_ABORTED;
}

int cross_step(struct cross_end *end, enum cross_memory memory, enum cross_state peer,
	       struct ferry_error *err)
{
	const enum cross_state next = cross_next(end->record.state, memory, peer);

	if (next == end->record.state)
		return 0;
	return cross_end_write(end, next, err);
}

/*
 * Check before the commit whether the source's cluster has started the guest again. Returns 1 if
 * so, 0 if not, -EINPROGRESS if that is unknown, or another -errno.
 */
static int was_restarted(struct cross_end *end, struct ferry_error *err)
{
	const struct cross_record *record = &end->record;
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r;

	if (!record->conv.instance[0])
		return 0;
	/*
	 * A guest that has failed over is not put into maintenance. In doubt it is, because the
	 * administrator may then resume it at the destination.
	 */
	if (!cross_has_guest(end) && cross_started_elsewhere(end, NULL) > 0)
		return 1;
	r = cross_end_has_resource(end, &cause);
	if (r == 0)
		return error_fail(err, EINPROGRESS,
				  "%s stays paused on %s, because other commands may have changed "
				  "it at the source. To keep it at the source, run there: ferry "
				  "recover %s --discard. Otherwise delete its resources there with "
				  "ferry remove, and use --force on %s",
				  record->conv.domain, record->host, record->conv.domain,
				  record->host);
	if (r < 0 || cross_hold(end, &cause) < 0)
		return error_fail(err, EINPROGRESS,
				  "%s stays paused on %s while the source's cluster may start it "
				  "(%s); once that is in order, run: ferry recover %s",
				  record->conv.domain, record->host, cause.text,
				  record->conv.domain);
	/* A recovery may come long after the guest has left, so it always asks the other nodes. */
	if (!end->may_boot && cross_has_guest(end))
		return 0;
	r = resources_await_idle(end->opts->deadline, err);
	if (r < 0)
		return r;
	return cross_started_elsewhere(end, err);
}

/*
 * An administrator has resumed the guest at the destination, perhaps before the source had its
 * hold. The resource is still that guest's if the cluster has kept this migration's lock.
 */
static int hold_after_override(struct cross_end *end, struct ferry_error *err)
{
	const int r = cross_end_has_resource(end, err);

	if (r <= 0)
		return r;
	return cross_hold(end, err);
}

/*
 * Follow the state table until this end's state no longer changes, and record each new state.
 * Returns -EINPROGRESS if the source lacks the proof that it needs for a commit.
 */
static int decide(struct cross_end *end, enum cross_state peer, struct ferry_error *err)
{
	enum cross_state before;

	do {
		enum cross_memory memory = MEMORY_STAYED;
		int r;

		before = end->record.state;
		if (before == CROSS_SENDING || before == CROSS_RECEIVING) {
			r = get_role(end)->observe(end, &memory, err);
			if (r < 0)
				return r;
		}
		if (before == CROSS_SENDING && peer == CROSS_COMMITTED) {
			r = hold_after_override(end, err);
			if (r < 0)
				return r;
		}
		if (before == CROSS_SENDING && memory == MEMORY_MOVED && peer == CROSS_ARRIVED) {
			r = was_restarted(end, err);
			if (r < 0)
				return r;
			if (r > 0)
				memory = MEMORY_STAYED;
		}
		if (before == CROSS_SENDING && memory == MEMORY_MOVED && peer == CROSS_ARRIVED &&
		    !cross_is_proved_sent(end))
			return error_fail(err, EINPROGRESS,
					  "%s stays paused on %s: libvirt's log at the source does "
					  "not show whether it has run since. If it has not, run "
					  "on %s: ferry recover %s --force. Otherwise use "
					  "--discard at the source",
					  end->record.conv.domain, end->record.host,
					  end->record.host, end->record.conv.domain);
		/*
		 * The session has ended, so a destination that is still receiving gets no more
		 * data, whatever the source's record says.
		 */
		r = cross_step(end, memory, before == CROSS_RECEIVING ? CROSS_UNKNOWN : peer, err);
		if (r < 0)
			return r;
	} while (end->record.state != before);
	return 0;
}

/* Carry out the commit or abort at this end, if there is one, and then delete the record. */
static int apply(struct cross_end *end, enum cross_state peer, struct ferry_error *err)
{
	struct cross_record *record = &end->record;
	const struct cross_role *role = get_role(end);
	int r;

	if (!is_decided(record->state))
		return 0;
	if (!record->applied) {
		if (record->state == CROSS_COMMITTED)
			r = role->commit(end, err);
		else
			r = role->abort(end, err);
		if (r < 0)
			return r;
		cross_sockets_delete(record);
		record->applied = true;
		if (record->is_source) {
			r = cross_end_write(end, record->state, err);
			if (r < 0)
				return r;
		}
	}
	/* This end is done with the guest, even if the other end stays unreachable. */
	cross_end_unlock_cluster(end);
	/* The source keeps its record for as long as the destination may ask for the decision. */
	if (record->is_source && peer != CROSS_NONE)
		return 0;
	return cross_end_write(end, CROSS_NONE, err);
}

int cross_advance(struct cross_end *end, enum cross_state peer, struct ferry_error *err)
{
	int r = decide(end, peer, err);

	/* The guest is paused until the destination hears of the commit, so clean up later. */
	if (r < 0 || (end->record.state == CROSS_COMMITTED && peer == CROSS_ARRIVED))
		return r;
	return apply(end, peer, err);
}

/*
 * Whether REPLY comes from the other end of this migration, and not from a host of the same name.
 *
 * Any host can say that it has no record, so that answer needs the host ID from the beginning of
 * the migration. After an arrival it is never believed, because the source keeps its record for as
 * long as the destination does.
 */
static bool is_other_end(const struct cross_record *record, struct json_object *reply)
{
	if (json_get_bool(reply, "knows_id"))
		return true;
	return record->state != CROSS_ARRIVED && record->host_id[0] &&
	       strcmp(json_get_string(reply, "host_id"), record->host_id) == 0;
}

/* Tell the other end our state, and return its own; or CROSS_UNKNOWN with the reason in ERR. */
static enum cross_state exchange(struct cross_end *end, struct ferry_error *err)
{
	json_auto struct json_object *args = json_object_new_object(), *reply = NULL;

	json_add_string(args, "domain", end->record.conv.domain);
	json_add_string(args, "id", end->record.id);
	json_add_string(args, "state", cross_state_name(end->record.state));
	json_add_bool(args, "from_source", end->record.is_source);
	cross_add_guest_state(&end->record, args);
	if (node_call(end->record.host, &settle_op, args, end->opts->deadline, &reply, err) < 0)
		return CROSS_UNKNOWN;
	end->met_stranger = !is_other_end(&end->record, reply);
	if (end->met_stranger) {
		error_fail(err, ENOENT,
			   "the host that answers as %s has no record of this migration; it may be "
			   "another host of that name, or have lost its data",
			   end->record.host);
		return CROSS_UNKNOWN;
	}
	if (cross_take_guest_state(end, reply, err) < 0)
		return CROSS_UNKNOWN;
	return cross_state_parse(json_get_string(reply, "state"));
}

/*
 * Answer for a migration of which this host has no record. If an administrator has decided it here
 * with --force or --discard, the other end must still learn of that decision.
 */
static int answer_from_override(const char *id, const char *domain, enum cross_state peer,
				struct json_object *reply, struct ferry_error *err)
{
	g_autofree char *word = NULL;
	enum cross_state state = CROSS_NONE;
	int r = statefile_read(&override_file, id, &word, NULL, err);

	if (r < 0 && r != -ENOENT)
		return r;
	if (r == 0)
		state = cross_state_parse(word);
	json_add_bool(reply, "knows_id", state != CROSS_NONE);
	if (state != CROSS_NONE && is_decided(peer) && peer != state)
		return error_fail(err, ENOTUNIQ,
				  "an administrator has declared the migration %s here; %s may be "
				  "running at both ends, or at neither: see virsh list",
				  word, domain);
	if (state != CROSS_NONE && (is_decided(peer) || peer == CROSS_NONE)) {
		state = CROSS_NONE;
		statefile_remove(&override_file, id, NULL);
	}
	json_add_string(reply, "state", cross_state_name(state));
	return 0;
}

int cross_serve(struct json_object *args, struct json_object *reply, const struct cross_opts *opts,
		struct ferry_error *err)
{
	const bool from_source = json_get_bool(args, "from_source");
	cross_end_auto struct cross_end end = CROSS_END_INIT(opts);
	const struct cross_record *record = &end.record;
	const enum cross_state peer = cross_state_parse(json_get_string(args, "state"));
	const int64_t wait_ms = from_source ? DESTINATION_WAIT_MS : SOURCE_WAIT_MS;
	char domain[NAME_SIZE], id[NONCE_SIZE], host_id[NONCE_SIZE];
	int r = cross_host_id(opts->deadline, host_id, err);

	if (r < 0)
		return r;
	json_add_string(reply, "host_id", host_id);
	if (json_read_string(args, "domain", domain_name_valid, domain, sizeof domain, err) < 0 ||
	    json_read_string(args, "id", nonce_valid, id, sizeof id, err) < 0)
		return -EINVAL;
	r = cross_end_open(&end, domain, wait_ms, err);
	if (r < 0)
		return r;
	if (strcmp(record->id, id) != 0 || record->is_source == from_source)
		return answer_from_override(id, domain, peer, reply, err);
	json_add_bool(reply, "knows_id", true);
	end.may_boot = true;
	r = cross_take_guest_state(&end, args, err);
	if (r < 0)
		return r;
	r = cross_advance(&end, peer, err);
	if (r < 0)
		return r;
	if (peer == CROSS_ARRIVED)
		cross_add_guest_state(record, reply);
	json_add_string(reply, "state", cross_state_name(record->state));
	return 0;
}

/* Tell the administrator what is left to do. Returns -EINPROGRESS unless this end is done. */
static int report_unsettled(const struct cross_end *end, const char *cause, struct ferry_error *err)
{
	const struct cross_record *record = &end->record;
	const char *domain = record->conv.domain, *host = record->host;

	if (cause[0])
		log_warning("%s", cause);
	if (end->met_stranger && record->is_source && record->state != CROSS_NONE)
		return error_fail(err, EINPROGRESS,
				  "the state of %s at its destination is unknown; make the name %s "
				  "lead to that host, and run: ferry recover %s. If it is lost for "
				  "good, see recover in ferry(8)",
				  domain, host, domain);
	switch (record->state) {
	case CROSS_SENDING:
		return error_fail(err, EINPROGRESS,
				  "%s has left this host, and may be paused on %s; once that "
				  "answers, run: ferry recover %s. If it is lost, add --discard to "
				  "take the guest back",
				  domain, host, domain);
	case CROSS_ARRIVED:
		return error_fail(err, EINPROGRESS,
				  "%s stays paused, because only %s knows whether it may run here; "
				  "run there: ferry recover %s. If that host is lost for good, or "
				  "has no record, and neither it nor its cluster can run the "
				  "guest, add --force here to resume it",
				  domain, host, domain);
	case CROSS_COMMITTED:
		return error_fail(err, EINPROGRESS,
				  "%s belongs to %s, which has not confirmed that it runs it; run "
				  "there or here: ferry recover %s",
				  domain, host, domain);
	case CROSS_ABORTED:
		return error_fail(err, EINPROGRESS,
				  "%s stays here, but %s has not confirmed that it has cleaned up; "
				  "once it answers, run: ferry recover %s. If it is lost, add "
				  "--discard",
				  domain, host, domain);
	default:
		log_warning("%s may not have finished; run there: ferry recover %s", host, domain);
		return 0;
	}
}

/*
 * Whether the source must contact the destination before it acts. The guest may be waiting there,
 * paused, or an administrator may have resumed it there.
 */
static bool must_ask_first(const struct cross_end *end, enum cross_state peer)
{
	const struct cross_record *record = &end->record;

	if (record->state == CROSS_SENDING)
		return end->may_boot && virt_find_instance(record->conv.domain, record->uuid) == 0;
	return record->is_source && record->state == CROSS_COMMITTED && peer == CROSS_UNKNOWN;
}

int cross_settle(struct cross_end *end, enum cross_state peer, struct ferry_error *err)
{
	const struct cross_record *record = &end->record;
	struct ferry_error cause = FERRY_ERROR_INIT;
	enum cross_state told = CROSS_UNKNOWN;
	int r = 0;

	/* A stopped guest has its record before the destination has heard of it. */
	if (record->stopped && !record->host_id[0])
		peer = CROSS_NONE;
	if (peer == CROSS_NONE || !must_ask_first(end, peer))
		r = cross_advance(end, peer, err);
	/* This loop ends, because an end never returns to an earlier state. */
	while (r == 0 && record->state != told && peer != CROSS_NONE) {
		told = record->state;
		peer = exchange(end, &cause);
		r = cross_advance(end, peer, err);
		if (peer == CROSS_UNKNOWN)
			break;
	}
	if (r < 0 || (record->state == CROSS_NONE && peer != CROSS_UNKNOWN))
		return r;
	return report_unsettled(end, cause.text, err);
}

/* Decide the migration as the administrator says, without the other end, and carry that out. */
static int override_state(struct cross_end *end, enum cross_override override,
			  struct ferry_error *err)
{
	enum cross_state state = end->record.state;
	int r;

	if (override == OVERRIDE_RESUME && state != CROSS_ARRIVED)
		return error_set(err, OCF_ERR_ARGS, EINVAL,
				 "--force is only for a guest that has arrived from a host that "
				 "does not answer");
	if (!is_decided(state))
		state = override == OVERRIDE_RESUME ? CROSS_COMMITTED : CROSS_ABORTED;
	r = statefile_write(&override_file, end->record.id, cross_state_name(state), err);
	if (r < 0)
		return r;
	r = cross_end_write(end, state, err);
	if (r < 0)
		return r;
	if (end->record.is_source && state == CROSS_COMMITTED)
		log_warning("%s may have run on %s, so it is not started from its old disks",
			    end->record.conv.domain, end->record.host);
	return apply(end, CROSS_NONE, err);
}

int cross_recover(const char *domain, enum cross_override override, const struct cross_opts *opts,
		  struct cross_outcome *ret_outcome, struct ferry_error *err)
{
	cross_end_auto struct cross_end end = CROSS_END_INIT(opts);
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = cross_end_open(&end, domain, OWN_WAIT_MS, err);
	bool overridden;

	if (r < 0)
		return r;
	end.may_boot = true;
	end.may_discard = override == OVERRIDE_DISCARD;
	/* An override applies only if the two ends cannot reach a decision by themselves. */
	if (end.record.state != CROSS_NONE)
		r = cross_settle(&end, CROSS_UNKNOWN, &cause);
	overridden = r == -EINPROGRESS && override != OVERRIDE_NONE;
	if (overridden)
		r = override_state(&end, override, err);
	else if (r < 0)
		error_copy_as(err, -r, &cause);
	*ret_outcome = cross_get_outcome(&end);
	ret_outcome->overridden = overridden;
	return r;
}
