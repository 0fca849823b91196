/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The result of layout_build(), or a part of it, in the languages of the two cluster shells. Only
 * what layout_build() uses is covered. The caller frees the text. Sources: crm(8), pcs(8).
 */
#pragma once

#include <libxml/tree.h>

/* For "crm configure load update FILE". */
char *resources_format_crm(const xmlNode *configuration);

/* A shell script that edits a copy of the CIB, and pushes the difference. */
char *resources_format_pcs(const xmlNode *configuration);
