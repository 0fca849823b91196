# SPDX-License-Identifier: GPL-2.0-or-later
#
# One non-recursive build. Each room lists its files in its own local.mk; paths there start at the
# top of the tree, as #include lines do.

ACLOCAL_AMFLAGS = -I m4

AM_CPPFLAGS = -I$(top_srcdir) -D_GNU_SOURCE $(LIBVIRT_CFLAGS) $(DEVMAPPER_CFLAGS) $(BLKID_CFLAGS) \
	$(LIBXML_CFLAGS) $(JSONC_CFLAGS) $(XXHASH_CFLAGS) $(ZSTD_CFLAGS) $(GNUTLS_CFLAGS) $(QB_CFLAGS) \
	$(SECCOMP_CFLAGS) -DFERRY_SBINDIR='"$(sbindir)"' -DFERRY_PKGDATADIR='"$(pkgdatadir)"'
AM_CFLAGS = -std=gnu11 $(WARN_CFLAGS) $(SANITIZE_FLAGS)
AM_LDFLAGS = $(SANITIZE_FLAGS) $(SANITIZE_LIBS)
ARFLAGS = cr

# The agents' directory is not under the prefix: distcheck must not install into the machine's own.
AM_DISTCHECK_CONFIGURE_FLAGS = --with-ocfdir=$$dc_install_base/lib/ocf --enable-werror

noinst_LIBRARIES =
noinst_PROGRAMS =
sbin_PROGRAMS =
check_PROGRAMS =
TESTS =
BUILT_SOURCES =
CLEANFILES =
EXTRA_DIST = HACKING.md .ci/run .gitignore

include lib/local.mk
include helpers/local.mk
include agents/local.mk
include host/local.mk
include doc/local.mk
include tests/local.mk
