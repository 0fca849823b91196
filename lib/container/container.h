/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A container on this node: its parameters, its state and its runtime (doc/design/containers.md).
 *
 * CRIU cannot leave a container paused, so the counterpart of a held domain is a complete dump in
 * the staging directory. Like a held domain, it runs again only through owner_resume().
 */
#pragma once

#include <glib.h>
#include <limits.h>
#include <sys/types.h>

#include "lib/checkpoint/store.h"
#include "lib/owner/claim.h"
#include "lib/owner/shared.h"
#include "lib/util/cleanup.h"
#include "lib/util/json_fields.h"
#include "lib/util/statefile.h"

#define CONTAINER_NAME_MAX 96
#define CONTAINER_NAME_RULE \
	"a name has 1 to 96 of the characters A-Z a-z 0-9 . _ -, and begins with a letter or " \
	"digit"

/* Each container has a staging directory here, for dumps on their way to and from the store. */
#define CONTAINER_STAGING STATEFILE_LIB "/container"
#define PRE_DUMP_SUBDIR "pre-dump"

#define DISCARD_COMMAND "ferry-container discard --name"

#define CONTAINER_RETRY_MS 1000 /* between two attempts to reach the runtime or the CIB */
#define FINGERPRINT_SIZE 33
#define ANONYMOUS_VOLUMES_MAX 32

enum container_stop_mode { CONTAINER_SHUTDOWN, CONTAINER_CHECKPOINT, CONTAINER_DESTROY };

/* ocf_ferry_container(7) describes these. Strings that are not set are NULL. */
struct container_opts {
	const char *name;
	const char *image, *run_opts, *run_cmd; /* for podman */
	bool allow_pull;
	const char *bundle, *ip, *nic, *gateway; /* for an OCI bundle */
	const char *runtime;
	const char *mount_points;
	const char *monitor_cmd;
	enum container_stop_mode stop_mode;
	bool force_kill;
	const char *store; /* checkpoint_store */
	const char *checkpoint_peers;
	bool compress, pre_dump;
	unsigned int bandwidth_mib;
	bool stale_fails, full_fails;

	const char *node;
	const char *instance; /* Pacemaker's resource ID; NULL if run by hand */
	const char *target; /* of migrate_to */
	bool probe;
	struct ferry_deadline deadline;
};

/* How a dump was made, and so how it must be restored. */
struct dump_format {
	bool incremental; /* the dump refers to pages of the pre-dump */
	bool tcp_established; /* connections were dumped; otherwise a restore closes them */
	char apparmor_profile[NAME_SIZE]; /* podman's profile for the container, or "" */
	char parameters[FINGERPRINT_SIZE]; /* container_digest_parameters(); "" if unknown */
	int64_t written_ms; /* no write by the container has a later time stamp; 0 if unknown */
	int64_t other_epochs; /* the sum of the resource's epochs under other names */
	char writable_paths[PATH_MAX]; /* as in struct container_info */
	char shared_paths[PATH_MAX]; /* shared file systems at or below writable_paths */
	char local_paths[PATH_MAX]; /* writable_paths that provably were on no shared file system */
	char disks[OWNER_DISKS_SIZE]; /* for the owner record; see shares_note_drbd() */
};

/* What one action leaves for the next, in /run/ferry/container/NAME.json. */
struct container_state {
	char runtime[8]; /* "podman", "runc" or "crun" */
	struct run_meta meta;
	char instance[NAME_SIZE]; /* the resource that owns the container; "" if unknown */
	char store[STORE_NAME_SIZE]; /* checkpoint_store when its epoch began; "" if unknown */
	char fingerprint[FINGERPRINT_SIZE]; /* from container_prepare(); "" if unknown */

	/* The staging directory has a complete dump, from which nothing has run. */
	bool dumped;
	struct dump_format format;

	bool dumping; /* a dump has begun and not succeeded, and nothing has run from it */
	bool restore_failed; /* a restore has failed, and container_settle_restore() is still due */
	bool restored; /* the container and its anonymous volumes were made from a dump */

	/* The first process, so that a monitor need not run the runtime. 0 if unknown. */
	pid_t pid;
	uint64_t start_time;
	char id[NAME_SIZE]; /* of the container that has this process; "" if unknown */
	bool has_healthcheck;
	char netns[NAME_SIZE]; /* as in struct container_info */
};

enum container_status { CONTAINER_ABSENT, CONTAINER_STOPPED, CONTAINER_RUNNING, CONTAINER_PAUSED };

/* As reported by the runtime. */
struct container_info {
	enum container_status status;
	bool is_partial; /* the runtime has no space to answer: only STATUS, ID and NETNS are set */
	bool name_taken; /* another container has the name; the status is then CONTAINER_ABSENT */
	bool ran_outside; /* the resource's container was started outside Ferry, and has exited */
	bool may_have_written; /* with either of these: it may have changed the resource's data */
	char last_run[NAME_SIZE]; /* identifies the run that has ended; "" if active or unknown */
	char id[NAME_SIZE]; /* for the runtime's commands */
	pid_t pid; /* of the first process; 0 unless running or paused */
	char runtime[8]; /* "runc" or "crun"; "" for any other */
	char criu_dir[PATH_MAX]; /* CRIU's working directory, with its logs; "" if there is none */
	bool address_moves; /* it has its own network namespace, with the same address everywhere */
	char writable_paths[PATH_MAX]; /* the host paths of its writable mounts, one per line */
	char writable_targets[PATH_MAX]; /* their mount points in the container */
	bool has_unlisted_volumes; /* those two lists are incomplete */

