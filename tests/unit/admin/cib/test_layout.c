/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The resources that ferry configure prints, for crmsh and for pcs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/admin/cib/format.h"
#include "lib/admin/cib/manage.h"
#include "tests/unit/admin/cib/cib_kit.h"
#include "tests/unit/fixture.h"

static char *format(const struct layout *layout, char *(*formatter)(const xmlNode *))
{
	xml_autodoc xmlDoc *doc = layout_build(layout);

	return formatter(xmlDocGetRootElement(doc));
}

static bool crm_has(const struct layout *layout, const char *part)
{
	g_autofree char *text = format(layout, resources_format_crm);

	return strstr(text, part);
}

static int compare_lines(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Returns the statements of a file for crmsh, sorted, and without comments or parameters. */
static char *normalize(const char *crm)
{
	g_autoptr(GRegex) noise =
		g_regex_new("^#.*|params(\\s+(\\w+=(\"[^\"]*\"|\\S+)|\\\\))+\\s+|\\\\\\s+",
			    G_REGEX_MULTILINE, 0, NULL);
	g_autoptr(GRegex) late_meta = g_regex_new("( op .*)( meta .*)", 0, 0, NULL);
	g_autofree char *bare = g_regex_replace_literal(noise, crm, -1, 0, "", 0, NULL);
	g_autofree char *text = g_regex_replace(late_meta, bare, -1, 0, "\\2\\1", 0, NULL);
	g_auto(GStrv) lines = g_strsplit(text, "\n", 0);

	qsort(lines, g_strv_length(lines), sizeof *lines, compare_lines);
	return g_strchug(g_strjoinv("\n", lines));
}

static void expect_example(enum layout_storage storage, const char *id, const char *name)
{
	static char *const replicated[] = { "checkpoint_peers=all", NULL };
	g_autofree char *path = g_strconcat("../../doc/examples/", name, NULL);
	g_autofree char *example = fixture_read(path, NULL), *expected = normalize(example);
	g_autofree char *text = NULL, *got = NULL;
	struct layout layout = make_layout(storage);

	layout.id = id;
	if (storage == LAYOUT_DUAL_PRIMARY)
		layout.params = replicated;
	text = format(&layout, resources_format_crm);
	got = normalize(text);
	assert_string_equal(got, expected);
}

static void test_same_as_the_examples(void **state)
{
	(void)state;
	expect_example(LAYOUT_SINGLE_PRIMARY, "vm1", "single-primary.crm");
	expect_example(LAYOUT_DUAL_PRIMARY, "vm1", "dual-primary.crm");
	expect_example(LAYOUT_ACTIVE_PASSIVE, "vm1", "active-passive.crm");
	expect_example(LAYOUT_SHARED, "vm1", "shared-storage.crm");
	expect_example(LAYOUT_CONTAINER_DRBD, "redis", "container.crm");
	expect_example(LAYOUT_COLO, "vm1", "colo.crm");
}

static void test_any_name_gives_a_valid_id(void **state)
{
	g_autofree char *name = g_strnfill(200, 'x');
	g_autofree char *odd = layout_id("1 o'clock"), *shortened = layout_id(name);

	(void)state;
	assert_string_equal(odd, "vm-1-o-clock");
	assert_int_equal(strlen(shortened), LAYOUT_ID_MAX);
}

static void test_timeouts_follow_memory_and_bandwidth(void **state)
{
	struct layout layout = make_layout(LAYOUT_SHARED);

	(void)state;
	layout.memory_mib = 2048 + 10000;
	assert_true(crm_has(&layout, "op stop interval=0 timeout=380s"));
	assert_true(crm_has(&layout, "op migrate_to interval=0 timeout=900s"));
	layout.params = STRINGS("migration_bandwidth=10", "checkpoint_bandwidth=5000");
	assert_true(crm_has(&layout, "op stop interval=0 timeout=380s"));
	assert_true(crm_has(&layout, "op migrate_to interval=0 timeout=4153s"));
}

static void test_tiebreaker_runs_only_the_disk(void **state)
{
	struct layout layout = make_layout(LAYOUT_SINGLE_PRIMARY);

	(void)state;
	layout.banned_nodes = STRINGS("node3", "node4");
	layout.tiebreakers = STRINGS("node3");
	layout.drbd_nodes = 3;
	assert_true(crm_has(&layout, " clone-max=3 "));
	assert_true(crm_has(&layout, " vm1 -inf: node3\n"));
	assert_true(crm_has(&layout, " gate-vm1 -inf: node3\n"));
	assert_false(crm_has(&layout, " c-disk-vm1 -inf: node3\n"));
	assert_true(crm_has(&layout, " c-disk-vm1 -inf: node4\n"));
}

static void test_cold_and_stopped_guest(void **state)
{
	struct layout layout = make_layout(LAYOUT_SHARED);

	(void)state;
	layout.cold = layout.stopped = true;
	assert_false(crm_has(&layout, "migrate"));
	assert_true(crm_has(&layout, "target-role=Stopped"));
}

static void test_all_unmanaged_resources_have_holds(void **state)
{
	struct layout layout = make_layout(LAYOUT_SINGLE_PRIMARY);
	xml_autodoc xmlDoc *doc = NULL;

	(void)state;
	layout.unmanaged = true;
	doc = layout_build(&layout);
	assert_true(resources_has_hold(select_node(doc, "//*[@id='vm1']")));
	assert_true(resources_has_hold(select_node(doc, "//*[@id='gate-vm1']")));
	assert_true(resources_has_hold(select_node(doc, "//*[@id='disk-vm1']")));
}

static void test_guests_share_a_receiver(void **state)
{
	struct layout layout = make_layout(LAYOUT_CONTAINER_SHARED);

	(void)state;
	layout.params = STRINGS("checkpoint_peers=node2");
	assert_true(crm_has(&layout, "ocf:ferry:receiver"));
	layout.receiver = "theirs";
	assert_false(crm_has(&layout, "ocf:ferry:receiver"));
	assert_true(crm_has(&layout, "Optional: vm1:stop theirs:stop"));
}

static void test_values_are_quoted(void **state)
{
	struct layout layout = make_layout(LAYOUT_SHARED);
	g_autofree char *pcs = NULL;

	(void)state;
	layout.params = STRINGS("a=$(reboot)", "b=it's \"x\"");
	pcs = format(&layout, resources_format_pcs);
	assert_contains(pcs, " a='$(reboot)' b='it'\\''s \"x\"' ");
	assert_true(crm_has(&layout, " b=\"it's \\\"x\\\"\" "));
}

static void test_pcs_script(void **state)
{
	struct layout layout = make_layout(LAYOUT_SINGLE_PRIMARY);
	g_autofree char *pcs = NULL;

	(void)state;
	layout.banned_nodes = STRINGS("node3");
	layout.has_remote_nodes = true;
	pcs = format(&layout, resources_format_pcs);
	assert_true(g_str_has_prefix(pcs, "set -eu\n"));
	assert_contains(pcs, "pcs -f \"$cib\" resource clone disk-vm1 c-disk-vm1 ");
	assert_contains(pcs, "colocation add vm1 with Promoted c-disk-vm1 INFINITY");
	assert_contains(pcs, "stop vm1 then demote c-disk-vm1 kind=Mandatory symmetrical=false");
	assert_contains(pcs, "location add vm1-not-node3 vm1 node3 -INFINITY\n");
	assert_contains(pcs, "resource-discovery=never score=-INFINITY '#kind' ne cluster\n");
	assert_true(g_str_has_suffix(pcs, "cib-push \"$cib\" diff-against=\"$dir/old\"\n"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_same_as_the_examples),
		cmocka_unit_test(test_any_name_gives_a_valid_id),
		cmocka_unit_test(test_timeouts_follow_memory_and_bandwidth),
		cmocka_unit_test(test_tiebreaker_runs_only_the_disk),
		cmocka_unit_test(test_cold_and_stopped_guest),
		cmocka_unit_test(test_all_unmanaged_resources_have_holds),
		cmocka_unit_test(test_guests_share_a_receiver),
		cmocka_unit_test(test_values_are_quoted),
		cmocka_unit_test(test_pcs_script),
	};

	return cmocka_run_group_tests_name("layout", tests, NULL, NULL);
}
