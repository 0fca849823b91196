/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The lock of a guest: a flock on this node, and an unused resource template in the CIB. */
#include "lib/admin/job/lock.h"

#include <errno.h>
#include <string.h>

#include "lib/admin/cib/manage.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/cluster.h"
#include "lib/cluster/pacemaker.h"
#include "lib/owner/disk.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/log.h"
#include "lib/util/statefile.h"
#include "lib/util/xml.h"
#include "lib/vm/resource/migration_file.h"

#define ID_PREFIX "ferry-job-"
#define DELETE_COMMAND "cibadmin --delete --xpath \"//template[@id='%s']\""

/* job_is_running() takes the flock for a moment, which must not make a command fail. */
#define PROBE_WAIT_MS 200
#define ANSWER_TIMEOUT_MS 30000

static const struct statefile lock_file = { STATEFILE_LOCK, ".job", domain_name_valid };

static const struct {
	const char *command; /* stored in the CIB */
	const char *finish; /* the subcommand that finishes the job */
	const struct statefile *journal;
} kinds[] = {
	[JOB_CONVERT] = { "convert", "convert", &vm_conversion_journal },
	[JOB_CONVERT_TO_PLAIN] = { "convert --to-plain", "convert --to-plain",
				   &vm_conversion_journal },
	[JOB_CONVERT_ABORT] = { "convert --abort", "convert --abort", &vm_conversion_journal },
	[JOB_RESTORE_NEW] = { "restore --as", "restore BACKUP --as", &vm_conversion_journal },
	[JOB_CROSS] = { "migrate --to-cluster", "recover", &vm_cross_record },
	[JOB_ADOPT] = { "adopt", "adopt", NULL },
	[JOB_BACKUP] = { "backup", "backup", NULL },
	[JOB_CONFIGURE] = { "configure", "configure", NULL },
	[JOB_DISK] = { "disk", "disk", NULL },
	[JOB_EDIT] = { "edit", "edit", NULL },
	[JOB_REMOVE] = { "remove", "remove", NULL },
	[JOB_REPAIR] = { "repair", "repair", NULL },
	[JOB_RESTART] = { "restart", "restart", NULL },
	[JOB_RESTORE] = { "restore", "restore", NULL },
	[JOB_SAVE] = { "save", "save", NULL },
	[JOB_UNKNOWN] = { "command of a newer version", "status", NULL },
};

static const char *const state_names[] = {
	[JOB_STALE] = "stale",
	[JOB_RUNNING] = "running",
	[JOB_UNFINISHED] = "unfinished",
	[JOB_UNREACHABLE] = "unreachable",
};

static enum job_kind parse_kind(const char *command)
{
	enum job_kind kind = 0;

	while (kind < JOB_UNKNOWN && !g_str_equal(kinds[kind].command, command))
		kind++;
	return kind;
}

/* The entry in the CIB */

/* The ID has a hash of the name, because a domain name need not be valid in an XML ID. */
static char *format_id(const char *domain)
{
	g_autofree char *hash = g_compute_checksum_for_string(G_CHECKSUM_SHA256, domain, -1);

	return g_strdup_printf(ID_PREFIX "%.16s", hash);
}

/* Returns an XPath that matches ENTRY, but no entry that has replaced it. */
static char *format_xpath(const struct job_entry *entry)
{
	g_autofree char *id = format_id(entry->domain);

	return g_strdup_printf("/cib/configuration/resources/template[@id='%s']"
			       "[contains(@description,'nonce=%s')]",
			       id, entry->nonce);
}

/* The data is in the description, because crmsh warns about unknown meta-attributes. */
static char *format_entry(const struct job_entry *entry)
{
	g_autofree char *id = format_id(entry->domain);
	g_autofree char *domain = g_uri_escape_string(entry->domain, NULL, FALSE);

	return g_strdup_printf("<template id='%s' class='ocf' provider='ferry' type='vm' "
			       "description='domain=%s,command=%s,node=%s,nonce=%s%s%s'/>",
			       id, domain, kinds[entry->kind].command, entry->node, entry->nonce,
			       entry->resource[0] ? ",resource=" : "", entry->resource);
}

