/* SPDX-License-Identifier: GPL-2.0-or-later */
/* COLO's procedures. */
#include "lib/colo/replication.h"

#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <netdb.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/util/address.h"
#include "lib/util/log.h"
#include "lib/util/socket.h"
#include "lib/vm/virt/qemu_tls.h"

/* All that replication adds to QEMU has this prefix, and is found by it to be removed. */
#define ID "ferry-"
#define TLS_SERVER ID "tls-server"
#define TLS_CLIENT ID "tls-client"
/*
 * The rewriter lacks the prefix, so that it stays after a failover. It still has to translate the
 * connections that were opened just before.
 */
#define REWRITER "rewriter-ferry"

#define POLL_MS 20
#define COMMIT_WAIT_MS 1000
#define EXIT_WAIT_MS 3000
#define SCAN_CYCLE_MIN_MS 10
#define THROTTLE_MAX 99 /* percent */

enum { PORT_MIGRATION, PORT_NBD, PORT_MIRROR, PORT_COMPARE };

/* A sequence of commands. After the first failure, the others do nothing. */
struct script {
	struct colo_qemu *qemu;
	const struct colo_opts *opts;
	const struct colo_devices *devices;
	struct ferry_error *err;
	int r;
	struct json_object *result; /* of the last command */
};

static void script_clear(struct script *s)
{
	json_object_put(s->result);
}

static struct script script_new(struct colo_qemu *qemu, struct ferry_error *err)
{
	return (struct script){ qemu, qemu->opts, qemu->devices, err, 0, NULL };
}

#define SCRIPT(name) ferry_cleanup(script_clear) struct script name = script_new(qemu, err)

/*
 * Returns the deadline of one wait for QEMU. A procedure has many of them, so each renews the
 * status: otherwise a slow QEMU would make the supervisor count as hung.
 */
static struct ferry_deadline begin_wait(const struct colo_qemu *qemu)
{
	colo_status_renew(qemu->opts->domain);
	return deadline_in(qemu->opts->stall_timeout_s * 1000LL);
}

/* Returns the result, which is valid until the next command; NULL after a failure. */
G_GNUC_PRINTF(3, 4)
static struct json_object *qmp(struct script *s, const char *command, const char *fmt, ...)
{
	g_autofree char *arguments = NULL;
	va_list ap;

	va_start(ap, fmt);
	arguments = g_strdup_vprintf(fmt, ap);
	va_end(ap);
	json_object_put(take_ptr(s->result));
	if (s->r == 0)
		s->r = monitor_call(s->qemu->monitor, command, arguments, begin_wait(s->qemu),
				    &s->result, s->err);
	return s->result;
}

static struct json_object *query(struct script *s, const char *command)
{
	return qmp(s, command, "%s", "");
}

/* Run COMMAND, but ignore an error reply (-EIO): QEMU refuses it if there is nothing to do. */
static void qmp_if_needed(struct script *s, const char *command, const char *arguments)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r;

	if (s->r != 0)
		return;
	r = monitor_call(s->qemu->monitor, command, arguments, begin_wait(s->qemu), NULL, &cause);
	if (r < 0 && r != -EIO)
		s->r = error_copy_as(s->err, -r, &cause);
}

G_GNUC_PRINTF(3, 4)
static void fail(struct script *s, int errnum, const char *fmt, ...)
{
	g_autofree char *text = NULL;
	va_list ap;

	va_start(ap, fmt);
	text = g_strdup_vprintf(fmt, ap);
	va_end(ap);
	if (s->r == 0)
		s->r = error_fail(s->err, errnum, "%s", text);
}

static void await(struct script *s, bool (*is_done)(struct script *s), const char *what)
{
	const struct ferry_deadline deadline = begin_wait(s->qemu);

	while (s->r == 0 && !is_done(s)) {
		if (deadline_passed(deadline))
			fail(s, ETIMEDOUT, "%s takes longer than stall_timeout", what);
		monitor_dispatch(s->qemu->monitor, deadline_in(POLL_MS));
	}
}

static struct json_object *get(struct json_object *obj, const char *key)
{
	return json_object_object_get(obj, key);
}

static uint64_t get_u64(struct json_object *obj, const char *key)
{
	return json_object_get_uint64(get(obj, key));
}

static bool has(struct json_object *obj, const char *key, const char *value)
{
	return strcmp(json_get_string(obj, key), value) == 0;
}

/* The values of KEY in the elements of ARRAY that begin with PREFIX. The caller frees them. */
static char **list_ids(struct json_object *array, const char *key, const char *prefix)
{
	g_autoptr(GStrvBuilder) ids = g_strv_builder_new();

	json_for_each (item, array)
		if (g_str_has_prefix(json_get_string(item, key), prefix) &&
		    name_valid(json_get_string(item, key)))
			g_strv_builder_add(ids, json_get_string(item, key));
	return g_strv_builder_end(ids);
}

