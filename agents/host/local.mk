# SPDX-License-Identifier: GPL-2.0-or-later
# What the host's own programs are told, so that they leave guests and their disks alone; doc/man/ferry-host.7 explains it.

UDEV_RULES = agents/host/12-ferry.rules agents/host/59-ferry.rules

udevrulesdir = $(udevdir)/rules.d
udevrules_DATA = $(UDEV_RULES)
EXTRA_DIST += agents/host/ferry.rules
CLEANFILES += $(UDEV_RULES)

$(UDEV_RULES): agents/host/ferry.rules
	$(AM_V_GEN)$(MKDIR_P) $(@D) && cp $(srcdir)/agents/host/ferry.rules $@

# Each has another name in its own place.
EXTRA_DIST += agents/host/apparmor-libvirt-qemu agents/host/ferryd.service agents/host/lvmlocal.conf agents/host/multipath.conf agents/host/pacemaker.conf

pieces_apparmor = $(DESTDIR)$(sysconfdir)/apparmor.d/abstractions/libvirt-qemu.d
pieces_multipath = $(DESTDIR)$(sysconfdir)/multipath/conf.d
pieces_pacemaker = $(DESTDIR)$(systemdsystemunitdir)/pacemaker.service.d
pieces_systemd = $(DESTDIR)$(systemdsystemunitdir)
pieces_lvm = $(DESTDIR)$(pkgdatadir)/host

install-data-local:
	$(MKDIR_P) "$(pieces_apparmor)" "$(pieces_multipath)" "$(pieces_pacemaker)" "$(pieces_systemd)" "$(pieces_lvm)"
	$(MKDIR_P) "$(DESTDIR)$(sysconfdir)/ferry"
	$(INSTALL_DATA) $(srcdir)/agents/host/apparmor-libvirt-qemu "$(pieces_apparmor)/ferry"
	$(INSTALL_DATA) $(srcdir)/agents/host/ferryd.service "$(pieces_systemd)/ferryd.service"
	$(INSTALL_DATA) $(srcdir)/agents/host/multipath.conf "$(pieces_multipath)/ferry.conf"
	$(INSTALL_DATA) $(srcdir)/agents/host/pacemaker.conf "$(pieces_pacemaker)/ferry.conf"
	$(INSTALL_DATA) $(srcdir)/agents/host/lvmlocal.conf "$(pieces_lvm)/lvmlocal.conf"

uninstall-local:
	rm -f "$(pieces_apparmor)/ferry" "$(pieces_multipath)/ferry.conf" "$(pieces_pacemaker)/ferry.conf" \
		"$(pieces_systemd)/ferryd.service" "$(pieces_lvm)/lvmlocal.conf"
