# SPDX-License-Identifier: GPL-2.0-or-later
#
# Pacemaker migrates a container with migrate_to and migrate_from: through a shared directory, and
# by ferryd. A migration that fails keeps the memory and the client's connection.
# engine: qemu
# lab: two-node
# libvirt: no
# wants: faults

. "${FERRY_LAB:?}/lib.sh"
test_lab container-migrate
for node in $NODES; do
	{ shared_mount "$node" && redis_bundle "$node" /srv/redis; } || bail_out "no bundle"
done
params="bundle=/srv/redis ip=$REDIS_IP/24 nic=vec1 monitor_cmd='redis-cli ping'"

# migrates DESCRIPTION: to the other node
migrates() {
	at=$(locate_resource redis)
	peer=$(peer_of "$at")
	since=$(now_ms)
	ok "$1: it moves" redis_moves "$peer"
	ok "$1: migrate_from has restored it" traced "$since" "$peer .* migrate-from restored "
	ok "$1: it was dumped once" [ "$(timeline "$since" | grep -c ' dump-begin ')" = 1 ]
	ok "$1: the connection and all keys survive" client_continues
	none "$1: nothing is left behind" container_leftovers "$at"
	none "$1: nothing has failed" failures
}

# fails_at SIDE EVENT: kill the worker on the source or the target during a migration
fails_at() {
	at=$(locate_resource redis)
	peer=$(peer_of "$at")
	if [ "$1" = source ]; then victim=$at; else victim=$peer; fi
	inject "$victim" ferry-container "$2"
	ok "$1 killed at $2: Pacemaker recovers it" redis_moves "$peer"
	ok "$1 killed at $2: the fault has fired" injected "$victim" ferry-container "$2"
	ok "$1 killed at $2: the connection and all keys survive" client_continues
	none "$1 killed at $2: nothing is left behind" container_leftovers "$at"
	admin 'crm_resource -C -r redis' >/dev/null && wait_cluster_idle 180
}

dumps() { files_in "$1" /var/lib/ferry/checkpoint; }
no_dumps() { prints_nothing dumps "node1 node2"; }

ok "shared: ferry configure adds it" \
	configure_redis "$params runtime=crun checkpoint_store=/srv/shared/checkpoint"
client_start
migrates shared
migrates "shared, back"

ssh_up || bail_out "no ssh"
at=$(locate_resource redis)
peer=$(peer_of "$at")
ferry "$peer" migrate redis
diag "$output"
expect_result "shared, again: ferry migrate" 0 "^redis is running on $peer; downtime"
none "... without a warning" matching ^warning last_output
ok "... keeps the connection and all keys" client_continues
ok "... and leaves nothing" is_untroubled redis "$peer"
ferry "$at" log redis
diag "$output"
expect_result "ferry log" 0 "^$at +dump "

fails_at source dumped
fails_at source checkpoint-written
fails_at target epoch-advanced
ok "shared: ferry remove" admin -t 600 'ferry remove redis --yes'

ok "ferryd: ferry configure adds it" configure_redis "$params"
client_start
migrates ferryd
ok "ferryd: the pre-dump was sent before the dump began" \
	[ "$(timeline "$since" | grep -m1 -oE 'replicated|dump-begin')" = replicated ]
ok "ferryd: no dump is left" wait_until "the dumps to expire" 60 no_dumps
migrates "ferryd, back"
fails_at source dumped

enter_maintenance
at=$(locate_resource redis)
peer=$(peer_of "$at")
use_bundle /srv/redis
container "$at" migrate_to checkpoint_store=/var/tmp
agent_expect "a local directory is refused" 1 'is not shared; set checkpoint_peers'

does "a stop without replication" "$at" stop
does "the start on the other node" "$peer" start
ok "has fetched the checkpoint" client_continues

on "$at" 'pkill -x ferryd'
for pre_dump in true false; do
	since=$(now_ms)
	container "$peer" migrate_to pre_dump=$pre_dump
	agent_expect "no ferryd, pre_dump=$pre_dump: migrate_to fails" 1 \
		"cannot send the dump to $at"
	does "no ferryd, pre_dump=$pre_dump: it runs on the source" "$peer" monitor
	ok "no ferryd, pre_dump=$pre_dump: the connection and all keys survive" client_continues
	none "no ferryd, pre_dump=$pre_dump: no dump is left" dumps "$peer"
done
test_end
