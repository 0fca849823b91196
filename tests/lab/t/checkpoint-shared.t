# SPDX-License-Identifier: GPL-2.0-or-later
# takes: long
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
# start_guest [NODE]: and on that one
start_guest() {
	on node3 "crm resource clear vm3${1:+; crm resource ban vm3 $(peer_of \
		"$1")}; crm resource start vm3" >/dev/null 2>&1
	wait_until "vm3 on ${1:-a node}" 240 is_on vm3 "${1:-$(locate_resource vm3)}" &&
		wait_cluster_idle 120 && shared_runs_on "$(locate_resource vm3)"
}

for node in $DATA_NODES; do shared_mount "$node"; done
shared_up vm3
shared_config vm3 |
	sed "s,stop_mode=destroy,stop_mode=checkpoint checkpoint_store=$ALL," >"$FERRY_LAB_DIR/vm3.crm"
crm_load "$FERRY_LAB_DIR/vm3.crm"
ok "a guest on shared storage boots" wait_until "it" 180 test -s "$FERRY_LAB_DIR/witness.vm3"
wait_cluster_idle 120

# --- its memory in a directory that all nodes have
at=$(locate_resource vm3)
to=$(peer_of "$at")
since=$(now_ms)
on -t 1200 node3 "crm resource restart vm3" >/dev/null 2>&1
wait_cluster_idle 240
ok "crm resource restart keeps its memory: $(memory_kept "$since")" witness_since vm3 "$since"
had=$(owner_record)
ok "the epoch is claimed in the CIB" \
	sh -c 'echo "$1" | sed "s/&quot;//g" | grep "epoch:2,.*node:$2," || { echo "$1"; exit 1; }' - "$had" "$(locate_resource vm3)"
at=$(locate_resource vm3)
to=$(peer_of "$at")
since=$(now_ms)
on node3 "crm resource migrate vm3 $to" >/dev/null 2>&1
ok "it still migrates live, to $to" wait_until "vm3 on $to" 180 is_on vm3 "$to"
wait_cluster_idle 120
is "for which nothing is claimed" "$(owner_record)" "$had"
ok "stopped there" stop_guest
ok "started on $at" start_guest "$at"
ok "its memory has gone both ways: $(memory_kept "$since")" witness_since vm3 "$since"
is "what was saved was consumed" "$(on "$at" "ls $ALL")" ""
is "nothing has failed" "$(failures)" ""

# --- its memory in a directory of one node: a start on the other fetches it
set_param checkpoint_store $OWN
since=$(now_ms)
ok "stopped" stop_guest
ok "started on $to, which has not its memory" start_guest "$to"
ok "and gets it: $(memory_kept "$since")" witness_since vm3 "$since"
restart_on_first() { stop_guest && start_guest "$at"; }
ok "and back" restart_on_first

# --- it is not to be had, so the guest boots elsewhere in between
ok "stopped" stop_guest
on "$at" "mv $OWN $OWN.away"
nonce=$(witness_now vm3 | cut -d' ' -f1)
ok "started on $to, while no node has its memory" start_guest "$to"
ok "where it boots" wait_until "another boot" 60 witness_rebooted vm3 "$nonce"
ok "and the log says what was lost" \
	log_contains "$to" 'was saved on .* was not restored; booting from the disk'
on "$at" "rm -rf $OWN && mv $OWN.away $OWN"
set_param stop_mode destroy
ok "stopped there without saving" stop_guest
nonce=$(witness_now vm3 | cut -d' ' -f1)
since=$(now_ms)
ok "started on $at, with the old one" start_guest "$at"
ok "it boots" wait_until "another boot" 60 witness_rebooted vm3 "$nonce"
ok "and the log says why" \
	log_contains "$at" "cannot be used: older than the disk: it has epoch .* began on $to"
ok "none of it was restored" no traced "$since" "$at ferry-vm start restore-begin"
is "it is gone" "$(on "$at" "ls $OWN")" ""

# --- by the helpers, in maintenance mode. vm1 is paused meanwhile: on its node it would leave the
# other guest's QEMU too little of the one processor to read its memory in time.
enter_maintenance
vm1_at=$(locate_resource vm1)
on "$vm1_at" 'virsh -q suspend vm1'
vm() {
	echo "--config /etc/ferry/vm3.xml --node $1 --peers 'node1 node2' --migration-transport tcp --checkpoint-store $ALL --timeout 240000"
}
save() { on -t 300 "$1" "ferry-vm checkpoint save $(vm "$1")"; }
start() { on -t 300 "$1" "ferry-vm start $(vm "$1") --on-stale ${2:-fail}"; }
# refused NODE WORDS: a start that wants the memory fails with them, and leaves no guest
refused() {
	output=$(start "$1" 2>&1) && { echo "it was started"; return 1; }
	printf '%s\n' "$output" | grep -q -- "^ocf-exit-reason:.*$2" && shared_runs_on "" ||
		{ printf '%s\n' "$output"; return 1; }
}
backup_store() { on "$at" "rm -rf /srv/shared/$1 && cp -a $ALL /srv/shared/$1"; }
restore_store() { on "$at" "rm -rf $ALL && cp -a /srv/shared/$1 $ALL"; }

