# SPDX-License-Identifier: GPL-2.0-or-later
# takes: long
# wants: faults
# shellcheck shell=sh disable=SC1091,SC2016,SC2154 # commands for nodes are quoted here, expanded there
# stop_mode=checkpoint for a guest on shared storage, without any DRBD: its stamp is in the CIB, and beside its disk where that is a file. One
# start claims what was saved, and none where anything says that the disk has gone on.

. "${FERRY_LAB:?}/lib.sh"
test_begin checkpoint-shared

OWN=/var/lib/ferry/checkpoint
ALL=/srv/shared/memory
ENTRY=ferry-stamp-$(guest_uuid vm3)
param() { on node3 "crm_resource -r vm3 -p $1 -v $2" >/dev/null && wait_cluster_idle 120; }
entry() { on node3 "cibadmin --query --xpath \"//template[@id='$ENTRY']\""; }
no_entry() { on node3 "cibadmin --delete --xpath \"//template[@id='$ENTRY']\""; }
set_entry() { on node3 "cibadmin --modify --allow-create --scope resources --xml-text '$1'"; }
went_on() { witness_ticks vm3 10 120 && witness_since vm3 "$1"; }
stopped() { on node3 "crm resource stop vm3" >/dev/null 2>&1; wait_cluster_idle 240; shared_runs_on ""; }
# started [NODE]: and on that one
started() {
	on node3 "crm resource clear vm3${1:+; crm resource ban vm3 $(peer_of "$1")}; crm resource start vm3" >/dev/null 2>&1
	wait_until "vm3 on ${1:-a node}" 240 is_on vm3 "${1:-$(locate_resource vm3)}" && wait_cluster_idle 120 && shared_runs_on "$(locate_resource vm3)"
}

for node in $DATA_NODES; do shared_mount "$node"; done
shared_up vm3
shared_config vm3 | sed "s,stop_mode=destroy,stop_mode=checkpoint checkpoint_store=$ALL," >"$FERRY_LAB_DIR/vm3.crm"
crm_load "$FERRY_LAB_DIR/vm3.crm"
ok "a guest on shared storage boots" wait_until "it" 180 test -s "$FERRY_LAB_DIR/witness.vm3"
wait_cluster_idle 120

# --- its memory in a folder that all nodes have
at=$(locate_resource vm3)
to=$(peer_of "$at")
since=$(now_ms)
on -t 1200 node3 "crm resource restart vm3" >/dev/null 2>&1
wait_cluster_idle 240
ok "crm resource restart keeps its memory: $(went_on "$since")" witness_since vm3 "$since"
had=$(entry)
ok "the run is claimed in the cluster's configuration" sh -c 'echo "$1" | sed "s/&quot;//g" | grep "epoch:2,.*node:$2," || { echo "$1"; exit 1; }' - "$had" "$(locate_resource vm3)"
at=$(locate_resource vm3)
to=$(peer_of "$at")
since=$(now_ms)
on node3 "crm resource migrate vm3 $to" >/dev/null 2>&1
ok "it still moves live, to $to" wait_until "vm3 on $to" 180 is_on vm3 "$to"
wait_cluster_idle 120
is "for which nothing is claimed" "$(entry)" "$had"
ok "stopped there" stopped
ok "started on $at" started "$at"
ok "its memory has gone both ways: $(went_on "$since")" witness_since vm3 "$since"
is "what was saved has served" "$(on "$at" "ls $ALL")" ""
is "nothing has failed" "$(failures)" ""

# --- its memory in a folder of one node: a start on the other fetches it
param checkpoint_store $OWN
since=$(now_ms)
ok "stopped" stopped
ok "started on $to, which has not its memory" started "$to"
ok "and gets it: $(went_on "$since")" witness_since vm3 "$since"
started_back() { stopped && started "$at"; }
ok "and back" started_back

