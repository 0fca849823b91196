# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Checks based on DRBD's own event streams and data.

# has_drbd9 [NODE]: true if that module is loaded
has_drbd9() { on "${1:-node1}" "grep -q '^version: 9' /proc/drbd"; }

# drbd_events: print "NODE TIME EVENT" in time order: `drbdsetup events2 --timestamps` of both nodes
# since boot, and each confirmed power-off. The nodes' clocks follow the host's, but can lag.
drbd_events() {
	{
		for node in $DATA_NODES; do
			# DRBD 9 colors them, because the log is a terminal.
			sed 's/\r//g; s/\x1b\[[0-9;]*m//g' \
				"$FERRY_LAB_DIR/nodes/$node/drbd-events.log" |
				grep -E '^2[0-9]{3}-' | sed "s/^/$node /"
		done
		TZ=UTC gawk '$2 == "off" {
			split($1, t, ".")
			print $3, strftime("%Y-%m-%dT%H:%M:%S", t[1]) "." substr(t[2], 1, 6), "off"
		}' "$FERRY_LAB_DIR/power.log"
	} | sort -s -k2,2
}

# drbd_is_logged: true if both nodes have logged events. One stream alone proves nothing.
drbd_is_logged() (
	for node in $DATA_NODES; do
		grep -aqE '^[[:space:]]*2[0-9]{3}-' "$FERRY_LAB_DIR/nodes/$node/drbd-events.log" ||
			{ echo "$node has logged no DRBD event"; exit 125; }
	done
)

# drbd_roles RESOURCE: print "NODE MS ROLE" for each role event. ROLE is also "gone" (resource down)
# or "off" (node powered off). "Primary" is followed by its peers' roles as NODE knew them: just
# "Secondary" if all were that.
# If RESOURCE is empty, print "NODE MS ROLE RESOURCE" for all resources.
drbd_roles() {
	drbd_events | gawk -v res="$1" '
	function ms(t,  p) {
		split(t, p, /[-T:.+Z]/)
		return mktime(p[1] " " p[2] " " p[3] " " p[4] " " p[5] " " p[6], 1) * 1000 + \
			substr(p[7] "000000", 1, 6) / 1000
	}
	$3 == "off" { printf "%s %.3f off\n", $1, ms($2); next }
	$4 != "resource" && $4 != "connection" { next }
	{
		name = role = id = ""
		for (i = 5; i <= NF; i++) {
			if ($i ~ /^name:/) name = substr($i, 6)
			if ($i ~ /^peer-node-id:/) id = $i
			if ($i ~ /^role:/) role = substr($i, 6)
		}
		if (res != "" && name != res) next
		if ($4 == "connection") {
			if (role == "") next
			peer[$1] = roles[$1][id] = role
			for (id in roles[$1])
				if (roles[$1][id] != "Secondary") peer[$1] = roles[$1][id]
			next
		}
		if ($3 == "destroy") role = "gone"
		if (role != "")
			printf "%s %.3f %s%s\n", $1, ms($2), role,
				res == "" ? " " name : role == "Primary" ? " " peer[$1] : ""
	}'
}

# never_two_primaries RESOURCE [SINCE_MS]: fail if both nodes were Primary at once, or if no
# promotion was recorded at all.
#
# A busy node's clock lags, so its promotion can appear before the peer's demotion. If the promoted
# node saw its peer as Secondary, the demotion came first. Otherwise the timestamps decide, with a
# tolerance of one second; two disconnected Primaries last longer than that.
never_two_primaries() {
	drbd_is_logged || return
	drbd_roles "$1" | awk -v res="$1" -v since="$((${2:-0} / 1000 * 1000))" '
	$3 != "Primary" {
		if (now[$1] != "Primary") next
		if (both && $2 - both > 1000) {
			print "two Primaries: " event ", until " $0
			bad = 1
		}
		both = 0
		now[$1] = ""
		next
	}
	{
		if (now[$1] != "Primary" && $2 >= since) promotions++
		now[$1] = $3
		for (other in now) {
			if (other == $1) continue
			if ($4 == "Secondary") now[other] = ""
			if (now[other] == "Primary" && $2 >= since) { both = $2; event = $0 }
		}
	}
	END {
		if (both) { print "two Primaries: " event ", to the end"; bad = 1 }
		if (!promotions) {
			print "no promotion of " res " was recorded: the streams prove nothing"
			bad = 1
		}
		if (!bad) print promotions " promotions of " res ", never two Primaries at once"
		exit bad
	}'
}

# degradation_is NODE RESOURCE VALUE: compare the disk monitor's attribute; "none" if redundant
degradation_is() {
	[ "$(on "$1" "crm_attribute -N $1 -n ferry-degraded-$2 -l reboot -G -q -d none")" = "$3" ]
}

