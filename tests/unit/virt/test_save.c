/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A guest's memory to and from libvirt through FIFOs, with libvirts that read an image once and
 * twice; they are played here. */
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/virt/save.h"
#include "lib/virt/virt_priv.h"

#define HEADER \
	(92 + 70000) /* with the XML and its padding: more than a FIFO holds as it is made \
		      */
#define SAVED 200000
#define CHUNK 50000

static struct libvirt {
	int opens; /* how often it opens an image to restore */
	bool refuses; /* what the image's XML says */
	bool told_format; /* it can be told the format of an image to save */
	size_t got; /* of the image, in the last open */
	int saves;
} libvirt;
static virError last;

static unsigned char at(size_t i)
{
	return (unsigned char)(i * 31 + (i >> 12));
}

/* How much of the image there is, up to MAX; all of it is to be as it was written. */
static size_t read_image(const char *path, size_t max)
{
	static unsigned char buf[8192];
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	size_t got = 0;
	ssize_t n;

	while (got < max &&
	       (n = read(fd, buf, max - got < sizeof buf ? max - got : sizeof buf)) > 0) {
		for (ssize_t i = 0; i < n; i++)
			if (buf[i] != at(got + (size_t)i))
				abort(); /* no place for assertions: this is another thread */
		got += (size_t)n;
	}
	close(fd);
	return got;
}

static int restore(virConnectPtr conn, const char *path, const char *xml, unsigned int flags)
{
	(void)conn;
	(void)xml;
	(void)flags;
	last = (virError){ .code = VIR_ERR_OPERATION_FAILED, .message = (char *)"no such image" };
	for (int i = 1; i < libvirt.opens; i++)
		if (read_image(path, HEADER) < HEADER || libvirt.refuses)
			return -1;
	libvirt.got = read_image(path, SIZE_MAX);
	return libvirt.got > HEADER ? 0 : -1;
}

static int save(virDomainPtr d, const char *path, const char *xml, unsigned int flags)
{
	static const char part[SAVED] = "LibvirtQemudPart", whole[92] = "LibvirtQemudSave";
	int fd = open(path, O_WRONLY | O_CLOEXEC);
	bool good = write(fd, part, sizeof part) == sizeof part;

	(void)d;
	(void)xml;
	(void)flags;
	close(fd);
	fd = open(path, O_WRONLY | O_CLOEXEC);
	good = good && write(fd, whole, sizeof whole) == sizeof whole;
	close(fd);
	libvirt.saves++;
	return good ? 0 : -1;
}

static int save_params(virDomainPtr d, virTypedParameterPtr params, int n, unsigned int flags)
{
	last = (virError){
		.code = VIR_ERR_ARGUMENT_UNSUPPORTED
	}; /* as libvirt 9.0 says it of a parameter that it does not know */
	if (!libvirt.told_format || n != 2 || strcmp(params[0].field, "file") != 0 ||
	    strcmp(params[1].field, "image_format") != 0 || strcmp(params[1].value.s, "raw") != 0)
		return -1;
	return save(d, params[0].value.s, NULL, flags);
}

static virErrorPtr get_last_error(void)
{
	return &last;
}

static struct virt_api api;
static struct virt_conn conn = { &api, NULL };
static struct virt_dom dom = { &api, NULL };

/* Write an image of SIZE, or its beginning. */
static int give(size_t size, bool whole)
{
	static unsigned char buf[CHUNK];
	struct virt_restore *r = NULL;
	int written = 0;

	libvirt.got = 0;
	assert_int_equal(virt_restore_begin(&conn, deadline_in(20000), &r, NULL), 0);
	for (size_t done = 0; done < size && written == 0; done += CHUNK) {
		size_t len = size - done < CHUNK ? size - done : CHUNK;

		for (size_t i = 0; i < len; i++)
			buf[i] = at(done + i);
		written = virt_restore_write(r, buf, len);
	}
	return virt_restore_end(r, whole && written == 0, NULL);
}

static void test_restore(void **state)
{
	static const size_t sizes[] = { HEADER + 1, HEADER + 30000, 1024 * 1024, 1024 * 1024 + 1,
					9000000 };

	(void)state;
	for (int opens = 1; opens <= 3; opens++) {
		libvirt = (struct libvirt){ .opens = opens };
		for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
			assert_int_equal(give(sizes[i], true), 0);
			assert_int_equal(libvirt.got, sizes[i]);
		}
	}
}

static void test_restore_given_up(void **state)
{
	(void)state;
	for (int opens = 1; opens <= 2; opens++) {
		libvirt = (struct libvirt){ .opens = opens };
		assert_true(give(0, false) < 0);
		assert_true(give(HEADER / 2, false) < 0);
		assert_true(give(HEADER + 1, false) < 0);
		assert_true(give(9000000, false) < 0);
	}
}

static void test_restore_refused(void **state)
{
	(void)state;
	libvirt = (struct libvirt){ .opens = 2, .refuses = true };
	assert_true(give(HEADER + 1, true) < 0);
	assert_true(give(9000000, true) < 0);
}

static void test_save(void **state)
{
	(void)state;
	for (int told = 0; told <= 1; told++) {
		struct virt_save *s = NULL;
		static char image[SAVED + 1];
		size_t got = 0;
		ssize_t n;

		libvirt = (struct libvirt){ .told_format = told };
		assert_int_equal(virt_save_begin(&dom, deadline_in(20000), &s, NULL), 0);
		while ((n = virt_save_read(s, image + got, sizeof image - got, NULL)) > 0)
			got += (size_t)n;
		assert_int_equal(n, 0);
		assert_int_equal(virt_save_end(s, true, NULL), 0);
		assert_int_equal(got, SAVED);
		assert_memory_equal(image, "LibvirtQemudSave", 16);
		assert_int_equal(libvirt.saves, 1);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_restore),
		cmocka_unit_test(test_restore_given_up),
		cmocka_unit_test(test_restore_refused),
		cmocka_unit_test(test_save),
	};
	const struct virt_api *real;

	if (geteuid() != 0) {
		puts("1..0 # SKIP the FIFOs are root's");
		return 0;
	}
	signal(SIGPIPE, SIG_IGN);
	if (virt_api_get(&real, NULL) < 0)
		return 1;
	api = *real;
	api.virGetLastError = get_last_error;
	api.virDomainRestoreFlags = restore;
	api.virDomainSaveFlags = save;
	api.virDomainSaveParams = save_params;
	return cmocka_run_group_tests_name("virt_memory", tests, NULL, NULL);
}
