/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * COLO on two nodes: the rules of lib/colo/rules.c, under power losses, crashes of QEMU, a broken
 * replication link, a partition, and a Pacemaker that is stopped for maintenance. Messages are
 * delayed, and Pacemaker promotes whichever node it may, whatever the scores say.
 *
 * Whenever a guest acknowledges a write, no other guest may be able to (TWO_GUESTS), and it must
 * have all that were acknowledged before (STALE). -DNO_... removes a safeguard; see run.
 */
#define FAULTS 2
#define SESSIONS 2

mtype = { IDLE, RECEIVING, SECONDARY, TAKING_OVER, UNPROTECTED, COPYING, PRIMARY, ISOLATED,
	  UNKNOWN, INCONSISTENT, REPLICA, ORIGINAL, NEWEST };

typedef member {
	mtype phase = IDLE;
	mtype disk = UNKNOWN;
	byte session;
	bool handed_over;
	byte challenge, response
};

member node[2], sent[2], heard[2]; /* sent and heard by that node */
bool in_flight[2], present[2]; /* present: in that node's view, its peer is */
bool off[2], fenced[2], promoted[2], maintenance[2];
byte confirmed[2];
bool complete[2]; /* has all acknowledged writes: in its QEMU, or without one on its disk */
bool linked; /* the two QEMUs replicate */
bool partitioned;
byte faults, sessions;

#define self node[n]
#define peer heard[n]
#define other (1 - n)
#define unconfirmed (confirmed[n] != self.challenge)
#define connected (!off[0] && !off[1] && !partitioned)
#define same_session (self.session && self.session == peer.session)
#define has_guest(m) (m.phase != IDLE && m.phase != RECEIVING && m.phase != SECONDARY)
#define is_alone(m) (m.phase == UNPROTECTED || m.phase == COPYING)
#define peer_outdated (peer.phase == IDLE && (peer.disk == INCONSISTENT || peer.disk == REPLICA))

#ifdef NO_BAR
#define peer_barred true
#else
#define peer_barred (peer_outdated || (!present[n] && (fenced[other] || maintenance[other])))
#endif

#ifdef NO_RECORD
#define may_boot (self.disk != INCONSISTENT && self.disk != UNKNOWN)
#else
#define may_boot (self.disk == NEWEST)
#endif

#ifdef NO_SYNC
#define is_synchronized (self.phase == SECONDARY || self.phase == RECEIVING)
#else
#define is_synchronized (self.phase == SECONDARY)
#endif

#ifdef NO_FENCING
#define other_is_demoted (!promoted[other] || !connected)
#else
#define other_is_demoted (!promoted[other])
#endif

#define check(property, name) if :: !(property) -> printf(name); assert(false) :: else fi

inline copy(to, from)
{
	to.phase = from.phase; to.disk = from.disk;
	to.session = from.session; to.handed_over = from.handed_over;
	to.challenge = from.challenge; to.response = from.response
}

inline forget(m)
{
	m.phase = IDLE; m.disk = UNKNOWN; m.session = 0; m.handed_over = false;
	m.challenge = 0; m.response = 0
}

inline lose_qemu()
{
	complete[n] = complete[n] && self.phase != TAKING_OVER;
	self.phase = IDLE;
	linked = false
}

inline disconnect()
{
	present[0] = false; present[1] = false; in_flight[0] = false; in_flight[1] = false;
	forget(sent[0]); forget(sent[1])
}

inline power_off()
{
	lose_qemu();
	disconnect();
	forget(heard[n]);
	self.session = 0; self.handed_over = false; self.challenge = 0; self.response = 0;
	off[n] = true; confirmed[n] = 0; maintenance[n] = false; partitioned = false
}

