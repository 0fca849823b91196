/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Definitions private to lib/admin/cross. Functions return 0 or -errno unless noted. */
#pragma once

#include <glib.h>

#include "lib/admin/convert/steps.h"
#include "lib/admin/cross/cross.h"
#include "lib/admin/job/lock.h"
#include "lib/cluster/cluster.h"

/*
 * One end's record, in /var/lib/ferry/cross/DOMAIN.json. CONV has the disks that are copied, and
 * the guest's definition and resource at this end.
 */
struct cross_record {
	char id[NONCE_SIZE]; /* the same at both ends */
	char host[NAME_SIZE]; /* the other end; this name may lead to another host */
	char host_id[NONCE_SIZE]; /* its cross_host_id(); "" in the records of earlier versions */
	char uuid[UUID_SIZE];
	bool is_source;
	bool stopped; /* the guest was, and stays so */
	enum cross_state state;
	bool applied; /* this end has done all that CROSS_COMMITTED or CROSS_ABORTED asks for */
	struct conversion conv;
	int64_t since_ms; /* wall clock; since then the guest must not have run here; or 0 */
	struct domlog_position log; /* of libvirt's log, before sending or at the arrival */
	char new_nvram[512]; /* the file for its UEFI variables at this end, or "" */

	/* The source */
	bool sent; /* libvirt has reported that the migration has succeeded */
	char gate[NAME_SIZE]; /* the DRBD resource whose gate it has opened, or "" */

	/* The destination */
	bool is_cluster;
	int64_t absent_ms; /* wall clock; at that time there was no QEMU, and no data to keep */
	char boot_id[UUID_SIZE]; /* the kernel's at that time, or "" */
	uint64_t qemu_start; /* virt_instance_start() of the QEMU that has arrived, or 0 */
	char nodes[CLUSTER_MAX_NODES * NAME_SIZE]; /* on shared storage: those that may run it */
	uint64_t nvram_sum; /* of what Ferry has written to NEW_NVRAM; 0 until that is complete */
};

/* The state of a process that works on one end of a migration. */
struct cross_end {
	const struct cross_opts *opts;
	struct cross_record record;
	struct local_domain guest;
	struct job_lock lock;
	enum cross_state decision; /* RECORD.state, unless that has become CROSS_NONE */
	bool began; /* this process has created the record */
	bool met_stranger; /* the host that has answered has not proved to be the other end */
	bool may_discard; /* the administrator gives up what was written at the destination */
	bool may_boot; /* boot the guest if it is off; false if its user may have shut it down */
};

#define CROSS_END_INIT(opts_) { .opts = (opts_), .record.state = CROSS_NONE, .lock = JOB_LOCK_INIT }

/* record.c */

void cross_end_clear(struct cross_end *end);
#define cross_end_auto ferry_cleanup(cross_end_clear)

/*
 * Take DOMAIN's lock on this node, waiting for up to WAIT_MS, and read its record. If there is
 * none, the state is CROSS_NONE. Returns -EBUSY if another process has the lock.
 */
int cross_end_open(struct cross_end *end, const char *domain, int64_t wait_ms,
		   struct ferry_error *err);

/* Extend the lock to the cluster for a new migration. A DRY_RUN only checks that it is free. */
int cross_end_lock_cluster(struct cross_end *end, bool dry_run, struct ferry_error *err);

/* Release that part of the lock, even if an interrupted process took it. Failures are logged. */
void cross_end_unlock_cluster(struct cross_end *end);

/*
 * Returns 1 if the guest has a resource at the source, and the cluster has kept this migration's
 * lock; else 0 or -errno. Other commands may have changed the guest while this node was fenced.
 */
int cross_end_has_resource(struct cross_end *end, struct ferry_error *err);

/* Make the record durable, with STATE. CROSS_NONE deletes it. */
int cross_end_write(struct cross_end *end, enum cross_state state, struct ferry_error *err);

