/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzz the events2 parser. A rejected line must leave the state unchanged. */
#include <glib.h>
#include <stdlib.h>
#include <string.h>

#include "lib/drbd/events.h"
#include "lib/drbd/generation.h"
#include "tests/fuzz/fuzz.h"

static void check_invariants(const struct drbd_state *state)
{
	char reason[512];

	must(state->nvolumes <= DRBD_MAX_VOLUMES && state->npeers <= DRBD_MAX_PEERS);
	for (unsigned int i = 1; i < state->nvolumes; i++)
		must(state->volumes[i - 1].volume < state->volumes[i].volume);
	for (unsigned int i = 0; i < state->npeers; i++)
		must(state->peers[i].nvolumes <= DRBD_MAX_VOLUMES);
	must(!drbd_fully_redundant(state) || (state->exists && drbd_all_uptodate(state)));
	drbd_redundancy_text(state, reason, sizeof reason);
	must((state->exists && !drbd_degradation(state)) == (*reason == '\0'));
	must(drbd_peers_current(state, reason, sizeof reason) == (*reason == '\0'));
	must(!drbd_fully_redundant(state) || drbd_peers_current(state, reason, sizeof reason));
}

/* The same input serves as the output of drbdsetup get-gi. */
static void check_history(const char *data, size_t size)
{
	g_autofree char *history = g_strndup(size > 0 ? data : "", size);
	g_autofree char *generation = drbd_generation_of(history);

	must(!generation || drbd_history_includes(history, generation));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct drbd_state state, before; /* large */
	const char *p = (const char *)data, *end = p + size;

	check_history(p, size);
	drbd_state_init(&state, "r0");
	while (p < end) {
		const char *nl = memchr(p, '\n', (size_t)(end - p));
		size_t len = (size_t)((nl ? nl : end) - p);
		struct ferry_error err = FERRY_ERROR_INIT;

		memcpy(&before, &state, sizeof state);
		if (drbd_state_feed(&state, p, len, &err) < 0) {
			must(err.code != 0);
			must(memcmp(&before, &state, sizeof state) == 0);
		}
		p += len + 1;
	}
	check_invariants(&state);
	return 0;
}
