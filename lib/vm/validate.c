/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/vm/validate.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "lib/vm/checkpoint.h"
#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"

static void check_there(const struct domxml *d, const char *what, const char *path,
			struct findings *f)
{
	struct ferry_error *e = findings_next(f);

	if (access(path, R_OK) < 0)
		error_set(e, OCF_ERR_INSTALLED, errno,
			  "domain %s, %s: %s is not on this node (%s); put it on every node that "
			  "may run the guest, or remove it",
			  d->name, what, path, strerror(errno));
}

void vm_form_check_files(const struct vm_opts *o, const struct domxml *d, bool writable,
			 struct findings *f)
{
	for (unsigned int i = 0; i < d->host.nimages; i++)
		check_there(d, d->host.images[i].element, d->host.images[i].path, f);
	for (unsigned int i = 0; i < d->ndisks; i++) {
		const struct domxml_disk *k = &d->disks[i];

		if (k->optional || !k->source[0] || !strcmp(k->type, "network") ||
		    !strcmp(k->type, "volume"))
			continue;
		if (!k->readonly && !writable)
			continue;
		/* Gates and DRBD devices exist only while the cluster has started their resource.
		 */
		if (domxml_gate_volume(k, o->gate) >= 0)
			continue;
		if (strncmp(k->source, "/dev/drbd", strlen("/dev/drbd")) != 0)
			check_there(d, k->target[0] ? k->target : "disk", k->source, f);
	}
}

struct domxml *vm_form_parse(const struct vm_opts *o, const char *xml, size_t len,
			     struct findings *f)
{
	struct ferry_error *e = findings_next(f);
	struct domxml *d;

	if (domxml_new(xml, len, &d, e) < 0) {
		e->code = OCF_ERR_INSTALLED;
		return NULL;
	}
	if (!domain_name_valid(d->name))
		error_set(findings_next(f), OCF_ERR_INSTALLED, EINVAL,
			  "<name>%s</name>: " DOMAIN_NAME_RULE, d->name);
	if (o->gate)
		domxml_check_gated(d, o->gate, f);
	vm_checkpoint_check_domain(o, d, findings_next(f));
	return d;
}

int vm_form_check(const struct vm_opts *o, const char *xml, size_t len, struct ferry_error *e)
{
	struct findings f = FINDINGS_INIT;
	ferry_autofree struct domxml *d = vm_form_parse(o, xml, len, &f);

	if (d)
		vm_form_check_files(o, d, false, &f); /* a libvirt hook may yet provide disks */
	return findings_report(&f, e);
}

int vm_form_check_live(const struct vm_ctx *v, struct ferry_error *e)
{
	struct findings f = FINDINGS_INIT;
	ferry_autofree struct domxml *d = NULL;
	ferry_autofree char *xml = NULL;
	int r;

	if (!v->o->gate)
		return 0;
	if (virt_get_live_xml(v->dom, &xml, findings_next(&f)) == 0 &&
	    domxml_new(xml, strlen(xml), &d, findings_next(&f)) == 0)
		domxml_check_gated(d, v->o->gate, &f);
	r = findings_report(&f, e);
	if (r < 0)
		error_context(e, "the guest, as it runs now, cannot be moved");
	return r;
}
