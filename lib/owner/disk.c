/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/owner/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "lib/owner/content.h"
#include "lib/util/bounded.h"
#include "lib/util/bytes.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"

/* Behind the slots: the last MiB was found free, or the administrator has given it to Ferry. */
static const char reserved_mark[] = "Ferry: the last MiB of this volume is reserved\n";

struct request {
	int minor;
	const char *below; /* read here instead: the disk under a DRBD device ... */
	uint64_t bytes; /* ... of this size */
	int (*change)(void *arg, struct owner_record *s,
		      struct ferry_error *e); /* NULL: only read */
	void *arg;
	bool clear; /* write zeros over both slots, whatever is there */
	uint64_t data_size; /* see owner_disk_clear() */
	bool check, reserve; /* owner_disk_check_space() */
	uint64_t from; /* owner_disk_relocate(): the stamp's old place */
};

struct reply {
	enum owner_state state;
	struct owner_record owner;
	char why[160];
};

static int open_area(const struct request *q, int *ret_fd, off_t *ret_off, struct ferry_error *err)
{
	bool write = q->change || q->clear || q->reserve || q->from;
	char device[32];
	const char *path = q->below ? q->below : device;
	ferry_autoclose int fd = -1;
	off_t size;

	snprintf(device, sizeof device, "/dev/drbd%d", q->minor);
	fd = open(path, (write ? O_RDWR | O_DSYNC : O_RDONLY) | O_DIRECT | O_CLOEXEC);
	if (fd < 0)
		return error_set(err, OCF_ERR_GENERIC, errno,
				 "the stamp on %s cannot be %s: %s; only a Primary can be opened",
				 path, write ? "written" : "read", strerror(errno));
	size = q->below ? (off_t)q->bytes : lseek(fd, 0, SEEK_END);
	if (size < 2 * OWNER_AREA)
		return error_set(err, OCF_ERR_INSTALLED, ENOSPC,
				 "%s has %lld bytes: too small for a guest's disk and its stamp",
				 path, (long long)size);
	*ret_fd = take_fd(&fd);
	*ret_off = size / 512 * 512 - OWNER_AREA;
	return 0;
}

static int read_area(int fd, off_t off, void *buf, struct reply *rep, struct ferry_error *err)
{
	int r = io_pread_all(fd, buf, OWNER_READ, off);

	if (r < 0)
		return error_set(err, OCF_ERR_GENERIC, -r, "the stamp cannot be read: %s",
				 strerror(-r));
	rep->state = owner_decode(buf, &rep->owner, rep->why, sizeof rep->why);
	return 0;
}

static int clear_area(int fd, off_t off, void *buf, struct ferry_error *err)
{
	int r;

	memset(buf, 0, OWNER_READ);
	r = io_pwrite_all(fd, buf, OWNER_READ, off);
	return r < 0 ? error_set(err, OCF_ERR_GENERIC, -r, "the stamp cannot be cleared: %s",
				 strerror(-r))
		     : 0;
}

static int write_slot(int fd, off_t off, const struct owner_record *owner, void *buf,
		      struct reply *rep, struct ferry_error *err)
{
	size_t slot_off;
	int r = owner_encode(owner, buf, &slot_off, err);

	if (r < 0)
		return r;
	r = io_pwrite_all(fd, buf, OWNER_SLOT, off + (off_t)slot_off);
	if (r == 0 && fsync(fd) < 0)
		r = -errno;
	if (r < 0)
		return error_set(err, OCF_ERR_GENERIC, -r, "the stamp cannot be written: %s",
				 strerror(-r));
	r = read_area(fd, off, buf, rep, err);
	if (r == 0 && (rep->state != OWNER_VALID || rep->owner.seq != owner->seq ||
		       strcmp(rep->owner.nonce, owner->nonce) != 0))
		r = error_set(err, OCF_ERR_GENERIC, EIO,
			      "the stamp does not read back as it was written");
	return r;
}

static bool is_reserved(int fd, off_t off, void *buf)
{
	return io_pread_all(fd, buf, OWNER_SLOT, off + OWNER_READ) == 0 &&
	       memcmp(buf, reserved_mark, sizeof reserved_mark) == 0;
}

static int write_reserved(int fd, off_t off, void *buf, struct ferry_error *err)
{
	int r;

	memset(buf, 0, OWNER_SLOT);
	memcpy(buf, reserved_mark, sizeof reserved_mark);
	r = io_pwrite_all(fd, buf, OWNER_SLOT, off + OWNER_READ);
	if (r < 0)
		return error_set(err, OCF_ERR_GENERIC, -r, "cannot write the stamp: %s",
				 strerror(-r));
	return 0;
}

