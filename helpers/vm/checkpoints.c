/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The verbs of ferry-vm that manage checkpoints. */
#include "helpers/vm/checkpoints.h"

#include <errno.h>
#include <stdio.h>
#include <time.h>

#include "helpers/vm/params.h"
#include "lib/admin/status/state.h"
#include "lib/admin/status/view.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/util/cleanup.h"
#include "lib/util/json.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/agent/vm.h"
#include "lib/vm/guest/checkpoint.h"

struct listing {
	const struct cli *cli;
	struct json_object *list;
	unsigned int valid, broken;
};

/* The store that the parameters name */
struct request {
	struct store store;
	char store_path[STORE_NAME_SIZE];
};

static int read_request(const struct params *params, struct request *req, struct ferry_error *err)
{
	struct store_name name;
	int r = store_name_parse(params->vm.store, &name, err);

	if (r < 0)
		return r;
	return checkpoint_store(&name, params->vm.deadline, req->store_path, &req->store, err);
}

static void describe_manifest(struct json_object *obj, const struct manifest *manifest)
{
	json_add_string(obj, "id", manifest->id);
	json_add_string(obj, "domain", manifest->domain);
	json_add_string(obj, "uuid", manifest->uuid);
	json_add_string(obj, "node", manifest->node);
	json_add_string(obj, "how", manifest->how);
	json_add_int(obj, "made_ms", manifest->made_ms);
	json_add_string(obj, "resource", manifest->resource);
	json_add_u64(obj, "epoch", manifest->epoch);
	json_add_u64(obj, "qemu", manifest->qemu);
	json_add_u64(obj, "libvirt", manifest->libvirt);
	json_add_string(obj, "machine", manifest->machine);
	json_add_string(obj, "cpu", manifest->cpu);
	json_add_string(obj, "host_cpu", manifest->host_cpu);
	json_add_u64(obj, "ram_kib", manifest->ram_kib);
	json_add_u64(obj, "image_bytes", manifest->image_bytes);
	json_add_u64(obj, "stored_bytes", manifest->stored_bytes);
	json_add_u64(obj, "chunks", manifest->nchunks);
}

static int list_one(void *arg, const char *id, const struct manifest *manifest,
		    const struct ferry_error *cause)
{
	struct listing *listing = arg;
	char date[32];
	struct tm tm;
	time_t created;

	if (!manifest) {
		listing->broken++;
		say(listing->cli, "%s: invalid checkpoint: %s\n", id, cause->text);
		return 0;
	}
	listing->valid++;
	if (cli_json(listing->cli)) {
		describe_manifest(json_append_object(listing->list), manifest);
		return 0;
	}
	created = (time_t)(manifest->made_ms / 1000);
	strftime(date, sizeof date, "%Y-%m-%d %H:%M:%S", gmtime_r(&created, &tm));
	printf("%s %s epoch %llu, %s UTC on %s (%s), %llu MiB, %llu MiB stored\n", manifest->id,
	       manifest->domain, (unsigned long long)manifest->epoch, date, manifest->node,
	       manifest->how, (unsigned long long)(manifest->image_bytes >> 20),
	       (unsigned long long)(manifest->stored_bytes >> 20));
	return 0;
}

int verb_checkpoint_list(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	struct listing listing = { .cli = cli };
	struct request req;
	int r = read_request(params, &req, err);

	if (r < 0)
		return r;
	listing.list = json_add_array(cli_answer(cli), "checkpoints");
	r = store_each(&req.store, params->vm.domain, list_one, &listing, err);
	json_add_int(cli_answer(cli), "broken", listing.broken);
	if (r == 0 && listing.valid == 0 && listing.broken == 0)
		say(cli,
		    "This node has no checkpoint%s in %s; ferry status shows those of all nodes.\n",
		    params->vm.domain ? " of that guest" : "", req.store.path);
	return r;
}

static int find_checkpoint(const struct params *params, struct request *req,
			   struct manifest *manifest, struct ferry_error *err)
{
	int r = read_request(params, req, err);

	if (r < 0)
		return r;
	return store_find(&req->store, params->vm.domain, params->checkpoint_id, manifest, err);
}

