# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Nodes as QEMU guests with a distribution's kernel. README.md describes the interface of an engine.
# shellcheck disable=SC2153 # engine_prepare prints the assignments

# shellcheck disable=SC2034 # used by lib/lab.sh
ENGINE_RELEASE=trixie

# With norandmaps, libraries have the same addresses in every run of a program, so TCG reuses its
# translations. The other parameters turn off work that no test needs.
QEMU_CMDLINE='console=ttyS1 quiet panic=-1 norandmaps nokaslr mitigations=off init_on_alloc=0
	no_timer_check tsc=reliable nowatchdog rcupdate.rcu_cpu_stall_suppress=1 cryptomgr.notests
	random.trust_cpu=on net.ifnames=0 acpi=noirq initcall_blacklist=jent_mod_init'

engine_prepare() (
	cache=${FERRY_CACHE:-/var/cache/ferry-lab}/qemu
	mkdir -p "$cache" && exec 9>"$cache/lock" && flock 9 || exit 1
	kernel=${FERRY_LAB_QEMU_KERNEL:-$(printf '%s\n' "$1"/boot/vmlinuz-* | sort -V | tail -n 1)}
	modules=${FERRY_LAB_QEMU_MODULES:-$1/lib/modules/${kernel##*/vmlinuz-}}
	for file in "$kernel" "$modules/modules.dep"; do
		[ -f "$file" ] || { echo "qemu: $file is missing" >&2; exit 1; }
	done
	kernel=$(realpath "$kernel") modules=$(realpath "$modules")

	image=$cache/root-$(qemu_hash "$1/var/lib/dpkg/status").img
	boot=$cache/boot-$(qemu_hash "$kernel" "$modules/modules.dep" "$FERRY_LAB/node/initramfs" \
		"$FERRY_LAB/engine/$FERRY_LAB_ENGINE.sh")
	qemu_cached "$image" qemu_make_image "$1" &&
		qemu_cached "$boot" qemu_make_boot "$kernel" "$modules" "$1" || exit 1
	# Trying KVM costs seconds where it hangs; the answer holds until the host reboots.
	accel=${FERRY_LAB_QEMU_ACCEL:-}
	if [ -z "$accel" ]; then
		trial=$cache/accel-$(qemu_hash /proc/sys/kernel/random/boot_id)
		qemu_cached "$trial" qemu_try_kvm "$boot" && accel=$(cat "$trial") || exit 1
	fi
	# A running lab may still need an older entry.
	find "$cache" -mindepth 1 -maxdepth 1 -name '*-*' -mtime +1 -exec rm -rf {} +
	cat <<-END
	BOOT='$boot'
	MODULES='$modules'
	IMAGE='$image'
	ACCEL='$accel'
	SLOWNESS=$(if [ "$accel" = kvm ]; then echo 1; else echo 4; fi)
	END
)

qemu_hash() { cat "$@" | md5sum | cut -c1-16; }

# qemu_cached PATH FUNCTION ARGUMENT...: unless PATH exists, FUNCTION OUTPUT ARGUMENT... makes it
qemu_cached() {
	[ ! -e "$1" ] || { touch "$1"; return; }
	entry=$1 maker=$2
	shift 2
	rm -rf "$entry.new"
	"$maker" "$entry.new" "$@" >&2 && mv "$entry.new" "$entry"
}

# qemu_make_image OUTPUT ROOT: the backing file of all root disks. 9p would be far slower.
qemu_make_image() {
	echo "qemu: making a disk image of $2"
	truncate -s 16G "$1" || return 1
	mkfs.ext4 -q -F -m 0 -N 262144 -O ^metadata_csum -J size=64 -E nodiscard -d "$2" "$1"
}

# qemu_make_boot OUTPUT KERNEL MODULES ROOT: a directory with the files "kernel" and "initramfs"
qemu_make_boot() (
	mkdir -p "$1/tree/bin" "$1/tree/modules" "$1/lib/modules"
	cd "$1" || exit 1
	qemu_copy_kernel "$2" "$4" || exit 1
	cp "$(command -v busybox)" tree/bin/ && cp "$FERRY_LAB/node/initramfs" tree/init || exit 1
	ln -s "$3" lib/modules/lab
	modprobe -C /dev/null -d "$1" -S lab --show-depends -a virtio_pci virtio_blk virtio_net \
		crc32c_generic ext4 9pnet_virtio 9p >depends || exit 1
	awk '$1 == "insmod" && !seen[$2]++ { print $2 }' depends | while read -r module; do
		count=$((${count:-10} + 1))
		case $module in
		*.xz) xz -dc "$module" ;;
		*.zst) zstd -qdc "$module" ;;
		*.gz) gzip -dc "$module" ;;
		*) cat "$module" ;;
		esac >"tree/modules/$count.ko" || exit 1
	done || exit 1
	(cd tree && find . | cpio --quiet -o -H newc) >initramfs && rm -r tree lib depends
)