static int reserve_area(int fd, off_t off, void *buf, struct ferry_error *err)
{
	int r = clear_area(fd, off, buf, err);

	return r < 0 ? r : write_reserved(fd, off, buf, err);
}

static int reserve_if_empty(int fd, off_t off, void *buf, struct ferry_error *err)
{
	if (io_pread_all(fd, buf, OWNER_SLOT, off + OWNER_READ) < 0 ||
	    !bytes_are_zero(buf, OWNER_SLOT))
		return 0;
	return write_reserved(fd, off, buf, err);
}

/* Does the disk's content end by OFF? RESERVED: content of unknown size was made for that limit. */
static int check_room(const struct request *q, off_t off, bool reserved, struct ferry_error *err)
{
	struct content c;
	char device[32];
	int r;

	snprintf(device, sizeof device, "/dev/drbd%d", q->minor);
	r = content_probe(device, &c, err);
	if (r < 0)
		return r;
	if (q->data_size > c.end)
		c = (struct content){ .end = q->data_size, .type = "its data" };
	if (c.end > (uint64_t)off)
		return error_set(err, OCF_ERR_GENERIC, ENOSPC,
				 "%s: %s reaches into the last MiB, which "
				 "Ferry needs: grow the volume by %" PRIu64 " bytes; see man "
				 "ferry-drbd, A DISK WITH DATA",
				 device, c.type, c.end - (uint64_t)off);
	if (c.unsized[0] && !reserved && q->data_size == 0)
		return error_set(err, OCF_ERR_GENERIC, ENOSPC,
				 "%s: %s may reach into the last MiB, which "
				 "Ferry needs: use owner-init --data-size; see man ferry-drbd, A "
				 "DISK "
				 "WITH DATA",
				 device, c.unsized);
	return 0;
}

static int in_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct request *q = arg;
	struct reply *rep = reply;
	ferry_autoclose int fd = -1;
	ferry_autofree void *buf = NULL;
	struct owner_record owner;
	off_t off = 0;
	int r = open_area(q, &fd, &off, err);

	if (r < 0)
		return r;
	if (posix_memalign(&buf, OWNER_SLOT, OWNER_READ) != 0)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory to read a stamp");
	r = read_area(fd, off, buf, rep, err);
	if (r == 0 && (q->clear || ((q->check || q->change) && rep->state != OWNER_VALID)))
		r = check_room(q, off, rep->state == OWNER_VALID || is_reserved(fd, off, buf), err);
	if (r == 0 && q->clear)
		r = reserve_area(fd, off, buf, err);
	if (r == 0 && q->reserve && rep->state == OWNER_ABSENT)
		r = reserve_if_empty(fd, off, buf, err);
	if (r < 0 || !q->change)
		return r;
	if (rep->state == OWNER_FOREIGN)
		return error_set(err, OCF_ERR_GENERIC, EBADMSG,
				 "what stands where the stamp goes is no stamp (%s): it is not "
				 "written over",
				 rep->why);
	owner = rep->owner;
	r = q->change(q->arg, &owner, err);
	if (r <= 0)
		return r;
	owner.seq = rep->owner.seq + 1;
	r = write_slot(fd, off, &owner, buf, rep, err);
	return r < 0 ? r : 1;
}

static int read_bounded(struct request *q, struct ferry_deadline deadline,
			enum owner_state *ret_state, struct owner_record *ret_owner, char *why,
			size_t why_size, struct ferry_error *err)
{
	struct reply rep;
	int r;

	memset(&rep, 0, sizeof rep);
	r = bounded("reading the stamp", in_child, q, &rep, sizeof rep, deadline, err);
	if (r < 0)
		return r;
	*ret_state = rep.state;
	*ret_owner = rep.owner;
	if (why)
		snprintf(why, why_size, "%s", rep.why);
	return 0;
}

int owner_disk_read(int minor, struct ferry_deadline deadline, enum owner_state *ret_state,
		    struct owner_record *ret_owner, char *why, size_t why_size,
		    struct ferry_error *err)
{
	struct request q = { .minor = minor };

	return read_bounded(&q, deadline, ret_state, ret_owner, why, why_size, err);
}

int owner_disk_peek(const char *disk, uint64_t bytes, struct ferry_deadline deadline,
		    enum owner_state *ret_state, struct owner_record *ret_owner,
		    struct ferry_error *err)
{
	struct request q = { .below = disk, .bytes = bytes };

