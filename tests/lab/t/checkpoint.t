# SPDX-License-Identifier: GPL-2.0-or-later
# stop_mode=checkpoint into a directory: the memory comes back with the disk that it was saved with,
# and with no other.

. "${FERRY_LAB:?}/lib.sh"
test_begin checkpoint
ssh_up || bail_out "no ssh" # for ferry status: a node that does not answer may have a checkpoint

start_guest() {
	on node3 "crm resource start vm1" >/dev/null 2>&1; wait_until "vm1 to be up" 240 healthy &&
		wait_cluster_idle 120
}
status_shows() { on "$at" 'ferry status vm1 2>&1' | tee /dev/stderr | grep -F "$1"; }

at=$(locate_resource vm1)
to=$(peer_of "$at")
set_stop_mode checkpoint
since=$(now_ms)
on -t 1200 node3 "crm resource restart vm1" >/dev/null 2>&1
wait_cluster_idle 240
ok "crm resource restart: everything is healthy" wait_until "a healthy cluster" 120 healthy
witness_ticks r0 5
ok "the guest kept its memory: $(witness_since r0 "$since")" witness_since r0 "$since"
ok "the guest was restored from a checkpoint" traced "$since" "$at ferry-vm start restored"
ok "the checkpoint matched the disk's owner record" \
	traced "$since" "$at ferry-gate open verdict vm1: run-original"
is "the checkpoint was consumed" "$(checkpoint_count "$at")" 0
is "the guest is still on the same node" "$(locate_resource vm1)" "$at"

