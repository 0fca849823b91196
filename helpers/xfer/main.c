/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry-xfer: options and verbs of the client of ferryd. */
#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>

#include "helpers/common/cli.h"
#include "helpers/xfer/catalog.h"
#include "helpers/xfer/endpoint.h"
#include "helpers/xfer/job.h"
#include "helpers/xfer/params.h"
#include "lib/transfer/serve.h"
#include "lib/util/json.h"
#include "lib/util/units.h"

/* cli_verb.id */
enum {
	V_SEND = 1 << 0,
	V_FETCH = 1 << 1,
	V_LOCATE = 1 << 2,
	V_EXPIRE = 1 << 3,
	V_CANCEL = 1 << 4,
	V_STATUS = 1 << 5,
};

static const struct param param_table[] = {
	{
		.name = "peer",
		PARAM_STRING(xfer.node, param_name),
		.flags = PARAM_REQUIRED,
		.metavar = "NODE",
		.shortdesc = "Remote node",
		.longdesc = "The remote node. Nothing is transferred if a ferryd of another name "
			    "responds. An address is also accepted; then it is only verified that "
			    "the peer is not the local node.",
	},
	{
		.name = "file",
		PARAM_STRING(file, param_text),
		.flags = PARAM_REQUIRED,
		.verbs = V_SEND,
		.metavar = "PATH",
		.shortdesc = "File or block device to send",
	},
	{
		.name = "name",
		PARAM_STRING(name, param_text),
		.flags = PARAM_REQUIRED,
		.verbs = V_FETCH | V_CANCEL,
		.shortdesc = "File to fetch, or transfer to cancel",
	},
	{
		.name = "as",
		PARAM_STRING(as, param_text),
		.shortdesc = "Remote name for send; local path for fetch",
	},
	{
		.name = "area",
		PARAM_ENUM(job.area, { "files", AREA_FILES }, { "checkpoint", AREA_CHECKPOINT }),
		.default_value = "files",
		.shortdesc = "Kind of data to transfer",
		.longdesc = "The kind of data to transfer. With checkpoint, name either "
			    "DOMAIN.ID.ram or DOMAIN.ID.json; both are transferred, the manifest "
			    "last. send puts them into a checkpoint store, where the guest's next "
			    "start finds them; fetch into the directory given by --as.",
	},
	{
		.name = "store",
		PARAM_STRING(job.store, param_text),
		.metavar = "DIR",
		.shortdesc = "Remote checkpoint store, if not the first of ferryd's stores",
	},
	{
		.name = "follow",
		PARAM_FLAG(job.follow),
		.verbs = V_SEND,
		.shortdesc = "Send a file that is still being written",
		.longdesc = "Send a file that is still being written. Each line of standard input "
			    "gives the number of bytes that may be read, and the last line is "
			    "\"end\". If the input ends without it, the transfer is cancelled.",
	},
	{
		.name = "max_size",
		PARAM_INT(job.max_size, 0, INT64_MAX),
		.default_value = "0",
		.verbs = V_SEND,
		.metavar = "BYTES",
		.shortdesc = "With --follow: maximum size of the file",
		.longdesc = "With --follow: the maximum size of the file, or 0 if unknown. The "
			    "transfer is refused at once if the peer lacks that much free space.",
	},
	{
		.name = "ring_buffer",
		PARAM_STRING(job.ringbuf_path, param_text),
		.verbs = V_SEND,
		.metavar = "PATH",
		.shortdesc = "With --follow: shared memory with the latest data",
		.longdesc = "With --follow: read the latest data from this ring buffer, which "
			    "ferry-vm(8) shares while it writes a checkpoint, and only older data "
			    "from the file.",
	},
	{
		.name = "address",
		.type = &param_text,
		.metavar = "ADDRESS",
		.shortdesc = "Address of the remote ferryd",
		.longdesc = "Address of the remote ferryd. Defaults to the one known to the local "
			    "ferryd, else the node name.",
	},
	{
		.name = "port",
		PARAM_INT(port, 1, 65535),
		.shortdesc = "TCP port of the remote ferryd",
		.longdesc = "TCP port of the remote ferryd. Defaults to the one known to the local "
			    "ferryd, else " G_STRINGIFY(TRANSFER_PORT) ".",
	},
	{
		.name = "key",
		.type = &param_text,
		.metavar = "FILE",
		.shortdesc = "File with the shared secret",
		.longdesc = "File with the secret shared by all nodes, accessible only to root. "
			    "Defaults to that of the local ferryd, else " TRANSFER_KEY ".",
	},
	{
		.name = "plain",
		PARAM_BOOL(plain),
		.shortdesc = "Disable encryption and authentication",
		.longdesc = "Disable encryption and authentication; only for an isolated network. "
			    "Must match the remote ferryd. Defaults to the setting of the local "
			    "ferryd, else false.",
	},
	{
		.name = "streams",
		PARAM_INT(xfer.streams, 1, XFER_STREAMS_MAX),
		.default_value = "2",
		.shortdesc = "Number of parallel connections",
	},
	{
		.name = "bandwidth",
		PARAM_INT(bandwidth_mib, 0, 1000000),
		.default_value = "0",
		.shortdesc = "Total bandwidth limit in MiB/s; 0 for none",
	},
	{
		.name = "compress",
		PARAM_ENUM(xfer.compress, { "auto", COMPRESS_AUTO }, { "none", COMPRESS_NONE },
			   { "zstd", COMPRESS_ZSTD }),
		.default_value = "auto",
		.shortdesc = "Compression",
		.longdesc = "auto compresses compressible data while the network is the "
			    "bottleneck, zstd always, and none never. For fetch, the remote ferryd "
			    "always uses auto.",
	},
	{
		.name = "idle_timeout",
		PARAM_INT(idle_timeout_s, 1, 3600),
		.default_value = "60",
		.metavar = "SECONDS",
		.shortdesc = "Reconnect after receiving nothing for this long",
	},
	{
		.name = "stall_timeout",
		PARAM_INT(stall_timeout_s, 0, 86400),
		.default_value = "0",
		.metavar = "SECONDS",
		.shortdesc = "Fail after this long without progress; 0 to disable",
	},
	{
		.name = "progress",
		PARAM_FLAG(job.progress),
		.shortdesc = "Print progress to standard error every second",
	},
	{ PARAM_NODE },
	{
		.name = "domain",
		PARAM_STRING(domain, param_domain),
		.flags = PARAM_REQUIRED,
		.verbs = V_LOCATE | V_EXPIRE,
		.shortdesc = "Domain name",
	},
	{
		.name = "epoch",
		PARAM_INT(epoch, 0, INT64_MAX),
		.flags = PARAM_REQUIRED,
		.verbs = V_EXPIRE,
		.shortdesc = "Last epoch whose checkpoints are deleted",
	},
	{
		.name = "uuid",
		PARAM_STRING(uuid, param_text),
		.verbs = V_EXPIRE,
		.metavar = "UUID",
		.shortdesc = "Delete only checkpoints with this domain UUID",
	},
	{ 0 },
};

