/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The ownership protocol and the handoff of one guest behind a gate, on two nodes. tests/model/run
 * checks it with spin; doc/design/handoff.md says what it leaves out.
 *
 * Pacemaker is modelled by what it believes and by the order constraints: it may run any action
 * that they allow, however late, so it can also reverse a migration at any step. Up to FAULTS
 * faults occur anywhere: a helper or QEMU is killed, a node crashes, libvirt's last reply is lost,
 * or the replication link fails.
 *
 * -DNO_... removes a safeguard, -DONLY=PROPERTY checks just that one, and -DREACH_... looks for a
 * state that must be possible.
 */
#ifndef FAULTS
#define FAULTS 2
#endif
#ifndef MIGRATIONS
#define MIGRATIONS 2
#endif
#ifndef CLAIMS
#define CLAIMS 2 /* after the first */
#endif

#define peer (1 - n)
#define NOBODY 2

mtype = {
	OFF, INCOMING, PAUSED, RUNNING, /* a domain */
	RESERVED, HELD, RESUMED, /* its run metadata: lib/owner/run_metadata.h */
	NONE, RELEASED, ACQUIRED, /* done ahead of Pacemaker: lib/drbd_agent/handoff_file.h */
	IDLE, PRECOPY, SWITCHOVER, /* libvirt's job */
	RUN, SUCCESSOR, BOOT, REPLACE, REFUSE /* lib/owner/verdict.h */
};

typedef Instance {
	mtype state = OFF;
	mtype meta = RESERVED;
	byte epoch, nonce, claim, migration;
	bool current /* for the proof only: no other copy has run since this one was made */
};

typedef Record { /* lib/owner/record.h; TOKEN is the ID of a migration, or 0 */
	byte epoch = 1, nonce = 1, token;
	bool provisional
};

/* Each node. A crash loses all of this but the replica. */
Instance guest[2];
Record record[2];
bool up[2] = true, primary[2], gate_open[2];
bool outdated[2]; /* for the proof only: the replica has missed a write */
mtype disk_handoff[2] = NONE, gate_handoff[2] = NONE;
byte takeover[2]; /* the migration for which a takeover runs, or 0 */
bool takeover_killed[2], takeover_locked[2];

Instance checkpoint; /* never deleted, so that a stale one can turn up */

bool connected = true;
byte exempt = NOBODY; /* from ferry-fence's ban */

/* The current migration */
mtype job = IDLE;
byte source = NOBODY, migrations, sent_epoch, sent_nonce;
bool succeeded; /* according to libvirt's files */
bool worker_alive, worker_killed, replied;
bool early; /* an early handoff is planned, and has not been given up */
/*
 * The confirmation was sent, or is not needed. Its delay or loss needs no state of its own: that
 * only keeps the target from acting, which it is never obliged to do.
 */
bool confirmed;

/* What Pacemaker believes to be active */
bool vm_active[2], gate_active[2], promoted[2];
byte arriving = NOBODY; /* migrate_to has succeeded, and migrate_from is due on this node */
byte acting = NOBODY;
bool action_killed;

byte nonces = 1, faults;

/* --- The properties */

#define RUNNING_COPIES 1
#define PRIMARIES 2
#define STALE 3
#ifdef ONLY
#define CHECK(property) (ONLY == property)
#else
#define CHECK(property) true
#endif

#define one_running_copy (guest[0].state != RUNNING || guest[1].state != RUNNING)
#define one_primary (!primary[0] || !primary[1])
#define no_stale(n) (guest[n].state != RUNNING || (guest[n].current && !outdated[n]))
#define no_stale_memory (no_stale(0) && no_stale(1))

/* --- DRBD */

#ifdef NO_FENCING
#define may_write(n) primary[n]
#else
#define may_write(n) (primary[n] && (connected || exempt == n))
#endif