/*
 * The path of a file in QEMU's directory, as a JSON string, which the caller frees. It needs
 * quoting because it contains the domain's name.
 */
static char *quote_path(const struct script *s, const char *name, unsigned int index)
{
	g_autofree char *path = g_strdup_printf("%s/%s%u", s->qemu->dir, name, index);

	return json_write_line(json_object_new_string(path));
}

/* Events and the monitor */

/*
 * Whether an error of the primary's own disk means that the secondary must take over. The replica
 * serves a failed read, so it has the only copy of those sectors, which the next synchronization
 * would destroy. A full disk merely pauses the guest, as it does without COLO.
 */
static bool is_fatal_disk_error(struct json_object *data)
{
	return !has(data, "error", "No space left on device");
}

void colo_note_event(void *arg, const char *event, struct json_object *data)
{
	struct colo_events *events = arg;

	if (strcmp(event, "RESUME") == 0)
		events->resumed_at = now_ms();
	else if (strcmp(event, "MIGRATION") == 0)
		events->migration_changed = true;
	else if (strcmp(event, "COLO_EXIT") == 0)
		events->exited = true;
	else if (strcmp(event, "QUORUM_REPORT_BAD") != 0)
		return;
	else if (g_str_has_prefix(json_get_string(data, "node-name"), ID))
		events->replica_failed = true;
	else if (is_fatal_disk_error(data))
		events->disk_failed = true;
}

int colo_qemu_open(struct colo_qemu *qemu, struct ferry_error *err)
{
	return monitor_open(qemu->dir, qemu->pid, colo_note_event, &qemu->events, begin_wait(qemu),
			    &qemu->monitor, err);
}

int colo_qemu_is_running(struct colo_qemu *qemu, struct ferry_error *err)
{
	SCRIPT(s);
	const bool running = json_get_bool(query(&s, "query-status"), "running");

	return s.r < 0 ? s.r : running;
}

static char *device_path(const struct colo_device_disk *disk)
{
	return g_strconcat("/machine/peripheral/", disk->alias,
			   disk->is_virtio ? "/virtio-backend" : "", NULL);
}

/* The disk's element of BLOCKS, a result of query-block, or NULL. */
static struct json_object *find_block(struct json_object *blocks,
				      const struct colo_device_disk *disk)
{
	g_autofree char *path = device_path(disk);

	json_for_each (block, blocks)
		if (has(block, "qdev", disk->is_virtio ? path : disk->alias))
			return block;
	return NULL;
}

static void inspect_disk(struct script *s, struct json_object *blocks,
			 struct colo_device_disk *disk)
{
	struct json_object *node;

	/*
	 * Look for the disk by its alias. If QEMU does not list it that way, it is a virtio disk.
	 */
	disk->is_virtio = false;
	disk->is_virtio = !find_block(blocks, disk);
	node = get(find_block(blocks, disk), "inserted");
	disk->size = get_u64(get(node, "image"), "virtual-size");
	disk->node[0] = '\0';
	json_read_string(node, "node-name", name_valid, disk->node, sizeof disk->node, NULL);
	if (!g_str_has_prefix(disk->node, "libvirt-"))
		fail(s, EBUSY, "disk %s is not attached as libvirt left it", disk->alias);
}

int colo_qemu_inspect(struct colo_qemu *qemu, uint64_t *ret_version, struct ferry_error *err)
{
	SCRIPT(s);
	struct json_object *version = get(query(&s, "query-version"), "qemu");

	*ret_version = get_u64(version, "major") * 1000000 + get_u64(version, "minor") * 1000 +
		       get_u64(version, "micro");
	query(&s, "query-block");
	for (unsigned int i = 0; i < qemu->devices->ndisks; i++)
		inspect_disk(&s, s.result, &qemu->devices->disks[i]);
	return s.r;
}

/* Yank */

static bool has_replication_port(const struct colo_opts *opts, int fd, bool remote)
{
	struct sockaddr_storage storage = { 0 };
	struct sockaddr *address = (struct sockaddr *)&storage;
	socklen_t len = sizeof storage;
	const int r = remote ? getpeername(fd, address, &len) : getsockname(fd, address, &len);
	char port[NI_MAXSERV];

	return r == 0 && storage.ss_family != AF_UNIX &&
	       getnameinfo(address, len, NULL, 0, port, sizeof port, NI_NUMERICSERV) == 0 &&
	       g_ascii_strtoull(port, NULL, 10) - opts->port < COLO_PORTS;
}

