# SPDX-License-Identifier: GPL-2.0-or-later
#
# ocf:ferry:container with real CRIU, in brief: a bundle and a podman container each migrate once,
# with their memory and a client's connection. The test calls the agent.
# engine: qemu
# lab: two-node
# libvirt: no

. "${FERRY_LAB:?}/lib.sh"
test_lab container-criu
store=checkpoint_store=/srv/shared/checkpoint dumps=$FERRY_LAB_DIR/shared/checkpoint
{ shared_mount node1 && shared_mount node2 && redis_bundle node1 /srv/redis &&
	redis_bundle node2 /srv/redis && redis_image; } || bail_out "no bundle or image"

for kind in bundle podman; do
	if [ $kind = bundle ]; then use_bundle /srv/redis; else use_podman; fi
	does "$kind: the trial at level 10 passes" node1 validate-all $store
	does "$kind: start" node1 start $store
	ok "$kind: a client connects" client_start
	since=$(now_ms)
	does "$kind: migrate_to" node1 migrate_to $store
	ok "$kind: there was a pre-dump" traced "$since" ' pre-dump-written '
	none "$kind: nothing is left on the source" container_leftovers node1
	cp "$dumps"/*@* "$FERRY_LAB_DIR"
	does "$kind: migrate_from" node2 migrate_from $store
	ok "$kind: the connection and all keys survive" client_continues
	is "$kind: the dumps are deleted" "$(ls "$dumps")" redis.ferry-stamp
	mv "$FERRY_LAB_DIR"/*@* "$dumps"
	container node1 migrate_from $store
	agent_expect "$kind: a copy is not restored again" 1 'checkpoint is stale'
	rm "$dumps"/*@*
	container node1 monitor $store
	agent_expect "$kind: it is not running on the source" 7
	does "$kind: it is running on the target" node2 monitor $store
	does "$kind: stop" node2 stop $store stop_mode=shutdown
	none "$kind: nothing is left on the target" container_leftovers node2
done
test_end