inline replicate(n) {
	if
	:: connected ->
		record[peer].epoch = record[n].epoch;
		record[peer].nonce = record[n].nonce;
		record[peer].token = record[n].token;
		record[peer].provisional = record[n].provisional
	:: else -> outdated[peer] = true
	fi
}

/*
 * Without a connection, DRBD calls the fence-peer handler, which must obtain the ban. It refuses if
 * Pacemaker believes the peer to be promoted, or is still demoting it.
 */
inline drbd_primary(n) {
	d_step {
		if
		:: connected -> primary[n] = !primary[peer]
#ifdef NO_FENCING
		:: else -> primary[n] = true
#else
		:: !connected && exempt != peer && !(up[peer] && promoted[peer]) ->
			primary[n] = true; exempt = n; outdated[peer] = true
		:: else
#endif
		fi
	}
}

/* --- Instances */

inline copy(to, from) {
	to.state = from.state; to.meta = from.meta; to.epoch = from.epoch; to.nonce = from.nonce;
	to.claim = from.claim; to.migration = from.migration; to.current = from.current
}

inline clear(i) {
	i.state = OFF; i.meta = RESERVED; i.epoch = 0; i.nonce = 0; i.claim = 0; i.migration = 0;
	i.current = false
}

inline reserve(n) { clear(guest[n]); guest[n].state = PAUSED }

inline resume(n) {
	guest[n].state = RUNNING;
	guest[n].current = guest[n].current || guest[n].meta == RESERVED;
	guest[peer].current = false; checkpoint.current = false
}

inline hold(n) {
	if
	:: guest[n].state == RUNNING ->
		guest[n].state = PAUSED;
		guest[n].meta = (guest[n].meta == RESUMED -> HELD : guest[n].meta)
	:: else
	fi
}

/* --- The ownership protocol: lib/owner/verdict.c and claim.c */

#define G guest[n]
#define R record[n]

#define final_token (R.token && !R.provisional)
#if defined(NO_TOKEN)
#define has_token true
#elif defined(NO_CONFIRMATION)
#define has_token (G.migration == R.token)
#else
#define has_token (G.migration == R.token && (!R.provisional || confirmed))
#endif
#define is_successor (G.meta == HELD && G.migration && G.epoch == R.epoch && has_token)

inline get_verdict(n) {
	if
	:: G.meta == RESERVED -> verdict = BOOT
	:: is_successor -> verdict = SUCCESSOR
	:: G.meta != RESERVED && !is_successor ->
		if
		:: G.claim == R.nonce -> verdict = (final_token -> REFUSE : RUN)
		:: G.claim != R.nonce && !G.migration && G.nonce == R.nonce ->
			verdict = (final_token && G.meta == RESUMED -> REFUSE : RUN)
		:: else ->
			/* Stale, or undecided with its source gone: boot instead. */
			verdict = ((G.epoch < R.epoch -> !R.token : !final_token && !up[peer]) ->
				   REPLACE : REFUSE)
		fi
	fi
}

inline claim_epoch(n) {
	d_step { /* 1 */
		nonces <= CLAIMS;
		nonces++;
		if
		:: verdict == REPLACE -> reserve(n)
		:: verdict == RUN && G.claim == R.nonce -> /* claim_again() */
			G.meta = HELD; G.epoch = R.epoch; G.nonce = R.nonce; G.migration = 0
		:: else
		fi;
		nonce = nonces;
		G.claim = (G.state == OFF -> 0 : nonce)
	}
#ifndef NO_EPOCH
	d_step { /* 2 */
		may_write(n);
		R.epoch++; R.nonce = nonce; R.token = 0; R.provisional = false;
		replicate(n)
	}
#endif
	d_step { /* 3 */
		if
		:: G.state == PAUSED -> resume(n)
		:: else
		fi
	}
	d_step { /* 4 */
		if
		:: G.state != OFF ->
			G.meta = RESUMED; G.epoch = R.epoch; G.nonce = R.nonce;
			G.claim = 0; G.migration = 0
		:: else
		fi;
		nonce = 0
	}
}

