/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The ban (lib/fence) and one migration on three DRBD 9 nodes, of which the last has no disk with
 * -DTIEBREAKER. Links break and nodes crash any number of times, and any replica may try to promote
 * at any time. There is one CIB, a crashed node is fenced at once, both ends see a link break
 * together, and a round of the fence-peer handler is atomic. DRBD's quorum is left out.
 *
 * Each NO_... removes a safeguard; REACH_... asserts that the good outcome is never reached.
 */
#ifdef TIEBREAKER
#define DISKS 3
#else
#define DISKS 7
#endif

/* These are sets of nodes. */
byte link[3];		/* the connected peers */
byte excluded[3];	/* the disconnected peers that DRBD knows as Outdated */
byte primary = 1, outdated, token;
byte exempt;		/* empty if there is no ban */
byte updater, update;	/* who is in update_ban(), with its lock, and what it will write */
byte stale;		/* for the proof only: the replicas that lack an acknowledged write */

mtype = { unsent, current, old, gone };
mtype memory = unsent;	/* the copy that node 0 sends to node 1 */

#define ME (1 << n)
#define PEER (1 << p)
#define LOST (DISKS & ~ME & ~link[n])
#define IN_SYNC (DISKS & (ME | link[n]) & ~outdated)
#define WRITES(i) ((primary & (1 << i)) && !(DISKS & ~((1 << i) | link[i] | excluded[i])))
#define SELF_BANNED (exempt && !(exempt & ME))

#define violation(text) printf("VIOLATION: "); printf(text); printf("\n"); assert(false)
#define when(condition, action) if :: condition -> action :: else fi

#ifdef NO_OWN_EXEMPTION
#define MAY_BAN true
#else
#define MAY_BAN (!SELF_BANNED)
#endif

/* What DRBD knows of a peer may be old, because a third node can have readmitted that. */
#ifdef NO_RECHECK
#define BAN_COVERS_LOST true
#else
#define BAN_COVERS_LOST (!LOST || ((exempt & ME) && !(exempt & LOST)))
#endif

#ifdef NO_ROLE
#define PEER_PROMOTED false
#else
#define PEER_PROMOTED (primary & LOST)
#endif

#define HOLDER ((primary & ME) || exempt == ME)
#ifdef NO_HOLDER_UNBAN
#define MAY_UNBAN (HOLDER || !(primary & link[n]))
#else
#define MAY_UNBAN HOLDER
#endif
#ifdef NO_HOLDER_READMIT
#define MAY_READMIT true
#else
#define MAY_READMIT HOLDER
#endif

#ifdef NO_HANDLER_LOCK
#define HANDLER_LOCK true
#else
#define HANDLER_LOCK (updater != ME)
#endif
#ifdef NO_DEMOTE_LOCK
#define DEMOTE_LOCK true
#else
#define DEMOTE_LOCK (updater != ME)
#endif

#ifdef NO_OTHERS
#define HANDLER_BANS PEER
#else
#define HANDLER_BANS (PEER | excluded[n])
#endif

/* The quorum-lost handler of node i ends before DRBD acts on the return of its peer j. */
#ifdef NO_DELAY
#define DELAYED(i, j) false
#else
#define COVERED(i) ((exempt & (1 << i)) && !(exempt & excluded[i]) && updater != (1 << i))
#define DELAYED(i, j) ((primary & (1 << i)) && (DISKS & (1 << j) & ~excluded[i]) && \
		       excluded[i] && !COVERED(i))
#endif

#ifdef NO_TOKEN
#define HAS_TOKEN true
#else
#define HAS_TOKEN (token & ME)
#endif

inline ban(peers) {
	exempt = (exempt -> exempt & ~peers : IN_SYNC);
	excluded[n] = excluded[n] | peers
}

inline check() {
	if
	:: WRITES(0) + WRITES(1) + WRITES(2) > 1 -> violation("two writing Primaries")
	:: WRITES(n) && (stale & ME) -> violation("a Primary lacks a write")
	:: else
	fi
}

/* DRBD outdates a node that hears of a Primary which it reaches only through another node. */
#define NEAR(i) ((link[i] & 1 -> link[0] : 0) | (link[i] & 2 -> link[1] : 0) | \
		 (link[i] & 4 -> link[2] : 0))
#define FAR(i) (primary & (1 << i) -> DISKS & NEAR(i) & ~link[i] & ~primary : 0)
#define outdate_far() outdated = outdated | FAR(0) | FAR(1) | FAR(2)

inline promote() {
	primary = primary | ME; outdate_far(); printf("%d is promoted\n", n); check()
}
#define PROMOTABLE (!(outdated & ME) && !(primary & (ME | link[n] | NEAR(n))))