# both have found nobody and the same memory before either claims it
since=$(now_ms)
ok "saved" save "$at"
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
is "two nodes start it at once: one wins" "$(cat "$FERRY_LAB_DIR"/race.node? | grep -c '^code 0')" 1
won=$(grep -l '^code 0' "$FERRY_LAB_DIR"/race.node? | sed 's/.*\.//')
ok "the other gets that error" grep -q "^ocf-exit-reason:.*has already claimed epoch" \
	"$FERRY_LAB_DIR/race.$(peer_of "$won")"
ok "and keeps nothing of it" shared_runs_on "$won"
ok "its memory was resumed once: $(memory_kept "$since")" witness_since vm3 "$since"
at=$won
to=$(peer_of "$at")

for point in checkpoint-written $(full_only checkpoint-begin checkpoint-stored); do
	since=$(now_ms)
	inject "$at" ferry-vm $point
	save "$at" >/dev/null 2>&1
	ok "saving, killed at $point" injected "$at" ferry-vm $point
	ok "and repeated" wait_until "it to be saved" 120 save "$at"
	start "$at" >/dev/null 2>&1
	ok "its memory is kept: $(memory_kept "$since")" witness_since vm3 "$since"
done
for point in claim-recorded epoch-advanced $(full_only restore-begin restored resumed); do
	since=$(now_ms)
	save "$at"
	inject "$at" ferry-vm $point
	start "$at" >/dev/null 2>&1
	ok "restoring, killed at $point" injected "$at" ferry-vm $point
	ok "and repeated" wait_until "it to run" 120 start "$at"
	ok "its memory is kept: $(memory_kept "$since")" witness_since vm3 "$since"
done

# --- corosync alone is a member too, with nothing to confirm a run by
since=$(now_ms)
save "$at"
on node3 'pkill -TERM -x pacemakerd; while pgrep -x pacemakerd; do sleep 0.1; done' >/dev/null
ok "it is restored while Pacemaker is down on a node: $(start "$at" 2>&1)" shared_runs_on "$at"
ok "its memory is kept: $(memory_kept "$since")" witness_since vm3 "$since"
on node3 "$FERRY_LAB/node/cluster start"
wait_cluster_online

# --- a node that the others have lost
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
ok "the others restore it" start "$to"
ok "its memory is kept: $(memory_kept "$since")" witness_since vm3 "$since"
at=$to
to=$(peer_of "$at")

# --- its disk is a file: its sidecar file reports when the CIB was set back, or the disk
on "$at" "ferry-vm stop $(vm "$at") --stop-mode destroy"
shared_file vm3
nonce=$(witness_now vm3 | cut -d' ' -f1)
ok "with its disk in a file it is started" start "$at" boot
ok "and boots" wait_until "another boot" 120 witness_rebooted vm3 "$nonce"
ok "saved" save "$at"
backup_store first
on "$at" \
	'cp -a /srv/shared/vm3.img /srv/shared/vm3.old; cp -a /srv/shared/vm3.img.ferry-stamp /srv/shared/vm3.old.ferry-stamp'
old=$(owner_record)
since=$(now_ms)
ok "restored on $to" start "$to"
ok "its memory is kept: $(memory_kept "$since")" witness_since vm3 "$since"
ok "saved there" save "$to"
backup_store second
last=$(owner_record)
restore_store first
ok "an old one, copied back: refused" refused "$at" "older than the disk"
set_owner_record "$old"
ok "and with the CIB of that time" refused "$at" "CIB was rolled back"
delete_owner_record
ok "and with none" refused "$at" "sidecar file, but no owner record is in the CIB"
restore_store second
set_owner_record "$last"
on "$at" \
	'mv /srv/shared/vm3.img.ferry-stamp /srv/shared/kept; cp -a /srv/shared/vm3.old.ferry-stamp /srv/shared/vm3.img.ferry-stamp'
ok "the newest with an older disk: refused" refused "$at" "restored from a backup"
on "$at" 'mv /srv/shared/kept /srv/shared/vm3.img.ferry-stamp'
since=$(now_ms)
ok "all as it was: restored" start "$at"
ok "its memory is kept: $(memory_kept "$since")" witness_since vm3 "$since"

# --- a claim that comes as far as the CIB, twice, and a stop that comes no further
since=$(now_ms)
save "$at"
# which cannot be replaced now
on "$at" 'cd /srv/shared && mount --bind vm3.img.ferry-stamp vm3.img.ferry-stamp'
ok "the sidecar file cannot be written: refused" no start "$at"
ok "and once more" no start "$at"
ok "a stop saves what is held" on -t 200 "$at" "ferry-vm stop $(vm "$at") --stop-mode destroy"
on "$at" 'umount /srv/shared/vm3.img.ferry-stamp'
ok "when it can: restored" start "$at"
ok "its memory is kept: $(memory_kept "$since")" witness_since vm3 "$since"

on "$at" "ferry-vm stop $(vm "$at") --stop-mode destroy"
delete_owner_record
on node3 crm_resource -C >/dev/null 2>&1
on node3 'crm configure delete --force vm3' >/dev/null 2>&1
wait_cluster_idle 60
on "$vm1_at" 'virsh -q resume vm1'
on node3 'crm_attribute -n maintenance-mode -D' >/dev/null
for node in $DATA_NODES; do on "$node" \
	"umount /srv/shared; rm -rf $OWN /etc/ferry/vm3.xml; sync"; done
ok "the lab is as it was" lab_reset
test_end