static const char *get_field(GHashTable *fields, const char *name)
{
	const char *value = fields ? g_hash_table_lookup(fields, name) : NULL;

	return value ? value : "";
}

/* Returns false unless TEMPLATE is a valid entry. */
static bool parse_entry(const xmlNode *template, struct job_entry *ret_entry)
{
	g_autoptr(GHashTable) fields =
		g_uri_parse_params(cib_attr(template, "description"), -1, ",", 0, NULL);
	const char *domain = get_field(fields, "domain");
	const char *node = get_field(fields, "node");
	const char *nonce = get_field(fields, "nonce");
	const char *resource = get_field(fields, "resource");
	g_autofree char *id = format_id(domain);

	if (!domain_name_valid(domain) || !name_valid(node) || !nonce_valid(nonce))
		return false;
	strcpy(ret_entry->domain, domain);
	strcpy(ret_entry->node, node);
	strcpy(ret_entry->nonce, nonce);
	strcpy(ret_entry->resource, name_valid(resource) ? resource : "");
	ret_entry->kind = parse_kind(get_field(fields, "command"));
	return g_str_equal(cib_id(template), id);
}

/* Returns 1, 0 if DOMAIN has no entry, or -EINVAL. */
static int find_entry(const xmlNode *configuration, const char *domain, struct job_entry *ret_entry,
		      struct ferry_error *err)
{
	g_autofree char *id = format_id(domain);
	const xmlNode *template =
		cib_child(xml_child(configuration, "resources"), "template", "id", id);

	if (!template)
		return 0;
	if (!parse_entry(template, ret_entry))
		return error_fail(err, EINVAL,
				  "%s: invalid lock in the CIB; if no ferry command is unfinished, "
				  "run: " DELETE_COMMAND,
				  domain, id);
	return 1;
}

GArray *job_list(const xmlNode *configuration)
{
	GArray *entries = g_array_new(FALSE, FALSE, sizeof(struct job_entry));
	struct job_entry entry;

	xml_for_each_match (template, configuration, "resources/template")
		if (parse_entry(template, &entry))
			g_array_append_val(entries, entry);
	return entries;
}

static char *print_without_entries(xmlDoc *cib)
{
	xmlNode *root = xmlCopyNode(xml_child(xmlDocGetRootElement(cib), "configuration"), 1);
	xml_autodoc xmlDoc *copy = xml_new_doc(root);
	char *text = NULL;

	xml_remove_all(root, "resources/template[starts-with(@id,'" ID_PREFIX "')]");
	xml_print(copy, &text, NULL);
	return text;
}

bool job_same_configuration(xmlDoc *cib, xmlDoc *other)
{
	g_autofree char *text = print_without_entries(cib);
	g_autofree char *other_text = print_without_entries(other);

	return text && g_strcmp0(text, other_text) == 0;
}

static enum job_kind infer_kind(struct json_object *journal)
{
	if (json_get_bool(journal, "to_plain"))
		return json_get_bool(journal, "has_replica") ? JOB_CONVERT_ABORT
							     : JOB_CONVERT_TO_PLAIN;
	return json_get_bool(journal, "blank") ? JOB_RESTORE_NEW : JOB_CONVERT;
}

struct json_object *job_list_journals(void)
{
	g_auto(GStrv) domains = statefile_list(&vm_conversion_journal);
	struct json_object *journals = json_object_new_object();

	for (char **domain = domains; *domain; domain++) {
		json_auto struct json_object *journal = NULL;

		/* A migration to another cluster finishes its own conversion. */
		if (!statefile_exists(&vm_cross_record, *domain) &&
		    statefile_read_json(&vm_conversion_journal, *domain, &journal, NULL) == 0)
			json_add_string(journals, *domain, kinds[infer_kind(journal)].command);
	}
	return journals;
}

