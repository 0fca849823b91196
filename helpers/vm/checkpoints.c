/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/vm/checkpoints.h"

#include <errno.h>
#include <json-c/json.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "helpers/vm/options.h"
#include "lib/agent/vm.h"
#include "lib/guest/checkpoint.h"
#include "lib/util/ocf.h"

struct listing {
	const struct cli *c;
	struct json_object *list;
	unsigned int broken;
};

struct destination {
	char path[STORE_NAME_SIZE];
	struct store store;
	const char *domain; /* NULL: all */
	const char *id; /* NULL: the newest */
};

static int read_place(const struct cli *c, struct destination *p, struct ferry_error *err)
{
	struct store_name name;
	const char *text;
	int r = cli_get_store(c, "checkpoint-store", &text, err);

	p->domain = p->id = NULL;
	if (r == 0)
		r = store_name_parse(text, &name, err);
	if (r == 0)
		r = checkpoint_store(&name, cli_deadline(c), p->path, &p->store, err);
	if (r == 0 && cli_get(c, "domain"))
		r = cli_get_domain(c, "domain", &p->domain, err);
	return r;
}

static int read_id(const struct cli *c, struct destination *p, struct ferry_error *err)
{
	p->id = cli_get(c, "id");
	return !p->id || nonce_valid(p->id) ? 0
					    : cli_refuse(c, "id", err,
							 "give the 32 hexadecimal digits that "
							 "checkpoint list shows");
}

static struct json_object *describe(const struct manifest *manifest)
{
	struct json_object *o = json_object_new_object();

	json_object_object_add(o, "id", json_object_new_string(manifest->id));
	json_object_object_add(o, "domain", json_object_new_string(manifest->domain));
	json_object_object_add(o, "uuid", json_object_new_string(manifest->uuid));
	json_object_object_add(o, "node", json_object_new_string(manifest->node));
	json_object_object_add(o, "how", json_object_new_string(manifest->how));
	json_object_object_add(o, "made_ms", json_object_new_int64(manifest->made_ms));
	json_object_object_add(o, "resource", json_object_new_string(manifest->resource));
	json_object_object_add(o, "epoch", json_object_new_uint64(manifest->epoch));
	json_object_object_add(o, "qemu", json_object_new_uint64(manifest->qemu));
	json_object_object_add(o, "libvirt", json_object_new_uint64(manifest->libvirt));
	json_object_object_add(o, "machine", json_object_new_string(manifest->machine));
	json_object_object_add(o, "cpu", json_object_new_string(manifest->cpu));
	json_object_object_add(o, "host_cpu", json_object_new_string(manifest->host_cpu));
	json_object_object_add(o, "ram_kib", json_object_new_uint64(manifest->ram_kib));
	json_object_object_add(o, "image_bytes", json_object_new_uint64(manifest->image_bytes));
	json_object_object_add(o, "stored_bytes", json_object_new_uint64(manifest->stored_bytes));
	json_object_object_add(o, "chunks", json_object_new_uint64(manifest->nchunks));
	return o;
}

static int list_one(void *arg, const char *id, const struct manifest *manifest,
		    const struct ferry_error *why)
{
	struct listing *l = arg;
	char when[32];
	struct tm tm;
	time_t at;

	if (!manifest) {
		l->broken++;
		if (!cli_json(l->c))
			printf("%s is no checkpoint: %s\n", id, why->text);
		return 0;
	}
	if (cli_json(l->c)) {
		json_object_array_add(l->list, describe(manifest));
		return 0;
	}
	at = (time_t)(manifest->made_ms / 1000);
	strftime(when, sizeof when, "%Y-%m-%d %H:%M:%S", gmtime_r(&at, &tm));
	printf("%s %s epoch %llu, %s UTC on %s (%s), %llu MiB in %llu\n", manifest->id,
	       manifest->domain, (unsigned long long)manifest->epoch, when, manifest->node,
	       manifest->how, (unsigned long long)(manifest->image_bytes >> 20),
	       (unsigned long long)(manifest->stored_bytes >> 20));
	return 0;
}

int verb_checkpoint_list(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct listing l = { .c = c };
	struct destination p;
	int r = read_place(c, &p, err);

	(void)ret_code;
	if (r < 0)
		return r;
	l.list = json_object_new_array();
	r = store_each(&p.store, p.domain, list_one, &l, err);
	cli_answer(c, "checkpoints", l.list);
	cli_answer(c, "broken", json_object_new_int((int)l.broken));
	return r;
}

/* Find the checkpoint that --domain and --id name. */
static int find(const struct cli *c, struct destination *p, struct manifest *manifest,
		struct ferry_error *err)
{
	int r = read_place(c, p, err);

	memset(manifest, 0, sizeof *manifest);
	if (r == 0)
		r = read_id(c, p, err);
	return r < 0 ? r : store_find(&p->store, p->domain, p->id, manifest, err);
}

int verb_checkpoint_show(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct json_object *o;
	struct manifest manifest;
	struct destination p;
	int r = find(c, &p, &manifest, err);

	(void)ret_code;
	if (r == 0) {
		o = describe(&manifest);
		if (cli_json(c)) {
			cli_answer(c, "checkpoint", o);
		} else {
			puts(json_object_to_json_string_ext(
				o, JSON_C_TO_STRING_PRETTY | JSON_C_TO_STRING_NOSLASHESCAPE));
			json_object_put(o);
		}
	}
	manifest_clear(&manifest);
	return r;
}

int verb_checkpoint_verify(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct signing_key key;
	struct manifest manifest;
	struct destination p;
	int r = find(c, &p, &manifest, err);

	(void)ret_code;
	if (r == 0)
		r = keyring_verify(&manifest, cli_deadline(c), &key, err);
	if (r == 0)
		r = store_read(&p.store, &manifest, &key.chunks, NULL, NULL, err);
	if (r == 0 && !cli_json(c))
		printf("%s: the signature is valid, and all %zu chunks are what the manifest "
		       "says\n",
		       manifest.id, manifest.nchunks);
	manifest_clear(&manifest);
	return r;
}

int verb_checkpoint_discard(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct destination p;
	int r = read_place(c, &p, err);

	(void)ret_code;
	if (r == 0)
		r = read_id(c, &p, err);
	if (r == 0 && !cli_flag(c, "yes"))
		r = error_set(err, OCF_ERR_ARGS, EINVAL,
			      "this gives the guest's memory up: say --yes if that is meant");
	if (r < 0)
		return r;
	return p.id ? store_remove(&p.store, p.domain, p.id, err)
		    : store_prune(&p.store, p.domain, NULL, err);
}

/* These do by hand what the agent's stop and start do, but fail where those would fall back to
 * something else. */
int verb_checkpoint_save(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct vm_opts opts;
	int r = vm_read_opts(c, &opts, err);

	(void)ret_code;
	opts.stop_mode = VM_STOP_CHECKPOINT;
	opts.full_fails = opts.must_save = true;
	if (r == 0)
		r = vm_read_way(c, &opts, err);
	return r < 0 ? r : vm_stop(&opts, err);
}

int verb_checkpoint_restore(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct vm_opts opts;
	int r = vm_read_opts(c, &opts, err);

	(void)ret_code;
	opts.stale_fails = true;
	if (r == 0)
		r = vm_read_way(c, &opts, err);
	return r < 0 ? r : vm_start(&opts, err);
}