# qemu_copy_kernel BZIMAGE ROOT: to ./kernel; as an ELF file, if QEMU can boot that (PVH).
# Decompression is slow under TCG.
qemu_copy_kernel() {
	{ qemu_unpack "$1" kernel && readelf -n kernel | grep -q 'Xen.*0x00000012'; } ||
		cp "$1" kernel
}

# qemu_unpack BZIMAGE OUTPUT: the offsets are from the kernel's Documentation/arch/x86/boot.rst
qemu_unpack() {
	payload=$((($(od -An -tu1 -j497 -N1 "$1") + 1) * 512 + $(od -An -tu4 -j584 -N4 "$1")))
	tail -c +$((payload + 1)) "$1" | head -c $(($(od -An -tu4 -j588 -N4 "$1") - 4)) |
		zstd -qdc >"$2" 2>/dev/null
}

# qemu_machine ACCEL: print QEMU's options. TCG emulates AVX, SSE4 and ERMS more slowly than the
# plain code that programs use without them. Under QEMU 7.2 a node has panicked with a pointer in
# its flags register right after a CMPXCHG16B, so the nodes do without that instruction.
qemu_machine() {
	case $1 in
	kvm) echo -accel kvm -cpu host ;;
	*) echo -accel tcg -cpu "${FERRY_LAB_QEMU_CPU:-qemu64},+rdrand,-svm,-cx16" ;;
	esac
	echo -machine pc,smm=off -nodefaults -no-user-config -display none -no-reboot
}

# qemu_try_kvm OUTPUT BOOT: write kvm or tcg. In some virtual machines /dev/kvm runs no guest.
qemu_try_kvm() {
	# shellcheck disable=SC2046 # word splitting intended
	if [ -w /dev/kvm ] && timeout -k 2 10 qemu-system-x86_64 $(qemu_machine kvm) -m 256 \
		-kernel "$2/kernel" -initrd "$2/initramfs" -serial stdio \
		-append 'console=ttyS0 quiet panic=-1 trial=1' </dev/null 2>&1 |
		grep -q FERRY-KERNEL-BOOTS; then
		echo kvm
	else
		echo tcg
	fi >"$1"
}

engine_root_disk() { qemu-img create -q -f qcow2 -F raw -b "$IMAGE" "$1"; }

# qemu_boot CMDLINE: set the values of QEMU's options -kernel, -initrd and -append
qemu_boot() { boot_kernel=$BOOT/kernel boot_initrd=$BOOT/initramfs boot_append=$1; }

engine_exec() {
	node=$1 home=$FERRY_LAB_DIR/nodes/$1 number=${1#node} format=qcow2
	shift
	# cache=unsafe still hands flushed data to the host, where it survives the node.
	for disk; do
		shift
		file=file.filename=$disk,file.locking=off
		set -- "$@" -drive "if=none,id=${disk##*/},cache=unsafe,driver=$format,$file" \
			-device "virtio-blk-pci,drive=${disk##*/}"
		format=raw
	done
	for net in m:79 c:77 d:78; do
		tap=${net%:*}$number mac=02:fe:00:00:0$number:${net#*:}
		set -- "$@" -netdev "tap,id=$tap,ifname=$tap,script=no,downscript=no" \
			-device "virtio-net-pci,netdev=$tap,mac=$mac,romfile="
	done
	for share in "lab,path=$FERRY_LAB_DIR" "labcode,path=$FERRY_LAB,readonly=on" \
		"modules,path=$MODULES,readonly=on"; do
		set -- "$@" -virtfs "local,security_model=none,multidevs=remap,mount_tag=$share"
	done
	cmdline="$QEMU_CMDLINE node=$node lab=$FERRY_LAB_DIR labcode=$FERRY_LAB"
	[ "$(cat "$FERRY_LAB_DIR/etc/kind")" = stock ] || cmdline="$cmdline lsm=capability audit=0"
	cmdline=$(echo "$cmdline ${FERRY_LAB_QEMU_APPEND:-}" | tr '\n\t' '  ')
	qemu_boot "$cmdline"
	# shellcheck disable=SC2046 # word splitting intended
	exec setsid ip netns exec "$NETNS" qemu-system-x86_64 $(qemu_machine "$ACCEL") \
		-m "$MEMORY_MIB" -kernel "$boot_kernel" -initrd "$boot_initrd" \
		-append "$boot_append" \
		-chardev "file,id=events,path=$home/drbd-events.log,append=on" \
		-serial chardev:events \
		-chardev "file,id=console,path=$home/console.log,append=on" \
		-serial chardev:console "$@"
}

engine_mount_command() { echo "mount --bind $1 $2"; }
