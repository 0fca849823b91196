/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Creates a COLO guest's domains. */
#include "lib/colo/launch.h"

#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/colo/host.h"
#include "lib/colo/images.h"
#include "lib/util/bounded.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/util/run.h"
#include "lib/util/xml.h"
#include "lib/vm/guest/sharing.h"

#define DESCRIBE_TIMEOUT_MS 30000
#define WITHDRAW_TIMEOUT_MS 5000
#define RECORD_TIMEOUT_MS 5000
#define FILTER_TIMEOUT_MS 15000

struct launch {
	const struct colo_opts *opts;
	const struct colo_offer *offer; /* NULL for a primary */
	struct ferry_deadline deadline;
};

struct description {
	char xml[COLO_XML_MAX];
	char sharing[COLO_SHARING_SIZE];
	struct colo_devices devices;
};

static int get_devices(struct virt_dom *dom, struct colo_devices *ret_devices,
		       struct ferry_error *err)
{
	g_autofree char *xml = NULL;
	int r = virt_get_live_xml(dom, &xml, err);

	if (r < 0)
		return r;
	return colo_domain_devices(xml, ret_devices, err);
}

static int find_process(const char *domain, struct colo_status *status, struct ferry_error *err)
{
	const pid_t pid = virt_find_instance(domain, NULL);

	if (pid <= 0 || proc_start_time(pid, &status->start_time, NULL) < 0)
		return error_fail(err, ESRCH, "QEMU has exited; see its libvirt log");
	status->pid = (uint64_t)pid;
	return 0;
}

static int create(const struct launch *launch, const char *xml, const char *uuid,
		  struct colo_status *status, struct ferry_error *err)
{
	const struct colo_opts *opts = launch->opts;
	virt_autoconn struct virt_conn *conn = NULL;
	virt_autodom struct virt_dom *old = NULL, *dom = NULL;
	g_autofree char *derived = NULL;
	int r = colo_domain_derive(xml, launch->offer ? COLO_XML_SECONDARY : COLO_XML_BOOT,
				   &derived, err);

	if (r < 0)
		return r;
	r = virt_open_local(opts->hypervisor, launch->deadline, &conn, err);
	if (r < 0)
		return r;
	r = colo_uuid_write(opts->domain, uuid, err);
	if (r < 0)
		return r;
	/* libvirt may not have noticed yet that the last QEMU was killed. */
	if (virt_find_instance(opts->domain, NULL) == 0 &&
	    virt_lookup(conn, opts->domain, &old, NULL) == 0 && old)
		virt_destroy(old, NULL);
	r = virt_create_paused(conn, derived, &dom, err);
	if (r < 0)
		return r;
	r = find_process(opts->domain, status, err);
	if (r < 0)
		return r;
	r = colo_filter_output(opts, dom, launch->deadline, err);
	if (r < 0)
		return r;
	status->filtered = !opts->allow_unprotected_output;
	status->filter_unknown = false;
	r = monitor_add(dom, status->dir, err);
	if (r < 0)
		return r;
	if (launch->offer)
		return get_devices(dom, &status->devices, err);
	return virt_resume(dom, err);
}

static int check_domain(const struct domxml *def, const char *xml, struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;

	colo_domain_check(def, xml, &findings);
	return findings_report(&findings, err);
}

static int launch_primary(void *arg, void *reply, struct ferry_error *err)
{
	const struct launch *launch = arg;
	g_autofree struct domxml *def = NULL;
	g_autofree char *xml = NULL, *uuid = NULL, *completed = NULL;
	uint64_t version;
	int r;

	r = colo_config_load(launch->opts, &xml, &def, err);
	if (r < 0)
		return r;
	r = check_domain(def, xml, err);
	if (r < 0)
		return r;
	r = colo_check_qemu(xml, launch->deadline, &version, err);
	if (r < 0)
		return r;
	r = colo_images_check_boot(launch->opts, def, launch->deadline, err);
	if (r < 0)
		return r;
	r = colo_images_drop_backing(launch->opts, def, &xml, launch->deadline, err);
	if (r < 0)
		return r;
	/* If libvirt chose the UUID, the QEMU of an interrupted start could not be recognized. */
	if (!def->uuid[0]) {
		uuid = colo_images_uuid(launch->opts->domain);
		if (!uuid)
			uuid = g_uuid_string_random();
		r = colo_domain_with_uuid(xml, uuid, &completed, err);
		if (r < 0)
			return r;
		/* The path of the TPM state has the UUID. */
		g_clear_pointer(&def, g_free);
		r = domxml_new(completed, strlen(completed), &def, err);
		if (r < 0)
			return r;
	}
	r = colo_images_check_firmware(launch->opts, def, err);
	if (r < 0)
		return r;
	/*
	 * Record only firmware files that exist. Otherwise, if this boot failed before libvirt
	 * created them, the next boot would be refused because they are missing.
	 */
	if (access(def->firmware.nvram, F_OK) < 0)
		def->firmware.nvram[0] = '\0';
	if (access(def->firmware.tpm, F_OK) < 0)
		def->firmware.tpm[0] = '\0';
	colo_images_record(launch->opts, def, COLO_IMAGES_BOOT, launch->deadline);
	return create(launch, completed ? completed : xml, def->uuid, reply, err);
}