inline resume_if_open(n) {
	if
	:: d_step { gate_open[n] && G.state == PAUSED && (job == IDLE || n != source);
		    get_verdict(n) }
		if
		:: verdict != REFUSE -> claim_epoch(n)
		:: else
		fi;
		verdict = REFUSE
	:: !(gate_open[n] && G.state == PAUSED && (job == IDLE || n != source))
	fi
}

/* --- The records of an early handoff. A change cancels the record of its opposite. */

#define begin(file, change) file = (file == NONE -> change : file)
#define done(file, change) file = (file == change -> change : NONE)
#define unconfirmed(n) (disk_handoff[n] == ACQUIRED || gate_handoff[n] == ACQUIRED)

inline undo_handoff(n) {
	d_step {
		if
		:: gate_handoff[n] == ACQUIRED -> gate_open[n] = false; gate_handoff[n] = NONE
		:: else
		fi;
		if
		:: disk_handoff[n] == ACQUIRED && !gate_open[n] ->
			primary[n] = false; disk_handoff[n] = NONE
		:: else
		fi
	}
}

/* --- The source: lib/vm/migration/worker.c, commit.c and recover.c */

#if defined(NO_EXIT_WAIT)
#define migrated (job == SWITCHOVER || succeeded)
#elif defined(NO_PROOF)
#define migrated (job == IDLE && G.state == OFF)
#else
#define migrated succeeded
#endif

inline write_token(n, is_provisional) {
	if
	:: may_write(n) && R.nonce == sent_nonce && R.epoch == sent_epoch ->
		R.token = migrations; R.provisional = is_provisional;
		replicate(n)
	:: else
	fi
}

/* handoff_take_back(): undo the release of the disk */
inline take_back(n) {
	if
	:: gate_handoff[n] == RELEASED && disk_handoff[n] == RELEASED ->
		drbd_primary(n);
		gate_open[n] = primary[n];
		disk_handoff[n] = (primary[n] -> NONE : RELEASED); gate_handoff[n] = disk_handoff[n]
	:: else
	fi
}

/* take_back_if_unclaimed(), for which the fence-peer handler refuses */
#ifdef NO_CONNECTION_CHECK
#define target_is_secondary true
#else
#define target_is_secondary (connected && !primary[peer])
#endif

inline forget_migration() {
	source = NOBODY; succeeded = false; sent_epoch = 0; sent_nonce = 0
}

/* The first thing that an action on the source does */
inline recover(n) {
	d_step {
		source != n || (!worker_alive && job == IDLE);
		if
		:: source == n ->
			if
			:: G.state != OFF || (migrated && target_is_secondary) -> take_back(n)
			:: else
			fi;
			if
			:: migrated && gate_open[n] -> write_token(n, false)
			:: migrated && !gate_open[n] -> confirmed = true
			:: else
			fi;
			forget_migration()
		:: else
		fi
	}
}

/* The worker may notice the switchover late, even after libvirt has resumed the guest. */
inline release(n) {
	d_step { job != PRECOPY; write_token(n, true) }
	d_step {
		early = connected;
		if
		:: early ->
			begin(gate_handoff[n], RELEASED);
			begin(disk_handoff[n], RELEASED);
			gate_open[n] = false
		:: else
		fi
	}
	primary[n] = primary[n] && !early
}

inline commit(n) {
	if
	:: d_step { migrated && early; confirmed = true }
	:: migrated /* there is no early handoff, or it is given up */
	fi;
	d_step { /* the target may promote before this or after it */
		if
		:: !confirmed || target_is_secondary -> take_back(n)
		:: else
		fi
	}
	d_step {
		if
		:: !primary[n] && early -> confirmed = true
		:: else -> write_token(n, false)
		fi
	}
	undo_handoff(n);
	replied = acting == n
}