/* For socket_for_each(). ARG is the struct colo_qemu. */
static void shut_down_connection(int fd, void *arg)
{
	const struct colo_qemu *qemu = arg;
	socklen_t len = sizeof(int);
	int listens = 0;

	getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &len);
	if (!listens && (has_replication_port(qemu->opts, fd, false) ||
			 has_replication_port(qemu->opts, fd, true)))
		shutdown(fd, SHUT_RDWR);
}

static bool is_ours(struct json_object *instance)
{
	return has(instance, "type", "migration") ||
	       g_str_has_prefix(json_get_string(instance, "id"), ID) ||
	       g_str_has_prefix(json_get_string(instance, "node-name"), ID);
}

static int yank_all(struct colo_qemu *qemu, struct ferry_deadline deadline)
{
	g_autoptr(GString) arguments = g_string_new("'instances':[");
	json_auto struct json_object *instances = NULL;
	const char *separator = "";

	monitor_call_oob(qemu->monitor, "query-yank", "", deadline, &instances, NULL);
	json_for_each (instance, instances) {
		if (!is_ours(instance))
			continue;
		g_string_append(arguments, separator);
		g_string_append(arguments, json_object_to_json_string_ext(instance, 0));
		separator = ",";
	}
	g_string_append_c(arguments, ']');
	return monitor_call_oob(qemu->monitor, "yank", arguments->str, deadline, NULL, NULL);
}

void colo_qemu_yank(struct colo_qemu *qemu)
{
	const struct ferry_deadline deadline = begin_wait(qemu);

	/* QEMU rejects the whole yank if an instance has gone since the query, so try twice. */
	if (qemu->monitor && yank_all(qemu, deadline) == -EIO)
		yank_all(qemu, deadline);
	/*
	 * A yank misses the migration's connection during its TLS handshake, which blocks QEMU's
	 * main loop. And a restarted supervisor cannot connect to the monitor of a blocked QEMU.
	 */
	call_or_warn(socket_for_each, qemu->pid, shut_down_connection, qemu);
}

/* Building blocks */

static void add_tls(struct script *s)
{
	static const char format[] = "'qom-type':'tls-creds-x509','id':'" ID "tls-%s',"
				     "'endpoint':'%s','dir':'%s','verify-peer':true";

	if (s->opts->tls) {
		qmp(s, "object-add", format, "server", "server", qemu_tls_dir());
		qmp(s, "object-add", format, "client", "client", qemu_tls_dir());
	}
}

static const char *tls_creds(const struct script *s, bool server)
{
	if (!s->opts->tls)
		return "";
	return server ? ",'tls-creds':'" TLS_SERVER "'" : ",'tls-creds':'" TLS_CLIENT "'";
}

static void add_tcp_chardevs(struct script *s, const char *host, bool server)
{
	static const char format[] = "'id':'" ID "%s%u','backend':{'type':'socket','data':{"
				     "'addr':{'type':'inet','data':{'host':'%s','port':'%u'}},"
				     "'nodelay':true,%s%s}}";
	const char *mode = server ? "'server':true,'wait':false" : "'server':false";

	for (unsigned int i = 0; i < s->devices->ninterfaces; i++) {
		const unsigned int base = s->opts->port + 2 * i;

		qmp(s, "chardev-add", format, "input", i, host, base + PORT_MIRROR, mode,
		    tls_creds(s, server));
		qmp(s, "chardev-add", format, "secondary", i, host, base + PORT_COMPARE, mode,
		    tls_creds(s, server));
	}
}

/* Two connected chardevs, NAME-in and NAME-out. */
static void add_pipe(struct script *s, const char *name, unsigned int index)
{
	static const char format[] = "'id':'" ID "%s-%s%u','backend':{'type':'socket','data':{"
				     "'addr':{'type':'unix','data':{'path':%s}},%s}}";
	g_autofree char *path = quote_path(s, name, index);

	qmp(s, "chardev-add", format, name, "in", index, path, "'server':true,'wait':false");
	qmp(s, "chardev-add", format, name, "out", index, path, "'server':false");
}

/*
 * Add a network filter to interface INDEX. The queue "tx" has the packets to the guest, which pass
 * the filters in order, and "rx" has those from the guest.
 */
G_GNUC_PRINTF(5, 6)
static void add_filter(struct script *s, unsigned int index, const char *type, const char *id,
		       const char *fmt, ...)
{
	g_autofree char *properties = NULL;
	va_list ap;

	va_start(ap, fmt);
	properties = g_strdup_vprintf(fmt, ap);
	va_end(ap);
	qmp(s, "object-add",
	    "'qom-type':'filter-%s','id':'%s%u','netdev':'host%s','vnet_hdr_support':true,%s", type,
	    id, index, s->devices->interfaces[index], properties);
}

