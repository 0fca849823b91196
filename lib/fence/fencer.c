/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pacemaker's fencer. */
#include "lib/fence/fencer.h"

#include <crm/crm.h>

#include <crm/stonith-ng.h>
#include <errno.h>
#include <glib.h>

#include "lib/util/dynlib.h"

#define CALL_TIMEOUT_S 30
/* As in stonith_admin. A device's pcmk_*_timeout overrides it. */
#define FENCE_TIMEOUT_S 120

#define FUNCTIONS(X) X(pcmk_legacy2rc) X(pcmk_rc_str) X(stonith_api_new) X(stonith_history_free)

static struct {
	FUNCTIONS(DYNLIB_MEMBER)
} api;

static const struct dynlib_symbol symbols[] = { FUNCTIONS(DYNLIB_SYMBOL) };

static stonith_t *fencer;

static int check_legacy_rc(int rc, const char *action, struct ferry_error *err)
{
	if (rc >= 0)
		return 0;
	return error_fail(err, EIO, "cannot %s: %s", action,
			  api.pcmk_rc_str(api.pcmk_legacy2rc(rc)));
}

static int connect_fencer(struct ferry_error *err)
{
	const int r = dynlib_load(SONAME_STONITHD, "the Pacemaker version that Ferry was built for",
				  symbols, G_N_ELEMENTS(symbols), err);
	int rc = pcmk_ok;

	if (r < 0)
		return r;
	if (!fencer)
		fencer = api.stonith_api_new();
	if (!fencer)
		rc = -ENOMEM;
	else if (fencer->state == stonith_disconnected)
		rc = fencer->cmds->connect(fencer, "ferry-fence", NULL);
	return check_legacy_rc(rc, "connect to the fencer", err);
}

int fencer_get_history(const char *node, struct fencer_history *ret_history,
		       struct ferry_error *err)
{
	stonith_history_t *history = NULL;
	int rc, r = connect_fencer(err);

	*ret_history = (struct fencer_history){ .is_pending = false };
	if (r < 0)
		return r;
	rc = fencer->cmds->history(fencer, st_opt_sync_call, node, &history, CALL_TIMEOUT_S);
	for (const stonith_history_t *op = history; op; op = op->next) {
		if (op->state != st_done && op->state != st_failed)
			ret_history->is_pending = true;
		if (op->state == st_done && g_strcmp0(op->action, "on") != 0)
			ret_history->has_succeeded = true;
	}
	api.stonith_history_free(history);
	return check_legacy_rc(rc, "read the fencing history", err);
}

int fencer_request(const char *node, const char *action, int tolerance_s, struct ferry_error *err)
{
	struct fencer_history history;
	int rc, r = connect_fencer(err);

	if (r < 0)
		return r;
	rc = fencer->cmds->fence(fencer, st_opt_none, node, action, FENCE_TIMEOUT_S, tolerance_s);
	if (rc < 0)
		return check_legacy_rc(rc, "request fencing", err);
	/*
	 * End with a synchronous call, because the fencer drops the unread requests of a client
	 * that has exited.
	 */
	return fencer_get_history(node, &history, err);
}