static volatile sig_atomic_t interrupted;

static void on_signal(int sig)
{
	interrupted = 1;
}

static int check_interrupted(void *arg)
{
	return interrupted ? ECANCELED : 0;
}

static void catch_signals(void)
{
	const struct sigaction sa = { .sa_handler = on_signal };

	sigaction(SIGINT, &sa, NULL);
	sigaction(SIGTERM, &sa, NULL);
	sigaction(SIGHUP, &sa, NULL);
}

/* PARAMS points into ENDPOINT and KEY afterwards. */
static int complete_params(const struct cli *cli, struct params *params,
			   struct xfer_endpoint *endpoint, struct transfer_key *key,
			   struct ferry_error *err)
{
	struct xfer_opts *opts = &params->xfer;
	int r = xfer_endpoint_resolve(cli, params, endpoint, err);

	if (r < 0)
		return r;
	if (!endpoint->plain) {
		r = key_load(endpoint->key, key, err);
		if (r < 0)
			return r;
		opts->key = key;
	}
	opts->self = cli_node(cli);
	opts->address = endpoint->address;
	opts->port = endpoint->port;
	opts->rate = params->bandwidth_mib * MIB;
	opts->idle_timeout_ms = params->idle_timeout_s * 1000;
	opts->stall_timeout_ms = params->stall_timeout_s * 1000;
	opts->deadline = cli_deadline(cli);
	opts->stop = check_interrupted;
	return 0;
}

static void add_frames(struct json_object *obj, const uint64_t *frames)
{
	for (int i = 1; i < FRAME_TYPES; i++)
		if (frames[i] > 0)
			json_add_int(obj, frame_name(i), (int64_t)frames[i]);
}