static void set_drive(struct script *s, unsigned int index, const char *node)
{
	g_autofree char *path = device_path(&s->devices->disks[index]);

	qmp(s, "qom-set", "'path':'%s','property':'drive','value':'%s'", path, node);
}

/* NAME is "top" or "parking". */
static void attach_node(struct script *s, unsigned int index, const char *name)
{
	g_autofree char *node = g_strdup_printf(ID "%s%u", name, index);

	set_drive(s, index, node);
}

/*
 * Add a block node that fails all requests. Our top node and the device cannot both use libvirt's
 * node, so the device is parked on this one while the top node is inserted or removed. A request in
 * that time pauses the guest, and is retried when it resumes.
 */
static void add_parking_node(struct script *s, unsigned int index)
{
	qmp(s, "blockdev-add",
	    "'driver':'blkdebug','node-name':'" ID "parking%u','inject-error':[{'event':'none'}],"
	    "'image':{'driver':'null-co','size':%" PRIu64 "}",
	    index, s->devices->disks[index].size);
}

static void set_capabilities(struct script *s, bool colo, bool source)
{
	const char *both = colo ? "true" : "false", *primary = colo && source ? "true" : "false";
	const char *creds = source ? TLS_CLIENT : TLS_SERVER;

	qmp(s, "migrate-set-capabilities",
	    "'capabilities':[{'capability':'return-path','state':%s},"
	    "{'capability':'x-colo','state':%s},"
	    "{'capability':'pause-before-switchover','state':%s},"
	    "{'capability':'auto-converge','state':%s}]",
	    both, both, primary, primary);
	qmp(s, "migrate-set-parameters", "'tls-creds':'%s'", colo && s->opts->tls ? creds : "");
}

static void migrate(struct script *s, const char *command, const char *address)
{
	char host[ADDRESS_SIZE] = "";

	address_in_uri(address, host, sizeof host);
	qmp(s, command, "'uri':'tcp:%s:%u'", host, s->opts->port + PORT_MIGRATION);
}

/* A handshake that has not finished leaves the chardev disconnected. */
static bool chardevs_are_connected(struct script *s)
{
	struct json_object *chardevs = query(s, "query-chardev");

	json_for_each (chardev, chardevs)
		if (g_str_has_prefix(json_get_string(chardev, "label"), ID) &&
		    g_str_has_prefix(json_get_string(chardev, "filename"), "disconnected:"))
			return false;
	return true;
}

static bool is_our_job(struct json_object *job)
{
	return g_str_has_prefix(json_get_string(job, "id"), ID);
}

static bool jobs_are_concluded(struct script *s)
{
	struct json_object *jobs = query(s, "query-jobs");

	json_for_each (job, jobs)
		if (is_our_job(job) && !has(job, "status", "concluded"))
			return false;
	return true;
}

static void check_jobs(struct script *s, struct json_object *jobs)
{
	json_for_each (job, jobs)
		if (is_our_job(job) && get(job, "error"))
			fail(s, EIO, "block job %s: %s", json_get_string(job, "id"),
			     json_get_string(job, "error"));
}

/* Run COMMAND for each ID in LIST, which is passed as the argument KEY. Frees LIST. */
static void apply(struct script *s, char **list, const char *command, const char *key)
{
	g_auto(GStrv) ids = list;

	for (char **id = ids; *id; id++)
		qmp(s, command, "'%s':'%s'", key, *id);
}

static void finish_jobs(struct script *s, bool must_succeed)
{
	await(s, jobs_are_concluded, "a block job");
	if (must_succeed)
		check_jobs(s, s->result);
	apply(s, list_ids(s->result, "id", ID), "job-dismiss", "id");
}

static char **list_nodes(struct script *s, const char *prefix)
{
	return list_ids(qmp(s, "query-named-block-nodes", "'flat':true"), "node-name", prefix);
}

static void delete_objects(struct script *s, const char *prefix)
{
	apply(s, list_ids(qmp(s, "qom-list", "'path':'/objects'"), "name", prefix), "object-del",
	      "id");
}

/*
 * Return the name of libvirt's block node for DISK, which is a filter during a block job. TOP is
 * the node that the device is attached to.
 *
 * A snapshot or a pivot replaces libvirt's node. In that case, update DISK and fail the step, so
 * that the status file is written before the retry: once the device is parked, only that file tells
 * which node it had.
 */
static const char *follow_node(struct script *s, struct json_object *top,
			       struct colo_device_disk *disk)
{
	const char *node = json_get_string(top, "node-name");

