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

# many_prepare SED_SCRIPT: install the guests, with their XML edited by that script, and log their
# ticks to witness.many
many_prepare() {
	guest_build && mkdir -p "$FERRY_LAB_DIR/many" || return 1
	many_edit=$1
	set --
	for n in $(many_numbers); do
		many_offset=$(((n - 20) * MANY_MIB))
		for node in $DATA_NODES; do
			many_image=$FERRY_LAB_DIR/nodes/$node/many.img
			# Both replicas are down and blank, so writing to both keeps them in sync.
			dd if="$FERRY_LAB_DIR/bin/witness.bin" of="$many_image" bs=1M \
				seek=$many_offset conv=notrunc 2>/dev/null || return 1
			set -- "$@" "r$n=$((many_offset * 1048576)):$many_image"
		done
		guest_xml "vm$n" "r$n" | sed "$many_edit" >"$FERRY_LAB_DIR/many/vm$n.xml"
	done
	for node in $DATA_NODES; do
		tar -C "$FERRY_LAB_DIR/many" -cf - . | on -i "$node" 'mkdir -p /etc/ferry &&
			tar -C /etc/ferry --no-same-owner -xf - && sync' || return 1
	done
	witness_follow many "$@"
}

# many_start FUNCTION MONITOR_SECONDS: once DRBD has connected, configure each guest as FUNCTION
# (like ferry_config) prints it, and wait until all run. They prefer node1.
many_start() {
	# With one CPU per node, Pacemaker would run two actions at a time, and one under load.
	echo 'property node-action-limit=1000 load-threshold=10000%' >"$FERRY_LAB_DIR/many.crm"
	for n in $(many_numbers); do
		"$1" "vm$n" "r$n" "$2"
		echo "location vm$n-home vm$n 100: node1"
	done >>"$FERRY_LAB_DIR/many.crm"
	wait_until "$FERRY_LAB_MANY disks to be redundant" 120 many_redundant || return 1
	crm_load "$FERRY_LAB_DIR/many.crm" 600 || return 1
	wait_until "$FERRY_LAB_MANY guests to run" $((60 + FERRY_LAB_MANY * 10)) many_running &&
		wait_cluster_idle $((60 + FERRY_LAB_MANY * 10))
}

# many_up MONITOR_SECONDS: run them all behind gates
many_up() {
	many_prepare "" || return 1
	many_starts=
	# Connect DRBD beforehand, or Pacemaker promotes whichever replica is up first.
	for node in $DATA_NODES; do
		on -t 600 "$node" "for n in $(many_numbers | paste -sd' '); do
				ferry-drbd start --drbd-resource r\$n --instance disk-vm\$n &
			done
			wait" >/dev/null 2>&1 &
		many_starts="$many_starts $!"
	done
	# shellcheck disable=SC2086 # word splitting intended
	wait $many_starts
	many_start ferry_config "$1"
}

# many_redundant: true if all replicas are UpToDate
many_redundant() {
	[ "$(on node1 "drbdadm dstate $(many_disks)" |
		grep -c '^UpToDate/UpToDate$')" = "$FERRY_LAB_MANY" ]
}

# many_promotable: true if they also have the full promotion score, and none is banned
many_promotable() {
	many_redundant && [ "$(admin 'crm_mon -1 -A --include=none,attributes' |
		grep -c 'master-disk-vm.*: 10000')" = $((FERRY_LAB_MANY * 2)) ] &&
		prints_nothing matching drbd-fence-by-handler admin 'cibadmin -Q -o constraints'
}

many_running() {
	[ "$(cut -d' ' -f2 "$FERRY_LAB_DIR/witness.many" | sort -u | wc -l)" = "$FERRY_LAB_MANY" ]
}

# many_migrated SOURCE: print "migrated RESOURCE MS" for each migration in libvirt's logs there
many_migrated() {
	on "$1" 'grep -H "shutting down, reason=migrated" /var/log/libvirt/qemu/vm*.log' |
		gawk 'match($0, /vm([0-9]+)\.log:([-0-9 :]*)\.([0-9]{3})/, m) {
			gsub(/[-:]/, " ", m[2])
			print "migrated", "r" m[1], mktime(m[2], 1) m[3]
		}'
}

# many_downtimes SOURCE SINCE_MS: print "RUNNING_MS RESOURCE DOWNTIME_MS" for each guest: its first
# tick after it left SOURCE, and its longest gap between ticks until a second after that. Print
# "lost RESOURCE REASON" if it did not migrate, rebooted, or reported new errors.
many_downtimes() {
	many_migrated "$1" | cat - "$FERRY_LAB_DIR/witness.many" |
		awk -v since="$2" -v all="$(many_disks)" '
	$1 == "migrated" { if ($3 >= since) left[$2] = $3; next }
	$1 >= since && ($2 in nonce) && nonce[$2] != $3 { lost[$2] = "rebooted" }
	$1 >= since && $5 > errors[$2] { lost[$2] = "has disk or memory verification errors" }
	$5 > errors[$2] || nonce[$2] != $3 { errors[$2] = $5 }
	$4 > counter[$2] || nonce[$2] != $3 {
		if (($2 in left) && $1 >= since && last[$2] <= left[$2] + 1000 &&
		    $1 - last[$2] > gap[$2])
			gap[$2] = $1 - last[$2]
		if (($2 in left) && $1 > left[$2] && !($2 in running)) running[$2] = $1
		counter[$2] = $4; last[$2] = $1; nonce[$2] = $3 ""
	}
	END {
		n = split(all, r, " ")
		for (i = 1; i <= n; i++)
			if (r[i] in lost) print "lost", r[i], lost[r[i]]
			else if (r[i] in running) print running[r[i]], r[i], gap[r[i]]
			else print "lost", r[i], "did not migrate"
	}'
}
