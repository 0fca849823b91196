/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One step of a COLO supervisor, for colo.t, which has no second node to make it take any:
 *
 *	colo_step boot|offer|destroy
 *	colo_step receive XML		for a primary with one disk of 4 MiB
 */
#include <glib.h>
#include <stdio.h>

#include "lib/colo/launch.h"

static int run_step(char **argv, struct ferry_error *err)
{
	static const struct colo_opts opts = { .domain = "vm1",
					       .config = CONFIG_DIR "/vm1.xml",
					       .hypervisor = "qemu:///system",
					       .peer = "node2" };
	static struct colo_offer offer = { .qemu_version = 11001000,
					   .ndisks = 1,
					   .sizes = { 4 << 20 } };
	static struct colo_status status;

	if (g_str_equal(argv[1], "boot"))
		return colo_launch_primary(&opts, &status, err);
	if (g_str_equal(argv[1], "offer"))
		return colo_describe(&opts, offer.xml, &status.devices, err);
	if (g_str_equal(argv[1], "destroy"))
		return colo_kill(&opts, deadline_in(60000), err);
	g_strlcpy(offer.xml, argv[2], sizeof offer.xml);
	return colo_launch_secondary(&opts, &offer, &status, err);
}

int main(int argc, char **argv)
{
	struct ferry_error err = FERRY_ERROR_INIT;

	if (argc < 2)
		return 2;
	if (run_step(argv, &err) == 0)
		return 0;
	fprintf(stderr, "%s\n", err.text);
	return 1;
}
