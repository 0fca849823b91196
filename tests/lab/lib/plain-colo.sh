# shellcheck shell=sh disable=SC2016 # expanded on the node
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The guest of colo.sh under COLO as QEMU's manual sets it up, without Ferry and libvirt.

# plain_qemu NODE OPTION...: the domain as QEMU's options, with a tap on br0
plain_qemu() {
	node=$1
	shift
	on "$node" "ip tuntap add colo0 mode tap && ip link set colo0 master br0 up &&
		qemu-system-x86_64 -daemonize -pidfile /tmp/qemu.pid -nodefaults -display none \
		-machine pc-i440fx-7.2 -accel tcg -cpu qemu64 -m 128 -serial file:/tmp/console \
		$plain_boot \
		-qmp unix:/tmp/qmp,server=on,wait=off \
		-netdev tap,id=hn0,ifname=colo0,script=no,downscript=no,vhost=off,vnet_hdr=off \
		-device virtio-net-pci,netdev=hn0,mac=52:54:00:00:00:01 $* \
		-device virtio-blk-pci,drive=disk0" </dev/null
}

# qmp NODE COMMAND ARGUMENTS: print the reply
qmp() {
	printf '{"execute":"%s","arguments":{%s},"id":%d}\n' qmp_capabilities "" 0 "$2" "$3" 1 |
		on -i "$1" 'socat -t 60 - UNIX:/tmp/qmp,shut-none 2>/dev/null |
			{ grep -m 1 "\"id\": 1"; pkill -x socat; }' | grep '"return"'
}
plain_is_primary() { qmp node1 query-colo-status "" | grep '"mode": "primary"'; }

# plain_filters: to the primary, as the manual does to resume replication
plain_filters() {
	for object in 'filter-mirror","id":"m0","netdev":"hn0","queue":"tx","outdev":"mirror0' \
		'filter-redirector","id":"r0","netdev":"hn0","queue":"rx","indev":"compare_out' \
		'filter-redirector","id":"r1","netdev":"hn0","queue":"rx","outdev":"compare0' \
		'iothread","id":"io1'; do
		qmp node1 object-add "\"qom-type\":\"$object\"" || return 1
	done
	qmp node1 object-add '"qom-type":"colo-compare","id":"comp0","primary_in":"compare0-0",
		"secondary_in":"compare1","outdev":"compare_out0","iothread":"io1"'
}

# plain_colo [READY BOOT_OPTIONS cont]: by default with the Linux guest, paused while it is copied.
# It boots alone, until READY succeeds. It has not written by then, so the disks are equal.
plain_colo() {
	plain_boot="-kernel $FERRY_LAB_DIR/bin/linux -initrd $FERRY_LAB_DIR/bin/linux.cpio.gz \
		-append '$(local_server_xml | xmllint --xpath 'string(//cmdline)' -)'"
	plain_boot=${2:-$plain_boot}
	disk=/var/tmp/disk.qcow2
	quorum=if=none,id=disk0,driver=quorum,read-pattern=fifo,vote-threshold=1
	server=server=on,wait=off,nodelay=on filter="-object filter-redirector,netdev=hn0"
	capabilities='"capabilities":[{"capability":"return-path","state":true},
		{"capability":"x-colo","state":true}]'
	for node in $NODES; do
		on "$node" 'for name in disk active hidden; do
			qemu-img create -q -f qcow2 /var/tmp/$name.qcow2 32M; done' || return 1
	done
	on node2 'mv /var/tmp/active.qcow2 /var/tmp/hidden.qcow2 /dev/shm'
	plain_qemu node1 \
		-chardev socket,id=mirror0,host=10.78.0.1,port=9003,$server \
		-chardev socket,id=compare1,host=10.78.0.1,port=9004,$server \
		-chardev socket,id=compare0,host=127.0.0.1,port=9001,$server \
		-chardev socket,id=compare0-0,host=127.0.0.1,port=9001,nodelay=on \
		-chardev socket,id=compare_out,host=127.0.0.1,port=9005,$server \
		-chardev socket,id=compare_out0,host=127.0.0.1,port=9005,nodelay=on \
		-drive $quorum,children.0.file.filename=$disk,children.0.driver=qcow2 &&
		wait_until "the guest to boot" 120 "${1:-server_is_up}" &&
		qmp node1 "${3:-stop}" "" &&
		plain_qemu node2 -incoming defer \
			-chardev socket,id=red0,host=10.78.0.1,port=9003,nodelay=on \
			-chardev socket,id=red1,host=10.78.0.1,port=9004,nodelay=on \
			"$filter,id=f1,queue=tx,indev=red0" "$filter,id=f2,queue=rx,outdev=red1" \
			-object filter-rewriter,id=rew0,netdev=hn0,queue=all \
			-drive if=none,id=parent0,file.filename=$disk,driver=qcow2 \
			"-drive if=none,id=childs0,driver=replication,mode=secondary,top-id=disk0,$(
			)file.driver=qcow2,file.file.filename=/dev/shm/active.qcow2,$(
			)file.backing.driver=qcow2,$(
			)file.backing.file.filename=/dev/shm/hidden.qcow2,$(
			)file.backing.backing=parent0" -drive $quorum,children.0=childs0 &&
		qmp node2 migrate-set-capabilities "$capabilities" &&
		qmp node2 nbd-server-start \
			'"addr":{"type":"inet","data":{"host":"10.78.0.2","port":"9999"}}' &&
		qmp node2 nbd-server-add '"device":"parent0","writable":true' &&
		qmp node2 migrate-incoming '"uri":"tcp:10.78.0.2:9998"' &&
		qmp node1 blockdev-add '"driver":"nbd","node-name":"nbd0","export":"parent0",
			"server":{"type":"inet","host":"10.78.0.2","port":"9999"}' &&
		qmp node1 x-blockdev-change '"parent":"disk0","node":"nbd0"' &&
		plain_filters &&
		qmp node1 migrate-set-capabilities "$capabilities" &&
		qmp node1 migrate '"uri":"tcp:10.78.0.2:9998"' &&
		wait_until "COLO" 60 plain_is_primary
}

plain_destroy() {
	on_each "$NODES" 'pid=$(cat /tmp/qemu.pid); kill -KILL $pid
		while [ -e /proc/$pid/fd/0 ]; do sleep 0.1; done; ip link del colo0'
}
