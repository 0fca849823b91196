# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Ferry's resources: configuration, status, traces and fault injection.

# scale_timeouts [PATTERN]: a filter that multiplies the timeout of every operation (on a line that
# matches), in crmsh's syntax or in XML, by the engine's factor. Under UML that is 1, so the tests
# run with the shipped timeouts.
scale_timeouts() {
	gawk -v factor="$(lab_slowness)" -v only="${1:-}" '
	$0 ~ only && match($0, /^(.*\<op .* timeout="?)([0-9]+)(s.*)/, part) {
		$0 = part[1] part[2] * factor part[3]
	}
	{ print }'
}

# scale_configured_timeouts GUEST: likewise for the resources that Ferry itself has just configured
# for that guest
scale_configured_timeouts() {
	scale_xml=$(admin 'cibadmin -Q -o resources') || return 1
	echo "$scale_xml" | scale_timeouts "id=\"([^\"]*-)?$1[-\"]" |
		admin -i -t 120 'cibadmin -R -o resources -p'
}

# crm_load FILE [SECONDS]: load it with crmsh
crm_load() {
	scale_timeouts <"$1" |
		case $NODES in
		*node3) awk -f "$FERRY_LAB/../quorum_node.awk" ;;
		*) grep -v '^location .* node3$' ;;
		esac |
		admin -i -t "${2:-600}" \
			'cat >/tmp/load.crm && crm -F configure load update /tmp/load.crm'
}

# ferry_config [VM RESOURCE [MONITOR_SECONDS]]: print the single-primary example, with
# stop_mode=destroy since the witness ignores ACPI. FERRY_HANDOFF sets the handoff parameter.
ferry_config() {
	config_params="stop_mode=destroy${FERRY_HANDOFF:+ handoff=$FERRY_HANDOFF}"
	sed -e "s/vm1/${1:-vm1}/g" \
		-e "s/drbd_resource=r0/drbd_resource=${2:-r0}/; s/gate=r0/gate=${2:-r0}/" \
		-e "s/params config=[^ ]* gate=[^ ]*/& migration_transport=tcp $config_params/" \
		-e "${3:+s/op monitor interval=10s/op monitor interval=$3s/}" \
		-e "${3:+s/op monitor interval=20s/op monitor interval=$(($3 + 1))s/}" \
		"$FERRY_LAB/../../doc/examples/single-primary.crm"
}

# ferry_up [VM RESOURCE [MONITOR_SECONDS]]: configure a witness behind a gate; wait until it runs
ferry_up() {
	guest_prepare "${1:-vm1}" "${2:-r0}" || return 1
	witness_watch "${2:-r0}"
	ferry_config "$@" >"$FERRY_LAB_DIR/${1:-vm1}.crm"
	crm_load "$FERRY_LAB_DIR/${1:-vm1}.crm" || return 1
	wait_until "the guest ${1:-vm1} to run" 120 test -s "$FERRY_LAB_DIR/witness.${2:-r0}"
}

# ferry_down VM: stop and delete its three resources
ferry_down() {
	admin -t 300 "crm_resource -r c-disk-$1 --meta -p target-role -v Stopped -Q
		crm_resource --wait --timeout=240s
		crm -F configure delete $1 gate-$1 c-disk-$1 disk-$1" >/dev/null 2>&1
	rm -f "$FERRY_LAB_DIR/$1.crm"
	wait_cluster_idle 120 && no prints "id=\"$1\"" admin 'cibadmin -Q'
}

# set_op CONDITION NAME VALUE: set an attribute of the first <op> that meets this XPath condition
set_op() {
	op_id=$(admin 'cibadmin -Q -o resources' | xmllint --xpath "string(//op[$1]/@id)" -)
	admin "cibadmin --modify -o resources --xml-text \"<op id='$op_id' $2='$3'/>\""
}

# locate_resource RESOURCE: print the nodes on which Pacemaker considers it active
locate_resource() {
	located=$(admin "crm_resource --locate -r $1 -Q 2>/dev/null") || return 125
	echo "$located" | sort | paste -sd' '
}
is_on() { prints_exactly "$2" locate_resource "$1"; }

# promoted_on CLONE NODE
promoted_on() {
	prints "on: $2 (Promoted|Master)" admin "crm_resource --locate -r $1 2>/dev/null"
}

# failed_actions: print crm_mon's failed actions, one per line
failed_actions() {
	matching -o '<failure [^>]*>' admin "crm_mon -1 --output-as=xml --include=none,failures"
}

# That list includes degraded results (190, 191), which are not failures.
failures() { matching -v ' exitcode="19[01]"' failed_actions; }
degraded_actions() { matching ' exitcode="19[01]"' failed_actions; }