	json_for_each (child, get(top, "children"))
		if (g_str_has_prefix(node, ID "top") &&
		    !g_str_has_prefix(json_get_string(child, "node-name"), ID))
			node = json_get_string(child, "node-name");
	if (g_str_has_prefix(node, "libvirt-") && name_valid(node) &&
	    strcmp(node, disk->node) != 0) {
		g_strlcpy(disk->node, node, sizeof disk->node);
		fail(s, EAGAIN, "disk %s has a new image", disk->alias);
	}
	return g_str_has_prefix(node, ID) ? disk->node : node;
}

/* Attach each device to libvirt's block node again, and delete our top node. */
static void restore_drives(struct script *s)
{
	json_auto struct json_object *blocks = json_object_get(query(s, "query-block"));

	for (unsigned int i = 0; i < s->devices->ndisks; i++) {
		struct colo_device_disk *disk = &s->qemu->devices->disks[i];
		g_autofree char *top = g_strdup_printf("'node-name':'" ID "top%u'", i);
		struct json_object *inserted = get(find_block(blocks, disk), "inserted");
		const char *node = json_get_string(inserted, "node-name"), *below;

		/* QEMU aborts if a device is attached to the node that it already has. */
		if (!g_str_has_prefix(node, ID))
			continue;
		below = follow_node(s, inserted, disk);
		if (g_str_has_prefix(node, ID "top"))
			attach_node(s, i, "parking");
		qmp_if_needed(s, "blockdev-del", top);
		set_drive(s, i, below);
	}
}

/*
 * Request a failover if COLO is still active, and return whether the migration has ended. QEMU
 * unregisters the migration's yank instance last, after its thread has exited.
 */
static bool migration_has_ended(struct script *s)
{
	struct json_object *instances;

	if (!has(query(s, "query-colo-status"), "mode", "none"))
		qmp_if_needed(s, "x-colo-lost-heartbeat", "");
	instances = query(s, "query-yank");
	json_for_each (instance, instances)
		if (has(instance, "type", "migration"))
			return false;
	return true;
}

/* Synchronization */

int colo_primary_listen(struct colo_qemu *qemu, const char *self, struct ferry_error *err)
{
	SCRIPT(s);

	add_tls(&s);
	add_tcp_chardevs(&s, self, true);
	for (unsigned int i = 0; i < s.devices->ninterfaces; i++) {
		add_pipe(&s, "primary", i);
		add_pipe(&s, "output", i);
	}
	return s.r;
}

static void connect_interfaces(struct script *s, const char *peer)
{
	add_tcp_chardevs(s, peer, false);
	await(s, chardevs_are_connected, "the TLS handshake");
	for (unsigned int i = 0; i < s->devices->ninterfaces; i++) {
		qmp(s, "chardev-add", "'id':'" ID "null%u','backend':{'type':'null','data':{}}", i);
		add_filter(s, i, "redirector", ID "filter-input",
			   "'queue':'tx','indev':'" ID "input%u','outdev':'" ID "null%u'", i, i);
		add_filter(s, i, "redirector", ID "filter-output",
			   "'queue':'rx','outdev':'" ID "secondary%u'", i);
		add_filter(s, i, "rewriter", REWRITER, "'queue':'all'");
	}
}

/*
 * Create the image for an active or hidden disk, and return its blockdev options, which the caller
 * frees. It is emptied at every checkpoint and useless after a crash, so it is never flushed.
 * AppArmor allows no locks in its directory.
 */
static char *create_buffer(struct script *s, const char *name, unsigned int index)
{
	g_autofree char *path = quote_path(s, name, index);
	char *file = g_strdup_printf("{'driver':'file','filename':%s,'locking':'off',"
				     "'cache':{'no-flush':true,'direct':false}}",
				     path);

	qmp(s, "blockdev-create",
	    "'job-id':'" ID "create','options':{'driver':'file','filename':%s,'size':0}", path);
	finish_jobs(s, true);
	qmp(s, "blockdev-create",
	    "'job-id':'" ID "create','options':{'driver':'qcow2','file':%s,'size':%" PRIu64 "}",
	    file, s->devices->disks[index].size);
	finish_jobs(s, true);
	return file;
}

