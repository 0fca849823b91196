# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A converted witness, vm1, on a DRBD 9 resource with three nodes, and the faults that
# t/three-replicas.t and t/tiebreaker.t have in common.

# replicas_arrives NODE: wait until vm1 runs there, and the cluster has nothing left to do
replicas_arrives() {
	wait_until "vm1 on $1" 120 is_on gate-vm1 "$1" && wait_dc_idle 120 &&
		promoted_on c-disk-vm1 "$1" && witness_ticks vg0 5
}

# replicas_exempt NODES: true if the ban lets only these, sorted, be promoted; "all" means no ban
replicas_exempt() {
	exempt_xml=$(admin 'cibadmin -Q -o constraints') || return 125
	exempt_nodes=$(echo "$exempt_xml" |
		sed -n 's/.*id="drbd-fence-by-handler-.* value="\([^"]*\)".*/\1/p' | sort | xargs)
	[ "${exempt_nodes:-all}" = "$1" ]
}

# A monitor may have met the pause in which vg_replicas_identical has compared the replicas.
replicas_status_is_clean() {
	status_is vm1 '.redundancy == "redundant" and .attention == []' && return
	[ -e "$FERRY_LAB_DIR/suspended" ] && status_is vm1 '.redundancy == "redundant" and
		(.attention | length == 1 and all(test("earlier pause")))' &&
		admin 'ferry recover vm1' >/dev/null
	return 1
}

# replicas_whole: wait until all nodes are in sync, none is banned, and ferry status agrees
replicas_whole() {
	wait_until "all links" 90 redundant vm1 && wait_until "no ban" 60 replicas_exempt all &&
		wait_dc_idle 120 && wait_until "a clean status" 60 replicas_status_is_clean &&
		wait_dc_idle 120 && rm -f "$FERRY_LAB_DIR/suspended" && return
	on node1 'ferry status'
	return 1
}

# replicas_report PATTERN: wait until ferry status shows a degradation that matches
replicas_report() {
	wait_until "the status '$1'" 60 status_is vm1 \
		".redundancy == \"degraded\" and (.attention | any(test(\"$1\")))"
}

# replicas_migrate NODE: migrate live, with the early handoff
replicas_migrate() {
	migrate_since=$(now_ms)
	on -t 300 "$1" "ferry migrate vm1 $1" && replicas_arrives "$1" &&
		traced "$migrate_since" "$1 ferry-vm .* handoff-acquired" &&
		witness_since vg0 "$migrate_since"
}

# replicas_fail_over WHAT NODE FAULT...: the guest's NODE suffers that, and stays away afterwards
replicas_fail_over() {
	over_what=$1 over_node=$2 over_nonce=$(witness_now vg0 | cut -d' ' -f1)
	shift 2
	admin_on "$(peer_of "$over_node")"
	autostart "$over_node" off
	"$@"
	ok "$over_what: the guest boots elsewhere" \
		wait_until "a reboot" 120 witness_rebooted vg0 "$over_nonce"
	wait_dc_idle 120
	ok "$over_what: no acknowledged write is lost" \
		no_write_lost vg0 "$over_nonce" "$(locate_resource vm1)"
}

replicas_rejoin() { heal_all && rejoin "$1" && ssh_up; }

# replicas_isolate_primary: only DRBD's network fails on the guest's node, node1
replicas_isolate_primary() {
	isolate_since=$(now_ms)
	cut_link node1 data
	ok "isolated Primary: it bans the others" wait_until "the ban" 60 replicas_exempt node1
	ok "isolated Primary: it writes on" witness_ticks vg0 10
	ok "isolated Primary: node2 cannot be promoted" no on -t 200 node2 'drbdadm primary vm1'
	ok "isolated Primary: the guest has its memory" witness_since vg0 "$isolate_since"
}
