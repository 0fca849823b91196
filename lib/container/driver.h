/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Container runtimes, driven through their command lines. Sources: podman(1), runc(8), crun(1).
 *
 * Functions return 0 or -errno, and take at most until CT->deadline. Those that dump, stop or
 * unpause the container need a current CT->info.
 */
#pragma once

#include "lib/container/container.h"
#include "lib/util/run.h"

struct container_driver {
	/* How many copies of a dump are on the local disk at once. */
	unsigned int dump_copies;

	/*
	 * Get the container's status. It is absent if the runtime is not installed. A container
	 * that is not provably this resource's counts as absent too, so that nothing is done to it.
	 */
	int (*query)(const struct container *ct, struct container_info *ret_info,
		     struct ferry_error *err);

	/*
	 * Check that this node has what the container needs (else OCF_ERR_INSTALLED). Add the
	 * image's ID or config.json to FINGERPRINT, because a restore would ignore changes to them.
	 */
	int (*prepare)(const struct container *ct, GChecksum *fingerprint, struct ferry_error *err);

	/* -ENOPKG or -ENOSPC if this node cannot restore the extracted dump. */
	int (*prepare_restore)(const struct container *ct, struct ferry_error *err);

	/*
	 * Call these after prepare() and destroy(). create() runs none of the container's programs;
	 * start() then does. restore() leaves the network guarded (network.h).
	 */
	int (*create)(const struct container *ct, struct ferry_error *err);
	int (*start)(const struct container *ct, struct ferry_error *err);
	int (*restore)(const struct container *ct, struct ferry_error *err);

	/* Write regular files to CT->pre_dump_dir or CT->dump_dir, which are empty. */
	int (*pre_dump)(const struct container *ct, struct ferry_error *err);
	int (*dump)(const struct container *ct, struct ferry_error *err);

	/*
	 * Optional. has_images() tells whether a failed dump() has left complete images in the
	 * runtime's own storage, and undo_dump() restores the container from them.
	 */
	bool (*has_images)(const struct container *ct);
	int (*undo_dump)(const struct container *ct, struct ferry_error *err);

	/* Optional. Delete the runtime's own copy of a dump that it has restored. */
	void (*remove_images)(const struct container *ct);

	/*
	 * Optional. After a restore, delete the copies of its volumes that destroy() has set aside.
	 */
	void (*release_volumes)(const struct container *ct);

	/* Send the stop signal, and wait for the exit until DEADLINE. */
	int (*shutdown)(const struct container *ct, struct ferry_deadline deadline,
			struct ferry_error *err);

	/*
	 * Also removes what an interrupted create() or restore() has left. Can be repeated. On a
	 * full disk, a stop leaves podman's exited container to the next start.
	 */
	int (*destroy)(const struct container *ct, struct ferry_error *err);

	int (*unpause)(const struct container *ct, struct ferry_error *err);

	/*
	 * Run ARGV in the container. -EIO, with its output, unless it exits with 0. -ENOSPC if
	 * podman cannot run it, because its disk is full.
	 */
	int (*exec)(const struct container *ct, const char *const argv[], struct ferry_error *err);

	/*
	 * Like exec(), for the container's own health check. CT->info must say that there is one.
	 */
	int (*healthcheck)(const struct container *ct, struct ferry_error *err);
};

extern const struct container_driver podman_driver, oci_driver;

/* Keep podman from starting an adopted container by itself. That needs podman 5.1. */
int podman_disable_restart(struct container *ct, struct ferry_error *err);

static inline bool path_list_fits(const char list[PATH_MAX], const char *path)
{
	return !strchr(path, '\n') && strlen(list) + strlen(path) + 1 < PATH_MAX;
}

/* Append PATH as a line to LIST. The caller has checked path_list_fits(). */
static inline void path_list_add(char list[PATH_MAX], const char *path)
{
	if (list[0])
		g_strlcat(list, "\n", PATH_MAX);
	g_strlcat(list, path, PATH_MAX);
}

/*
 * Add a writable mount to INFO's lists, or mark them as incomplete if it does not fit. A SOURCE
 * that is not a path, such as "devpts", is ignored.
 */
static inline void info_add_writable(struct container_info *info, const char *source,
				     const char *target)
{
	if (source[0] != '/' || !target[0])
		return;
	if (!path_list_fits(info->writable_paths, source) ||
	    !path_list_fits(info->writable_targets, target)) {
		info->has_unlisted_volumes = true;
		return;
	}
	path_list_add(info->writable_paths, source);
	path_list_add(info->writable_targets, target);
}

/* An argument vector that ends with NULL and owns its strings. */
GPtrArray *command_new(const char *program);

/* Append the words up to the first NULL. */
void command_add_all(GPtrArray *command, const char *const words[]);
#define command_add(command, ...) command_add_all(command, (const char *const[]){ __VA_ARGS__ })

#define command_argv(command) ((const char *const *)(command)->pdata)

/* Split TEXT (may be NULL) at unquoted blanks; nothing is expanded. NULL if a quote is open. */
char **command_split(const char *text);

/* The values of the option NAME or ALIAS in TEXT, as in "NAME VALUE" or "NAME=VALUE". */
char **command_option_values(const char *text, const char *name, const char *alias);

/* Run COMMAND. Unless it exits with 0, fail with -EIO and the last line that it has printed. */
int command_run(const GPtrArray *command, const char *const env[], struct ferry_deadline deadline,
		struct ferry_error *err);

/* Kill and delete the container ID of RUNTIME (runc or crun), and remove any leftover state. */
int oci_delete(const char *runtime, const char *id, struct ferry_deadline deadline,
	       struct ferry_error *err);

/* The label of Ferry's containers. Its value is the name, or "true" from earlier releases. */
#define PODMAN_LABEL "ferry.container"

/*
 * Parse the output of podman-container-inspect(1). A container with another name than OPTS->name
 * counts as absent. Fails with -EINVAL.
 */
int podman_parse_inspect(const char *json, size_t len, const struct container_opts *opts,
			 struct container_info *ret_info, struct ferry_error *err);

/* Have podman check the options and networks in run_opts (else OCF_ERR_INSTALLED). */
int podman_check_options(const struct container *ct, struct ferry_error *err);

/* -EBUSY if another container uses an anonymous volume, so that no restore could replace it. */
int podman_check_volumes(const struct container *ct, struct ferry_error *err);

/* The program that podman runs containers with. The caller frees *RET_NAME. */
int podman_get_runtime(const struct container *ct, char **ret_name, struct ferry_error *err);