static void report_totals(const struct cli *cli, const struct job *job, const char *direction,
			  int64_t start_ms, bool succeeded)
{
	double seconds = (double)(now_ms() - start_ms) / 1000;
	struct channel_counts counts;

	xfer_counts(job->xfer, &counts);
	json_add_int(cli_answer(cli), "files", (int64_t)job->files);
	json_add_int(cli_answer(cli), "bytes", (int64_t)job->bytes);
	json_add_int(cli_answer(cli), "kept", (int64_t)job->kept);
	json_add_int(cli_answer(cli), "broken", job->retries);
	json_add(cli_answer(cli), "seconds", json_object_new_double(seconds));
	json_add_int(cli_answer(cli), "bytes_out", (int64_t)counts.bytes_out);
	json_add_int(cli_answer(cli), "bytes_in", (int64_t)counts.bytes_in);
	add_frames(json_add_object(cli_answer(cli), "frames_out"), counts.frames_out);
	add_frames(json_add_object(cli_answer(cli), "frames_in"), counts.frames_in);
	if (succeeded && !cli_json(cli))
		printf("%s %" PRIu64 " file%s, %.1f MiB, in %.1f s; %.1f MiB already present\n",
		       direction, job->files, job->files == 1 ? "" : "s", (double)job->bytes / MIB,
		       seconds, (double)job->kept / MIB);
}

static int verb_transfer(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	bool sending = cli_verb_id(cli) == V_SEND;
	int64_t start_ms = now_ms();
	struct job *job = &params->job;
	struct xfer_endpoint endpoint;
	struct transfer_key key;
	int r = complete_params(cli, params, &endpoint, &key, err);

	if (r < 0)
		return r;
	job->xfer = xfer_new(&params->xfer);
	catch_signals();
	if (sending)
		r = job_send(job, params->file, params->as, err);
	else
		r = job_fetch(job, params->name, params->as, err);
	report_totals(cli, job, sending ? "sent" : "fetched", start_ms, r == 0);
	xfer_close(job->xfer);
	return r;
}

static const struct cli_verb verbs[] = {
	{
		.name = "send",
		.id = V_SEND,
		.flags = VERB_SLOW,
		.args = { "peer", "file" },
		.run = verb_transfer,
		.shortdesc = "Send a file, block device or checkpoint to another node",
		.longdesc = "Send a file or block device to the files directory of the remote "
			    "ferryd, under its base name or --as. Names may contain A-Z a-z 0-9 "
			    ". _ + : @ and -, and no component may begin with a dot.\n"
			    "The output of --json has files, bytes, kept (bytes already present), "
			    "broken (failed connections), seconds, and the frames and bytes that "
			    "crossed the network.",
	},
	{
		.name = "fetch",
		.id = V_FETCH,
		.flags = VERB_SLOW,
		.args = { "peer", "name" },
		.run = verb_transfer,
		.shortdesc = "Fetch a file or checkpoint from another node",
		.longdesc = "Fetch a file from the files directory of the remote ferryd, into the "
			    "current directory or to --as. The output is as for send.",
	},
	{
		.name = "locate",
		.id = V_LOCATE,
		.flags = VERB_QUIET,
		.args = { "domain" },
		.run = verb_locate,
		.shortdesc = "List the nodes that have a checkpoint of a domain",
		.longdesc = "Query the local ferryd for the domain's checkpoints on all nodes, and "
			    "list them newest first: node, epoch, time, size, store and ID. Nodes "
			    "that are unreachable or run no ferryd are not included.",
	},
	{
		.name = "expire",
		.id = V_EXPIRE,
		.args = { "domain", "epoch" },
		.run = verb_expire,
		.shortdesc = "Delete a domain's checkpoints up to an epoch, on all nodes",
		.longdesc = "Have all nodes delete the domain's checkpoints up to and including "
			    "EPOCH. Unreachable nodes keep theirs, which is harmless: a checkpoint "
			    "older than the disk is never restored.",
	},
	{
		.name = "cancel",
		.id = V_CANCEL,
		.args = { "name" },
		.run = verb_cancel,
		.shortdesc = "Cancel a transfer that another node has started",
		.longdesc = "Cancel a transfer to or from this node that another node has started, "
			    "by the name that status shows. The remote ferry-xfer is notified and "
			    "does not retry.",
	},
	{
		.name = "status",
		.id = V_STATUS,
		.flags = VERB_QUIET,
		.run = verb_status,
		.shortdesc = "Show the local ferryd's address, group members, stores and sessions",
	},
	{ 0 },
};

static const struct cli_program program = {
	.name = "ferry-xfer",
	.shortdesc = "Transfer checkpoints and other files to and from a remote ferryd",
	.params = param_table,
	.verbs = verbs,
	.default_verbs = V_SEND | V_FETCH,
	.strict_verbs = ALL_VERBS,
	.params_size = sizeof(struct params),
	.read_params = cli_read_params,
};

int main(int argc, char **argv)
{
	return cli_main(&program, argc, argv);
}
