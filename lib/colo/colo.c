/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The files of a COLO guest. */
#include "lib/colo/colo.h"

#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <signal.h>
#include <string.h>

#include "lib/util/io.h"
#include "lib/util/statefile.h"

#define STALE_MS 90000 /* above any stall_timeout, and half the time of a promote */
#define STARTING_STALE_MS 300000 /* longer than a start of QEMU */
#define RENEW_INTERVAL_MS 1000
#define RECORD_SIZE 512
#define RESERVED_SIZE 8192

#define RUN_DIR STATEFILE_RUN "/colo"

static const struct statefile disk_file = { STATEFILE_LIB "/colo", ".json", domain_name_valid };
static const struct statefile goal_file = { RUN_DIR, ".goal", domain_name_valid };
static const struct statefile status_file = { RUN_DIR, ".status", domain_name_valid };
static const struct statefile probe_file = { RUN_DIR, ".probe", domain_name_valid };
static const struct statefile uuid_file = { RUN_DIR, ".uuid", domain_name_valid };
static const struct statefile lock_file = { STATEFILE_LOCK, ".colo", domain_name_valid };

int colo_disk_read(const char *domain, enum colo_disk *ret_disk, struct ferry_error *err)
{
	json_auto struct json_object *obj = NULL;
	int r = statefile_read_json(&disk_file, domain, &obj, err);

	*ret_disk = COLO_DISK_UNKNOWN;
	if (r < 0)
		return r == -ENOENT ? 0 : r;
	r = colo_disk_parse(obj, ret_disk, err);
	return statefile_error(&disk_file, domain, r, err);
}

bool colo_disk_has_other_peer(const char *domain, const char *peer)
{
	json_auto struct json_object *obj = NULL;
	const int r = statefile_read_json(&disk_file, domain, &obj, NULL);
	const char *recorded;

	if (r < 0)
		return r != -ENOENT;
	recorded = json_get_string(obj, "peer");
	return recorded[0] && g_ascii_strcasecmp(recorded, peer) != 0;
}

/*
 * Overwrite the existing record in place with TEXT; false if that fails. The shorter record of an
 * earlier release is padded with blanks first, so that it is valid at all times.
 */
static bool overwrite_record(const char *domain, const char *text)
{
	g_autofree char *path = statefile_path(&disk_file, domain, NULL);
	g_autofree char *blanks = g_strnfill(RECORD_SIZE, ' ');
	ferry_autoclose int fd = path ? open(path, O_WRONLY | O_DSYNC | O_CLOEXEC) : -1;
	const off_t size = fd < 0 ? -1 : lseek(fd, 0, SEEK_END);

	return size > 0 && size <= RECORD_SIZE && strlen(text) == RECORD_SIZE &&
	       io_pwrite_all(fd, blanks, (size_t)(RECORD_SIZE - size), size) == 0 &&
	       io_pwrite_all(fd, text, RECORD_SIZE, 0) == 0;
}

/* A failover must work on a full disk, so the record is overwritten in place, in one sector. */
int colo_disk_write(const char *domain, enum colo_disk disk, const char *peer,
		    struct ferry_error *err)
{
	json_auto struct json_object *obj = JSON_STRINGS({ "disk", colo_disk_name(disk) });
	g_autofree char *text = NULL;

	if (peer)
		json_add_string(obj, "peer", peer);
	text = g_strdup_printf("%-*s\n", RECORD_SIZE - 1,
			       json_object_to_json_string_ext(obj, JSON_C_TO_STRING_PLAIN));
	if (overwrite_record(domain, text))
		return 0;
	return statefile_write(&disk_file, domain, text, err);
}

/*
 * Write OBJ to a state file, even if /run is full. The file is padded to a fixed size, so if it
 * cannot be replaced, it can be overwritten in place, under a lock that keeps readers out.
 */
static int write_reserved(const struct statefile *file, const char *domain, struct json_object *obj,
			  struct ferry_error *err)
{
	g_autofree char *path = statefile_path(file, domain, NULL);
	g_autofree char *json = json_write_line(json_object_get(obj));
	g_autofree char *text = g_strdup_printf("%-*s\n", RESERVED_SIZE - 1, g_strchomp(json));
	ferry_autoclose int fd = -1;

	if (statefile_write(file, domain, text, NULL) == 0)
		return 0;
	fd = path ? open(path, O_WRONLY | O_CLOEXEC) : -1;
	if (fd >= 0 && lseek(fd, 0, SEEK_END) == (off_t)strlen(text) && flock(fd, LOCK_EX) == 0 &&
	    io_pwrite_all(fd, text, strlen(text), 0) == 0)
		return 0;
	return statefile_write(file, domain, text, err);
}

static int read_reserved(const struct statefile *file, const char *domain,
			 struct json_object **ret_obj, struct ferry_error *err)
{
	g_autofree char *path = statefile_path(file, domain, NULL);
	ferry_autoclose int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;

