# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Guests on shared storage: an NBD export on the cluster network. As on a SAN, no lock keeps several
# QEMUs from opening it at once.

# shared_up NAME: export and watch a disk with the witness, and install the domain XML
shared_up() {
	guest_build || return 1
	shared_down
	shared_img=$FERRY_LAB_DIR/$1.shared
	truncate -s 8M "$shared_img" &&
		dd if="$FERRY_LAB_DIR/bin/witness.bin" of="$shared_img" conv=notrunc 2>/dev/null ||
		return 1
	setsid ip netns exec "$NETNS" qemu-nbd --persistent --shared=0 --bind=10.77.0.254 \
		--port=10809 --format=raw --export-name="$1" "$shared_img" \
		</dev/null >"$FERRY_LAB_DIR/nbd.log" 2>&1 &
	echo $! >"$FERRY_LAB_DIR/nbd.pid"
	witness_follow "$1" "shared=$shared_img"
	for node in $DATA_NODES; do
		shared_xml "$1" |
			on -i "$node" "mkdir -p /etc/ferry && cat >/etc/ferry/$1.xml && sync" ||
			return 1
	done
}

# shared_xml NAME [MIB]: print the domain XML
shared_xml() {
	shared_host="<host name='10.77.0.254' port='10809'/>"
	guest_xml "$1" none "${2:-}" | sed \
		-e "s/<disk type='block'/<disk type='network'/; s/ io='native'//" \
		-e "s,<source dev=.*,<source protocol='nbd' name='$1'>$shared_host</source>,"
}

# shared_mount NODE: mount a directory common to all nodes on /srv/shared; repeat after a reboot
shared_mount() {
	mkdir -p "$FERRY_LAB_DIR/shared"
	on "$1" "mkdir -p /srv/shared && { mountpoint -q /srv/shared ||
		$(engine_mount_command "$FERRY_LAB_DIR/shared" /srv/shared); }"
}

# nfs_up SERVER CLIENTS: export a directory of that node, and mount it on /srv/nfs of the others.
# They cache directories for long, so that a test does not pass only because it is slow.
nfs_up() {
	on -t 120 "$1" 'set -e; mkdir -p /srv/export /var/lib/nfs/v4recovery
		touch /var/lib/nfs/etab; mount -t tmpfs export /srv/export
		modprobe nfsd; mount -t nfsd nfsd /proc/fs/nfsd
		exportfs -o rw,fsid=0,no_root_squash,no_subtree_check "*:/srv/export"
		rpc.mountd -N 3 </dev/null >/dev/null 2>&1
		rpc.nfsd -N 3 --grace-time 10' &&
		on_each "$2" "modprobe nfsv4 && mkdir /srv/nfs &&
			mount -t nfs4 -o acdirmin=600,acdirmax=600 $1:/ /srv/nfs"
}

# shared_file NAME: link the disk into /srv/shared and make the domain XML use that file
shared_file() {
	[ -e "$FERRY_LAB_DIR/shared/$1.img" ] ||
		ln "$FERRY_LAB_DIR/$1.shared" "$FERRY_LAB_DIR/shared/$1.img" || return 1
	for node in $DATA_NODES; do
		# hostfs does not support O_DIRECT.
		guest_xml "$1" none | sed -e "s/<disk type='block'/<disk type='file'/" \
			-e "s/ io='native'//; s/cache='none'/cache='writethrough'/" \
			-e "s,<source dev=.*,<source file='/srv/shared/$1.img'/>," |
			on -i "$node" "cat >/etc/ferry/$1.xml && sync" || return 1
	done
}

# shared_runs_on NODE...: true if exactly these nodes have a QEMU process for vm3
shared_runs_on() {
	prints_exactly "$*" nodes_printing "$DATA_NODES" . 'pgrep -f "guest=vm[3]," || [ $? = 1 ]'
}

# shared_down: stop the NBD server
shared_down() {
	shared_pid=$(cat "$FERRY_LAB_DIR/nbd.pid" 2>/dev/null) || return 0
	kill "$shared_pid" 2>/dev/null
	# Wait until the port is free. If the server is this shell's child, it must be reaped.
	wait "$shared_pid" 2>/dev/null
	while kill -0 "$shared_pid" 2>/dev/null; do sleep 0.1; done
	rm -f "$FERRY_LAB_DIR/nbd.pid"
}

# shared_config NAME: print the shared-storage example for this guest
shared_config() {
	sed -e "s/vm1/$1/g; s/ peers=.*\"/& migration_transport=tcp stop_mode=destroy/" \
		"$FERRY_LAB/../../doc/examples/shared-storage.crm"
}
