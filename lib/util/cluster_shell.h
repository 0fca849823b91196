/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Advice in the language of the cluster shell that the node has. Messages are written for crmsh,
 * which RHEL does not ship. Sources: crm(8), pcs(8).
 */
#pragma once

#include <stdbool.h>

/* Choose pcs or crmsh for this process. The default is crmsh. */
void cluster_shell_use_pcs(bool pcs);

/*
 * Translate the commands in the printf format TEXT, as gettext() would. The result takes the same
 * arguments, and is valid as long as TEXT.
 */
const char *for_shell(const char *text) __attribute__((format_arg(1)));

/* WORD for a printed command: quoted only if a shell would change it. The caller frees it. */
char *shell_word(const char *word);
