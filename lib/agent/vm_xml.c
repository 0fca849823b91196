/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/agent/vm_xml.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "lib/storage/storage.h"
#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"

static void check_there(const struct domxml *d, const char *what, const char *path,
			struct findings *findings)
{
	struct ferry_error *err = findings_next(findings);

	if (access(path, R_OK) < 0)
		error_set(err, OCF_ERR_INSTALLED, errno,
			  "domain %s, %s: %s is not on this node (%s); put it on every node that "
			  "may run the guest, or remove it",
			  d->name, what, path, strerror(errno));
}

void vm_xml_validate_files(const struct vm_opts *opts, const struct domxml *d, bool writable,
			   struct findings *findings)
{
	for (unsigned int i = 0; i < d->host.nimages; i++)
		check_there(d, d->host.images[i].element, d->host.images[i].path, findings);
	for (unsigned int i = 0; i < d->ndisks; i++) {
		const struct domxml_disk *k = &d->disks[i];

		if (k->optional || !k->source[0] || !strcmp(k->type, "network") ||
		    !strcmp(k->type, "volume"))
			continue;
		if (!k->readonly && !writable)
			continue;
		/* Gates and DRBD devices exist only while the cluster has started their resource.
		 */
		if (domxml_gate_volume(k, opts->gate) >= 0)
			continue;
		if (strncmp(k->source, "/dev/drbd", strlen("/dev/drbd")) != 0)
			check_there(d, k->target[0] ? k->target : "disk", k->source, findings);
	}
}

struct domxml *vm_xml_parse(const struct vm_opts *opts, const char *xml, size_t len,
			    struct findings *findings)
{
	struct ferry_error *err = findings_next(findings);
	struct domxml *d;

	if (domxml_new(xml, len, &d, err) < 0) {
		err->code = OCF_ERR_INSTALLED;
		return NULL;
	}
	if (!domain_name_valid(d->name))
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "<name>%s</name>: " DOMAIN_NAME_RULE, d->name);
	storage_driver(opts)->check_domain(opts, d, findings);
	return d;
}

int vm_xml_validate(const struct vm_opts *opts, const char *xml, size_t len,
		    struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;
	ferry_autofree struct domxml *d = vm_xml_parse(opts, xml, len, &findings);

	if (d)
		vm_xml_validate_files(opts, d, false,
				      &findings); /* a libvirt hook may yet provide disks */
	return findings_report(&findings, err);
}
