# SPDX-License-Identifier: GPL-2.0-or-later
#
# A guest that an earlier Ferry has converted on DRBD 8.4 keeps its memory while Ferry and DRBD are
# upgraded on both nodes. Other resources have the harder cases.
# lab: two-node
# drbd: 8 9
# wants: faults

. "${FERRY_LAB:?}/lib.sh"
EARLIER=2f7768b
FERRY_LAB_DRBD=8 FERRY_LAB_DISK_MIB=256
test_lab drbd-upgrade

install_earlier() {
	built=${FERRY_CACHE:-/var/cache/ferry-lab}/ferry-$EARLIER-${FERRY_LAB_RELEASE:-host}
	if [ ! -e "$built/complete" ]; then
		repository=${FERRY_LAB_REPOSITORY:-$FERRY_LAB/../..}
		mkdir -p "$built.src" && git -C "$repository" archive $EARLIER >"$built.tar" &&
			tar -C "$built.src" -xf "$built.tar" &&
			"$built.src/tests/stage" "$built" CFLAGS=-O0 || return 1
		rm -rf "$built.src" "$built.tar" && : >"$built/complete"
	fi
	mkdir "$FERRY_LAB_DIR/earlier" && cp -a "$built/stage" "$FERRY_LAB_DIR/earlier" &&
		on_each "$NODES" "$FERRY_LAB/node/install $FERRY_LAB_DIR/earlier"
}
standby() {
	admin "crm_standby -N $1 -v on" && replicas_arrives "$(peer_of "$1")" &&
		wait_until "DRBD to stop" 60 no on "$1" 'drbdsetup status vm1'
}
killed_at() {
	inject "$1" ferry "$2" && no on "$1" "ferry upgrade-drbd $3" && injected "$1" ferry "$2"
}
slots() { on "$1" "drbdadm dump-md $2" | sed -n 's/^max-peers //p'; }
checksum() { on "$1" "dd if=$2 bs=1M count=$3 iflag=direct status=none | md5sum"; }
received_kib() {
	on "$1" "drbdsetup events2 --now --statistics $2" | sed -n 's/.* received:\([0-9]*\).*/\1/p'
}

install_earlier || bail_out "cannot build commit $EARLIER; this test needs Git's history"
{ ssh_up && vg_up && plain_witness node1 vm1; } || bail_out "the ordinary guest does not start"
vg_watch
ok "DRBD 8.4 is loaded" no has_drbd9
ok "the earlier Ferry converts the guest" convert_guest node1 vm1 --network 10.78.0.0/24
ok "it writes to DRBD" witness_ticks vg0 5
start=$(now_ms)

# r0 gets writes that only node1 has. "full" has a size, and no room for larger metadata.
on_each "$NODES" "lvcreate -q -y -L 128M -n full vg0 &&
	sed 's/r0/full/; s/drbd0/drbd7/; s/7788/7797/; s,/dev/ubdb,/dev/vg0/full,
		s/meta-disk internal;/& disk { size 131032k; }/' \
		/etc/drbd.d/r0.res >/etc/drbd.d/full.res &&
	dd if=$(command -v qemu-img) of=/dev/vg0/full bs=1M seek=127 count=1 oflag=direct &&
	$FERRY_LAB/node/blank-drbd full" >/dev/null 2>&1
# "ext" has external metadata, as after a conversion in place.
on_each "$NODES" "lvcreate -q -y -L 8M -n ext vg0 && lvcreate -q -y -L 4M -n meta vg0 &&
	sed 's/r0/ext/; s/drbd0/drbd8/; s/7788/7798/; s,/dev/ubdb,/dev/vg0/ext,
		s,internal,/dev/vg0/meta,' /etc/drbd.d/r0.res >/etc/drbd.d/ext.res &&
	drbdmeta --force 8 v08 /dev/vg0/meta flex-external create-md &&
	drbdadm up ext full" >/dev/null 2>&1
on node1 'drbdadm wait-connect ext && drbdadm new-current-uuid --clear-bitmap ext/0'
wait_until "ext" 60 redundant ext && wait_until "full" 60 redundant full &&
	on_each "$NODES" 'drbdadm down ext full' >/dev/null
tail_of_full() { on "$1" 'dd if=/dev/vg0/full bs=4k skip=32512 count=246 status=none | md5sum'; }
tail=$(tail_of_full node2)
ok "r0 is written without its peer" on node1 'drbdadm up r0 &&
	drbdadm disk-options --fencing=dont-care r0 && drbdadm primary --force r0 &&
	dd if=/dev/urandom of=/dev/drbd0 bs=1M count=2 oflag=direct && drbdadm down r0'

on node2 "$FERRY_LAB/node/install $FERRY_LAB_DIR"
ferry node2 upgrade-drbd
expect_result "it is refused while DRBD is in use" 1 "node standby"
ok "node2: standby" standby node2
ferry node2 upgrade-drbd
expect_result "it is refused without the module" 5 "install DRBD 9"
stop_if_failed

on node2 'rm /etc/modprobe.d/drbd8.conf'
ferry node2 upgrade-drbd --dry-run
expect_result "--dry-run lists the changes" 0 "vm1-drbd0: convert the metadata"
admin 'crm_standby -N node2 -D' >/dev/null
ok "if it is forgotten, the start says so" \
	wait_until "the failure" 120 prints 'run: ferry upgrade-drbd' failures
