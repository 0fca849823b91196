/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry admit: the part of libvirt's hook that protects the cluster's guests. */
#include "lib/admin/hook/admit.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "helpers/ferry/ferry.h"
#include "lib/admin/convert/convert.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"

/* This is short, because libvirt waits for the hook before it starts any domain. */
#define ADMIT_TIMEOUT_MS 10000

int cmd_admit(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	g_autofree struct domxml *def = NULL;
	g_autofree char *xml = NULL;
	size_t len;
	int r;

	if (isatty(STDIN_FILENO))
		return error_set(err, OCF_ERR_ARGS, ENOTTY, "this verb is only for libvirt's hook");
	r = io_read_fd(STDIN_FILENO, DOMXML_MAX, &xml, &len);
	if (r < 0)
		return error_set(err, OCF_ERR_ARGS, -r, "cannot read stdin: %s", strerror(-r));
	r = domxml_new(xml, len, &def, err);
	if (r < 0)
		return r;
	r = convert_admit(def, err);
	if (r < 0)
		return r;
	return admit_domain(def, options->incoming, deadline_in(ADMIT_TIMEOUT_MS), err);
}
