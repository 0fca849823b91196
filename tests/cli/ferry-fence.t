#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# DRBD reads the exit codes 3 to 7 as the peer's state, so no error of ferry-fence may use them.
set -u
# shellcheck source=tests/tap.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/tap.sh"

# fails WHAT PATTERN [NAME=VALUE...] COMMAND...
fails() {
	what=$1 pattern=$2
	shift 2
	env -i "$@" >"$tmp/out" 2>&1
	code=$?
	if [ $code -ge 1 ] && [ $code -le 2 ] && grep -qE -- "$pattern|must be run as root" \
		"$tmp/out"; then
		pass "$what"
	else
		fail "$what" "exit code $code: $(cat "$tmp/out")"
	fi
}

fence=$builddir/ferry-fence
fails "an unknown verb" fence-pear "$fence" fence-pear
fails "an option of DRBD's handler" dc-timeout "$fence" fence-peer --dc-timeout 60
fails "a timeout out of range" timeout "$fence" fence-peer --timeout 30
fails "no resource" DRBD_RESOURCE "$fence" fence-peer
fails "an invalid resource" r/0 "$fence" fence-peer --drbd-resource r/0
fails "an invalid node-id" DRBD_PEER_NODE_ID DRBD_RESOURCE=r0 DRBD_PEER_NODE_ID=x "$fence" \
	fence-peer
fails "outdate-peer needs confirmation" --yes "$fence" outdate-peer --drbd-resource r0
silent "no monitor loads Pacemaker's libraries" \
	"$(cd "$builddir" && ldd ./ferry-drbd ./ferry-gate ./ferry-vm ./ferryd | grep libcrmcommon)"
tap_end