int verb_checkpoint_show(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	ferry_cleanup(manifest_clear) struct manifest manifest = { 0 };
	const int format = JSON_C_TO_STRING_PRETTY | JSON_C_TO_STRING_NOSLASHESCAPE;
	struct json_object *obj;
	struct request req;
	int r = find_checkpoint(params, &req, &manifest, err);

	if (r < 0)
		return r;
	obj = json_add_object(cli_answer(cli), "checkpoint");
	describe_manifest(obj, &manifest);
	say(cli, "%s\n", json_object_to_json_string_ext(obj, format));
	return 0;
}

int verb_checkpoint_verify(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	ferry_cleanup(manifest_clear) struct manifest manifest = { 0 };
	struct signing_key key;
	struct request req;
	int r = find_checkpoint(params, &req, &manifest, err);

	if (r < 0)
		return r;
	r = keyring_verify(&manifest, cli_deadline(cli), &key, err);
	if (r < 0)
		return r;
	r = store_read(&req.store, &manifest, &key.chunks, NULL, NULL, err);
	if (r < 0)
		return r;
	say(cli, "%s: the signature is valid, and all %zu chunks match the manifest\n", manifest.id,
	    manifest.nchunks);
	return 0;
}

static int not_confirmed(struct ferry_error *err)
{
	return error_set(err, OCF_ERR_ARGS, EINVAL,
			 "the guest's memory will be lost; confirm with --yes");
}

int verb_checkpoint_discard(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	struct request req;
	int r = read_request(params, &req, err);

	if (r < 0)
		return r;
	if (!params->yes)
		return not_confirmed(err);
	if (params->checkpoint_id)
		return store_remove(&req.store, params->vm.domain, params->checkpoint_id, err);
	return store_discard(&req.store, 1, params->vm.domain, &(struct store_discard){ 0 }, err);
}

static void inherit(const struct managed_guest *guest, const char *name, const char **value)
{
	if (!*value && cib_param(guest->primitive, name)[0])
		*value = cib_param(guest->primitive, name);
}

/* Take the parameters that were not given from the CIB. PARAMS then points into VIEW. */
static void complete_from_cib(struct params *params, struct view *view)
{
	state_auto struct guest_state state = { 0 };
	struct vm_opts *opts = &params->vm;
	const struct managed_guest *guest;
	vm_autoctx struct vm_ctx vm = { 0 };

	if (vm_ctx_init(&vm, opts, NULL) < 0 ||
	    view_load(view, vm.domain, VIEW_NO_REPORTS | VIEW_BY_NAME,
		      deadline_half(opts->deadline), NULL) < 0)
		return;
	guest = view->guests->pdata[0];
	if (guest->kind != GUEST_VM)
		return;
	if (g_strcmp0(opts->store, STORE_DEFAULT) == 0)
		opts->store = NULL;
	inherit(guest, "config", &opts->config);
	inherit(guest, "gate", &opts->gate);
	inherit(guest, "checkpoint_store", &opts->store);

	if (params->local || !view->mon)
		return;
	state_get(view, guest, &state);
	params->local = state.state != STATE_STOPPED && state.node[0] &&
			strcmp(state.node, view->self) != 0;
	if (params->local)
		log_warning("%s: active on %s, so its memory stays valid; to discard that too, "
			    "stop it and repeat this",
			    vm.domain, state.node);
}

int verb_discard(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	view_auto struct view view = { 0 };

	if (!params->yes)
		return not_confirmed(err);
	complete_from_cib(params, &view);
	/* A checkpoint has the node's name in the cluster, which need not be its host name. */
	if (!cli_get(cli, "node") && view.self[0])
		params->vm.node = view.self;
	return vm_discard(&params->vm, params->local, err);
}

/* Save and restore are the agent's stop and start without their fallbacks. */
int verb_checkpoint_save(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	params->vm.stop_mode = VM_STOP_CHECKPOINT;
	params->vm.full_fails = true;
	params->vm.must_save = true;
	return vm_stop(&params->vm, err);
}

int verb_checkpoint_restore(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	params->vm.stale_fails = true;
	return vm_start(&params->vm, err);
}