proctype node(byte n) {
	do
	:: d_step { PROMOTABLE && !(LOST & ~excluded[n]) && BAN_COVERS_LOST -> promote() }
	:: d_step { PROMOTABLE && LOST && !PEER_PROMOTED && MAY_BAN && HANDLER_LOCK ->
		ban(LOST); promote() }
	:: d_step { (primary & ME) && DEMOTE_LOCK ->
		primary = primary & ~ME; printf("%d is demoted\n", n) }
	/* A guest claims an epoch, which clears the token, and writes. */
	:: d_step { WRITES(n) ->
		check(); stale = stale | (DISKS & ~IN_SYNC); token = token & ~IN_SYNC;
		when(memory == current, memory = old); printf("%d writes\n", n) }
	:: d_step { n == 0 && WRITES(n) && memory == unsent && (IN_SYNC & 2) ->
		memory = current; token = IN_SYNC; stale = stale | (DISKS & ~IN_SYNC);
		printf("0 writes the token\n") }
	:: d_step { n == 1 && WRITES(n) && (memory == current || memory == old) && HAS_TOKEN ->
		when(memory == old, violation("stale memory"));
#ifdef REACH_HANDOFF
		when(!link[2], printf("REACHED\n"); assert(false));
#endif
		memory = gone; token = 0 }
	/* update_ban() reads the state first, and writes the CIB later. */
	:: d_step { !updater && (exempt & ME) && IN_SYNC == DISKS && MAY_UNBAN ->
		updater = ME; update = 0; printf("%d decides to unban\n", n) }
	:: d_step { !updater && (exempt & ME & IN_SYNC) && (IN_SYNC & ~exempt) && MAY_READMIT ->
		updater = ME; update = IN_SYNC; printf("%d decides to readmit\n", n) }
	:: d_step { updater == ME ->
		when(exempt & ME, exempt = update); updater = 0; update = 0;
		printf("%d leaves the exempt set at %d\n", n, exempt) }
	:: d_step { link[0] = link[0] & ~ME; link[1] = link[1] & ~ME; link[2] = link[2] & ~ME;
		link[n] = 0; primary = primary & ~ME; when(updater == ME, updater = 0; update = 0);
		printf("%d crashes\n", n) }
	od
}

proctype connection(byte n; byte p) {
	do
	:: d_step { n < p && (link[n] & PEER) ->
		link[n] = link[n] & ~PEER; link[p] = link[p] & ~ME; printf("%d-%d breaks\n", n, p) }
	:: d_step { (primary & ME) && (LOST & PEER & ~excluded[n]) && MAY_BAN && HANDLER_LOCK ->
		ban(HANDLER_BANS); outdate_far(); printf("%d bans %d\n", n, p); check() }
	/* A Secondary that notices the loss first outdates itself, and no handler is called. */
	:: d_step { FAR(n) & PEER & ~excluded[n] ->
		outdate_far(); excluded[n] = excluded[n] | PEER;
		printf("%d tells %d that it is outdated\n", p, n); check() }
	/* The handshake outdates the older replica. A Primary cannot be that. */
	:: d_step { n < p && !(link[n] & PEER) && (primary & (ME | PEER)) != (ME | PEER) &&
		    !(primary & stale & (ME | PEER)) && !DELAYED(n, p) && !DELAYED(p, n) ->
		link[n] = link[n] | PEER; link[p] = link[p] | ME;
		excluded[n] = excluded[n] & ~PEER; excluded[p] = excluded[p] & ~ME;
		when(DISKS & ~stale & (ME | PEER), outdated = outdated | (stale & (ME | PEER)));
		outdate_far(); printf("%d-%d connects\n", n, p) }
	/* A resync ends UpToDate only if its source follows no Primary that its target lacks. */
	:: d_step { (IN_SYNC & ME) && (link[n] & outdated & PEER) && !(stale & ME) &&
		    !(primary & link[n] & ~link[p]) ->
		outdated = outdated & ~PEER; stale = stale & ~PEER;
		token = (token & ME -> token | PEER : token & ~PEER);
		when(link[p] & stale, outdated = outdated | (link[p] & stale & ~primary));
		printf("%d resyncs %d\n", n, p) }
	od
}

init {
	atomic {
		link[0] = 6; link[1] = 5; link[2] = 3;
		run node(0); run node(1); when(DISKS & 4, run node(2));
		run connection(0, 1); run connection(0, 2); run connection(1, 2);
		run connection(1, 0); run connection(2, 0); run connection(2, 1)
	}
}
