# SPDX-License-Identifier: GPL-2.0-or-later
# wants: faults
# shellcheck shell=sh disable=SC1091,SC2016,SC2154 # expanded on the nodes
# stop_mode=checkpoint on shared storage. The owner record is in the CIB, and in a sidecar file if
# the disk is a file. Exactly one start claims a checkpoint, and none if the disk has advanced.

. "${FERRY_LAB:?}/lib.sh"
test_begin checkpoint-shared

OWN=/var/lib/ferry/checkpoint
ALL=/srv/shared/memory
ENTRY=ferry-stamp-$(guest_uuid vm3)
set_param() { on node3 "crm_resource -r vm3 -p $1 -v $2" >/dev/null && wait_cluster_idle 120; }
owner_record() { on node3 "cibadmin --query --xpath \"//template[@id='$ENTRY']\""; }
delete_owner_record() { on node3 "cibadmin --delete --xpath \"//template[@id='$ENTRY']\""; }
set_owner_record() {
	on node3 "cibadmin --modify --allow-create --scope resources --xml-text '$1'"
}
memory_kept() { witness_ticks vm3 10 120 && witness_since vm3 "$1"; }
stop_guest() {
	on node3 "crm resource stop vm3" >/dev/null 2>&1; wait_cluster_idle 240; shared_runs_on ""
}
# start_guest [NODE]: start vm3, on NODE if given
start_guest() {
	on node3 "crm resource clear vm3${1:+; crm resource ban vm3 $(peer_of \
		"$1")}; crm resource start vm3" >/dev/null 2>&1
	wait_until "vm3 on ${1:-a node}" 240 is_on vm3 "${1:-$(locate_resource vm3)}" &&
		wait_cluster_idle 120 && shared_runs_on "$(locate_resource vm3)"
}

for node in $DATA_NODES; do shared_mount "$node"; done
shared_up vm3
shared_config vm3 |
	sed "s,stop_mode=destroy,stop_mode=checkpoint checkpoint_store=$ALL," \
	>"$FERRY_LAB_DIR/vm3.crm"
crm_load "$FERRY_LAB_DIR/vm3.crm"
ok "a guest on shared storage boots" \
	wait_until "vm3 to boot" 180 test -s "$FERRY_LAB_DIR/witness.vm3"
wait_cluster_idle 120

# --- the checkpoint store is a shared directory
at=$(locate_resource vm3)
to=$(peer_of "$at")
since=$(now_ms)
on -t 1200 node3 "crm resource restart vm3" >/dev/null 2>&1
wait_cluster_idle 240
ok "crm resource restart keeps its memory: $(memory_kept "$since")" witness_since vm3 "$since"
had=$(owner_record)
ok "the epoch is claimed in the CIB" \
	sh -c 'echo "$1" | sed "s/&quot;//g" | grep "epoch:[0-9]*,.*node:$2," ||
		{ echo "$1"; exit 1; }' - "$had" "$(locate_resource vm3)"
at=$(locate_resource vm3)
to=$(peer_of "$at")
since=$(now_ms)
on node3 "crm resource migrate vm3 $to" >/dev/null 2>&1
ok "the guest still migrates live, to $to" wait_until "vm3 on $to" 180 is_on vm3 "$to"
wait_cluster_idle 120
is "a live migration claims no new epoch" "$(owner_record)" "$had"
ok "the guest stops on the migration target" stop_guest
ok "the guest starts on $at" start_guest "$at"
ok "the guest kept its memory across migration and restore: $(memory_kept "$since")" \
	witness_since vm3 "$since"
none "the checkpoint was consumed" files_in "$at" $ALL
none "nothing has failed" failures

# --- the checkpoint store is local: a start on the other node fetches the checkpoint
set_param checkpoint_store $OWN
since=$(now_ms)
ok "the guest stops" stop_guest
ok "the guest starts on $to, which has no checkpoint" start_guest "$to"
ok "the guest kept its memory, from the fetched checkpoint: $(memory_kept "$since")" \
	witness_since vm3 "$since"
restart_on_first() { stop_guest && start_guest "$at"; }
ok "the guest restarts on the first node" restart_on_first

