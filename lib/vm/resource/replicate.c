/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The nodes to which a guest's checkpoints are replicated. */
#include "lib/vm/resource/replicate.h"

#include <glib.h>
#include <string.h>

#include "lib/catalog/command.h"
#include "lib/util/log.h"

#define QUERY_TIMEOUT_MS 5000

/* Expand checkpoint_peers. The result may contain empty strings; free it with g_strfreev(). */
static char **target_nodes(const struct vm_ctx *vm, const char *peers,
			   const struct cluster_membership *members)
{
	const bool on_drbd = vm->conf.nhosts > 0;
	const unsigned int n = on_drbd ? vm->conf.nhosts : members->nnodes;
	char **nodes, buf[NAME_SIZE];

	if (strcmp(peers, REPLICATE_ALL) != 0)
		return g_strsplit(peers, " ", 0);
	if (!on_drbd && vm->opts->peers)
		return g_strsplit(vm->opts->peers, " ", 0);
	nodes = g_new0(char *, n + 1);
	for (unsigned int i = 0; i < n; i++) {
		if (on_drbd)
			nodes[i] = g_strdup(cluster_node_of_host(members, vm->conf.hosts[i],
								 vm->opts->deadline, buf));
		else
			nodes[i] = g_strdup(members->nodes[i]);
	}
	return nodes;
}

const char *vm_find_replica_node(const struct vm_ctx *vm, const struct cluster_membership *among,
				 bool skip_hosts)
{
	const char *peers = vm->opts->checkpoint_peers;
	g_auto(GStrv) targets = target_nodes(vm, peers ? peers : "", among);
	g_auto(GStrv) hosts = target_nodes(vm, REPLICATE_ALL, among);

	for (unsigned int i = 0; i < among->nnodes; i++) {
		const char *node = among->nodes[i];
		const bool is_host = g_strv_contains((const char *const *)hosts, node);

		if (strcmp(node, vm->opts->node) != 0 &&
		    (is_host ? !skip_hosts : g_strv_contains((const char *const *)targets, node)))
			return node;
	}
	return NULL;
}

/*
 * Have the peers delete the checkpoints of earlier epochs. A peer that missed the start of this
 * epoch still has them, and would need twice the space. Only a guest that has been resumed proves
 * them stale.
 */
static void expire_old_replicas(const struct vm_ctx *vm)
{
	const struct ferry_deadline deadline = deadline_min(vm->opts->deadline, QUERY_TIMEOUT_MS);
	const struct run_meta *meta = &vm->info.meta;
	struct ferry_error err = FERRY_ERROR_INIT;

	if (meta->state != RUN_META_RUNNING || meta->epoch == 0)
		return;
	if (ferryd_run_expire(vm->domain, vm->info.uuid, meta->epoch - 1, deadline, &err) < 0)
		log_info("%s: cannot prune checkpoints on other nodes: %s", vm->domain, err.text);
}

struct replication *vm_replicate_begin(const struct vm_ctx *vm, const struct store *store,
				       const char *id, uint64_t max_size)
{
	const struct ferry_deadline deadline = deadline_min(vm->opts->deadline, QUERY_TIMEOUT_MS);
	struct ferry_error err = FERRY_ERROR_INIT;
	g_auto(GStrv) nodes = NULL;
	struct cluster_membership members;

	if (!vm->opts->checkpoint_peers || store->kind != STORE_DIRECTORY)
		return NULL;
	if (cluster_get_membership(deadline, &members, &err) < 0) {
		log_warning("%s: cannot replicate the checkpoint: %s", vm->domain, err.text);
		return NULL;
	}
	expire_old_replicas(vm);

	nodes = target_nodes(vm, vm->opts->checkpoint_peers, &members);
	return replicate_begin(&(struct replicate_opts){
		.dir = store->path,
		.domain = vm->domain,
		.id = id,
		.max_size = max_size,
		.local_node = vm->opts->node,
		.nodes = nodes,
		.members = &members,
		.deadline = vm->opts->deadline,
	});
}
