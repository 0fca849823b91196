/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An end's record and lock, and the cluster that it belongs to. */
#include <errno.h>
#include <string.h>

#include "lib/admin/cib/manage.h"
#include "lib/admin/cross/cross_priv.h"
#include "lib/admin/job/job.h"
#include "lib/admin/status/view.h"
#include "lib/cluster/pacemaker.h"
#include "lib/owner/disk.h"
#include "lib/util/json_fields.h"
#include "lib/util/log.h"
#include "lib/util/statefile.h"
#include "lib/vm/resource/migration_file.h"

#define HOST_ID "host-id"
#define CIB_TIMEOUT_MS 30000

static const struct statefile cancel_file = { STATEFILE_RUN "/cross", ".cancel", nonce_valid };
static const struct statefile host_id_file = { STATEFILE_LIB, "", name_valid };
static const struct statefile host_id_lock = { STATEFILE_LOCK, "", name_valid };

static bool is_path_or_empty(const char *text)
{
	return !text[0] || text[0] == '/';
}

static const struct json_field record_fields[] = {
	{ "id", JSON_MEMBER(cross_record, id), .valid = nonce_valid },
	{ "host", JSON_MEMBER(cross_record, host), .valid = name_valid },
	{ "host_id", JSON_MEMBER(cross_record, host_id), .lenient = true },
	{ "boot_id", JSON_MEMBER(cross_record, boot_id), .lenient = true },
	{ "uuid", JSON_MEMBER(cross_record, uuid), .valid = uuid_valid },
	{ "is_source", JSON_MEMBER(cross_record, is_source), .lenient = true },
	{ "applied", JSON_MEMBER(cross_record, applied), .lenient = true },
	{ "stopped", JSON_MEMBER(cross_record, stopped), .lenient = true },
	{ "gate", JSON_MEMBER(cross_record, gate), .lenient = true },
	{ "sent", JSON_MEMBER(cross_record, sent), .lenient = true },
	{ "is_cluster", JSON_MEMBER(cross_record, is_cluster), .lenient = true },
	{ "since_ms", JSON_MEMBER(cross_record, since_ms), .lenient = true },
	{ "absent_ms", JSON_MEMBER(cross_record, absent_ms), .lenient = true },
	{ "qemu_start", JSON_MEMBER(cross_record, qemu_start), .lenient = true },
	{ "nvram_sum", JSON_MEMBER(cross_record, nvram_sum), .lenient = true },
	{ "log_size", JSON_MEMBER(cross_record, log.size), .lenient = true },
	{ "log_sum", JSON_MEMBER(cross_record, log.sum), .lenient = true },
	{ "nodes", JSON_MEMBER(cross_record, nodes), .lenient = true },
	{ "new_nvram", JSON_MEMBER(cross_record, new_nvram), .valid = is_path_or_empty },
	{ 0 },
};

static int parse(struct json_object *obj, struct cross_record *record, struct ferry_error *err)
{
	record->state = cross_state_parse(json_get_string(obj, "state"));
	if (record->state < CROSS_SENDING)
		return error_fail(err, EINVAL, "invalid state");
	if (json_read_fields(obj, record_fields, record, err) < 0)
		return -EINVAL;
	return conversion_from_json(json_object_object_get(obj, "guest"), &record->conv, err);
}

static int read_record(const char *domain, struct cross_record *record, struct ferry_error *err)
{
	json_auto struct json_object *obj = NULL;
	int r = job_read_journal(&vm_cross_record, domain, &obj, err);

	record->state = CROSS_NONE;
	if (r < 0)
		return r == -ENOENT ? 0 : r;
	r = parse(obj, record, err);
	return statefile_error(&vm_cross_record, domain, r, err);
}

static int write_record(const struct cross_record *record, enum cross_state state,
			struct ferry_error *err)
{
	json_auto struct json_object *obj = JSON_STRINGS({ "state", cross_state_name(state) });

	json_add_fields(obj, record_fields, record);
	json_add(obj, "guest", conversion_to_json(&record->conv));
	return job_write_journal(&vm_cross_record, record->conv.domain, obj, err);
}

void cross_end_clear(struct cross_end *end)
{
	local_domain_clear(&end->guest);
	conversion_clear(&end->record.conv);
	job_unlock(&end->lock);
}

int cross_end_open(struct cross_end *end, const char *domain, int64_t wait_ms,
		   struct ferry_error *err)
{
	int r = job_lock_node(&end->lock, domain, deadline_min(end->opts->deadline, wait_ms), err);

