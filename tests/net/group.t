#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Three ferryds and three corosyncs: who is there and who holds what is known everywhere, what is out of date is forgotten everywhere, and none of it
# outlives a member, a corosync or a connection. Prints TAP.
set -u
# shellcheck source=tests/tap.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/tap.sh"
# shellcheck source=tests/net/nodes.sh
. "$srcdir/tests/net/nodes.sh"
in_namespaces "$@"

ferryd=$builddir/ferryd
xfer=$builddir/ferry-xfer
store=/var/lib/ferry/checkpoint

# shellcheck disable=SC2317 # called by is()
logs() { tail -n 5 "$tmp"/corosync-node1 "$tmp"/log* 2>&1; }
# says NODE WORDS ARGUMENT...: of ferry-xfer
# shellcheck disable=SC2317 # called by is()
says() {
	at=$1 words=$2
	shift 2
	on "$at" "$xfer" "$@" 2>&1 | tee "$tmp/said" | grep -qE -- "$words" || { cat "$tmp/said"; false; }
}
# shellcheck disable=SC2317 # the same
members() { # NODE COUNT
	[ "$(on "$1" "$xfer" status --json | jq '.members | length')" = "$2" ]
}
# put NODE DOMAIN EPOCH: a checkpoint there; prints its id
put() { on "$1" "$builddir/tests/net/put_checkpoint" $store "$2" "$3"; }

# monitored WHAT NODE CODE: what the monitor there says
monitored() {
	on "$2" "$ferryd" monitor --timeout 2000 2>"$tmp/err"
	rc=$?
	if [ $rc = "$3" ]; then pass "$1"; else fail "$1" "exit code $rc: $(cat "$tmp/err")"; fi
}
# signal NODE SIGNAL FILE: to the process that the file there names
signal() {
	# shellcheck disable=SC2016 # expanded there
	on "$1" sh -c 'kill "-$1" "$(cat "$2")"' - "$2" "$3"
}

nodes_up || { fail "three nodes" "$(cat "$tmp"/log*)"; tap_end; }
for node in node1 node2 node3; do
	on $node "$ferryd" start || fail "ferryd starts on $node without corosync" "exit code $?"
done
is "without corosync each is alone" says node1 'group: alone' status
old=$(put node1 vm1 3)
is "and knows what it has" says node1 "node1 +epoch 3 .* $old" locate vm1

for node in node1 node2 node3; do cluster $node; done
is "with it they find one another" members node1 3
is "each of them" members node3 3
is "and know what another had before" says node3 "node1 +epoch 3 .* $old" locate vm1
new=$(put node2 vm1 5)
put node2 vm2 9 >/dev/null
is "a new checkpoint is known elsewhere" says node3 "node2 +epoch 5 .* $new" locate vm1
is "with its guest's uuid" says node3 '"uuid":"11111111-' locate vm1 --json
silent "the newest comes first" "$(on node3 "$xfer" locate vm1 | head -n 1 | grep -v node2)"
silent "and where it is to be fetched is told" "$(on node3 "$xfer" locate vm1 --json | jq -c '.held[0] | [.address, .port]' | grep -vxF '["node2",7480]')"

on node3 "$xfer" expire vm1 4 >"$tmp/out"
silent "three nodes are told to forget" "$(grep -v '^3 nodes are told' "$tmp/out")"
# shellcheck disable=SC2016 # expanded there
is "what is out of date is taken away" on node1 sh -c '! ls "$1"/vm1.*' - $store
is "what is newer is not" says node1 "node2 +epoch 5" locate vm1
is "nor another guest's" says node1 "node2 +epoch 9" locate vm2

signal node2 KILL /run/ferry/ferryd.pid
is "what a killed ferryd held is not offered" says node1 'no node has memory' locate vm1
monitored "a killed ferryd is not running" node2 7
on node2 "$ferryd" start --address 10.9.0.0/24
is "but is again when it is back, at the address that it was given" says node1 '"address":"10.9.0.2"' locate vm1 --json

signal node1 KILL /run/corosync.number
is "a ferryd that loses corosync is alone" says node1 'group: alone' status
is "and is not one of the others" members node2 2
on node2 "$xfer" send node1 /etc/hosts >"$tmp/out" 2>&1
silent "but its node is not taken for dead: it is sent to as before" "$(grep -v '^sent 1 file' "$tmp/out")"
cluster node1
is "with a new corosync it joins by itself" members node1 3
is "and is told again what there is" says node1 "node2 +epoch 5" locate vm1

