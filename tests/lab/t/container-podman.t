# SPDX-License-Identifier: GPL-2.0-or-later
#
# What only podman has: health checks, volumes, its own networks and copies of a dump, and
# containers that Ferry has not created. The test calls the agent.
# engine: qemu
# lab: two-node
# libvirt: no
# wants: faults
# shellcheck disable=SC2016 # expanded on the node

. "${FERRY_LAB:?}/lib.sh"
test_lab container-podman
redis_image || bail_out "no image"

net="--network lan --ip $REDIS_IP"
use_podman "$net -d --rm -v /anonymous --health-retries 2 \
	--health-cmd \"CMD busybox test ! -e /ill\""
does "health check: start" node1 start
on node1 'podman exec redis busybox touch /anonymous/a /changed /dev/shm/s'
container node1 stop
does "podman's files: restore" node1 start on_stale=fail
ok "podman's files: all are back" \
	on node1 'podman exec redis busybox ls /anonymous/a /changed /dev/shm/s'
on node1 'podman pause redis' >/dev/null
container node1 monitor
agent_expect "paused: degraded" 190 'paused'
does "paused: stop" node1 stop on_full=fail
does "paused: restore" node1 start on_stale=fail
on node1 'podman exec redis busybox touch /ill'
does "health check: one failure is tolerated" node1 monitor
container node1 monitor
agent_expect "health check: the second is not" 1 'health check'
container node1 stop
none "podman's files: no volume is left" on node1 'podman volume ls -q'

use_podman "$net"
container node1 start
client_start
container node1 stop
on node1 'mv /etc/containers/networks/lan.json /root'
container node1 start
agent_expect "no network: the start fails" 1 'cannot restore: .*network not found'
does "no network: stop" node1 stop
on node1 'mv /root/lan.json /etc/containers/networks'
does "no network: the next start" node1 start
ok "no network: the checkpoint was kept" client_continues

container node1 stop
container node1 start run_cmd=/missing
agent_expect "a missing program: the start fails" 1 'executable file'
does "a missing program: stop" node1 stop
left_nothing "a missing program"
does "a missing program: the next start" node1 start monitor_cmd=tset
ok "a missing program: the checkpoint was kept" client_continues
container node1 monitor monitor_cmd=tset
agent_expect "a mistyped monitor_cmd: degraded" 190 'no such program'

# conmon goes on with the restore, and podman never learns of the result.
container node1 stop
freeze_criu
container node1 start &
wait_until "CRIU to stop" 120 on node1 'test -e /run/criu-frozen'
on node1 'pkill -STOP -x ferry-container; pkill -KILL -x "ferry-container|podman"; pkill -CONT criu'
wait $!
wait_until "CRIU to finish" 60 no on node1 'pgrep -x "criu|crun"' >/dev/null
does "podman killed: stop" node1 stop
left_nothing "podman killed"

by_hand() {
	on node1 "podman run -d --name redis $net $* localhost/redis $REDIS_COMMAND" >/dev/null
}
use_podman "$net -v /anonymous"
for action in monitor stop; do
	container node1 start
	container node1 stop
	by_hand -v /anonymous
	container node1 $action stop_mode=shutdown CRM_meta_interval=10000
	on node1 'podman rm -f -t0 redis; rm -f /run/ferry/container/*' >/dev/null
	container node1 start on_stale=fail
	agent_expect "started by hand: its $action makes the checkpoint stale" 1 'is stale'
	is "started by hand: its volume is kept" "$(on node1 'podman volume prune -f' | wc -l)" 1
done

use_podman "$net --restart=always --pids-limit=777"
by_hand --restart=always --pids-limit=777
client_start
does "adopted: monitor" node1 monitor CRM_meta_interval=10000
is "adopted: podman will not restart it" \
	"$(on node1 'podman inspect --format "{{.HostConfig.RestartPolicy.Name}}" redis')" no
does "adopted: stop" node1 stop on_full=fail
does "adopted: start" node1 start
ok "adopted: the connection and all keys survive" client_continues
is "adopted: podman still knows its resource limits" \
	"$(on node1 'podman inspect --format "{{.HostConfig.PidsLimit}}" redis')" 777

# podman writes its export after the dump has ended the container.
on node1 'podman exec redis busybox dd if=/dev/zero of=/big bs=1M count=40 &&
	mount -t tmpfs -o size=32M,mode=700 small /var/lib/ferry/container' 2>/dev/null
