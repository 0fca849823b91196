/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Save and restore through FIFOs, against a fake libvirt that opens the image one or more times. */
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/vm/virt/save.h"
#include "lib/vm/virt/virt_priv.h"

/* Including the XML and its padding; larger than the default pipe buffer. */
#define HEADER (92 + 70000)
#define IMAGE_SIZE 200000
#define CHUNK 50000

static struct fake {
	int opens; /* how often it opens an image to restore */
	bool refuses; /* rejects the image's XML */
	bool has_format; /* supports the image_format parameter */
	size_t received; /* bytes read after the last open */
	int saves;
	atomic_bool at_last_write; /* of a save; if that succeeds, libvirt destroys the domain */
	bool blocked; /* in that write */
} fake;
static virError last_error;

static unsigned char pattern_byte(size_t i)
{
	return (unsigned char)(i * 31 + (i >> 12));
}

/* Read and verify up to MAX bytes of the image. Returns their number. */
static size_t read_image(const char *path, size_t max)
{
	static unsigned char buf[8192];
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	size_t received = 0;
	ssize_t n;

	while (received < max &&
	       (n = read(fd, buf, max - received < sizeof buf ? max - received : sizeof buf)) > 0) {
		for (ssize_t i = 0; i < n; i++)
			if (buf[i] != pattern_byte(received + (size_t)i))
				abort(); /* cmocka's assertions are not thread-safe */
		received += (size_t)n;
	}
	close(fd);
	return received;
}

static int restore(virConnectPtr conn, const char *path, const char *xml, unsigned int flags)
{
	(void)conn;
	(void)xml;
	(void)flags;
	last_error =
		(virError){ .code = VIR_ERR_OPERATION_FAILED, .message = (char *)"no such image" };
	for (int i = 1; i < fake.opens; i++)
		if (read_image(path, HEADER) < HEADER || fake.refuses)
			return -1;
	fake.received = read_image(path, SIZE_MAX);
	return fake.received > HEADER ? 0 : -1;
}

static int save(virDomainPtr d, const char *path, const char *xml, unsigned int flags)
{
	static const char partial[IMAGE_SIZE] = "LibvirtQemudPart", complete[92] = "LibvirtQemudSav"
										   "e";
	int fd = open(path, O_WRONLY | O_CLOEXEC);
	bool ok = write(fd, partial, sizeof partial) == sizeof partial;

	(void)d;
	(void)xml;
	(void)flags;
	close(fd);
	fd = open(path, O_WRONLY | O_CLOEXEC);
	fake.blocked = poll(&(struct pollfd){ .fd = fd, .events = POLLOUT }, 1, 0) == 0;
	fake.at_last_write = true;
	ok = ok && write(fd, complete, sizeof complete) == sizeof complete;
	close(fd);
	fake.saves++;
	return ok ? 0 : -1;
}

static int save_params(virDomainPtr d, virTypedParameterPtr params, int n, unsigned int flags)
{
	last_error = (virError){
		.code = VIR_ERR_ARGUMENT_UNSUPPORTED
	}; /* libvirt 9.0's error for an unknown parameter */
	if (!fake.has_format || n != 2 || strcmp(params[0].field, "file") != 0 ||
	    strcmp(params[1].field, "image_format") != 0 || strcmp(params[1].value.s, "raw") != 0)
		return -1;
	return save(d, params[0].value.s, NULL, flags);
}

static virErrorPtr get_last_error(void)
{
	return &last_error;
}

static struct virt_conn conn = { NULL };
static struct virt_dom dom = { NULL };

/* Restore from SIZE bytes of an image. */
static int restore_image(size_t size, bool complete)
{
	static unsigned char buf[CHUNK];
	struct virt_restore *r = NULL;
	int written = 0;

	fake.received = 0;
	assert_int_equal(virt_restore_begin(&conn, deadline_in(20000), &r, NULL), 0);
	for (size_t done = 0; done < size && written == 0; done += CHUNK) {
		size_t len = size - done < CHUNK ? size - done : CHUNK;

		for (size_t i = 0; i < len; i++)
			buf[i] = pattern_byte(done + i);
		written = virt_restore_write(r, buf, len);
	}
	return virt_restore_end(r, complete && written == 0, NULL);
}

static void test_restore(void **state)
{
	static const size_t sizes[] = { HEADER + 1, HEADER + 30000, 1024 * 1024, 1024 * 1024 + 1,
					9000000 };

	(void)state;
	for (int opens = 1; opens <= 3; opens++) {
		fake = (struct fake){ .opens = opens };
		for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
			assert_int_equal(restore_image(sizes[i], true), 0);
			assert_int_equal(fake.received, sizes[i]);
		}
	}
}

static void test_restore_aborted(void **state)
{
	(void)state;
	for (int opens = 1; opens <= 2; opens++) {
		fake = (struct fake){ .opens = opens };
		assert_true(restore_image(0, false) < 0);
		assert_true(restore_image(HEADER / 2, false) < 0);
		assert_true(restore_image(HEADER + 1, false) < 0);
		assert_true(restore_image(9000000, false) < 0);
	}
}

