# SPDX-License-Identifier: GPL-2.0-or-later
# `make rpm` builds the binary and source packages from the tarball. RPMBUILD_FLAGS takes options
# such as "--without xen".

EXTRA_DIST += rpm/ferry.spec rpm/ferry.rpmlintrc

.PHONY: rpm
rpm: dist
	rm -rf build-rpm
	env -u MAKEFLAGS -u MFLAGS -u MAKELEVEL rpmbuild -ta $(RPMBUILD_FLAGS) \
		--define "_topdir $(abs_builddir)/build-rpm" $(distdir).tar.xz
	mv build-rpm/RPMS/*/*.rpm build-rpm/SRPMS/*.rpm .
	rm -rf build-rpm