void job_add_journals(GArray *entries, const char *node, struct json_object *journals)
{
	struct lh_table *table = json_object_get_object(journals);

	for (struct lh_entry *e = table ? table->head : NULL; e; e = e->next) {
		const char *domain = lh_entry_k(e);
		struct job_entry entry = { .kind = parse_kind(json_get_string(journals, domain)) };
		bool is_listed = false;

		for (unsigned int i = 0; i < entries->len; i++)
			is_listed |= g_str_equal(g_array_index(entries, struct job_entry, i).domain,
						 domain);
		if (is_listed || !domain_name_valid(domain))
			continue;
		g_strlcpy(entry.domain, domain, sizeof entry.domain);
		g_strlcpy(entry.node, node, sizeof entry.node);
		g_array_append_val(entries, entry);
	}
}

/* The state of a job */

bool job_is_running(const char *domain)
{
	return statefile_is_locked(&lock_file, domain, LOCK_SH);
}

/* Whether the job of ENTRY has a journal on this node. An unknown job is assumed to have one. */
static bool has_journal(const struct job_entry *entry)
{
	const struct statefile *journal = kinds[entry->kind].journal;

	return entry->kind == JOB_UNKNOWN || (journal && statefile_exists(journal, entry->domain));
}

static enum job_state get_local_state(const struct job_entry *entry)
{
	/* In the other order, a job could write its journal and die between the two checks. */
	if (job_is_running(entry->domain))
		return JOB_RUNNING;
	return has_journal(entry) ? JOB_UNFINISHED : JOB_STALE;
}

static int run_state(struct json_object *args, struct json_object *reply,
		     struct ferry_deadline deadline, struct ferry_error *err)
{
	struct job_entry entry = { .kind = parse_kind(json_get_string(args, "command")) };
	int r = json_read_string(args, "domain", domain_name_valid, entry.domain, NAME_SIZE, err);

	if (r < 0)
		return r;
	json_add_string(reply, "state", state_names[get_local_state(&entry)]);
	return 0;
}

const struct node_op job_op_state = { "job-state", run_state };

/* Whether the guest can do without whatever the job has left on its node. False when in doubt. */
static bool is_dispensable(const struct job_entry *entry, struct ferry_deadline deadline)
{
	xml_autodoc xmlDoc *cib = NULL;
	const xmlNode *primitive;

	if (entry->kind == JOB_UNKNOWN)
		return false;
	if (!kinds[entry->kind].journal)
		return true;
	if (!entry->resource[0] || resources_read_configuration(deadline, &cib, NULL) < 0)
		return false;
	primitive = cib_find_primitive(xmlDocGetRootElement(cib), entry->resource);
	return primitive && !resources_has_hold(primitive);
}

enum job_state job_infer_state(const struct job_entry *entry, struct ferry_deadline deadline)
{
	g_autofree char *is_down =
		g_strdup_printf("/cib/status/"
				"node_state[@uname='%s'][@join='down'][@expected='down']",
				entry->node);
	struct cluster_membership members;

	deadline = deadline_min(deadline, ANSWER_TIMEOUT_MS);
	if (cluster_get_membership(deadline, &members, NULL) < 0)
		return JOB_UNREACHABLE;
	if (!members.quorate || cluster_has_node(&members, entry->node))
		return JOB_UNREACHABLE;
	/* Both halves of a two-node cluster have quorum until one has been fenced. */
	if (cluster_cib_has(is_down, deadline, NULL) <= 0)
		return JOB_UNREACHABLE;
	return is_dispensable(entry, deadline) ? JOB_STALE : JOB_UNREACHABLE;
}

enum job_state job_get_state(const struct job_entry *entry, const char *self,
			     struct ferry_deadline deadline)
{
	json_auto struct json_object *args = json_object_new_object(), *reply = NULL;

	if (g_str_equal(entry->node, self))
		return get_local_state(entry);
	json_add_string(args, "domain", entry->domain);
	json_add_string(args, "command", kinds[entry->kind].command);
	if (node_call(entry->node, &job_op_state, args, deadline_min(deadline, ANSWER_TIMEOUT_MS),
		      &reply, NULL) < 0)
		return job_infer_state(entry, deadline);
	for (enum job_state state = 0; state < JOB_UNREACHABLE; state++)
		if (g_str_equal(json_get_string(reply, "state"), state_names[state]))
			return state;
	return JOB_UNREACHABLE;
}

