/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * State files and locks, by which the helpers on one node share state.
 *
 * A module declares each kind of file once, and selects a file by a key such as a domain name:
 *
 *	static const struct statefile snapshot = { STATEFILE_RUN "/drbd", ".conf", name_valid };
 *
 *	r = statefile_write(&snapshot, "r0", text, err);
 *
 * Files (mode 0600) are replaced atomically and durably; directories (0700) are created on demand.
 * Give each fact a file of its own. Then an update needs no lock that a hung helper could hold,
 * and a fact can be deleted even if the file system is full.
 *
 * Functions return 0 or -errno unless noted. A key that is NULL or invalid gives -EINVAL with
 * OCF_ERR_INSTALLED; other errors are OCF_ERR_GENERIC and name the path.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/file.h>
#include <sys/types.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/util/ids.h"

#define STATEFILE_RUN "/run/ferry" /* lost at reboot */
#define STATEFILE_LIB "/var/lib/ferry" /* survives a crash */
#define STATEFILE_LOCK STATEFILE_RUN "/lock"

/* The files DIR/KEYSUFFIX. */
struct statefile {
	const char *dir;
	const char *suffix; /* may be "" */
	bool (*key_valid)(const char *key); /* NULL accepts any file name */
};

struct json_object;

/* Returns the path, which the caller frees, or NULL if KEY is invalid. */
char *statefile_path(const struct statefile *file, const char *key, struct ferry_error *err);

/*
 * Read the file into a NUL-terminated buffer, which the caller frees. RET_LEN may be NULL.
 * A missing file gives -ENOENT and leaves ERR untouched.
 */
int statefile_read(const struct statefile *file, const char *key, char **ret_text, size_t *ret_len,
		   struct ferry_error *err);

/* Like statefile_read(), for one JSON object (else -EINVAL), which the caller releases. */
int statefile_read_json(const struct statefile *file, const char *key, struct json_object **ret_obj,
			struct ferry_error *err);

/* Like error_wrap() with the file's path, for errors in its content. */
int statefile_error(const struct statefile *file, const char *key, int result,
		    struct ferry_error *err);

/* Create or replace the file. A NULL TEXT or OBJ, from a failed allocation, gives -ENOMEM. */
int statefile_write(const struct statefile *file, const char *key, const char *text,
		    struct ferry_error *err);
int statefile_write_len(const struct statefile *file, const char *key, const char *text, size_t len,
			struct ferry_error *err);
int statefile_write_json(const struct statefile *file, const char *key, struct json_object *obj,
			 struct ferry_error *err);

/* Delete the file, if it exists. Never delete a lock file. */
int statefile_remove(const struct statefile *file, const char *key, struct ferry_error *err);

bool statefile_exists(const struct statefile *file, const char *key);

/* The valid keys of the existing files, which the caller frees with g_strfreev(). */
char **statefile_list(const struct statefile *file);

/* Whether the file's mtime is less than SECONDS from now, either way: the clock may be set back. */
bool statefile_is_recent(const struct statefile *file, const char *key, int64_t seconds);

/* Make statefile_is_recent() false until the file is written again or renewed. */
void statefile_expire(const struct statefile *file, const char *key);

/* Set the file's mtime to now, if it exists. Unlike a write, this undoes nobody's change. */
void statefile_renew(const struct statefile *file, const char *key);

/*
 * Take a flock(2) lock; MODE is LOCK_EX or LOCK_SH. Returns a descriptor that holds the lock until
 * it is closed. If the lock is still busy at DEADLINE, returns -EWOULDBLOCK and leaves ERR
 * untouched. An expired deadline still gets one attempt.
 */
int statefile_lock(const struct statefile *file, const char *key, int mode,
		   struct ferry_deadline deadline, struct ferry_error *err);

/* Whether statefile_lock() with MODE would have to wait. Briefly takes the lock if not. */
bool statefile_is_locked(const struct statefile *file, const char *key, int mode);

/* Take a POSIX lock, which names its holder. Returns its descriptor, -EBUSY or another -errno. */
int statefile_lock_as_holder(const struct statefile *file, const char *key,
			     struct ferry_error *err);

/*
 * Returns the process that holds the lock of statefile_lock_as_holder(), or 0. The holder itself
 * must not call this: closing any descriptor of the file releases a POSIX lock.
 */
pid_t statefile_find_holder(const struct statefile *file, const char *key);