	if (r == -EBUSY && statefile_exists(&vm_cross_record, domain)) {
		error_clear(err);
		return error_fail(err, EBUSY,
				  "%s: a cross-cluster migration is at work; wait, or see ferry "
				  "cancel",
				  domain);
	}
	if (r < 0)
		return r;
	g_strlcpy(end->record.conv.domain, domain, NAME_SIZE);
	r = read_record(domain, &end->record, err);
	end->decision = end->record.state;
	return r;
}

int cross_end_lock_cluster(struct cross_end *end, bool dry_run, struct ferry_error *err)
{
	if (!cross_is_cluster_node())
		return 0;
	if (end->record.is_source)
		strcpy(end->lock.entry.resource, end->record.conv.instance);
	return job_lock_cluster(&end->lock, JOB_CROSS, dry_run, end->opts->deadline, err);
}

int cross_end_has_resource(struct cross_end *end, struct ferry_error *err)
{
	int r;

	if (!end->record.conv.instance[0])
		return 0;
	if (end->lock.entry.nonce[0])
		return 1;
	r = cross_check_cluster(end->opts->deadline, err);
	if (r <= 0)
		return r;
	r = job_lock_reclaim(&end->lock, JOB_CROSS, end->opts->deadline, err);
	if (r < 0)
		return r;
	return end->lock.entry.nonce[0] != '\0';
}

void cross_end_unlock_cluster(struct cross_end *end)
{
	struct ferry_error cause = FERRY_ERROR_INIT;

	if (!end->lock.entry.nonce[0] &&
	    job_lock_reclaim(&end->lock, JOB_CROSS, deadline_in(CIB_TIMEOUT_MS), &cause) < 0)
		log_warning("%s: its lock may be left in the CIB: %s", end->record.conv.domain,
			    cause.text);
	job_unlock_cluster(&end->lock);
}

int cross_end_write(struct cross_end *end, enum cross_state state, struct ferry_error *err)
{
	struct cross_record *record = &end->record;
	const bool changes = state != record->state;
	int r;

	if (state == CROSS_NONE)
		r = statefile_remove(&vm_cross_record, record->conv.domain, err);
	else
		r = write_record(record, state, err);
	if (r < 0)
		return r;
	record->state = state;
	if (state != CROSS_NONE)
		end->decision = state;
	if (changes) {
		g_autofree char *event = g_strconcat("cross-", cross_state_name(state), NULL);

		trace_event(event, "%s", record->conv.domain);
	}
	return 0;
}

int cross_host_id(struct ferry_deadline deadline, char ret_id[NONCE_SIZE], struct ferry_error *err)
{
	ferry_autoclose int lock = statefile_lock(&host_id_lock, HOST_ID, LOCK_EX, deadline, err);
	g_autofree char *text = NULL;
	int r;

	if (lock == -EWOULDBLOCK)
		return error_fail(err, EBUSY, "this host's ID is locked; try again");
	if (lock < 0)
		return lock;
	r = statefile_read(&host_id_file, HOST_ID, &text, NULL, err);
	if (r < 0 && r != -ENOENT)
		return r;
	if (r == 0 && nonce_valid(text)) {
		strcpy(ret_id, text);
		return 0;
	}
	r = nonce_generate(ret_id, err);
	if (r < 0)
		return r;
	return statefile_write(&host_id_file, HOST_ID, ret_id, err);
}

struct cross_outcome cross_get_outcome(const struct cross_end *end)
{
	struct cross_outcome outcome = { .is_source = end->record.is_source,
					 .state = end->decision,
					 .is_back = end->decision == CROSS_ABORTED &&
						    end->record.applied };

	strcpy(outcome.host, end->record.host);
	return outcome;
}

int cross_inspect(const char *domain, struct cross_outcome *ret_outcome, struct ferry_error *err)
{
	cross_end_auto struct cross_end end = CROSS_END_INIT(NULL);
	int r = read_record(domain, &end.record, err);

	end.decision = end.record.state;
	*ret_outcome = cross_get_outcome(&end);
	ret_outcome->at_work = job_is_running(domain);
	return r;
}

/* Whether GUEST is the name DOMAIN, or the resource ID in the record of DOMAIN. */
static bool is_record_of(const char *domain, const char *guest)
{
	cross_end_auto struct cross_end end = CROSS_END_INIT(NULL);

	return strcmp(domain, guest) == 0 || (read_record(domain, &end.record, NULL) == 0 &&
					      strcmp(end.record.conv.instance, guest) == 0);
}

