/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Notes of lost memory, for the alert agent. */
#include "lib/alert/note.h"

#include <glib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/util/io.h"

void alert_note_event(const char *event, const char *detail)
{
	g_autofree char *guest = NULL, *path = NULL, *text = NULL;
	const char *colon;

	if (strcmp(event, "memory-abandoned") != 0)
		return;
	colon = g_strrstr(detail, ": ");
	if (!colon)
		return;
	guest = g_strdelimit(g_strndup(detail, (size_t)(colon - detail)), "/", '_');
	path = g_strconcat(ALERT_NOTE_DIR "/", guest, ALERT_NOTE_SUFFIX, NULL);
	text = g_strdup_printf("%" G_GINT64_FORMAT "%s", g_get_real_time(), colon + 1);
	/* Pacemaker's umask would keep other users from listing the directory. */
	if (io_make_dirs(ALERT_NOTE_DIR, 0755) == 0 && chmod(ALERT_NOTE_DIR, 0755) == 0)
		io_replace_file(path, text, strlen(text), 0644);
}
