# SPDX-License-Identifier: GPL-2.0-or-later
#
# What container tests need from a node: CRIU with pre-dump under runc, and podman with networks.
# engine: qemu
# lab: single
# shellcheck disable=SC2016 # expanded on the node

. "${FERRY_LAB:?}/lib.sh"
test_lab criu

node() { on node1 "cd /srv && $*"; }
redis() { node "redis-cli -s /srv/rootfs/redis.sock $*"; }
redis_has() { [ "$(redis get "$1")" = "$2" ]; }

ok "criu check" node 'criu check'
node 'mkdir rootfs && cp -L --parents /usr/bin/redis-server /usr/bin/busybox \
	$(ldd /usr/bin/redis-server | grep -o "/[^ ]*") rootfs && runc spec' ||
	bail_out "no bundle"
node 'sed -i -e "/terminal\|\"readonly\"/s/true/false/" \
	-e "s,\"sh\",\"redis-server\"\, \"--unixsocket\"\, \"/redis.sock\"," config.json'
ok "runc starts Redis" node 'runc run -d redis </dev/null >/dev/null 2>&1'
ok "Redis responds" wait_until "Redis" 30 redis set first 1
head -c 16M /dev/urandom | on -i node1 "redis-cli -s /srv/rootfs/redis.sock -x set big" >/dev/null
ok "pre-dump" node 'runc checkpoint --pre-dump --image-path /srv/pre redis'
redis set second 2 >/dev/null
ok "checkpoint" node 'runc checkpoint --parent-path ../pre --image-path /srv/last redis'
ok "the checkpoint has fewer pages than the pre-dump" \
	node '[ "$(cat last/pages-* | wc -c)" -lt "$(($(cat pre/pages-* | wc -c) / 2))" ]'
ok "Redis is gone" no redis ping
ok "restore" node 'runc restore -d --image-path /srv/last redis </dev/null >/dev/null 2>&1'
ok "Redis has the data from before the pre-dump" redis_has first 1
ok "Redis has the data from after the pre-dump" redis_has second 2

ok "podman imports an image" node 'tar -C rootfs -c usr/bin/busybox | podman import -q - busybox'
is "podman stores it on overlayfs" "$(node 'podman info -f "{{.Store.GraphDriverName}}"')" overlay
ok "a container with a memory limit reaches the node over a bridge" \
	node 'podman run --rm -m 64m --cap-add NET_RAW busybox busybox ping -c 1 10.77.0.1'
ok "a container reaches the host over macvlan" \
	node 'podman network create -d macvlan -o parent=vec1 --subnet 10.77.0.0/24 lan &&
	podman run --rm --network lan --ip 10.77.0.100 --cap-add NET_RAW busybox \
		busybox ping -c 1 10.77.0.254'
test_end
