# shellcheck shell=sh disable=SC2016,SC2034,SC2154 # expanded on the node; shared variables
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The ledger (guest/ledger.S), as the guests vm1 to vm9. What each has acknowledged is logged on the
# host, in $FERRY_LAB_DIR/witness.GUEST, whichever disk it is on.

# ledger_image NODE FILE: make its qcow2 image there
ledger_image() {
	ledger=$FERRY_LAB_DIR/bin/ledger
	as --32 -o "$ledger.o" "$FERRY_LAB/guest/ledger.S" &&
		ld -m elf_i386 -Ttext 0x7c00 --oformat binary -o "$ledger" "$ledger.o" &&
		on -i "$1" "cat >/tmp/ledger && truncate -s 4M /tmp/ledger &&
			head -c 8M /dev/urandom >>/tmp/ledger &&
			qemu-img convert -f raw -O qcow2 /tmp/ledger $2" <"$ledger"
}

ledger_watch() {
	setsid ip netns exec "$NETNS" python3 "$FERRY_LAB/src/ledger.py" 10.79.0.254 "720${1#vm}" \
		</dev/null >>"$FERRY_LAB_DIR/witness.$1" 2>&1 &
	echo $! >"$FERRY_LAB_DIR/watch.$1.pid"
}

# ledger_start NODE GUEST: as an ordinary guest
ledger_start() {
	ledger_watch "$2"
	ledger_port="<source mode='connect' host='10.79.0.254' service='720${2#vm}'/>"
	ledger_image "$1" "$IMAGES/$2.qcow2" && guest_xml "$2" none |
		sed "s|<serial .*|<serial type='udp'>$ledger_port</serial>|" |
		plain_define "$1" "$(plain_disk vda qcow2 "$IMAGES/$2.qcow2")" &&
		on -t 120 "$1" "virsh -q start $2" >/dev/null && ledger_writes "$2" 2
}

# ledger_boot GUEST, ledger_number GUEST, ledger_node GUEST: from its last acknowledgement
ledger_last() { grep ^boot- "$FERRY_LAB_DIR/witness.$1" | tail -n 1 | cut -d' ' -f"$2"; }
ledger_boot() { ledger_last "$1" 1; }
ledger_number() { ledger_last "$1" 2; }
ledger_node() { ledger_last "$1" 4; }

# ledger_writes GUEST [COUNT]: wait for that many acknowledgements; by default until it has verified
# all of its sectors
ledger_writes() {
	ledger_lines=$(wc -l "$FERRY_LAB_DIR/witness.$1") || return 125
	wait_until "$1 to write" 60 awk -v wanted=$((${ledger_lines%% *} + ${2:-17})) \
		'END { exit NR < wanted }' "$FERRY_LAB_DIR/witness.$1"
}

drbd_of() { admin "crm_resource -r $1 -g gate"; }

# has_equal_replicas GUEST [NODE]: NODE is where it runs; by default its ledger says that
has_equal_replicas() {
	set -- "$1" "${2:-$(ledger_node "$1")}" "$(drbd_of "$1")"
	on "$2" "virsh -q suspend $1" >/dev/null && sums1=$(replica_sums node1 "$3") &&
		sums2=$(replica_sums node2 "$3") && on "$2" "virsh -q resume $1" >/dev/null ||
		return 125
	[ "${sums1:?}" = "$sums2" ] || { echo "the replicas of $1 differ"; return 1; }
}

# ledger_may_rewind GUEST FIRST LAST: one of the next boots may continue after one of these numbers,
# as after a restore. Without them, it may not any more.
ledger_may_rewind() { echo "rewind ${2:-} ${3:-}" >>"$FERRY_LAB_DIR/witness.$1"; }

# ledger_may_fail GUEST: its present boot may see errors, after which it acknowledges nothing. The
# next boot may then miss those numbers, when it uses their sectors again 16 numbers later.
ledger_may_fail() { echo doomed >>"$FERRY_LAB_DIR/witness.$1"; }

# ledger_is_sound GUEST: it has lost no acknowledged write, has never run twice or with old memory,
# and has seen no error. Each of those would repeat a number, or let an earlier boot speak again.
ledger_is_sound() {
	awk 'function fail(why) { print FILENAME ":" NR ": " why ": " $0; bad = 1; exit }
	$1 == "rewind" { first = $2; last = $3; next }
	$1 == "doomed" { doomed = boot; next }
	$3 != 0 && $1 == doomed { failed[$2 + 16]; next }
	$2 in failed && $3 == holes[$1] + 1 { holes[$1]++ }
	$3 != holes[$1] + 0 { fail("the guest has seen errors") }
	$1 != boot && seen[$1]++ { fail("an earlier boot runs again") }
	$1 != boot && $2 > first && $2 <= last { number = 0 }
	$2 <= number { fail("it had acknowledged " number) }
	{ boot = $1; number = $2 }
	END { exit bad || !number }' "$FERRY_LAB_DIR/witness.$1"
}
