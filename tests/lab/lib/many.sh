# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Verbs for many small guests: vm20, vm21 ... on DRBD resources r20, r21 ..., as many as FERRY_LAB_MANY says (80 at most).

MANY_MIB=16	# the disk of each

many_numbers() { seq 20 $((19 + ${FERRY_LAB_MANY:-0})); }
many_disks() { many_numbers | sed 's/^/r/' | paste -sd' '; }

# many_config: their resources
many_config() {
	for n in $(many_numbers); do
		sed "s/@NAME@/r$n/; s/@MINOR@/$n/; s|@DISK@|mapper/disk-r$n|; s/@PORT@/$((7788 + n))/" \
			"$FERRY_LAB/node/drbd.res.in" >"$FERRY_LAB_DIR/etc/r$n.res"
	done
}

# many_up MONITOR_SECONDS: all of them run on node1, and are followed into one file, witness.many
many_up() {
	guest_build && mkdir -p "$FERRY_LAB_DIR/many" || return 1
	monitor=$1
	shift
	# A node has one processor: Pacemaker would give it two actions at a time, and one while it is busy.
	echo 'property node-action-limit=1000 load-threshold=10000%' >"$FERRY_LAB_DIR/many.crm"
	for n in $(many_numbers); do
		many_offset=$(((n - 20) * MANY_MIB))
		for node in $DATA_NODES; do
			# Both replicas are down, and blank: what is written into both of them leaves them alike.
			dd if="$FERRY_LAB_DIR/bin/witness.bin" of="$FERRY_LAB_DIR/nodes/$node/many.img" bs=1M seek=$many_offset conv=notrunc 2>/dev/null || return 1
			set -- "$@" "r$n=$((many_offset * 1048576)):$FERRY_LAB_DIR/nodes/$node/many.img"
		done
		guest_xml "vm$n" "r$n" >"$FERRY_LAB_DIR/many/vm$n.xml"
		ferry_config "vm$n" "r$n" "$monitor" | grep -v '^property' >>"$FERRY_LAB_DIR/many.crm"
		echo "location vm$n-home vm$n 100: node1" >>"$FERRY_LAB_DIR/many.crm"
	done
	for node in $DATA_NODES; do
		tar -C "$FERRY_LAB_DIR/many" -cf - . | on -i "$node" 'mkdir -p /etc/ferry && tar -C /etc/ferry --no-same-owner -xf - && sync' || return 1
	done
	witness_follow many "$@"
	# connected before the cluster begins: else the first of two disks that is up is promoted, wherever that is
	for node in $DATA_NODES; do
		on -t 600 "$node" "for n in $(many_numbers | paste -sd' '); do ferry-drbd start --drbd-resource r\$n --instance disk-vm\$n & done; wait" >/dev/null 2>&1 &
		many_starts="${many_starts:-} $!"
	done
	# shellcheck disable=SC2086 # words
	wait $many_starts
	wait_until "$FERRY_LAB_MANY disks to be redundant" 120 many_redundant || return 1
	crm_load "$FERRY_LAB_DIR/many.crm" 600 || return 1
	wait_until "$FERRY_LAB_MANY guests to run" $((60 + FERRY_LAB_MANY * 10)) many_running && wait_cluster_idle $((60 + FERRY_LAB_MANY * 10))
}
# many_redundant: every disk has two good copies; many_promotable: and is offered for promotion on both nodes
many_redundant() { [ "$(on node1 "drbdadm dstate $(many_disks)" | grep -c '^UpToDate/UpToDate$')" = "$FERRY_LAB_MANY" ]; }
many_promotable() {
	many_redundant && [ "$(admin 'crm_mon -1 -A --include=none,attributes' | grep -c 'master-disk-vm.*: 10000')" = $((FERRY_LAB_MANY * 2)) ]
}
many_running() { [ "$(cut -d' ' -f2 "$FERRY_LAB_DIR/witness.many" | sort -u | wc -l)" = "$FERRY_LAB_MANY" ]; }

# many_downtimes SINCE_MS: "MS RESOURCE PAUSE_MS" a line, of each guest whose disk was promoted elsewhere since then: how long it stood still about that moment
# (a busy node's clock may lag by half a second), and until when. "lost RESOURCE WHY" of one that was not handed over, was booted anew, or has errors that it had not before
many_downtimes() {
	{
		drbd_roles "" | awk -v since="$1" '$3 == "Primary" && $2 >= since { print "promoted", $4, $2 }'
		cat "$FERRY_LAB_DIR/witness.many"
	} | awk -v since="$1" -v all="$(many_disks)" '
	$1 == "promoted" { at[$2] = $3; next }
	$1 >= since && ($2 in nonce) && nonce[$2] != $3 { lost[$2] = "was booted anew" }
	$1 >= since && $5 > errors[$2] { lost[$2] = "does not find on its disk, or in its memory, what it wrote" }
	$5 > errors[$2] || nonce[$2] != $3 { errors[$2] = $5 }
	$4 > counter[$2] || nonce[$2] != $3 {
		if (($2 in at) && ($2 in last) && $1 >= at[$2] - 500 && last[$2] <= at[$2] + 500 && $1 - last[$2] > pause[$2]) { pause[$2] = $1 - last[$2]; over[$2] = $1 }
		counter[$2] = $4; last[$2] = $1; nonce[$2] = $3
	}
	END {
		n = split(all, r, " ")
		for (i = 1; i <= n; i++)
			if (r[i] in lost) print "lost", r[i], lost[r[i]]
			else if (r[i] in pause) print over[r[i]], r[i], pause[r[i]]
			else print "lost", r[i], "was not handed over"
	}'
}
