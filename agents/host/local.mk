# SPDX-License-Identifier: GPL-2.0-or-later
# Configuration that keeps the host's services away from guests and their disks: ferry-host(7).

UDEV_RULES = agents/host/12-ferry.rules agents/host/59-ferry.rules

udevrulesdir = $(udevdir)/rules.d
udevrules_DATA = $(UDEV_RULES)
EXTRA_DIST += agents/host/ferry.rules
CLEANFILES += $(UDEV_RULES)

$(UDEV_RULES): agents/host/ferry.rules
	$(AM_V_GEN)$(MKDIR_P) $(@D) && cp $(srcdir)/agents/host/ferry.rules $@

libvirthookdir = $(sysconfdir)/libvirt/hooks/qemu.d
libvirthook_SCRIPTS = agents/host/ferry
EXTRA_DIST += agents/host/libvirt-hook.in
CLEANFILES += $(libvirthook_SCRIPTS)

agents/host/ferry: agents/host/libvirt-hook.in Makefile
	$(AM_V_GEN)$(MKDIR_P) $(@D) && $(SED) 's|@sbindir[@]|$(sbindir)|' $< >$@

libxlhookdir = $(sysconfdir)/libvirt/hooks/libxl.d
if WITH_XEN
libxlhook_SCRIPTS = agents/host/libxl.d/ferry
endif
EXTRA_DIST += agents/host/libxl-hook.in
CLEANFILES += agents/host/libxl.d/ferry

agents/host/libxl.d/ferry: agents/host/libxl-hook.in Makefile
	$(AM_V_GEN)$(MKDIR_P) $(@D) && $(SED) 's|@sbindir[@]|$(sbindir)|' $< >$@

unitdir = $(systemdsystemunitdir)
dist_unit_DATA = agents/host/ferry-verify.service agents/host/ferry-verify.timer

firewallddir = $(prefix)/lib/firewalld/services
dist_firewalld_DATA = agents/host/ferry.xml
if WITH_COLO
dist_firewalld_DATA += agents/host/ferry-colo.xml
endif

hostdatadir = $(pkgdatadir)/host
dist_hostdata_DATA = agents/host/lvmlocal.conf
dist_hostdata_SCRIPTS = agents/host/check-removal

if WITH_CONTAINERS
tcpclosedir = $(pkglibexecdir)/tcp-close
dist_tcpclose_SCRIPTS = agents/host/tcp-close/criu
runtimehelperdir = $(pkglibexecdir)/runtime
dist_runtimehelper_SCRIPTS = agents/host/runtime/criu
runtimehelper_SCRIPTS = agents/host/runtime/netavark
dist_hostdata_DATA += agents/host/restore-guard.nft
endif
EXTRA_DIST += agents/host/runtime/netavark.in
CLEANFILES += $(runtimehelper_SCRIPTS)

agents/host/runtime/netavark: agents/host/runtime/netavark.in Makefile
	$(AM_V_GEN)$(MKDIR_P) $(@D) && $(SED) 's|@pkgdatadir[@]|$(pkgdatadir)|' $< >$@

# Installed by hand, because most are renamed.
EXTRA_DIST += agents/host/apparmor-libvirt-qemu agents/host/ferryd.service \
	agents/host/ferry-recover.service agents/host/libpod.conf agents/host/multipath.conf \
	agents/host/pacemaker.conf

dest_apparmor = $(DESTDIR)$(sysconfdir)/apparmor.d/abstractions/libvirt-qemu.d
dest_multipath = $(DESTDIR)$(sysconfdir)/multipath/conf.d
dest_pacemaker = $(DESTDIR)$(systemdsystemunitdir)/pacemaker.service.d
dest_systemd = $(DESTDIR)$(systemdsystemunitdir)
dest_wants = $(dest_systemd)/multi-user.target.wants
dest_libpod = $(DESTDIR)$(systemdsystemunitdir)/libpod-.scope.d

install-data-local:
	$(MKDIR_P) "$(dest_apparmor)" "$(dest_multipath)" "$(dest_pacemaker)" "$(dest_wants)"
	$(MKDIR_P) "$(DESTDIR)$(sysconfdir)/ferry"
	$(INSTALL_DATA) $(srcdir)/agents/host/apparmor-libvirt-qemu "$(dest_apparmor)/ferry"
	$(INSTALL_DATA) $(srcdir)/agents/host/ferryd.service "$(dest_systemd)/ferryd.service"
	$(INSTALL_DATA) $(srcdir)/agents/host/ferry-recover.service "$(dest_systemd)"
	ln -sf ../ferry-recover.service "$(dest_wants)"
	$(INSTALL_DATA) $(srcdir)/agents/host/multipath.conf "$(dest_multipath)/ferry.conf"
	$(INSTALL_DATA) $(srcdir)/agents/host/pacemaker.conf "$(dest_pacemaker)/ferry.conf"
if WITH_CONTAINERS
	$(MKDIR_P) "$(dest_libpod)"
	$(INSTALL_DATA) $(srcdir)/agents/host/libpod.conf "$(dest_libpod)/ferry.conf"
endif

uninstall-local:
	rm -f "$(dest_apparmor)/ferry" "$(dest_multipath)/ferry.conf" \
		"$(dest_pacemaker)/ferry.conf" "$(dest_systemd)/ferryd.service" \
		"$(dest_libpod)/ferry.conf" "$(dest_systemd)/ferry-recover.service" \
		"$(dest_wants)/ferry-recover.service"