# --- the guest boots on the other node in between, which makes the checkpoint stale
since=$(now_ms)
ok "the guest stops" stop_vm
is "the stop has saved one checkpoint" "$(checkpoint_count "$at")" 1
is "the checkpoint is accessible only to root" \
	"$(on "$at" "stat -c '%a %U' $STORE $STORE/*" | sort -u |
	paste -sd,)" "600 root,700 root"
ok "checkpoint list shows the checkpoint" \
	on "$at" "ferry-vm checkpoint list | grep -q ' vm1 epoch .* on $at (stop)'"
ok "the checkpoint matches its manifest" on "$at" "ferry-vm checkpoint verify --domain vm1"
ok "ferry status shows the checkpoint" status_shows "old, on $at"
on "$at" "mv $STORE /var/lib/ferry/copied"
nonce=$(witness_now r0 | cut -d' ' -f1)
on node3 "crm resource ban vm1 $at" >/dev/null 2>&1
ok "the guest starts on $to while the checkpoint is unavailable" start_guest
ok "the guest boots from its disk" wait_until "a reboot" 60 witness_rebooted r0 "$nonce"
ok "the log reports the checkpoint that was not restored" \
	log_contains "$to" 'was saved on .* was not restored; booting from the disk'
on node3 "crm resource clear vm1" >/dev/null 2>&1
on "$at" "cp -a /var/lib/ferry/copied $STORE"
witness_ticks r0 5
set_stop_mode destroy
ok "the guest stops without a checkpoint" stop_vm
ok "the owner record proves to ferry status that the checkpoint is stale" \
	status_shows "stale, on $at"
nonce=$(witness_now r0 | cut -d' ' -f1)
on node3 "crm resource ban vm1 $to" >/dev/null 2>&1
since=$(now_ms)
ok "the guest starts on $at, which has the old checkpoint" start_guest
ok "the old checkpoint is refused as stale" traced "$since" "$at ferry-vm start checkpoint-refused"
ok "the guest boots from its disk" wait_until "a reboot" 60 witness_rebooted r0 "$nonce"
on node3 "crm resource clear vm1" >/dev/null 2>&1
since=$(now_ms)
witness_ticks r0 5
ok "the rebooted guest runs consistently: $(witness_since r0 "$since")" witness_since r0 "$since"
is "the stale checkpoint was deleted" "$(checkpoint_count "$at")" 0

# --- a stale checkpoint is copied back, with on_stale=fail; by the helpers, in maintenance mode
enter_maintenance
vm="--config /etc/ferry/vm1.xml --gate r0 --node $at --migration-transport tcp --timeout 120000"
gate="--drbd-resource r0 --domain vm1 --node $at --timeout 60000"
qemu_gone() { [ "$(on "$at" 'pgrep -cf "[g]uest=vm1,"')" = 0 ]; }
# refused WORDS COMMAND...
refused() {
	words=$1
	shift
	output=$(on -t 200 "$at" "$@" 2>&1) && { echo "it was done"; return 1; }
	printf '%s\n' "$output" | grep -q -- "^ocf-exit-reason:.*$words" ||
		{ printf '%s\n' "$output"; return 1; }
}
save() { on -t 200 "$at" "ferry-vm checkpoint save $vm ${1:-} && ferry-gate close $gate"; }
restore() { on -t 200 "$at" "ferry-vm start $vm --on-stale ${1:-fail} && ferry-gate open $gate"; }
since=$(now_ms)
ok "a compressed checkpoint is saved manually" save "--checkpoint-compression zstd"
ok "the compressed checkpoint is smaller than the memory image" \
	on "$at" "ferry-vm checkpoint show --domain vm1 |
	awk -F'[:,]' '/image_bytes/ { i = \$2 } /stored_bytes/ { s = \$2 }
		END { exit !(s < i) }'"
ok "the compressed checkpoint is restored" restore
witness_ticks r0 5
ok "the guest kept its memory: $(witness_since r0 "$since")" witness_since r0 "$since"
on "$at" "virsh -q suspend vm1"
since=$(now_ms)
save
ok "a guest that its user has paused is saved and restored" restore
is "the restored guest is still paused" "$(on "$at" 'virsh -q domstate vm1')" paused
on "$at" "virsh -q resume vm1"
witness_ticks r0 5
ok "the guest kept its memory: $(witness_since r0 "$since")" witness_since r0 "$since"
ok "another checkpoint is saved" save
on "$at" "rm -f $STORE/* && cp -a /var/lib/ferry/copied/* $STORE/"
ok "a stale checkpoint that was copied back is refused" \
	refused "is older than its disk" "ferry-vm start $vm --on-stale fail"
ok "no QEMU was started for the stale checkpoint" qemu_gone
nonce=$(witness_now r0 | cut -d' ' -f1)
on "$at" "ferry-gate close $gate; ferry-vm discard $vm --yes"
ok "the guest starts after the checkpoint is discarded" restore boot
ok "the guest has rebooted after the discard" wait_until "a reboot" 60 witness_rebooted r0 "$nonce"

# --- a corrupt checkpoint never reaches a guest
witness_ticks r0 5
save
on "$at" "cp -a $STORE /var/lib/ferry/good
	f=\$(ls $STORE/*.ram); b=\$(od -An -tu1 -j100000 -N1 \$f)
	printf \"\\\\\$(printf %o \$((b ^ 1)))\" |
	dd of=\$f bs=1 seek=100000 conv=notrunc 2>/dev/null"
ok "checkpoint verify detects a flipped bit" \
	refused "chunk" "ferry-vm checkpoint verify --domain vm1"
ok "a start detects a flipped bit" refused "chunk" "ferry-vm start $vm --on-stale fail"
ok "the failed start leaves no QEMU process" qemu_gone
on "$at" "cp /var/lib/ferry/good/*.ram $STORE/ && truncate -s -4096 \$(ls $STORE/*.ram)"
ok "a truncated checkpoint is refused" refused "" "ferry-vm start $vm --on-stale fail"
on "$at" "cp /var/lib/ferry/good/*.ram $STORE/"
on "$at" "sed 's,<uuid>....,<uuid>ffff,' /etc/ferry/vm1.xml >/etc/ferry/other.xml"
ok "a checkpoint is refused for a domain with another UUID" \
	refused "UUID" \
	"ferry-vm start --config /etc/ferry/other.xml --gate r0 --migration-transport tcp \
	--timeout 60000 --on-stale fail"

# --- a checkpoint from a different host
# edit_manifest MEMBER=VALUE...: install the intact manifest with these changes
edit_manifest() {
	on "$at" "cat /var/lib/ferry/good/*.json" | manifest_edit "$@" |
		on -i "$at" "cat >\$(ls $STORE/*.json)"
}
edit_manifest qemu=99001002
ok "a checkpoint from a newer QEMU is refused" \
	refused "checkpoint needs QEMU 99.1.2, found .*; upgrade this node" \
	"ferry-vm start $vm --on-stale fail"
edit_manifest cpu=host-passthrough host_cpu=Another
ok "a host-passthrough checkpoint from another CPU is refused" \
	refused "needs host CPU 'Another', found" "ferry-vm start $vm --on-stale fail"
is "the refused checkpoints leave no QEMU process" "$(on "$at" 'pgrep -cf "[g]uest=vm1,"')" 0
edit_manifest host_cpu=Another
since=$(now_ms)
ok "a checkpoint from another CPU is restored without host-passthrough" restore
witness_ticks r0 5
ok "the guest kept its memory: $(witness_since r0 "$since")" witness_since r0 "$since"

# --- no space: the guest is not even paused
on "$at" "mkdir -p /run/small && mount -t tmpfs -o size=8m,mode=700 none /run/small"
since=$(now_ms)
ok "a store without free space is reported" \
	refused "bytes" "ferry-vm checkpoint save $vm --checkpoint-store /run/small"
is "the guest runs" "$(on "$at" 'virsh -q domstate vm1')" running
none "the full store has no partial checkpoint" on "$at" 'ls /run/small'
on "$at" 'umount /run/small'
witness_ticks r0 5
ok "the guest kept its memory: $(witness_since r0 "$since")" witness_since r0 "$since"

# --- a thin-provisioned store: the file system has space, but its device fills up during the save
on "$at" \
	"modprobe loop && mkdir -p /run/thin && mount -t tmpfs -o size=12m none /run/small &&
	truncate -s 128M /run/small/disk &&
	mkfs.ext4 -q -m 0 -O ^has_journal /run/small/disk &&
	mount -o loop,errors=continue /run/small/disk /run/thin && rmdir /run/thin/lost+found"
since=$(now_ms)
ok "a store that runs full half-way is reported" \
	refused "on_full='fail'.*/run/thin: not enough space .* after [1-9]" \
	"ferry-vm stop $vm --stop-mode checkpoint --on-full fail --checkpoint-store /run/thin"
