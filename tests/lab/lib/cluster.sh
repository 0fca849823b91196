# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Cluster membership and transitions.

# online NODE...: true if all are online members, according to the first node that responds
online() {
	for online_via in $(cat "$FERRY_LAB_DIR/admin") $DATA_NODES; do
		monitor=$(on -t 60 "$online_via" \
			crm_mon -1 --output-as=xml --include=none,nodes,dc 2>/dev/null) && break
		monitor=
	done
	[ -n "$monitor" ] || return 125
	echo "$monitor" | grep -q '<current_dc present="true"' || return 1
	for member in "$@"; do
		echo "$monitor" | grep -q \
			"<node name=\"$member\" [^>]*online=\"true\" [^>]*pending=\"false\"" ||
			return 1
	done
}

# wait_cluster_online [NODE...]: by default, for all nodes
wait_cluster_online() {
	# shellcheck disable=SC2086 # word splitting intended
	[ $# -gt 0 ] || set -- $CLUSTER_NODES
	wait_until "$* to be online" 120 online "$@"
}

# restore_nodes: heal all links, thaw or boot all nodes, and wait until they are online
restore_nodes() {
	heal_all
	for node in $NODES; do
		thaw_node "$node" 2>/dev/null
		node_is_on "$node" || boot_node "$node" || return 1
	done
	wait_cluster_online
}

# wait_offline NODE: wait until the cluster has noticed its loss
wait_offline() { wait_until "$1 to be offline" 60 offline "$1"; }
offline() { no online "$1"; }

# wait_cluster_idle [SECONDS]: wait until the scheduler has nothing left to do
wait_cluster_idle() {
	admin -t "$((${1:-120} * WAIT_FACTOR + 5))" \
		crm_resource --wait --timeout="$((${1:-120} * WAIT_FACTOR))s"
}

# dc_is_idle: true if the DC is in S_IDLE now; recovery from a fault may still be about to start.
# The DC's name is cached.
dc_is_idle() {
	dc_state=
	! read -r dc_name 2>/dev/null <"$FERRY_LAB_DIR/dc" ||
		dc_state=$(admin "crmadmin -q -t 5s -S $dc_name" 2>/dev/null)
	case $dc_state in
	S_IDLE) return 0 ;;
	S_TRANSITION_ENGINE | S_POLICY_ENGINE) return 1 ;;
	esac
	dc_name=$(admin 'crmadmin -q -t 5s -D') && echo "$dc_name" >"$FERRY_LAB_DIR/dc" &&
		[ "$(admin "crmadmin -q -t 5s -S $dc_name")" = S_IDLE ]
}

# wait_dc_idle SECONDS: use this after faults. crm_resource --wait misses actions in flight, and
# waits for unrunnable ones, such as those that depend on a blocked guest.
wait_dc_idle() { wait_until "the DC to be idle" "$1" dc_stays_idle; }
dc_stays_idle() { dc_is_idle && sleep 1.5 && dc_is_idle; }

# enter_maintenance: set maintenance-mode and wait for running actions. crm_resource --wait would
# hang: a cancelled monitor counts as pending throughout maintenance.
enter_maintenance() {
	admin 'crm_attribute -n maintenance-mode -v true -q' >/dev/null &&
		wait_until "maintenance mode" 60 dc_is_idle || return 1
	for node in $DATA_NODES; do
		wait_until "the last action on $node to end" 120 \
			on "$node" '! pgrep -ax "ferry-(vm|gate|drbd|container)" |
				grep -v " replicate "'
	done
}
