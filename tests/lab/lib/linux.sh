# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The Linux guest: Debian's kernel and one process that verifies memory and disk
# (guest/linux-init.c). It also writes the witness's sector, so the witness_* functions work for it.

# linux_build: put the kernel and an initramfs into the state directory, once per lab
linux_build() {
	LINUX_VERSION=$(for image in /boot/vmlinuz-*; do
		version=${image#/boot/vmlinuz-}
		[ -d "/lib/modules/$version" ] && echo "$version"
	done | sort -V | tail -n 1)
	[ -n "$LINUX_VERSION" ] ||
		{ echo "linux_build: no kernel in /boot; install linux-image-amd64" >&2; return 1; }
	linux_initrd=$FERRY_LAB_DIR/bin/linux.cpio.gz
	[ -e "$linux_initrd" ] && return
	linux_root=$FERRY_LAB_DIR/bin/linux.root
	mkdir -p "$linux_root/modules" "$linux_root/dev" &&
		cp "/boot/vmlinuz-$LINUX_VERSION" "$FERRY_LAB_DIR/bin/linux" &&
		gcc -std=gnu11 -O1 -Wall -Wextra -static -o "$linux_root/init" \
			"$FERRY_LAB/guest/linux-init.c" || return 1
	linux_number=0
	modprobe -S "$LINUX_VERSION" -a --show-depends \
		virtio_pci virtio_blk virtio_net button evdev |
		awk '$1 == "insmod" && !seen[$2]++ { print $2 }' |
		while read -r module; do
			cp "$module" "$linux_root/modules/$(printf '%02d' $linux_number).ko" ||
				return 1
			linux_number=$((linux_number + 1))
		done
	(cd "$linux_root" && find . | cpio -o -H newc --quiet | gzip -1) >"$linux_initrd.new" &&
		mv "$linux_initrd.new" "$linux_initrd"
}

# linux_agent_build: a second initramfs that adds guest/linux-agent.sh and the host's qemu-ga
linux_agent_build() {
	linux_build || return 1
	agent_initrd=$FERRY_LAB_DIR/bin/linux-agent.cpio.gz
	[ -e "$agent_initrd" ] && return
	agent_root=$FERRY_LAB_DIR/bin/linux-agent.root
	agent_bin=$(command -v qemu-ga) ||
		{ echo "linux_agent_build: no qemu-ga; install qemu-guest-agent" >&2; return 1; }
	mkdir -p "$agent_root/agent" "$agent_root/bin" &&
		cp "$FERRY_LAB/guest/linux-agent.sh" "$agent_root/agent/start" &&
		cp "$agent_bin" "$(command -v busybox)" "$agent_root/bin/" || return 1
	ldd "$agent_bin" | grep -oE '/[^ ]+' | while read -r library; do
		mkdir -p "$agent_root$(dirname "$library")" &&
			cp -L "$library" "$agent_root$library" || return 1
	done
	linux_number=50
	modprobe -S "$LINUX_VERSION" -a --show-depends virtio_console brd ext4 |
		awk '$1 == "insmod" && !seen[$2]++ { print $2 }' |
		while read -r module; do
			cp "$module" "$agent_root/agent/$linux_number.ko" || return 1
			linux_number=$((linux_number + 1))
		done
	# The kernel unpacks concatenated archives in order.
	(cd "$agent_root" && find . | cpio -o -H newc --quiet | gzip -1) |
		cat "$linux_initrd" - >"$agent_initrd.new" &&
		mv "$agent_initrd.new" "$agent_initrd"
}

LINUX_CHANNEL='<channel type="unix"><target type="virtio" name="org.qemu.guest_agent.0"/></channel>'

# linux_agent_xml NAME RESOURCE: print the domain XML with that initramfs and the agent's channel
linux_agent_xml() {
	linux_xml "$@" |
		sed "s|linux\.cpio\.gz|linux-agent.cpio.gz|; s|</devices>|$LINUX_CHANNEL</devices>|"
}

# linux_run NODE VM COMMAND: send it to the console shell of linux-agent.sh until acknowledged
linux_run() {
	# The console echoes the command, so the backslash keeps that from being the answer.
	# shellcheck disable=SC2016 # expanded on the node
	on -i "$1" 'read -r vm; read -r command; id=$(date +%s%N)
		exec 3>"$(virsh ttyconsole "$vm")"; i=0
		while [ $((i += 1)) -le 300 ]; do
			[ $((i % 50)) != 1 ] || echo "$command; echo ack\\-$id" >&3
			sleep 0.1
			! grep -aq "ack-$id" "/var/log/$vm.console" || exit 0
		done
		exit 1' <<-END
	$2
	$3
	END
}

# linux_clock_lag NODE VM: print how many seconds the guest's last timestamp lags the node's clock
linux_clock_lag() {
	on "$1" "t=\$(grep -a '^clock' /var/log/$2.console | tail -n 1 | tr -dc 0-9)
		echo \$((\$(date +%s) - t))"
}

# qemu_loses_writes: true if the nodes have QEMU 7.2, whose TCG can lose a write to the memory of a
# guest that runs while it is migrated. See Limitations in README.md.
qemu_loses_writes() { on node1 'qemu-system-x86_64 --version' | grep -q ' version 7\.2\.'; }

# migration_suspend NODE VM, migration_resume NODE VM: suspend the guest for its migration, but only
# with that version. With any other, the guest migrates while it runs.
migration_suspend() { ! qemu_loses_writes || on "$1" "virsh -q suspend $2" >/dev/null; }
migration_resume() { ! qemu_loses_writes || on "$1" "virsh -q resume $2" >/dev/null; }

# linux_xml NAME RESOURCE [MIB]: print the domain XML
linux_xml() {
	sed "s/@NAME@/$1/g; s/@UUID@/$(guest_uuid "$1")/; s/@RES@/$2/; s/@MEMORY@/${3:-128}/
		s|@KERNEL@|$FERRY_LAB_DIR/bin/linux|
		s|@INITRD@|$FERRY_LAB_DIR/bin/linux.cpio.gz|" "$FERRY_LAB/guest/linux.xml.in"
}

# linux_up VM RESOURCE [XML_FUNCTION]: like ferry_up, for the Linux guest
linux_up() {
	linux_build && guest_prepare "$1" "$2" || return 1
	for node in $DATA_NODES; do
		"${3:-linux_xml}" "$1" "$2" | on -i "$node" "cat >/etc/ferry/$1.xml" || return 1
	done
	witness_watch "$2"
	ferry_config "$1" "$2" >"$FERRY_LAB_DIR/$1.crm"
	crm_load "$FERRY_LAB_DIR/$1.crm" || return 1
	wait_until "the guest $1 to run" 180 test -s "$FERRY_LAB_DIR/witness.$2"
}
