# SPDX-License-Identifier: GPL-2.0-or-later
#
# Redis under podman, on a file system on DRBD, configured as in doc/howto/containers.md. A client
# keeps one connection open. Then the faults that must cost no more than the memory.
# engine: qemu
# lab: two-node
# libvirt: no
# wants: faults

export FERRY_LAB_DISK_MIB=256
. "${FERRY_LAB:?}/lib.sh"
test_lab container
store=/srv/redis/checkpoint

redis_image || bail_out "no image"
redis_file_system || bail_out "no file system"

# The shell leaves Redis an open file on DRBD.
ok "ferry configure adds it" configure_redis "image=localhost/redis mount_points=/srv/redis/data \
	run_opts='--network lan --ip $REDIS_IP -v /srv/redis/data:/data' \
	run_cmd='busybox sh -c '\''exec 9>>/data/open; exec $REDIS_COMMAND'\'" \
	--drbd r0 --mount /srv/redis
at=$(locate_resource redis)
peer=$(peer_of "$at")
ok "a client connects" client_start
redis debug populate 20000 >/dev/null

kept() {
	ok "$1: the connection and all keys survive" client_continues
	is "$1: so does the rest of the memory" "$(redis get key:19999)" value:19999
}
# shellcheck disable=SC2016 # expanded on the node
open_file() { on "$1" 'readlink /proc/$(pgrep -x redis-server)/fd/9'; }
stop_redis() { admin -t 600 'crm -w resource stop redis' >/dev/null; }
start_redis() { admin -t 600 'crm -w resource start redis' >/dev/null; }
logged() { pacemaker_log "$1" "$since" | grep -a -- "$2"; }

since=$(now_ms)
ok "it moves" redis_moves "$peer"
kept "move"
ok "move: there was a pre-dump" traced "$since" ' pre-dump-written '
is "move: its file is still open" "$(open_file "$peer")" /data/open
none "move: nothing is left behind" container_leftovers "$at"
is "move: the checkpoint is deleted" "$(on "$peer" "ls $store")" redis.ferry-stamp
ok "it moves back" redis_moves "$at"
kept "move back"

admin "crm_standby -N $at -v on"
ok "standby: it moves" wait_until "redis" 180 is_on redis "$peer"
wait_cluster_idle 180
kept standby
check_removal "$peer"
expect_result "Ferry cannot be removed under the container" 1 '^/run/ferry/container/redis.json$'
check_removal "$at"
expect_result "but from the node in standby" 0
admin "crm_standby -N $at -D -q" >/dev/null
wait_cluster_idle 180

# As `crm cluster stop --all` does, without a move in between.
admin 'crm_attribute -n stop-all-resources -v true' && wait_cluster_idle 180
for node in $NODES; do on -t 400 "$node" "$FERRY_LAB/node/cluster stop && sync"; done
for node in $NODES; do kill_node "$node"; done
restore_nodes
admin 'crm_attribute -n stop-all-resources -D -q' >/dev/null && wait_cluster_idle 180
kept "cluster restart"
none "nothing has failed" failures

at=$(locate_resource redis)
peer=$(peer_of "$at")
admin_on "$peer"
ok "DRBD is redundant" wait_until "r0" 120 redundant r0
since=$(now_ms)
inject "$at" ferry-container checkpoint-recorded hang
admin "crm_resource --move -r redis -N $peer -Q" >/dev/null 2>&1
wait_until "the checkpoint" 180 injected "$at" ferry-container checkpoint-recorded
kill_node "$at"
ok "power loss after the stop: the peer takes over" wait_until "redis" 300 is_on redis "$peer"
kept "power loss after the stop"
restore_nodes
admin 'crm_resource --clear -r redis -Q; crm_resource -C' >/dev/null 2>&1
wait_until "r0" 120 redundant r0 && wait_cluster_idle 180
at=$(locate_resource redis)
peer=$(peer_of "$at")

# A checkpoint comes back from a backup after the container has run again.
stop_redis && on "$at" "mkdir /root/old && cp $store/*@* /root/old" && start_redis
kept restart
run_id=$(redis_run_id)
stop_redis && on "$at" "rm $store/*@* && cp /root/old/* $store"
since=$(now_ms)
start_redis
ok "stale: Redis starts afresh" is_fresh "$run_id"
ok "stale: the log says why" logged "$at" 'checkpoint is stale'
ok "stale: CRIU never saw it" no traced "$since" ' restore-begin '

