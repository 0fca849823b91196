/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Live migration with the disks to another cluster or host, which shares nothing with this one but
 * root's ssh. See doc/design/cross-cluster.md. Functions return 0 or -errno unless noted.
 */
#pragma once

#include "lib/admin/convert/convert.h"
#include "lib/admin/cross/protocol.h"
#include "lib/admin/remote/call.h"

/* The verb of ferry(8) that calls cross_receive(), and the operation that calls cross_serve(). */
#define CROSS_VERB "incoming"
#define CROSS_OPERATION "cross-settle"

struct cross_opts {
	struct ferry_deadline deadline;
	/* Add the resources of CONV's guest, unmanaged. With CHECK, only test that this works. */
	int (*configure)(const void *arg, const struct conversion *conv, bool check,
			 struct ferry_error *err);
	const void *arg;
	bool recreate; /* as in struct convert_opts; only for this host */
};

/* The strings are the options of ferry migrate, and are NULL if those are not given. */
struct cross_request {
	const char *guest, *host;
	const char *vg, *pool, *peer, *network;
	const char *networks; /* OLD=NEW,... */
	const char *assume_shared; /* TARGET,... */
	char *const *params; /* NAME=VALUE, then NULL */
	unsigned int bandwidth_mib; /* MiB/s; 0: unlimited */
	bool force, dry_run;

	/* Called once both ends have agreed, before anything changes. */
	void (*planned)(void *arg, struct json_object *report);
	/* About once a second, in bytes: for each disk's target, then for NULL, the memory. */
	void (*progress)(void *arg, const char *disk, uint64_t done, uint64_t total);
	bool (*cancelled)(void *arg);
	void *arg;
};

/*
 * The source's end. The process must ignore SIGPIPE. It adds to REPORT, as far as it gets: "guest",
 * "host", "cluster", "storage", "parameters"; "disks", each with "target", "source", "bytes", and a
 * "destination" unless it is shared; "state", "downtime_ms", "running", "paused", "stopped"; and
 * "outdated", the paths that are kept, with any other DRBD volumes in "not_copied", and in
 * "remainders" a sentence for each source that has more than was copied. -ECANCELED if it was
 * cancelled.
 */
int cross_send(const struct cross_request *request, const struct cross_opts *opts,
	       struct json_object *report, struct ferry_error *err);

/* Run the destination's end of a migration, with the session on stdin and stdout. */
int cross_receive(const struct cross_opts *opts, struct ferry_error *err);

/* Whether this host belongs to a cluster, even if Pacemaker is not running at the moment. */
bool cross_is_cluster_node(void);

/* The domains that have an unfinished migration on this host, or only GUEST's. Caller frees. */
char **cross_list(const char *guest);

/*
 * Cancel the migration of DOMAIN, and wait for its end. Returns -ESRCH if no process is running it,
 * -EALREADY if it is too late or this host is the destination, or -ETIMEDOUT.
 */
int cross_cancel(const char *domain, struct ferry_deadline deadline, struct ferry_error *err);

/* What an administrator may decide if the other end is lost. */
enum cross_override {
	OVERRIDE_NONE,
	OVERRIDE_DISCARD, /* abort if that is still possible, and forget the other end */
	OVERRIDE_RESUME, /* at the destination: assume that the source has committed */
};

struct cross_outcome {
	bool is_source;
	enum cross_state state; /* the last one before CROSS_NONE */
	bool at_work; /* only from cross_inspect(): a process is still running for it */
	bool overridden; /* only from cross_recover(): the other end has not confirmed it */
	bool is_back; /* it is aborted, and only the other end has yet to confirm that */
	char host[NAME_SIZE]; /* the other end */
};

/* Read the record of DOMAIN, and change nothing. */
int cross_inspect(const char *domain, struct cross_outcome *ret_outcome, struct ferry_error *err);

/* Complete or undo the migration of DOMAIN, at both ends. It can be repeated after an error. */
int cross_recover(const char *domain, enum cross_override override, const struct cross_opts *opts,
		  struct cross_outcome *ret_outcome, struct ferry_error *err);

/* Exchange states with the other end, and act on the result. This is a node operation. */
int cross_serve(struct json_object *args, struct json_object *reply, const struct cross_opts *opts,
		struct ferry_error *err);

/*
 * Undefine "domain" if it is inactive and has this "uuid". If "config" is given, also run
 * definition_op_release.
 */
extern const struct node_op cross_op_retire;

/*
 * Replies with "started", which is true if the domain with "uuid" runs on this node. Fails with
 * -ENODATA if "domain" may have run here in the last "age_ms".
 */
extern const struct node_op cross_op_started;

/* Waits until this node has a saved CIB, with the hold of "instance" unless that is "". */
extern const struct node_op cross_op_saved;
