/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The output of podman container inspect. */
/* Pure: no I/O, no clock. */
#include <errno.h>
#include <string.h>

#include "lib/container/driver.h"
#include "lib/container/network.h"
#include "lib/util/json.h"

/*
 * Matches an option of podman run, or of its --network, that fixes the address. A MAC address
 * counts, because DHCP then gives the same IP address.
 */
#define FIXED_ADDRESS_PATTERN "^--(ip6?|mac-address)(=|$)|[:,](ip6?|mac)="

#define MOUNT_PATTERN "(^|\\W)(-[dit]*v|--mount)" /* also --volume and --volumes-from */
#define OVERLAY_PATTERN ":/[^:]*:(?!.*upperdir=)([^:]*,)?O(,|$)" /* its writes are in no dump */
#define NEVER "0001-01-01"

/* Whether TEXT has the form of podman's IDs, which the names of anonymous volumes have too. */
static bool is_id(const char *text)
{
	return strlen(text) == 64 && strspn(text, "0123456789abcdef") == 64;
}

static bool is_absolute(const char *path)
{
	return path[0] == '/';
}

static bool has_healthcheck(struct json_object *config)
{
	struct json_object *test =
		json_object_object_get(json_object_object_get(config, "Healthcheck"), "Test");

	return json_array_length(test) > 0 && strcmp(json_string_at(test, 0), "NONE") != 0;
}

static bool is_runtime(const char *name)
{
	return strcmp(name, "runc") == 0 || strcmp(name, "crun") == 0;
}

/* Returns the first word of the container's CreateCommand that matches PATTERN, or NULL. */
static const char *find_argument(struct json_object *config, const char *pattern)
{
	struct json_object *words = json_object_object_get(config, "CreateCommand");

	for (size_t i = 0; i < json_array_length(words); i++)
		if (g_regex_match_simple(pattern, json_string_at(words, i), 0, 0))
			return json_string_at(words, i);
	return NULL;
}

/*
 * Whether the container has the same address on every node. An address that podman has chosen does
 * not count, because it may be in use on the next node.
 */
static bool address_moves(struct json_object *root)
{
	struct json_object *host_config = json_object_object_get(root, "HostConfig");
	const char *mode = json_get_string(host_config, "NetworkMode");

	if (strcmp(mode, "bridge") == 0)
		return find_argument(json_object_object_get(root, "Config"), FIXED_ADDRESS_PATTERN);
	return strcmp(mode, "none") == 0;
}

/* Skip --detach and --name, which say nothing about what a container is. */
static const char *const *skip_irrelevant(const char *const *word)
{
	for (; *word; word++) {
		if (strcmp(*word, "--name") == 0 && word[1])
			word++;
		else if (!g_regex_match_simple("^(-d|--detach(=true)?|--name=.*)$", *word, 0, 0))
			break;
	}
	return word;
}

static bool same_arguments(const char *const *a, const char *const *b)
{
	for (;; a++, b++) {
		a = skip_irrelevant(a);
		b = skip_irrelevant(b);
		if (!*a || !*b || strcmp(*a, *b) != 0)
			return !*a && !*b;
	}
}

/*
 * Whether the container was created with the image, run_opts and run_cmd in OPTS.
 * ocf:heartbeat:podman does that as "podman run -d --name=NAME RUN_OPTS IMAGE RUN_CMD".
 */
static bool has_same_command(struct json_object *config, const struct container_opts *opts)
{
	struct json_object *words = json_object_object_get(config, "CreateCommand");
	g_auto(GStrv) options = command_split(opts->run_opts);
	g_auto(GStrv) arguments = command_split(opts->run_cmd);
	g_autoptr(GPtrArray) actual = command_new("podman"), wanted = command_new("podman");
	bool after_verb = false;

	if (!opts->image || !options || !arguments)
		return false;
	json_for_each (item, words) {
		const char *word = json_object_get_string(item);

		if (after_verb)
			command_add(actual, word, NULL);
		else
			after_verb = g_strcmp0(word, "run") == 0 || g_strcmp0(word, "create") == 0;
	}
	command_add_all(wanted, (const char *const *)options);
	command_add(wanted, opts->image, NULL);
	command_add_all(wanted, (const char *const *)arguments);
	return same_arguments(command_argv(actual), command_argv(wanted));
}

/*
 * Whether podman has made the volume NAME for this container. A name that looks like an ID does not
 * prove that: the command line may refer to another container's volume.
 */
static bool is_anonymous(struct json_object *root, const char *name)
{
	struct json_object *words =
		json_object_object_get(json_object_object_get(root, "Config"), "CreateCommand");

	json_for_each (item, words) {
		const char *word = json_object_get_string(item);

		if (word && (strstr(word, name) || g_str_has_prefix(word, "--volumes-from")))
			return false;
	}
	return is_id(name) && json_array_length(words) > 0;
}

static void read_volumes(struct json_object *root, struct container_info *info)
{
	struct json_object *mounts = json_object_object_get(root, "Mounts");
	const char *overlay =
		find_argument(json_object_object_get(root, "Config"), OVERLAY_PATTERN);
	size_t anonymous = 0;

	if (overlay)
		g_strlcpy(info->named_volume, overlay, sizeof info->named_volume);
	json_for_each (mount, mounts) {
		const char *name = json_get_string(mount, "Name");
		const char *source = json_get_string(mount, "Source");
		g_autofree char *suffix = g_strdup_printf("/%s/_data", name);

		if (!name[0] && json_get_bool(mount, "RW"))
			info_add_writable(info, source, json_get_string(mount, "Destination"));
		if (strcmp(json_get_string(mount, "Type"), "volume") != 0)
			continue;
		if (is_id(name) && g_str_has_suffix(source, suffix))
			snprintf(info->volume_dir, sizeof info->volume_dir, "%.*s",
				 (int)(strlen(source) - strlen(suffix)), source);
		if (!is_anonymous(root, name))
			g_strlcpy(info->named_volume, name, sizeof info->named_volume);
		else if (anonymous < ANONYMOUS_VOLUMES_MAX)
			g_strlcpy(info->anonymous_volumes[anonymous++], name, NAME_SIZE);
	}
}