/*
 * This host's random ID, which is created on first use. It is kept with the records, so a host that
 * has lost those has lost its ID too.
 */
int cross_host_id(struct ferry_deadline deadline, char ret_id[NONCE_SIZE], struct ferry_error *err);

struct cross_outcome cross_get_outcome(const struct cross_end *end);

/* Test whether cross_cancel() has asked for an abort, and tell it that the abort is done. */
bool cross_is_cancelled(const struct cross_record *record);
void cross_acknowledge_cancel(const struct cross_record *record);

/* The options for the steps of a conversion. */
struct convert_opts cross_convert_opts(struct cross_end *end);

/* Returns 1 in a cluster, 0 on a single host, or -EIO if Pacemaker does not answer. */
int cross_check_cluster(struct ferry_deadline deadline, struct ferry_error *err);

/* The other nodes of the cluster that are online, and the local one's name. */
int cross_list_nodes(struct ferry_deadline deadline, char ret_self[NAME_SIZE], char ***ret_others,
		     struct ferry_error *err);

/* commit.c */

/* Take the step of the state table for MEMORY and PEER, and record it. */
int cross_step(struct cross_end *end, enum cross_memory memory, enum cross_state peer,
	       struct ferry_error *err);

/* Once the session has ended: decide from PEER's state, and carry that out at this end. */
int cross_advance(struct cross_end *end, enum cross_state peer, struct ferry_error *err);

/*
 * Advance both ends until they have finished. PEER is the last known state of the other end.
 * Returns -EINPROGRESS only if the other end or an administrator must act first.
 */
int cross_settle(struct cross_end *end, enum cross_state peer, struct ferry_error *err);

/* What differs between the source and the destination. COMMIT and ABORT can be repeated. */
struct cross_role {
	int (*observe)(struct cross_end *end, enum cross_memory *ret_memory,
		       struct ferry_error *err);
	int (*commit)(struct cross_end *end, struct ferry_error *err);
	int (*abort)(struct cross_end *end, struct ferry_error *err);
};

extern const struct cross_role cross_source, cross_destination;

/* access.c */

/*
 * Give the QEMU of the live domain DEF those of its writable images that it can no longer write
 * to. Returns whether there were any. Failures are logged.
 */
bool cross_regain_images(const struct domxml *def);

/* hold.c */

/* False if the source's Pacemaker may have stopped or moved the guest: see vm_cross_claim(). */
bool cross_has_guest(const struct cross_end *end);

/*
 * Put any resources into maintenance, durably and on all nodes that could start the guest. If
 * cross_has_guest() is true afterwards, none has started it, and none will.
 */
int cross_hold(struct cross_end *end, struct ferry_error *err);

/* Check that those nodes answer, so that this is not found out only when the guest is paused. */
int cross_check_hold(const struct cross_end *end, struct ferry_error *err);

/*
 * End that maintenance, after a REFRESH of the resource's history if that is wanted. Returns -EBUSY
 * if another job holds the resource by now.
 */
int cross_release(struct cross_end *end, bool refresh, struct ferry_error *err);

/* source.c */

/* Load the guest, and replace the recorded XML by its definition, if any, without the bar. */
int cross_refresh_definition(struct cross_end *end, struct ferry_error *err);

/* Keep libvirt from starting the guest, even after a reboot. If it has a resource, claim it. */
int cross_bar_source(struct cross_end *end, struct ferry_error *err);

/*
 * Bar the domain from starting, by defining it with a kernel that does not exist. Undefining it
 * would not do, because libvirt deletes the TPM state of a transient domain when that stops.
 */
int cross_bar_definition(struct cross_end *end, struct ferry_error *err);

/* Returns 1 if the guest, as it was last loaded, has such a definition; else 0 or -errno. */
int cross_is_barred(const struct cross_end *end, struct ferry_error *err);

/* Delete the barred definition of a guest that is to be transient. Its TPM state is kept. */
int cross_drop_definition(const struct cross_end *end, struct ferry_error *err);

