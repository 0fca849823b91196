# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# FERRY_LAB_MANY (at most 80) small guests: vm20, vm21, ... on the DRBD resources r20, r21, ...

# Disk size per guest
MANY_MIB=16

many_numbers() { seq 20 $((19 + ${FERRY_LAB_MANY:-0})); }
many_disks() { many_numbers | sed 's/^/r/' | paste -sd' '; }

# many_config: write their DRBD resource files
many_config() {
	for n in $(many_numbers); do
		sed "s/@NAME@/r$n/; s/@MINOR@/$n/; s|@DISK@|mapper/disk-r$n|
			s/@PORT@/$((7788 + n))/" \
			"$FERRY_LAB/node/drbd.res.in" >"$FERRY_LAB_DIR/etc/r$n.res"
	done
}

# many_up MONITOR_SECONDS: start them all on node1, and log their ticks to witness.many
many_up() {
	guest_build && mkdir -p "$FERRY_LAB_DIR/many" || return 1
	monitor=$1
	shift
	# With one CPU per node, Pacemaker would run two actions at a time, and one under load.
	echo 'property node-action-limit=1000 load-threshold=10000%' >"$FERRY_LAB_DIR/many.crm"
	for n in $(many_numbers); do
		many_offset=$(((n - 20) * MANY_MIB))
		for node in $DATA_NODES; do
			many_image=$FERRY_LAB_DIR/nodes/$node/many.img
			# Both replicas are down and blank, so writing to both keeps them in sync.
			dd if="$FERRY_LAB_DIR/bin/witness.bin" of="$many_image" bs=1M \
				seek=$many_offset conv=notrunc 2>/dev/null || return 1
			set -- "$@" "r$n=$((many_offset * 1048576)):$many_image"
		done
		guest_xml "vm$n" "r$n" >"$FERRY_LAB_DIR/many/vm$n.xml"
		ferry_config "vm$n" "r$n" "$monitor" |
			grep -v '^property' >>"$FERRY_LAB_DIR/many.crm"
		echo "location vm$n-home vm$n 100: node1" >>"$FERRY_LAB_DIR/many.crm"
	done
	for node in $DATA_NODES; do
		tar -C "$FERRY_LAB_DIR/many" -cf - . | on -i "$node" 'mkdir -p /etc/ferry &&
			tar -C /etc/ferry --no-same-owner -xf - && sync' || return 1
	done
	witness_follow many "$@"
	# Connect DRBD beforehand, or Pacemaker promotes whichever replica is up first.
	for node in $DATA_NODES; do
		on -t 600 "$node" "for n in $(many_numbers | paste -sd' '); do
				ferry-drbd start --drbd-resource r\$n --instance disk-vm\$n &
			done
			wait" >/dev/null 2>&1 &
		many_starts="${many_starts:-} $!"
	done
	# shellcheck disable=SC2086 # word splitting intended
	wait $many_starts
	wait_until "$FERRY_LAB_MANY disks to be redundant" 120 many_redundant || return 1
	crm_load "$FERRY_LAB_DIR/many.crm" 600 || return 1
	wait_until "$FERRY_LAB_MANY guests to run" $((60 + FERRY_LAB_MANY * 10)) many_running &&
		wait_cluster_idle $((60 + FERRY_LAB_MANY * 10))
}

# many_redundant: true if all replicas are UpToDate
many_redundant() {
	[ "$(on node1 "drbdadm dstate $(many_disks)" |
		grep -c '^UpToDate/UpToDate$')" = "$FERRY_LAB_MANY" ]
}

# many_promotable: true if they also have the full promotion score
many_promotable() {
	many_redundant && [ "$(admin 'crm_mon -1 -A --include=none,attributes' |
		grep -c 'master-disk-vm.*: 10000')" = $((FERRY_LAB_MANY * 2)) ]
}

many_running() {
	[ "$(cut -d' ' -f2 "$FERRY_LAB_DIR/witness.many" | sort -u | wc -l)" = "$FERRY_LAB_MANY" ]
}

# many_downtimes SINCE_MS: print "RESUMED_MS RESOURCE DOWNTIME_MS" for each guest: the longest gap
# between ticks around its disk's promotion, allowing for 500 ms of clock lag. Print
# "lost RESOURCE REASON" if it did not migrate, rebooted, or reported new errors.
many_downtimes() {
	{
		drbd_roles "" | awk -v since="$1" \
			'$3 == "Primary" && $2 >= since { print "promoted", $4, $2 }'
		cat "$FERRY_LAB_DIR/witness.many"
	} | awk -v since="$1" -v all="$(many_disks)" '
	$1 == "promoted" { at[$2] = $3; next }
	$1 >= since && ($2 in nonce) && nonce[$2] != $3 { lost[$2] = "rebooted" }
	$1 >= since && $5 > errors[$2] { lost[$2] = "has disk or memory verification errors" }
	$5 > errors[$2] || nonce[$2] != $3 { errors[$2] = $5 }
	$4 > counter[$2] || nonce[$2] != $3 {
		if (($2 in at) && ($2 in last) && $1 >= at[$2] - 500 && last[$2] <= at[$2] + 500 &&
		    $1 - last[$2] > pause[$2]) {
			pause[$2] = $1 - last[$2]
			resumed[$2] = $1
		}
		counter[$2] = $4; last[$2] = $1; nonce[$2] = $3
	}
	END {
		n = split(all, r, " ")
		for (i = 1; i <= n; i++)
			if (r[i] in lost) print "lost", r[i], lost[r[i]]
			else if (r[i] in pause) print resumed[r[i]], r[i], pause[r[i]]
			else print "lost", r[i], "did not migrate"
	}'
}
