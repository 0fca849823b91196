/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tracks the guest's disks in libvirt's definition. An administrator can take a snapshot or pivot a
 * copy at any time, and only the definition records that beyond a shutdown or a crash.
 */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/admin/convert/convert_priv.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/statefile.h"

bool is_pivoted(const struct local_domain *guest, const struct convert_disk *disk)
{
	const struct domxml_disk *live = domxml_find_disk(guest->def, disk->target);

	return live && strcmp(live->source, disk->dest) == 0;
}

bool has_left_a_source(const struct conversion *conv, const struct local_domain *guest)
{
	conversion_for_each_disk (disk, conv)
		if (disk->switched || is_pivoted(guest, disk))
			return true;
	return false;
}

const char *find_newer_disk(const struct conversion *conv, const struct local_domain *guest)
{
	conversion_for_each_disk (disk, conv) {
		const struct domxml_disk *live = domxml_find_disk(guest->def, disk->target);

		if (live && strcmp(live->source, disk->source) != 0 && !is_pivoted(guest, disk))
			return live->source;
	}
	return NULL;
}

int copy_check_disks(const struct conversion *conv, const struct domxml *def,
		     struct ferry_error *err)
{
	const bool to_images = conv->to_plain && !conversion_in_place(conv);
	unsigned int on_gate = 0, copied = 0, matches = 0;

	domxml_for_each_disk (disk, def) {
		copied += disk_xml_is_copied(disk);
		on_gate += domxml_gate_volume(disk, conv->resource) >= 0;
	}
	conversion_for_each_disk (disk, conv) {
		const struct domxml_disk *found = domxml_find_disk(def, disk->target);
		const char *current = disk->switched ? disk->dest : disk->source;

		matches += found && strcmp(found->source, current) == 0;
	}
	if (matches == conv->ndisks &&
	    matches == (to_images ? on_gate + conversion_switched(conv) : copied))
		return 0;
	return error_fail(err, ESTALE,
			  "the disks of %s have changed since the conversion began; undo that",
			  conv->domain);
}

int define_from_journal(const struct conversion *conv, const struct local_domain *guest,
			struct ferry_error *err)
{
	g_autofree char *xml = NULL;
	int r = disk_xml_format(conv, false, &xml, err);

	if (r < 0)
		return r;
	return local_domain_define(guest, xml, err);
}

int keep_edits(struct conversion *conv, const struct local_domain *guest, struct ferry_error *err)
{
	g_autofree struct domxml *def = NULL;
	g_autofree char *xml = NULL;
	int r = virt_get_definition(guest->dom, &xml, err);

	if (r < 0)
		return r;
	r = domxml_new(xml, strlen(xml), &def, err);
	if (r < 0)
		return r;
	r = copy_check_disks(conv, def, err);
	if (r < 0)
		return r;
	g_free(conv->xml);
	conv->xml = take_ptr(xml);
	return 0;
}

int refresh_definition(struct conversion *conv, const struct local_domain *guest,
		       struct ferry_error *err)
{
	int r;

	if (guest->info.managed_save)
		return error_fail(err, EBUSY, "%s has a managed save; start it", conv->domain);
	if (guest->dom) {
		r = virt_check_no_snapshots(guest->dom, err);
		if (r < 0)
			return r;
		r = copy_check_disks(conv, guest->def, err);
		if (r < 0)
			return r;
	}
	if (conv->to_plain || conversion_switched(conv) > 0 || !conv->was_persistent)
		return 0;
	if (!guest->info.persistent)
		return error_fail(err, ENOENT, "%s has been undefined meanwhile", conv->domain);
	return keep_edits(conv, guest, err);
}

static int record_edits(struct conversion *conv, const struct local_domain *guest,
			struct ferry_error *err)
{
	int r = copy_check_disks(conv, guest->def, err);

	if (r < 0 || !guest->info.persistent)
		return r;
	r = keep_edits(conv, guest, err);
	if (r < 0)
		return r;
	return journal_write(conv, err);
}

int track_pivots(struct conversion *conv, struct local_domain *guest, struct ferry_error *err)
{
	int r;

	if (!guest->info.persistent) {
		r = define_from_journal(conv, guest, err);
		if (r < 0)
			return r;
	}
	conv->tracked = true;
	r = journal_write(conv, err);
	if (r < 0)
		return r;
	return local_domain_load(guest, conv->domain, err);
}

int tracking_begin(const struct conversion *conv, struct local_domain *guest,
		   struct ferry_error *err)
{
	int r = local_domain_load(guest, conv->domain, err);

