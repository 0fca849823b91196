/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Determines how to connect to the peer's ferryd. */
#include "helpers/xfer/endpoint.h"

#include <json-c/json.h>
#include <stdio.h>
#include <string.h>

#include "lib/catalog/ipc.h"
#include "lib/transfer/serve.h"
#include "lib/util/json.h"

#define QUERY_TIMEOUT_MS 2000

static void copy_member(struct json_object *obj, const char *key, char *buf, size_t size)
{
	const char *value = json_object_get_string(json_object_object_get(obj, key));

	if (value && value[0] && strlen(value) < size)
		strcpy(buf, value);
}

/* The local settings apply to the peer too: one cluster resource configures every ferryd. */
static void query_local_ferryd(const char *peer, struct ferry_deadline deadline,
			       struct xfer_endpoint *endpoint)
{
	struct json_object *request = JSON_STRINGS({ "op", "status" }), *list;
	json_auto struct json_object *obj = NULL;

	if (ferryd_request(request, deadline_min(deadline, QUERY_TIMEOUT_MS), &obj, NULL) < 0)
		return;
	copy_member(obj, "port", endpoint->port, sizeof endpoint->port);
	copy_member(obj, "key", endpoint->key, sizeof endpoint->key);
	endpoint->plain = json_get_bool(obj, "plain");
	list = json_object_object_get(obj, "members");
	json_for_each (member, list) {
		if (strcmp(json_get_string(member, "node"), peer) != 0)
			continue;
		copy_member(member, "address", endpoint->address, sizeof endpoint->address);
		copy_member(member, "port", endpoint->port, sizeof endpoint->port);
	}
}

static int apply_option(const struct cli *cli, const char *option, char *buf, size_t size,
			struct ferry_error *err)
{
	const char *value = cli_get(cli, option);

	if (value && strlen(value) >= size)
		return cli_refuse(cli, option, err, "value too long");
	if (value)
		strcpy(buf, value);
	return 0;
}

int xfer_endpoint_resolve(const struct cli *cli, const struct params *params,
			  struct xfer_endpoint *ret_endpoint, struct ferry_error *err)
{
	struct xfer_endpoint endpoint = { .plain = false };
	const char *peer = params->xfer.node;
	int r;

	snprintf(endpoint.address, sizeof endpoint.address, "%s", peer);
	snprintf(endpoint.port, sizeof endpoint.port, "%d", TRANSFER_PORT);
	snprintf(endpoint.key, sizeof endpoint.key, "%s", TRANSFER_KEY);
	/* With both an address and credentials given, the peer may be outside this cluster. */
	if (!(cli_get(cli, "address") && (cli_get(cli, "key") || cli_get(cli, "plain"))))
		query_local_ferryd(peer, cli_deadline(cli), &endpoint);
	r = apply_option(cli, "address", endpoint.address, sizeof endpoint.address, err);
	if (r < 0)
		return r;
	r = apply_option(cli, "port", endpoint.port, sizeof endpoint.port, err);
	if (r < 0)
		return r;
	r = apply_option(cli, "key", endpoint.key, sizeof endpoint.key, err);
	if (r < 0)
		return r;
	if (cli_get(cli, "plain"))
		endpoint.plain = params->plain;
	*ret_endpoint = endpoint;
	return 0;
}
