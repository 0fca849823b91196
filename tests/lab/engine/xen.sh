# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Nodes as Xen's dom0, inside QEMU. README.md describes the interface of an engine.

# shellcheck source=tests/lab/engine/qemu.sh
. "$FERRY_LAB/engine/qemu.sh"

# Debian 13's Xen has no shadow paging, without which a PV guest cannot migrate live.
# shellcheck disable=SC2034 # used by lib/lab.sh
ENGINE_RELEASE=bookworm-xen
# shellcheck disable=SC2034 # used by qemu.sh
FERRY_LAB_QEMU_ACCEL=${FERRY_LAB_QEMU_ACCEL:-tcg}

qemu_copy_kernel() { qemu_unpack "$1" kernel && gzip -dc "$2"/boot/xen-*.gz >xen; }

# Xen's console takes the second serial port. dom0 finds its disks' interrupts through ACPI.
# shellcheck disable=SC2034 # used by qemu.sh
qemu_boot() {
	dom0_cmdline=$(echo "$1" | sed 's/console=ttyS1/console=hvc0/; s/acpi=noirq//; s/,/,,/g')
	boot_kernel=$BOOT/xen
	boot_initrd="$BOOT/kernel $dom0_cmdline,$BOOT/initramfs"
	boot_append="dom0_mem=$((MEMORY_MIB - 512))M,max:$((MEMORY_MIB - 512))M console=com2"
	boot_append="$boot_append com2=115200 loglvl=warning spec-ctrl=no xpti=no bootscrub=no"
}
