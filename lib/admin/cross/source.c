/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest at the source: barring it from a start, and then giving it up or taking it back. */
#include <errno.h>
#include <string.h>

#include "lib/admin/cib/manage.h"
#include "lib/admin/cross/cross_priv.h"
#include "lib/admin/definition/definition.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/vm/resource/config_file.h"
#include "lib/vm/resource/migration_file.h"

#define JOB_TIMEOUT_MS 120000
#define POLL_MS 200

/* virsh start shows this path in its error, which tells the administrator what to do. */
#define MISSING_KERNEL "/nonexistent/migration-unfinished--see-ferry-recover"

/* Set the <kernel> of the domain XML, or delete it if KERNEL is NULL. Caller frees *RET_XML. */
static int with_kernel(const char *xml, const char *kernel, char **ret_xml, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	xmlNode *os;
	int r = domxml_read_doc(xml, strlen(xml), &doc, err);

	if (r < 0)
		return r;
	os = xml_need_child(xmlDocGetRootElement(doc), "os");
	xml_remove_all(os, "kernel");
	if (kernel)
		xmlNewTextChild(os, NULL, BAD_CAST "kernel", BAD_CAST kernel);
	return xml_print(doc, ret_xml, err);
}

/*
 * Get the guest's definition with its original kernel. libvirt's is preferred to the recorded one,
 * because it may have been edited during the copy. The caller frees *RET_XML.
 */
static int read_unbarred(const struct cross_end *end, char **ret_xml, struct ferry_error *err)
{
	const char *original = end->record.conv.xml;
	const bool is_defined =
		end->guest.info.persistent && strcmp(end->guest.info.uuid, end->record.uuid) == 0;
	g_autofree char *current = NULL, *kernel = NULL;
	xml_autodoc xmlDoc *doc = NULL;
	int r = domxml_read_doc(original, strlen(original), &doc, err);

	if (r < 0)
		return r;
	if (is_defined) {
		r = virt_get_definition(end->guest.dom, &current, err);
		if (r < 0)
			return r;
	}
	kernel = xml_xpath_string(xmlDocGetRootElement(doc), "os/kernel");
	return with_kernel(current ? current : original, kernel, ret_xml, err);
}

int cross_refresh_definition(struct cross_end *end, struct ferry_error *err)
{
	char *xml = NULL;
	int r = local_domain_load(&end->guest, end->record.conv.domain, err);

	if (r < 0)
		return r;
	r = read_unbarred(end, &xml, err);
	if (r < 0)
		return r;
	g_free(end->record.conv.xml);
	end->record.conv.xml = xml;
	return 0;
}

int cross_bar_definition(struct cross_end *end, struct ferry_error *err)
{
	g_autofree char *xml = NULL, *barred = NULL;
	int r = read_unbarred(end, &xml, err);

	if (r < 0)
		return r;
	r = with_kernel(xml, MISSING_KERNEL, &barred, err);
	if (r < 0)
		return r;
	return local_domain_define(&end->guest, barred, err);
}

/*
 * Returns 1 if libvirt would delete the TPM state of this transient guest when its QEMU exits,
 * which is before the commit; else 0 or -errno.
 */
static int needs_definition(const struct cross_end *end, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	g_autofree char *xml = NULL;
	int r = virt_get_xml(end->guest.dom, &xml, err);

	if (r < 0)
		return r;
	r = domxml_read_doc(xml, strlen(xml), &doc, err);
	if (r < 0)
		return r;
	return xml_xpath_node(xmlDocGetRootElement(doc), DOMXML_TRANSIENT_TPM) != NULL;
}

int cross_is_barred(const struct cross_end *end, struct ferry_error *err)
{
	g_autofree char *xml = NULL;
	int r;

	if (!end->guest.info.persistent)
		return 0;
	r = virt_get_definition(end->guest.dom, &xml, err);
	if (r < 0)
		return r;
	return strstr(xml, MISSING_KERNEL) != NULL;
}

