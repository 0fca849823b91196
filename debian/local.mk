# SPDX-License-Identifier: GPL-2.0-or-later
# `make deb` builds a package for this release of Debian, from what `make dist` would ship.

EXTRA_DIST += \
	debian/changelog \
	debian/control \
	debian/copyright \
	debian/postinst \
	debian/prerm \
	debian/rules \
	debian/source/format

.PHONY: deb
deb:
	rm -rf build-deb && mkdir build-deb
	$(MAKE) $(AM_MAKEFLAGS) distdir distdir=build-deb/$(PACKAGE)
	cd build-deb/$(PACKAGE) && env -u MAKEFLAGS -u MFLAGS -u MAKELEVEL \
		dpkg-buildpackage --build=binary --no-sign
	mv build-deb/$(PACKAGE)_*.deb .
	rm -rf build-deb
