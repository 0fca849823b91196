dnl SPDX-License-Identifier: GPL-2.0-or-later
AC_PREREQ([2.69])
AC_INIT([ferry], [1.0.0], [], [ferry])
AC_CONFIG_SRCDIR([lib/util/error.h])
AC_CONFIG_AUX_DIR([build-aux])
AC_CONFIG_MACRO_DIRS([m4])
AC_REQUIRE_AUX_FILE([tap-driver.sh])
AM_INIT_AUTOMAKE([1.15 foreign subdir-objects no-define dist-xz no-dist-gzip
  -Wall -Wno-portability])
AM_SILENT_RULES([yes])

# What is missing is collected, and told once, with the packages to install.
ferry_missing_what=
ferry_missing_debian=
ferry_missing_fedora=
m4_ifndef([PKG_PROG_PKG_CONFIG],
  [m4_fatal([pkg.m4 not found: install pkg-config (Debian) or pkgconf-pkg-config (Fedora)])])

AC_PROG_CC
AM_PROG_AR
AC_PROG_RANLIB
AC_PROG_SED
AC_PROG_AWK
AC_PROG_MKDIR_P
PKG_PROG_PKG_CONFIG
AS_IF([test -z "$PKG_CONFIG"], [FERRY_MISSING([pkg-config], [pkg-config], [pkgconf-pkg-config])])

FERRY_NEED([LIBVIRT], [libvirt >= 9.0], [libvirt-dev], [libvirt-devel])
FERRY_NEED([BLKID], [blkid], [libblkid-dev], [libblkid-devel])
FERRY_NEED([DEVMAPPER], [devmapper], [libdevmapper-dev], [device-mapper-devel])
FERRY_NEED([LIBXML], [libxml-2.0], [libxml2-dev], [libxml2-devel])
FERRY_NEED([QUORUM], [libquorum], [libquorum-dev], [corosynclib-devel])
FERRY_NEED([PACEMAKER], [pacemaker-cib >= 2.1 pacemaker-fencing],
  [pacemaker-dev], [pacemaker-libs-devel])
# Its headers do not compile with our warnings.
PACEMAKER_CFLAGS=$(AS_ECHO([" $PACEMAKER_CFLAGS"]) | $SED 's/ -I/ -isystem /g')
FERRY_NEED([GLIB], [glib-2.0 >= 2.68], [libglib2.0-dev], [glib2-devel])
# That is the version of EL9. With these macros, the compiler warns of any newer function.
AC_DEFINE([GLIB_VERSION_MIN_REQUIRED], [GLIB_VERSION_2_68], [The oldest GLib.])
AC_DEFINE([GLIB_VERSION_MAX_ALLOWED], [GLIB_VERSION_2_68], [The newest interfaces of GLib.])
FERRY_NEED([CAPNG], [libcap-ng], [libcap-ng-dev], [libcap-ng-devel])
FERRY_NEED([SYSTEMD], [libsystemd], [libsystemd-dev], [systemd-devel])
FERRY_NEED([JSONC], [json-c >= 0.14], [libjson-c-dev], [json-c-devel])
FERRY_NEED([XXHASH], [libxxhash >= 0.8.0], [libxxhash-dev], [xxhash-devel])
FERRY_NEED([ZSTD], [libzstd >= 1.4.0], [libzstd-dev], [libzstd-devel])
FERRY_NEED([GNUTLS], [gnutls >= 3.6.13], [libgnutls28-dev], [gnutls-devel])
FERRY_NEED([SECCOMP], [libseccomp >= 2.5.0], [libseccomp-dev], [libseccomp-devel])
FERRY_NEED([CPG], [libcpg], [libcpg-dev], [corosynclib-devel])
FERRY_NEED([QB], [libqb >= 1.9], [libqb-dev], [libqb-devel])

AC_ARG_ENABLE([unit-tests],
  [AS_HELP_STRING([--enable-unit-tests],
    [build the unit tests; needs cmocka (default: if it is there)])],
  [], [enable_unit_tests=auto])
ferry_have_cmocka=no
AS_CASE([$enable_unit_tests],
  [no], [],
  [yes], [FERRY_NEED([CMOCKA], [cmocka], [libcmocka-dev], [libcmocka-devel])
          ferry_have_cmocka=yes],
  [PKG_CHECK_MODULES([CMOCKA], [cmocka], [ferry_have_cmocka=yes],
    [AC_MSG_WARN([cmocka is missing, so the unit tests will not be built.
    Debian: libcmocka-dev. Fedora: libcmocka-devel.])])])