int cross_drop_definition(const struct cross_end *end, struct ferry_error *err)
{
	int r = cross_is_barred(end, err);

	if (r < 0)
		return r;
	/* Lift the bar first: libvirt shows the last definition for as long as the guest runs. */
	if (r > 0) {
		r = virt_define(end->guest.conn, end->record.conv.xml, err);
		if (r < 0)
			return r;
		r = local_domain_undefine(&end->guest, err);
		if (r < 0)
			return r;
	}
	return config_file_put_back(end->record.conv.config, err);
}

/*
 * An abort may have to boot a guest that has no resource. Only a definition keeps track of its
 * snapshots, so even a transient guest gets one.
 */
static int bar_on_host(struct cross_end *end, struct ferry_error *err)
{
	int r = cross_bar_definition(end, err);

	if (r < 0 || end->record.conv.was_persistent)
		return r;
	/* The record has the live XML, which set_definition_aside() could not compare with it. */
	r = cross_refresh_definition(end, err);
	if (r < 0)
		return r;
	return cross_end_write(end, end->record.state, err);
}

int cross_bar_source(struct cross_end *end, struct ferry_error *err)
{
	int r;

	if (!end->record.conv.instance[0])
		return bar_on_host(end, err);
	r = vm_cross_claim(end->record.conv.domain, err);
	if (r < 0 || end->record.conv.was_persistent)
		return r;
	r = needs_definition(end, err);
	if (r <= 0)
		return r;
	r = config_file_keep(end->record.conv.config, err);
	if (r < 0)
		return r;
	return cross_bar_definition(end, err);
}

/*
 * Wait for the end of libvirt's migration job, and load the guest. Without the session the job
 * cannot send any more, but it may be about to succeed. Without the claim, a job is the agent's.
 */
static int await_job(struct cross_end *end, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_min(end->opts->deadline, JOB_TIMEOUT_MS);
	const char *domain = end->record.conv.domain;
	struct domstatus status;

	while (cross_has_guest(end) && virt_status_active(domain, &status) &&
	       status.job == VIRT_JOB_MIGRATION_OUT) {
		if (!deadline_retry(deadline, POLL_MS))
			return error_fail(err, ETIMEDOUT,
					  "libvirt is still migrating %s; see virsh domjobinfo",
					  domain);
	}
	return local_domain_load(&end->guest, domain, err);
}

/*
 * If somebody has lifted the bar and started the guest, the disks here are newer than what was
 * sent. The process that has just sent the guest does not search the log for such a start, because
 * the log may be rotated during a long copy.
 */
bool cross_is_proved_sent(const struct cross_end *end)
{
	const struct cross_record *record = &end->record;

	if (!record->sent)
		return virt_log_migrated(record->conv.domain, &record->log);
	return (!end->may_boot && cross_has_guest(end)) ||
	       !virt_log_started(record->conv.domain, &record->log);
}

/* Find out whether the guest has left this host, and if so, wait until its QEMU has exited. */
static int observe(struct cross_end *end, enum cross_memory *ret_memory, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_min(end->opts->deadline, JOB_TIMEOUT_MS);
	const struct cross_record *record = &end->record;
	int r = await_job(end, err);

	if (r < 0)
		return r;
	*ret_memory = MEMORY_STAYED;
	/*
	 * In doubt, report MEMORY_MOVED, because the destination may have the only copy of the
	 * memory. decide() does not commit without proof.
	 */
	if (!cross_is_proved_sent(end) &&
	    (virt_find_instance(record->conv.domain, record->uuid) > 0 ||
	     !qemu_log_may_have_left(record->conv.domain, &record->log)))
		return 0;
	*ret_memory = MEMORY_MOVED;
	while (virt_find_instance(record->conv.domain, record->uuid) != 0) {
		if (!deadline_retry(deadline, POLL_MS))
			return error_fail(err, ETIMEDOUT,
					  "%s has migrated, but its QEMU has not exited here",
					  record->conv.domain);
	}
	return 0;
}

