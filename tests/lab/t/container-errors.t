# SPDX-License-Identifier: GPL-2.0-or-later
#
# ocf:ferry:container when CRIU, the container or the host fails, and with other networks. The test
# calls the agent.
# engine: qemu
# lab: two-node
# libvirt: no
# shellcheck disable=SC2016 # expanded on the node

. "${FERRY_LAB:?}/lib.sh"
test_lab container-errors
{ redis_bundle node1 /srv/redis && redis_image; } || bail_out "no bundle or image"
store=/var/lib/ferry/checkpoint

has_backlog() {
	redis ping >/dev/null &
	on node1 'nsenter -n -t $(pgrep -x redis-server) ss -Hltn' | awk '$2 > 0' | grep .
}

for kind in runc crun podman; do
	if [ $kind = podman ]; then
		use_podman "--network lan --ip $REDIS_IP -v /srv/redis/data:/data"
	else
		use_bundle /srv/redis $kind
	fi
	does "$kind: start" node1 start
	does "$kind: a second start" node1 start
	client_start

	container node1 stop
	agent_timeout=$((40000 + 10000 * $(lab_slowness)))
	freeze_criu
	container node1 start on_stale=fail
	agent_timeout=
	agent_expect "$kind, hanging restore: the start fails" 1 'cannot restore: .* in time'
	container node1 monitor
	agent_expect "$kind, hanging restore: a probe finds the dump" 1 'a stop saves it'
	does "$kind, hanging restore: stop" node1 stop stop_mode=shutdown
	left_nothing "$kind, hanging restore"
	does "$kind, hanging restore: the next start" node1 start on_stale=fail
	ok "$kind, hanging restore: the connection and all keys survive" client_continues

	redis debug sleep $((5 + 5 * $(lab_slowness))) >/dev/null &
	wait_until "the backlog" 60 has_backlog >/dev/null
	is "$kind, busy: a connection waits to be accepted" $? 0
	does "$kind, busy: stop" node1 stop on_full=fail pre_dump=false
	on node1 'mv /usr/sbin/criu /usr/sbin/criu.away'
	container node1 start
	agent_expect "$kind, no CRIU: the start fails on this node" 5 'criu is not installed'
	on node1 'mv /usr/sbin/criu.away /usr/sbin/criu'
	does "$kind, no CRIU: the next start" node1 start
	ok "$kind, no CRIU: the checkpoint was kept" client_continues

	on node1 'mkdir -p /etc/criu && echo "action-script /bin/false" >/etc/criu/default.conf'
	container node1 stop on_full=fail
	agent_expect "$kind, failed dump: on_full=fail fails the stop" 1 'cannot save it: CRIU: '
	ok "$kind, failed dump: it keeps running" client_continues
	does "$kind, failed dump: on_full=shutdown" node1 stop
	said "$kind, failed dump: the stop says why" 'so it is shut down: CRIU: '
	left_nothing "$kind, failed dump"
	on node1 'rm /etc/criu/default.conf'

	container node1 start
	run_id=$(wait_until "Redis" 60 redis_run_id >/dev/null && redis_run_id)
	container node1 stop
	on node1 'echo "action-script /bin/false" >/etc/criu/default.conf'
	does "$kind, failed restore: on_stale=boot" node1 start
	said "$kind, failed restore: the start says why" 'cannot restore: CRIU: .*afresh'
	ok "$kind, failed restore: Redis starts afresh" is_fresh "$run_id"
	on node1 'rm /etc/criu/default.conf'

	for program in tset /bin/tset; do
		container node1 monitor monitor_cmd=$program
		agent_expect "$kind, no $program: degraded" 190 'no such program'
	done
	container node1 monitor 'monitor_cmd=busybox false'
	agent_expect "$kind, unhealthy: the monitor fails" 1 'monitor_cmd: '
	does "$kind, unhealthy: stop" node1 stop
	none "$kind, unhealthy: it is not saved" files_in node1 $store
	left_nothing "$kind"
done

# The store fills up after its space was reserved, because a tmpfs in the container is not counted.
use_bundle /srv/redis
small='checkpoint_store=/srv/small'
on node1 'mkdir /srv/small && mount -t tmpfs -o size=16M,mode=700 small /srv/small'
container node1 start $small
client_start
on node1 'runc exec redis busybox dd if=/dev/urandom of=/dev/shm/big bs=1M count=16' 2>/dev/null
since=$(now_ms)
container node1 stop $small on_full=fail
agent_expect "late ENOSPC: the stop fails" 1 'not enough space'
ok "late ENOSPC: it was dumped" traced "$since" ' dumped '
ok "late ENOSPC: the connection and all keys survive" client_continues
container node1 stop $small stop_mode=destroy

on node1 'truncate -s 128M /srv/fs && mkfs.ext4 -q /srv/fs && umount /srv/small &&
	mount -o loop /srv/fs /srv/small && chmod 700 /srv/small'
container node1 start $small
on node1 'fsfreeze -f /srv/small'
agent_timeout=$((35000 + 10000 * $(lab_slowness)))
does "hung store: stop" node1 stop $small
said "hung store: the stop says why" 'so it is shut down: .* in time'
agent_timeout=
does "hung store: the next action is not blocked" node1 stop $small
on node1 'fsfreeze -u /srv/small'
left_nothing "hung store"

container node1 start
on node1 'sed -i s/LC_ALL=C/LANG=C/ /srv/redis/config.json'
does "new config.json: stop" node1 stop on_full=fail
said "new config.json: it is shut down" 'shut down: its config.json or parameters have changed'

does "on_stale: start" node1 start
container node1 stop
on node1 "rm $store/*"
container node1 start on_stale=fail
agent_expect "on_stale=fail: a missing checkpoint fails the start" 1 'was not restored'
does "on_stale=fail: stop" node1 stop
does "on_stale=boot: start" node1 start
run_on node1 'ferry-container discard --name redis --bundle /srv/redis --yes'
expect_result "discard refuses a running container" 1 'it is running'
container node1 stop
ok "discard" on node1 'ferry-container discard --name redis --bundle /srv/redis --yes'
none "discard deletes the checkpoint" files_in node1 $store

# A bridge, as hosts of virtual machines have.
on node1 'ip link add br0 up type bridge && ip link set vec2 master br0 &&
	ip address flush vec2'
REDIS_IP=10.78.0.100
use_bundle /srv/redis
does "bridge: start" node1 start nic=br0 gateway=10.78.0.254
client_start
does "bridge: stop" node1 stop nic=br0 gateway=10.78.0.254
ok "bridge: Redis has ended" no on node1 'pgrep -x redis-server'
does "bridge: restore" node1 start nic=br0 gateway=10.78.0.254
ok "bridge: the connection and all keys survive" client_continues
container node1 stop stop_mode=destroy
left_nothing bridge

REDIS_IP=10.77.0.1
redis_bundle node1 /srv/host 'del(.linux.namespaces[] | select(.type == "network"))'
for kind in bundle podman; do
	container_params=$(printf '%s\n' bundle=/srv/host stop_mode=checkpoint)
	[ $kind = bundle ] || use_podman '--network host'
	container node1 start
	client_start
	keys=$(client_count)
	does "$kind, host network: stop" node1 stop
	left_nothing "$kind, host network"
	does "$kind, host network: start" node1 start on_stale=fail
	ok "$kind, host network: the keys survive" [ "$(redis hlen keys)" -ge "$keys" ]
	ok "$kind, host network: the client is told" wait_until "the reset" 60 client_is_lost
	container node1 stop stop_mode=destroy
done
test_end