static void add_secondary_disk(struct script *s, unsigned int i)
{
	const char *node = s->devices->disks[i].node;
	g_autofree char *active = create_buffer(s, "active", i);
	g_autofree char *hidden = create_buffer(s, "hidden", i);

	qmp(s, "block-export-add",
	    "'type':'nbd','id':'" ID "export%u','name':'disk%u','node-name':'%s','writable':true",
	    i, i, node);
	qmp(s, "blockdev-add",
	    "'driver':'replication','node-name':'" ID "top%u','top-id':'" ID "top%u',"
	    "'mode':'secondary','file':{'driver':'qcow2','node-name':'" ID "active%u','file':%s,"
	    "'backing':{'driver':'qcow2','node-name':'" ID "hidden%u','file':%s,'backing':'%s'}}",
	    i, i, i, active, i, hidden, node);
}

int colo_secondary_prepare(struct colo_qemu *qemu, const char *self, const char *peer,
			   struct ferry_error *err)
{
	SCRIPT(s);

	add_tls(&s);
	connect_interfaces(&s, peer);
	qmp(&s, "nbd-server-start", "'addr':{'type':'inet','data':{'host':'%s','port':'%u'}}%s",
	    self, s.opts->port + PORT_NBD, tls_creds(&s, true));
	for (unsigned int i = 0; i < s.devices->ndisks; i++) {
		add_secondary_disk(&s, i);
		add_parking_node(&s, i);
		/* Nodes are opened inactive while a migration is expected. */
		qmp(&s, "blockdev-set-active", "'node-name':'" ID "top%u','active':true", i);
		qmp(&s, "blockdev-set-active", "'node-name':'" ID "parking%u','active':true", i);
		attach_node(&s, i, "top");
	}
	set_capabilities(&s, true, false);
	migrate(&s, "migrate-incoming", self);
	return s.r;
}

/* With write-blocking, the guest's writes wait for the mirror, so the copy converges. */
int colo_primary_copy_disks(struct colo_qemu *qemu, const char *peer, struct ferry_error *err)
{
	SCRIPT(s);
	const uint64_t speed = ((uint64_t)s.opts->bandwidth_mib << 20) / MAX(s.devices->ndisks, 1);

	await(&s, chardevs_are_connected, "the TLS handshake");
	for (unsigned int i = 0; i < s.devices->ndisks; i++) {
		qmp(&s, "blockdev-add",
		    "'driver':'nbd','node-name':'" ID "nbd%u','export':'disk%u','discard':'unmap',"
		    "'server':{'type':'inet','host':'%s','port':'%u'},'open-timeout':%u%s",
		    i, i, peer, s.opts->port + PORT_NBD, MAX(s.opts->stall_timeout_s / 2, 1),
		    tls_creds(&s, false));
		qmp(&s, "blockdev-mirror",
		    "'job-id':'" ID "mirror%u','device':'%s','target':'" ID "nbd%u','sync':'full',"
		    "'copy-mode':'write-blocking','auto-dismiss':false,'speed':%" PRIu64,
		    i, s.devices->disks[i].node, i, speed);
	}
	return s.r;
}

static unsigned int percent_of(uint64_t part, uint64_t total)
{
	return total ? (unsigned int)((double)MIN(part, total) * 100 / (double)total) : 0;
}

int colo_primary_poll_disks(struct colo_qemu *qemu, struct colo_progress *ret_progress,
			    struct ferry_error *err)
{
	SCRIPT(s);
	struct json_object *jobs = query(&s, "query-jobs");
	uint64_t done = 0, total = 0;
	unsigned int ready = 0;

	check_jobs(&s, jobs);
	json_for_each (job, jobs) {
		if (!is_our_job(job))
			continue;
		done += get_u64(job, "current-progress");
		total += get_u64(job, "total-progress");
		ready += has(job, "status", "ready") || has(job, "status", "standby");
	}
	*ret_progress = (struct colo_progress){
		.ready = ready == s.devices->ndisks,
		.moved = done,
		.percent = percent_of(done, total),
	};
	return s.r;
}

static void add_compare(struct script *s, unsigned int i)
{
	const unsigned int timeout = s->opts->compare_timeout_ms;

	qmp(s, "object-add", "'qom-type':'iothread','id':'" ID "iothread%u'", i);
	qmp(s, "object-add",
	    "'qom-type':'colo-compare','id':'" ID "compare%u','iothread':'" ID "iothread%u',"
	    "'primary_in':'" ID "primary-out%u','secondary_in':'" ID "secondary%u',"
	    "'outdev':'" ID "output-in%u','vnet_hdr_support':true,'compare_timeout':%u,"
	    "'expired_scan_cycle':%u",
	    i, i, i, i, i, timeout, MAX(timeout / 4, SCAN_CYCLE_MIN_MS));
}

