# SPDX-License-Identifier: GPL-2.0-or-later
# For Fedora, RHEL 9 and its rebuilds, openSUSE and SLES 15 SP6.

%bcond_without containers
# RHEL builds its QEMU without COLO, and its libvirt without Xen.
%if 0%{?rhel}
%bcond_with colo
%bcond_with xen
%else
%bcond_without colo
%bcond_without xen
%endif

%{!?_unitdir:%global _unitdir %{_prefix}/lib/systemd/system}
# This is the same directory on every architecture.
%global commonlibdir %{_exec_prefix}/lib

Name:           ferry
Version:        1.0.0
Release:        1%{?dist}
Summary:        Pacemaker resource agents for live migration on DRBD
License:        GPL-2.0-or-later
Group:          Productivity/Clustering/HA
Source0:        %{name}-%{version}.tar.xz

BuildRequires:  binutils
BuildRequires:  gcc
BuildRequires:  make
BuildRequires:  systemd-rpm-macros
BuildRequires:  pkgconfig(blkid)
BuildRequires:  pkgconfig(devmapper)
BuildRequires:  pkgconfig(glib-2.0) >= 2.68
BuildRequires:  pkgconfig(gnutls) >= 3.6.13
BuildRequires:  pkgconfig(json-c) >= 0.14
BuildRequires:  pkgconfig(libcap-ng)
BuildRequires:  pkgconfig(libcpg)
BuildRequires:  pkgconfig(libqb) >= 1.9
BuildRequires:  pkgconfig(libquorum)
BuildRequires:  pkgconfig(libseccomp) >= 2.5.0
BuildRequires:  pkgconfig(libsystemd)
BuildRequires:  pkgconfig(libvirt) >= 9.0
BuildRequires:  pkgconfig(libxml-2.0)
BuildRequires:  pkgconfig(libxxhash) >= 0.8.0
BuildRequires:  pkgconfig(libzstd) >= 1.4.0
BuildRequires:  pkgconfig(pacemaker-cib) >= 2.1
BuildRequires:  pkgconfig(pacemaker-fencing)

# rpm cannot see the libraries that are loaded on first use (lib/util/dynlib.h).
%(for name in cib devmapper gnutls quorum stonithd virt virt-qemu; do
    objdump -p "$(gcc -print-file-name=lib$name.so)" | awk '
        /file format elf64/ { mark = "()(64bit)" }
        $1 == "SONAME" { print "Requires: " $2 mark }'
done 2>/dev/null)
Requires:       device-mapper
Requires:       kmod
Requires:       openssh-clients
Requires:       pacemaker
Requires:       pacemaker-cli
Requires:       procps
Requires:       tar
%if 0%{?suse_version}
Requires:       iproute2
Recommends:     qemu-tools
%else
Requires:       iproute
Recommends:     qemu-img
%if %{with colo}
Recommends:     iproute-tc
%endif
%endif
Recommends:     (drbd-utils or drbd9x-utils)
Recommends:     libvirt-client
Recommends:     libvirt-daemon-driver-qemu
Recommends:     libvirt-daemon-driver-storage-core
Recommends:     libvirt-daemon-proxy
Recommends:     lvm2
Recommends:     openssh-server
%if %{with containers}
Suggests:       criu
Suggests:       nftables
Suggests:       podman
%endif

%description
Ferry migrates virtual machines between the nodes of a Pacemaker cluster
without losing their memory, on single-primary DRBD or on shared storage.
With checkpoints, the memory also survives a stop of the whole cluster.

This package has the resource agents, the ferry command, an alert agent,
and a fence-peer handler for DRBD.

%prep
%autosetup

%build
# Units, DRBD's files and other nodes name the programs by this directory.
%configure --sbindir=%{_prefix}/sbin \
    --disable-silent-rules \
    --disable-unit-tests \
    --docdir=%{_datadir}/doc/%{name} \
    --with-systemdsystemunitdir=%{_unitdir} \
    %{!?with_colo:--disable-colo} \
    %{!?with_containers:--disable-containers} \
    %{!?with_xen:--disable-xen}
%make_build

%install
%make_install
ln -sf 12-ferry.rules %{buildroot}%{commonlibdir}/udev/rules.d/59-ferry.rules
%if !0%{?suse_version}
rm -r %{buildroot}%{_sysconfdir}/apparmor.d
%endif

%check
# The real tests need root and a cluster: see tests/check.
./ferry-vm --agent meta-data >/dev/null

%if 0%{?suse_version}
%pre
%service_add_pre ferryd.service ferry-recover.service ferry-verify.service ferry-verify.timer
%endif

%post
%if 0%{?suse_version}
%service_add_post ferryd.service ferry-recover.service ferry-verify.service ferry-verify.timer
%else
%{?systemd_post:%systemd_post ferryd.service ferry-verify.timer}
%endif
# Make libvirt find the hook. That does not affect running guests.
for unit in libvirtd.service virtqemud.service virtxend.service; do
    if systemctl --quiet is-active $unit 2>/dev/null; then
        systemctl reload $unit || :
    fi
done

%preun
check=%{_datadir}/%{name}/host/check-removal
if [ "$1" = 0 ] && [ -x $check ]; then
    $check || exit 1
fi
%if 0%{?suse_version}
%service_del_preun ferryd.service ferry-recover.service ferry-verify.service ferry-verify.timer
%else
%{?systemd_preun:%systemd_preun ferryd.service ferry-verify.timer}
%endif

%if 0%{?suse_version}
%postun
%service_del_postun ferryd.service ferry-verify.timer
%service_del_postun_without_restart ferry-recover.service ferry-verify.service
%endif

%if 0%{?fedora}%{?rhel}
%postun
%systemd_postun_with_restart ferryd.service
%endif

%files
%license COPYING
%doc %{_datadir}/doc/%{name}/
%{_prefix}/sbin/ferry*
%{_datadir}/%{name}/
%{_datadir}/bash-completion/completions/ferry
%{_mandir}/man7/*ferry*.7*
%{_mandir}/man8/ferry*.8*
%dir %{commonlibdir}/firewalld
%dir %{commonlibdir}/firewalld/services
%{commonlibdir}/firewalld/services/ferry*.xml
%dir %{commonlibdir}/ocf
%dir %{commonlibdir}/ocf/resource.d
%{commonlibdir}/ocf/resource.d/ferry/
%{commonlibdir}/udev/rules.d/*-ferry.rules
%{_unitdir}/ferry*
%{_unitdir}/multi-user.target.wants/
%{_unitdir}/pacemaker.service.d/
%dir %{_sysconfdir}/ferry
%dir %{_sysconfdir}/multipath/conf.d
%config(noreplace) %{_sysconfdir}/multipath/conf.d/ferry.conf
# The hooks are programs, which an upgrade must replace.
%{_sysconfdir}/libvirt/hooks/*.d/
%if %{with containers}
%{_libexecdir}/%{name}/
%{_unitdir}/libpod-.scope.d/
%endif
%if 0%{?suse_version}
%dir %{_sysconfdir}/apparmor.d/abstractions/libvirt-qemu.d
%config(noreplace) %{_sysconfdir}/apparmor.d/abstractions/libvirt-qemu.d/ferry
%endif

%changelog
* Sat Jan 02 2027 Ferry maintainers <maintainers@ferry.invalid> - 1.0.0-1
- First package.
