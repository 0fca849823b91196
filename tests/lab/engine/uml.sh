# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Nodes as User-Mode Linux processes. README.md describes the interface of an engine.

# shellcheck disable=SC2034 # used by lib/lab.sh
ENGINE_RELEASE=

engine_prepare() {
	uml_kernel=$("$FERRY_LAB/kernel") || return 1
	cat <<-END
	KERNEL='${uml_kernel% *}'
	MODULES='${uml_kernel#* }'
	ROOT='$1'
	CPUS='$(uml_cpus | paste -sd' ')'
	SLOWNESS=1
	END
}

# uml_cpus: print the CPUs that this process may use, one per line
uml_cpus() {
	awk '/^Cpus_allowed_list/ { print $2 }' /proc/self/status | tr ',' '\n' |
		awk -F- '{ for (i = $1; i <= (NF > 1 ? $2 : $1); i++) print i }'
}

# uml_cpu_of NODE: spread the nodes over the CPUs. Pinning is the largest speedup for UML.
uml_cpu_of() {
	# shellcheck disable=SC2086 # word splitting intended
	set -- "${1#node}" $CPUS
	shift $(($1 % ($# - 1) + 1))
	echo "$1"
}

engine_root_disk() {
	truncate -s 4G "$1" && mkfs.ext4 -q -F -m 0 -E lazy_itable_init=1,nodiscard "$1"
}

engine_exec() {
	node=$1 home=$FERRY_LAB_DIR/nodes/$1 number=${1#node} i=0
	shift
	for disk; do
		shift
		set -- "$@" "ubd$i=$disk"
		i=$((i + 1))
	done
	# UML cannot reopen its taps after a reboot, so it exits and the test powers it on.
	[ "$(cat "$FERRY_LAB_DIR/etc/kind")" != stock ] || set -- "$@" security=apparmor noreboot
	mac=02:fe:00:00:0$number
	mkdir -p "$FERRY_LAB_DIR/uml"
	exec setsid taskset -c "$(uml_cpu_of "$node")" ip netns exec "$NETNS" "$KERNEL" \
		mem="${MEMORY_MIB}M" seccomp=auto rootfstype=hostfs rootflags=/ ro \
		init="$FERRY_LAB/node/init" \
		node="$node" lab="$FERRY_LAB_DIR" labcode="$FERRY_LAB" modules="$MODULES" \
		lower="$ROOT" umid="$node" uml_dir="$FERRY_LAB_DIR/uml/" "$@" \
		"vec0:transport=tap,ifname=m$number,depth=128,gro=1,mac=$mac:79" \
		"vec1:transport=tap,ifname=c$number,depth=128,gro=1,mac=$mac:77" \
		"vec2:transport=tap,ifname=d$number,depth=128,gro=1,mac=$mac:78" \
		con=null con0=null,fd:1 ssl=null ssl0=null,fd:7 7>>"$home/drbd-events.log"
}

# hostfs takes a bare path as its option only from mount(2), which newer util-linux does not use.
engine_mount_command() { echo "env LIBMOUNT_FORCE_MOUNT2=always mount -t hostfs -o $1 none $2"; }
