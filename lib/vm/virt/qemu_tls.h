/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The directory of QEMU's certificates for migration and COLO, which ferry setup creates. */
#pragma once

#include <glib.h>

/* libvirt's default. */
#define QEMU_TLS_DIR "/etc/pki/qemu"

/*
 * Ferry's certificates go here if the default directory has the administrator's own. libvirt's
 * AppArmor profile covers this path.
 */
#define QEMU_TLS_SUBDIR QEMU_TLS_DIR "/ferry"

/* The directory that is in use. */
static inline const char *qemu_tls_dir(void)
{
	return g_file_test(QEMU_TLS_SUBDIR, G_FILE_TEST_IS_DIR) ? QEMU_TLS_SUBDIR : QEMU_TLS_DIR;
}