# --- the checkpoint is unavailable, so the guest boots on the other node
ok "the guest stops" stop_guest
on "$at" "mv $OWN $OWN.away"
nonce=$(witness_now vm3 | cut -d' ' -f1)
ok "the guest starts on $to while the checkpoint is unavailable" start_guest "$to"
ok "the guest boots from its disk" wait_until "a reboot" 60 witness_rebooted vm3 "$nonce"
ok "the log reports the checkpoint that was not restored" \
	log_contains "$to" 'was saved on .* was not restored; booting from the disk'
on "$at" "rm -rf $OWN && mv $OWN.away $OWN"
set_param stop_mode destroy
ok "the guest stops without a checkpoint" stop_guest
nonce=$(witness_now vm3 | cut -d' ' -f1)
since=$(now_ms)
ok "the guest starts on $at, which has a stale checkpoint" start_guest "$at"
ok "the guest boots from its disk" wait_until "a reboot" 60 witness_rebooted vm3 "$nonce"
ok "the log reports that the checkpoint is older than the disk" \
	log_contains "$at" "cannot be used: older than the disk: it has epoch .* began on $to"
ok "the stale checkpoint was not restored" no traced "$since" "$at ferry-vm start restore-begin"
none "the stale checkpoint was deleted" files_in "$at" $OWN

# --- by the helpers, in maintenance mode. vm1 is paused meanwhile: on its node it would leave the
# other guest's QEMU too little of the one processor to read its memory in time.
enter_maintenance
vm1_at=$(locate_resource vm1)
on "$vm1_at" 'virsh -q suspend vm1'
vm() {
	echo "--config /etc/ferry/vm3.xml --node $1 --peers 'node1 node2' \
		--migration-transport tcp --checkpoint-store $ALL --timeout 120000"
}
save() { on -t 300 "$1" "ferry-vm checkpoint save $(vm "$1")"; }
start() { on -t 300 "$1" "ferry-vm start $(vm "$1") --on-stale ${2:-fail}"; }
# refused NODE PATTERN: a start with on_stale=fail fails with that exit reason, and leaves no guest
refused() {
	output=$(start "$1" 2>&1) && { echo "it was started"; return 1; }
	printf '%s\n' "$output" | grep -q -- "^ocf-exit-reason:.*$2" && shared_runs_on "" ||
		{ printf '%s\n' "$output"; return 1; }
}
backup_store() { on "$at" "rm -rf /srv/shared/$1 && cp -a $ALL /srv/shared/$1"; }
restore_store() { on "$at" "rm -rf $ALL && cp -a /srv/shared/$1 $ALL"; }

# Both nodes find no running instance and the same checkpoint, before either claims it.
since=$(now_ms)
ok "a checkpoint is saved" save "$at"
for point in restore-begin claim-recorded; do
	for node in $DATA_NODES; do inject "$node" ferry-vm $point stop; done
done
racers=
for node in $DATA_NODES; do
	(start "$node" >"$FERRY_LAB_DIR/race.$node" 2>&1; echo \
		"code $?" >>"$FERRY_LAB_DIR/race.$node") &
	racers="$racers $!"
done
for point in restore-begin claim-recorded; do
	for node in $DATA_NODES; do wait_until "$node at $point" 240 injected "$node" ferry-vm \
		$point; done
	for node in $DATA_NODES; do continue_helper "$node" ferry-vm; done
done
# shellcheck disable=SC2086 # words; not for all: the guest's disk server is a child too
wait $racers
is "exactly one of two concurrent starts succeeds" \
	"$(cat "$FERRY_LAB_DIR"/race.node? | grep -c '^code 0')" 1
won=$(grep -l '^code 0' "$FERRY_LAB_DIR"/race.node? | sed 's/.*\.//')
ok "the losing start reports that the epoch is already claimed" \
	grep -q "^ocf-exit-reason:.*has already claimed epoch" \
	"$FERRY_LAB_DIR/race.$(peer_of "$won")"
ok "only the winning node has a QEMU process" shared_runs_on "$won"
ok "the checkpoint was restored once: $(memory_kept "$since")" witness_since vm3 "$since"
at=$won
to=$(peer_of "$at")