# --- it is not to be had, so the guest boots elsewhere in between
ok "stopped" stopped
on "$at" "mv $OWN $OWN.away"
nonce=$(witness_now vm3 | cut -d' ' -f1)
ok "started on $to, while no node has its memory" started "$to"
ok "where it boots" wait_until "another boot" 60 witness_rebooted vm3 "$nonce"
ok "and the log says what was lost" log_contains "$to" 'was saved on .* was not restored; booting from the disk'
on "$at" "rm -rf $OWN && mv $OWN.away $OWN"
param stop_mode destroy
ok "stopped there without saving" stopped
nonce=$(witness_now vm3 | cut -d' ' -f1)
since=$(now_ms)
ok "started on $at, with the old one" started "$at"
ok "it boots" wait_until "another boot" 60 witness_rebooted vm3 "$nonce"
ok "and the log says why" log_contains "$at" "cannot be used: older than the disk: it has epoch .* began on $to"
ok "none of it was restored" no traced "$since" "$at ferry-vm start restore-begin"
is "it is gone" "$(on "$at" "ls $OWN")" ""

# --- by the helpers, with the cluster looking away. vm1 stands still meanwhile: on its node it would leave the other guest's QEMU too little
# of the one processor to read its memory in time.
enter_maintenance
vm1_at=$(locate_resource vm1)
on "$vm1_at" 'virsh -q suspend vm1'
vm() { echo "--config /etc/ferry/vm3.xml --node $1 --peers 'node1 node2' --migration-transport tcp --checkpoint-store $ALL --timeout 240000"; }
save() { on -t 300 "$1" "ferry-vm checkpoint save $(vm "$1")"; }
start() { on -t 300 "$1" "ferry-vm start $(vm "$1") --on-stale ${2:-fail}"; }
# refused NODE WORDS: a start that wants the memory fails with them, and leaves no guest
refused() {
	output=$(start "$1" 2>&1) && { echo "it was started"; return 1; }
	printf '%s\n' "$output" | grep -q -- "^ocf-exit-reason:.*$2" && shared_runs_on "" || { printf '%s\n' "$output"; return 1; }
}
keep() { on "$at" "rm -rf /srv/shared/$1 && cp -a $ALL /srv/shared/$1"; }
back() { on "$at" "rm -rf $ALL && cp -a /srv/shared/$1 $ALL"; }

# both have found nobody and the same memory before either claims it
since=$(now_ms)
ok "saved" save "$at"
for point in restore-begin claim-recorded; do
	for node in $DATA_NODES; do inject "$node" ferry-vm $point stop; done
done
racers=
for node in $DATA_NODES; do
	(start "$node" >"$FERRY_LAB_DIR/race.$node" 2>&1; echo "code $?" >>"$FERRY_LAB_DIR/race.$node") &
	racers="$racers $!"
done
for point in restore-begin claim-recorded; do
	for node in $DATA_NODES; do wait_until "$node at $point" 240 injected "$node" ferry-vm $point; done
	for node in $DATA_NODES; do continue_helper "$node" ferry-vm; done
done
# shellcheck disable=SC2086 # words; not for all: the guest's disk server is a child too
wait $racers
is "two nodes start it at once: one wins" "$(cat "$FERRY_LAB_DIR"/race.node? | grep -c '^code 0')" 1
won=$(grep -l '^code 0' "$FERRY_LAB_DIR"/race.node? | sed 's/.*\.//')
ok "the other is told so" grep -q "^ocf-exit-reason:.*has already claimed epoch" "$FERRY_LAB_DIR/race.$(peer_of "$won")"
ok "and keeps nothing of it" shared_runs_on "$won"
ok "its memory has gone on once: $(went_on "$since")" witness_since vm3 "$since"
at=$won
to=$(peer_of "$at")

for point in checkpoint-written $(full_only checkpoint-begin checkpoint-stored); do
	since=$(now_ms)
	inject "$at" ferry-vm $point
	save "$at" >/dev/null 2>&1
	ok "saving, killed at $point" injected "$at" ferry-vm $point
	ok "and repeated" wait_until "it to be saved" 120 save "$at"
	start "$at" >/dev/null 2>&1
	ok "its memory goes on: $(went_on "$since")" witness_since vm3 "$since"
done
for point in claim-recorded epoch-advanced $(full_only restore-begin restored resumed); do
	since=$(now_ms)
	save "$at"
	inject "$at" ferry-vm $point
	start "$at" >/dev/null 2>&1
	ok "waking, killed at $point" injected "$at" ferry-vm $point
	ok "and repeated" wait_until "it to run" 120 start "$at"
	ok "its memory goes on: $(went_on "$since")" witness_since vm3 "$since"
done

