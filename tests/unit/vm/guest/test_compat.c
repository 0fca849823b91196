/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which checkpoints a node can restore as a libvirt domain. */
#include "lib/vm/guest/compat.h"
#include "tests/unit/checkpoint/manifest_kit.h"

static void test_compatibility(void **state)
{
	static const struct {
		const char *domain, *uuid, *cpu, *saved_cpu, *local_cpu;
		uint64_t qemu, libvirt;
		const char *message;
	} rows[] = {
		{ "vm1.x", UUID, "host-passthrough", "Xeon", "Xeon", 7002022, 9000000, NULL },
		{ "vm1.x", UUID, "host-passthrough", "Xeon", "Xeon", 8000000, 10000000, NULL },
		{ "vm1", UUID, "", "", "", 7002022, 9000000, "domain vm1.x, not vm1" },
		{ "vm1.x", "11111111-2222-3333-4444-555555555556", "", "", "", 7002022, 9000000,
		  "another domain named" },
		{ "vm1.x", UUID, "", "", "", 7002021, 9000000, "QEMU 7.2.22, found 7.2.21" },
		{ "vm1.x", UUID, "", "", "", 7002022, 8999999, "libvirt 9.0.0, found 8.999.999" },
		{ "vm1.x", UUID, "host-passthrough", "Xeon", "EPYC", 7002022, 9000000, "'Xeon'" },
		{ "vm1.x", UUID, "maximum", "Xeon", "EPYC", 7002022, 9000000, "'EPYC'" },
		{ "vm1.x", UUID, "host-passthrough", "", "", 7002022, 9000000, "unknown" },
		{ "vm1.x", UUID, "host-passthrough", "Xeon", "", 7002022, 9000000, "unknown" },
		{ "vm1.x", UUID, "custom", "Xeon", "EPYC", 7002022, 9000000, NULL },
		{ "vm1.x", UUID, "", "Xeon", "EPYC", 7002022, 9000000, NULL },
	};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct manifest manifest = sample;
		struct virt_host_info host = { .qemu = rows[i].qemu, .libvirt = rows[i].libvirt };
		struct ferry_error err = FERRY_ERROR_INIT;

		strcpy(manifest.cpu, rows[i].cpu);
		strcpy(manifest.host_cpu, rows[i].saved_cpu);
		strcpy(host.host_cpu, rows[i].local_cpu);
		assert_int_equal(checkpoint_check_compatible(&manifest, rows[i].domain,
							     rows[i].uuid, &host, &err),
				 rows[i].message ? -EINVAL : 0);
		if (rows[i].message && !strstr(err.text, rows[i].message))
			fail_msg("row %zu: '%s' does not say '%s'", i, err.text, rows[i].message);
	}
}

/* A manifest without versions can be stored, but not restored as a domain. */
static void test_missing_versions(void **state)
{
	static const uint64_t rows[][2] = { { 0, 9000000 }, { 7002022, 0 }, { 0, 0 } };
	const struct virt_host_info host = { .qemu = 7002022, .libvirt = 9000000 };

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct ferry_error err = FERRY_ERROR_INIT;
		struct manifest manifest = sample, parsed;
		char *text;
		size_t len;

		manifest.qemu = rows[i][0];
		manifest.libvirt = rows[i][1];
		manifest.cpu[0] = '\0';
		serialize(&manifest, &text, &len);
		assert_int_equal(manifest_from_json(text, len, &parsed, NULL), 0);
		assert_int_equal(checkpoint_check_compatible(&parsed, "vm1.x", UUID, &host, &err),
				 -EINVAL);
		assert_non_null(strstr(err.text, "qemu or libvirt"));
		manifest_clear(&parsed);
		free(text);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_compatibility),
		cmocka_unit_test(test_missing_versions),
	};

	return cmocka_run_group_tests_name("compat", tests, NULL, NULL);
}
