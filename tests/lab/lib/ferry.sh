# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Verbs for Ferry in the lab: the shipped configuration, where things run, what was traced.

# crm_load FILE [SECONDS]: into the cluster, by crmsh. The 20 and 30 s that the examples give a monitor are too short for a node that has a
# part of a busy processor.
crm_load() {
	sed 's/\(op monitor .*timeout=\)[23]0s/\1120s/' "$1" |
		case $NODES in *node3) awk -f "$FERRY_LAB/../quorum_node.awk" ;; *) grep -v '^location .* node3$' ;; esac |
		admin -i -t "${2:-600}" 'cat >/tmp/load.crm && crm -F configure load update /tmp/load.crm'
}

# ferry_config [VM RESOURCE [MONITOR_SECONDS]]: the shipped example for this guest and resource, on stdout.
# The lab's witness knows no ACPI, so it is stopped by ending it. FERRY_HANDOFF: another hand-off than the example's.
ferry_config() {
	sed -e "s/vm1/${1:-vm1}/g; s/drbd_resource=r0/drbd_resource=${2:-r0}/; s/gate=r0/gate=${2:-r0}/" \
		-e "s/migration_transport=tcp/migration_transport=tcp stop_mode=destroy${FERRY_HANDOFF:+ handoff=$FERRY_HANDOFF}/" \
		-e "${3:+s/op monitor interval=10s/op monitor interval=$3s/; s/op monitor interval=20s/op monitor interval=$(($3 + 1))s/}" \
		"$FERRY_LAB/../../doc/examples/single-primary.crm"
}

# ferry_up [VM RESOURCE [MONITOR_SECONDS]]: guest prepared, configuration loaded, guest runs
ferry_up() {
	guest_prepare "${1:-vm1}" "${2:-r0}" || return 1
	witness_watch "${2:-r0}"
	ferry_config "$@" >"$FERRY_LAB_DIR/${1:-vm1}.crm"
	crm_load "$FERRY_LAB_DIR/${1:-vm1}.crm" || return 1
	wait_until "the guest ${1:-vm1} to run" 120 test -s "$FERRY_LAB_DIR/witness.${2:-r0}"
}

# ferry_down VM: out of the cluster again, with its disk and its gate, so that the next test finds what it expects
ferry_down() {
	admin -t 300 "crm_resource -r c-disk-$1 --meta -p target-role -v Stopped -Q; crm_resource --wait --timeout=240s
		crm -F configure delete $1 gate-$1 c-disk-$1 disk-$1" >/dev/null 2>&1
	rm -f "$FERRY_LAB_DIR/$1.crm"
	wait_cluster_idle 120 && no admin "cibadmin -Q | grep -q 'id=\"$1\"'"
}

# where RESOURCE: nodes on which the cluster says it is active
locate_resource() { admin "crm_resource --locate -r $1 -Q 2>/dev/null" | sort | paste -sd' '; }
is_on() { [ "$(locate_resource "$1")" = "$2" ]; }

# promoted_on CLONE NODE
promoted_on() { admin "crm_resource --locate -r $1 2>/dev/null" | grep -qE "on: $2 (Promoted|Master)"; }

# remembered: what the cluster lists as failed actions, one a line; none: nothing
failed_actions() { admin "crm_mon -1 --output-as=xml --include=none,failures" | grep -oE '<failure [^>]*>' ; }
# failures: those that are failures; degraded: those that are not, but could be better (190, 191)
failures() { failed_actions | grep -vE ' exitcode="19[01]"'; }
degraded_actions() { failed_actions | grep -E ' exitcode="19[01]"'; }

# timeline [SINCE_MS]: every helper's steps on every node, in order, for people
timeline() {
	for node in $NODES; do
		on "$node" 'cat /var/lib/ferry/trace/*.jsonl* 2>/dev/null' | sed "s/^{/{\"node\":\"$node\",/"
	done | jq -rRs --argjson since "${1:-0}" 'split("\n") | map(fromjson? // empty | objects) | sort_by(.wall) | .[] |
		select(.wall >= $since) | "\(.wall) \(.node) \(.program) \(.verb) \(.step) \(.detail // "")"'
}

# stepped SINCE_MS PATTERN: the time line has it ("NODE PROGRAM VERB STEP DETAIL", grep -E)
traced() { timeline "$1" | grep -qE -- "$2"; }

# logged NODE SINCE_MS: what its Pacemaker's log has since then
pacemaker_log() {
	on "$1" "awk -v since=\"\$(date -d @$(($2 / 1000)) '+%m %d %T')\" '
		sprintf(\"%02d\", (index(\"JanFebMarAprMayJunJulAugSepOctNovDec\", \$1) + 2) / 3) \" \" \$2 \" \" \$3 >= since' /var/log/pacemaker/pacemaker.log"
}

# warned NODE TEXT: its log has it
log_contains() { on "$1" "grep -q '$2' /var/log/pacemaker/pacemaker.log"; }

# inject NODE PROGRAM STEP [kill|hang|stop]: when that helper gets there, once (needs the build for tests: "# wants: faults")
inject() { on "$1" "mkdir -p /run/ferry/test && echo ${4:-kill} >/run/ferry/test/$2.$3"; }
# continue_helper NODE PROGRAM: what was stopped there goes on
continue_helper() {
	# the fault's file goes a moment before it stands still, and a signal that came in between would be lost
	wait_until "$2 on $1 to stand still" 60 on "$1" "ps -o stat= -C $2 | grep -q ^T" && on "$1" "pkill -CONT -x $2"
}
# injected NODE PROGRAM STEP: it has fired
injected() { no on "$1" "test -e /run/ferry/test/$2.$3"; }

# monitor_results NODE SINCE_MS: what the recurring monitors of vm1 and its disk, every second or two, have told there since then,
# without what was cancelled: "COUNT RESOURCE: WORD" a line
monitor_results() {
	pacemaker_log "$1" "$2" | awk '
		/Result of (recurring )?monitor operation for (disk-vm1|gate-vm1|vm1) / && /_monitor_[12]000/ {
			sub(/.*operation for /, ""); sub(/ \|.*/, ""); sub(/ on [^:]*/, ""); sub(/:[0-9]+:/, ":"); print }' |
		grep -v Cancelled | sort | uniq -c
}

peer_of() { if [ "$1" = node1 ]; then echo node2; else echo node1; fi; }

# migrate_vm NODE: by the stock command, and wait for it; the cluster is idle afterwards
migrate_vm() {
	admin "crm resource move vm1 $1" >/dev/null 2>&1
	wait_until "vm1 on $1" 180 is_on vm1 "$1" && wait_cluster_idle 180 && wait_until "a healthy cluster" 120 healthy
}

# tidy: what an administrator does after a failed move: clear first, then clean up
clear_and_cleanup() {
	admin 'crm resource clear vm1; crm resource cleanup c-disk-vm1; crm resource cleanup gate-vm1; crm resource refresh vm1' >/dev/null 2>&1
	wait_cluster_idle 120
}
