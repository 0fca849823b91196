# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Verbs for tests: TAP, and a cluster to begin with.

tap_count=0
tap_failed=0

# ok WHAT COMMAND...: passes if COMMAND succeeds; its output is the explanation if not
ok() {
	ok_what=$1
	shift
	tap_count=$((tap_count + 1))
	if ok_output=$("$@" 2>&1); then
		echo "ok $tap_count - $ok_what"
	else
		tap_failed=1
		echo "not ok $tap_count - $ok_what"
		printf '%s\n' "$ok_output" | sed 's/^/# /'
	fi
}

# is WHAT SEEN EXPECTED
is() {
	tap_count=$((tap_count + 1))
	if [ "$2" = "$3" ]; then
		echo "ok $tap_count - $1"
	else
		tap_failed=1
		echo "not ok $tap_count - $1"
		printf '%s\n' "seen:     $2" "expected: $3" | sed 's/^/# /'
	fi
}

diag() { printf '%s\n' "$*" | sed 's/^/# /'; }
# no COMMAND...: it fails. A node that does not answer, or not in time, has not said no.
no() { "$@"; case $? in 0 | 124 | 125 | 126 | 127) return 1 ;; esac; }

# test_end: plan and exit; what went wrong is kept
test_end() {
	echo "1..$tap_count"
	[ $tap_failed = 0 ] || collect_logs "${test_name:-test}"
	exit $tap_failed
}

# bail_out WHY: the test cannot go on
bail_out() {
	collect_logs "$test_name"
	echo "Bail out! $1"
	exit 1
}

# test_lab NAME: a new lab, which ends with the test; under tests/lab/shell, the one that is up
test_lab() {
	test_name=$1
	if [ -e "${FERRY_LAB_DIR:-}/config" ]; then
		lab_init_paths
	else
		lab_trap
		lab_up || { echo "Bail out! no lab"; exit 1; }
	fi
}

# test_begin NAME: the same, with vm1 running on r0 and nothing failed
test_begin() {
	test_lab "$1"
	if [ -e "$FERRY_LAB_DIR/vm1.crm" ]; then
		lab_reset
	else
		ferry_up vm1 r0 && lab_wait_healthy
	fi || bail_out "the guest does not run in a healthy cluster"
	# shellcheck disable=SC2034 # for tests
	test_start=$(now_ms)
}

# more WORD...: the words, where all is to be run (FERRY_LAB_ALL=1), else nothing: for cells that resemble their neighbours and take long
full_only() { [ -z "${FERRY_LAB_ALL:-}" ] || echo "$@"; }

# healthy: all nodes are there, nothing has failed, vm1 is on one node, with its gate and the Primary, and the replicas are up to date
healthy() {
	healthy_on='//resource[@id="vm1"]/node'
	[ "$(admin 'crm_mon -1 --output-as=xml --include=none,dc,nodes,resources,failures' | xmllint --xpath "
		//current_dc/@present='true' and count(//nodes/node[@online='true' and @pending='false']) = count(//nodes/node) and
		not(//failure[@exitcode != 190 and @exitcode != 191]) and count($healthy_on) = 1 and count(//resource[@id='gate-vm1']/node) = 1 and
		//resource[@id='gate-vm1']/node/@name = $healthy_on/@name and
		//clone[@id='c-disk-vm1']/resource[@role='Promoted']/node/@name = $healthy_on/@name" - 2>/dev/null)" = true ] && redundant r0
}
redundant() {
	for node in $DATA_NODES; do
		on "$node" "drbdadm dstate $1" 2>/dev/null |
			awk '{ n++ } !/UpToDate\/UpToDate/ { bad = 1 } END { exit !n || bad }' || return 1
	done
}

# lab_reset: links whole, nodes on, nothing failed, no constraint of a test's, vm1 runs
lab_reset() {
	fencing_fails off
	restore_nodes || return 1
	# shellcheck disable=SC2016 # the node expands it
	admin -t 300 'for n in '"$NODES"'; do crm_standby -D -N $n -q 2>/dev/null; done; crm_resource --clear -r vm1 -Q 2>/dev/null
		crm_attribute -n maintenance-mode -D -q 2>/dev/null; rm -rf /run/ferry/test; crm_resource -C >/dev/null 2>&1; true'
	for node in $DATA_NODES; do on "$node" 'rm -rf /run/ferry/test'; done
	lab_wait_healthy
}
lab_wait_healthy() {
	wait_until "a healthy cluster" 120 healthy && wait_cluster_idle 120 && witness_ticks r0 5
}

# collect NAME: logs, traces and scheduler inputs of all nodes, kept for whoever looks into a failure
collect_logs() {
	keep=${FERRY_LAB_KEEP:-${TMPDIR:-/tmp}/ferry-lab-failed}/$1
	rm -rf "$keep" && mkdir -p "$keep" || return 1
	timeline >"$keep/timeline" 2>/dev/null
	cp "$FERRY_LAB_DIR"/witness.* "$keep" 2>/dev/null
	cp "$FERRY_LAB_DIR"/power*.log "$keep" 2>/dev/null
	for node in $NODES; do
		mkdir -p "$keep/$node"
		cp "$FERRY_LAB_DIR/nodes/$node"/*.log "$keep/$node" 2>/dev/null
		on -t 30 "$node" 'cd / && tar -czf - var/log/pacemaker/*.log var/log/corosync var/log/libvirt var/log/*.out \
			var/log/*.log var/lib/ferry/trace var/lib/ferry/move var/lib/pacemaker/pengine 2>/dev/null' >"$keep/$node/logs.tar.gz"
		[ "$FERRY_LAB_KIND" != stock ] || on -t 60 "$node" journalctl >"$keep/$node/journal"
		on -t 10 "$node" 'crm_mon -1rfA; cat /proc/drbd; dmsetup table; virsh list --all' >"$keep/$node/state" 2>&1
	done
	echo "# logs kept in $keep"
}