/* The operation takes an age instead of a time, because the nodes' clocks may differ. */
static int was_started(struct json_object *args, struct json_object *reply,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	const int64_t since_ms = wall_ms() - MAX(json_get_number(args, "age_ms"), 0);
	char domain[NAME_SIZE];
	bool started;

	if (json_read_string(args, "domain", domain_name_valid, domain, sizeof domain, err) < 0)
		return -EINVAL;
	started = virt_find_instance(NULL, json_get_string(args, "uuid")) > 0;
	if (!started && virt_find_instance(domain, NULL) != 0)
		return error_fail(err, ENODATA, "a domain of that name may be running");
	/* A changed log is no proof of a start: a refused start or a rotation changes it too. */
	if (!started && qemu_log_changed(domain, since_ms))
		return error_fail(err, ENODATA, "libvirt's log of it has changed");
	json_add_bool(reply, "started", started);
	return 0;
}

const struct node_op cross_op_started = { "cross-started", was_started };

int cross_started_elsewhere(const struct cross_end *end, struct ferry_error *err)
{
	const struct cross_record *record = &end->record;
	const char *domain = record->conv.domain;
	struct ferry_error doubt = FERRY_ERROR_INIT;
	g_auto(GStrv) nodes = NULL;
	int r;

	if (!record->conv.instance[0])
		return 0;
	r = resources_list_other_nodes(end->opts->deadline, &nodes, err);
	if (r < 0)
		return r;
	for (char **node = nodes; *node; node++) {
		json_auto struct json_object *args = json_object_new_object(), *reply = NULL;
		const int64_t age_ms = wall_ms() - record->since_ms;
		struct ferry_error cause = FERRY_ERROR_INIT;

		json_add_string(args, "domain", domain);
		json_add_string(args, "uuid", record->uuid);
		json_add_int(args, "age_ms", record->since_ms > 0 ? age_ms : 0);
		r = node_call(*node, &cross_op_started, args, end->opts->deadline, &reply, &cause);
		if (r == -ENOPKG) /* A node without Ferry may serve only for quorum. */
			continue;
		if (r < 0)
			error_fail(&doubt, EINPROGRESS,
				   "%s stays paused on %s until %s confirms that it has not "
				   "run it (%s); then repeat this. If it certainly has not, "
				   "run on %s: ferry recover %s --force. To boot it at the "
				   "source, use --discard there",
				   domain, record->host, *node, cause.text, record->host, domain);
		if (json_get_bool(reply, "started")) {
			log_warning("%s was started on %s, so its migrated memory is stale", domain,
				    *node);
			return 1;
		}
	}
	return doubt.code ? error_copy(err, &doubt) : 0;
}

int cross_make_running(struct cross_end *end, enum virt_state paused, struct ferry_error *err)
{
	const struct conversion *conv = &end->record.conv;
	virt_autodom struct virt_dom *created = NULL;
	int r = local_domain_load(&end->guest, conv->domain, err);

	if (r < 0 || end->record.stopped)
		return r;
	if (end->guest.info.state == paused)
		return conv->stays_paused ? 0 : local_domain_resume(&end->guest, err);
	if (end->guest.info.state != VIRT_OFF || !end->may_boot)
		return 0;
	/* After a boot, a later virsh start would restore the old memory onto changed disks. */
	if (end->guest.info.managed_save)
		return error_fail(err, EBUSY,
				  "%s has a managed save; on %s, run: virsh start '%s'; resume "
				  "it if it is paused, and run: ferry recover %s",
				  conv->domain, g_get_host_name(), conv->domain, conv->domain);
	log_warning("%s has lost its memory, and is booted", conv->domain);
	r = virt_create_paused(end->guest.conn, conv->xml, &created, err);
	if (r < 0)
		return r;
	return virt_resume(created, err);
}

