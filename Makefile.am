# SPDX-License-Identifier: GPL-2.0-or-later
#
# One non-recursive build. Each directory lists its files in its own local.mk; paths there start at
# the top of the tree, as #include lines do.

ACLOCAL_AMFLAGS = -I m4

AM_CPPFLAGS = -I$(top_srcdir) -D_GNU_SOURCE \
	-DFERRY_SBINDIR='"$(sbindir)"' -DFERRY_PKGDATADIR='"$(pkgdatadir)"' \
	-DFERRY_PKGLIBEXECDIR='"$(pkglibexecdir)"' -DFERRY_AGENTDIR='"$(agentdir)"' \
	$(BLKID_CFLAGS) $(CAPNG_CFLAGS) $(DEVMAPPER_CFLAGS) $(GLIB_CFLAGS) $(GNUTLS_CFLAGS) \
	$(JSONC_CFLAGS) $(LIBVIRT_CFLAGS) $(LIBXML_CFLAGS) $(PACEMAKER_CFLAGS) $(QB_CFLAGS) \
	$(SECCOMP_CFLAGS) $(SYSTEMD_CFLAGS) $(XXHASH_CFLAGS) $(ZSTD_CFLAGS)
AM_CFLAGS = $(STD_CFLAGS) $(WARN_CFLAGS) $(SANITIZE_FLAGS)

# Every program is offered every library, and keeps those that it calls: monitors run often, and
# pay for each library that they load.
AM_LDFLAGS = $(SANITIZE_FLAGS) $(SANITIZE_LIBS) -Wl,--as-needed
LDADD = libferry.a \
	$(BLKID_LIBS) $(CAPNG_LIBS) $(CMOCKA_LIBS) $(CPG_LIBS) $(GLIB_LIBS) \
	$(GNUTLS_LIBS) $(JSONC_LIBS) $(LIBXML_LIBS) $(QB_LIBS) $(SECCOMP_LIBS) \
	$(SYSTEMD_LIBS) $(XXHASH_LIBS) $(ZSTD_LIBS) $(PACEMAKER_LIBS) $(DL_LIBS) $(THREAD_LIBS)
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
EXTRA_DIST = .ci/run .clang-format .github/workflows/check.yml .gitignore

include lib/local.mk
include helpers/local.mk
include agents/local.mk
include agents/host/local.mk
include debian/local.mk
include rpm/local.mk
include doc/local.mk
include tests/local.mk
