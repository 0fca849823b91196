/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Looking up, resuming, defining and undefining a domain on this host. */
#include "lib/vm/resource/local.h"

#include <errno.h>

#include "lib/util/log.h"
#include "lib/vm/resource/config_file.h"

void local_domain_clear(struct local_domain *guest)
{
	free(guest->def);
	virt_dom_free(guest->dom);
	virt_close(guest->conn);
}

int local_domain_load(struct local_domain *guest, const char *domain, struct ferry_error *err)
{
	int r = 0;

	if (!guest->conn)
		r = virt_open(hypervisor_get()->system_uri, &guest->conn, err);
	free(take_ptr(guest->def));
	virt_dom_free(take_ptr(guest->dom));
	guest->info = (struct virt_info){ .state = VIRT_OFF };
	if (r < 0)
		return r;
	r = virt_lookup(guest->conn, domain, &guest->dom, err);
	if (r < 0 || !guest->dom)
		return r;
	/* A domain may vanish meanwhile. Callers must not take that -ENOENT for their own. */
	if (virt_get_info(guest->dom, &guest->info, err) < 0 ||
	    virt_get_live_def(guest->dom, &guest->def, err) < 0)
		return -EIO;
	return 0;
}

int local_domain_resume(const struct local_domain *guest, struct ferry_error *err)
{
	if (!run_meta_is_waiting(&guest->info.meta) && !guest->def->incoming)
		return virt_resume(guest->dom, err);
	log_warning("%s is held by the cluster, and stays paused; see: ferry status",
		    guest->def->name);
	return 0;
}

int local_domain_define(const struct local_domain *guest, const char *xml, struct ferry_error *err)
{
	int r = virt_define(guest->conn, xml, err);

	if (r < 0)
		return r;
	return virt_sync_definitions(err);
}

int local_domain_undefine(const struct local_domain *guest, struct ferry_error *err)
{
	/* As in local_domain_load(), libvirt's -ENOENT must not reach the callers. */
	if (guest->info.persistent && virt_undefine(guest->dom, err) < 0)
		return -EIO;
	return virt_sync_definitions(err);
}

int local_domain_undefine_keeping(const struct local_domain *guest, const char *config,
				  struct ferry_error *err)
{
	int config_result, r = config_file_keep(config, err);

	if (r < 0)
		return r;
	r = local_domain_undefine(guest, err);
	config_result = config_file_put_back(config, err);
	return r < 0 ? r : config_result;
}
