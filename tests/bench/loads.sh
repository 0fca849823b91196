# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The guests of the benchmark pause, and how each is observed. $load selects one, which is the
# domain $vm on the DRBD resource $res.
# shellcheck disable=SC2034,SC2154 # some are the benchmark's, and for it

LARGE_MIB=4096
LIMIT_MS=30

# load_select: set the boot sector's options, $limit (the downtime limit of both sides, or empty for
# their defaults) and $resident_mib (the size of a guest with preallocated memory)
load_select() {
	WITNESS_OPTIONS='' limit='' resident_mib=''
	case $load in
	idle) limit=$LIMIT_MS ;;
	dirty) limit=$LIMIT_MS WITNESS_OPTIONS='--defsym CHURN=1 --defsym FILL=0x200000' ;;
	small) resident_mib=256 ;;
	large) resident_mib=$LARGE_MIB ;;
	esac
}

# The pattern takes nearly all the memory that Linux leaves free. QEMU also preallocates when it is
# the target of a migration, so those pages are resident again for the next one.
load_xml() {
	backing="<memoryBacking><nosharepages/><allocation mode='immediate'/></memoryBacking>"
	case $load in
	linux) server_xml "$vm" "$res" | sed 's/panic=1/& pattern_mib=44 interval_us=50000/' ;;
	small | large) guest_xml "$vm" "$res" "$resident_mib" | sed "s|<vcpu>|$backing&|" ;;
	*) guest_xml "$vm" "$res" ;;
	esac
}

# load_prepare DEVICE: install the guest with that disk on both nodes, and watch the disk
load_prepare() {
	[ "$load" != linux ] || linux_build || return 1
	thp=/sys/kernel/mm/transparent_hugepage/enabled
	[ -z "$resident_mib" ] || on_each "$DATA_NODES" "[ ! -e $thp ] || echo never >$thp" ||
		return 1
	guest_prepare "$vm" "$res" || return 1
	for node in $DATA_NODES; do
		load_xml | sed "s|/dev/mapper/ferry-$res-0|$1|" |
			on -i "$node" "cat >/etc/ferry/$vm.xml" || return 1
	done
	witness_watch "$res"
}

# load_wait_running: wait for the guest's first write. Linux gets its client.
load_wait_running() {
	[ "$load" != linux ] || server_client_start || return 1
	wait_until "$vm to run" 180 test -s "$FERRY_LAB_DIR/witness.$res" || return 1
	[ "$load" = linux ] || return 0
	# At this interval, iputils' ping spins between requests, and slows down without replies.
	ip netns exec "$NETNS" fping --loop --timestamp --period=5 --interval=1 --timeout=2000 \
		"$SERVER_IP" </dev/null >"$bench_work/pings" 2>&1 &
	pinger=$!
}

load_unwatch() {
	[ -z "${pinger:-}" ] || kill "$pinger"
	pinger=
	client_stop
	witness_unwatch
}

# load_is_resident NODE: true if QEMU has at least $resident_mib there, and no huge pages
load_is_resident() {
	on "$1" "cat /proc/\$(cat /run/libvirt/qemu/$vm.pid)/smaps_rollup" |
		awk -v mib="$resident_mib" '{ kib[$1] = $2 }
		END { exit kib["Anonymous:"] < mib * 1024 || kib["AnonHugePages:"] > 0 }'
}

# load_continues: wait for a few more ticks, which Linux takes for requests on the client's one
# connection, and for a reply to a ping; else $why
load_continues() {
	why="its guest does not tick"
	[ "$load" = linux ] || { witness_ticks "$res" 5; return; }
	wait_until "the client" 60 client_passed $(($(client_count) + 5)) || return 1
	why=$(client_is_lost) && return 1
	why="its guest does not answer pings"
	wait_until "a reply to a ping" 10 load_seen_after "$(now_ms)"
}
load_seen_after() { [ "$(load_times | tail -n 1)" -gt "$1" ]; }

# load_times: print the time of each reply to a ping, or of each tick of the witness
load_times() {
	if [ "$load" = linux ]; then
		awk -F '[][]' '/ bytes, / { printf "%.0f\n", $2 * 1000 }' "$bench_work/pings"
	else
		awk '$4 > counter { counter = $4; print $1 }' "$FERRY_LAB_DIR/witness.$res"
	fi
}

# load_longest_gap SINCE_MS: print "FROM_MS TO_MS" of the longest gap between those times
load_longest_gap() {
	load_times | awk -v since="$1" '
	$1 >= since && NR > 1 && $1 - last > to - from { from = last; to = $1 }
	{ last = $1 }
	END { if (!to) exit 1; print from, to }'
}
