/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Changes a DRBD resource. Up and connect need the configuration, so they use drbdadm. The role is
 * changed inside the guest's pause, so that uses drbdsetup: measured in the lab, it takes 120 ms
 * against 200 ms for drbdadm, which reads all of the configuration first (25 and 55 ms on real
 * machines). drbdadm would add nothing: the kernel itself calls the fence-peer handler, and --force
 * is never wanted. The net options of connections differ in their syntax between 8.4 and 9: drbdadm
 * knows both. Refusals are recognised by the number in front of the kernel's words: "(-1)",
 * "(-12)".
 */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/util/blockdev.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"

#define RETRY_MS 200
#define PEER_PRIMARY_MS 5000 /* news of a peer's demotion may take this long */
#define NO_MULTIPLE_PRIMARIES 1 /* -1 and -12 of enum drbd_state_rv, linux/drbd.h */
#define NO_IN_USE 12
#define NO_CLEAR_NOW 164 /* of enum drbd_ret_code there: not while both sides are Primary */

/* 0 or the kernel's error number (positive), from "... State change failed: (-12) Device is ...".
 */
static int kernel_error(const char *text)
{
	const char *p = strstr(text, ": (");
	int no;

	return p && sscanf(p, ": (%d)", &no) == 1 ? (no < 0 ? -no : no) : 0;
}

/* FILE is NULL for drbdadm's own configuration. */
static int adm(const char *file, const char *command, const char *resource,
	       struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *const plain[] = { "drbdadm", command, resource, NULL };
	const char *const with_file[] = {
		"drbdadm", "--config-file", file, command, resource, NULL
	};
	struct run_result res;
	int r = run(file ? with_file : plain, NULL, deadline, &res, err);

	if (r < 0)
		return r;
	if (res.status != 0)
		r = error_set(err, OCF_ERR_GENERIC, EIO, "drbdadm %s %s failed (%d): %s", command,
			      resource, res.status, res.err);
	run_result_clear(&res);
	return r;
}

/* *RET_KERNEL gets the kernel's error number if it refuses. */
static int setup(const char *role, const char *what, struct ferry_deadline deadline,
		 int *ret_kernel, struct ferry_error *err)
{
	const char *const argv[] = { drbd_setup_program(), role, what, NULL };
	struct run_result res;
	int r = run(argv, NULL, deadline, &res, err);

	*ret_kernel = 0;
	if (r < 0)
		return r;
	if (res.status != 0) {
		*ret_kernel = kernel_error(res.err);
		r = error_set(err, OCF_ERR_GENERIC, *ret_kernel == 0 ? EIO : EBUSY,
			      "drbdsetup %s %s failed (%d): %s", role, what, res.status, res.err);
	}
	run_result_clear(&res);
	return r;
}

/* DRBD 9 has one role for the resource, 8.4 one for each volume. */
static int set_role(const struct drbd_state *state, const char *role,
		    struct ferry_deadline deadline, int *ret_kernel, struct ferry_error *err)
{
	char minor[16];
	int r = 0;

	if (drbd_module_major() != 8)
		return setup(role, state->resource, deadline, ret_kernel, err);
	for (unsigned int i = 0; r == 0 && i < state->nvolumes; i++) {
		snprintf(minor, sizeof minor, "%d", state->volumes[i].minor);
		r = setup(role, minor, deadline, ret_kernel, err);
	}
	return r;
}

int drbd_load_module(struct ferry_deadline deadline, struct ferry_error *err)
{
	static const char *const argv[] = { "modprobe", "drbd", NULL };
	struct run_result res;
	int r;

	if (drbd_module_major() != -ENODEV)
		return 0;
	r = run(argv, NULL, deadline, &res, err);
	if (r < 0)
		return r;
	if (res.status != 0)
		r = error_set(err, OCF_ERR_INSTALLED, ENODEV,
			      "the DRBD module is not loaded, and modprobe drbd failed: %s",
			      res.err);
	run_result_clear(&res);
	return r;
}

static int up_from(const char *file, const char *resource, struct ferry_deadline deadline,
		   struct ferry_error *err)
{
	struct drbd_state state;
	int r = drbd_get_state(resource, deadline, &state, err);

	if (r < 0)
		return r;
	/* An earlier start may have been killed halfway: adjust completes it. */
	return adm(file, state.exists ? "adjust" : "up", resource, deadline, err);
}

int drbd_up(const char *resource, struct ferry_deadline deadline, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	char path[DRBD_SNAPSHOT_PATH_SIZE];

	/* The whole configuration first: only that has the resources that resync-after names. */
	if (up_from(NULL, resource, deadline, &why) == 0)
		return 0;
	log_warning("%s; trying with the configuration of %s alone", why.text, resource);
	return up_from(drbd_snapshot_path(resource, path), resource, deadline, err);
}

int drbd_connect(const char *resource, struct ferry_deadline deadline, struct ferry_error *err)
{
	char path[DRBD_SNAPSHOT_PATH_SIZE];

	return adm(drbd_snapshot_path(resource, path), "connect", resource, deadline, err);
}

int drbd_primary(const struct drbd_state *state, struct ferry_deadline deadline,
		 struct ferry_error *err)
{
	struct ferry_deadline patience = deadline_min(deadline, PEER_PRIMARY_MS);
	int r, no;