struct json_object *job_describe(const struct job_entry *entry, enum job_state state)
{
	const char *domain = entry->domain, *command = kinds[entry->kind].command;
	g_autofree char *word = shell_word(domain);
	g_autofree char *finish = g_strdup_printf("ferry %s %s", kinds[entry->kind].finish, word);
	g_autofree char *id = format_id(domain);
	g_autoptr(GString) text = g_string_new(NULL);

	if (state == JOB_RUNNING)
		g_string_printf(text, "%s: ferry %s is running on %s; wait for it", domain, command,
				entry->node);
	else if (state == JOB_UNREACHABLE && entry->kind != JOB_UNKNOWN &&
		 !kinds[entry->kind].journal)
		g_string_printf(text, "%s: ferry %s may still be running on %s", domain, command,
				entry->node);
	else
		g_string_printf(text, "%s has an unfinished ferry %s; to finish it, run on %s: %s",
				domain, command, entry->node, finish);
	if (state == JOB_UNFINISHED &&
	    (entry->kind == JOB_CONVERT || entry->kind == JOB_CONVERT_TO_PLAIN))
		g_string_append_printf(text, "; to try to undo it: ferry convert --abort %s", word);
	if (state == JOB_UNREACHABLE)
		g_string_append_printf(text,
				       "; that node does not answer: if it is fenced and lost for "
				       "good, run: " DELETE_COMMAND,
				       id);
	return JSON_STRINGS({ "domain", domain }, { "command", command }, { "node", entry->node },
			    { "state", state_names[state] }, { "finish", finish },
			    { "message", text->str });
}

static int require_stale(const struct job_entry *entry, enum job_state state,
			 struct ferry_error *err)
{
	json_auto struct json_object *job = job_describe(entry, state);

	if (state == JOB_STALE)
		return 0;
	return error_fail(err, EBUSY, "%s", json_get_string(job, "message"));
}

int job_check_unlocked(const xmlNode *configuration, const char *domain,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	struct job_entry entry;
	char self[NAME_SIZE];
	int r = find_entry(configuration, domain, &entry, err);

	if (r <= 0)
		return r;
	r = pacemaker_local_node(deadline, self, err);
	if (r < 0)
		return r;
	return require_stale(&entry, job_get_state(&entry, self, deadline), err);
}

/* Locking */

int job_lock_node(struct job_lock *lock, const char *domain, struct ferry_deadline deadline,
		  struct ferry_error *err)
{
	const struct ferry_deadline until = { MAX(deadline.at, now_ms() + PROBE_WAIT_MS) };
	const int fd = statefile_lock(&lock_file, domain, LOCK_EX, until, err);

	if (fd == -EWOULDBLOCK)
		return error_fail(err, EBUSY,
				  "%s: another ferry command is running; wait for it, or end it",
				  domain);
	if (fd < 0)
		return fd;
	lock->fd = fd;
	g_strlcpy(lock->entry.domain, domain, NAME_SIZE);
	return 0;
}

/* Returns 1 with the CIB's configuration, 0 if this host is in no running cluster, or -errno. */
static int read_cluster(struct ferry_deadline deadline, xmlDoc **ret_cib, struct ferry_error *err)
{
	int r;

	if (pacemaker_is_stopped())
		return 0;
	r = resources_read_configuration(deadline, ret_cib, err);
	if (r < 0)
		return r;
	/* Debian starts Pacemaker on a single host too, with one node and no resources. */
	return xml_xpath_node(xmlDocGetRootElement(*ret_cib),
			      "nodes/node[2] | resources//primitive | resources/template") != NULL;
}

/* Fail unless the job WANTED, which has the flock on this node, may replace the entry OLD. */
static int check_takeover(const struct job_entry *old, const struct job_entry *wanted,
			  struct ferry_deadline deadline, struct ferry_error *err)
{
	const struct statefile *journal = kinds[wanted->kind].journal;

	if (!g_str_equal(old->node, wanted->node))
		return require_stale(old, job_get_state(old, wanted->node, deadline), err);
	if (journal && journal == kinds[old->kind].journal)
		return 0;
	return require_stale(old, has_journal(old) ? JOB_UNFINISHED : JOB_STALE, err);
}