static int create_image(const struct colo_opts *opts, const struct domxml_disk *disk, uint64_t size,
			struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *bytes = g_strdup_printf("%" PRIu64, size);
	g_autofree char *dir = g_path_get_dirname(disk->source);
	enum colo_disk state;
	int r;

	if (strcmp(disk->type, "file") != 0 || disk->source[0] != '/' ||
	    access(disk->source, F_OK) == 0)
		return 0;
	/* A new, empty image is not a replica. Record that first, since the launch may fail. */
	if (colo_disk_read(opts->domain, &state, NULL) == 0 && state >= COLO_DISK_REPLICA) {
		r = colo_disk_write(opts->domain, COLO_DISK_INCONSISTENT, opts->peer, err);
		if (r < 0)
			return r;
	}
	umask(0077);
	r = RUN(deadline, NULL, err, "qemu-img", "create", "-q", "-f", disk->format, disk->source,
		bytes);
	if (r == 0) {
		io_sync(dir);
		log_info("created %s for disk %s", disk->source, disk->target);
	}
	return r;
}

static int create_images(const struct launch *launch, const struct domxml *def,
			 struct ferry_error *err)
{
	unsigned int index = 0;
	int r;

	domxml_for_each_disk (disk, def) {
		if (!colo_disk_is_replicated(disk))
			continue;
		if (index == launch->offer->ndisks)
			return error_fail(err, EINVAL, "the primary has sent no size for disk %s",
					  disk->target);
		r = create_image(launch->opts, disk, launch->offer->sizes[index++],
				 launch->deadline, err);
		if (r < 0)
			return r;
	}
	return 0;
}

/*
 * Create the config file from XML if it is missing. Without it, this node could take the guest
 * over, but never boot it again.
 */
static int create_config(const char *path, const char *xml, struct ferry_error *err)
{
	g_autofree char *dir = g_path_get_dirname(path);
	int r;

	if (access(path, F_OK) == 0)
		return 0;
	io_make_dirs(dir, 0755);
	r = io_replace_file(path, xml, strlen(xml), 0600);
	if (r < 0)
		return error_set(err, OCF_ERR_INSTALLED, -r, "config='%s': %s", path, strerror(-r));
	log_info("created %s from the running guest", path);
	return 0;
}

/* Parse OFFER's evidence of shared disks; NULL if it has none. The caller releases the result. */
static struct json_object *read_sharing(const struct colo_offer *offer)
{
	return json_read_object(offer->sharing, strlen(offer->sharing), NULL);
}

/* Check that the read-only disks match the primary's, because the guest has cached parts. */
static int check_samples(const struct launch *launch, const struct domxml *def,
			 struct json_object *offered, struct ferry_error *err)
{
	json_auto struct json_object *own = colo_images_sample(launch->opts, def, launch->deadline);

	domxml_for_each_disk (disk, def) {
		const char *sample = json_get_string(offered, disk->target);

		if (sample[0] && strcmp(sample, json_get_string(own, disk->target)) != 0)
			return error_set(err, OCF_ERR_INSTALLED, ESTALE,
					 "disk %s: the read-only %s is missing or different; "
					 "copy it from %s",
					 disk->target, disk->source, launch->opts->peer);
	}
	return 0;
}

static int launch_secondary(void *arg, void *reply, struct ferry_error *err)
{
	const struct launch *launch = arg;
	const struct colo_opts *opts = launch->opts;
	const char *xml = launch->offer->xml;
	json_auto struct json_object *sharing = read_sharing(launch->offer);
	struct json_object *offers = json_object_object_get(sharing, "disks");
	g_autofree struct domxml *def = NULL;
	uint64_t version;
	int r;

	r = domxml_new(xml, strlen(xml), &def, err);
	if (r < 0)
		return r;
	if (strcmp(def->name, opts->domain) != 0)
		return error_fail(err, EINVAL, "the primary offers the domain '%s'", def->name);
	r = check_domain(def, xml, err);
	if (r < 0)
		return r;
	r = colo_check_qemu(xml, launch->deadline, &version, err);
	if (r < 0)
		return r;
	r = colo_check_same_qemu(version, launch->offer->qemu_version, opts->peer, err);
	if (r < 0)
		return r;
	r = colo_check_memory(def, true, err);
	if (r < 0)
		return r;
	r = colo_images_check(opts, def, offers, launch->deadline, err);
	if (r < 0)
		return r;
	r = check_samples(launch, def, json_object_object_get(sharing, "samples"), err);
	if (r < 0)
		return r;
	r = create_config(opts->config, xml, err);
	if (r < 0)
		return r;
	r = create_images(launch, def, err);
	if (r < 0)
		return r;
	/* A record that still names other disks would let this node boot those. */
	if (colo_images_record(opts, def, COLO_IMAGES_SYNC, launch->deadline) < 0 ||
	    colo_images_check_boot(opts, def, launch->deadline, NULL) == -ESTALE)
		return error_fail(err, EIO, "cannot record the guest's new disks; see syslog");
	return create(launch, xml, def->uuid, reply, err);
}

