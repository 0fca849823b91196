/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Advice for crmsh or for pcs. */
/* Pure: no I/O, no clock. */
#include "lib/util/cluster_shell.h"

#include <glib.h>
#include <string.h>

/* These apply in order. The last two cover the commands that the shells spell alike. */
static const struct {
	const char *crm, *pcs;
} commands[] = {
	{ "crm configure delete %s", "cibadmin --delete --xpath \"//*[@id='%s']\"" },
	{ "crm configure property", "pcs property set" },
	{ "crm configure show", "pcs constraint config --full" },
	{ "crm node attribute %s delete %s", "pcs node attribute %s %s=" },
	{ "crm node attribute %s set %s ", "pcs node attribute %s %s=" },
	{ "crm node online", "pcs node unstandby" },
	{ "crm node ready", "pcs node unmaintenance" },
	{ "crm resource maintenance ID off", "pcs resource meta ID maintenance=" },
	{ "crm resource meta %s set resource-stickiness ",
	  "pcs resource meta %s resource-stickiness=" },
	{ "crm resource move", "pcs resource move-with-constraint" },
	{ "crm resource start", "pcs resource enable" },
	{ "crm resource stop", "pcs resource disable" },
	{ "crm node ", "pcs node " },
	{ "crm resource ", "pcs resource " },
};

static bool uses_pcs;

void cluster_shell_use_pcs(bool pcs)
{
	uses_pcs = pcs;
}

const char *for_shell(const char *text)
{
	g_autoptr(GString) translated = NULL;

	if (!uses_pcs)
		return text;
	translated = g_string_new(text);
	for (size_t i = 0; i < G_N_ELEMENTS(commands); i++)
		g_string_replace(translated, commands[i].crm, commands[i].pcs, 0);
	return g_intern_string(translated->str);
}

char *shell_word(const char *word)
{
	const size_t plain = strspn(word, G_CSET_a_2_z G_CSET_A_2_Z G_CSET_DIGITS "_/.,:=@+-");

	return plain > 0 && !word[plain] ? g_strdup(word) : g_shell_quote(word);
}