# A change of the configuration restarts the container, which is shut down for that.
run_id=$(redis_run_id) since=$(now_ms)
admin "crm_resource -r redis -p run_cmd -v '$REDIS_COMMAND'" >/dev/null && wait_cluster_idle 180
ok "new run_cmd: Redis starts afresh" is_fresh "$run_id"
ok "new run_cmd: it was shut down" traced "$since" ' shutdown-begin '
ok "new run_cmd: it was not dumped" no traced "$since" ' dump-begin '

for part in container pre-dump; do
	client_start
	run_id=$(redis_run_id)
	stop_redis && flip_bit "$at" "$store/redis@$part.*.ram"
	since=$(now_ms)
	start_redis
	ok "flipped bit in $part: Redis starts afresh" is_fresh "$run_id"
	ok "flipped bit in $part: the log says why" logged "$at" 'is damaged'
	ok "flipped bit in $part: so does the trace" traced "$since" 'memory-abandoned .* damaged'
	ok "flipped bit in $part: CRIU never saw it" no traced "$since" ' restore-begin '
done

client_start
run_id=$(redis_run_id)
# shellcheck disable=SC2016 # expanded on the node
on -t 120 "$at" 'cat /dev/zero >/srv/redis/data/fill; sync; i=0
	while head -c 1024 /dev/zero >/srv/redis/data/fill$i; do i=$((i + 1)); done' 2>/dev/null
since=$(now_ms)
ok "full disk: it moves" redis_moves "$peer"
ok "full disk: Redis starts afresh" is_fresh "$run_id"
ok "full disk: the log says why" logged "$at" 'so it is shut down: .*not enough space'
ok "full disk: it was not dumped" no traced "$since" ' dump-begin '
none "full disk: nothing is left behind" container_leftovers "$at"
on "$peer" 'rm /srv/redis/data/fill*'
none "nothing has failed since" failures

# From here on the test calls the agent, as Pacemaker would after a failure, but without fencing.
stop_redis
redis_bundle "$peer" /srv/redis/bundle || bail_out "no bundle"
use_bundle /srv/redis/bundle
container_params="$container_params
checkpoint_store=$store"
does "a bundle replaces the image" "$peer" start
said "the image's checkpoint is not used for it" 'from another image, config.json or parameters'
client_start

# kill_at ACTION EVENT: kill the helper and its worker there; then stop and start again
kill_at() {
	ok "$1 killed at $2" killed_at "$peer" "$1" "$2"
	does "$1 killed at $2: stop" "$peer" stop
	none "$1 killed at $2: nothing is left behind" container_leftovers "$peer"
	does "$1 killed at $2: start" "$peer" start
}

for event in pre-dumped pre-dump-written dump-begin dumped held checkpoint-written \
	checkpoint-recorded; do
	kill_at stop $event
	ok "stop killed at $event: the connection and all keys survive" client_continues
done
for event in verify-begin verified claim-recorded epoch-advanced restored resumed; do
	container "$peer" stop
	kill_at start $event
	ok "start killed at $event: the connection and all keys survive" client_continues
done

# The worker goes on without the helper.
container "$peer" stop
inject "$peer" ferry-container restore-begin stop
container "$peer" start &
wait_until "the restore" 120 injected "$peer" ferry-container restore-begin
on "$peer" 'pkill -KILL --oldest -x ferry-container'
wait $!
continue_helper "$peer" ferry-container
ok "helper killed at restore-begin: the connection and all keys survive" client_continues

# Without the worker, nobody knows whether the container has run.
run_id=$(redis_run_id)
container "$peer" stop
kill_at start restore-begin
ok "start killed at restore-begin: Redis starts afresh" is_fresh "$run_id"
container "$peer" stop stop_mode=destroy

ok "ferry remove" admin -t 600 'ferry remove redis'
is "it leaves only the fence device" \
	"$(admin 'cibadmin -Q -o resources' | grep -o '<primitive id="[^"]*')" \
	'<primitive id="fencing'
test_end
