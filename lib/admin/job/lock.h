/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The lock that lets only one administrative command work on a guest. See doc/design/jobs.md.
 *
 * It has two parts. A flock on this node is held while the command runs. In a cluster, an entry in
 * the CIB names the command and this node, and stays for as long as the job has a journal here. An
 * entry whose node has neither the flock nor the journal is stale: it stops no command, and the
 * next job replaces it. Where Pacemaker is not running, there is only the flock.
 *
 *	job_lock_auto struct job_lock lock = JOB_LOCK_INIT;
 *
 *	r = job_lock_take(&lock, domain, JOB_REMOVE, dry_run, deadline, err);
 *
 * The lock is not recursive: a job that runs inside another one relies on the outer job's lock.
 * Functions return 0, -EBUSY if another job has the guest, or another -errno.
 */
#pragma once

#include <glib.h>
#include <libxml/tree.h>

#include "lib/admin/remote/call.h"
#include "lib/util/cleanup.h"
#include "lib/util/ids.h"

enum job_kind {
	/* These share one journal, so each may take the lock over from the others. */
	JOB_CONVERT,
	JOB_CONVERT_TO_PLAIN,
	JOB_CONVERT_ABORT,
	JOB_RESTORE_NEW, /* while ferry restore creates the guest */
	JOB_CROSS, /* either end of a cross-cluster migration; its record is its journal */
	/* These have no journal, so they hold the lock only while they run. */
	JOB_ADOPT,
	JOB_BACKUP,
	JOB_CONFIGURE,
	JOB_DISK, /* its journal is on all nodes, and excludes only other changes of disks */
	JOB_EDIT,
	JOB_REMOVE,
	JOB_REPAIR,
	JOB_RESTART,
	JOB_RESTORE,
	JOB_SAVE,
	JOB_UNKNOWN, /* of a newer version of Ferry */
};

/* The part of a lock that is in the CIB. */
struct job_entry {
	char domain[NAME_SIZE];
	char node[NAME_SIZE]; /* runs the command, and has the journal */
	char nonce[NONCE_SIZE]; /* tells this entry from a later one; "" if there is no entry */
	enum job_kind kind;
	/*
	 * A resource that Pacemaker may recover in spite of the job until that holds it, or "". The
	 * job sets this before job_lock_cluster(), and must expect to lose its lock with its node.
	 */
	char resource[NAME_SIZE];
};

struct job_lock {
	int fd; /* of the flock, or -1 */
	struct job_entry entry;
};

#define JOB_LOCK_INIT { .fd = -1 }

/*
 * Take both parts, without waiting. A DRY_RUN is refused alike, but does not change the CIB. If
 * Pacemaker does not answer, the abort of a conversion on this node gets only the flock.
 */
int job_lock_take(struct job_lock *lock, const char *domain, enum job_kind kind, bool dry_run,
		  struct ferry_deadline deadline, struct ferry_error *err);

/* The first half of job_lock_take(): take the flock, waiting until DEADLINE. */
int job_lock_node(struct job_lock *lock, const char *domain, struct ferry_deadline deadline,
		  struct ferry_error *err);

/* The second half, which advances the CIB's epoch. It may be repeated to change the KIND. */
int job_lock_cluster(struct job_lock *lock, enum job_kind kind, bool dry_run,
		     struct ferry_deadline deadline, struct ferry_error *err);

/*
 * For a recovery that must not depend on the CIB, and so has only the flock: if an earlier job of
 * this KIND on this node has left an entry, make it LOCK's. This does not change the CIB.
 */
int job_lock_reclaim(struct job_lock *lock, enum job_kind kind, struct ferry_deadline deadline,
		     struct ferry_error *err);

/* Delete LOCK's entry, if any, even if the job still has a journal. A failure is only logged. */
void job_unlock_cluster(struct job_lock *lock);

/* Release the flock, and delete the entry unless the job has a journal. May be repeated. */
void job_unlock(struct job_lock *lock);
#define job_lock_auto ferry_cleanup(job_unlock)

/* For a command that takes no lock: fail if the CIB's CONFIGURATION has a job for DOMAIN. */
int job_check_unlocked(const xmlNode *configuration, const char *domain,
		       struct ferry_deadline deadline, struct ferry_error *err);

/* Whether two whole CIBs have the same configuration, apart from the locks of any guests. */
bool job_same_configuration(xmlDoc *cib, xmlDoc *other);

/* Whether a process on this node, which may be the caller, has the flock of DOMAIN. */
bool job_is_running(const char *domain);

/* Showing jobs */

enum job_state {
	JOB_STALE,
	JOB_RUNNING,
	JOB_UNFINISHED,
	JOB_UNREACHABLE, /* its node does not answer */
};

/* The valid entries in CONFIGURATION, as an array of struct job_entry that the caller frees. */
GArray *job_list(const xmlNode *configuration);

/*
 * A conversion has no entry if Ferry 0.1.0 began it, or if the CIB has been replaced since. So a
 * node lists its JOURNALS, as an object with the command for each domain, which the caller
 * releases. Those that ENTRIES lacks are added to it, without a nonce.
 */
struct json_object *job_list_journals(void);
void job_add_journals(GArray *entries, const char *node, struct json_object *journals);

/* Ask the node of ENTRY, by job_op_state. SELF is the name of this node. */
enum job_state job_get_state(const struct job_entry *entry, const char *self,
			     struct ferry_deadline deadline);
extern const struct node_op job_op_state;

/*
 * The state of a job whose node does not answer. A job without a journal is stale once that node
 * has been fenced or shut down: it cannot change the CIB, and has left nothing there to finish. So
 * is a job whose entry names a resource that has no hold.
 */
enum job_state job_infer_state(const struct job_entry *entry, struct ferry_deadline deadline);

/* The members domain, command, node, state, finish and message. The caller releases the result. */
struct json_object *job_describe(const struct job_entry *entry, enum job_state state);