# --- corosync alone is a member too, with nothing to confirm a run by
since=$(now_ms)
save "$at"
on node3 'pkill -TERM -x pacemakerd; while pgrep -x pacemakerd; do sleep 0.1; done' >/dev/null
ok "it wakes while Pacemaker is down on a node: $(start "$at" 2>&1)" shared_runs_on "$at"
ok "its memory goes on: $(went_on "$since")" witness_since vm3 "$since"
on node3 "$FERRY_LAB/node/cluster start"
wait_cluster_online

# --- a node that the others have lost
save "$at"
fencing_fails on
cut_link "$at" cluster
wait_until "$at to be alone" 60 on "$at" '[ "$(crm_node --partition | wc -w)" = 1 ]'
ok "without quorum no memory is woken" refused "$at" "no quorum"
heal_link "$at" cluster
fencing_fails off
wait_until "$at to answer" 120 on "$at" true
node_is_on "$at" || boot_node "$at"
wait_cluster_online
for node in $DATA_NODES; do shared_mount "$node"; done
since=$(now_ms)
ok "the others wake it" start "$to"
ok "its memory goes on: $(went_on "$since")" witness_since vm3 "$since"
at=$to
to=$(peer_of "$at")

# --- its disk is a file: a stamp beside it tells when the cluster's configuration was set back, or the disk
on "$at" "ferry-vm stop $(vm "$at") --stop-mode destroy"
shared_file vm3
nonce=$(witness_now vm3 | cut -d' ' -f1)
ok "with its disk in a file it is started" start "$at" boot
ok "and boots" wait_until "another boot" 120 witness_rebooted vm3 "$nonce"
ok "saved" save "$at"
keep first
on "$at" 'cp -a /srv/shared/vm3.img /srv/shared/vm3.old; cp -a /srv/shared/vm3.img.ferry-stamp /srv/shared/vm3.old.ferry-stamp'
old=$(entry)
since=$(now_ms)
ok "woken on $to" start "$to"
ok "its memory goes on: $(went_on "$since")" witness_since vm3 "$since"
ok "saved there" save "$to"
keep second
last=$(entry)
back first
ok "an old one, copied back: refused" refused "$at" "older than the disk"
set_entry "$old"
ok "and with the cluster's configuration of that time" refused "$at" "CIB was rolled back"
no_entry
ok "and with none" refused "$at" "sidecar file, but no owner record is in the CIB"
back second
set_entry "$last"
on "$at" 'mv /srv/shared/vm3.img.ferry-stamp /srv/shared/kept; cp -a /srv/shared/vm3.old.ferry-stamp /srv/shared/vm3.img.ferry-stamp'
ok "the newest with an older disk: refused" refused "$at" "restored from a backup"
on "$at" 'mv /srv/shared/kept /srv/shared/vm3.img.ferry-stamp'
since=$(now_ms)
ok "all as it was: woken" start "$at"
ok "its memory goes on: $(went_on "$since")" witness_since vm3 "$since"

# --- a claim that comes as far as the cluster's configuration, twice, and a stop that comes no further
since=$(now_ms)
save "$at"
on "$at" 'cd /srv/shared && mount --bind vm3.img.ferry-stamp vm3.img.ferry-stamp'	# which cannot be replaced now
ok "the stamp beside the disk cannot be written: refused" no start "$at"
ok "and once more" no start "$at"
ok "a stop saves what is held" on -t 200 "$at" "ferry-vm stop $(vm "$at") --stop-mode destroy"
on "$at" 'umount /srv/shared/vm3.img.ferry-stamp'
ok "when it can: woken" start "$at"
ok "its memory goes on: $(went_on "$since")" witness_since vm3 "$since"

on "$at" "ferry-vm stop $(vm "$at") --stop-mode destroy"
no_entry
on node3 crm_resource -C >/dev/null 2>&1
on node3 'crm configure delete --force vm3' >/dev/null 2>&1
wait_cluster_idle 60
on "$vm1_at" 'virsh -q resume vm1'
on node3 'crm_attribute -n maintenance-mode -D' >/dev/null
for node in $DATA_NODES; do on "$node" "umount /srv/shared; rm -rf $OWN /etc/ferry/vm3.xml; sync"; done
ok "the lab is as it was" lab_reset
test_end
