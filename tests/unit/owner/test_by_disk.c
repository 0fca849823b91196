/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which records in the CIB are revoked when a DRBD resource returns to older data. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/cluster/pacemaker.h"
#include "lib/owner/by_disk.h"
#include "lib/owner/cib.h"
#include "lib/owner/shared.h"
#include "lib/util/xml.h"
#include "tests/unit/wrap.h"

static struct owner_record record = { .resource = "vm1",
				      .domain = "vm1",
				      .uuid = "11111111-2222-3333-4444-555555555555",
				      .epoch = 7,
				      .nonce = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa" };
static int revoked;

WRAP(int, pacemaker_query, const char *node, const char *xpath, struct ferry_deadline deadline,
     xmlDoc **ret_doc, struct ferry_error *err)
{
	g_autofree char *json = owner_to_json(&record);
	g_autofree char *xml =
		g_markup_printf_escaped("<template id='ferry-stamp-%s'><meta_attributes><nvpair "
					"value='%s'/>"
					"</meta_attributes></template>",
					record.uuid, json);

	return xml_read_doc(xml, strlen(xml), 65536, "CIB", ret_doc, err);
}

WRAP(int, pacemaker_local_node, struct ferry_deadline deadline, char ret_node[NAME_SIZE],
     struct ferry_error *err)
{
	strcpy(ret_node, "node2");
	return 0;
}

WRAP(bool, cluster_host_is, const char *host, const char *node, struct ferry_deadline deadline)
{
	return strcmp(host, node) == 0;
}

WRAP(int, owner_shared_revoke, const struct owner_record *owner, const char *node,
     struct ferry_deadline deadline, struct ferry_error *err)
{
	revoked++;
	record.disks[0] = '\0';
	return 0;
}

/* The guest has OTHERS disks before DISK. */
static int count_revoked(const char *node, int others, const char *disk)
{
	static const struct drbd_conf conf = { .resource = "r0",
					       .nhosts = 2,
					       .hosts = { "node1", "node2" },
					       .nvolumes = 2,
					       .volumes = { 0, 1 },
					       .minors = { 10, 11 } };
	g_autoptr(GString) disks = g_string_new(NULL);

	strcpy(record.node, node);
	for (int i = 0; i < others; i++) {
		g_autofree char *other = g_strdup_printf("/dev/sda%d", i);

		owner_add_disk(disks, "", "", other);
	}
	owner_add_disk(disks, "", "", disk);
	owner_fit_disks(disks->str, record.disks);
	revoked = 0;
	assert_int_equal(owner_revoke_by_drbd(&conf, deadline_never(), NULL), 0);
	return revoked;
}

static void test_revoke_by_drbd(void **state)
{
	assert_int_equal(count_revoked("node1", 1, "/dev/drbd11"), 1);
	assert_int_equal(count_revoked("node1", 1, "/dev/drbd/by-res/r0/1"), 1);
	assert_int_equal(count_revoked("node2", 1, "/dev/drbd/by-res/r0"), 1);
	assert_int_equal(count_revoked("node1", 1, OWNER_UNKNOWN_DISK), 1);
	assert_int_equal(count_revoked("node1", 1, "/dev/drbd1"), 0);
	assert_int_equal(count_revoked("node3", 1, "/dev/drbd11"), 0);
}

static void test_too_many_disks(void **state)
{
	assert_int_equal(count_revoked("node1", 15, "/dev/drbd11"), 1);
	assert_int_equal(count_revoked("node1", 16, "/dev/drbd11"), 1);
	assert_int_equal(count_revoked("node1", 15, "/dev/drbd1"), 0);
	/* A disk that is named twice takes no more room. */
	assert_int_equal(count_revoked("node1", 16, "/dev/sda0"), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_revoke_by_drbd),
		cmocka_unit_test(test_too_many_disks),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