	return read_bounded(&q, deadline, ret_state, ret_owner, NULL, 0, err);
}

int owner_disk_update(int minor,
		      int (*change)(void *arg, struct owner_record *owner, struct ferry_error *err),
		      void *arg, struct ferry_deadline deadline, struct owner_record *ret_owner,
		      struct ferry_error *err)
{
	struct request q = { .minor = minor, .change = change, .arg = arg };
	struct reply rep;
	int r;

	memset(&rep, 0, sizeof rep);
	r = bounded("writing the stamp", in_child, &q, &rep, sizeof rep, deadline, err);
	if (r >= 0 && ret_owner)
		*ret_owner = rep.owner;
	return r;
}

static int replace(void *arg, struct owner_record *owner, struct ferry_error *err)
{
	(void)err;
	*owner = *(const struct owner_record *)arg;
	return 1;
}

int owner_disk_write(int minor, struct owner_record *owner, struct ferry_deadline deadline,
		     struct ferry_error *err)
{
	int r = owner_disk_update(minor, replace, owner, deadline, owner, err);

	return r < 0 ? r : 0;
}

int owner_disk_check_space(int minor, bool reserve, struct ferry_deadline deadline,
			   struct ferry_error *err)
{
	struct request q = { .minor = minor, .check = true, .reserve = reserve };
	enum owner_state state;
	struct owner_record owner;

	return read_bounded(&q, deadline, &state, &owner, NULL, 0, err);
}

int owner_disk_clear(int minor, uint64_t data_size, struct ferry_deadline deadline,
		     struct ferry_error *err)
{
	struct request q = { .minor = minor, .clear = true, .data_size = data_size };
	struct reply rep;

	memset(&rep, 0, sizeof rep);
	return bounded("clearing the stamp", in_child, &q, &rep, sizeof rep, deadline, err);
}

/* Whether the stamp at the new place is the old one, already moved by a process that was then
 * killed. It is if it is of the same run and no older; else it may be an old stamp of whatever had
 * that part of the disk before. */
static bool came_along(const struct reply *here, const struct reply *old)
{
	return here->state == OWNER_VALID &&
	       (old->state != OWNER_VALID || (strcmp(here->owner.nonce, old->owner.nonce) == 0 &&
					      here->owner.seq >= old->owner.seq));
}

static int follow(void *arg, void *reply, struct ferry_error *err)
{
	const struct request *q = arg;
	const off_t from = (off_t)q->from;
	ferry_autoclose int fd = -1;
	ferry_autofree void *buf = NULL;
	struct reply old, here;
	off_t off = 0;
	int r = open_area(q, &fd, &off, err);

	(void)reply;
	if (r == 0 && posix_memalign(&buf, OWNER_SLOT, OWNER_READ) != 0)
		r = error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory to read a stamp");
	if (r == 0)
		r = read_area(fd, from, buf, &old, err);
	if (r == 0)
		r = read_area(fd, off, buf, &here, err);
	if (r == 0 && !came_along(&here, &old))
		r = check_room(q, off,
			       old.state == OWNER_VALID || is_reserved(fd, from, buf) ||
				       is_reserved(fd, off, buf),
			       err);
	if (r < 0 || old.state == OWNER_FOREIGN)
		return r;
	if (!came_along(&here, &old)) {
		r = reserve_area(fd, off, buf, err);
		old.owner.seq++;
		if (r == 0 && old.state == OWNER_VALID)
			r = write_slot(fd, off, &old.owner, buf, &here, err);
	}
	return r == 0 && old.state == OWNER_VALID ? clear_area(fd, from, buf, err) : r;
}

int owner_disk_relocate(int minor, uint64_t from, struct ferry_deadline deadline,
			struct ferry_error *err)
{
	struct request q = { .minor = minor, .from = from };

	return bounded("bringing the stamp along", follow, &q, NULL, 0, deadline, err);
}

int nonce_generate(char ret_nonce[NONCE_SIZE], struct ferry_error *err)
{
	unsigned char raw[NONCE_LEN / 2];

	if (getrandom(raw, sizeof raw, 0) != (ssize_t)sizeof raw)
		return error_set(err, OCF_ERR_GENERIC, EIO, "no random numbers: %s",
				 strerror(errno));
	for (size_t i = 0; i < sizeof raw; i++)
		snprintf(ret_nonce + 2 * i, 3, "%02x", raw[i]);
	return 0;
}