AM_CONDITIONAL([HAVE_CMOCKA], [test "$ferry_have_cmocka" = yes])

# Large libraries are loaded on first use (lib/util/dynlib.h).
ferry_save_LIBS=$LIBS
AC_SEARCH_LIBS([dlopen], [dl], [], [FERRY_MISSING([dlopen()], [libc6-dev], [glibc-devel])])
AS_CASE([$ac_cv_search_dlopen], [-l*], [DL_LIBS=$ac_cv_search_dlopen], [DL_LIBS=])
LIBS=$ferry_save_LIBS
AC_SUBST([DL_LIBS])

AC_SEARCH_LIBS([pthread_create], [pthread], [],
  [FERRY_MISSING([pthread_create()], [libc6-dev], [glibc-devel])])
AS_CASE([$ac_cv_search_pthread_create], [-l*],
  [THREAD_LIBS=$ac_cv_search_pthread_create], [THREAD_LIBS=])
LIBS=$ferry_save_LIBS
AC_SUBST([THREAD_LIBS])

AC_CHECK_FUNC([close_range], [], [FERRY_MISSING([glibc >= 2.34], [libc6-dev], [glibc-devel])])

FERRY_REPORT_MISSING

AC_CHECK_TOOL([OBJDUMP], [objdump], [objdump])
FERRY_SONAME([cib], [$PACEMAKER_LIBS])
FERRY_SONAME([devmapper], [$DEVMAPPER_LIBS])
FERRY_SONAME([gnutls], [$GNUTLS_LIBS])
FERRY_SONAME([quorum], [$QUORUM_LIBS])
FERRY_SONAME([stonithd], [$PACEMAKER_LIBS])
FERRY_SONAME([virt], [$LIBVIRT_LIBS])
FERRY_SONAME([virt-qemu], [$LIBVIRT_LIBS])

