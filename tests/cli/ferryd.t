#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# ferryd's command line: usage, errors, and its life cycle from start to stop.
set -u
# shellcheck source=tests/tap.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/tap.sh"
# shellcheck source=tests/cli/lib.sh
. "$srcdir/tests/cli/lib.sh"
helper ferryd

expect 0 out '^Usage: ferryd VERB' --help
expect 0 out '^Usage: ferryd start' start --help
expect 0 out '^ferryd \(Ferry\) [0-9]' --version
expect 2 err "${reason}missing verb"
expect 3 err "${reason}ferryd: unknown verb \"restart\".*run start stop monitor validate" restart
expect 6 err "${reason}1 of 2 problems: --port" validate --port 0 --plain maybe
expect 5 err "^error: stores: /dev/null/x: Not a directory" validate --level 10 --key /none \
	--stores /dev/null/x --address 127.0.0.1
expect 6 err "${reason}--port \"0\": expected an integer from 1" start --port 0
expect 6 err "${reason}--address \"node1\": give an IPv4 or IPv6 address" start --address node1
expect 6 err "${reason}--stores \"x\": expected up to 16 absolute paths" start --stores x
expect 5 err "${reason}key /nowhere/key not found; .*corosync-keygen.*the key parameter" \
	start --key /nowhere/key
expect 5 err "${reason}key /nowhere/key not found" validate --level 10 --key /nowhere/key
one_json monitor --json

# The life cycle, in one mount and network namespace
cat >"$tmp/lifecycle" <<'SCRIPT'
ip link set lo up
ferryd=$1
state() { "$ferryd" --agent monitor; echo "$1: $?"; }
state before
# This hangs if the daemon keeps the pipe open.
output=$(timeout 120 "$ferryd" start --plain true 2>&1) || echo "start: $? $output"
state started
"$ferryd" start --plain true || echo "started again: $?"
pid=$(cat /run/ferry/ferryd.pid)
grep -E '^Cap(Prm|Eff|Bnd|Amb):|^NoNewPrivs:|^Groups:' "/proc/$pid/status" | tr -s '\t \n' ' '
echo
"$ferryd" run --plain true 2>&1 | sed 's/:.*//'
"$ferryd" stop --port x 2>&1 | sed 's/:.*//'
state stopped
"$ferryd" stop || echo "stopped again: $?"
"$ferryd" start --plain true --address 192.0.2.0/24 2>&1
SCRIPT
none=0000000000000000
cat >"$tmp/expected" <<EXPECTED
before: 7
started: 0
Groups: CapPrm: $none CapEff: $none CapBnd: $none CapAmb: $none NoNewPrivs: 1 
ocf-exit-reason
warning
stopped: 7
ocf-exit-reason:no local address in network 192.0.2.0/24; is the interface up?
EXPECTED
if [ "$(id -u)" = 0 ] && unshare --net true 2>/dev/null && command -v ip >/dev/null; then
	# shellcheck disable=SC2086 # words
	unshare --net $as sh "$tmp/lifecycle" "$tmp/ferryd" >"$tmp/out" 2>&1
	silent "it starts, has no capability, runs only once, and stops with invalid options" \
		"$(diff "$tmp/expected" "$tmp/out")"
else
	skip "life cycle" "needs root, a network namespace and ip"
fi

as_nobody
for verb in run start stop monitor; do
	expect 4 err "${reason}ferryd $verb: must be run as root" $verb
done
expect 0 out '^$|^' validate --json
tap_end
