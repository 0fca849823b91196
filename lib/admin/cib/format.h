/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Formats the result of layout_build(), or a part of it, for crmsh and pcs. Only the elements that
 * layout_build() uses are covered. The caller frees the text. Sources: crm(8), pcs(8).
 */
#pragma once

#include <libxml/tree.h>

/* Returns a file for "crm configure load update FILE". */
char *resources_format_crm(const xmlNode *configuration);

/* Returns a shell script that edits a copy of the CIB, and pushes the difference. */
char *resources_format_pcs(const xmlNode *configuration);
