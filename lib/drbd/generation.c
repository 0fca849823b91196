/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The comparison of DRBD's data generations. */
/* Pure: no I/O, no clock. */
#include "lib/drbd/generation.h"

#include <glib.h>
#include <inttypes.h>

#define UUIDS_PER_VOLUME 4
/* The positions of flags in a line, the latter for DRBD 9. Source: drbdadm show-gi. */
#define FIELD_CONSISTENT 4
#define FIELD_CRASHED_PRIMARY 7

/*
 * Parse a generation's UUID, without its lowest bit, which only gives the role. Returns 0, which
 * DRBD uses for "none", if TEXT is invalid.
 */
static uint64_t parse_uuid(const char *text)
{
	guint64 uuid = 0;

	if (!text || !g_ascii_string_to_unsigned(text, 16, 0, G_MAXUINT64, &uuid, NULL))
		return 0;
	return uuid & ~UINT64_C(1);
}

/* Split HISTORY into one line for each volume. The caller frees the result. */
static char **split_volumes(const char *history)
{
	g_autofree char *copy = g_strdup(history);

	return g_strsplit(g_strchomp(copy), "\n", 0);
}

char *drbd_generation_of(const char *history)
{
	g_auto(GStrv) volumes = split_volumes(history);
	g_autoptr(GString) generation = g_string_new(NULL);

	for (size_t i = 0; volumes[i]; i++) {
		g_auto(GStrv) fields = g_strsplit(volumes[i], ":", 0);
		const uint64_t current = parse_uuid(fields[0]);

		if (current == 0)
			return NULL;
		g_string_append_printf(generation, "%s%016" PRIX64, i > 0 ? "," : "", current);
	}
	return generation->len > 0 ? g_strdup(generation->str) : NULL;
}

/* Whether the first output of get-gi in LINE has UUID. */
static bool record_includes(const char *line, uint64_t uuid)
{
	g_auto(GStrv) fields = g_strsplit(line, ":", 0);

	for (size_t i = 0; uuid != 0 && i < UUIDS_PER_VOLUME && fields[i]; i++)
		if (parse_uuid(fields[i]) == uuid)
			return true;
	return false;
}

/* Source: the rule bitmap-self-other in drbd_uuid_compare(). */
static bool volume_includes(const char *line, uint64_t uuid)
{
	g_auto(GStrv) records = g_strsplit(line, " ", 0);

	for (char **record = records; *record; record++)
		if (record_includes(*record, uuid))
			return true;
	return false;
}

bool drbd_history_includes(const char *history, const char *generation)
{
	g_auto(GStrv) volumes = split_volumes(history);
	g_auto(GStrv) uuids = g_strsplit(generation, ",", 0);
	size_t matched = 0;

	if (!uuids[0] || g_strv_length(volumes) > g_strv_length(uuids) + 1)
		return false;
	for (size_t i = 0; volumes[i] && uuids[matched]; i++) {
		if (volume_includes(volumes[i], parse_uuid(uuids[matched])))
			matched++;
		else if (i == 0)
			return false;
	}
	return !uuids[matched];
}

static bool generation_includes(const char *generation, const char *other)
{
	g_autofree char *history = g_strdelimit(g_strdup(generation), ",", '\n');

	return drbd_history_includes(history, other);
}

bool drbd_generations_match(const char *a, const char *b)
{
	return a && b && (generation_includes(a, b) || generation_includes(b, a));
}

bool drbd_histories_unrelated(const char *history, const char *other)
{
	g_auto(GStrv) volumes = split_volumes(history), others = split_volumes(other);
	g_autofree char *generation = drbd_generation_of(history),
			*theirs = drbd_generation_of(other);

	for (size_t i = 0; generation && theirs && volumes[i] && others[i]; i++) {
		g_auto(GStrv) fields = g_strsplit(volumes[i], ":", 0);
		bool related = false;

		for (size_t j = 0; j < UUIDS_PER_VOLUME && fields[j]; j++)
			related |= record_includes(others[i], parse_uuid(fields[j]));
		if (!related)
			return true;
	}
	return false;
}

bool drbd_history_supersedes(const char *history, unsigned int index, const char *line)
{
	g_auto(GStrv) volumes = split_volumes(history), fields = g_strsplit(line, ":", 0);

	if (g_strv_length(fields) <= FIELD_CONSISTENT)
		return false;
	return g_str_equal(fields[FIELD_CONSISTENT], "0") ||
	       (index < g_strv_length(volumes) &&
		volume_includes(volumes[index], parse_uuid(fields[0])));
}

bool drbd_history_has_crash(const char *history)
{
	g_auto(GStrv) fields = g_strsplit(history, ":", 0);

	return g_strv_length(fields) > FIELD_CRASHED_PRIMARY &&
	       g_str_equal(fields[FIELD_CRASHED_PRIMARY], "1");
}

bool drbd_history_seems_ahead(const char *history)
{
	g_auto(GStrv) volumes = split_volumes(history);

	for (char **line = volumes; *line; line++) {
		g_auto(GStrv) fields = g_strsplit(*line, ":", 0);

		if (parse_uuid(fields[0]) != 0 && parse_uuid(fields[1]) != 0 &&
		    !g_str_equal(fields[0], fields[1]))
			return true;
	}
	return false;
}

bool drbd_history_shares_current(const char *history)
{
	g_auto(GStrv) volumes = split_volumes(history);

	for (char **line = volumes; *line; line++) {
		g_auto(GStrv) fields = g_strsplit(*line, ":", 0);

		if (parse_uuid(fields[0]) != 0 && parse_uuid(fields[0]) == parse_uuid(fields[1]) &&
		    !g_str_equal(fields[0], fields[1]))
			return true;
	}
	return false;
}
