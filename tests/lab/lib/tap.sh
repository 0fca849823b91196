# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# TAP assertions, and the setup and teardown of a test.

tap_count=0
tap_failed=0

# ok DESCRIPTION COMMAND...: pass if COMMAND succeeds, else show its output. It runs in a subshell.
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

# none DESCRIPTION COMMAND...: pass if COMMAND, a listing (observe.sh), succeeds and prints nothing
none() {
	none_what=$1
	shift
	ok "$none_what" prints_nothing "$@"
}

# is DESCRIPTION ACTUAL EXPECTED. EXPECTED must not be empty, because that is also the output of a
# command that got no answer; use `none`.
is() {
	tap_count=$((tap_count + 1))
	if [ -n "$3" ] && [ "$2" = "$3" ]; then
		echo "ok $tap_count - $1"
	else
		tap_failed=1
		echo "not ok $tap_count - $1"
		printf '%s\n' "got:      $2" "expected: ${3:-(empty, which proves nothing)}" |
			sed 's/^/# /'
	fi
}

diag() { printf '%s\n' "$*" | sed 's/^/# /'; }

# no COMMAND...: true if COMMAND ran and failed. A timeout (124), an unreachable node (125) or a
# command that cannot be run (126, 127) proves nothing.
no() { "$@"; case $? in 0 | 124 | 125 | 126 | 127) return 1 ;; esac; }

# must DESCRIPTION COMMAND...: like ok, but a failure ends the test
must() { ok "$@"; stop_if_failed; }

# stop_if_failed: end the test if a later step would only fail again, and take minutes to do so
stop_if_failed() { [ "$tap_failed" = 0 ] || test_end; }

# test_end: print the plan and exit; collect the logs after a failure
test_end() {
	echo "1..$tap_count"
	[ $tap_failed = 0 ] || collect_logs "${test_name:-test}"
	exit $tap_failed
}

# bail_out REASON: abort the test
bail_out() {
	collect_logs "$test_name"
	echo "Bail out! $1"
	exit 1
}

# test_lab NAME: boot a lab for this test, or use the running one under tests/lab/shell
test_lab() {
	test_name=$1
	if [ -e "${FERRY_LAB_DIR:-}/config" ]; then
		lab_init_paths
	else
		lab_trap
		lab_up || { echo "Bail out! no lab"; exit 1; }
	fi
	diag "platform: $(lab_platform)"
}

# test_begin NAME: like test_lab, with vm1 running on r0 in a healthy cluster; sets $test_start (ms)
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

# healthy: true if all nodes are online, nothing has failed, vm1 is on one node with its gate and
# the Primary, and its DRBD resource ($VM1_DRBD, default r0) is redundant
healthy() {
	healthy_on='//resource[@id="vm1"]/node'
	[ "$(admin 'crm_mon -1 --output-as=xml --include=none,dc,nodes,resources,failures' |
		xmllint --xpath "
		//current_dc/@present='true' and
		count(//nodes/node[@online='true' and @pending='false']) = count(//nodes/node) and
		not(//failure[@exitcode != 190 and @exitcode != 191]) and
		count($healthy_on) = 1 and count(//resource[@id='gate-vm1']/node) = 1 and
		//resource[@id='gate-vm1']/node/@name = $healthy_on/@name and
		//clone[@id='c-disk-vm1']/resource[@role='Promoted']/node/@name =
			$healthy_on/@name" - 2>/dev/null)" = true ] &&
		redundant "${VM1_DRBD:-r0}"
}

# redundant RESOURCE: true if each node sees all replicas of every volume as UpToDate, and is
# connected to any tiebreaker
redundant() {
	for node in $DATA_NODES; do
		# A resource that is down is an answer.
		redundant_states=$(on "$node" "drbdsetup events2 --now $1 || true" 2>/dev/null) ||
			return 125
		echo "$redundant_states" | awk '
			/disk:Diskless/ && /client:yes/ { next }
			/disk:/ && !/disk:UpToDate/ { bad = 1 }
			/ connection:/ && !/ connection:Connected/ { bad = 1 }
			/peer-disk:UpToDate/ { peers++ }
			END { exit bad || !peers }' || return 1
	done
}

# lab_reset: undo a test's faults, constraints and failures, and wait until vm1 runs
lab_reset() {
	fencing_fails off
	restore_nodes || return 1
	# shellcheck disable=SC2016 # expanded on the node
	admin -t 300 'for n in '"$NODES"'; do crm_standby -D -N $n -q 2>/dev/null; done
		crm_resource --clear -r vm1 -Q 2>/dev/null
		crm_attribute -n maintenance-mode -D -q 2>/dev/null
		rm -rf /run/ferry/test
		crm_resource -C >/dev/null 2>&1
		true'
	for node in $DATA_NODES; do on "$node" 'rm -rf /run/ferry/test'; done
	lab_wait_healthy
}

lab_wait_healthy() {
	wait_until "a healthy cluster" 120 healthy && wait_cluster_idle 120 && witness_ticks r0 5
}

# collect_logs NAME: save all nodes' logs, traces and scheduler inputs in $FERRY_LAB_KEEP/NAME
collect_logs() {
	keep=${FERRY_LAB_KEEP:-${TMPDIR:-/tmp}/ferry-lab-failed}/$1
	rm -rf "$keep" && mkdir -p "$keep" || return 1
	timeline >"$keep/timeline" 2>/dev/null
	cp "$FERRY_LAB_DIR"/witness.* "$keep" 2>/dev/null
	cp "$FERRY_LAB_DIR"/power*.log "$FERRY_LAB_DIR/client.log" "$keep" 2>/dev/null
	for node in $NODES; do
		mkdir -p "$keep/$node"
		cp "$FERRY_LAB_DIR/nodes/$node"/*.log "$keep/$node" 2>/dev/null
		on -t 30 "$node" 'cd / && tar -czf - var/log/pacemaker/*.log var/log/corosync \
			var/log/libvirt var/log/*.out var/log/*.log var/log/*.console \
			var/lib/ferry/trace \
			var/lib/ferry/move var/lib/pacemaker/pengine 2>/dev/null' \
			>"$keep/$node/logs.tar.gz"
		[ "$FERRY_LAB_KIND" != stock ] || on -t 60 "$node" journalctl >"$keep/$node/journal"
		on -t 10 "$node" 'crm_mon -1rfA; drbdsetup status -vs; dmsetup table
			virsh list --all; dmesg | tail -n 500' \
			>"$keep/$node/state" 2>&1
	done
	echo "# logs kept in $keep"
}
