# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Verbs for a guest without a gate: one disk that every node reaches, an NBD export in the lab's network. Several QEMUs can
# have it open at once, as with a SAN: no lock of the storage helps.

# shared_up NAME: the witness on a disk of its own, followed as witness_watch does; its domain XML on both nodes
shared_up() {
	guest_build || return 1
	shared_down
	shared_img=$FERRY_LAB_DIR/$1.shared
	truncate -s 8M "$shared_img" && dd if="$FERRY_LAB_DIR/bin/witness.bin" of="$shared_img" conv=notrunc 2>/dev/null || return 1
	setsid ip netns exec "$NETNS" qemu-nbd --persistent --shared=0 --bind=10.77.0.254 --port=10809 --format=raw \
		--export-name="$1" "$shared_img" </dev/null >"$FERRY_LAB_DIR/nbd.log" 2>&1 &
	echo $! >"$FERRY_LAB_DIR/nbd.pid"
	witness_follow "$1" "shared=$shared_img"
	for node in $DATA_NODES; do
		shared_xml "$1" | on -i "$node" "mkdir -p /etc/ferry && cat >/etc/ferry/$1.xml && sync" || return 1
	done
}

shared_xml() {
	guest_xml "$1" none "${2:-}" | sed -e "s/<disk type='block'/<disk type='network'/; s/ io='native'//" \
		-e "s,<source dev=.*,<source protocol='nbd' name='$1'><host name='10.77.0.254' port='10809'/></source>,"
}

# shared_mount NODE: /srv/shared there, a folder that all nodes have at once, as one of a file server; to be asked for again after a boot
shared_mount() {
	mkdir -p "$FERRY_LAB_DIR/shared"
	on "$1" "mkdir -p /srv/shared && { mountpoint -q /srv/shared || mount -t hostfs -o $FERRY_LAB_DIR/shared none /srv/shared; }"
}

# shared_file NAME: its disk is there as a file too, and its domain XML says so from now on
shared_file() {
	[ -e "$FERRY_LAB_DIR/shared/$1.img" ] || ln "$FERRY_LAB_DIR/$1.shared" "$FERRY_LAB_DIR/shared/$1.img" || return 1
	for node in $DATA_NODES; do
		# the host's file system knows no O_DIRECT here
		guest_xml "$1" none | sed -e "s/<disk type='block'/<disk type='file'/; s/ io='native'//; s/cache='none'/cache='writethrough'/" \
			-e "s,<source dev=.*,<source file='/srv/shared/$1.img'/>," | on -i "$node" "cat >/etc/ferry/$1.xml && sync" || return 1
	done
}

# runs NODE...: QEMU of vm3 is on these nodes and no other
shared_runs_on() { [ "$(for n in $DATA_NODES; do on "$n" 'pgrep -f "guest=vm[3]," >/dev/null' && echo "$n"; done | paste -sd' ')" = "$*" ]; }

# shared_down: the disk's server; lab_down calls it
shared_down() {
	shared_pid=$(cat "$FERRY_LAB_DIR/nbd.pid" 2>/dev/null) || return 0
	kill "$shared_pid" 2>/dev/null
	# its port is free when it has gone, and a child of this shell has gone when it was waited for
	wait "$shared_pid" 2>/dev/null
	while kill -0 "$shared_pid" 2>/dev/null; do sleep 0.1; done
	rm -f "$FERRY_LAB_DIR/nbd.pid"
}

# shared_config NAME: the shipped example for this guest, on stdout
shared_config() {
	sed -e "s/vm1/$1/g; s/migration_transport=tcp/migration_transport=tcp stop_mode=destroy/" \
		"$FERRY_LAB/../../doc/examples/shared-storage.crm"
}