char **cross_list(const char *guest)
{
	g_autoptr(GStrvBuilder) builder = g_strv_builder_new();
	g_auto(GStrv) domains = statefile_list(&vm_cross_record);

	for (char **domain = domains; *domain; domain++)
		if (!guest || is_record_of(*domain, guest))
			g_strv_builder_add(builder, *domain);
	return g_strv_builder_end(builder);
}

bool cross_is_cancelled(const struct cross_record *record)
{
	return statefile_exists(&cancel_file, record->id);
}

/* If cross_cancel() still finds its request after the migration's end, it came too late. */
void cross_acknowledge_cancel(const struct cross_record *record)
{
	statefile_remove(&cancel_file, record->id, NULL);
}

int cross_cancel(const char *domain, struct ferry_deadline deadline, struct ferry_error *err)
{
	cross_end_auto struct cross_end end = CROSS_END_INIT(NULL);
	const struct cross_record *record = &end.record;
	int r = read_record(domain, &end.record, err);

	if (r < 0)
		return r;
	if (record->state == CROSS_NONE || !job_is_running(domain))
		return error_fail(err, ESRCH,
				  "the migration of %s has been interrupted; run: ferry recover %s",
				  domain, domain);
	if (!record->is_source)
		return error_fail(err, EALREADY, "%s is coming in; cancel it on %s", domain,
				  record->host);
	r = statefile_write(&cancel_file, record->id, "", err);
	if (r < 0)
		return r;
	r = job_lock_node(&end.lock, domain, deadline, NULL);
	if (r < 0)
		return error_fail(err, ETIMEDOUT, "the migration of %s has not ended yet", domain);
	if (!cross_is_cancelled(record))
		return 0;
	cross_acknowledge_cancel(record);
	return error_fail(err, EALREADY,
			  "too late: see the output of ferry migrate for where %s is", domain);
}

static void ignore_progress(void *arg, const char *phase, uint64_t done, uint64_t total)
{
}

/*
 * Add the guest's resources, and record that. The administrator may remove them again, and a
 * recovery must not bring them back.
 */
static int configure(void *arg, const struct conversion *conv, struct ferry_error *err)
{
	struct cross_end *end = arg;
	int r = end->opts->configure(end->opts->arg, conv, false, err);

	if (r < 0)
		return r;
	end->record.conv.configured = true;
	return cross_end_write(end, end->record.state, err);
}

struct convert_opts cross_convert_opts(struct cross_end *end)
{
	return (struct convert_opts){ .deadline = end->opts->deadline,
				      .recreate = end->opts->recreate,
				      .progress = ignore_progress,
				      .configure = configure,
				      .arg = end };
}

/* Debian starts Pacemaker on a single host too, with one node and no resources. */
bool cross_is_cluster_node(void)
{
	xml_autodoc xmlDoc *cib = NULL;
	const int r = view_read_saved_cib(&cib);

	if (r < 0)
		return r != -ENOENT;
	return xml_xpath_node(xmlDocGetRootElement(cib),
			      "configuration[nodes/node[2] or resources//primitive]");
}

int cross_check_cluster(struct ferry_deadline deadline, struct ferry_error *err)
{
	xml_autodoc xmlDoc *cib = NULL;
	struct ferry_error cause = FERRY_ERROR_INIT;

	if (!cross_is_cluster_node())
		return 0;
	/* The result is always -EIO, because a caller takes -ENOENT for "no such guest". */
	if (resources_read_configuration(deadline, &cib, &cause) < 0)
		return error_set(err, cause.code, EIO, "this host is a node of a cluster: %s",
				 cause.text);
	return 1;
}

int cross_list_nodes(struct ferry_deadline deadline, char ret_self[NAME_SIZE], char ***ret_others,
		     struct ferry_error *err)
{
	g_autoptr(GStrvBuilder) builder = g_strv_builder_new();
	struct cluster_membership members;
	int r = pacemaker_local_node(deadline, ret_self, err);

	if (r < 0)
		return r;
	r = cluster_get_membership(deadline, &members, err);
	if (r < 0)
		return r;
	for (unsigned int i = 0; i < members.nnodes; i++)
		if (strcmp(members.nodes[i], ret_self) != 0)
			g_strv_builder_add(builder, members.nodes[i]);
	*ret_others = g_strv_builder_end(builder);
	return 0;
}
