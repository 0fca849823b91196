/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Notes of lost memory, from the resource agents to the alert agent on the same node.
 *
 * An action that gives up a guest's memory still succeeds, so Pacemaker knows nothing of the loss.
 * A node attribute would abort the transition. Instead the action leaves a file, which the alert
 * agent finds when Pacemaker calls it with the action's result.
 */
#pragma once

/* Not below /run/ferry, which only root can enter. A file has its guest's name. */
#define ALERT_NOTE_DIR "/run/ferry-alert"
#define ALERT_NOTE_SUFFIX ".lost"

/*
 * Write a note, "TIME REASON", if the trace EVENT is "memory-abandoned", whose DETAIL is
 * "GUEST: REASON". Every user can read it. Errors are ignored.
 */
void alert_note_event(const char *event, const char *detail);