/* Whether libvirt has provably sent the guest, and has not started it on this host since. */
bool cross_is_proved_sent(const struct cross_end *end);

/*
 * Returns 1 if the guest is running on another node of the source's cluster; 0 if none has started
 * it since the migration began; or -EINPROGRESS if that is unknown.
 */
int cross_started_elsewhere(const struct cross_end *end, struct ferry_error *err);

/*
 * Resume the guest if it is in the state PAUSED. Boot it if it is off and END->may_boot. A guest
 * that its user has paused or stopped stays so.
 */
int cross_make_running(struct cross_end *end, enum virt_state paused, struct ferry_error *err);

/*
 * nvram.c. QEMU brings the UEFI variables along, but writes them only when the guest resumes. For a
 * crash before that, they are also sent at the beginning and with the commit. The commit also
 * says whether the guest is to stay paused.
 */
void cross_add_guest_state(const struct cross_record *record, struct json_object *message);

/* Store the variables in MESSAGE, if it has any. */
int cross_unpack_nvram(struct cross_end *end, struct json_object *message, struct ferry_error *err);

/* Likewise, but only if MESSAGE is the commit of a guest that has arrived at this end. */
int cross_take_guest_state(struct cross_end *end, struct json_object *message,
			   struct ferry_error *err);

/* stopped.c. The carrier is the paused QEMU in which a stopped guest migrates. */

/* Fill the source's record from the guest's definition or XML file. */
int cross_read_stopped(struct cross_end *end, struct ferry_error *err);

/* Put any resources into maintenance, open any gate, and start it. The record must be written. */
int cross_create_carrier(struct cross_end *end, struct ferry_error *err);

/* At either end: destroy it if there is one, and close that gate. */
int cross_destroy_carrier(struct cross_end *end, struct ferry_error *err);

/* Keep libvirt from deleting the TPM state with the domain. The caller frees *RET_XML. */
int cross_keep_tpm_state(const char *xml, char **ret_xml, struct ferry_error *err);

/* placement.c */

/*
 * Check this end for the guest in REQUEST (send.c), and choose its storage. Fills the record, but
 * changes nothing. Adds the plan to REPLY. The caller frees *RET_LIVE_XML, for the new QEMU.
 */
int cross_plan(struct cross_end *end, struct json_object *request, struct json_object *reply,
	       char **ret_live_xml, struct ferry_error *err);

/* Create that storage, or delete it. */
int cross_create_storage(struct cross_end *end, struct ferry_error *err);
int cross_delete_storage(struct cross_end *end, struct ferry_error *err);

/* send.c */

/*
 * Format the parameters for the destination, quoted as in the shell: those of PRIMITIVE, which may
 * be NULL, overridden by GIVEN. The caller frees the result.
 */
char *cross_format_params(const xmlNode *primitive, char *const *given);

/* sockets.c: the UNIX sockets that ssh forwards. Each has the same path at both ends. */

enum cross_socket { SOCKET_LIBVIRT, SOCKET_MEMORY, SOCKET_DISKS, SOCKETS };

/* Create the directory for the sockets that ssh uses. */
int cross_sockets_create(const struct cross_record *record, struct ferry_error *err);

/* The paths that ssh must forward. The caller frees the result with g_strfreev(). */
char **cross_sockets_list(const struct cross_record *record);

/* Whether cross_sockets_create() has been called for this migration on this host. */
bool cross_sockets_exist(const struct cross_record *record);

/* Link ssh's paths to those of libvirt and QEMU. At the source, ssh must be listening. */
int cross_sockets_link(const struct cross_record *record, struct ferry_error *err);

/* The URI by which the source's libvirt reaches SOCKET. The caller frees it. */
char *cross_socket_uri(const struct cross_record *record, enum cross_socket socket);

void cross_sockets_delete(const struct cross_record *record);
