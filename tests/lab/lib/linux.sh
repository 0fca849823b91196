# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Verbs for the Linux guest (guest/linux-init.c): Debian's kernel and one process that checks memory and disk against each
# other. It writes the witness's sector too, so the witness verbs of guest.sh (witness_now, witness_since ...) follow it.

# linux_build: its kernel, and its initramfs: the program, and the modules its disk needs; once for each lab, whose folder the nodes see
linux_build() {
	LINUX_VERSION=$(for image in /boot/vmlinuz-*; do
		version=${image#/boot/vmlinuz-}
		[ -d "/lib/modules/$version" ] && echo "$version"
	done | sort -V | tail -n 1)
	[ -n "$LINUX_VERSION" ] || { echo "linux_build: no kernel in /boot (Debian: linux-image-amd64)" >&2; return 1; }
	linux_initrd=$FERRY_LAB_DIR/bin/linux.cpio.gz
	[ -e "$linux_initrd" ] && return
	linux_root=$FERRY_LAB_DIR/bin/linux.root
	mkdir -p "$linux_root/modules" "$linux_root/dev" && cp "/boot/vmlinuz-$LINUX_VERSION" "$FERRY_LAB_DIR/bin/linux" &&
		gcc -std=gnu11 -O1 -Wall -Wextra -static -o "$linux_root/init" "$FERRY_LAB/guest/linux-init.c" || return 1
	linux_number=0
	modprobe -S "$LINUX_VERSION" -a --show-depends virtio_pci virtio_blk | awk '$1 == "insmod" && !seen[$2]++ { print $2 }' |
		while read -r module; do
			cp "$module" "$linux_root/modules/$(printf '%02d' $linux_number).ko" || return 1
			linux_number=$((linux_number + 1))
		done
	(cd "$linux_root" && find . | cpio -o -H newc --quiet | gzip -1) >"$linux_initrd.new" &&
		mv "$linux_initrd.new" "$linux_initrd"
}

# linux_agent_build: the same with company: guest/linux-agent.sh, the machine's own qemu-guest-agent with its libraries, and their modules
linux_agent_build() {
	linux_build || return 1
	agent_initrd=$FERRY_LAB_DIR/bin/linux-agent.cpio.gz
	[ -e "$agent_initrd" ] && return
	agent_root=$FERRY_LAB_DIR/bin/linux-agent.root
	agent_bin=$(command -v qemu-ga) || { echo "linux_agent_build: no qemu-ga (Debian: qemu-guest-agent)" >&2; return 1; }
	mkdir -p "$agent_root/agent" "$agent_root/bin" && cp "$FERRY_LAB/guest/linux-agent.sh" "$agent_root/agent/start" &&
		cp "$agent_bin" "$(command -v busybox)" "$agent_root/bin/" || return 1
	ldd "$agent_bin" | grep -oE '/[^ ]+' | while read -r library; do
		mkdir -p "$agent_root$(dirname "$library")" && cp -L "$library" "$agent_root$library" || return 1
	done
	linux_number=50
	modprobe -S "$LINUX_VERSION" -a --show-depends virtio_console brd ext4 | awk '$1 == "insmod" && !seen[$2]++ { print $2 }' |
		while read -r module; do
			cp "$module" "$agent_root/agent/$linux_number.ko" || return 1
			linux_number=$((linux_number + 1))
		done
	# the kernel unpacks one archive after the other
	(cd "$agent_root" && find . | cpio -o -H newc --quiet | gzip -1) | cat "$linux_initrd" - >"$agent_initrd.new" &&
		mv "$agent_initrd.new" "$agent_initrd"
}

# linux_agent_xml NAME RESOURCE: with company, and the channel that its agent speaks through
LINUX_CHANNEL='<channel type="unix"><target type="virtio" name="org.qemu.guest_agent.0"/></channel>'
linux_agent_xml() { linux_xml "$@" | sed "s|linux\.cpio\.gz|linux-agent.cpio.gz|; s|</devices>|$LINUX_CHANNEL</devices>|"; }

# linux_run NODE VM COMMAND: to the shell on the console of a guest with company, until it was heard
linux_run() {
	# shellcheck disable=SC2016 # the node expands it
	on -i "$1" 'read -r vm; read -r command; heard="heard $(date +%s%N)"
		exec 3>"$(virsh ttyconsole "$vm")"; i=0
		while [ $((i += 1)) -le 300 ]; do
			[ $((i % 50)) != 1 ] || echo "$command; echo $heard" >&3
			sleep 0.1
			! grep -aq "^$heard" "/var/log/$vm.console" || exit 0
		done
		exit 1' <<-WORDS
	$2
	$3
	WORDS
}

# linux_clock_lag NODE VM: how many seconds its clock, as it last wrote it to its file system, is behind the node's
linux_clock_lag() { on "$1" "t=\$(grep -a '^clock' /var/log/$2.console | tail -n 1 | tr -dc 0-9); echo \$((\$(date +%s) - t))"; }

# linux_xml NAME RESOURCE [MIB]
linux_xml() {
	sed "s/@NAME@/$1/g; s/@UUID@/$(guest_uuid "$1")/; s/@RES@/$2/; s/@MEMORY@/${3:-128}/
		s|@KERNEL@|$FERRY_LAB_DIR/bin/linux|; s|@INITRD@|$FERRY_LAB_DIR/bin/linux.cpio.gz|" "$FERRY_LAB/guest/linux.xml.in"
}

# linux_up VM RESOURCE [XML]: guest prepared, configuration loaded, guest runs (as ferry_up does for the witness); XML is the verb that writes its
# domain, linux_xml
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
