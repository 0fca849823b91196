/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The starts that libvirt's hook refuses during a conversion. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/admin/convert/relaunch.h"
#include "lib/util/ocf.h"
#include "lib/vm/resource/migration_file.h"

static bool writes_to(const struct domxml *def, const char *path)
{
	struct stat wanted, st;
	const bool is_device = stat(path, &wanted) == 0 && S_ISBLK(wanted.st_mode);

	domxml_for_each_disk (disk, def)
		if (!disk->readonly &&
		    (strcmp(disk->source, path) == 0 ||
		     (is_device && stat(disk->source, &st) == 0 && st.st_rdev == wanted.st_rdev)))
			return true;
	return false;
}

/* Whether the conversion keeps DEF off the source of DISK. */
static bool forbids_source(const struct conversion *conv, const struct convert_disk *disk,
			   const struct domxml *def)
{
	g_autofree char *definition =
		g_strdup_printf("%s/%s.xml", hypervisor_get()->config_dir, def->name);
	const bool is_subject = strcmp(conv->domain, def->name) == 0;

	if (!conversion_in_place(conv))
		return is_subject && disk->switched;
	/*
	 * The next run can tell that the guest has booted, and may have used the new space, only if
	 * it boots from its own definition.
	 */
	return !conv->to_plain && !(is_subject && access(definition, F_OK) == 0);
}

int convert_admit(const struct domxml *def, struct ferry_error *err)
{
	g_auto(GStrv) domains = statefile_list(&vm_conversion_journal);

	if (virt_start_is_ours(def->name))
		return 0;
	if (relaunch_is_pending(def->name))
		return error_set(err, OCF_ERR_PERM, EPERM,
				 "%s is saved, and a boot would lose its memory; run the "
				 "unfinished ferry convert or adopt again",
				 def->name);
	for (char **domain = domains; *domain; domain++) {
		ferry_cleanup(conversion_clear) struct conversion conv = { .xml = NULL };

		if (journal_read(*domain, &conv, NULL) < 0)
			continue;
		conversion_for_each_disk (disk, &conv)
			if (forbids_source(&conv, disk, def) && writes_to(def, disk->source))
				return error_set(err, OCF_ERR_PERM, EPERM,
						 "%s is outdated or being converted; finish ferry "
						 "convert %s, or --abort it",
						 disk->source, conv.domain);
	}
	return 0;
}
