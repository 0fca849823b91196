/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The journal of a conversion. */
#include "lib/admin/convert/journal.h"

#include <errno.h>
#include <glib.h>

#include "lib/admin/replica/lvm.h"
#include "lib/util/json_fields.h"
#include "lib/util/statefile.h"
#include "lib/vm/resource/migration_file.h"

/* Older journals lack the lenient members. */
static const struct json_field conversion_fields[] = {
	{ "to_plain", JSON_MEMBER(conversion, to_plain) },
	{ "domain", JSON_MEMBER(conversion, domain), .valid = domain_name_valid },
	{ "node", JSON_MEMBER(conversion, node), .valid = name_valid, .or_empty = true },
	{ "resource", JSON_MEMBER(conversion, resource), .valid = name_valid, .or_empty = true },
	{ "instance", JSON_MEMBER(conversion, instance), .valid = name_valid, .or_empty = true },
	{ "config", JSON_MEMBER(conversion, config) },
	{ "was_running", JSON_MEMBER(conversion, was_running) },
	{ "stays_paused", JSON_MEMBER(conversion, stays_paused), .lenient = true },
	{ "was_persistent", JSON_MEMBER(conversion, was_persistent) },
	{ "autostart", JSON_MEMBER(conversion, autostart) },
	{ "created_paused", JSON_MEMBER(conversion, created_paused) },
	{ "has_replica", JSON_MEMBER(conversion, has_replica) },
	{ "configured", JSON_MEMBER(conversion, configured), .lenient = true },
	{ "undefined", JSON_MEMBER(conversion, undefined), .lenient = true },
	{ "tracked", JSON_MEMBER(conversion, tracked), .lenient = true },
	{ "blank", JSON_MEMBER(conversion, blank), .sparse = true, .lenient = true },
	{ "bootable", JSON_MEMBER(conversion, bootable), .lenient = true },
	{ "tiebreakers", JSON_MEMBER(conversion, ntiebreakers), .max = DRBD_MAX_PEERS,
	  .sparse = true },
	{ 0 },
};

static const struct json_field disk_fields[] = {
	{ "target", JSON_MEMBER(convert_disk, target), .valid = name_valid },
	{ "source", JSON_MEMBER(convert_disk, source) },
	{ "dest", JSON_MEMBER(convert_disk, dest) },
	{ "switched", JSON_MEMBER(convert_disk, switched) },
	{ "sliced", JSON_MEMBER(convert_disk, sliced), .lenient = true },
	{ "no_direct_io", JSON_MEMBER(convert_disk, no_direct_io), .lenient = true },
	{ 0 },
};

static int parse_peers(const char *text, struct conversion *conv, struct ferry_error *err)
{
	g_auto(GStrv) names = g_strsplit(text, " ", DRBD_MAX_PEERS);

	for (conv->npeers = 0; names[conv->npeers]; conv->npeers++) {
		if (!name_valid(names[conv->npeers]))
			return error_fail(err, EINVAL, "invalid peer");
		g_strlcpy(conv->peers[conv->npeers], names[conv->npeers], NAME_SIZE);
	}
	return 0;
}

char *conversion_join_peers(const struct conversion *conv, const char *separator)
{
	GString *text = g_string_new(NULL);

	for (unsigned int i = 0; i < conv->npeers; i++)
		g_string_append_printf(text, "%s%s", i ? separator : "", conv->peers[i]);
	return g_string_free(text, false);
}