	if (fd >= 0)
		flock(fd, LOCK_SH);
	return statefile_read_json(file, domain, ret_obj, err);
}

int colo_goal_read(const char *domain, enum colo_goal *ret_goal, uint64_t *ret_serial,
		   struct ferry_error *err)
{
	json_auto struct json_object *obj = NULL;
	int r = read_reserved(&goal_file, domain, &obj, err);

	if (r < 0)
		return r;
	r = colo_goal_parse(obj, ret_goal, err);
	if (r < 0)
		return r;
	return json_read_u64(obj, "serial", INT64_MAX, ret_serial, err);
}

int colo_goal_write(const char *domain, enum colo_goal goal, uint64_t *ret_serial,
		    struct ferry_error *err)
{
	json_auto struct json_object *obj = JSON_STRINGS({ "goal", colo_goal_name(goal) });
	const uint64_t serial = (uint64_t)g_get_monotonic_time();
	int r;

	if (ret_serial)
		*ret_serial = serial;
	json_add_u64(obj, "serial", serial);
	r = write_reserved(&goal_file, domain, obj, err);
	if (r == 0)
		colo_supervisor_wake(domain);
	return r;
}

int colo_status_read(const char *domain, struct colo_status *ret_status, struct ferry_error *err)
{
	json_auto struct json_object *obj = NULL;
	int r = read_reserved(&status_file, domain, &obj, err);

	*ret_status = (struct colo_status){ 0 };
	if (r < 0)
		return r == -ENOENT ? 0 : r;
	r = colo_status_parse(obj, ret_status, err);
	return statefile_error(&status_file, domain, r, err);
}

static int write_status(const char *domain, struct json_object *obj, struct ferry_error *err)
{
	/* monotonic: the wall clock may jump */
	json_add_int(obj, "written", now_ms());
	return write_reserved(&status_file, domain, obj, err);
}

int colo_status_write(const char *domain, const struct colo_status *status, struct ferry_error *err)
{
	json_auto struct json_object *obj = colo_status_format(status);

	return write_status(domain, obj, err);
}

void colo_status_renew(const char *domain)
{
	static int64_t due_ms; /* a supervisor has only one domain */
	json_auto struct json_object *obj = NULL;

	if (now_ms() < due_ms)
		return;
	due_ms = now_ms() + RENEW_INTERVAL_MS;
	if (read_reserved(&status_file, domain, &obj, NULL) == 0)
		write_status(domain, obj, NULL);
}

bool colo_status_is_stale(const char *domain)
{
	json_auto struct json_object *obj = NULL;
	struct colo_status status = { 0 };
	int64_t written;
	bool starting;

	if (read_reserved(&status_file, domain, &obj, NULL) < 0 ||
	    json_read_i64(obj, "written", &written, NULL) < 0)
		return false;
	starting = colo_status_parse(obj, &status, NULL) == 0 &&
		   status.self.member.phase == COLO_STARTING;
	return now_ms() - written > (starting ? STARTING_STALE_MS : STALE_MS);
}

int colo_probe_write(const char *domain, struct ferry_error *err)
{
	g_autofree char *text = g_strdup_printf("%" G_GINT64_FORMAT, g_get_monotonic_time());

	return statefile_write(&probe_file, domain, text, err);
}

int colo_probe_remove(const char *domain, struct ferry_error *err)
{
	return statefile_remove(&probe_file, domain, err);
}

uint64_t colo_probe_read(const char *domain)
{
	g_autofree char *text = NULL;

	statefile_read(&probe_file, domain, &text, NULL, NULL);
	return text ? g_ascii_strtoull(text, NULL, 10) : 0;
}

int colo_uuid_write(const char *domain, const char *uuid, struct ferry_error *err)
{
	return statefile_write(&uuid_file, domain, uuid, err);
}

char *colo_uuid_read(const char *domain)
{
	char *uuid = NULL;

	statefile_read(&uuid_file, domain, &uuid, NULL, NULL);
	return uuid;
}

int colo_remove_files(const char *domain, struct ferry_error *err)
{
	statefile_remove(&uuid_file, domain, NULL);
	colo_probe_remove(domain, NULL);
	statefile_remove(&status_file, domain, NULL);
	return statefile_remove(&goal_file, domain, err);
}

/* A POSIX lock, unlike statefile_lock(), names its holder and is not inherited by children. */
int colo_supervisor_lock(const char *domain, struct ferry_error *err)
{
	const int fd = statefile_lock_as_holder(&lock_file, domain, err);

	if (fd == -EBUSY)
		return error_fail(err, EWOULDBLOCK, "%s has a supervisor already", domain);
	return fd;
}

pid_t colo_supervisor_pid(const char *domain)
{
	return statefile_find_holder(&lock_file, domain);
}

void colo_supervisor_wake(const char *domain)
{
	const pid_t pid = colo_supervisor_pid(domain);

	if (pid > 0)
		kill(pid, SIGUSR1);
}