ip link set to2 down
is "a node that is cut off has nothing to give" says node1 'no node has memory' locate vm1
ip link set to2 up
is "until it is back" says node1 "node2 +epoch 5" locate vm1

# What a node has sent to another is there as well, for everybody.
id=$(put node2 vm3 4)
on node2 "$xfer" send node1 "$store/vm3.$id.ram" --area checkpoint >"$tmp/out" 2>&1
silent "a checkpoint is sent to another node" "$(grep -v '^sent' "$tmp/out")"
is "and is known there, too" says node3 "node1 +epoch 4 .* $id" locate vm3

# A disk that is mounted over the directory after ferryd has begun.
below=$(put node3 vm5 1)
is "a checkpoint in a directory" says node1 "node3 +epoch 1 .* $below" locate vm5
on node3 mount -t tmpfs -o mode=700 none $store
is "is not offered when a file system has covered it" says node1 'no node has memory' locate vm5
id=$(put node3 vm6 2)
is "but what is there now" says node1 "node3 +epoch 2 .* $id" locate vm6
on node3 umount $store
is "until that is taken away" says node1 "node3 +epoch 1 .* $below" locate vm5

# strangers WHAT MOST: at node1 there are some now, and no more than that
strangers() {
	count=$(on node1 "$xfer" status --json | jq '[.sessions[] | select(.proved | not)] | length')
	if [ "$count" -ge 1 ] && [ "$count" -le "$2" ]; then pass "$1"; else fail "$1" "$count of them"; fi
}
# More than there are places, as fast as they are taken, and again when the first are no longer young.
cat >"$tmp/idlers" <<'PYTHON'
import os, socket, sys, time
held = []
for wave in range(3):
    held += [socket.create_connection(("node1", 7480)) for _ in range(60)]
    time.sleep(0.6)
open(sys.argv[1], "w").close()
while os.path.exists(sys.argv[1]):
    time.sleep(0.1)
PYTHON
on node2 python3 "$tmp/idlers" "$tmp/idle" &
idlers=$!
eventually test -e "$tmp/idle"
strangers "who has not the key has a quarter of the places" 8
on node2 "$xfer" send node1 /etc/corosync/corosync.conf >"$tmp/out" 2>&1
silent "and keeps nobody out who has it" "$(grep -v '^sent 1 file' "$tmp/out")"
rm "$tmp/idle"
wait $idlers

# From 40 addresses that are no node's, and by somebody on a node, or in a guest behind its NAT; without a pause.
cat >"$tmp/flood" <<'PYTHON'
import collections, itertools, socket, sys
held = collections.deque(maxlen=400)
first, count = int(sys.argv[2]), int(sys.argv[3])
for i in itertools.count():
    try:
        held.append(socket.create_connection(("10.9.0.1", 7480), 5, (f"10.9.0.{first + i % count}", 0)))
    except OSError:
        pass
    if i == 2000:
        open(sys.argv[1], "w").close()
PYTHON
for i in $(seq 100 139); do ip addr add "10.9.0.$i/24" dev lan; done
turned_away() { on node1 "$xfer" status --json | jq .refused; }
python3 "$tmp/flood" "$tmp/flooded" 100 40 &
flood=$!
nsenter --target "$(cat "$tmp/pid2")" --net python3 "$tmp/flood" "$tmp/flooded-by-user" 2 1 &
user=$!
eventually test -e "$tmp/flooded" -a -e "$tmp/flooded-by-user"
before=$(turned_away)
for i in 1 2 3 4 5 6 7 8; do
	on node2 "$xfer" send node1 /etc/corosync/corosync.conf --as "flood$i" --json | jq -c '[.files, .broken]'
done >"$tmp/out" 2>&1
strangers "a flood from elsewhere has a quarter of them" 8
silent "and the cluster's own come in at their first try" "$(grep -vxF '[1,0]' "$tmp/out")"
silent "while others were turned away" "$([ "$(turned_away)" -gt "$before" ] || echo "none were")"
kill $flood $user

signal node3 STOP /run/ferry/ferryd.pid
monitored "one that hangs is told in time" node3 1
on node3 "$ferryd" stop --timeout 4000 2>/dev/null
monitored "and can be stopped" node3 7
for node in node1 node2; do
	on $node "$ferryd" stop || fail "ferryd stops on $node" "exit code $?"
done
tap_end
