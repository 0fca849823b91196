/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/xfer/endpoint.h"

#include <errno.h>
#include <json-c/json.h>
#include <stdio.h>
#include <string.h>

#include "lib/catalog/ipc.h"
#include "lib/transfer/serve.h"
#include "lib/util/json.h"
#include "lib/util/ocf.h"

#define ASK_MS 2000

static void take(struct json_object *o, const char *key, char *buf, size_t size)
{
	struct json_object *v;

	if (json_object_object_get_ex(o, key, &v) && strlen(json_object_get_string(v)) > 0 &&
	    strlen(json_object_get_string(v)) < size)
		strcpy(buf, json_object_get_string(v));
}

/* This node's settings are valid for the peer, too: one cluster resource configures every ferryd.
 */
static void ask_ferryd(const char *peer, struct ferry_deadline deadline, struct xfer_way *w)
{
	struct json_object *question = json_object_new_object(), *list = NULL, *v;
	json_auto struct json_object *o = NULL;

	json_object_object_add(question, "ask", json_object_new_string("status"));
	if (ferryd_request(question, deadline_min(deadline, ASK_MS), &o, NULL) < 0)
		return;
	take(o, "port", w->port, sizeof w->port);
	take(o, "key", w->key, sizeof w->key);
	w->plain = json_object_object_get_ex(o, "plain", &v) && json_object_get_boolean(v);
	if (!json_object_object_get_ex(o, "members", &list) ||
	    !json_object_is_type(list, json_type_array))
		return;
	for (size_t i = 0; i < json_object_array_length(list); i++) {
		struct json_object *m = json_object_array_get_idx(list, i);

		if (!json_object_object_get_ex(m, "node", &v) ||
		    strcmp(json_object_get_string(v), peer) != 0)
			continue;
		take(m, "address", w->address, sizeof w->address);
		take(m, "port", w->port, sizeof w->port);
	}
}

static int given(const struct cli *c, const char *option, char *buf, size_t size,
		 struct ferry_error *err)
{
	const char *value = cli_get(c, option);

	if (value && strlen(value) >= size)
		return cli_refuse(c, option, err, "it is too long");
	if (value)
		strcpy(buf, value);
	return 0;
}

int xfer_way(const struct cli *c, const struct xfer_params *params, struct xfer_way *ret_w,
	     struct ferry_error *err)
{
	struct xfer_way w = { .plain = false };
	const char *peer = params->xfer.node;
	int r;

	snprintf(w.address, sizeof w.address, "%s", peer);
	snprintf(w.port, sizeof w.port, "%d", TRANSFER_PORT);
	snprintf(w.key, sizeof w.key, "%s", TRANSFER_KEY);
	/* A user who gives both the address and the key (or plain) may mean a ferryd outside of
	 * this cluster. */
	if (!(cli_get(c, "address") && (cli_get(c, "key") || cli_get(c, "plain"))))
		ask_ferryd(peer, cli_deadline(c), &w);
	r = given(c, "address", w.address, sizeof w.address, err);
	if (r == 0)
		r = given(c, "port", w.port, sizeof w.port, err);
	if (r == 0)
		r = given(c, "key", w.key, sizeof w.key, err);
	if (r == 0 && cli_get(c, "plain"))
		w.plain = params->plain;
	if (r == 0)
		*ret_w = w;
	return r;
}
