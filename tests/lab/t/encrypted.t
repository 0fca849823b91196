# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# DRBD on dm-crypt with blocks of 4096 bytes, as LUKS2 has on most disks. It refuses buffers that
# are not aligned to those, and QEMU must learn that from a closed gate.

. "${FERRY_LAB:?}/lib.sh"
test_lab encrypted
GATE=/dev/mapper/ferry-r0-0

alignment_mask() { on "$1" "cat /sys/dev/block/\$(stat -Lc %Hr:%Lr $2)/queue/dma_alignment"; }

# map NODE BLOCK-SIZE: without a cipher, so that the host can read the witness's counter
map() {
	on "$1" "modprobe -a loop dm-crypt ecb crypto_null && dmsetup create secret --table \
		\"0 \$(blockdev --getsz /dev/ubdb) crypt cipher_null-ecb - 0 /dev/ubdb 0 \
		1 sector_size:$2\" && dmsetup mknodes &&
		sed -i s,/dev/ubdb,/dev/mapper/secret, /etc/drbd.d/r0.res"
}

{ ssh_up && guest_prepare vm1 r0 && map node1 4096 && map node2 4096; } || bail_out "no guest"
witness_watch r0
ferry_config >"$FERRY_LAB_DIR/vm1.crm"
crm_load "$FERRY_LAB_DIR/vm1.crm"
must "the guest boots" wait_until "that" 120 test -s "$FERRY_LAB_DIR/witness.r0"
must "the cluster is healthy" lab_wait_healthy
is "DRBD needs aligned buffers" "$(alignment_mask node1 /dev/drbd0)" 4095

since=$(now_ms)
first=$(locate_resource vm1)
for target in "$(peer_of "$first")" "$first"; do
	is "so does the closed gate on $target" "$(alignment_mask "$target" $GATE)" 4095
	run_on "$target" "dd if=$GATE of=/dev/null bs=4096 count=1 iflag=direct"
	expect_result "it fails a read" 1 'Input/output error'
	run_on "$target" "dd if=/dev/zero of=$GATE bs=4096 count=1 seek=9 oflag=direct"
	expect_result "it fails a write" 1 'Input/output error'
	succeeds "the guest migrates there" node1 migrate vm1
	ok "it writes" witness_ticks r0 5
done
ok "it has kept its memory" witness_since r0 "$since"
ok "the replicas are identical" replicas_identical r0 vm1

findings() {
	on -t 300 node1 'ferry verify --json' | jq -c '[.findings[].code]' | grep . || return 125
}

ok "ferry verify accepts equal blocks" no prints block-size findings
must "the guest and one replica stop" admin -t 300 \
	'crm -w resource stop vm1 && crm node standby node2 && crm_resource --wait'
{ on node2 'dmsetup remove secret' && map node2 512; } || bail_out "cannot map it anew"
must "that replica returns with small blocks" admin -t 300 'crm node online node2'
ok "ferry verify reports it" wait_until "that" 60 prints block-size findings
test_end