is "the guest runs" "$(on "$at" 'virsh -q domstate vm1')" running
none "the thin store has no partial checkpoint" on "$at" 'ls /run/thin'
witness_ticks r0 5
ok "the guest kept its memory: $(witness_since r0 "$since")" witness_since r0 "$since"
nonce=$(witness_now r0 | cut -d' ' -f1)
since=$(now_ms)
on -t 900 "$at" \
	"ferry-vm stop $vm --stop-mode checkpoint --checkpoint-store /run/thin --timeout 180000" &
stopping=$!
ok "with on_full=shutdown the guest is asked to shut down" wait_until "the shutdown request" 120 \
	traced "$since" "$at ferry-vm stop shutdown-requested"
on "$at" 'virsh -q destroy vm1' # stands in for the guest's shutdown
wait $stopping
is "the stop with on_full=shutdown succeeds" $? 0
ok "QEMU has exited after the shutdown" qemu_gone
on "$at" "umount /run/thin /run/small; ferry-gate close $gate"
ok "the guest starts after the shutdown" restore boot
ok "the guest has rebooted after the shutdown" wait_until "a reboot" 60 witness_rebooted r0 "$nonce"

on "$at" 'rm -rf /var/lib/ferry/copied /var/lib/ferry/good /etc/ferry/other.xml'
on node3 'crm_resource -C' >/dev/null 2>&1
wait_cluster_idle 60
on node3 'crm_attribute -n maintenance-mode -D' >/dev/null
wait_cluster_idle 60
ok "the guest is healthy after maintenance mode" wait_until "a healthy cluster" 120 healthy
since=$(now_ms)
ok "the next migration works" migrate_vm "$(peer_of "$(locate_resource vm1)")"
witness_ticks r0 5
ok "the migration was live: $(witness_since r0 "$since")" witness_since r0 "$since"
none "no FIFO is left" files_in "$DATA_NODES" /run/ferry/memory
none "nothing has failed" failures
ok "$(never_two_primaries r0)" never_two_primaries r0
test_end
