/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/cluster/pacemaker.h"

#include <crm/crm.h>

#include <crm/cib.h>
#include <crm/stonith-ng.h>
#include <errno.h>

#include "lib/fence/decision.h"
#include "lib/util/ocf.h"

#define CLIENT "ferry-fence"
#define CALL_TIMEOUT_S 30
#define FENCE_TIMEOUT_S 120 /* as stonith_admin; a device's pcmk_*_timeout overrides it */

static cib_t *cib;
static stonith_t *fencer;

static int check(int rc, const char *what, struct ferry_error *err)
{
	if (rc >= 0)
		return 0;
	return error_set(err, OCF_ERR_GENERIC, EIO, "cannot %s: %s", what,
			 pcmk_rc_str(pcmk_legacy2rc(rc)));
}

/* These two return Pacemaker's legacy codes. */
static int connect_cib(int timeout_s)
{
	int rc = pcmk_ok;

	if (!cib)
		cib = cib_native_new();
	if (!cib)
		return -ENOMEM;
	if (cib->state == cib_disconnected)
		rc = cib->cmds->signon(cib, CLIENT, cib_command);
	cib->call_timeout = timeout_s;
	return rc;
}

static int connect_fencer(void)
{
	if (!fencer)
		fencer = stonith_api_new();
	if (!fencer)
		return -ENOMEM;
	if (fencer->state != stonith_disconnected)
		return pcmk_ok;
	return fencer->cmds->connect(fencer, CLIENT, NULL);
}

int pacemaker_query_from(const char *node, const char *section, int timeout_s,
			 const xmlNode **ret_section, struct ferry_error *err)
{
	xmlNode *xml = NULL;
	int rc = connect_cib(timeout_s);

	if (rc == pcmk_ok)
		rc = cib->cmds->query_from(cib, node, section, &xml, cib_sync_call);
	*ret_section = xml;
	return check(rc >= 0 && !xml ? -ENODATA : rc, "read the CIB", err);
}

int pacemaker_query(const xmlNode **ret_cib, struct ferry_error *err)
{
	return pacemaker_query_from(NULL, NULL, CALL_TIMEOUT_S, ret_cib, err);
}

int pacemaker_create(const char *section, xmlDoc *doc, struct ferry_error *err)
{
	int rc = doc ? connect_cib(CALL_TIMEOUT_S) : -ENOMEM;

	if (rc == pcmk_ok)
		rc = cib->cmds->create(cib, section, xmlDocGetRootElement(doc), cib_sync_call);
	return check(rc, "add to the CIB", err);
}

int pacemaker_remove(const char *xpath, struct ferry_error *err)
{
	int rc = connect_cib(CALL_TIMEOUT_S);

	if (rc == pcmk_ok)
		rc = cib->cmds->remove(cib, xpath, NULL, cib_sync_call | cib_xpath);
	return check(rc, "remove from the CIB", err);
}

int pacemaker_fencing_status(const char *node, unsigned int *flags, struct ferry_error *err)
{
	stonith_history_t *history = NULL;
	int rc = connect_fencer();

	if (rc == pcmk_ok)
		rc = fencer->cmds->history(fencer, st_opt_sync_call, node, &history,
					   CALL_TIMEOUT_S);
	for (const stonith_history_t *h = history; h; h = h->next)
		if (h->state != st_done && h->state != st_failed)
			*flags |= FENCE_PENDING;
	stonith_history_free(history);
	return check(rc, "read the fencing history", err);
}

int pacemaker_fence(const char *node, const char *action, int tolerance_s, struct ferry_error *err)
{
	unsigned int flags = 0;
	int rc = connect_fencer();

	if (rc == pcmk_ok)
		rc = fencer->cmds->fence(fencer, st_opt_none, node, action, FENCE_TIMEOUT_S,
					 tolerance_s);
	if (rc < 0)
		return check(rc, "request fencing", err);
	/* A synchronous call: the fencer drops the unread requests of a client that has exited. */
	return pacemaker_fencing_status(node, &flags, err);
}