	if (r < 0 || !local_domain_is_active(guest) || guest->info.persistent ||
	    !replica_is_gated(&conv->replica))
		return r;
	r = copy_check_disks(conv, guest->def, err);
	if (r < 0)
		return r;
	r = define_from_journal(conv, guest, err);
	if (r == 0)
		trace_event("disks-tracked", "%s", conv->domain);
	return r;
}

int ask_to_resume(const char *domain, const struct local_domain *guest, struct ferry_error *err)
{
	return error_fail(err, EBUSY, "%s is %s; resume it", domain,
			  virt_state_name(guest->info.state));
}

int ask_for_restore(const struct conversion *conv, const struct convert_opts *opts,
		    struct ferry_error *err)
{
	g_autofree char *past_hook =
		g_strdup_printf("flock '" STATEFILE_LOCK "/%s.start' ", conv->domain);
	int r = attach_drbd(conv, opts, err);

	if (r < 0)
		return r;
	return error_fail(err, EBUSY,
			  "%s has a managed save; first run: %svirsh start '%s'; or, if it has run "
			  "since, virsh managedsave-remove",
			  conv->domain, conv->instance[0] ? past_hook : "", conv->domain);
}

int tracking_read(struct conversion *conv, const struct local_domain *guest,
		  const struct convert_opts *opts, struct ferry_error *err)
{
	if (guest->info.managed_save && has_left_a_source(conv, guest))
		return ask_for_restore(conv, opts, err);
	if (conv->step != CONVERT_FINISH || !guest->info.persistent)
		return 0;
	return record_edits(conv, guest, err);
}

int tracking_end(struct conversion *conv, struct local_domain *guest, struct ferry_error *err)
{
	int r = local_domain_load(guest, conv->domain, err);

	if (r < 0 || !guest->dom)
		return r;
	r = record_edits(conv, guest, err);
	if (r < 0)
		return r;
	r = local_domain_undefine(guest, err);
	if (r < 0)
		return r;
	return local_domain_load(guest, conv->domain, err);
}

int check_no_newer_disk(const struct conversion *conv, const struct local_domain *guest,
			struct ferry_error *err)
{
	const char *newer = find_newer_disk(conv, guest);
	g_autofree char *xml = NULL;
	int r;

	if (!newer)
		return 0;
	if (!guest->info.persistent) {
		r = virt_get_definition(guest->dom, &xml, err);
		if (r < 0)
			return r;
		r = local_domain_define(guest, xml, err);
		if (r < 0)
			return r;
	}
	return error_fail(err, ESTALE,
			  "the disks of %s have changed, and its latest data is in %s; merge or "
			  "copy that back, and run this again",
			  conv->domain, newer);
}

int tracking_record_definition(struct conversion *conv, const struct local_domain *guest,
			       struct ferry_error *err)
{
	char *xml;
	int r;

	if (!guest->info.persistent)
		return 0;
	r = virt_get_definition(guest->dom, &xml, err);
	if (r < 0)
		return r;
	g_free(conv->xml);
	conv->xml = xml;
	return journal_write(conv, err);
}

/* Whether CONFIG has been set aside, and was the file PATH until then. */
static bool was_same_file(const char *config, const char *path)
{
	g_autofree char *old_config = g_strconcat(config, IO_ASIDE_SUFFIX, NULL);
	g_autofree char *old_path = g_strconcat(path, IO_ASIDE_SUFFIX, NULL);
	struct stat a, b;

	return stat(old_config, &a) == 0 && stat(old_path, &b) == 0 && a.st_dev == b.st_dev &&
	       a.st_ino == b.st_ino;
}

int tracking_keep_definition(const struct conversion *conv, const struct local_domain *guest,
			     struct ferry_error *err)
{
	g_autofree char *path =
		g_strdup_printf("%s/%s.xml", hypervisor_get()->config_dir, conv->domain);
	g_autofree struct domxml *def = NULL;
	char gate[NAME_SIZE];
	int r = domxml_new(conv->xml, strlen(conv->xml), &def, err);

	if (r < 0 || access(path, F_OK) == 0 || !was_same_file(conv->config, path))
		return r;
	/*
	 * XML that still has the gate needs the images put in. Later XML is used as it is, because
	 * it may name overlays.
	 */
	if (domxml_find_gate(def, gate))
		return define_from_journal(conv, guest, err);
	return local_domain_define(guest, conv->xml, err);
}
