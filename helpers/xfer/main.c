/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry-xfer: files to and from another node's ferryd. */
#include <errno.h>
#include <inttypes.h>
#include <json-c/json.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "helpers/common/cli.h"
#include "helpers/xfer/catalog.h"
#include "helpers/xfer/endpoint.h"
#include "helpers/xfer/job.h"
#include "lib/transfer/serve.h"
#include "lib/util/ocf.h"

#define XFER_COMMON \
	"address port key plain streams bandwidth compress area store as progress node " \
	"idle-timeout " \
	"stall-timeout"

static const struct cli_option options[] = {
	{ "peer", "NODE", NULL, "the other node" },
	{ "file", "PATH", NULL, "what to send: a file, a block device or a directory" },
	{ "name", "NAME", NULL,
	  "what to fetch: a file or a directory there; cancel: what ferryd calls it, as status "
	  "tells" },
	{ "as", "NAME", NULL, "another name for it at the other end; fetch: a path here" },
	{ "area", "AREA", "files", "files, or checkpoint: the two files of one" },
	{ "store", "DIR", NULL, "area checkpoint: that directory there; default: ferryd's first" },
	{ "follow", NULL, NULL,
	  "the file is still being written: standard input says how far it may be read, and ends "
	  "with \"end\"" },
	{ "address", "ADDRESS", NULL,
	  "where the peer's ferryd listens; default: as this node's ferryd knows it, else the "
	  "node's name" },
	{ "port", "N", NULL, "its TCP port; default: as this node's ferryd knows it, else 7480" },
	{ "key", "FILE", NULL,
	  "the secret that all nodes share; default: this node's ferryd's, else corosync's" },
	{ "plain", "BOOL", NULL,
	  "neither encrypted nor authenticated: for a network that nobody else can reach; default: "
	  "as this node's ferryd" },
	{ "streams", "N", "2", "connections at a time" },
	{ "bandwidth", "MIB", "0", "MiB a second at most; 0: no limit" },
	{ "compress", "HOW", "auto", "auto: if the network is the bottleneck; none; zstd: always" },
	{ "idle-timeout", "S", "60", "close a connection after so many seconds of idle-timeout" },
	{ "stall-timeout", "S", "0",
	  "give up after so many seconds without progress; 0: only at the time-out" },
	{ "max-size", "BYTES", "0",
	  "with --follow: largest size of the file; refused if there is no room for it" },
	{ "ring-buffer", "PATH", NULL,
	  "with --follow: shared memory with the newest bytes of the file, to save reading them "
	  "from the disk" },
	{ "domain", "NAME", NULL, "the guest whose memory is meant" },
	{ "epoch", "N", NULL, "delete memory of runs up to this one" },
	{ "progress", NULL, NULL, "report the progress each second on standard error" },
	{ "node", "NAME", NULL, "this node's name in the cluster; default: uname -n" },
	{ NULL, NULL, NULL, NULL },
};

static volatile sig_atomic_t interrupted;

static void on_signal(int sig)
{
	(void)sig;
	interrupted = 1;
}

static int stop(void *arg)
{
	(void)arg;
	return interrupted ? ECANCELED : 0;
}

static void set_signals(void)
{
	const struct sigaction sa = { .sa_handler = on_signal };

	sigaction(SIGINT, &sa, NULL);
	sigaction(SIGTERM, &sa, NULL);
	sigaction(SIGHUP, &sa, NULL);
}

static enum compress_mode squeeze_of(const char *word)
{
	return strcmp(word, "none") == 0   ? COMPRESS_NONE
	       : strcmp(word, "zstd") == 0 ? COMPRESS_ZSTD
					   : COMPRESS_AUTO;
}

static int read_opts(const struct cli *c, struct xfer_opts *opts, struct job *j,
		     struct xfer_way *endpoint, struct transfer_key *key, struct ferry_error *err)
{
	const char *compress = NULL, *area = NULL;
	int64_t streams = 1, limit = 0, silence = 60, patience = 0, room = 0;
	int r = cli_get_name(c, "peer", &opts->node, err);

	if (r == 0)
		r = cli_get_int(c, "streams", 1, XFER_STREAMS_MAX, &streams, err);
	if (r == 0)
		r = cli_get_int(c, "bandwidth", 0, 1000000, &limit, err);
	if (r == 0)
		r = cli_get_int(c, "idle-timeout", 1, 3600, &silence, err);
	if (r == 0)
		r = cli_get_int(c, "stall-timeout", 0, 86400, &patience, err);
	if (r == 0 && j->follow)
		r = cli_get_int(c, "max-size", 0, INT64_MAX, &room, err);
	if (r == 0)
		r = cli_get_word(c, "compress", "auto none zstd", &compress, err);
	if (r == 0)
		r = cli_get_word(c, "area", "files checkpoint", &area, err);
	if (r == 0)
		r = xfer_way(c, opts->node, endpoint, err);
	if (r == 0 && !endpoint->plain) {
		r = key_load(endpoint->key, key, err);
		opts->key = key;
	}
	if (r < 0)
		return r;
	opts->self = cli_node(c);
	opts->address = endpoint->address;
	opts->port = endpoint->port;
	opts->streams = (int)streams;
	opts->rate = (uint64_t)limit << 20;
	opts->idle_timeout_ms = silence * 1000;
	opts->stall_timeout_ms = patience * 1000;
	j->room = (uint64_t)room;
	opts->squeeze = squeeze_of(compress);
	opts->deadline = cli_deadline(c);
	opts->stop = stop;
	j->area = strcmp(area, "checkpoint") == 0 ? AREA_CHECKPOINT : AREA_FILES;
	j->store = cli_get(c, "store");
	j->recent = j->follow ? cli_get(c, "ring-buffer") : NULL;
	j->progress = cli_flag(c, "progress");
	return 0;
}