ok "node2: standby again" standby node2
ok "killed after the conversion" killed_at node2 metadata-converted vm1
ok "the size is forgotten, as by drbd-utils 9.28 to 9.32" on node2 "
	drbdmeta --force 1 v09 /dev/vg0/vm1-drbd0 internal dump-md |
	sed 's/^la-size-sect .*/la-size-sect 0;/; /^bitmap/,/^}/{/0x/d}' >/tmp/md &&
	drbdmeta --force 1 v09 /dev/vg0/vm1-drbd0 internal restore-md /tmp/md"
ok "the disk does not start then" \
	on node2 'ferry-drbd start --drbd-resource vm1 2>&1 | grep "is unfinished"'
ok "killed without metadata" killed_at node2 metadata-cleared vm1
ok "killed after a volume has been extended" killed_at node2 metadata-saved full
ok "killed before external metadata is rewritten" killed_at node2 metadata-saved ext
ok "a volume with the same name and beginning takes its place" on node2 '
	lvrename vg0 ext aside && lvcreate -q -y -L 8M -n ext vg0 &&
	dd if=/dev/vg0/aside of=/dev/vg0/ext bs=1M count=1 oflag=direct'
ferry node2 upgrade-drbd ext
expect_result "that does not get its metadata" 1 "has been replaced"
on node2 'lvremove -q -y vg0/ext && lvrename vg0 aside ext' >/dev/null
ok "the journal is of a version without device IDs" on node2 \
	'sed -Ei "1s/( [0-9a-f]{64}) .*/\1/" /var/lib/ferry/drbd/ext.*'
ok "node2: ferry upgrade-drbd" on -t 300 node2 'ferry upgrade-drbd'
is "there is room for three peers" \
	"$(slots node2 vm1) $(slots node2 full) $(slots node2 ext)" "3; 3; 3;"
is "the data next to the old metadata is unchanged" "$(tail_of_full node2)" "$tail"
none "a second run changes nothing" matching -v 'keeps room|^Done' on node2 'ferry upgrade-drbd'
admin 'crm resource cleanup; crm_standby -N node2 -D' >/dev/null 2>&1
ok "node2: it replicates with DRBD 8.4" wait_until "redundancy" 120 is_protected vm1 node1
ok "node2: the resync was not a full one" test "$(received_kib node2 vm1)" -lt 8192
stop_if_failed

wait_dc_idle 120
ok "node1: standby" standby node1
on node1 "$FERRY_LAB/node/install $FERRY_LAB_DIR && rm /etc/modprobe.d/drbd8.conf"
ok "node1: ferry upgrade-drbd" on -t 300 node1 'ferry upgrade-drbd'
admin 'crm_standby -N node1 -D' >/dev/null
ok "node1: it is redundant again" replicas_whole
ferry node1 upgrade-drbd --dry-run vm1
expect_result "a resource that runs on DRBD 9 is no error" 0 "^vm1: it runs on DRBD 9 already"
ok "both nodes have DRBD 9" eval 'has_drbd9 node1 && has_drbd9 node2'
is "and the same file" \
	"$(on node1 'cat /etc/drbd.d/vm1.res')" "$(on node2 'cat /etc/drbd.d/vm1.res')"
ok "the guest migrates back" replicas_migrate node1
ok "it has kept its memory throughout" witness_since vg0 "$start"
ok "both replicas are identical" vg_replicas_identical

for res in ext full; do
	on_each "$NODES" "drbdadm up $res" >/dev/null
	ok "$res is in sync" wait_until "that" 60 redundant $res
	is "$res has needed no resync" "$(received_kib node1 $res) $(received_kib node2 $res)" "0 0"
done

# With derived node IDs, these addresses would swap them.
on_each "$NODES" 'sed -i s/10.78.0/10.79.0/ /etc/drbd.d/r0.res' >/dev/null
written=$(checksum node1 /dev/ubdb 2)
ok "a resource comes up with other addresses" on_each "$NODES" 'drbdadm up r0'
ok "the node that was ahead resynchronizes" wait_until "the resync" 60 redundant r0
is "its writes have reached the other" "$(checksum node2 /dev/ubdb 2)" "$written"
ok "DRBD has seen no split brain" no_split_brain

on node1 'drbdadm down r0 && sed -i "/^\s*node-id/d" /etc/drbd.d/r0.res'
ok "without node IDs, the start says what to do" \
	on node1 'ferry-drbd start --drbd-resource r0 2>&1 | grep "run: ferry upgrade-drbd"'
on node1 'drbdadm down r0 && sed -i s,/dev/ubdb,/dev/inactive, /etc/drbd.d/r0.res'
ferry node1 upgrade-drbd r0
expect_result "a disk that cannot be read is reported" 1 "cannot read /dev/inactive"
none "and no ID is guessed" matching '^[[:space:]]*node-id' on node1 'cat /etc/drbd.d/r0.res'
on node1 'sed -i s,/dev/inactive,/dev/ubdb, /etc/drbd.d/r0.res'
ok "they are taken from the metadata" \
	on node1 'drbdadm down r0 && ferry upgrade-drbd r0 && drbdadm up r0'
ok "and it connects" wait_until "the connection" 60 redundant r0
test_end