int conversion_from_json(struct json_object *obj, struct conversion *conv, struct ferry_error *err)
{
	struct json_object *disks = json_object_object_get(obj, "disks");
	uint64_t step;

	if (json_read_fields(obj, conversion_fields, conv, err) < 0 ||
	    parse_peers(json_get_string(obj, "peer"), conv, err) < 0 ||
	    json_read_u64(obj, "step", CONVERT_FINISH, &step, err) < 0 ||
	    (conv->has_replica &&
	     replica_from_json(json_object_object_get(obj, "replica"), &conv->replica, err) < 0))
		return -EINVAL;
	conv->step = (enum convert_step)step;
	if (conv->bootable && json_read_u64(obj, "epoch", UINT64_MAX, &conv->epoch, err) < 0)
		return -EINVAL;
	if (json_get_string(obj, "image_id")[0] &&
	    json_read_string(obj, "image_id", nonce_valid, conv->image_id, NONCE_SIZE, err) < 0)
		return -EINVAL;
	conv->xml = g_strdup(json_get_string(obj, "xml"));
	conv->params = g_strdup(json_get_string(obj, "params"));
	if (json_array_length(disks) > DRBD_MAX_VOLUMES)
		return error_fail(err, EINVAL, "too many disks");
	for (conv->ndisks = 0; conv->ndisks < json_array_length(disks); conv->ndisks++) {
		struct json_object *member = json_object_array_get_idx(disks, conv->ndisks);
		struct convert_disk *disk = &conv->disks[conv->ndisks];

		if (json_read_fields(member, disk_fields, disk, err) < 0)
			return -EINVAL;
		if (conversion_in_place(conv) &&
		    json_read_string(member, "lv", lvm_name_valid, disk->lv, sizeof disk->lv, err) <
			    0)
			return -EINVAL;
		g_strlcpy(disk->lv_uuid, json_get_string(member, "lv_uuid"), sizeof disk->lv_uuid);
		disk->bytes = (uint64_t)json_get_number(member, "bytes");
	}
	return 0;
}

void conversion_clear(struct conversion *conv)
{
	g_clear_pointer(&conv->xml, g_free);
	g_clear_pointer(&conv->params, g_free);
}

unsigned int conversion_switched(const struct conversion *conv)
{
	unsigned int count = 0;

	conversion_for_each_disk (disk, conv)
		count += disk->switched;
	return count;
}

int journal_read(const char *domain, struct conversion *conv, struct ferry_error *err)
{
	json_auto struct json_object *obj = NULL;
	int r = job_read_journal(&vm_conversion_journal, domain, &obj, err);

	if (r < 0)
		return r;
	g_strlcpy(conv->reached, json_get_string(obj, "reached"), sizeof conv->reached);
	r = conversion_from_json(obj, conv, err);
	return statefile_error(&vm_conversion_journal, domain, r, err);
}

struct json_object *conversion_to_json(const struct conversion *conv)
{
	struct json_object *obj = json_object_new_object();
	struct json_object *disks = json_object_new_array();
	g_autofree char *peers = conversion_join_peers(conv, " ");

	json_add_fields(obj, conversion_fields, conv);
	json_add_string(obj, "peer", peers);
	json_add_int(obj, "step", conv->step);
	json_add_u64(obj, "epoch", conv->epoch);
	json_add_string(obj, "image_id", conv->image_id);
	json_add(obj, "disks", disks);
	conversion_for_each_disk (disk, conv) {
		struct json_object *item = json_append_object(disks);

		json_add_fields(item, disk_fields, disk);
		json_add_string(item, "lv", disk->lv);
		json_add_string(item, "lv_uuid", disk->lv_uuid);
		json_add_u64(item, "bytes", disk->bytes);
	}
	if (conv->has_replica)
		json_add(obj, "replica", replica_to_json(&conv->replica));
	json_add_string(obj, "params", conv->params);
	json_add_string(obj, "xml", conv->xml);
	return obj;
}

int journal_write(const struct conversion *conv, struct ferry_error *err)
{
	json_auto struct json_object *obj = conversion_to_json(conv);

	json_add_string(obj, "command", "convert");
	json_add_string(obj, "reached", conv->reached);
	return job_write_journal(&vm_conversion_journal, conv->domain, obj, err);
}

int journal_delete(const struct conversion *conv, struct ferry_error *err)
{
	return statefile_remove(&vm_conversion_journal, conv->domain, err);
}