# Only faster: some builds of xxhash look at run time what the processor has.
AC_MSG_CHECKING([whether xxhash chooses its code by the processor])
ferry_save_CPPFLAGS=$CPPFLAGS
CPPFLAGS="$CPPFLAGS $XXHASH_CFLAGS"
LIBS="$XXHASH_LIBS $LIBS"
AC_LINK_IFELSE([AC_LANG_PROGRAM([[#include <xxhash.h>
#include <xxh_x86dispatch.h>]], [[return XXH3_64bits("", 0) == 0;]])],
  [AC_MSG_RESULT([yes])
   AC_DEFINE([FERRY_XXH3_DISPATCH], [1], [xxh_x86dispatch.h is there, and what it declares.])],
  [AC_MSG_RESULT([no])])
CPPFLAGS=$ferry_save_CPPFLAGS
LIBS=$ferry_save_LIBS

AC_ARG_WITH([ocfdir],
  [AS_HELP_STRING([--with-ocfdir=DIR],
    [OCF root; agents go to DIR/resource.d/ferry @<:@/usr/lib/ocf@:>@])],
  [], [with_ocfdir=/usr/lib/ocf])
AS_CASE([$with_ocfdir], [/*|'${'*], [], [AC_MSG_ERROR([--with-ocfdir wants an absolute path])])
AC_SUBST([ocfdir], [$with_ocfdir])
AC_SUBST([agentdir], ['$(ocfdir)/resource.d/ferry'])

# Default to the prefix, not to pkg-config's paths, so that distcheck installs nothing outside it.
AC_ARG_WITH([udevdir],
  [AS_HELP_STRING([--with-udevdir=DIR], [udev's rules go to DIR/rules.d @<:@PREFIX/lib/udev@:>@])],
  [], [with_udevdir='${prefix}/lib/udev'])
AC_ARG_WITH([systemdsystemunitdir],
  [AS_HELP_STRING([--with-systemdsystemunitdir=DIR],
    [systemd's units @<:@PREFIX/lib/systemd/system@:>@])],
  [], [with_systemdsystemunitdir='${prefix}/lib/systemd/system'])
AS_CASE([$with_udevdir], [/*|'${'*], [], [AC_MSG_ERROR([--with-udevdir wants an absolute path])])
AS_CASE([$with_systemdsystemunitdir], [/*|'${'*], [],
  [AC_MSG_ERROR([--with-systemdsystemunitdir wants an absolute path])])
AC_SUBST([udevdir], [$with_udevdir])
AC_SUBST([systemdsystemunitdir], [$with_systemdsystemunitdir])

# None of these needs a library of its own, only programs at run time.
FERRY_FEATURE([containers], [ocf:ferry:container, which needs CRIU and a runtime])
FERRY_FEATURE([colo], [ocf:ferry:colo, which needs QEMU 11.1])
FERRY_FEATURE([xen], [Xen guests, which need libvirt's driver for Xen])
AS_IF([test "$enable_xen" = no], [AC_DEFINE([FERRY_WITHOUT_XEN], [1], [Xen guests are refused.])])

# --- Kinds of build -------------------------------------------------------------------------------
# The sources are C23, but for what the compilers of Debian 12, EL9 and SLES 15 lack.
FERRY_FLAGS([STD_CFLAGS], [-std=gnu23])
: "${STD_CFLAGS:=-std=gnu11}"

FERRY_FLAGS([WARN_CFLAGS],
  [-Wall -Wextra -Wshadow -Wformat=2 -Wstrict-prototypes -Wmissing-prototypes -Wundef dnl
   -Wno-unused-parameter])

AC_ARG_ENABLE([werror],
  [AS_HELP_STRING([--enable-werror], [warnings are errors])], [], [enable_werror=no])
AS_IF([test "$enable_werror" = yes], [WARN_CFLAGS="$WARN_CFLAGS -Werror"])

AC_ARG_ENABLE([sanitizers],
  [AS_HELP_STRING([--enable-sanitizers],
    [build with ASan, LSan and UBSan; every finding ends the program])],
  [], [enable_sanitizers=no])
SANITIZE_FLAGS=
AS_IF([test "$enable_sanitizers" = yes],
  [SANITIZE_FLAGS="-fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer"
   FERRY_TRY_LINK([$SANITIZE_FLAGS], [],
     [AC_MSG_ERROR([$CC cannot link with $SANITIZE_FLAGS.
    Debian: libgcc-12-dev (gcc) or libclang-rt-14-dev (clang).
    Fedora: libasan and libubsan (gcc) or compiler-rt (clang).])])])

# ASan intercepts xdr_*() and looks the real functions up at startup. If libtirpc is loaded only
# later, with libvirt, the first call to libvirtd jumps to address 0.
SANITIZE_LIBS=
AS_IF([test "$enable_sanitizers" = yes],
  [SANITIZE_LIBS="-Wl,--push-state,--no-as-needed,-l:libtirpc.so.3,--pop-state"])
AC_SUBST([SANITIZE_LIBS])

AC_ARG_ENABLE([fuzzers],
  [AS_HELP_STRING([--enable-fuzzers],
    [link tests/fuzz/* with libFuzzer (clang) instead of the corpus replayer])],
  [], [enable_fuzzers=no])
FUZZER_LINK=
AS_IF([test "$enable_fuzzers" = yes],
  [FERRY_TRY_LINK([-fsanitize=fuzzer],
     [int LLVMFuzzerTestOneInput(const unsigned char *d, unsigned long n);
      int LLVMFuzzerTestOneInput(const unsigned char *d, unsigned long n)
      { return d && n == 1 ? 0 : 0; }],
     [AC_MSG_ERROR([$CC cannot link with -fsanitize=fuzzer: use CC=clang.
    Debian: clang libclang-rt-14-dev. Fedora: clang compiler-rt.])])
   SANITIZE_FLAGS="$SANITIZE_FLAGS -fsanitize=fuzzer-no-link"
   FUZZER_LINK="-fsanitize=fuzzer"])
AC_SUBST([SANITIZE_FLAGS])
AC_SUBST([FUZZER_LINK])
AM_CONDITIONAL([FUZZERS], [test "$enable_fuzzers" = yes])

AC_ARG_ENABLE([fault-injection],
  [AS_HELP_STRING([--enable-fault-injection],
    [let tests stop or kill a helper at its named steps; never for production])],
  [], [enable_fault_injection=no])
AS_IF([test "$enable_fault_injection" = yes],
  [AC_DEFINE([FERRY_FAULT_INJECTION], [1], [Tests may inject faults at named steps.])])

AC_CONFIG_FILES([Makefile])
AC_OUTPUT

AS_ECHO(["
  $PACKAGE_NAME $PACKAGE_VERSION
  agents           $ocfdir/resource.d/ferry
  containers       $enable_containers
  COLO             $enable_colo
  Xen              $enable_xen
  unit tests       $ferry_have_cmocka
  sanitizers       $enable_sanitizers
  fuzzers          $enable_fuzzers
  fault injection  $enable_fault_injection
  werror           $enable_werror
"])