proctype worker()
{
	byte n, nonce;
	mtype verdict = REFUSE;

end:	do
	:: d_step { worker_alive; n = source }
		{
			if
			:: early -> release(n)
			:: else
			fi;
			if
			:: commit(n)
			:: d_step { job == IDLE && !migrated; take_back(n) }
				/* Roll back: a new epoch makes the target's copy stale. */
				if
				:: d_step { G.state == RUNNING && gate_open[n]; verdict = RUN }
					claim_epoch(n)
				:: else
				fi
			fi
		} unless { worker_killed };
		d_step {
			worker_alive = false; worker_killed = false;
			early = false;
			n = 0; nonce = 0; verdict = REFUSE
		}
	od
}

/* --- The target: lib/vm/storage/takeover.c */

#define has_arrived (G.state == PAUSED && G.meta == HELD && G.migration == takeover[n])
#ifdef NO_PROMOTION_WAIT
#define may_take_over true
#else
#define may_take_over confirmed
#endif
#define source_released (primary[n] || (connected && !primary[peer]))

/* lib/drbd_agent/takeover_lock.h. An action that kills the takeover for its lock is a fault. */
#ifdef NO_LOCK
#define may_lock true
#define locked_out false
#else
#define may_lock (acting != n)
#define locked_out takeover_locked[n]
#endif

proctype takeover_process(byte n)
{
	byte nonce;
	mtype verdict = REFUSE;

end:	do
	:: d_step {
		takeover[n] && has_arrived && may_take_over && source_released && may_lock;
		takeover_locked[n] = true;
		if
		:: !primary[n] -> begin(disk_handoff[n], ACQUIRED)
		:: else
		fi
	   }
		{
			drbd_primary(n);
			if
			:: d_step { primary[n]; done(disk_handoff[n], ACQUIRED); get_verdict(n) }
				if
				:: verdict == SUCCESSOR ->
					d_step {
						if
						:: primary[n] && !gate_open[n] ->
							begin(gate_handoff[n], ACQUIRED);
							gate_open[n] = true;
							done(gate_handoff[n], ACQUIRED)
						:: else
						fi
					}
					claim_epoch(n)
				:: else -> undo_handoff(n)
				fi
			:: !primary[n]
			fi
		} unless { takeover_killed[n] };
		d_step {
			takeover[n] = 0; takeover_killed[n] = false; takeover_locked[n] = false;
			nonce = 0; verdict = REFUSE
		}
	od
}

/* --- Pacemaker and the agents' actions */

inline promote(n) {
	atomic { drbd_primary(n); disk_handoff[n] = (primary[n] -> NONE : disk_handoff[n]) }
}

inline gate_start(n) {
	if
	:: disk_handoff[n] == RELEASED -> promote(n)
	:: else
	fi;
	d_step { gate_open[n] = primary[n] }
	resume_if_open(n);
	gate_handoff[n] = (gate_open[n] -> NONE : gate_handoff[n])
}

inline gate_stop(n) {
	d_step { hold(n); gate_open[n] = false; gate_handoff[n] = NONE }
	undo_handoff(n)
}

inline demote(n) {
	d_step { !gate_open[n]; primary[n] = false; disk_handoff[n] = NONE; promoted[n] = false }
}

inline resume_or_reacquire(n) {
	if
	:: gate_handoff[n] == RELEASED -> gate_start(n)
	:: else -> resume_if_open(n)
	fi
}

inline migrate_to(n) {
	if
	:: d_step {
		G.state == RUNNING && G.meta == RESUMED && gate_open[n] && connected &&
			guest[peer].state == OFF && job == IDLE && !worker_alive && !takeover[peer];
		migrations++;
		source = n; sent_epoch = G.epoch; sent_nonce = G.nonce; succeeded = false;
		job = PRECOPY; guest[peer].state = INCOMING;
		worker_alive = true; replied = false;
		takeover[peer] = migrations; early = !unconfirmed(n); confirmed = !early
	   }
		d_step { replied || !worker_alive; arriving = (replied -> peer : NOBODY);
			 replied = false }
	:: true /* refused */
	fi
}

