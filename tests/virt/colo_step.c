/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One step of a COLO supervisor, for colo.t, which has no second node to make it take any:
 *
 *	colo_step boot|offer|copy|mark-replica|destroy
 *	colo_step receive XML		for a primary with one disk of 4 MiB
 *	colo_step receive-blind XML	likewise, without evidence that the disk is not shared
 *	colo_step receive-own		for the guest on this node, and so with the same disk
 */
#include <glib.h>
#include <stdio.h>

#include "lib/admin/preflight/shared_disks.h"
#include "lib/colo/images.h"
#include "lib/colo/launch.h"
#include "lib/colo/supervisor_priv.h"
#include "lib/vm/guest/sharing.h"

/* A marker that has been deleted looks like one on another node's disk. */
static void pretend_unshared(struct colo_offer *offer)
{
	json_auto struct json_object *args = json_object_new_object(), *sharing = NULL;

	json_add_string(args, "xml", offer->xml);
	node_call(NULL, &sharing_op_begin, args, deadline_never(), &sharing, NULL);
	g_strlcpy(offer->sharing, json_object_to_json_string(sharing), sizeof offer->sharing);
	node_call(NULL, &sharing_op_end, sharing, deadline_never(), NULL, NULL);
}

static int receive(const struct colo_opts *opts, const struct colo_offer *offer,
		   struct ferry_error *err)
{
	static struct colo_status status = { .peer.member.phase = COLO_OFFERING };
	static struct colo_offer received;
	json_auto struct json_object *message = colo_message_format(&status.peer, offer);
	const int r = colo_message_parse(message, &status.peer, &received, err);

	return r < 0 ? r : colo_launch_secondary(opts, &received, &status, err);
}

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
	if (g_str_equal(argv[1], "offer") || g_str_equal(argv[1], "receive-own")) {
		int r = colo_describe(&opts, &offer, &status.devices, err);

		if (r == 0 && g_str_equal(argv[1], "receive-own"))
			r = receive(&opts, &offer, err);
		colo_withdraw(&offer);
		return r;
	}
	if (g_str_equal(argv[1], "copy")) {
		colo_images_mark_copies(opts.domain);
		return 0;
	}
	if (g_str_equal(argv[1], "mark-replica")) {
		static struct supervisor sv = { .opts = &opts };

		return supervisor_step(&sv, (struct colo_decision){ COLO_MARK_REPLICA, NULL }) != 0;
	}
	if (g_str_equal(argv[1], "destroy"))
		return colo_kill(&opts, deadline_in(60000), err);
	g_strlcpy(offer.xml, argv[2], sizeof offer.xml);
	if (g_str_equal(argv[1], "receive"))
		pretend_unshared(&offer);
	return receive(&opts, &offer, err);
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