/* Store ENTRY with a new nonce, provided that the CIB still has OLD, or still has no entry. */
static int write_entry(struct job_entry *entry, const struct job_entry *old,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *xpath = format_xpath(old), *xml = NULL;
	int r = nonce_generate(entry->nonce, err);

	if (r < 0)
		return r;
	xml = format_entry(entry);
	if (old->nonce[0])
		r = pacemaker_replace(xpath, xml, deadline, err);
	else
		r = pacemaker_create("resources", xml, deadline, err);
	if (r < 0)
		error_context(err, "cannot lock %s", entry->domain);
	return r == -ESTALE ? -EBUSY : r;
}

int job_lock_cluster(struct job_lock *lock, enum job_kind kind, bool dry_run,
		     struct ferry_deadline deadline, struct ferry_error *err)
{
	struct job_entry old = { .nonce = "" }, wanted = lock->entry;
	xml_autodoc xmlDoc *cib = NULL;
	int r = read_cluster(deadline, &cib, err);

	if (r <= 0)
		return r;
	wanted.kind = kind;
	r = pacemaker_local_node(deadline, wanted.node, err);
	if (r < 0)
		return r;
	r = find_entry(xmlDocGetRootElement(cib), wanted.domain, &old, err);
	if (r > 0)
		r = check_takeover(&old, &wanted, deadline, err);
	if (r < 0 || dry_run)
		return r;
	/*
	 * A job that is resumed keeps its entry. A stale entry needs a new nonce, because another
	 * node may be about to replace it.
	 */
	if (g_str_equal(old.node, wanted.node) && old.kind == kind && has_journal(&old)) {
		lock->entry = old;
		return 0;
	}
	lock->entry = wanted;
	return write_entry(&lock->entry, &old, deadline, err);
}

int job_lock_take(struct job_lock *lock, const char *domain, enum job_kind kind, bool dry_run,
		  struct ferry_deadline deadline, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = job_lock_node(lock, domain, deadline_in(0), err);

	if (r < 0)
		return r;
	if (kind != JOB_CONVERT_ABORT || !statefile_exists(kinds[kind].journal, domain))
		return job_lock_cluster(lock, kind, dry_run, deadline, err);

	/* An abort can do without Pacemaker: the conversion's entry keeps other nodes away. */
	r = job_lock_cluster(lock, kind, dry_run, deadline_min(deadline, ANSWER_TIMEOUT_MS),
			     &cause);
	if (r == -EBUSY || r == -EINVAL)
		return error_copy_as(err, -r, &cause);
	if (r < 0)
		log_warning("%s: going on without updating its lock in the CIB: %s", domain,
			    cause.text);
	return 0;
}

int job_lock_reclaim(struct job_lock *lock, enum job_kind kind, struct ferry_deadline deadline,
		     struct ferry_error *err)
{
	struct job_entry old = { .nonce = "" };
	xml_autodoc xmlDoc *cib = NULL;
	char self[NAME_SIZE];
	int r = read_cluster(deadline, &cib, err);

	if (r > 0)
		r = find_entry(xmlDocGetRootElement(cib), lock->entry.domain, &old, err);
	if (r <= 0)
		return r;
	r = pacemaker_local_node(deadline, self, err);
	if (r == 0 && old.kind == kind && g_str_equal(old.node, self))
		lock->entry = old;
	return r;
}

void job_unlock_cluster(struct job_lock *lock)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	g_autofree char *xpath = format_xpath(&lock->entry);

	if (!lock->entry.nonce[0])
		return;
	/* This has a deadline of its own, because the command's may have passed. */
	if (pacemaker_remove(xpath, deadline_in(ANSWER_TIMEOUT_MS), &cause) < 0)
		log_warning("%s: its lock is left in the CIB: %s", lock->entry.domain, cause.text);
	lock->entry.nonce[0] = '\0';
}

void job_unlock(struct job_lock *lock)
{
	if (lock->fd < 0)
		return;
	if (!has_journal(&lock->entry))
		job_unlock_cluster(lock);
	close(take_fd(&lock->fd));
}
