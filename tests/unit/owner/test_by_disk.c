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

static int count_revoked(const char *node, const char *disk)
{
	static const struct drbd_conf conf = { .resource = "r0",
					       .nhosts = 2,
					       .hosts = { "node1", "node2" },
					       .nvolumes = 2,
					       .volumes = { 0, 1 },
					       .minors = { 10, 11 } };

	strcpy(record.node, node);
	record.disks[0] = '\0';
	owner_add_disk(record.disks, "", "", "/dev/sda");
	owner_add_disk(record.disks, "", "", disk);
	revoked = 0;
	assert_int_equal(owner_revoke_by_drbd(&conf, deadline_never(), NULL), 0);
	return revoked;
}

static void test_revoke_by_drbd(void **state)
{
	assert_int_equal(count_revoked("node1", "/dev/drbd11"), 1);
	assert_int_equal(count_revoked("node1", "/dev/drbd/by-res/r0/1"), 1);
	assert_int_equal(count_revoked("node2", "/dev/drbd/by-res/r0"), 1);
	assert_int_equal(count_revoked("node1", OWNER_UNKNOWN_DISK), 1);
	assert_int_equal(count_revoked("node1", "/dev/drbd1"), 0);
	assert_int_equal(count_revoked("node3", "/dev/drbd11"), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_revoke_by_drbd),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