proctype cluster_node(bit n)
{
	do
	/* The guest acknowledges a write. colo-compare holds the output of a broken pair. */
	:: d_step { is_alone(self) || (self.phase == PRIMARY && linked) ->
		check(!is_alone(node[other]), "VIOLATION: TWO_GUESTS\n");
		check(complete[n], "VIOLATION: STALE\n");
		complete[other] = self.phase == PRIMARY && complete[other] }

	/* The process group. What a node has said stays known after it has left. */
	:: d_step { connected && !in_flight[n] -> copy(sent[n], self); in_flight[n] = true }
	:: d_step { in_flight[other] ->
		copy(peer, sent[other]); forget(sent[other]);
		in_flight[other] = false; present[n] = true; self.response = peer.challenge;
		confirmed[n] = (peer.disk == ORIGINAL -> peer.response : confirmed[n]) }

	/* The supervisor without a guest */
	:: d_step { !off[n] && self.phase == IDLE && self.disk == ORIGINAL && peer.disk == NEWEST ->
		self.disk = REPLICA }
	:: d_step { !off[n] && self.phase == IDLE && self.disk == ORIGINAL && peer_outdated ->
		self.disk = NEWEST }
	:: d_step { self.phase == IDLE && self.disk != NEWEST && present[n] &&
		peer.phase == COPYING && !same_session ->
		self.phase = RECEIVING; self.disk = INCONSISTENT; self.session = peer.session;
		self.handed_over = false; complete[n] = false }
	:: d_step { self.phase == RECEIVING && present[n] && same_session &&
		peer.phase == PRIMARY -> self.phase = SECONDARY; self.disk = REPLICA }
	:: d_step { self.phase == RECEIVING -> lose_qemu() }
	:: d_step { self.phase == SECONDARY &&
		(peer.disk == NEWEST || (present[n] && peer.phase == ISOLATED)) -> lose_qemu() }
	:: d_step { self.phase == SECONDARY && peer.handed_over && same_session ->
		self.phase = TAKING_OVER; self.disk = INCONSISTENT; linked = false }

	/* The supervisor with the guest */
	:: d_step { self.phase == TAKING_OVER -> self.phase = UNPROTECTED; self.disk = NEWEST }
	:: d_step { self.phase == UNPROTECTED && promoted[n] && present[n] && peer.phase == IDLE &&
		sessions < SESSIONS -> sessions++; self.session = sessions; self.phase = COPYING }
	:: d_step { self.phase == COPYING -> self.phase = UNPROTECTED }
	:: d_step { self.phase == COPYING && present[n] && same_session &&
		peer.phase == RECEIVING && node[other].phase == RECEIVING ->
		self.phase = PRIMARY; self.disk = ORIGINAL; linked = true; complete[other] = true }
	:: d_step { self.phase == PRIMARY -> self.phase = ISOLATED; linked = false }
	:: d_step { self.phase == ISOLATED && peer_barred ->
		self.phase = UNPROTECTED; self.disk = NEWEST }

	/* Pacemaker: promote, demote, fence, and probe */
	:: d_step { !off[n] && !maintenance[n] && other_is_demoted && self.phase == IDLE &&
		may_boot && !promoted[n] && !(present[n] && peer.phase != IDLE) ->
		promoted[n] = true; self.phase = UNPROTECTED; self.handed_over = false }
	:: d_step { !maintenance[n] && other_is_demoted && is_synchronized && !unconfirmed &&
		!(present[n] && has_guest(peer)) ->
		promoted[n] = true; self.phase = TAKING_OVER; self.disk = INCONSISTENT;
		linked = false }
	:: d_step { !maintenance[n] && other_is_demoted && has_guest(self) -> promoted[n] = true }
	:: d_step { !off[n] && promoted[n] ->
		self.handed_over = self.phase == PRIMARY && linked && peer.phase == SECONDARY;
		lose_qemu(); promoted[n] = false }
	:: d_step { (off[n] || partitioned) && !fenced[n] ->
		power_off(); fenced[n] = true; promoted[n] = false }
	:: d_step { off[n] -> off[n] = false; fenced[n] = false; promoted[n] = false }
	:: d_step { maintenance[n] ->
		maintenance[n] = false;
#ifndef NO_PROBE
		self.challenge = faults
#endif
		}

	/* Faults */
	:: d_step { faults < FAULTS && !off[n] -> faults++; power_off() }
	:: d_step { faults < FAULTS && self.phase != IDLE -> faults++; lose_qemu() }
	:: d_step { faults < FAULTS && linked -> faults++; linked = false }
	:: d_step { faults < FAULTS && connected -> faults++; partitioned = true; disconnect() }
	:: d_step { partitioned -> partitioned = false }
	:: d_step { faults < FAULTS && !off[n] && !promoted[n] && !has_guest(self) &&
		!maintenance[n] -> faults++; maintenance[n] = true }
#ifdef REACH_FAILBACK
	:: d_step { n == 0 && self.phase == TAKING_OVER -> check(false, "REACHED\n") }
#endif
	od
}

init
{
	atomic {
		node[0].disk = NEWEST;
		complete[0] = true;
		run cluster_node(0);
		run cluster_node(1)
	}
}
