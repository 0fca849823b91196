# SPDX-License-Identifier: GPL-2.0-or-later
# ocf:ferry:vm against a real libvirtd and QEMU: tests/virt/*.t, as root. lib.sh says how.

EXTRA_DIST += tests/virt/lib.sh

dist_check_SCRIPTS += tests/virt/identity.t
