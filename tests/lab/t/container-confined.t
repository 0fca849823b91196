# SPDX-License-Identifier: GPL-2.0-or-later
#
# Containers that AppArmor confines, with a connection over IPv6: one of podman with a volume on
# DRBD, and a bundle with a profile of its own, which migrates.
# engine: qemu
# lab: stock

export FERRY_LAB_DISK_MIB=256
. "${FERRY_LAB:?}/lib.sh"
test_lab container-confined
REDIS_IP=fd77::100
ip -n "$NETNS" address add fd77::254/64 dev br-cluster nodad || bail_out "no IPv6"
redis_image --subnet fd77::/64 --ipv6 || bail_out "no image"
redis_file_system || bail_out "no file system"
# The first login starts root's systemd. On an emulated node that can take longer than ferry status
# waits for a report, so start it now and keep it.
on_each "$NODES" 'loginctl enable-linger root && systemctl start user@0' || bail_out "no lingering"

# shellcheck disable=SC2016 # expanded on the node
profile_on() { on "$1" 'cat /proc/$(pgrep -x redis-server)/attr/current'; }

# moves KIND PROFILE: to the other node
moves() {
	at=$(peer_of "$(locate_resource redis)")
	ok "$1: it moves to $at" redis_moves "$at"
	must "$1: the connection and all keys survive" client_continues
	ok "$1: it is still confined" prints "^$2 \(enforce\)" profile_on "$at"
}

ok "podman: ferry configure adds it" configure_redis "image=localhost/redis \
	run_opts='--network lan --ip 10.77.0.100 --ip6 $REDIS_IP -v /srv/redis/data:/data' \
	run_cmd='$REDIS_COMMAND --dir /data --appendonly yes --appendfsync no' \
	mount_points=/srv/redis/data" \
	--drbd r0 --mount /srv/redis
must "podman: a client connects" client_start
# On a fast node, CRIU runs before the detection of duplicate addresses has ended. Ensure that here.
on_each "$NODES" 'sysctl -q net.core.devconf_inherit_init_net=1 \
	net.ipv6.conf.default.dad_transmits=600' || bail_out "no sysctl"
for _ in $NODES; do moves podman 'containers-default-.*'; done
on_each "$NODES" 'sysctl -q net.core.devconf_inherit_init_net=0'
client_stop
keys=$(redis hlen keys)
is "podman: its open file on DRBD has every key" \
	"$(on "$at" 'cat /srv/redis/data/*/*.aof | grep -c ^hset')" "$keys"
none "podman: nothing has failed" failures

discard='ferry-container discard --name redis --checkpoint-store /srv/redis/checkpoint --yes'
run_on "$(peer_of "$at")" "$discard"
expect_result "podman: the other node refuses a discard while it runs" 1 "Pacemaker has it on $at"
admin 'crm_resource -r redis --meta -p target-role -v Stopped' >/dev/null && wait_cluster_idle 600
ssh_up
ferry "$at" status redis
ok "podman: ferry status shows its checkpoint on DRBD" prints "old, on $at" echo "$output"
run_on "$(peer_of "$at")" "$discard"
expect_result "podman: the other node discards that" 0 "will not be restored"
ferry "$at" status redis
ok "podman: ferry status calls it stale" prints "stale, on $at" echo "$output"
must "podman: ferry remove" admin -t 600 'ferry remove redis --yes'

for node in $NODES; do
	redis_bundle "$node" /srv/bundle '.process.apparmorProfile = "redis"' ||
		bail_out "no bundle"
	echo 'profile redis flags=(attach_disconnected) {
		file, network, signal, capability, deny /data/** w, }' |
		on -i "$node" 'cat >/etc/apparmor.d/redis && apparmor_parser /etc/apparmor.d/redis'
done
ok "bundle: ferry configure adds it" configure_redis "bundle=/srv/bundle ip=$REDIS_IP/64 nic=vec1"
must "bundle: a client connects" client_start
moves bundle redis
is "bundle: the profile denies a write" "$(redis save)" "lost: -ERR"
none "bundle: nothing has failed" failures

on "$(peer_of "$at")" 'apparmor_parser -R /etc/apparmor.d/redis'
admin "crm resource move redis $(peer_of "$at")" >/dev/null 2>&1
wait_cluster_idle 600
ferry "$at" status redis
ok "bundle: a node without the profile says so" prints "AppArmor profile redis" echo "$output"
ok "bundle: it goes on" client_continues
ok "bundle: ... confined, where it was" prints '^redis \(enforce\)' profile_on "$at"
test_end
