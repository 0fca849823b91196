/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a change of a disk means for the journal, the domain XML and DRBD's file. */
/* Pure: no I/O, no clock. */
#include "lib/admin/disk/change.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "lib/admin/replica/replica.h"
#include "lib/drbd/hosts.h"
#include "lib/owner/record.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/json_fields.h"
#include "lib/util/units.h"
#include "lib/util/xml.h"
#include "lib/vm/domain/domxml.h"

static const struct json_field change_fields[] = {
	{ "action", JSON_MEMBER(disk_change, action), .max = DISK_REMOVE },
	{ "id", JSON_MEMBER(disk_change, id), .valid = nonce_valid },
	{ "domain", JSON_MEMBER(disk_change, domain), .valid = domain_name_valid },
	{ "uuid", JSON_MEMBER(disk_change, uuid), .valid = uuid_valid },
	{ "resource", JSON_MEMBER(disk_change, resource), .valid = name_valid },
	{ "target", JSON_MEMBER(disk_change, target), .valid = name_valid },
	{ "volume", JSON_MEMBER(disk_change, volume), .max = UINT16_MAX },
	{ "bytes", JSON_MEMBER(disk_change, bytes), .max = DISK_BYTES_MAX },
	{ "increase", JSON_MEMBER(disk_change, increase), .max = DISK_BYTES_MAX },
	{ "uneven", JSON_MEMBER(disk_change, uneven) },
	{ "committed", JSON_MEMBER(disk_change, committed) },
	{ "bus", JSON_MEMBER(disk_change, bus), .valid = name_valid, .or_empty = true },
	{ "minor", JSON_MEMBER(disk_change, minor), .max = INT32_MAX },
	{ 0 },
};

static const struct json_field place_fields[] = {
	{ "host", JSON_MEMBER(disk_place, host), .valid = name_valid },
	{ "vg", JSON_MEMBER(disk_place, vg), .valid = name_valid, .or_empty = true },
	{ "pool", JSON_MEMBER(disk_place, pool), .valid = name_valid, .or_empty = true },
	{ 0 },
};

struct json_object *disk_change_to_json(const struct disk_change *change)
{
	static const char *const verbs[] = { "add", "grow", "remove" };
	struct json_object *obj = json_object_new_object(), *places = json_add_array(obj, "places");
	g_autofree char *word = shell_word(change->domain);
	g_autoptr(GString) command = g_string_new(NULL);

	g_string_printf(command, "ferry disk %s %s %s", verbs[change->action], word,
			change->target);
	if (change->increase)
		g_string_append_printf(command, " +%" PRIu64 "M", change->increase / MIB);
	else if (change->action != DISK_REMOVE)
		g_string_append_printf(command, " %" PRIu64 "M", change->bytes / MIB);
	json_add_string(obj, "command", command->str);
	json_add_fields(obj, change_fields, change);
	array_for_each (place, change->places, change->nplaces)
		json_add_fields(json_append_object(places), place_fields, place);
	return obj;
}

int disk_change_from_json(struct json_object *obj, struct disk_change *ret_change,
			  struct ferry_error *err)
{
	struct json_object *places = json_object_object_get(obj, "places");
	int r = json_read_fields(obj, change_fields, ret_change, err);

	if (r < 0)
		return r;
	if (json_array_length(places) > G_N_ELEMENTS(ret_change->places) ||
	    (ret_change->action != DISK_GROW && ret_change->volume == 0))
		return error_fail(err, EINVAL, "invalid hosts or volume");
	ret_change->nplaces = 0;
	json_for_each (place, places)
		if (r == 0)
			r = json_read_fields(place, place_fields,
					     &ret_change->places[ret_change->nplaces++], err);
	return r;
}

uint64_t disk_change_device_bytes(const struct disk_change *change)
{
	return change->bytes + (change->volume == 0 ? OWNER_AREA : 0);
}

char *disk_change_gate(const struct disk_change *change)
{
	return g_strdup_printf("/dev/mapper/ferry-%s-%u", change->resource, change->volume);
}

char *disk_change_lv(const struct disk_change *change, const struct disk_place *place)
{
	return g_strdup_printf("%s/%s-drbd%u", place->vg, change->resource, change->volume);
}