inline vm_start(n) {
	d_step {
		G.state != INCOMING;
		if
		:: G.state != OFF /* adopt it */
		:: G.state == OFF && guest[peer].state == PAUSED && guest[peer].meta == HELD ->
			copy(G, guest[peer]); clear(guest[peer])
		:: G.state == OFF && guest[peer].state == OFF && checkpoint.state != OFF ->
			copy(G, checkpoint)
		:: G.state == OFF && guest[peer].state == OFF && checkpoint.state == OFF ->
			reserve(n)
		:: else /* it is active on the peer */
		fi
	}
	resume_or_reacquire(n)
}

inline vm_stop(n) {
	if
	:: d_step {
		G.meta != RESERVED && (G.state == RUNNING || G.state == PAUSED);
		hold(n); copy(checkpoint, G); clear(G)
	   }
	:: d_step { clear(G) }
	fi;
	undo_handoff(n)
}

inline power_off(n) {
	up[n] = false; connected = false;
	primary[n] = false; gate_open[n] = false; clear(G);
	disk_handoff[n] = NONE; gate_handoff[n] = NONE;
	takeover_killed[n] = takeover_locked[n];
	takeover[n] = (takeover_locked[n] -> takeover[n] : 0);
	action_killed = action_killed || acting == n;
	if
	:: source == n -> worker_killed = worker_alive; succeeded = false
	:: else
	fi
}

inline fence(n) {
	power_off(n);
	vm_active[n] = false; gate_active[n] = false; promoted[n] = false;
	arriving = NOBODY
}

/* What the constraints of doc/examples/single-primary.crm allow */
#define may_migrate (vm_active[n] && !vm_active[peer] && up[peer] && migrations < MIGRATIONS)
#define may_start_vm (!vm_active[n] && !vm_active[peer])
#define may_start_gate (promoted[n] && !gate_active[n] && !gate_active[peer] && !vm_active[peer])
#define may_demote (promoted[n] && !gate_active[n])
#ifdef NO_ORDER /* without vm1-stop-then-promote */
#define may_promote (!promoted[n] && !promoted[peer])
#else
#define may_promote (!promoted[n] && !promoted[peer] && !vm_active[peer])
#endif

#define ACTION(steps) { steps } unless { action_killed }
#define schedule(condition, belief) \
	d_step { acting == NOBODY && up[n] && (condition) && !locked_out; acting = n; belief }

proctype pacemaker(byte n)
{
	byte nonce;
	mtype verdict = REFUSE;
	bool stopping;

end:	do
	:: d_step {
		acting == NOBODY && !up[n] && (vm_active[n] || gate_active[n] || promoted[n]);
		fence(n)
	   }
	:: if
	   :: schedule(may_migrate, vm_active[peer] = true);
		ACTION(recover(n); migrate_to(n))
	   :: schedule(arriving == n, arriving = NOBODY); /* migrate_from */
		ACTION(recover(n); resume_or_reacquire(n))
	   :: schedule(may_start_vm, vm_active[n] = true);
		ACTION(recover(n); vm_start(n))
	   :: schedule(vm_active[n], stopping = true; vm_active[n] = false; arriving = NOBODY);
		ACTION(recover(n); vm_stop(n))
	   :: schedule(may_start_gate, gate_active[n] = true);
		ACTION(gate_start(n))
	   :: schedule(gate_active[n], stopping = true; gate_active[n] = false);
		ACTION(recover(n); gate_stop(n))
	   :: schedule(may_promote, promoted[n] = true);
		ACTION(promote(n))
	   :: schedule(may_demote, stopping = true);
		ACTION(demote(n))
	   fi;
	   d_step {
		if
		:: action_killed && stopping -> fence(n)
		:: else
		fi;
		acting = NOBODY; action_killed = false;
		stopping = false; nonce = 0; verdict = REFUSE
	   }
	od
}

