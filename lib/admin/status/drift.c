/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Compares a running domain with its XML. */
/* Pure: no I/O, no clock. */
#include "lib/admin/status/drift.h"

#include <glib.h>
#include <string.h>

#include "lib/util/run.h"
#include "lib/util/xml.h"

static uint64_t count_vcpus(const xmlNode *domain)
{
	g_autofree char *text = xml_xpath_string(domain, "vcpu/@current | vcpu[not(@current)]");

	return text ? g_ascii_strtoull(text, NULL, 10) : 1;
}

/* Whether the LIVE interface has each setting that SAVED does not leave to libvirt. */
static bool interface_matches(const xmlNode *saved, const xmlNode *live)
{
	static const char *const settings[] = {
		"mac/@address",
		"model/@type",
		"source/@network",
		"source[not(@network)]/@bridge",
		"source[not(@network)]/@dev",
		"vlan/tag/@id",
		NULL,
	};

	for (const char *const *xpath = settings; *xpath; xpath++) {
		g_autofree char *wanted = xml_xpath_string(saved, *xpath);
		g_autofree char *found = xml_xpath_string(live, *xpath);

		if (wanted && (!found || g_ascii_strcasecmp(wanted, found) != 0))
			return false;
	}
	return true;
}

static bool interfaces_differ(const xmlNode *saved, const xmlNode *live)
{
	int balance = 0;

	xml_for_each_match (wanted, saved, "devices/interface") {
		bool found = false;

		xml_for_each_match (interface, live, "devices/interface")
			found |= interface_matches(wanted, interface);
		if (!found)
			return true;
		balance++;
	}
	xml_for_each_match (interface, live, "devices/interface")
		balance--;
	return balance != 0;
}

const struct domxml_disk *drift_find_stale_disk(const struct domxml *saved,
						const struct domxml *live)
{
	domxml_for_each_disk (disk, saved) {
		const struct domxml_disk *used = domxml_find_disk(live, disk->target);

		/* libvirt puts an overlay on a transient disk. */
		if (used && !used->readonly && used->source[0] && disk->source[0] &&
		    !disk->transient && !g_str_equal(used->source, disk->source))
			return disk;
	}
	return NULL;
}

static bool lacks_disk(const struct domxml *saved, const struct domxml *live)
{
	domxml_for_each_disk (disk, saved)
		if (!disk->readonly && !disk->optional && !domxml_find_disk(live, disk->target))
			return true;
	return false;
}

/* An empty drive is no difference: its image may be missing on this node. */
static bool has_other_cd(const struct domxml *saved, const struct domxml *live)
{
	domxml_for_each_disk (disk, live) {
		const struct domxml_disk *wanted = domxml_find_disk(saved, disk->target);

		if (wanted && disk->readonly && disk->source[0] &&
		    !g_str_equal(disk->source, wanted->source))
			return true;
	}
	return false;
}

/* Returns a sum of the names, texts and rates that XPATH selects, whatever their order. */
static unsigned int digest(const xmlNode *domain, const char *xpath)
{
	unsigned int sum = 0;

	xml_for_each_match (node, domain, xpath) {
		g_autofree char *text = xml_xpath_string(node, "self::*[not(*)]/text()");

		sum += g_str_hash(node->name) * g_str_hash(text ? g_strstrip(text) : "");
		for (const char *const *rate =
			     ARGV("@average[. > 0]", "@peak[. > 0]", "@burst[. > 0]");
		     *rate; rate++) {
			g_autofree char *value = xml_xpath_string(node, *rate);

			sum += g_str_hash(node->name) * g_str_hash(*rate) *
			       g_str_hash(value ? value : "");
		}
	}
	return sum;
}

/* What else virsh can change in a running domain, and libvirt does not add by itself */
static const struct {
	const char *name, *xpath;
} parts[] = {
	{ "title or description", "title[normalize-space()] | description[normalize-space()]" },
	{ "devices", "devices/*[self::channel or self::filesystem or self::hostdev or "
		     "self::redirdev or self::rng or self::shmem or self::vsock]" },
	{ "link state or bandwidth", "devices/interface/link[@state='down'] | "
				     "devices/interface[not(source/@network)]/bandwidth/*" },
	{ "CPU or I/O limits",
	  "cputune/shares[. > 0] | cputune/quota[. > 0] | devices/disk/iotune/*[. > 0]" },
};

const char *drift_find(const struct parsed_domain *saved, const struct parsed_domain *live)
{
	const xmlNode *saved_root = xmlDocGetRootElement(saved->doc);
	const xmlNode *live_root = xmlDocGetRootElement(live->doc);

	if (lacks_disk(saved->def, live->def))
		return "disks";
	if (saved->def->memory_mib && saved->def->memory_mib != live->def->memory_mib)
		return "memory";
	if (count_vcpus(saved_root) != count_vcpus(live_root))
		return "number of CPUs";
	if (interfaces_differ(saved_root, live_root))
		return "network interfaces";
	if (has_other_cd(saved->def, live->def))
		return "CD image";
	array_for_each (part, parts, G_N_ELEMENTS(parts))
		if (digest(saved_root, part->xpath) != digest(live_root, part->xpath))
			return part->name;
	return NULL;
}