for point in checkpoint-begin checkpoint-stored; do
	since=$(now_ms)
	inject "$at" ferry-vm $point
	save "$at" >/dev/null 2>&1
	ok "saving, killed at $point" injected "$at" ferry-vm $point
	ok "the repeated save succeeds" wait_until "the save to succeed" 120 save "$at"
	start "$at" >/dev/null 2>&1
	ok "the guest kept its memory: $(memory_kept "$since")" witness_since vm3 "$since"
done
for point in claim-recorded epoch-advanced restore-begin restored resumed; do
	since=$(now_ms)
	save "$at"
	inject "$at" ferry-vm $point
	start "$at" >/dev/null 2>&1
	ok "restoring, killed at $point" injected "$at" ferry-vm $point
	ok "the repeated start succeeds" wait_until "the start to succeed" 120 start "$at"
	ok "the guest kept its memory: $(memory_kept "$since")" witness_since vm3 "$since"
done

# --- a node that runs only corosync is a member too, but cannot confirm a claim
since=$(now_ms)
save "$at"
on node3 'pkill -TERM -x pacemakerd; while pgrep -x pacemakerd; do sleep 0.1; done' >/dev/null
ok "the guest is restored while Pacemaker is down on a node: $(start "$at" 2>&1)" \
	shared_runs_on "$at"
ok "the guest kept its memory: $(memory_kept "$since")" witness_since vm3 "$since"
on node3 "$FERRY_LAB/node/cluster start"
wait_cluster_online

# --- a node outside the quorate partition
save "$at"
fencing_fails on
cut_link "$at" cluster
wait_until "$at to be alone" 60 on "$at" '[ "$(crm_node --partition | wc -w)" = 1 ]'
ok "without quorum no memory is restored" refused "$at" "no quorum"
heal_link "$at" cluster
fencing_fails off
wait_until "$at to answer" 120 on "$at" true
node_is_on "$at" || boot_node "$at"
wait_cluster_online
for node in $DATA_NODES; do shared_mount "$node"; done
since=$(now_ms)
ok "the quorate partition restores the guest" start "$to"
ok "the guest kept its memory: $(memory_kept "$since")" witness_since vm3 "$since"
at=$to
to=$(peer_of "$at")

# --- the disk is a file: its sidecar file reveals a rollback of the CIB or of the disk
on "$at" "ferry-vm stop $(vm "$at") --stop-mode destroy"
shared_file vm3
nonce=$(witness_now vm3 | cut -d' ' -f1)
ok "the guest starts with a file as its disk" start "$at" boot
ok "the guest boots from the file" wait_until "a reboot" 120 witness_rebooted vm3 "$nonce"
ok "a checkpoint is saved" save "$at"
backup_store first
on "$at" \
	'cp -a /srv/shared/vm3.img /srv/shared/vm3.old
	cp -a /srv/shared/vm3.img.ferry-stamp /srv/shared/vm3.old.ferry-stamp'
old=$(owner_record)
since=$(now_ms)
ok "the guest is restored on $to" start "$to"
ok "the guest kept its memory: $(memory_kept "$since")" witness_since vm3 "$since"
ok "a second checkpoint is saved on the other node" save "$to"
backup_store second
last=$(owner_record)
restore_store first
ok "a stale checkpoint that was copied back is refused" refused "$at" "older than the disk"
set_owner_record "$old"
ok "a stale checkpoint is refused with a rolled-back CIB" refused "$at" "CIB was rolled back"
delete_owner_record
ok "a stale checkpoint is refused without an owner record in the CIB" \
	refused "$at" "sidecar file, but no owner record is in the CIB"
restore_store second
set_owner_record "$last"
on "$at" \
	'mv /srv/shared/vm3.img.ferry-stamp /srv/shared/kept
	cp -a /srv/shared/vm3.old.ferry-stamp /srv/shared/vm3.img.ferry-stamp'
ok "the newest checkpoint is refused with an older disk" refused "$at" "restored from a backup"
on "$at" 'mv /srv/shared/kept /srv/shared/vm3.img.ferry-stamp'
since=$(now_ms)
ok "the checkpoint is restored once CIB and sidecar file match" start "$at"
ok "the guest kept its memory: $(memory_kept "$since")" witness_since vm3 "$since"