static void test_restore_refused(void **state)
{
	(void)state;
	fake = (struct fake){ .opens = 2, .refuses = true };
	assert_true(restore_image(HEADER + 1, true) < 0);
	assert_true(restore_image(9000000, true) < 0);
}

static char *get_xml(virDomainPtr domain, unsigned int flags)
{
	(void)domain;
	(void)flags;
	return strdup("<domain><name>vm1</name></domain>");
}

static void test_save(void **state)
{
	(void)state;
	for (int has_format = 0; has_format <= 1; has_format++) {
		struct virt_save *s = NULL;
		static char image[IMAGE_SIZE + 1];
		size_t received = 0;
		ssize_t n;

		fake = (struct fake){ .has_format = has_format };
		assert_int_equal(virt_save_begin(&dom, deadline_in(20000), &s, NULL), 0);
		while ((n = virt_save_read(s, image + received, sizeof image - received, NULL)) > 0)
			received += (size_t)n;
		assert_int_equal(n, 0);
		assert_int_equal(virt_save_end(s, true, NULL), 0);
		assert_int_equal(received, IMAGE_SIZE);
		assert_memory_equal(image, "LibvirtQemudSave", 16);
		assert_int_equal(fake.saves, 1);
	}
}

/* The whole image has been read but cannot be stored: the domain must survive. */
static void test_save_waits_for_commit(void **state)
{
	const struct ferry_deadline deadline = deadline_in(20000);
	struct virt_save *s = NULL;
	static char buf[CHUNK];

	(void)state;
	fake = (struct fake){ .has_format = true };
	assert_int_equal(virt_save_begin(&dom, deadline, &s, NULL), 0);
	while (virt_save_read(s, buf, sizeof buf, NULL) > 0)
		continue;
	while (!fake.at_last_write && !deadline_passed(deadline))
		deadline_sleep(deadline, 1);
	assert_int_equal(virt_save_end(s, false, NULL), -ECANCELED);
	assert_true(fake.blocked);
}

/* A header of 64 bytes with the XML's size at 20, the XML, and Xen's stream. */
static GString *xen_image(const char *xml)
{
	const uint32_t fields[12] = { 2, (uint32_t)strlen(xml) + 1 };
	GString *image = g_string_new_len("libvirt-xml\n \0 \r", 16);

	g_string_append_len(image, (const char *)fields, sizeof fields);
	g_string_append_len(image, xml, fields[1]);
	return g_string_append(image, "memory");
}

static char *xen_get_xml(virDomainPtr domain, unsigned int flags)
{
	(void)domain;
	if (flags & VIR_DOMAIN_XML_SECURE)
		return strdup("<domain><name>vm1</name><devices><graphics passwd='x'/></devices>"
			      "</domain>");
	return strdup("<domain><name>vm1</name><devices><graphics/></devices></domain>");
}

static int xen_save(virDomainPtr d, const char *path, const char *dxml, unsigned int flags)
{
	g_autofree char *xml = xen_get_xml(d, 0);
	g_autoptr(GString) image = xen_image(xml);
	int fd = open(path, O_WRONLY | O_CLOEXEC);
	bool ok = write(fd, image->str, image->len) == (ssize_t)image->len;

	(void)dxml;
	(void)flags;
	close(fd);
	return ok ? 0 : -1;
}

static void test_xen_image_has_the_password(void **state)
{
	g_autofree char *xml = xen_get_xml(NULL, VIR_DOMAIN_XML_SECURE);
	g_autoptr(GString) expected = xen_image(xml), image = g_string_new(NULL);
	struct virt_save *s = NULL;
	char buf[50];
	ssize_t n;

	(void)state;
	assert_true(hypervisor_select("xen:///system"));
	libvirt.virDomainGetXMLDesc = xen_get_xml;
	libvirt.virDomainSaveFlags = xen_save;
	assert_int_equal(virt_save_begin(&dom, deadline_in(20000), &s, NULL), 0);
	while ((n = virt_save_read(s, buf, sizeof buf, NULL)) > 0)
		g_string_append_len(image, buf, n);
	assert_int_equal(n, 0);
	assert_int_equal(virt_save_end(s, true, NULL), 0);
	assert_true(g_string_equal(image, expected));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_restore),
		cmocka_unit_test(test_restore_aborted),
		cmocka_unit_test(test_restore_refused),
		cmocka_unit_test(test_save),
		cmocka_unit_test(test_save_waits_for_commit),
		cmocka_unit_test(test_xen_image_has_the_password), /* last: it selects Xen */
	};

	if (geteuid() != 0) {
		puts("1..0 # SKIP needs root");
		return 0;
	}
	signal(SIGPIPE, SIG_IGN);
	if (virt_api_load(NULL) < 0)
		return 1;
	libvirt.virGetLastError = get_last_error;
	libvirt.virDomainGetXMLDesc = get_xml;
	libvirt.virDomainRestoreFlags = restore;
	libvirt.virDomainSaveFlags = save;
	libvirt.virDomainSaveParams = save_params;
	return cmocka_run_group_tests_name("virt_save", tests, NULL, NULL);
}