/* Whether A and B differ in more than white space. */
static bool differ(const char *a, const char *b)
{
	for (;; a++, b++) {
		a += strspn(a, " \n");
		b += strspn(b, " \n");
		if (!*a || *a != *b)
			return *a != *b;
	}
}

/*
 * Save the guest's definition as DOMAIN.xml.unused, as definition_op_release does with the file of
 * a resource. The disks that are kept at the source are of no use without it.
 */
static int set_definition_aside(struct cross_end *end, struct ferry_error *err)
{
	const struct conversion *conv = &end->record.conv;
	g_autofree char *path = g_strdup_printf(CONFIG_DIR "/%s.xml.unused", conv->domain);
	g_autofree char *xml = NULL, *now = NULL, *before = NULL;
	int r = local_domain_load(&end->guest, conv->domain, err);

	if (r < 0)
		return r;
	r = read_unbarred(end, &xml, err);
	if (r < 0)
		return r;
	r = with_kernel(xml, NULL, &now, err);
	if (r < 0)
		return r;
	r = with_kernel(conv->xml, NULL, &before, err);
	if (r < 0)
		return r;
	/* An earlier attempt may have undefined it already. */
	if (end->record.state == CROSS_COMMITTED && conv->was_persistent &&
	    !end->guest.info.persistent)
		return 0;
	if (differ(now, before))
		log_warning("the definition of %s was changed during the migration, and %s has the "
			    "old one; see %s",
			    conv->domain, end->record.host, path);
	io_make_dirs(CONFIG_DIR, 0755);
	r = io_make_way(path);
	if (r == 0)
		r = io_replace_file(path, xml, strlen(xml), 0600);
	return file_error(path, r, err);
}

/*
 * Whether an abort may boot the guest. No other migration may have taken the guest away, and its
 * definition must name its latest images.
 */
static bool is_safe_to_boot(const struct cross_end *end)
{
	const struct cross_record *record = &end->record;
	const bool started = virt_log_started(record->conv.domain, &record->log);

	if ((started || !record->sent) && qemu_log_may_have_left(record->conv.domain, &record->log))
		return false;
	return end->guest.info.persistent && (record->conv.was_persistent || !started);
}

/* Abort at the source: lift the bar, make the guest run, and end the maintenance. */
static int take_back(struct cross_end *end, struct ferry_error *err)
{
	struct conversion *conv = &end->record.conv;
	int r = await_job(end, err);
	const bool has_guest = cross_has_guest(end);

	if (r < 0)
		return r;
	r = cross_destroy_carrier(end, err);
	if (r == 0)
		r = cross_refresh_definition(end, err);
	if (r < 0)
		return r;
	if (conv->was_persistent && end->guest.info.persistent) {
		r = local_domain_define(&end->guest, conv->xml, err);
		if (r < 0)
			return r;
	}
	end->may_boot =
		!conv->instance[0] && !end->record.stopped && (end->may_boot || end->record.sent);
	if (end->may_boot && end->guest.info.state == VIRT_OFF && !is_safe_to_boot(end)) {
		end->may_boot = false;
		r = set_definition_aside(end, err);
		if (r < 0)
			return r;
		log_warning("%s is not booted, because it may have run on another host or with "
			    "other disks; if it has not, run: virsh create %s/%s.xml.unused",
			    conv->domain, CONFIG_DIR, conv->domain);
	}
	if (has_guest)
		r = cross_make_running(end, VIRT_PAUSED_MIGRATING, err);
	if (r < 0)
		return r;
	if (!conv->was_persistent) {
		r = cross_drop_definition(end, err);
		if (r < 0)
			return r;
	}
	r = vm_cross_revoke(conv->domain, err);
	if (r < 0)
		return r;
	/* If the guest has stopped meanwhile, Pacemaker is to start it without a failure. */
	return cross_release(end,
			     end->guest.info.state == VIRT_OFF && (has_guest || end->record.sent),
			     err);
}

