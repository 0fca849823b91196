/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Undoes a conversion, for convert_abort(). Until a disk is switched, the job engine undoes the
 * steps in reverse, by the first four functions. After that, and always in place, the conversion is
 * turned into the opposite job, whose steps are in to_plain.c.
 */
#include <errno.h>
#include <string.h>

#include "lib/admin/convert/convert_priv.h"
#include "lib/admin/convert/image.h"
#include "lib/gate/gate.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

/* Cancel the copy. Success proves that the destinations can be deleted. */
int undo_copy(void *data, struct ferry_error *err)
{
	struct convert_job *job = data;

	if (conversion_switched(job->conv) > 0)
		return JOB_TOO_LATE;
	return copy_cancel(job->conv, &job->guest, err);
}

/* Delete the new DRBD resource and its volumes. */
int undo_replica(void *data, struct ferry_error *err)
{
	struct convert_job *job = data;

	return convert_remove_replica(job->conv, true, job->opts->deadline, err);
}

/* Close the gate of a stopped guest, and delete the new images. */
int undo_images(void *data, struct ferry_error *err)
{
	struct convert_job *job = data;
	struct conversion *conv = job->conv;
	const struct gate_opts gate = { .resource = conv->resource,
					.deadline = job->opts->deadline };
	int r;

	if (job->guest.info.state == VIRT_OFF) {
		r = gate_close(&gate, err);
		if (r < 0)
			return r;
	}
	conversion_for_each_disk (disk, conv) {
		r = image_delete(disk->dest, conv->image_id, err);
		if (r < 0)
			return r;
	}
	return 0;
}

/* End the maintenance. */
int undo_hold(void *data, struct ferry_error *err)
{
	struct convert_job *job = data;

	return convert_set_managed(job->conv, true, job->opts->deadline, err);
}

/*
 * Turn CONV into a conversion of its switched disks to new images. The originals are not reused:
 * they are outdated, and may be backing files of other images.
 */
static int reverse_copy(struct conversion *conv, const struct convert_opts *opts,
			struct ferry_error *err)
{
	uint64_t bytes[DRBD_MAX_VOLUMES] = { 0 };
	unsigned int count = 0;
	char *xml;
	int r = disk_xml_format(conv, false, &xml, err);

	if (r < 0)
		return r;
	g_free(conv->xml);
	conv->xml = xml;
	/* A disk that has not left its original stays there. */
	for (unsigned int i = 0; i < conv->ndisks; i++) {
		struct convert_disk back = { .switched = false };

		if (!conv->disks[i].switched)
			continue;
		strcpy(back.target, conv->disks[i].target);
		strcpy(back.source, conv->disks[i].dest);
		bytes[count] = conv->replica.bytes[i];
		conv->disks[count++] = back;
	}
	conv->ndisks = count;
	conv->to_plain = true;
	conv->step = CONVERT_COPY;
	conv->reached[0] = '\0';
	return convert_plan_images(conv, bytes, opts, err);
}

/* Turn a conversion to DRBD into the opposite job. This does not write the journal of that job. */
int undo_by_opposite(struct convert_job *job, struct ferry_error *err)
{
	struct conversion *conv = job->conv;
	int r;

	if (!conversion_in_place(conv)) {
		r = copy_cancel(conv, &job->guest, err);
		if (r < 0)
			return r;
		return reverse_copy(conv, job->opts, err);
	}
	r = in_place_check_current(conv, &job->guest, job->opts, err);
	if (r < 0)
		return r;
	conv->to_plain = true;
	conv->reached[0] = '\0';
	return 0;
}

/* For --discard: go on with DRBD, without what was written to the images. Those are kept. */
int undo_by_discarding(struct convert_job *job, struct ferry_error *err)
{
	struct conversion *conv = job->conv;
	char gate[NAME_SIZE];
	int r;

	if (!is_in_doubt(conv))
		return error_set(err, OCF_ERR_ARGS, EINVAL,
				 "--discard: %s has no two copies to choose from; omit it",
				 conv->domain);
	r = local_domain_load(&job->guest, conv->domain, err);
	if (r < 0)
		return r;
	for (unsigned int i = 0; local_domain_is_active(&job->guest) && i < job->guest.def->ndisks;
	     i++)
		if (is_switched_image(conv, job->guest.def->disks[i].source) ||
		    !domxml_find_gate(job->guest.def, gate))
			return error_fail(err, EBUSY,
					  "%s is running on its images; shut it down first",
					  conv->domain);
	r = local_domain_undefine_keeping(&job->guest, conv->config, err);
	if (r < 0)
		return r;
	conversion_for_each_disk (disk, conv) {
		image_keep(disk->dest, conv->image_id);
		log_warning("%s: %s is kept, but no longer used", conv->domain, disk->dest);
	}
	r = delete_pivot_note(conv, job->opts, err);
	if (r < 0)
		return r;
	r = convert_set_managed(conv, true, job->opts->deadline, err);
	if (r < 0)
		return r;
	conv->step = CONVERT_PREPARE;
	return journal_delete(conv, err);
}
