/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * convert_step STEP JSON
 *
 * Runs a part of a conversion or an adoption with the real libvirt, but without DRBD, LVM or a
 * peer. JSON has the arguments of a node's operation, or a journal. Every program that would be run
 * is named on stdout, and answers with $OUTPUT; with $EXTENDED after an lvextend; and with nothing
 * if its arguments contain $ABSENT. The variables that run_hook() is given are shell commands.
 * After $LOSE_SAVE, a complete save fails. With $FAIL_SAVE, none begins. With $PRIMARY, DRBD seems
 * to have that role, and an UpToDate volume; with $STANDALONE too, it is in that state. With
 * $SECONDARY too, it has that role instead. With $PEER_LOST, no peer can be reached.
 * With $EPOCH, there is an owner record of that epoch, which node2 has written.
 * With $ARRIVED, the other end of a cross-cluster migration answers once, and has the guest paused.
 * With $NO_ANSWER, no other node says whether it has started that guest.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/admin/adopt/ops.h"
#include "lib/admin/cib/manage.h"
#include "lib/admin/convert/convert_priv.h"
#include "lib/admin/cross/cross_priv.h"
#include "lib/admin/definition/definition.h"
#include "lib/admin/replica/metadata.h"
#include "lib/admin/replica/ops.h"
#include "lib/admin/setup/drbd_secret.h"
#include "lib/drbd_agent/actions.h"
#include "lib/gate/firmware.h"
#include "lib/gate/gate.h"
#include "lib/owner/disk.h"
#include "lib/util/blockdev.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/vm/guest/guest.h"
#include "lib/vm/virt/block.h"
#include "lib/vm/virt/save.h"
#include "tests/unit/wrap.h"

