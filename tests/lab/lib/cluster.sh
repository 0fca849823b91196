# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Verbs for the cluster as a whole.

# online NODE...: all of them are online members, as the administrator's node, or the first that answers, sees it
online() {
	for online_via in $(cat "$FERRY_LAB_DIR/admin") $DATA_NODES; do
		monitor=$(on -t 60 "$online_via" crm_mon -1 --output-as=xml --include=none,nodes,dc 2>/dev/null) && break
	done
	echo "$monitor" | grep -q '<current_dc present="true"' || return 1
	for member in "$@"; do
		echo "$monitor" | grep -q "<node name=\"$member\" [^>]*online=\"true\" [^>]*pending=\"false\"" || return 1
	done
}

# wait_cluster_online [NODE...]: these, or all
wait_cluster_online() {
	# shellcheck disable=SC2086 # words
	[ $# -gt 0 ] || set -- $NODES
	wait_until "$* to be online" 120 online "$@"
}

# whole: no link is cut, no node stands still or has lost its power, and the cluster has all of them
restore_nodes() {
	heal_all
	for node in $NODES; do
		thaw_node "$node" 2>/dev/null
		node_is_on "$node" || boot_node "$node" || return 1
	done
	wait_cluster_online
}

# wait_offline NODE: the cluster has noticed that it is gone
wait_offline() { wait_until "$1 to be offline" 60 offline "$1"; }
offline() { ! online "$1"; }

# wait_cluster_idle: no transition is under way (asked of the DC by Pacemaker's own wait)
wait_cluster_idle() {
	admin -t "$((${1:-120} * WAIT_FACTOR + 5))" crm_resource --wait --timeout="$((${1:-120} * WAIT_FACTOR))s"
}

# dc_is_idle: nothing is under way (at this moment: what a fault has set off may only begin). The DC is looked for only if the last one is it no more.
dc_is_idle() {
	dc_state=
	! read -r dc_name 2>/dev/null <"$FERRY_LAB_DIR/dc" || dc_state=$(admin "crmadmin -q -t 5s -S $dc_name" 2>/dev/null)
	case $dc_state in
	S_IDLE) return 0 ;;
	S_TRANSITION_ENGINE | S_POLICY_ENGINE) return 1 ;;
	esac
	dc_name=$(admin 'crmadmin -q -t 5s -D') && echo "$dc_name" >"$FERRY_LAB_DIR/dc" && [ "$(admin "crmadmin -q -t 5s -S $dc_name")" = S_IDLE ]
}
# rest SECONDS: the cluster has done what it can. Not by Pacemaker's own wait: it sees no action that is under way, and waits for those that can never
# begin, as beside a guest that is blocked.
wait_dc_idle() { wait_until "the cluster to come to rest" "$1" dc_stays_idle; }
dc_stays_idle() { dc_is_idle && sleep 1.5 && dc_is_idle; }

# enter_maintenance: the cluster keeps its hands off from here on (maintenance mode), and nothing that it had begun is under way. Pacemaker's own
# wait is not asked: a monitor that was cancelled counts as pending for as long as this lasts.
enter_maintenance() {
	admin 'crm_attribute -n maintenance-mode -v true -q' >/dev/null &&
		wait_until "the cluster to look away" 60 dc_is_idle || return 1
	for node in $DATA_NODES; do
		wait_until "the last action on $node to end" 120 on "$node" '! pgrep -x "ferry-(vm|gate|drbd)"'
	done
}
