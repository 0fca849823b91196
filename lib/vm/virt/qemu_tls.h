/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where the certificates are with which QEMU migrates and replicates. ferry setup makes them. */
#pragma once

#include <glib.h>

/* libvirt's default. */
#define QEMU_TLS_DIR "/etc/pki/qemu"

/* Ferry's, if the default has the administrator's. libvirt's AppArmor profile covers it. */
#define QEMU_TLS_SUBDIR QEMU_TLS_DIR "/ferry"

/* The one that is in use. */
static inline const char *qemu_tls_dir(void)
{
	return g_file_test(QEMU_TLS_SUBDIR, G_FILE_TEST_IS_DIR) ? QEMU_TLS_SUBDIR : QEMU_TLS_DIR;
}