container node1 stop on_full=fail pre_dump=false
agent_expect "failed export: the stop fails" 1 'no space left'
ok "failed export: the connection and all keys survive" client_continues
none "failed export: no firewall rule is left" \
	matching -i drop on node1 'nsenter -n -t $(pgrep -x redis-server) nft list ruleset'
container node1 stop stop_mode=destroy
on node1 'umount /var/lib/ferry/container'

# On a full disk, podman can neither stop a container nor inspect one that has exited.
fill_disk() {
	on -t 120 node1 'fallocate -l 64G /var/filler; cat /dev/zero >>/var/filler' 2>/dev/null
}

# podman packs the container's files in its own storage, so the export itself can fill the disk.
does "filled by the export: start" node1 start
client_start
on -t 120 node1 'podman exec redis busybox dd if=/dev/zero of=/big bs=1M count=300' 2>/dev/null
fill_disk
on node1 'truncate -s -150M /var/filler'
container node1 stop on_full=fail pre_dump=false CRM_meta_timeout=120000
agent_expect "filled by the export: on_full=fail" 1 "on_full='fail'.*no space left"
ok "filled by the export: the connection and all keys survive" client_continues
does "filled by the export: stop" node1 stop pre_dump=false CRM_meta_timeout=120000
said "filled by the export: it is shut down" 'cannot save it, so it is shut down'
on node1 'rm /var/filler'

# Another writer takes whatever space is freed, so podman cannot even record the end of the dump.
# ext4's reserve stands in for that writer, because it loses no race.
reserve=/sys/fs/ext4/vda/reserved_clusters
usual=$(on node1 "cat $reserve") || bail_out "cannot read $reserve"
fill_after_dump() {
	on -t 120 node1 'podman exec redis busybox dd if=/dev/zero of=/big bs=1M count=300' \
		2>/dev/null
	on node1 "all=\$(stat -f -c %b /)
		(while pgrep -x redis-server; do sleep 0.1; done; echo \$all >$reserve) \
			>/dev/null 2>&1 &"
}
does "kept full: start" node1 start
fill_after_dump
container node1 stop on_full=fail pre_dump=false CRM_meta_timeout=60000
agent_expect "kept full: on_full=fail" 1 'disk is full|did not finish in time'
none "kept full: that keeps the dump" matching 'is shut down' echo "$output"
does "kept full: stop" node1 stop CRM_meta_timeout=60000
said "kept full: it is shut down" 'cannot save it, so it is shut down'
container node1 monitor CRM_meta_interval=0
agent_expect "kept full: a probe" 7
on node1 "echo $usual >$reserve"

# The same within one stop. Another user's process looks like the monitor of a container "redis".
does "another user's redis: start" node1 start
other=$(on node1 'setpriv --reuid=nobody bash -c "exec -a \"conmon -s -n redis\" sleep 3600" \
	>/dev/null 2>&1 & echo $!')
must "another user's redis: it runs" \
	wait_until "that" 30 on node1 'pgrep -U nobody -f "^conmon .* -n redis "'
fill_after_dump
does "another user's redis: stop" node1 stop pre_dump=false CRM_meta_timeout=120000
said "another user's redis: ours is shut down" 'cannot save it, so it is shut down'
said "another user's redis: without podman" 'the next start removes the container'
container node1 monitor CRM_meta_interval=0
agent_expect "another user's redis: a probe" 7
on node1 "echo $usual >$reserve; kill $other"

addresses_up() { matching "$REDIS_IP" on node1 'ip -all netns exec ip -brief address show up'; }
# The conmon of such an exec session stays for five minutes, even after the container has exited.
exec_through_api() {
	on -t 120 node1 'podman system service --time 0 unix:///run/api.sock >/dev/null 2>&1 &
		until [ -S /run/api.sock ]; do sleep 0.1; done
		podman --url unix:///run/api.sock exec redis busybox true; result=$?
		kill $!; wait; rm -f /run/api.sock; exit $result'
}
on node1 'mkdir -p /srv/volume'
use_podman "$net -v /srv/volume:/volume"
for state in running crashed; do
	does "full disk, $state: start" node1 start
	ok "full disk, $state: it has its address" prints . addresses_up
	must "full disk, $state: an exec through podman's API" exec_through_api
	fill_disk
	container node1 monitor 'monitor_cmd=busybox true'
	agent_expect "full disk, $state: degraded" 190 'disk is full'
	[ $state = running ] || on node1 'pkill -KILL -x redis-server'
	does "full disk, $state: stop" node1 stop CRM_meta_timeout=120000
	said "full disk, $state: podman has failed" 'the next start removes the container'
	none "full disk, $state: it was not destroyed" matching 'did not shut down' echo "$output"
	none "full disk, $state: it has exited" on node1 'pgrep -x redis-server; true'
	none "full disk, $state: its address is free" addresses_up
	fill_disk
	container node1 monitor CRM_meta_interval=0
	agent_expect "full disk, $state: a probe" 7
	container node1 monitor
	agent_expect "full disk, $state: a monitor for the role Stopped" 7
	ok "full disk, $state: the exec session's conmon is still there" \
		on node1 'pgrep -f "^[^ ]*conmon .* --exec-process-spec "'
	does "full disk, $state: another stop" node1 stop CRM_meta_timeout=120000
	on node1 'rm /var/filler'