/* The parking nodes and colo-compare are added now, to shorten the pause at the switchover. */
int colo_primary_copy_memory(struct colo_qemu *qemu, const char *peer, struct ferry_error *err)
{
	SCRIPT(s);
	const uint64_t mib = s.opts->bandwidth_mib ? s.opts->bandwidth_mib : 1 << 20;

	for (unsigned int i = 0; i < s.devices->ndisks; i++)
		add_parking_node(&s, i);
	for (unsigned int i = 0; i < s.devices->ninterfaces; i++)
		add_compare(&s, i);
	set_capabilities(&s, true, true);
	qmp(&s, "migrate-set-parameters", "'max-bandwidth':%" PRIu64 ",'x-checkpoint-delay':%u",
	    mib << 20, s.opts->checkpoint_interval_ms);
	migrate(&s, "migrate", peer);
	return s.r;
}

static struct json_object *query_migration(struct script *s)
{
	struct json_object *info = query(s, "query-migrate");

	if (has(info, "status", "failed") || has(info, "status", "cancelled") ||
	    has(info, "status", "completed"))
		fail(s, EIO, "migration %s: %s", json_get_string(info, "status"),
		     json_get_string(info, "error-desc"));
	return info;
}

int colo_primary_poll_memory(struct colo_qemu *qemu, struct colo_progress *ret_progress,
			     struct ferry_error *err)
{
	SCRIPT(s);
	struct json_object *info = query_migration(&s), *ram = get(info, "ram");
	const uint64_t total = get_u64(ram, "total");

	*ret_progress = (struct colo_progress){
		.ready = has(info, "status", "pre-switchover"),
		.throttled = get_u64(info, "cpu-throttle-percentage") >= THROTTLE_MAX,
		.moved = get_u64(ram, "transferred"),
		.percent = percent_of(total - get_u64(ram, "remaining"), total),
	};
	return s.r;
}

/*
 * These filters come after any rewriter that an earlier failover has left, so that both guests see
 * the same TCP sequence numbers.
 */
static void add_primary_filters(struct script *s, unsigned int i)
{
	add_filter(s, i, "mirror", ID "filter-input", "'queue':'tx','outdev':'" ID "input%u'", i);
	add_filter(s, i, "redirector", ID "filter-release",
		   "'queue':'rx','indev':'" ID "output-out%u'", i);
	add_filter(s, i, "redirector", ID "filter-hold",
		   "'queue':'rx','outdev':'" ID "primary-in%u'", i);
}

/*
 * QEMU reports the status "colo" too early. So also wait for the primary to resume, which it does
 * once the secondary is running.
 */
static bool colo_has_begun(struct script *s)
{
	if (s->qemu->events.exited)
		fail(s, EIO, "the secondary has not entered COLO; see its libvirt log");
	return has(query_migration(s), "status", "colo") && s->qemu->events.resumed_at;
}

static const char *hmp(struct script *s, const char *line)
{
	const char *output = json_object_get_string(
		qmp(s, "human-monitor-command", "'command-line':'%s'", line));

	return output ? output : "";
}

/* Whether this is an emulated PC whose registers show STATE. */
static bool has_emulated_a20(struct script *s, const char *state)
{
	return !json_get_bool(query(s, "query-kvm"), "enabled") &&
	       strstr(hmp(s, "info registers"), state);
}

/*
 * Without KVM, the first checkpoint can miss the writes to pages that are in the emulator's TLB at
 * the switchover: see tests/lab/t/colo-plain.t. No command flushes the TLB, but on a PC, closing
 * and opening the A20 gate does for the first vCPU. The guest must be paused.
 */
static void flush_emulated_tlb(struct script *s)
{
	if (!has_emulated_a20(s, " A20=1 "))
		return;
	hmp(s, "o /b 0x92 0");
	trace_event("tlb-flushed", "%s", s->opts->domain);
	hmp(s, "o /b 0x92 2");
}

/* After an interrupted flush, the guest must not resume with that gate closed. */
static void finish_tlb_flush(struct script *s)
{
	if (has(query(s, "query-status"), "status", "finish-migrate") &&
	    has_emulated_a20(s, " A20=0 "))
		hmp(s, "o /b 0x92 2");
}

int colo_primary_switch_over(struct colo_qemu *qemu, struct ferry_error *err)
{
	SCRIPT(s);

	/* Cancelling a mirror job that is ready leaves a complete copy. */
	apply(&s, list_ids(query(&s, "query-jobs"), "id", ID), "block-job-cancel", "device");
	finish_jobs(&s, true);
	for (unsigned int i = 0; i < s.devices->ndisks; i++) {
		struct colo_device_disk *disk = &qemu->devices->disks[i];

		follow_node(&s, get(find_block(query(&s, "query-block"), disk), "inserted"), disk);
		attach_node(&s, i, "parking");
		qmp(&s, "blockdev-add",
		    "'driver':'quorum','node-name':'" ID "top%u','children':['%s','" ID "nbd%u'],"
		    "'vote-threshold':2,'read-pattern':'fifo'",
		    i, s.devices->disks[i].node, i);
		attach_node(&s, i, "top");
	}
	for (unsigned int i = 0; i < s.devices->ninterfaces; i++)
		add_primary_filters(&s, i);
	flush_emulated_tlb(&s);
	qemu->events = (struct colo_events){ 0 };
	qmp(&s, "migrate-continue", "'state':'pre-switchover'");
	await(&s, colo_has_begun, "the first checkpoint");
	return s.r;
}

