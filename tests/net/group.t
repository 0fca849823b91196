#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The catalog on three nodes with corosync: announcements, expiry, the loss of a ferryd, corosync or
# a link, and admission control during a flood.
set -u
# shellcheck source=tests/tap.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/tap.sh"
# shellcheck source=tests/net/nodes.sh
. "$srcdir/tests/net/nodes.sh"
in_namespaces "$@"

ferryd=$builddir/ferryd
xfer=$builddir/ferry-xfer
store=/var/lib/ferry/checkpoint

# shellcheck disable=SC2317 # called by check_eventually()
logs() { tail -n 5 "$tmp"/corosync-node1 "$tmp"/log* 2>&1; }
# check_lines DESCRIPTION PATTERN: $tmp/out has lines, and all of them match
check_lines() {
	silent "$1" "$([ -s "$tmp/out" ] || echo "no output"; grep -v -- "$2" "$tmp/out")"
}
# xfer_prints NODE PATTERN ARGUMENT...: the output of ferry-xfer matches
# shellcheck disable=SC2317 # called by check_eventually()
xfer_prints() {
	target=$1 pattern=$2
	shift 2
	on "$target" "$xfer" "$@" 2>&1 | tee "$tmp/output" | grep -qE -- "$pattern" ||
		{ cat "$tmp/output"; false; }
}
# shellcheck disable=SC2317 # called by check_eventually()
has_members() { # NODE COUNT
	[ "$(on "$1" "$xfer" status --json | jq '.members | length')" = "$2" ]
}
# add_checkpoint NODE DOMAIN EPOCH: prints the id
add_checkpoint() { on "$1" "$builddir/tests/net/put_checkpoint" $store "$2" "$3"; }

# check_monitor DESCRIPTION NODE EXIT_CODE
check_monitor() {
	on "$2" "$ferryd" monitor --timeout 2000 2>"$tmp/err"
	rc=$?
	if [ $rc = "$3" ]; then pass "$1"; else fail "$1" "exit code $rc: $(cat "$tmp/err")"; fi
}
# kill_pidfile NODE SIGNAL PIDFILE
kill_pidfile() {
	# shellcheck disable=SC2016 # expanded by the inner shell
	on "$1" sh -c 'kill "-$1" "$(cat "$2")"' - "$2" "$3"
}

nodes_up || { fail "three nodes" "$(cat "$tmp"/log*)"; tap_end; }
for node in node1 node2 node3; do
	on $node "$ferryd" start || fail "ferryd starts on $node without corosync" "exit code $?"
done
check_eventually "without corosync, ferryd is in no group" \
	xfer_prints node1 'group: not joined' status
old=$(add_checkpoint node1 vm1 3)
check_eventually "local checkpoints are listed without a group" \
	xfer_prints node1 "node1 +epoch 3 .* $old" locate vm1

for node in node1 node2 node3; do corosync_start $node; done
check_eventually "with corosync, node1 sees all members" has_members node1 3
check_eventually "node3 sees all members" has_members node3 3
check_eventually "existing checkpoints are announced on joining" \
	xfer_prints node3 "node1 +epoch 3 .* $old" locate vm1
new=$(add_checkpoint node2 vm1 5)
add_checkpoint node2 vm2 9 >/dev/null
check_eventually "a new checkpoint is announced" \
	xfer_prints node3 "node2 +epoch 5 .* $new" locate vm1
check_eventually "the entry has the domain's UUID" \
	xfer_prints node3 '"uuid":"11111111-' locate vm1 --json
check_eventually "locate names the ferryds that it covers" \
	xfer_prints node3 '"members":.*"node":"node2"' locate vm1 --json
on node3 "$xfer" locate vm1 | head -n 1 >"$tmp/out"
check_lines "the newest comes first" node2
on node3 "$xfer" locate vm1 --json | jq -c '.held[0] | [.address, .port]' >"$tmp/out"
check_lines "the entry has an address and a port" '^\["node2",7480]$'

uuid=$(on node3 "$xfer" locate vm1 --json | jq -r ".held[0].uuid")
on node3 "$xfer" expire vm1 5 --uuid "2${uuid#1}" >/dev/null # a namesake
on node3 "$xfer" expire vm1 4 --uuid "$uuid" >"$tmp/out"
check_lines "expire notifies three nodes" '^3 nodes notified'
# shellcheck disable=SC2016 # expanded by the inner shell
check_eventually "an expired checkpoint is deleted" on node1 sh -c '! ls "$1"/vm1.*' - $store
check_eventually "a newer checkpoint is kept" xfer_prints node1 "node2 +epoch 5" locate vm1
check_eventually "another domain's checkpoint is kept" xfer_prints node1 "node2 +epoch 9" locate vm2

kill_pidfile node2 KILL /run/ferry/ferryd.pid
check_eventually "the entries of a killed ferryd are dropped" \
	xfer_prints node1 'no node has a checkpoint' locate vm1
check_monitor "a killed ferryd is not running" node2 7
on node2 "$ferryd" start --address 10.9.0.0/24
check_eventually "a restarted ferryd announces its new address" \
	xfer_prints node1 '"address":"10.9.0.2"' locate vm1 --json

kill_pidfile node1 KILL /run/corosync-test.pid
check_eventually "a ferryd that loses corosync leaves the group" \
	xfer_prints node1 'group: not joined' status