	for (;;) {
		struct ferry_error why = FERRY_ERROR_INIT;

		r = set_role(state, "primary", deadline, &no, &why);
		if (r == 0)
			break;
		if (no == NO_MULTIPLE_PRIMARIES && !deadline_passed(patience)) {
			deadline_sleep(patience, RETRY_MS);
			continue;
		}
		return error_set(err, why.code, no == NO_MULTIPLE_PRIMARIES ? EBUSY : EIO, "%s%s",
				 why.text,
				 no == NO_MULTIPLE_PRIMARIES ? "; demote it on the other node first"
							     : "");
	}
	trace_event("promoted", "%s", state->resource);
	return 0;
}

static int net_options(const char *resource, const char *option, struct ferry_deadline deadline,
		       int *ret_kernel, struct ferry_error *err)
{
	char path[DRBD_SNAPSHOT_PATH_SIZE];
	const char *const argv[] = {
		"drbdadm",     "--config-file", drbd_snapshot_path(resource, path),
		"net-options", option,		resource,
		NULL
	};
	struct run_result res;
	int r = run(argv, NULL, deadline, &res, err);

	*ret_kernel = 0;
	if (r < 0)
		return r;
	if (res.status != 0) {
		*ret_kernel = kernel_error(res.err);
		r = error_set(err, OCF_ERR_GENERIC, *ret_kernel == NO_CLEAR_NOW ? EBUSY : EIO,
			      "drbdadm net-options %s %s failed (%d): %s", option, resource,
			      res.status, res.err);
	}
	run_result_clear(&res);
	return r;
}

int drbd_two_primaries_set(const char *resource, bool allowed, struct ferry_deadline deadline,
			   struct ferry_error *err)
{
	const char *option = allowed ? "--allow-two-primaries=yes" : "--allow-two-primaries=no";
	struct ferry_deadline patience = deadline_min(deadline, PEER_PRIMARY_MS);
	struct ferry_error why = FERRY_ERROR_INIT;
	int no, r;

	while ((r = net_options(resource, option, deadline, &no, &why)) < 0 && no == NO_CLEAR_NOW &&
	       !deadline_passed(patience)) {
		deadline_sleep(patience, RETRY_MS);
		error_clear(&why);
	}
	return r < 0 ? error_set(err, why.code, -r, "%s", why.text) : 0;
}

/* Needed because the kernel only says "someone". */
static void find_holder(const struct drbd_state *state, char *buf, size_t size)
{
	for (unsigned int i = 0; i < state->nvolumes; i++)
		if (blockdev_holder(DRBD_BLOCK_MAJOR, (unsigned int)state->volumes[i].minor, buf,
				    size))
			return;
}

int drbd_secondary(const struct drbd_state *state, struct ferry_deadline deadline,
		   struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	char holder[200] = "nobody who can be seen now";
	int no, r = set_role(state, "secondary", deadline, &no, &why);

	if (r < 0 && no == NO_IN_USE) {
		find_holder(state, holder, sizeof holder);
		return error_set(err, why.code, EBUSY, "DRBD resource '%s' is held open by %s: %s",
				 state->resource, holder, why.text);
	}
	if (r < 0)
		return error_set(err, why.code, EIO, "%s", why.text);
	trace_event("demoted", "%s", state->resource);
	return 0;
}

int drbd_resume_io(const struct drbd_state *state, struct ferry_deadline deadline,
		   struct ferry_error *err)
{
	for (unsigned int i = 0; i < state->nvolumes; i++) {
		char minor[16];
		int no, r;

		snprintf(minor, sizeof minor, "%d", state->volumes[i].minor);
		r = setup("resume-io", minor, deadline, &no, err);
		if (r < 0)
			return r;
	}
	trace_event("io-resumed", "%s", state->resource);
	return 0;
}

int drbd_down(const char *resource, struct ferry_deadline deadline, struct ferry_error *err)
{
	const struct ferry_deadline patience = deadline_reserve(deadline, 2, INT_MAX);
	struct ferry_error why = FERRY_ERROR_INIT;
	char holder[200] = "";
	struct drbd_state state;
	int no, r = drbd_get_state(resource, deadline, &state, err);

	if (r < 0 || !state.exists)
		return r;
	/* The kernel refuses while udev or LVM scans a device, or during another state change. */
	while ((r = setup("down", resource, deadline, &no, &why)) == -EBUSY &&
	       !deadline_passed(patience)) {
		deadline_sleep(patience, RETRY_MS);
		error_clear(&why);
	}
	if (r == 0)
		return 0;
	if (no == NO_IN_USE) {
		find_holder(&state, holder, sizeof holder);
		error_context(&why, "DRBD resource '%s' is held open by %s", resource, holder);
	}
	return error_set(err, why.code, -r, "%s", why.text);
}

int drbd_fail_io(const struct drbd_state *state, struct ferry_deadline deadline,
		 struct ferry_error *err)
{
	for (unsigned int i = 0; i < state->nvolumes; i++) {
		char minor[16];
		const char *const argv[] = { drbd_setup_program(), "detach", minor, "--force",
					     NULL };
		struct run_result res;
		int r;

		snprintf(minor, sizeof minor, "%d", state->volumes[i].minor);
		r = run(argv, NULL, deadline, &res, err);
		if (r < 0)
			return r;
		if (res.status != 0)
			r = error_set(err, OCF_ERR_GENERIC, EIO,
				      "drbdsetup detach %s failed (%d): %s", minor, res.status,
				      res.err);
		run_result_clear(&res);
		if (r < 0)
			return r;
	}
	trace_event("detached", "%s", state->resource);
	return drbd_resume_io(state, deadline, err);
}