#define SUCCEEDS(name, ...) \
	WRAP(int, name, __VA_ARGS__, struct ferry_error *err) \
	{ \
		puts(#name); \
		return 0; \
	}

SUCCEEDS(forget_replica, const struct conversion *conv, const struct convert_opts *opts)
SUCCEEDS(drbd_agent_promote, const struct drbd_agent_opts *opts)
SUCCEEDS(drbd_agent_start, const struct drbd_agent_opts *opts)
SUCCEEDS(drbd_agent_stop, const struct drbd_agent_opts *opts)
SUCCEEDS(drbd_load_module, struct ferry_deadline deadline)
SUCCEEDS(drbd_wait, const char *resource, bool (*done)(const struct drbd_state *, void *),
	 void *arg, struct ferry_deadline deadline, struct drbd_state *ret_state)
SUCCEEDS(gate_close, const struct gate_opts *opts)
SUCCEEDS(gate_firmware_read, const char *resource, const char *uuid,
	 struct firmware_state *ret_state)
SUCCEEDS(gate_firmware_save, const char *resource, const struct firmware_source *source)
SUCCEEDS(gate_open, const struct drbd_conf *conf, struct ferry_deadline deadline)
SUCCEEDS(replica_create_metadata, const char *path, bool external, int minor, int slots,
	 struct ferry_deadline deadline)

/* The guest that is adopted has no disks. */
WRAP(void, domxml_check_gated, const struct domxml *def, const char *resource,
     struct findings *findings)
{
}

WRAP(int, drbd_conf_load, const char *resource, struct ferry_deadline deadline,
     struct drbd_conf *ret_conf, struct ferry_error *err)
{
	*ret_conf = (struct drbd_conf){ .resource = "r0" };
	if (getenv("PRIMARY"))
		*ret_conf = (struct drbd_conf){ .resource = "r0",
						.nhosts = 2,
						.hosts = { "node1", "node2" } };
	return 0;
}

WRAP(int, drbd_module_major, void)
{
	return 9; /* as drbdadm assumes without a module */
}

WRAP(int, drbd_get_state, const char *resource, struct ferry_deadline deadline,
     struct drbd_state *ret_state, struct ferry_error *err)
{
	*ret_state =
		(struct drbd_state){ .role = getenv("SECONDARY") ? DRBD_SECONDARY : DRBD_PRIMARY,
				     .exists = getenv("STANDALONE") != NULL,
				     .nvolumes = 1,
				     .volumes[0].disk = DRBD_UPTODATE };
	if (!getenv("PRIMARY"))
		drbd_state_init(ret_state, resource); /* it is down */
	return 0;
}

WRAP(int, gate_find_owner, const char *resource, const struct gate_device *gate,
     struct ferry_deadline deadline, struct owner_record *ret_owner, struct ferry_error *err)
{
	return getenv("PRIMARY") ? 0
				 : __real_gate_find_owner(resource, gate, deadline, ret_owner, err);
}

WRAP(int, owner_disk_read, int minor, struct ferry_deadline deadline,
     struct owner_reading *ret_record, struct ferry_error *err)
{
	const char *epoch = getenv("EPOCH");

	ret_record->state = epoch ? OWNER_VALID : OWNER_ABSENT;
	ret_record->owner = (struct owner_record){ .seq = 0 };
	if (epoch)
		ret_record->owner = (struct owner_record){ .seq = 1,
							   .epoch = strtoull(epoch, NULL, 10),
							   .node = "node2" };
	return 0;
}

WRAP(int, owner_disk_update, int minor, owner_update_fn update, void *arg,
     struct ferry_deadline deadline, struct owner_record *ret_owner, struct ferry_error *err)
{
	struct owner_reading record;
	int r;

	__wrap_owner_disk_read(minor, deadline, &record, err);
	r = update(arg, &record.owner, err);
	if (ret_owner)
		*ret_owner = record.owner;
	return r;
}

WRAP(int, blockdev_written, unsigned int major, unsigned int minor, uint64_t *ret_sectors)
{
	*ret_sectors = 0;
	return 0;
}

static void run_hook(const char *variable)
{
	const char *command = getenv(variable);

	if (command && system(command) != 0)
		abort();
}

WRAP(int, run_checked, const char *const *argv, struct ferry_deadline deadline, char **ret_out,
     struct ferry_error *err)
{
	g_autofree char *line = g_strjoinv(" ", (char **)argv);
	const char *absent = getenv("ABSENT"), *extended = getenv("EXTENDED");

	puts(argv[0]);
	if (extended && g_str_equal(argv[0], "lvextend"))
		setenv("OUTPUT", extended, 1);
	if (ret_out)
		*ret_out = g_strdup(absent && strstr(line, absent) ? "" : getenv("OUTPUT"));
	return 0;
}

WRAP(int, node_call, const char *node, const struct node_op *op, struct json_object *args,
     struct ferry_deadline deadline, struct json_object **ret_reply, struct ferry_error *err)
{
	if (node && getenv("PEER_LOST"))
		return error_set(err, OCF_ERR_GENERIC, EHOSTUNREACH, "no route");
	if (node && g_str_equal(op->name, CROSS_OPERATION) && getenv("ARRIVED")) {
		unsetenv("ARRIVED");
		*ret_reply = json_tokener_parse("{ 'knows_id': true, 'state': 'arrived' }");
		return 0;
	}
	if (node && g_str_equal(op->name, CROSS_OPERATION))
		return error_set(err, OCF_ERR_GENERIC, EHOSTUNREACH, "no route");
	if (op == &cross_op_started && getenv("NO_ANSWER"))
		return error_set(err, OCF_ERR_GENERIC, EHOSTUNREACH, "no route");
	return node ? 0 : __real_node_call(node, op, args, deadline, ret_reply, err);
}

WRAP(int, attach_drbd, const struct conversion *conv, const struct convert_opts *opts,
     struct ferry_error *err)
{
	run_hook("AFTER_ATTACH");
	return 0;
}

/* There is no LVM here. */
WRAP(int, find_missing_volumes, const struct conversion *conv, struct ferry_deadline deadline,
     unsigned int *ret_volumes, GString *paths, struct ferry_error *err)
{
	*ret_volumes = 0;
	return 0;
}

WRAP(int, guest_register, struct virt_dom *dom, const struct guest_ctx *ctx,
     struct ferry_error *err)
{
	run_hook("BEFORE_REGISTER");
	puts("guest_register");
	return 0;
}

WRAP(int, virt_undefine, struct virt_dom *dom, struct ferry_error *err)
{
	int r = __real_virt_undefine(dom, err);

	run_hook("AFTER_UNDEFINE");
	return r;
}

WRAP(int, resources_await_idle, struct ferry_deadline deadline, struct ferry_error *err)
{
	run_hook("BEFORE_IDLE");
	return 0;
}

WRAP(int, virt_suspend, struct virt_dom *dom, struct ferry_error *err)
{
	int r = __real_virt_suspend(dom, err);

	run_hook("AFTER_SUSPEND");
	return r;
}

WRAP(int, virt_block_end, struct virt_dom *dom, const char *target, bool pivot,
     struct ferry_error *err)
{
	if (pivot)
		run_hook("BEFORE_PIVOT");
	return __real_virt_block_end(dom, target, pivot, err);
}

WRAP(int, virt_restore_file, struct virt_conn *conn, const char *path, const char *xml,
     struct ferry_error *err)
{
	int r;

	run_hook("BEFORE_RESTORE");
	r = __real_virt_restore_file(conn, path, xml, err);
	run_hook("AFTER_RESTORE");
	return r;
}

WRAP(int, virt_save_file, struct virt_dom *dom, const char *path, struct ferry_error *err)
{
	int r = __real_virt_save_file(dom, getenv("FAIL_SAVE") ? "/dev/null/x" : path, err);

	if (r < 0 || !getenv("LOSE_SAVE"))
		return r;
	run_hook("LOSE_SAVE");
	return error_set(err, OCF_ERR_GENERIC, EIO, "the reply was lost");
}

static void ignore_progress(void *arg, const char *what, uint64_t done, uint64_t total)
{
}

static int configure(const void *arg, const struct conversion *conv, bool check,
		     struct ferry_error *err)
{
	puts("configure");
	return 0;
}

static int run_step(const char *step, struct json_object *args, struct ferry_error *err)
{
	const struct node_op *const ops[] = { &replica_op_create,    &replica_op_remove,
					      &definition_op_create, &convert_op_absent,
					      &cross_op_retire,	     &definition_op_read,
					      &drbd_secret_op_write, &adopt_op_configure,
					      &adopt_op_survey,	     &adopt_op_switch };
	json_auto struct json_object *reply = json_object_new_object();
	const struct convert_opts opts = { .deadline = deadline_never(),
					   .directory = "/tmp",
					   .force = getenv("FORCE") != NULL,
					   .progress = ignore_progress };
	ferry_cleanup(conversion_clear) struct conversion conv = { .xml = NULL };
	ferry_cleanup(local_domain_clear) struct local_domain guest = { 0 };
	int r;

	for (size_t i = 0; i < G_N_ELEMENTS(ops); i++)
		if (g_str_equal(step, ops[i]->name)) {
			r = ops[i]->run(args, reply, opts.deadline, err);
			puts(json_object_to_json_string(reply));
			return r;
		}
	if (g_str_equal(step, "recover")) {
		const struct cross_opts cross = { opts.deadline, .configure = configure };
		struct cross_outcome outcome;

		return cross_recover(json_get_string(args, "domain"), OVERRIDE_DISCARD, &cross,
				     &outcome, err);
	}
	/* What the process that has sent the guest does when its session has ended. */
	if (g_str_equal(step, "settle")) {
		const struct cross_opts cross = { opts.deadline, .configure = configure };
		cross_end_auto struct cross_end end = CROSS_END_INIT(&cross);

		r = cross_end_open(&end, json_get_string(args, "domain"), 0, err);
		return r < 0 ? r : cross_settle(&end, CROSS_UNKNOWN, err);
	}
	if (g_str_equal(step, "choose")) {
		printf("%d\n", adopt_choose_node(args, -1));
		return 0;
	}
	r = conversion_from_json(args, &conv, err);
	if (r < 0)
		return r;
	if (g_str_equal(step, "remainder")) {
		g_autofree char *remainder = convert_describe_remainder(&conv, &conv.disks[0]);

		puts(remainder ? remainder : "none");
		return 0;
	}
	if (g_str_equal(step, "attach"))
		return __real_attach_drbd(&conv, &opts, err);
	if (g_str_equal(step, "volumes")) {
		struct convert_job job = { .conv = &conv, .opts = &opts };

		r = in_place_prepare(&conv, &job.guest, &opts, err);
		if (r == 0)
			r = in_place_switch(&job, err);
		local_domain_clear(&job.guest);
		return r;
	}
	if (g_str_equal(step, "plan-plain")) {
		g_clear_pointer(&conv.xml, g_free);
		r = convert_plan_plain(&conv, &opts, err);
		if (r == 0)
			r = local_domain_load(&guest, conv.domain, err);
		return r < 0 ? r : copy_disks(&conv, &guest, &opts, err);
	}
	if (g_str_equal(step, "abort"))
		return convert_abort(&conv, &opts, err);
	return convert_run(&conv, &opts, err);
}

static void print_log(void *arg, enum log_level level, const char *line)
{
	puts(line);
}

int main(int argc, char **argv)
{
	json_auto struct json_object *args = argc == 3 ? json_tokener_parse(argv[2]) : NULL;
	struct ferry_error err = FERRY_ERROR_INIT;

	if (!args)
		return 2;
	signal(SIGPIPE, SIG_IGN); /* as the helpers do */
	setlinebuf(stdout);
	if (getenv("PEER_LOST"))
		log_set_sink(print_log, NULL);
	if (run_step(argv[1], args, &err) == 0)
		return 0;
	puts(err.text);
	return 1;
}
