# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# DRBD on dm-crypt with blocks of 4096 bytes, as LUKS2 has on most disks. It refuses buffers that
# are not aligned to those, and QEMU must learn that from a closed gate.

. "${FERRY_LAB:?}/lib.sh"
test_lab encrypted

GATE=/dev/mapper/ferry-vm1-0
alignment() {
	on "$1" "cat /sys/block/dm-\$(dmsetup info -c --noheadings -o minor $GATE)/queue/dma_alignment"
}

# encrypt NODE BLOCK-SIZE: make the volume group on top of dm-crypt
encrypt() {
	on "$1" "modprobe -a loop dm-crypt && dmsetup create secret --table \
		\"0 \$(blockdev --getsz /dev/ubdb) crypt aes-xts-plain64 $(printf %064d 1) 0 \
		/dev/ubdb 0 1 sector_size:$2\" && vgcreate -q vg0 /dev/mapper/secret" >/dev/null
}
