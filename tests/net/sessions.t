#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Randomly mutated sessions against a ferryd without TLS. Afterwards it must still work, must not
# have grown, and must not have written outside its directories. FERRY_SESSIONS (default 3000) and
# FERRY_SEED select the sessions.
set -u
# shellcheck source=tests/net/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/net/lib.sh"

n=${FERRY_SESSIONS:-3000}
seed=${FERRY_SEED:-1}
rss() { awk '$1 == "VmRSS:" { print $2 }' "/proc/$net_daemon/status"; }

seq 100000 >"$tmp/file"
daemon_start --plain true
ip netns exec "$client_ns" "$builddir/tests/net/peer" $address 7480 mutate 50 99 >/dev/null
before=$(rss)
if ip netns exec "$client_ns" "$builddir/tests/net/peer" $address 7480 mutate "$n" "$seed" \
	>"$tmp/ends" 2>&1; then
	pass "$n malformed sessions, seed $seed: $(tr '\n' ' ' <"$tmp/ends")"
else
	fail "$n malformed sessions, seed $seed" "$(cat "$tmp/ends"; tail -n 40 "$tmp/log")"
fi
until_true 90 no_sessions
check "all sessions have exited" -z "$(sessions)"
after=$(rss)
check "ferryd has not grown: $before KiB before, $after after" "$after" -le $((before + 4096))
xfer send "$tmp/file" --plain true; rc=$?
check_copy "ferryd still works" "$tmp/file" "$tmp/files/file"
silent "no session crashed or had a sanitizer error" \
	"$(grep -aE 'ERROR|runtime error|signal' "$tmp/log" | head -n 5)"
silent "nothing was written elsewhere" \
	"$(cd "$tmp" &&
	find . -mindepth 1 -maxdepth 1 ! -name files ! -name store ! -name local ! -name key \
	! -name file ! -name log ! -name ends ! -name error ! -name out ! -name stderr ! -name cmp)"
daemon_stop
tap_end
