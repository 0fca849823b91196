/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A cross-cluster migration: the table in lib/admin/cross/protocol.c, libvirt's migration, lost and
 * late messages, and crashes of both ends. The guest writes only a few times, and its disk is the
 * number of the last write. Records are durable. The administrator's --force and --discard are left
 * out.
 *
 * Each NO_... removes a safeguard; REACH_... asserts that the good outcome is never reached.
 */
mtype = { unknown, none, sending, receiving, arrived, committed, aborted, off, paused, running };

#define WRITES 2
#define CRASHES 2

mtype source = sending, target = receiving;	/* the records */
mtype from_source = unknown, from_target = unknown; /* the last message, which may be old */
mtype source_vm = running, target_vm = off;
bool barred;		/* nothing starts the guest at the source; until then it may fail over */
bool job = true;	/* libvirt's migration */
bool proof;		/* of its success, in libvirt's log */
bool complete;		/* libvirt at the target has all of it */
bool installed, applied;
byte last = 1, source_disk = 1, target_disk, target_cache, crashes;

#define NO_DISK 0

#define violation(text) printf("VIOLATION: "); printf(text); printf("\n"); assert(false)

inline check() {
	if
	:: source_vm == running && target_vm == running -> violation("two running copies")
	:: source_vm == running && source_disk != last -> violation("the source lacks a write")
	:: target_vm == running && target_cache != last -> violation("the target lacks a write")
	:: source_disk != last && target_disk != last -> violation("a write is nowhere")
	:: source == none && target == none && barred && !installed -> violation("no end has it")
	:: else
	fi
}

active proctype guest() {
	do
	:: atomic { source_vm == running && last <= WRITES ->
		last++; source_disk = last; check() }
	:: atomic { target_vm == running && last <= WRITES ->
		last++; target_disk = last; target_cache = last; check() }
	od
}

active proctype libvirt() {
	do
	:: atomic { job && source_vm == running && target == receiving && !complete ->
		source_vm = paused; target_cache = source_disk;
		target_vm = paused; complete = true }
	/* The confirmation arrives, */
	:: atomic { job && complete && source_vm == paused ->
		source_vm = off; proof = true; job = false }
	/* or anything fails, even after the target has all. */
	:: atomic { job ->
		job = false;
		if :: source_vm == paused -> source_vm = running :: else fi; check() }
	od
}

#ifdef NO_PROOF
#define MOVED (!job && source_vm == off)
#else
#define MOVED (!job && source_vm == off && proof)
#endif

#ifdef NO_ARRIVAL
#define HAS_ARRIVED true
#else
#define HAS_ARRIVED (from_target == arrived)
#endif

#ifdef NO_HOLD
#define IS_HELD true
#else
#define IS_HELD barred
#endif

active proctype source_end() {
	do
	:: from_source = source
	:: from_source = unknown
	:: atomic { source == sending -> barred = true }
	:: atomic { source == sending && MOVED && HAS_ARRIVED && IS_HELD -> source = committed }
	:: atomic { source == sending && MOVED && (from_target == aborted || from_target == none) ->
		source = aborted }
	:: atomic { source == sending && !job && !MOVED -> source = aborted }
	:: atomic { source == aborted && !applied -> barred = false; applied = true }
	:: atomic { source == committed && !applied -> applied = true }
	:: atomic { applied && source != none && from_target == none -> source = none }
#ifdef NO_BAR
	:: atomic { source_vm == off && !applied -> source_vm = running; check() }
#endif
	:: atomic { source_vm == off && !barred -> source_vm = running; proof = false; check() }
	:: atomic { crashes < CRASHES ->
		crashes++; source_vm = off; job = false; from_target = unknown;
		if :: proof = false :: skip fi }
	od
}

active proctype target_end() {
	do
	:: from_target = target
	:: from_target = unknown
	:: atomic { target == receiving && complete && target_vm == paused ->
#ifndef NO_FLUSH
		target_disk = target_cache;
#endif
		target = arrived }
	/* It may have looked just before the arrival. */
	:: atomic { target == receiving && from_source != sending -> target = aborted }
	:: atomic { target == arrived && from_source == committed -> target = committed }
	:: atomic { target == arrived && from_source == aborted -> target = aborted }
#ifdef NO_DOUBT
	:: atomic { target == arrived && from_source == unknown -> target = committed }
#endif
#ifdef NO_PROMISE
	:: atomic { target == arrived && from_source == unknown -> target = aborted }
#endif
	:: atomic { target == aborted ->
		target_vm = off; target_disk = NO_DISK; target_cache = NO_DISK;
		target = none; check() }
	:: atomic { target == committed -> installed = true; target = none }
	:: atomic { (target == committed || installed) && target_vm != running ->
#ifdef REACH_MEMORY
		if :: target_vm == paused -> printf("REACHED\n"); assert(false) :: else fi;
#endif
		target_vm = running; check() }
	:: atomic { crashes < CRASHES ->
		crashes++; target_vm = off; target_cache = target_disk; from_source = unknown }
	od
}

active proctype observer() {
	atomic { source == none && target == none -> check() }
}