/* --- The guest, libvirt, DRBD, and faults */

#define fault(condition) faults < FAULTS && (condition); faults++

proctype node(byte n)
{
end:	do
	:: d_step { /* libvirt pauses the guest, and the copy is complete */
		job == PRECOPY && source == n && G.state == RUNNING &&
			guest[peer].state == INCOMING;
		job = SWITCHOVER; G.state = PAUSED;
		copy(guest[peer], G);
		guest[peer].meta = HELD; guest[peer].nonce = 0; guest[peer].migration = migrations
	   }
	:: d_step { /* its last reply arrives, and the source's QEMU exits */
		job == SWITCHOVER && source == n && G.state == PAUSED;
		job = IDLE; succeeded = true; clear(G)
	   }
	:: d_step { /* that reply is lost, and libvirt resumes the source */
		fault(job == SWITCHOVER && source == n && G.state == PAUSED);
		job = IDLE; resume(n)
	   }
	:: d_step { /* the migration is cancelled, or has lost an end */
		job != IDLE && source == n && (job == PRECOPY || G.state == OFF);
		job = IDLE;
		if
		:: guest[peer].state == INCOMING -> clear(guest[peer])
		:: else
		fi
	   }
	:: d_step { /* a Primary's fence-peer handler obtains the ban, and writes go on */
		!connected && primary[n] && exempt == NOBODY;
		exempt = n; outdated[peer] = true
	   }
	:: d_step { /* the node is back, or the link; DRBD resyncs */
		!connected && up[n] && exempt != peer && one_primary && !takeover_killed[peer] &&
			!(worker_killed || action_killed) &&
			(up[peer] || !(vm_active[peer] || gate_active[peer] || promoted[peer])) &&
			!outdated[n];
		up[peer] = true; connected = true; exempt = NOBODY; outdated[peer] = false;
		replicate(n)
	   }
	:: d_step { takeover[n] && !takeover_locked[n]; takeover[n] = 0 } /* it expires, or dies */

	:: d_step { fault(takeover_locked[n]); takeover_killed[n] = true }
	:: d_step { fault(worker_alive && source == n); worker_killed = true }
	:: d_step { fault(acting == n && !action_killed); action_killed = true }
	:: d_step { fault(G.state != OFF); clear(G) } /* QEMU crashes */
	:: d_step { fault(up[n]); power_off(n) }
	:: d_step { fault(connected); connected = false }
	od
}

init
{
	atomic {
		primary[0] = true; gate_open[0] = true;
		guest[0].state = RUNNING; guest[0].meta = RESUMED;
		guest[0].epoch = 1; guest[0].nonce = 1; guest[0].current = true;
		vm_active[0] = true; gate_active[0] = true; promoted[0] = true;
		run worker(); run pacemaker(0); run pacemaker(1);
		run takeover_process(0); run takeover_process(1); run node(0); run node(1)
	}
end:	if
#if defined(REACH_TAKEOVER)
	:: arriving == 1 && takeover_locked[1] && guest[1].state == RUNNING -> printf("REACHED\n")
#elif defined(REACH_OVERLAP)
	:: job == SWITCHOVER && faults == 0 && !primary[0] && migrations == 1 -> printf("REACHED\n")
#elif defined(REACH_RESCUE)
	:: unconfirmed(1) && checkpoint.current && checkpoint.nonce > 1 -> printf("REACHED\n")
#else
	:: CHECK(RUNNING_COPIES) && !one_running_copy -> printf("VIOLATION: two running copies\n")
	:: CHECK(PRIMARIES) && !one_primary -> printf("VIOLATION: two Primaries\n")
	:: CHECK(STALE) && !no_stale_memory -> printf("VIOLATION: stale memory\n")
#endif
	fi;
	assert(false)
}
