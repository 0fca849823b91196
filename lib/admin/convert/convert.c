/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs a conversion as a job. The steps are in to_drbd.c and to_plain.c, and undone in undo.c. */
#include <errno.h>
#include <string.h>

#include "lib/admin/convert/convert_priv.h"
#include "lib/admin/convert/image.h"
#include "lib/util/statefile.h"
#include "lib/vm/resource/migration_file.h"

static const struct job_step *choose_steps(const struct conversion *conv)
{
	if (conv->blank)
		return blank_steps;
	if (conversion_in_place(conv))
		return conv->to_plain ? in_place_revert_steps : in_place_steps;
	return conv->to_plain ? to_plain_steps : to_drbd_steps;
}

static int save(const void *data, struct ferry_error *err)
{
	const struct convert_job *job = data;

	return journal_write(job->conv, err);
}

/* A guest that is left on DRBD without its resources needs a definition to record a snapshot. */
static void failed(void *data)
{
	struct convert_job *job = data;
	const struct conversion *conv = job->conv;

	if (conv->to_plain || conv->step != CONVERT_FINISH || conv->configured)
		return;
	/* The cluster may have added the resources, and only its reply be lost. */
	if (convert_has_resources(conv, job->opts->deadline, NULL) > 0)
		return;
	tracking_begin(conv, &job->guest, NULL);
}

static struct job make_job(struct convert_job *data)
{
	return (struct job){ .steps = choose_steps(data->conv),
			     .data = data,
			     .reached = data->conv->reached,
			     .journal = &vm_conversion_journal,
			     .domain = data->conv->domain,
			     .save = save,
			     .failed = failed,
			     .announce = data->opts->announce,
			     .arg = data->opts->arg };
}

static void convert_job_clear(struct convert_job *data)
{
	local_domain_clear(&data->guest);
}

int convert_dry_run(struct conversion *conv, const struct convert_opts *opts,
		    struct ferry_error *err)
{
	struct convert_job data = { .conv = conv, .opts = opts };
	const struct job job = make_job(&data);

	return job_dry_run(&job, err);
}

int convert_run(struct conversion *conv, const struct convert_opts *opts, struct ferry_error *err)
{
	ferry_cleanup(convert_job_clear) struct convert_job data = { .conv = conv, .opts = opts };
	const struct job job = make_job(&data);
	int r = check_instance(conv, opts, err);

	if (r < 0)
		return r;
	r = journal_write(conv, err);
	if (r < 0)
		return r;
	r = copy_recover(conv, &data.guest, opts, err);
	if (r < 0)
		return r;
	return job_run(&job, err);
}

int convert_abort(struct conversion *conv, const struct convert_opts *opts, struct ferry_error *err)
{
	ferry_cleanup(convert_job_clear) struct convert_job data = { .conv = conv, .opts = opts };
	const struct job job = make_job(&data);
	int r;

	if (opts->discard)
		return undo_by_discarding(&data, err);
	r = check_instance(conv, opts, err);
	if (r < 0)
		return r;
	/* Pacemaker may have moved or saved a guest that has its resources, so finish instead. */
	if (r > 0) {
		r = job_run(&job, err);
		return r < 0 ? r : -EALREADY;
	}
	r = copy_recover(conv, &data.guest, opts, err);
	if (r < 0)
		return r;
	if (!conversion_in_place(conv) && !conversion_is_reversed(conv)) {
		r = job_undo(&job, err);
		if (r != JOB_TOO_LATE)
			return r;
	}
	/* A conversion that is taking the guest off DRBD already is simply finished. */
	if (!conv->to_plain) {
		r = undo_by_opposite(&data, err);
		if (r < 0)
			return r;
	}
	return convert_run(conv, opts, err);
}

int convert_check_no_migration(const char *domain, struct ferry_error *err)
{
	if (!statefile_exists(&vm_cross_record, domain))
		return 0;
	return error_fail(err, EBUSY,
			  "%s has an unfinished migration from or to another cluster; finish that "
			  "with: ferry recover %s",
			  domain, domain);
}

char *convert_describe_remainder(const struct conversion *conv, const struct convert_disk *disk)
{
	g_autofree char *xpath = g_strdup_printf("devices/disk[target/@dev='%s']", disk->target);
	xml_autodoc xmlDoc *doc = NULL;
	const xmlNode *node = NULL;
	int r = -ENOTSUP;

	if (domxml_read_doc(conv->xml, strlen(conv->xml), &doc, NULL) == 0)
		node = xml_xpath_node(xmlDocGetRootElement(doc), xpath);
	if (xml_child(xml_child(node, "source"), "slices"))
		return g_strdup_printf("Only a slice of %s was copied; keep it if you need the "
				       "rest.",
				       disk->source);
	if (xml_prop_is(xml_child(node, "driver"), "type", "raw"))
		return NULL;
	/* A volume of a pool and a network disk have only a name. */
	if (disk->source[0] == '/')
		r = image_has_snapshots(disk->source);
	if (r < 0)
		return g_strdup_printf("%s is outdated, but Ferry cannot read it. It may have "
				       "internal snapshots, which were not copied; see qemu-img "
				       "snapshot -l before you delete it.",
				       disk->source);
	if (r > 0)
		return g_strdup_printf("%s is outdated, but its internal snapshots were not "
				       "copied; keep it if you need them.",
				       disk->source);
	return NULL;
}
