/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Copies a guest's UEFI variables and TPM state while it has no firmware replicator. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/admin/convert/convert_priv.h"
#include "lib/util/ocf.h"
#include "lib/vm/guest/firmware.h"

/* Get the firmware FILES of an inactive DEF, with libvirt's default path for the variables. */
static int complete_firmware(const struct domxml *def, struct domxml_firmware *files,
			     struct ferry_error *err)
{
	static const char *const suffixes[] = { "fd", "qcow2" };

	*files = def->firmware;
	if (files->nvram[0] || !files->has_variables)
		return 0;
	for (size_t i = 0; i < G_N_ELEMENTS(suffixes); i++) {
		g_autofree char *nvram =
			g_strdup_printf(DOMXML_DEFAULT_NVRAM, def->name, suffixes[i]);

		if (access(nvram, F_OK) < 0)
			continue;
		if (files->nvram[0])
			return error_set(err, OCF_ERR_INSTALLED, ENOTUNIQ,
					 "both %s and %s exist; name the guest's in its <nvram>",
					 files->nvram, nvram);
		g_strlcpy(files->nvram, nvram, sizeof files->nvram);
	}
	return 0;
}

int save_guest_firmware(const char *resource, const struct local_domain *guest,
			struct ferry_error *err)
{
	struct domxml_firmware files = guest->def->firmware;
	int r = 0;

	if (!local_domain_is_active(guest))
		r = complete_firmware(guest->def, &files, err);
	if (r < 0)
		return r;
	return firmware_save(resource, guest->def->uuid, &files, err);
}

int parse_inactive_xml(const char *xml, struct domxml **ret_def, struct ferry_error *err)
{
	int r = domxml_new(xml, strlen(xml), ret_def, err);

	if (r < 0)
		return r;
	return complete_firmware(*ret_def, &(*ret_def)->firmware, err);
}

int save_inactive_firmware(const char *resource, const char *xml, struct ferry_error *err)
{
	g_autofree struct domxml *def = NULL;
	int r = parse_inactive_xml(xml, &def, err);

	if (r < 0)
		return r;
	return firmware_save(resource, def->uuid, &def->firmware, err);
}

int save_stopped_firmware(const struct conversion *conv, const struct local_domain *guest,
			  const struct convert_opts *opts, struct ferry_error *err)
{
	g_autofree struct domxml *undefined = NULL;
	const struct domxml *def = guest->def;
	struct domxml_firmware files;
	int r;

	if (conv->to_plain || conv->blank || conv->instance[0] || local_domain_is_active(guest))
		return 0;
	if (!def) {
		r = domxml_new(conv->xml, strlen(conv->xml), &undefined, err);
		if (r < 0)
			return r;
		def = undefined;
	}
	r = complete_firmware(def, &files, err);
	if (r < 0 || (!files.nvram[0] && !files.tpm[0]))
		return r;
	r = attach_drbd(conv, opts, err);
	if (r < 0)
		return r;
	return firmware_save(conv->resource, def->uuid, &files, err);
}

int rescue_tpm_state(const char *resource, const char *xml, struct ferry_error *err)
{
	g_autofree struct domxml *def = NULL;
	struct stat st;
	int r = domxml_new(xml, strlen(xml), &def, err);

	if (r < 0 || (stat(def->firmware.tpm, &st) == 0 && st.st_size > 0))
		return r;
	def->firmware.nvram[0] = '\0';
	return firmware_install(resource, def->uuid, &def->firmware, err);
}