	/* podman only */
	char image[NAME_SIZE]; /* the ID */
	char apparmor_profile[NAME_SIZE]; /* or "" */
	char netns[NAME_SIZE]; /* with address_moves, its network namespace for ip(8); or "" */
	char stop_signal[16]; /* a name or a number; "" if unknown */
	bool labelled; /* it was created by Ferry */
	bool same_command; /* it was created with exactly this image, run_opts and run_cmd */
	bool has_healthcheck, unhealthy;
	bool restarts; /* its restart policy lets podman start it after a boot */
	char named_volume[NAME_SIZE]; /* a named volume or temporary overlay that it uses, or "" */
	char anonymous_volumes[ANONYMOUS_VOLUMES_MAX][NAME_SIZE]; /* unused ones are "" */
	char volume_dir[PATH_MAX]; /* their files are in NAME/_data below this; "" if unknown */
	int64_t started_ms, finished_ms; /* by the wall clock; 0 if unknown */
};

/* The pre-dump and the dump are stored as two checkpoints, under different domain names. */
enum part { PART_PRE_DUMP, PART_DUMP, PART_COUNT };

struct container {
	const struct container_opts *opts;
	const struct container_driver *driver;
	struct container_state state;
	struct container_info info; /* set by container_refresh() */
	struct ferry_deadline deadline; /* of the present step of the action */
	bool is_stopping; /* the action is a stop, whose failure gets the node fenced */
	bool may_lose_dump; /* that stop accepts an answer that hides the runtime's own dump */
	bool is_monitoring; /* the action is a monitor or a probe */

	char uuid[UUID_SIZE]; /* derived from the name */
	char staging[PATH_MAX], pre_dump_dir[PATH_MAX], dump_dir[PATH_MAX];
	struct store store; /* checkpoint_store */
	char domains[PART_COUNT][NAME_SIZE]; /* of its checkpoints */
	struct owner_shared shared;
};

/* The members of struct dump_format. Reading them cannot fail. */
extern const struct json_field dump_format_fields[];

bool container_name_valid(const char *name);

/*
 * Read the state of the container that OPTS names. OPTS must outlive CT. A container that was
 * started with other parameters keeps its runtime.
 */
int container_init(struct container *ct, const struct container_opts *opts,
		   struct ferry_error *err);

/* Read CT->state again, after another process has changed it. */
int container_read_state(struct container *ct, struct ferry_error *err);

int container_write_state(const struct container *ct, struct ferry_error *err);

/*
 * Record whether the last health check has failed. The memory of such a container is not saved,
 * because recovering it must not bring the fault back. Needs no lock.
 */
void container_set_failed(const struct container *ct, bool failed);

bool container_has_failed(const struct container *ct);

/*
 * Whether to repeat a call of the runtime that has returned R with the error CAUSE. That is so if R
 * is -EIO (the runtime has failed or was killed), CT->is_stopping is set, and DEADLINE leaves time.
 * Before returning true, this logs and clears CAUSE, and sleeps for a second.
 */
bool container_should_retry(const struct container *ct, int r, struct ferry_deadline deadline,
			    struct ferry_error *cause);

/* Update CT->info. After an error it is unchanged. */
int container_refresh(struct container *ct, struct ferry_error *err);

/* Returns -EEXIST (OCF_ERR_INSTALLED) if CT->info says that another container has the name. */
int container_check_name(const struct container *ct, struct ferry_error *err);

/* Whether the container's FILE has other content than TEXT. False if it is missing or empty. */
bool container_file_differs(const struct statefile *file, const struct container *ct,
			    const char *text);

/* Record the first process of CT->info in CT->state, which the caller then writes. */
void container_note_process(struct container *ct);

/* Whether CT->state names PID as the container's first process, and that is still alive. */
bool container_has_process(const struct container *ct, pid_t pid);

/* Whether the container is running or paused, according to CT->info. */
bool container_is_active(const struct container *ct);

/*
 * Whether CRIU has ended the container, and the only dump is the runtime's own. container_resume()
 * restores that, and container_destroy() would delete it.
 */
bool container_is_unexported(const struct container *ct);

/* Kill the container and any CRIU that works on it, and remove it from its runtime. */
int container_destroy(struct container *ct, struct ferry_error *err);

/* Delete the state and the staging directory. */
void container_forget(struct container *ct);

/* Get the checkpoint in the owner record of the container NAME. Its ID is "" if there is none. */
int container_find_saved(const char *name, struct ferry_deadline deadline,
			 struct owner_checkpoint *ret_checkpoint, struct ferry_error *err);

/* Whether checkpoint_store is a separate directory on each node. */
bool container_store_is_local(const struct container_opts *opts);

/* Flush the file system of DIR. The kernel reports lost writes only once, so this records them. */
int container_sync(const struct container *ct, const char *dir);

/*
 * Returns -EUCLEAN if container_sync() has seen lost writes since the last container_forget(). The
 * memory must then be neither saved nor restored.
 */
int container_check_writes(const struct container *ct, struct ferry_error *err);

/* Make the anonymous volumes durable. Call this before deleting what they were restored from. */
int container_flush_volumes(struct container *ct, struct ferry_error *err);