# two_primaries_never_allowed RESOURCE: true if allow-two-primaries is now off in both kernels
two_primaries_never_allowed() {
	for node in $DATA_NODES; do
		on "$node" "drbdsetup show --show-defaults $1" |
			grep allow-two-primaries | grep -q 'no;' ||
			{ echo "$1: allow-two-primaries is on or unknown on $node"; return 1; }
	done
	echo "off on $DATA_NODES"
}

# replicas_identical RESOURCE DOMAIN: compare the replicas with the domain suspended
replicas_identical() {
	at=$(locate_resource "$2")
	on "$at" "virsh -q suspend $2 && sync" || return 1
	wait_until "$1 in sync" 60 redundant "$1" || return 1
	replicas_compare "$1"
	same=$?
	on "$at" "virsh -q resume $2"
	return $same
}

# replicas_compare RESOURCE: compare the data of every volume, excluding DRBD's metadata. Also fails
# while a write is in flight.
replicas_compare() {
	for image in "$1:${1#r}" "$1v1:1${1#r}"; do
		[ -e "$FERRY_LAB_DIR/nodes/node1/${image%:*}.img" ] || continue
		bytes=$(on node1 "echo \$((\$(</sys/block/drbd${image#*:}/size) * 512))") &&
			[ "$bytes" -gt 0 ] &&
			cmp -n "$bytes" "$FERRY_LAB_DIR/nodes/node1/${image%:*}.img" \
				"$FERRY_LAB_DIR/nodes/node2/${image%:*}.img" || return 1
		echo "$bytes bytes of ${image%:*} compared"
	done
}

# documented NODE COMMAND: run a command of recover.md
documented() {
	grep -qF "    $2" "$FERRY_LAB/../../doc/howto/recover.md" && on "$1" "$2"
}

# has_score NODE: true if vm1's disk has its promotion score there
has_score() {
	prints_exactly 10000 admin "crm_attribute -N $1 -l reboot -n master-disk-vm1 -G -q -d none"
}

cstate_is() { prints_exactly "$2" on "$1" 'drbdadm cstate r0'; }

# The first node to see it may hang up before the other has.
split_is_published() {
	degradation_is node1 r0 split-brain || degradation_is node2 r0 split-brain
}

# repair_split_brain VICTIM SURVIVOR
repair_split_brain() {
	documented "$1" 'drbdadm disconnect r0' >/dev/null 2>&1
	documented "$1" 'drbdadm connect --discard-my-data r0' || return
	if cstate_is "$2" StandAlone; then documented "$2" 'drbdadm connect r0'; fi
}

# cancel_resync RESOURCE VICTIM PRIMARY: make a split brain, and repair it so that DRBD 9 cancels
# the resync. The kernel now and then runs a starved thread after all, hence the loop.
cancel_resync() {
	for _ in $(seq 15); do
		on "$2" "$FERRY_LAB/node/split-brain diverge $1 $3" &&
			on "$3" "drbdadm disconnect $1:$2" &&
			on "$2" "$FERRY_LAB/node/split-brain discard $1 $3" &&
			on "$3" "$FERRY_LAB/node/split-brain connect-slowly $1 $2" || return
		# Without monitors, the link between two Secondaries may stay down after a resync.
		wait_until "the resync" 5 prints '^UpToDate' on "$2" "drbdadm dstate $1" && continue
		prints replication:WFBitMapT on "$2" "drbdsetup status $1" && return
	done
	return 1
}

# test_cancelled_resync RESOURCE VICTIM PRIMARY: vm1 runs on PRIMARY
test_cancelled_resync() {
	cancelled_block="$FERRY_LAB/node/split-brain read $1"
	admin 'crm_attribute --name maintenance-mode --update true'
	wait_dc_idle 60
	ok "cancelled resync: the victim waits for a bitmap" cancel_resync "$@"
	is "cancelled resync: the victim still has its write" "$(on "$2" "$cancelled_block")" 1
	cancelled_at=$(now_ms)
	admin 'crm_attribute --name maintenance-mode --delete' >/dev/null
	ok "cancelled resync: the Primary's monitor starts it" \
		wait_until "that" 90 traced "$cancelled_at" "$3 ferry-drbd monitor resync-started"
	ok "cancelled resync: it ends" wait_until "that" 60 redundant "$1"
	is "cancelled resync: that write is discarded" "$(on "$2" "$cancelled_block")" 0
}

# DRBD 9.3 can resynchronize without replication, which only drbd-utils 9.32 can switch off.
module_has_resync_option() {
	on node1 'grep -Eq "^9\.([3-9]|[1-9][0-9])" /sys/module/drbd/version'
}
utils_have_resync_option() {
	on node1 'drbdsetup help peer-device-options 2>&1 | grep -q without-replication'
}

# Print ",CODE" for the finding of ferry verify that the lab's DRBD packages cause, if they do.
package_findings() {
	if module_has_resync_option && ! utils_have_resync_option; then echo ,drbd-resync; fi
}