done

does "full disk, exit during the stop: start" node1 start
inject node1 ferry-container shutdown-begin stop
fill_disk
(container node1 stop stop_mode=shutdown CRM_meta_timeout=120000; echo "$rc $output") \
	>"$FERRY_LAB_DIR/stop" &
must "full disk, exit during the stop: that begins" \
	wait_until "that" 120 injected node1 ferry-container shutdown-begin
on node1 'pkill -KILL -x redis-server'
continue_helper node1 ferry-container
wait $!
ok "full disk, exit during the stop: podman has failed, but not the stop" \
	grep '^0 .*the next start removes the container' "$FERRY_LAB_DIR/stop"
none "full disk, exit during the stop: it does not wait for a shutdown" \
	matching 'did not shut down' cat "$FERRY_LAB_DIR/stop"
on node1 'rm /var/filler'

# After a boot, podman cannot even open its storage. A failed stop would fence the node again.
does "full disk, reboot: start" node1 start
fill_disk
on node1 sync
since=$(now_ms)
kill_node node1
must "full disk, reboot: it is fenced" wait_until "that" 120 power_logged "$since" "on node1" 1
must "full disk, reboot: the node returns" restore_nodes
fill_disk
ok "full disk, reboot: podman fails" prints 'no space' on node1 'podman ps 2>&1; true'
container node1 monitor CRM_meta_interval=0
agent_expect "full disk, reboot: a probe" 7
container node1 start
agent_expect "full disk, reboot: a start" 1 'no space left'
does "full disk, reboot: stop" node1 stop CRM_meta_timeout=120000
on node1 'rm /var/filler'
does "full disk: the next start" node1 start
none "full disk: what was left has made no checkpoint stale" \
	on node1 'find /var/lib/ferry/namesake -name "*.run"'
does "full disk: the next stop" node1 stop stop_mode=destroy
left_nothing "full disk"

use_podman '-p 6379:6379'
REDIS_IP=10.77.0.1
container node1 start
client_start
keys=$(client_count)
address=$(on node1 'podman inspect -f {{.NetworkSettings.IPAddress}} redis')
does "published port: stop" node1 stop on_full=fail
ok "published port: another container takes its address" \
	on node1 "podman run -d --name other --ip $address redis busybox sleep 999"
does "published port: a restore next to a container with its old address" node1 start on_stale=fail
ok "published port: the keys survive" [ "$(redis hlen keys)" -ge "$keys" ]
on node1 'podman rm -f -t0 other; podman tag redis old &&
	tar -C /tmp/rootfs -c data | podman import -q - redis' >/dev/null
does "new image: stop" node1 stop on_full=fail
said "new image: it is shut down" 'shut down: its image has changed'
on node1 'podman tag old redis'

use_podman "$net -v named:/data"
container node1 start
does "named volume: stop" node1 stop
said "named volume: it is not saved" 'volume named is local to this node'

use_podman
container node1 start image=localhost/missing
agent_expect "a missing image" 5 "image='localhost/missing': not on this node"
container node1 validate-all 'run_opts=--netwrok lan'
agent_expect "level 10 finds a mistyped option" 5 'unknown flag'
container node1 validate-all 'run_opts=--network wan'
agent_expect "level 10 finds a missing network" 5 "no network 'wan'"
on node1 'mkdir -p /etc/criu && echo "action-script /bin/false" >/etc/criu/default.conf'
container node1 validate-all
agent_expect "level 10 names an unusable CRIU" 5 \
	'CRIU [0-9.]+ cannot checkpoint under crun on Linux'
left_nothing "the end"
test_end