check_eventually "the other members notice" has_members node2 2
on node2 "$xfer" send node1 /etc/hosts >"$tmp/out" 2>&1
check_lines "a ferryd outside the group still receives files" '^sent 1 file'
corosync_start node1
check_eventually "ferryd rejoins when corosync is back" has_members node1 3
check_eventually "the catalog is rebuilt after rejoining" \
	xfer_prints node1 "node2 +epoch 5" locate vm1

ip link set to2 down
check_eventually "the entries of an isolated node are dropped" \
	xfer_prints node1 'no node has a checkpoint' locate vm1
ip link set to2 up
check_eventually "the entries return with the link" xfer_prints node1 "node2 +epoch 5" locate vm1

# Received checkpoints are announced too.
id=$(add_checkpoint node2 vm3 4)
on node2 "$xfer" send node1 "$store/vm3.$id.ram" --area checkpoint >"$tmp/out" 2>&1
check_lines "a checkpoint is sent to another node" '^sent'
check_eventually "the replica is announced" xfer_prints node3 "node1 +epoch 4 .* $id" locate vm3

# Mount a file system over the store while ferryd is running.
hidden=$(add_checkpoint node3 vm5 1)
check_eventually "a checkpoint is listed before the mount" \
	xfer_prints node1 "node3 +epoch 1 .* $hidden" locate vm5
on node3 mount -t tmpfs -o mode=700 none $store
check_eventually "a checkpoint hidden by a mount is dropped" \
	xfer_prints node1 'no node has a checkpoint' locate vm5
id=$(add_checkpoint node3 vm6 2)
check_eventually "a checkpoint on the new file system is listed" \
	xfer_prints node1 "node3 +epoch 2 .* $id" locate vm6
on node3 umount $store
check_eventually "the hidden checkpoint returns after unmounting" \
	xfer_prints node1 "node3 +epoch 1 .* $hidden" locate vm5

on node3 mount -t tmpfs -o mode=777 none $store
check_eventually "a store that cannot be listed is not announced as empty" \
	xfer_prints node1 '"node":"node3"[^}]*"partial":true' locate vm5 --json
on node3 umount $store
check_eventually "the list is complete again afterwards" \
	xfer_prints node1 '"node":"node3"[^}]*"partial":false' locate vm5 --json

# check_unauthenticated DESCRIPTION MAX: node1 has 1 to MAX unauthenticated sessions
check_unauthenticated() {
	count=$(on node1 "$xfer" status --json |
		jq '[.sessions[] | select(.proved | not)] | length')
	if [ "$count" -ge 1 ] && [ "$count" -le "$2" ]; then
		pass "$1"
	else
		fail "$1" "$count of them"
	fi
}
# Open more idle connections than there are slots, and repeat after each grace period.
cat >"$tmp/idlers" <<'PYTHON'
import os, socket, sys, time
sockets = []
for wave in range(3):
    sockets += [socket.create_connection(("node1", 7480)) for _ in range(60)]
    time.sleep(0.6)
open(sys.argv[1], "w").close()
while os.path.exists(sys.argv[1]):
    time.sleep(0.1)
PYTHON
on node2 python3 "$tmp/idlers" "$tmp/idle" &
idlers=$!
eventually test -e "$tmp/idle"
check_unauthenticated "unauthenticated peers get a quarter of the sessions" 8
on node2 "$xfer" send node1 /etc/corosync/corosync.conf >"$tmp/out" 2>&1
check_lines "a peer with the key is still served" '^sent 1 file'
rm "$tmp/idle"
wait $idlers

# Flood continuously from 40 outside addresses, and from unprivileged ports of a node, as a local
# user or a guest behind its NAT could.
cat >"$tmp/flood" <<'PYTHON'
import collections, itertools, socket, sys
sockets = collections.deque(maxlen=400)
first, count = int(sys.argv[2]), int(sys.argv[3])
for i in itertools.count():
    try:
        source = (f"10.9.0.{first + i % count}", 0)
        sockets.append(socket.create_connection(("10.9.0.1", 7480), 5, source))
    except OSError:
        pass
    if i == 2000:
        open(sys.argv[1], "w").close()
PYTHON
for i in $(seq 100 139); do ip addr add "10.9.0.$i/24" dev lan; done
refused_count() { on node1 "$xfer" status --json | jq .refused; }
python3 "$tmp/flood" "$tmp/flooded" 100 40 &
flood=$!
nsenter --target "$(cat "$tmp/pid2")" --net python3 "$tmp/flood" "$tmp/flooded-by-user" 2 1 &
user=$!
eventually test -e "$tmp/flooded" -a -e "$tmp/flooded-by-user"
before=$(refused_count)
for i in 1 2 3 4 5 6 7 8; do
	on node2 "$xfer" send node1 /etc/corosync/corosync.conf --as "flood$i" --json |
		jq -c '[.files, .broken]'
done >"$tmp/out" 2>&1
check_unauthenticated "a flood gets a quarter of the sessions" 8
check_lines "cluster nodes connect at the first attempt" '^\[1,0]$'
silent "the flood was being refused meanwhile" \
	"$([ "$(refused_count)" -gt "$before" ] || echo "none were")"
kill $flood $user

kill_pidfile node3 STOP /run/ferry/ferryd.pid
check_monitor "the monitor reports a hung ferryd in time" node3 1
on node3 "$ferryd" stop --timeout 4000 2>/dev/null
check_monitor "a hung ferryd can be stopped" node3 7
for node in node1 node2; do
	on $node "$ferryd" stop || fail "ferryd stops on $node" "exit code $?"
done
tap_end
