# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A cluster with 100 guests; this takes the place of lib.sh. The lab cannot run that many QEMUs, so
# each guest has its three resources, its XML, its DRBD file and its history in the CIB, and 20 of
# them are running.

FERRY_LAB_MANY=20 FERRY_LAB_KIND=two-node
export FERRY_LAB_MANY FERRY_LAB_KIND
# The guests would otherwise take the CPUs that are measured.
WITNESS_OPTIONS='--defsym EVERY=36 --defsym STRETCH=0x40000'
# shellcheck source=tests/bench/lib.sh
. "$(dirname "$0")/lib.sh"

add_stopped_guests() {
	for n in $(seq 100 179); do guest_xml "vm$n" "r$n" >"$FERRY_LAB_DIR/many/vm$n.xml"; done
	for node in $DATA_NODES; do
		tar -C "$FERRY_LAB_DIR/many" -cf - . |
			on -i "$node" 'tar -C /etc/ferry --no-same-owner -xf -' || return 1
	done
	# shellcheck disable=SC2016 # for the node's shell
	on_each "$DATA_NODES" 'cd /etc/drbd.d && for n in $(seq 100 179); do
		sed "s/r20/r$n/; s/drbd20/drbd$n/; s/:7808/:$((7788 + n))/" r20.res >r$n.res
	done' || return 1
	# The results of all probes at once would keep the daemons from answering pacemakerd.
	for first in $(seq 100 8 179); do
		progress "adding vm$first and the next seven"
		for n in $(seq "$first" $((first + 7))); do ferry_config "vm$n" "r$n" 3600; done |
			sed 's/meta \(promotable\|allow-migrate\)=/meta target-role=Stopped \1=/' \
				>"$FERRY_LAB_DIR/stopped.crm"
		crm_load "$FERRY_LAB_DIR/stopped.crm" 600 >/dev/null 2>&1 || return 1
		wait_dc_idle 600 || return 1
	done
}

# hundred_begin NAME: like bench_begin, with the guests
hundred_begin() {
	bench_begin "$1"
	{ ssh_up && many_up 3600; } || bench_fail "the guests did not come up"
	add_stopped_guests || bench_fail "cannot add the guests"
	on node1 'ferry status' >"$bench_work/output" 2>&1
	if [ "$(grep -c ' running  *redundant' "$bench_work/output")" != 20 ] ||
		[ "$(wc -l <"$bench_work/output")" != 101 ]; then
		bench_fail "ferry status is incomplete: $(cat "$bench_work/output")"
	fi
}

# elapsed COMMAND: in ms, on the node
elapsed() {
	on -t 300 node1 "start=\$(date +%s%N); $1 >/dev/null || exit
		echo \$(((\$(date +%s%N) - start) / 1000000))"
}
