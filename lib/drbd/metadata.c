/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads and edits a dump of DRBD 9's metadata. */
/* Pure: no I/O, no clock. */
#include "lib/drbd/metadata.h"

#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <string.h>

#define BLOCK 4096
#define SECTORS_MAX (UINT64_C(1) << 41)
/* DRBD 9 attaches a disk as UpToDate, whatever the fencing policy, unless a peer has this flag. */
#define MDF_PEER_FENCING 0x4

/* The text after the first KEY that follows SECTION, or NULL. */
static const char *find_value(const char *dump, const char *section, const char *key)
{
	const char *found = strstr(dump, section);

	found = found ? strstr(found, key) : NULL;
	return found && strchr(found, ';') ? found + strlen(key) : NULL;
}

/* Returns find_value() as a number, or 0 if there is none. */
static uint64_t get_number(const char *dump, const char *section, const char *key)
{
	const char *value = find_value(dump, section, key);

	return value ? g_ascii_strtoull(value, NULL, 0) : 0;
}

static bool set_value(GString *dump, const char *section, const char *key, const char *value)
{
	const char *old = find_value(dump->str, section, key);
	const gssize offset = old ? old - dump->str : 0;

	if (!old)
		return false;
	g_string_erase(dump, offset, (gssize)strcspn(old, ";"));
	g_string_insert(dump, offset, value);
	return true;
}

static uint64_t divide_up(uint64_t number, uint64_t unit)
{
	return number / unit + (number % unit != 0);
}

/* Whether the first BITS of the first bitmap are there, and clear. Its padding can be anything. */
static bool is_clear(const char *dump, uint64_t bits)
{
	const char *text = find_value(dump, "", "\nbitmap[0] {");

	if (!text)
		return false;
	while (bits > 0) {
		uint64_t words = 1, word;
		char *end;

		text += strspn(text, " \n;");
		if (*text == '#') {
			text += strcspn(text, "\n");
			continue;
		}
		word = g_ascii_strtoull(text, &end, 0);
		if (strncmp(end, " times ", strlen(" times ")) == 0) {
			words = MIN(word, bits);
			word = g_ascii_strtoull(end + strlen(" times "), &end, 0);
		}
		if (*end != ';' || word << (64 - MIN(bits, 64)) != 0)
			return false;
		bits -= MIN(words * 64, bits);
		text = end;
	}
	return true;
}

int drbd_metadata_parse(const char *dump, struct drbd_metadata *ret_metadata)
{
	const uint64_t sectors = get_number(dump, "", "\nla-size-sect ");
	const uint64_t log_blocks = get_number(dump, "", "\nal-stripes ") *
				    get_number(dump, "", "\nal-stripe-size-4k ");

	*ret_metadata = (struct drbd_metadata){
		.max_peers = (unsigned int)get_number(dump, "", "\nmax-peers "),
		.node_id = (int)get_number(dump, "", "\nnode-id "),
		.current_uuid = get_number(dump, "", "\ncurrent-uuid "),
		.data_bytes = sectors * 512,
		.bytes_per_bit = get_number(dump, "", "\nbm-byte-per-bit "),
		.fixed_bytes = (log_blocks + 1) * BLOCK,
	};
	if (!find_value(dump, "\nnode-id ", "\nla-size-sect ") || sectors > SECTORS_MAX ||
	    log_blocks == 0 || ret_metadata->max_peers == 0 || ret_metadata->bytes_per_bit < BLOCK)
		return -EINVAL;
	ret_metadata->is_clean =
		sectors > 0 && !strstr(dump, "\nThis_is_an_unclean") &&
		is_clear(dump, divide_up(sectors * 512, ret_metadata->bytes_per_bit));
	return 0;
}

bool drbd_metadata_has_generation(const char *dump, uint64_t uuid)
{
	/* The lowest bit only says whether the node was Primary. */
	for (const char *hex = dump; (hex = strstr(hex, "0x")); hex++)
		if ((g_ascii_strtoull(hex, NULL, 16) | 1) == (uuid | 1))
			return true;
	return false;
}

/* Returns the number of 64-bit words that one peer's bitmap needs to cover BYTES. */
static uint64_t count_words(const struct drbd_metadata *metadata, uint64_t bytes)
{
	return divide_up(divide_up(bytes, metadata->bytes_per_bit), 64);
}

uint64_t drbd_metadata_bytes(const struct drbd_metadata *metadata, uint64_t covered_bytes)
{
	return metadata->fixed_bytes +
	       divide_up(count_words(metadata, covered_bytes) * 8 * DRBD_PEER_SLOTS, BLOCK) * BLOCK;
}

static GString *without_bitmaps(const char *dump, unsigned int slots)
{
	const char *end = strstr(dump, "\nbitmap[0]");
	GString *text = g_string_new_len(dump, end ? end - dump : -1);

	for (unsigned int i = 0; i < slots; i++)
		g_string_append_printf(text, "\nbitmap[%u] {\n}\n", i);
	return text;
}

char *drbd_metadata_add_slots(const char *dump)
{
	GString *text = without_bitmaps(dump, DRBD_PEER_SLOTS);
	const bool complete = set_value(text, "", "\nmax-peers ", G_STRINGIFY(DRBD_PEER_SLOTS));

	return g_string_free(text, !complete);
}

void drbd_metadata_strip(char *dump)
{
	char *end = strstr(dump, "\n# bm-bytes");

	if (end)
		*end = '\0';
}

char *drbd_metadata_complete(const char *dump, const char *old, int node_id, int peer_id)
{
	g_autofree char *own = g_strdup_printf("%d", node_id);
	g_autofree char *peer = g_strdup_printf("\npeer[%d]", peer_id);
	/* The current UUID comes first, and then the bitmap's. */
	g_autofree char *uuid = g_strdup_printf("0x%016" PRIX64, get_number(old, "\nuuid {", "; "));
	g_autofree char *sectors =
		g_strdup_printf("%" PRIu64, get_number(old, "", "\nla-size-sect "));
	g_autofree char *flags =
		g_strdup_printf("0x%08" PRIX64,
				get_number(dump, "\npeer[0]", " flags ") | MDF_PEER_FENCING);
	GString *text = without_bitmaps(dump, 1);
	const bool complete =
		get_number(old, "", "\nuuid {") == get_number(dump, "", "\ncurrent-uuid ") &&
		set_value(text, "", "\nnode-id ", own) &&
		set_value(text, "", "\nla-size-sect ", sectors) &&
		set_value(text, "\npeer[0]", " flags ", "0x00000000") &&
		set_value(text, peer, " flags ", flags) &&
		set_value(text, peer, " bitmap-index ", "0") &&
		set_value(text, peer, " bitmap-uuid ", uuid);

	return g_string_free(text, !complete);
}
