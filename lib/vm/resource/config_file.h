/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A resource's domain XML file is often libvirt's own, which libvirt replaces when the guest is
 * defined, and deletes when it is undefined. Meanwhile it has a second name, NAME.xml.ferry-kept,
 * which outlasts a crash. A CONFIG that does not lead into libvirt's directory needs none.
 *
 * Functions return 0 or -errno, and can be repeated.
 */
#pragma once

#include "lib/util/error.h"

/* Give the file its second name, unless an interrupted run has done so. */
int config_file_keep(const char *config, struct ferry_error *err);

/* Restore the file from its second name. A different file in its place is set aside. */
int config_file_put_back(const char *config, struct ferry_error *err);

/* Read the file, by its second name if it has one. The caller frees *RET_XML. */
int config_file_read(const char *config, char **ret_xml, struct ferry_error *err);