/* Failover */

static bool has_resumed(struct script *s)
{
	return s->qemu->events.resumed_at;
}

/* Setting the delay triggers a checkpoint. */
int colo_primary_checkpoint(struct colo_qemu *qemu, struct ferry_error *err)
{
	SCRIPT(s);

	qmp(&s, "migrate-set-parameters", "'x-checkpoint-delay':%u",
	    s.opts->checkpoint_interval_ms);
	qemu->events.resumed_at = 0;
	await(&s, has_resumed, "a checkpoint");
	return s.r;
}

static bool primary_has_ended(struct script *s)
{
	if (has(query(s, "query-colo-status"), "mode", "none"))
		query(s, "migrate_cancel");
	return migration_has_ended(s);
}

int colo_primary_detach(struct colo_qemu *qemu, struct ferry_error *err)
{
	SCRIPT(s);
	g_auto(GStrv) jobs = NULL;

	colo_qemu_yank(qemu);
	finish_tlb_flush(&s);
	jobs = list_ids(query(&s, "query-jobs"), "id", ID);
	for (char **id = jobs; *id; id++) {
		g_autofree char *arguments = g_strdup_printf("'id':'%s'", *id);

		qmp_if_needed(&s, "job-cancel", arguments);
	}
	finish_jobs(&s, false);
	restore_drives(&s);
	delete_objects(&s, ID "filter");
	await(&s, primary_has_ended, "the end of the migration");
	/* Resume, which retries any write that missed the replica. Keep a pause by the user. */
	query(&s, "query-status");
	if (!has(s.result, "status", "paused") && !has(s.result, "status", "running"))
		qmp_if_needed(&s, "cont", "");
	return s.r;
}

static bool buffers_are_committed(struct script *s)
{
	g_auto(GStrv) nodes = list_nodes(s, ID "active");

	return !nodes[0];
}

int colo_secondary_fail_over(struct colo_qemu *qemu, struct ferry_error *err)
{
	SCRIPT(s);
	struct ferry_deadline deadline = deadline_in(EXIT_WAIT_MS);

	/*
	 * Let QEMU finish loading a checkpoint that has arrived, because the primary has already
	 * released the output up to that checkpoint.
	 */
	colo_qemu_yank(qemu);
	query(&s, "stop");
	while (has(query(&s, "query-colo-status"), "mode", "secondary") && !qemu->events.exited &&
	       !deadline_passed(deadline))
		monitor_dispatch(qemu->monitor, deadline);
	qmp_if_needed(&s, "nbd-server-stop", "");
	await(&s, migration_has_ended, "the failover");
	query(&s, "stop"); /* the failover has resumed the guest */

	deadline = deadline_in(COMMIT_WAIT_MS);
	while (!buffers_are_committed(&s)) {
		if (deadline_passed(deadline)) {
			if (json_get_bool(query(&s, "query-xen-replication-status"), "error"))
				fail(&s, EIO, "cannot commit the disk buffers; is a disk full?");
			return s.r < 0 ? s.r : -EAGAIN;
		}
		deadline_sleep(deadline, POLL_MS);
	}
	return s.r;
}

/* The announcement moves the guest's addresses to this node's port of the switch. */
int colo_secondary_resume(struct colo_qemu *qemu, struct ferry_error *err)
{
	SCRIPT(s);

	restore_drives(&s);
	delete_objects(&s, ID "filter");
	query(&s, "cont");
	qmp(&s, "announce-self", "'initial':50,'max':550,'rounds':5,'step':100");
	return s.r;
}

/* The order matters: an object must be removed before the objects that it uses. */
int colo_qemu_clean_up(struct colo_qemu *qemu, struct ferry_error *err)
{
	SCRIPT(s);

	apply(&s, list_nodes(&s, ID), "blockdev-del", "node-name");
	delete_objects(&s, ID "compare");
	apply(&s, list_ids(query(&s, "query-chardev"), "label", ID), "chardev-remove", "id");
	set_capabilities(&s, false, false);
	delete_objects(&s, ID);
	return s.r;
}