/*
 * Whether the container may have changed the resource's data: it has run with a writable mount, and
 * run_opts mounts something too. The paths are not compared, because different ones can lead to the
 * same files.
 */
static bool may_have_written(struct json_object *root, const struct container_opts *opts)
{
	const char *started = json_get_string(json_object_object_get(root, "State"), "StartedAt");
	struct json_object *mounts = json_object_object_get(root, "Mounts");

	if (g_str_has_prefix(started, NEVER) || !opts->run_opts ||
	    !g_regex_match_simple(MOUNT_PATTERN, opts->run_opts, G_REGEX_RAW, 0))
		return false;
	json_for_each (mount, mounts)
		if (json_get_bool(mount, "RW") &&
		    !is_anonymous(root, json_get_string(mount, "Name")))
			return true;
	return false;
}

static bool has_restart_policy(struct json_object *root)
{
	struct json_object *host = json_object_object_get(root, "HostConfig");
	const char *name = json_get_string(json_object_object_get(host, "RestartPolicy"), "Name");

	return strcmp(name, "always") == 0 || strcmp(name, "unless-stopped") == 0;
}

static int64_t read_time(struct json_object *state, const char *key)
{
	g_autoptr(GDateTime) time = g_date_time_new_from_iso8601(json_get_string(state, key), NULL);

	return time ? MAX(g_date_time_to_unix(time), 0) * 1000 : 0;
}

/* podman 4.3 takes the format {{json .}} for "json", and prints an array with one element. */
static struct json_object *read_container(const char *json, size_t len, struct ferry_error *err)
{
	while (len > 0 && g_ascii_isspace(json[len - 1]))
		len--;
	if (len >= 2 && json[0] == '[' && json[len - 1] == ']')
		return json_read_object(json + 1, len - 2, err);
	return json_read_object(json, len, err);
}

int podman_parse_inspect(const char *json, size_t len, const struct container_opts *opts,
			 struct container_info *ret_info, struct ferry_error *err)
{
	json_auto struct json_object *root = read_container(json, len, err);
	struct json_object *state = json_object_object_get(root, "State");
	struct json_object *config = json_object_object_get(root, "Config");
	struct json_object *health = json_object_object_get(state, "Health");
	const char *label = json_get_string(json_object_object_get(config, "Labels"), PODMAN_LABEL);
	const char *status = json_get_string(state, "Status");
	const char *netns =
		json_get_string(json_object_object_get(root, "NetworkSettings"), "SandboxKey");
	struct container_info info = { .status = CONTAINER_STOPPED };

	*ret_info = (struct container_info){ .status = CONTAINER_ABSENT };
	if (!root)
		return -EINVAL;
	/* podman also takes a name such as "db" for the beginning of an ID. */
	if (strcmp(json_get_string(root, "Name"), opts->name) != 0)
		return 0;
	if (json_read_string(root, "Id", is_id, info.id, sizeof info.id, err) < 0 ||
	    json_read_string(root, "StaticDir", is_absolute, info.criu_dir, sizeof info.criu_dir,
			     err) < 0)
		return -EINVAL;

	if (strcmp(status, "running") == 0 || strcmp(status, "stopping") == 0)
		info.status = CONTAINER_RUNNING;
	else if (strcmp(status, "paused") == 0)
		info.status = CONTAINER_PAUSED;
	if (info.status != CONTAINER_STOPPED)
		info.pid = json_object_get_int(json_object_object_get(state, "Pid"));
	json_read_string(root, "OCIRuntime", is_runtime, info.runtime, sizeof info.runtime, NULL);
	json_read_string(root, "Image", is_id, info.image, sizeof info.image, NULL);
	json_read_string(root, "AppArmorProfile", name_valid, info.apparmor_profile,
			 sizeof info.apparmor_profile, NULL);
	info.labelled = strcmp(label, opts->name) == 0 || strcmp(label, "true") == 0;
	info.same_command = has_same_command(config, opts);
	info.may_have_written = may_have_written(root, opts);
	info.started_ms = read_time(state, "StartedAt");
	if (info.status == CONTAINER_STOPPED) {
		snprintf(info.last_run, sizeof info.last_run, "%.32s %.40s %.40s", info.id,
			 json_get_string(state, "StartedAt"), json_get_string(state, "FinishedAt"));
		/* After a crash of the node, FinishedAt is the end of an earlier run. */
		if (read_time(state, "FinishedAt") >= info.started_ms)
			info.finished_ms = read_time(state, "FinishedAt");
	}
	info.has_healthcheck = has_healthcheck(config);
	info.unhealthy = strcmp(json_get_string(health, "Status"), "unhealthy") == 0;
	info.address_moves = address_moves(root);
	if (info.address_moves && g_str_has_prefix(netns, NETNS_DIR))
		g_strlcpy(info.netns, netns + strlen(NETNS_DIR), sizeof info.netns);
	json_read_string(config, "StopSignal", name_valid, info.stop_signal,
			 sizeof info.stop_signal, NULL);
	info.restarts = has_restart_policy(root);
	read_volumes(root, &info);
	*ret_info = info;
	return 0;
}