static int retire(struct json_object *args, struct json_object *reply,
		  struct ferry_deadline deadline, struct ferry_error *err)
{
	ferry_cleanup(local_domain_clear) struct local_domain guest = { 0 };
	char domain[NAME_SIZE];
	int r;

	if (json_read_string(args, "domain", domain_name_valid, domain, sizeof domain, err) < 0)
		return -EINVAL;
	r = local_domain_load(&guest, domain, err);
	if (r < 0)
		return r;
	if (guest.dom && guest.info.state == VIRT_OFF &&
	    strcmp(guest.info.uuid, json_get_string(args, "uuid")) == 0) {
		r = local_domain_undefine_keeping(&guest, json_get_string(args, "config"), err);
		if (r < 0)
			return r;
	}
	if (!json_get_string(args, "config")[0])
		return 0;
	return definition_op_release.run(args, reply, deadline, err);
}

const struct node_op cross_op_retire = { "cross-retire", retire };

/*
 * Returns 1 if a resource has the guest's ID or file, but is not the one that was barred; else 0 or
 * -errno. Even the UUID would not tell: the guest may have returned by way of another node.
 */
static int has_successor(const struct cross_end *end, struct ferry_error *err)
{
	const struct conversion *conv = &end->record.conv;
	xml_autodoc xmlDoc *cib = NULL;
	bool found = false;
	int r = resources_read_configuration(end->opts->deadline, &cib, err);

	if (r < 0)
		return r;
	xml_for_each_match (vm, xmlDocGetRootElement(cib), "resources//primitive") {
		if (g_str_equal(cib_attr(vm, "id"), conv->instance))
			return !resources_has_hold(vm);
		found |= conv->config[0] && g_str_equal(cib_param(vm, "config"), conv->config);
	}
	return found;
}

/* Commit at the source: delete the guest's definitions and resources. Its disks are kept. */
static int give_up(struct cross_end *end, struct ferry_error *err)
{
	const struct conversion *conv = &end->record.conv;
	json_auto struct json_object *args =
		JSON_STRINGS({ "domain", conv->domain }, { "uuid", end->record.uuid },
			     { "config", conv->config }, { "instance", conv->instance });
	g_auto(GStrv) others = NULL;
	int r = vm_cross_revoke(conv->domain, err);

	if (r < 0)
		return r;
	/*
	 * Only a recovery can come late enough to find another resource. If the sending process
	 * finds no hold, somebody has just ended the maintenance of the same resource.
	 */
	if (conv->instance[0] && end->may_boot)
		r = has_successor(end, err);
	if (r > 0)
		log_warning("%s has gone to %s, but the resource of that name or XML here is not "
			    "held by this migration, and is kept; if it is the old one, delete it "
			    "with ferry remove",
			    conv->domain, end->record.host);
	if (r != 0)
		return MIN(r, 0);
	r = cross_destroy_carrier(end, err);
	if (r < 0)
		return r;
	if (!conv->config[0]) {
		r = set_definition_aside(end, err);
		if (r < 0)
			return r;
	}
	r = node_call(NULL, &cross_op_retire, args, end->opts->deadline, NULL, err);
	if (r < 0)
		return r;
	trace_event("cross-retired", "%s", conv->domain);
	if (!conv->instance[0])
		return 0;
	r = resources_list_other_nodes(end->opts->deadline, &others, err);
	if (r < 0)
		return r;
	/*
	 * A failure is only a warning: the node may serve only for quorum, and nothing starts the
	 * guest once its resources are gone.
	 */
	for (char **node = others; *node; node++) {
		struct ferry_error cause = FERRY_ERROR_INIT;

		if (node_call(*node, &cross_op_retire, args, end->opts->deadline, NULL, &cause) < 0)
			log_warning("%s; delete the definition of %s there, if it has one",
				    cause.text, conv->domain);
	}
	return convert_remove_resources(conv, end->opts->deadline, err);
}

const struct cross_role cross_source = { observe, give_up, take_back };
