/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether a node could give a domain its memory. Linux has 1 GiB here, and Xen has 4 GiB. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/util/io.h"
#include "lib/util/proc.h"
#include "lib/util/run.h"
#include "lib/vm/domain/domxml.h"
#include "lib/vm/virt/qemu_priv.h"
#include "lib/vm/virt/xen_priv.h"
#include "tests/unit/wrap.h"

#define MEMORY(gib) "<memory unit='G'>" #gib "</memory>"
#define CURRENT(gib) "<currentMemory unit='G'>" #gib "</currentMemory>"
#define CELLS(a, b) \
	"<cpu><numa><cell unit='G' memory='" #a "'/><cell unit='G' memory='" #b "'/></numa></cpu>"

static const char *total_memory, *xen_commandline; /* NULL: xl fails */
static const char *libxl_conf;
static uint64_t mem_total = 1 << 30;

WRAP(int, run_checked, const char *const argv[], struct ferry_deadline deadline, char **ret_out,
     struct ferry_error *err)
{
	*ret_out = g_strdup(g_str_equal(argv[2], "total_memory") ? total_memory : xen_commandline);
	return *ret_out ? 0 : error_fail(err, EIO, "xl has failed");
}

WRAP(char *, io_try_read, size_t max, const char *fmt, ...)
{
	return g_str_has_suffix(fmt, "/libxl.conf") ? g_strdup(libxl_conf) : NULL;
}

WRAP(uint64_t, proc_read_size, const char *path, const char *name)
{
	return g_str_equal(name, "MemTotal:") ? mem_total : 0;
}

static struct domxml *parse(const char *elements)
{
	g_autofree char *xml = g_strdup_printf("<domain><name>a</name>%s</domain>", elements);
	struct domxml *def = NULL;

	assert_int_equal(domxml_new(xml, strlen(xml), &def, NULL), 0);
	return def;
}

/* The error's text begins with REFUSAL; NULL if there must be none. */
static void expect(const struct hypervisor_driver *driver, const char *elements,
		   const char *refusal)
{
	g_autofree struct domxml *def = parse(elements);
	struct ferry_error err = FERRY_ERROR_INIT;
	const int r = driver->check_memory(def, &err);

	if (refusal ? r == 0 || !g_str_has_prefix(err.text, refusal) : r != 0)
		fail_msg("%s: %d, %s", elements, r, err.text);
}

static void test_qemu(void **state)
{
	expect(&qemu_driver, MEMORY(1), NULL);
	expect(&qemu_driver, MEMORY(2) CURRENT(1), "the <memory> of a is 2048 MiB");
	expect(&qemu_driver, MEMORY(2) CELLS(1, 1), NULL);
	expect(&qemu_driver, CELLS(1, 2), "the largest NUMA <cell> of a is 2048 MiB");
}

static void test_qemu_without_answer(void **state)
{
	mem_total = 0;
	expect(&qemu_driver, MEMORY(1), "cannot read MemTotal");
	mem_total = 1 << 30;
}

static void test_xen(void **state)
{
	total_memory = "4096\n";
	xen_commandline = "placeholder dom0_mem=1G,max:1G\n";
	libxl_conf = "#autoballoon = 1\n";
	expect(&xen_driver, MEMORY(3), NULL);
	expect(&xen_driver, MEMORY(4), "the <memory> of a is 4096 MiB");
	expect(&xen_driver, MEMORY(4) CURRENT(3), NULL);
	expect(&xen_driver, MEMORY(5) CURRENT(1), "the <memory> of a is 5120 MiB");
	total_memory = "3500\n";
	expect(&xen_driver, "<memory unit='M'>3400</memory>" CURRENT(3), "the <currentMemory>");

	libxl_conf = "# a comment\nautoballoon = 1\n";
	expect(&xen_driver, MEMORY(3), NULL);
	xen_commandline = "dom0_mem=1G+10%\n";
	libxl_conf = NULL;
	expect(&xen_driver, MEMORY(3), NULL);
	libxl_conf = "autoballoon=0\n";
	expect(&xen_driver, MEMORY(3), "the <memory>");
}

static void test_xen_without_answer(void **state)
{
	xen_commandline = "\n";
	total_memory = NULL;
	expect(&xen_driver, MEMORY(1), "xl has failed");
	total_memory = "";
	expect(&xen_driver, MEMORY(1), "xl info does not show total_memory");
	total_memory = "4096\n";
	xen_commandline = NULL;
	expect(&xen_driver, MEMORY(1), "xl has failed");
}

static bool needs_more(const struct hypervisor_driver *driver, const char *elements,
		       const char *other_elements)
{
	g_autofree struct domxml *def = parse(elements), *other = parse(other_elements);

	return driver->needs_more_memory(def, other);
}

static void test_growth(void **state)
{
	assert_false(needs_more(&qemu_driver, MEMORY(2) CELLS(1, 1), MEMORY(2)));
	assert_true(needs_more(&qemu_driver, MEMORY(2), MEMORY(2) CELLS(1, 1)));
	assert_false(needs_more(&qemu_driver, MEMORY(2), MEMORY(2) CURRENT(1)));
	assert_true(needs_more(&xen_driver, MEMORY(2), MEMORY(2) CURRENT(1)));
	assert_true(needs_more(&xen_driver, MEMORY(3) CURRENT(1), MEMORY(2) CURRENT(1)));
	assert_false(needs_more(&xen_driver, MEMORY(2), MEMORY(2)));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_qemu),   cmocka_unit_test(test_qemu_without_answer),
		cmocka_unit_test(test_xen),    cmocka_unit_test(test_xen_without_answer),
		cmocka_unit_test(test_growth),
	};

	return cmocka_run_group_tests_name("memory", tests, NULL, NULL);
}