int colo_launch_primary(const struct colo_opts *opts, struct colo_status *status,
			struct ferry_error *err)
{
	struct launch launch = { opts, NULL, deadline_in(COLO_LAUNCH_TIMEOUT_MS) };

	return bounded("starting the domain", launch_primary, &launch, status, sizeof *status,
		       launch.deadline, err);
}

int colo_launch_secondary(const struct colo_opts *opts, const struct colo_offer *offer,
			  struct colo_status *status, struct ferry_error *err)
{
	struct launch launch = { opts, offer, deadline_in(COLO_LAUNCH_TIMEOUT_MS) };

	return bounded("starting the secondary", launch_secondary, &launch, status, sizeof *status,
		       launch.deadline, err);
}

static int open_domain(const struct colo_opts *opts, struct virt_conn **ret_conn,
		       struct virt_dom **ret_dom, struct ferry_error *err)
{
	int r = virt_open(opts->hypervisor, ret_conn, err);

	if (r == 0)
		r = virt_lookup(*ret_conn, opts->domain, ret_dom, err);
	if (r == 0 && !*ret_dom)
		return error_fail(err, ENOENT, "libvirt does not know the domain");
	return r;
}

static int update_filter(void *arg, void *reply, struct ferry_error *err)
{
	const struct launch *launch = arg;
	virt_autoconn struct virt_conn *conn = NULL;
	virt_autodom struct virt_dom *dom = NULL;
	const int r = open_domain(launch->opts, &conn, &dom, err);

	if (r < 0)
		return r;
	return colo_filter_output(launch->opts, dom, launch->deadline, err);
}

int colo_update_filter(const struct colo_opts *opts, struct colo_status *status,
		       struct ferry_error *err)
{
	struct launch launch = { opts, NULL, deadline_in(FILTER_TIMEOUT_MS) };
	const bool block = !opts->allow_unprotected_output;
	int r;

	if (status->self.member.phase <= COLO_STARTING ||
	    (status->filtered == block && !status->filter_unknown))
		return 0;
	status->filter_unknown = true;
	r = colo_status_write(opts->domain, status, err);
	if (r == 0)
		r = bounded("tc", update_filter, &launch, NULL, 0, launch.deadline, err);
	if (r < 0)
		return error_wrap(err, r, COLO_FILTER_PROBLEM);
	trace_event("filter-changed", "%s", opts->domain);
	status->filtered = block;
	status->filter_unknown = false;
	return error_wrap(err, colo_status_write(opts->domain, status, err), COLO_FILTER_PROBLEM);
}

static int begin_sharing(const struct launch *launch, const struct domxml *def,
			 struct description *description, struct ferry_error *err)
{
	json_auto struct json_object *sharing = json_object_new_object();
	int r;

	json_add(sharing, "samples", colo_images_sample(launch->opts, def, launch->deadline));
	r = sharing_begin_all(description->xml, "", sharing, launch->deadline, err);
	if (r == 0)
		g_strlcpy(description->sharing, json_object_to_json_string(sharing),
			  COLO_SHARING_SIZE);
	return r;
}

static int describe(void *arg, void *reply, struct ferry_error *err)
{
	const struct launch *launch = arg;
	struct description *description = reply;
	virt_autoconn struct virt_conn *conn = NULL;
	virt_autodom struct virt_dom *dom = NULL;
	g_autofree char *xml = NULL, *derived = NULL;
	g_autofree struct domxml *def = NULL;
	int r;

	r = open_domain(launch->opts, &conn, &dom, err);
	if (r < 0)
		return r;
	r = virt_get_xml(dom, &xml, err);
	if (r < 0)
		return r;
	r = colo_domain_derive(xml, COLO_XML_OFFER, &derived, err);
	if (r < 0)
		return r;
	r = domxml_new(derived, strlen(derived), &def, err);
	if (r < 0)
		return r;
	colo_images_record(launch->opts, def, COLO_IMAGES_RUNNING, launch->deadline);
	if (g_strlcpy(description->xml, derived, COLO_XML_MAX) >= COLO_XML_MAX)
		return error_fail(err, EFBIG, "the domain XML exceeds %d KiB", COLO_XML_MAX / 1024);
	r = get_devices(dom, &description->devices, err);
	if (r < 0)
		return r;
	return begin_sharing(launch, def, description, err);
}