static bool is_thin(const struct disk_change *change)
{
	array_for_each (place, change->places, change->nplaces)
		if (place->vg[0] && !place->pool[0])
			return false;
	return true;
}

xmlNode *disk_change_new_element(const struct disk_change *change)
{
	xmlNode *disk = xmlNewNode(NULL, BAD_CAST "disk");
	g_autofree char *gate = disk_change_gate(change);

	xml_set(disk, "type", "block");
	xml_set(disk, "device", "disk");
	xmlNodeAddContent(disk, BAD_CAST "\n      ");
	xml_add(disk, "driver", "name", "qemu", "type", "raw", "cache", "none", "error_policy",
		"stop", "rerror_policy", "stop", "discard", is_thin(change) ? "unmap" : NULL, NULL);
	xmlNodeAddContent(disk, BAD_CAST "\n      ");
	xml_add(disk, "source", "dev", gate, NULL);
	xmlNodeAddContent(disk, BAD_CAST "\n      ");
	xml_add(disk, "target", "dev", change->target, "bus", change->bus, NULL);
	xmlNodeAddContent(disk, BAD_CAST "\n    ");
	return disk;
}

xmlNode *disk_change_find_element(const struct disk_change *change, xmlDoc *doc)
{
	g_autofree char *gate = disk_change_gate(change);
	g_autofree char *xpath = g_strdup_printf("devices/disk[source/@dev='%s']", gate);

	return xml_xpath_node(xmlDocGetRootElement(doc), xpath);
}

int disk_change_edit_xml(const struct disk_change *change, const char *xml, char **ret_xml,
			 struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	g_autofree char *text = NULL;
	xmlNode *disk, *last;
	int r = domxml_read_doc(xml, strlen(xml), &doc, err);

	if (r < 0)
		return r;
	disk = disk_change_find_element(change, doc);
	last = xml_xpath_node(xmlDocGetRootElement(doc), "devices/disk[last()]");
	if (!last)
		return error_fail(err, EINVAL, "the XML of %s has no disk", change->domain);
	if ((disk != NULL) == (change->action == DISK_ADD)) {
		*ret_xml = g_strdup(xml);
		return 0;
	}
	if (disk && xmlIsBlankNode(disk->prev))
		xml_remove(disk->prev);
	if (disk)
		xml_remove(disk);
	else
		xmlAddPrevSibling(xmlAddNextSibling(last, disk_change_new_element(change)),
				  xmlNewText(BAD_CAST "\n    "));
	r = xml_print(doc, &text, err);
	if (r == 0)
		*ret_xml = g_strconcat(text, "\n", NULL);
	return r;
}

bool disk_change_add_volume(const struct disk_change *change, GString *text)
{
	const int volume = (int)change->volume;
	bool ok = true;

	array_for_each (place, change->places, change->nplaces) {
		g_autofree char *lv = disk_change_lv(change, place);
		g_autofree char *path =
			place->vg[0] ? g_strconcat("/dev/", lv, NULL) : g_strdup("none");

		if (place == change->places)
			drbd_volumes_add(text, change->resource, volume, change->minor, path);
		else if (!g_str_equal(place->vg, change->places[0].vg))
			ok &= drbd_hosts_set_disk(text, change->resource, place->host, volume,
						  path);
	}
	drbd_volumes_set_size(text, change->resource, volume, change->bytes);
	if (is_thin(change))
		drbd_volumes_set_option(text, change->resource, volume, "rs-discard-granularity",
					REPLICA_THIN_RESYNC);
	return ok;
}

uint64_t disk_parse_size(const char *text)
{
	static const char units[] = "MGT";
	uint64_t number, unit;
	char *end;

	if (!g_regex_match_simple("^[0-9]+[MGT](iB)?\\z", text, G_REGEX_CASELESS | G_REGEX_RAW, 0))
		return 0;
	number = g_ascii_strtoull(text, &end, 10);
	unit = (uint64_t)MIB << 10 * (strchr(units, g_ascii_toupper(*end)) - units);
	return number <= DISK_BYTES_MAX / unit ? number * unit : 0;
}