# --- an image that is modified while its guest is saved
since=$(now_ms)
save "$at"
on "$at" 'cd /srv/shared && touch -d "1 minute ago" vm3.img.ferry-stamp'
ok "a checkpoint is refused if its image is newer" refused "$at" ""
ok "the message names the image" prints 'vm3.img has been modified' eval 'start "$at" boot 2>&1; :'
on "$at" 'touch -c -r /srv/shared/vm3.img /srv/shared/vm3.img.ferry-stamp'
ok "the administrator can vouch for the image" start "$at"
ok "the guest kept its memory: $(memory_kept "$since")" witness_since vm3 "$since"

# --- two claims that reach the CIB but not the sidecar file, then a stop
since=$(now_ms)
save "$at"
# A mount point cannot be replaced by rename().
on "$at" 'cd /srv/shared && mount --bind vm3.img.ferry-stamp vm3.img.ferry-stamp'
ok "a start fails if the sidecar file cannot be written" no start "$at"
ok "a second start fails while the sidecar file cannot be written" no start "$at"
ok "a stop saves the held guest" on -t 200 "$at" "ferry-vm stop $(vm "$at") --stop-mode destroy"
on "$at" 'umount /srv/shared/vm3.img.ferry-stamp'
ok "the guest is restored once the sidecar file is writable" start "$at"
ok "the guest kept its memory: $(memory_kept "$since")" witness_since vm3 "$since"

# --- a hot-plugged image, to which QEMU writes whenever it opens it
EXTRA=/srv/shared/extra.qcow2
ok "a qcow2 image with a bitmap is hot-plugged" on "$at" "qemu-img create -f qcow2 $EXTRA 4M &&
	qemu-img bitmap --add $EXTRA changes && virsh attach-disk vm3 $EXTRA vdb --subdriver qcow2"
ok "the guest is saved with it" save "$at"
# hostfs ignores a request to set a file's time to the present. The witness cannot see this copy.
on "$at" 'cp -a /srv/shared /srv/local && mount --bind /srv/local /srv/shared'
on "$at" 'touch -d "1 minute ago" /srv/shared/vm3.img*'
ok "a checkpoint is refused if that image is newer" refused "$at" "extra.qcow2 has been"
on "$at" "touch -r /srv/shared/vm3.img $EXTRA"
inject "$at" ferry-vm restored stop
start "$at" >/dev/null 2>&1 &
ok "a start is killed after the restore" wait_until "that" 120 on "$at" \
	'pgrep -r T -x ferry-vm && virsh dumpxml vm3 >/root/held.xml &&
	pkill -KILL -r T -x ferry-vm'
wait $!
ok "its QEMU is destroyed" wait_until "that" 60 shared_runs_on ""
ok "it has written to the image" on "$at" "test $EXTRA -nt /srv/shared/vm3.img"
since=$(now_ms)
ok "that does not prevent the next start" start "$at"
ok "it has restored the guest" traced "$since" "$at ferry-vm start restored"

ok "the guest is saved again" save "$at"
on "$at" 'touch -d "1 minute ago" /srv/shared/vm3.img*'
inject "$at" ferry-vm locate stop
start "$at" >/dev/null 2>&1 &
wait_until "the start" 120 injected "$at" ferry-vm locate
# Where libvirt calls Ferry's hook, that refuses such a domain.
on "$at" 'mount --bind /bin/true /etc/libvirt/hooks/qemu.d/ferry'
ok "somebody creates a held domain during a start" on "$at" 'virsh create --paused /root/held.xml'
on "$at" 'umount /etc/libvirt/hooks/qemu.d/ferry'
continue_helper "$at" ferry-vm
wait $!
ok "that domain is destroyed" wait_until "that" 60 shared_runs_on ""
ok "the modified image is still refused" refused "$at" "extra.qcow2 has been"

on "$at" "ferry-vm stop $(vm "$at") --stop-mode destroy; umount /srv/shared"
delete_owner_record
on node3 crm_resource -C >/dev/null 2>&1
on node3 'crm configure delete --force vm3' >/dev/null 2>&1
wait_cluster_idle 60
on "$vm1_at" 'virsh -q resume vm1'
on node3 'crm_attribute -n maintenance-mode -D' >/dev/null
for node in $DATA_NODES; do on "$node" \
	"umount /srv/shared; rm -rf $OWN /etc/ferry/vm3.xml; sync"; done
ok "the lab is reset" lab_reset
test_end