# degradation_is_listed OPERATION-KEY NODE CODE REASON: the key may be only the beginning of one
degradation_is_listed() {
	degraded_actions | grep "op_key=\"$1[^\"]*\"" | grep "node=\"$2\"" |
		grep "exitcode=\"$3\"" | grep -q "$4"
}

# timeline [SINCE_MS [NODES]]: print the trace events of these nodes, by default all, in order:
# "MS NODE PROGRAM VERB EVENT DETAIL". If a node does not answer, print the others' and return 125.
# A node that has never run Ferry has no trace, but one of them must have.
timeline() (
	events=$(
		status=0
		for node in ${2:-$NODES}; do
			# The substitution also drops the NUL bytes that a crash leaves in a file.
			trace=$(on "$node" 'cat /var/lib/ferry/trace/*.jsonl* 2>/dev/null; true') ||
				status=125
			printf '%s\n' "$trace" | sed "s/^{/{\"node\":\"$node\",/"
		done
		exit $status
	)
	status=$?
	[ -n "$events" ] || exit 125
	printf '%s\n' "$events" |
		jq -rRs --argjson since "${1:-0}" 'split("\n") | map(fromjson? // empty | objects) |
		sort_by(.wall) | .[] | select(.wall >= $since) |
		"\(.wall) \(.node) \(.program) \(.verb) \(.step) \(.detail // "")"' || exit 125
	exit $status
)

# traced SINCE_MS PATTERN [NODES]: true if a line of the timeline matches (grep -E). "No" needs an
# answer from all NODES, so name those that are meant while another one may be down.
traced() {
	traced_events=$(timeline "$1" "${3:-}")
	traced_status=$?
	printf '%s' "$traced_events" | grep -qE -- "$2" && return 0
	[ $? = 1 ] && [ $traced_status = 0 ] || return 125
	return 1
}

# pacemaker_log NODE SINCE_MS: print the log from that second on
pacemaker_log() {
	on "$1" "awk -v since=\"\$(date -d @$(($2 / 1000)) '+%m %d %T')\" '
		{ month = (index(\"JanFebMarAprMayJunJulAugSepOctNovDec\", \$1) + 2) / 3 }
		sprintf(\"%02d\", month) \" \" \$2 \" \" \$3 >= since
		' /var/log/pacemaker/pacemaker.log"
}

# log_contains NODE PATTERN: search Pacemaker's whole log
log_contains() { on "$1" "grep -q '$2' /var/log/pacemaker/pacemaker.log"; }

# inject NODE PROGRAM EVENT [kill|hang|stop]: arm a one-shot fault at that trace event. Needs a
# build with fault injection ("# wants: faults").
inject() { on "$1" "mkdir -p /run/ferry/test && echo ${4:-kill} >/run/ferry/test/$2.$3"; }

# continue_helper NODE PROGRAM: continue a helper after "inject ... stop"
continue_helper() {
	# The helper removes the fault file just before it stops; a SIGCONT in between is lost.
	wait_until "$2 on $1 to stop" 60 on "$1" "ps -o stat= -C $2 | grep -q ^T" &&
		on "$1" "pkill -CONT -x $2"
}

# injected NODE PROGRAM EVENT: true if the fault has fired
injected() { no on "$1" "test -e /run/ferry/test/$2.$3"; }

# monitor_results NODE SINCE_MS: print "COUNT RESOURCE: RESULT" for the 1 s and 2 s monitors of
# vm1, its gate and its disk, except cancelled ones
monitor_results() {
	monitor_log=$(matching 'Result of ' pacemaker_log "$1" "$2") || return 125
	printf '%s\n' "$monitor_log" | awk '
	/Result of (recurring )?monitor operation for (disk-vm1|gate-vm1|vm1) / &&
	/_monitor_[12]000/ {
		sub(/.*operation for /, "")
		sub(/ \|.*/, "")
		sub(/ on [^:]*/, "")
		sub(/:[0-9]+:/, ":")
		print
	}' | grep -v Cancelled | sort | uniq -c
}

peer_of() { if [ "$1" = node1 ]; then echo node2; else echo node1; fi; }

# migrate_vm NODE: migrate vm1, and wait until the cluster is idle and healthy
migrate_vm() {
	admin "crm resource move vm1 $1" >/dev/null 2>&1
	wait_until "vm1 on $1" 180 is_on vm1 "$1" && wait_cluster_idle 180 &&
		wait_until "a healthy cluster" 120 healthy
}

# clear_and_cleanup: an administrator's commands after a failed migration
clear_and_cleanup() {
	admin 'crm resource clear vm1; crm resource cleanup c-disk-vm1
		crm resource cleanup gate-vm1; crm resource refresh vm1' >/dev/null 2>&1
	wait_cluster_idle 120
}
