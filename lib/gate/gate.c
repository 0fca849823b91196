/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Opens and closes all gates of a DRBD resource. */
#include "lib/gate/gate.h"

#include <errno.h>

#include "lib/gate/exclusion.h"
#include "lib/gate/firmware.h"
#include "lib/owner/disk.h"
#include "lib/util/log.h"

static int set_all(const struct gate_set *gates, enum gate_goal goal,
		   struct ferry_deadline deadline, struct ferry_error *err)
{
	for (unsigned int i = 0; i < gates->count; i++) {
		int r = gate_set_state(&gates->devices[i], goal, deadline, err);

		if (r < 0)
			return r;
	}
	return 0;
}

static int open_all(const struct drbd_conf *conf, struct ferry_deadline deadline,
		    struct ferry_error *err)
{
	struct gate_set gates = { .count = 0 };
	int r = gate_list_configured(conf, &gates, err);

	if (r < 0)
		return r;
	r = gate_recover_owner(conf->resource, &gates.devices[0], deadline, err);
	if (r < 0)
		return r;
	return set_all(&gates, GATE_WANT_OPEN, deadline, err);
}

int gate_open(const struct drbd_conf *conf, struct ferry_deadline deadline, struct ferry_error *err)
{
	int r;

	volumes_end_export(conf->resource, deadline);
	gate_firmware_expire_pending(conf->resource);
	r = open_all(conf, deadline, err);
	/* A volume has grown, so the owner record must move before its gate can open. */
	if (r == -ERANGE) {
		error_clear(err);
		r = gate_resize(conf, true, deadline, err);
		if (r < 0)
			return r;
		r = open_all(conf, deadline, err);
	}
	if (r < 0)
		return r;
	trace_event("gate-opened", "%s", conf->resource);
	return 0;
}

int gate_check_space(const struct drbd_conf *conf, bool reserve, struct ferry_deadline deadline,
		     struct ferry_error *err)
{
	struct gate_set gates = { .count = 0 };
	struct gate_info info;
	int r = gate_list_configured(conf, &gates, err);

	if (r < 0)
		return r;
	r = gate_get_info(&gates.devices[0], &info, err);
	if (r < 0 || info.state == GATE_OPEN)
		return r;
	if (info.sectors > 0 && info.sectors < gates.devices[0].sectors)
		return 0; /* it has grown: owner_disk_relocate() checks that */
	if (reserve) {
		r = gate_recover_owner(conf->resource, &gates.devices[0], deadline, err);
		if (r < 0)
			return r;
	} else if (gate_was_smaller(conf->resource, &gates.devices[0])) {
		return 0;
	}
	return owner_disk_check_space(conf->minors[0], reserve, deadline, err);
}

int gate_find_unclosed(const struct gate_set *gates, bool *ret_open, bool *ret_interrupted,
		       struct ferry_error *err)
{
	struct gate_info info;

	*ret_open = *ret_interrupted = false;
	for (unsigned int i = 0; i < gates->count; i++) {
		int r = gate_get_info(&gates->devices[i], &info, err);

		if (r < 0)
			return r;
		if (info.major != 0)
			*ret_open = true;
		else if (info.state == GATE_CLOSED_LOADED || info.state == GATE_CLOSED_SUSPENDED)
			*ret_interrupted = true;
	}
	return 0;
}

int gate_close(const struct gate_opts *opts, struct ferry_error *err)
{
	struct gate_set gates = { .count = 0 };
	bool open = false, interrupted = false;
	int r = gate_list(opts->resource, &gates, err);

	if (r < 0)
		return r;
	r = gate_find_unclosed(&gates, &open, &interrupted, err);
	if (r < 0)
		return r;
	/* This is the last chance to copy the firmware state, so a drain must not hold that back.
	 */
	statefile_remove(&gate_drain_file, opts->resource, NULL);
	gate_replicator_stop(opts->resource, opts->deadline);
	if (!open && !interrupted)
		return 0;
	r = set_all(&gates, GATE_WANT_CLOSED, opts->deadline, err);
	if (r < 0)
		return r;
	trace_event("gate-closed", "%s", opts->resource);
	return 0;
}