int colo_describe(const struct colo_opts *opts, struct colo_offer *offer,
		  struct colo_devices *ret_devices, struct ferry_error *err)
{
	struct launch launch = { opts, NULL, deadline_in(DESCRIBE_TIMEOUT_MS) };
	g_autofree struct description *description = g_new0(struct description, 1);
	int r = bounded("reading the domain XML", describe, &launch, description,
			sizeof *description, launch.deadline, err);

	if (r < 0)
		return r;
	g_strlcpy(offer->xml, description->xml, sizeof offer->xml);
	g_strlcpy(offer->sharing, description->sharing, sizeof offer->sharing);
	*ret_devices = description->devices;
	return 0;
}

static int record_running(void *arg, void *reply, struct ferry_error *err)
{
	const struct launch *launch = arg;
	g_autofree char *path = virt_status_path(launch->opts->domain), *text = NULL, *xml = NULL;
	g_autofree struct domxml *def = NULL;
	xml_autodoc xmlDoc *doc = NULL;
	size_t len;
	int r;

	r = io_read_file(path, DOMXML_MAX, &text, &len);
	if (r < 0)
		return r;
	r = xml_read_doc(text, len, DOMXML_MAX, path, &doc, err);
	if (r < 0)
		return r;
	xmlFreeNode(xmlDocSetRootElement(doc, xml_child(xmlDocGetRootElement(doc), "domain")));
	r = xml_print(doc, &xml, err);
	if (r < 0)
		return r;
	r = domxml_new(xml, strlen(xml), &def, err);
	if (r < 0)
		return r;
	return colo_images_record(launch->opts, def, COLO_IMAGES_RUNNING, launch->deadline);
}

int colo_record_running(const struct colo_opts *opts)
{
	struct launch launch = { opts, NULL, deadline_in(RECORD_TIMEOUT_MS) };

	return bounded("recording the disks", record_running, &launch, NULL, 0, launch.deadline,
		       NULL);
}

static int withdraw(void *offer, void *reply, struct ferry_error *err)
{
	json_auto struct json_object *sharing = read_sharing(offer);

	sharing_end_all(sharing);
	return 0;
}

void colo_withdraw(struct colo_offer *offer)
{
	if (offer->sharing[0])
		call_or_warn(bounded, "deleting the markers beside the images", withdraw, offer,
			     NULL, 0, deadline_in(WITHDRAW_TIMEOUT_MS));
	offer->sharing[0] = '\0';
}

/*
 * Whether PID has the UUID in the config file; returns as qemu_process_has_uuid() does. On a node
 * that has never had the guest's disks, the file may be another guest's, so it does not count.
 */
static int has_configured_uuid(const struct colo_opts *opts, pid_t pid)
{
	g_autofree struct domxml *def = NULL;
	g_autofree char *xml = NULL;
	enum colo_disk disk;

	colo_disk_read(opts->domain, &disk, NULL);
	if (disk == COLO_DISK_UNKNOWN || colo_config_load(opts, &xml, &def, NULL) < 0)
		return 0;
	return qemu_process_has_uuid(pid, def->uuid);
}

pid_t colo_find_guest(const struct colo_opts *opts)
{
	const pid_t pid = virt_find_instance(opts->domain, NULL);
	g_autofree char *uuid = NULL;
	struct colo_status status;
	int r;

	if (pid <= 0)
		return pid;
	if (colo_status_read(opts->domain, &status, NULL) == 0 && status.pid == (uint64_t)pid &&
	    proc_alive(pid, status.start_time))
		return pid;
	uuid = colo_uuid_read(opts->domain);
	r = qemu_process_has_uuid(pid, uuid);
	if (r == 0)
		r = has_configured_uuid(opts, pid);
	/*
	 * Count an exiting QEMU (-ENODATA) as the guest: it may still write to the disks, and
	 * killing it does no harm if it is another's.
	 */
	return r > 0 || r == -ENODATA ? pid : r;
}

int colo_kill(const struct colo_opts *opts, struct ferry_deadline deadline, struct ferry_error *err)
{
	const pid_t pid = colo_find_guest(opts);

	if (pid < 0)
		return virt_find_error(pid, err);
	return proc_signal_and_wait(pid, SIGKILL, deadline, err);
}