static json_object *frames_json(const uint64_t *frames)
{
	json_object *o = json_object_new_object();

	for (int i = 1; i < FRAME_TYPES; i++)
		if (frames[i] > 0)
			json_object_object_add(o, frame_name(i),
					       json_object_new_int64((int64_t)frames[i]));
	return o;
}

static void tell(const struct cli *c, const struct job *j, const char *what, int64_t begun_ms,
		 int r)
{
	double seconds = (double)(now_ms() - begun_ms) / 1000;
	struct channel_counts n;

	xfer_counts(j->x, &n);
	cli_answer(c, "files", json_object_new_int64((int64_t)j->files));
	cli_answer(c, "bytes", json_object_new_int64((int64_t)j->bytes));
	cli_answer(c, "kept", json_object_new_int64((int64_t)j->kept));
	cli_answer(c, "broken", json_object_new_int64(j->tries));
	cli_answer(c, "seconds", json_object_new_double(seconds));
	cli_answer(c, "bytes_out", json_object_new_int64((int64_t)n.bytes_out));
	cli_answer(c, "bytes_in", json_object_new_int64((int64_t)n.bytes_in));
	cli_answer(c, "frames_out", frames_json(n.frames_out));
	cli_answer(c, "frames_in", frames_json(n.frames_in));
	if (r == 0 && !cli_json(c))
		printf("%s %" PRIu64 " file%s, %.1f MiB, in %.1f s; %.1f MiB of it were there\n",
		       what, j->files, j->files == 1 ? "" : "s", (double)j->bytes / 1048576,
		       seconds, (double)j->kept / 1048576);
}

static int run(const struct cli *c, const char *what, const char *name,
	       int (*fn)(struct job *j, const char *name, const char *as, struct ferry_error *err),
	       struct ferry_error *err)
{
	struct job j = { .follow = strcmp(what, "sent") == 0 && cli_flag(c, "follow") };
	struct xfer_opts opts = { .node = NULL };
	struct transfer_key key;
	struct xfer_way endpoint;
	int64_t begun = now_ms();
	int r = read_opts(c, &opts, &j, &endpoint, &key, err);

	if (r == 0)
		r = xfer_open(&opts, &j.x, err);
	if (r < 0)
		return r;
	set_signals();
	r = fn(&j, name, cli_get(c, "as"), err);
	tell(c, &j, what, begun, r);
	xfer_close(j.x);
	return r;
}

static int verb_send(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	(void)ret_code;
	return run(c, "sent", cli_get(c, "file"), job_send, err);
}

static int verb_fetch(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	(void)ret_code;
	return run(c, "fetched", cli_get(c, "name"), job_fetch, err);
}

static const struct cli_verb verbs[] = {
	{ "send", "send a file, a block device, a directory or a checkpoint to another node",
	  "peer file", "follow max-size ring-buffer " XFER_COMMON, false, verb_send },
	{ "fetch", "fetch a file, a directory or a checkpoint from another node", "peer name",
	  XFER_COMMON, false, verb_fetch },
	{ "locate", "which nodes have memory of a guest, the newest first", "domain", "", true,
	  xfer_who },
	{ "expire", "have every node take away its memory of a guest up to a run", "domain epoch",
	  "", false, xfer_forget },
	{ "cancel", "end a transfer that another node has begun with this one", "name", "", false,
	  xfer_cancel },
	{ "status", "this node's ferryd: its group, its stores, and what is under way", "", "",
	  true, xfer_status },
	{ NULL, NULL, NULL, NULL, false, NULL },
};

static const struct cli_words words[] = {
	{ "send", "peer file" }, { "fetch", "peer name" },     { "cancel", "name" },
	{ "locate", "domain" },	 { "expire", "domain epoch" }, { NULL, NULL },
};

static const struct cli_program program = {
	.name = "ferry-xfer",
	.summary = "sends files to other nodes, and fetches them, by their ferryd",
	.patient = "send fetch",
	.words = words,
	.options = options,
	.verbs = verbs,
};

int main(int argc, char **argv)
{
	return cli_main(&program, argc, argv);
}
