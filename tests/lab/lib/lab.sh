# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Setting up and tearing down a lab.

case ${FERRY_LAB_KIND:=three-node} in
three-node | three-hosts) NODES="node1 node2 node3" ;;
two-node | stock) NODES="node1 node2" ;;
single) NODES=node1 ;;
with-host) NODES="node1 node2 node4" ;;
two-clusters) NODES="node1 node2 node4 node5 node6" ;;
*) echo "lab: FERRY_LAB_KIND=$FERRY_LAB_KIND: see tests/lab/README.md for the kinds" >&2
	exit 2 ;;
esac
# shellcheck disable=SC2034 # used by the tests
case $FERRY_LAB_KIND in three-node) DATA_NODES="node1 node2" ;; *) DATA_NODES=$NODES ;; esac
CLUSTER_NODES=${NODES%% node4*} # of the first cluster
RESOURCES="r0 r1 r2"

[ -e "$FERRY_LAB/engine/${FERRY_LAB_ENGINE:=uml}.sh" ] ||
	{ echo "lab: FERRY_LAB_ENGINE=$FERRY_LAB_ENGINE: use uml, qemu or xen" >&2; exit 2; }
# shellcheck source=tests/lab/engine/uml.sh
. "$FERRY_LAB/engine/$FERRY_LAB_ENGINE.sh"
export FERRY_LAB_RELEASE="${FERRY_LAB_RELEASE:-$ENGINE_RELEASE}"

lab_fail() {
	progress_end
	echo "lab: $*" >&2
	return 1
}

# lab_requires: check the host's prerequisites
lab_requires() {
	for program in gcc ip socat taskset setsid flock pgrep mkfs.ext4 drbdadm corosync \
		pacemakerd crm libvirtd virsh qemu-system-x86_64 qemu-img dmsetup objcopy \
		busybox cpio; do
		command -v $program >/dev/null ||
			{ lab_fail "$program is missing; run tests/setup lab"; return 1; }
	done
	[ "$(id -u)" = 0 ] ||
		{ lab_fail "must run as root (namespace, taps, the nodes' file system)"; return 1; }
	[ -c /dev/net/tun ] || { lab_fail "/dev/net/tun is missing"; return 1; }
}

# lab_init_paths: create the state directory and derive the network namespace's name from it
lab_init_paths() {
	if [ -z "${FERRY_LAB_DIR:-}" ]; then
		FERRY_LAB_DIR=$(mktemp -d "${TMPDIR:-/tmp}/ferry-lab.XXXXXX") || return 1
	else
		mkdir -p "$FERRY_LAB_DIR" || return 1
	fi
	FERRY_LAB_DIR=$(cd "$FERRY_LAB_DIR" && pwd)
	# Hash the whole path: two labs with the same base name must not share a namespace.
	NETNS=ferry-lab-$(printf '%s' "$FERRY_LAB_DIR" | md5sum | cut -c1-16)
	FERRY_LAB_NETNS=/run/netns/$NETNS
	export FERRY_LAB_DIR FERRY_LAB_NETNS NETNS
}

# lab_compile NAME [GCC_ARGUMENT]...: build src/NAME.c into $FERRY_LAB_DIR/bin
lab_compile() {
	lab_tool=$1
	shift
	gcc -std=gnu11 -O1 -Wall -Wextra -o "$FERRY_LAB_DIR/bin/$lab_tool" \
		"$FERRY_LAB/src/$lab_tool.c" "$@"
}

lab_build() {
	mkdir -p "$FERRY_LAB_DIR/bin"
	lab_compile on && lab_compile agent
}

lab_disks() {
	for node in $NODES; do
		home=$FERRY_LAB_DIR/nodes/$node
		mkdir -p "$home"
		: >"$home/autostart"
		rm -f "$home"/*.img
		# shellcheck source=/dev/null
		(. "$FERRY_LAB_DIR/config" && engine_root_disk "$home/root.img") || return 1
		[ "$FERRY_LAB_KIND $node" = "three-node node3" ] && continue
		for res in $RESOURCES; do
			truncate -s "${FERRY_LAB_DISK_MIB:-64}M" "$home/$res.img"
		done
		truncate -s 96M "$home/r2v1.img"
		[ -z "${FERRY_LAB_MANY:-}" ] ||
			truncate -s "$((FERRY_LAB_MANY * MANY_MIB))M" "$home/many.img"
	done
}

# lab_config: write the configuration of the nodes and the power switch
lab_config() {
	mkdir -p "$FERRY_LAB_DIR/etc"
	cat >"$FERRY_LAB_DIR/config" <<-END
	ENGINE='$FERRY_LAB_ENGINE'
	NETNS='$NETNS'
	MEMORY_MIB='${FERRY_LAB_MEMORY_MIB:-2048}'
	$lab_engine
	END
	(umask 077 && dd if=/dev/urandom of="$FERRY_LAB_DIR/etc/authkey" bs=256 count=1 status=none)
	echo "$FERRY_LAB_KIND" >"$FERRY_LAB_DIR/etc/kind"
	[ "${FERRY_LAB_DRBD:-}" != 8 ] || : >"$FERRY_LAB_DIR/etc/drbd8"
	admin_on "${CLUSTER_NODES##* }"
	[ "${FERRY_LAB_LIBVIRT:-}" != no ] || : >"$FERRY_LAB_DIR/etc/no-libvirt"
	[ -z "${FERRY_LAB_BRIDGE:-}" ] || : >"$FERRY_LAB_DIR/etc/bridge"
	case $DATA_NODES in *node4*) : >"$FERRY_LAB_DIR/etc/stock-host" ;; esac
	[ "$FERRY_LAB_KIND" != single ] || return 0
	[ ! -e "$(lab_capabilities)" ] ||
		cp "$(lab_capabilities)" "$FERRY_LAB_DIR/etc/capabilities.tar"
	many_config
	minor=0
	for res in $RESOURCES; do
		# The first resource's disk is ubd1, which the node calls /dev/ubdb.
		disk=ubd$(echo bcdefgh | cut -c$((minor + 1)))
		sed "s/@NAME@/$res/; s/@MINOR@/$minor/; s/@DISK@/$disk/
			s/@PORT@/$((7788 + minor))/" \
			"$FERRY_LAB/node/drbd.res.in" >"$FERRY_LAB_DIR/etc/$res.res"
		minor=$((minor + 1))
	done
	# r2 has a second volume, minor 12, on the next disk.
	awk '{ print }
	/^\t}/ && volume {
		print "\tvolume 1 {\n\t\tdevice /dev/drbd12;\n\t\tdisk /dev/ubde;"
		print "\t\tmeta-disk internal;\n\t}"
		volume = 0
	}
	/volume 0 {/ { volume = 1 }' "$FERRY_LAB_DIR/etc/r2.res" >"$FERRY_LAB_DIR/etc/r2.new" &&
		mv "$FERRY_LAB_DIR/etc/r2.new" "$FERRY_LAB_DIR/etc/r2.res"
}

power_switch_up() {
	setsid ip netns exec "$NETNS" socat TCP-LISTEN:7100,bind=10.79.0.254,reuseaddr,fork \
		"EXEC:$FERRY_LAB/power serve" </dev/null >>"$FERRY_LAB_DIR/power-switch.log" 2>&1 &
	echo $! >"$FERRY_LAB_DIR/power-switch.pid"
}

power_switch_down() {
	pid=$(cat "$FERRY_LAB_DIR/power-switch.pid" 2>/dev/null) || return 0
	kill -s TERM -- "-$pid" 2>/dev/null
	rm -f "$FERRY_LAB_DIR/power-switch.pid"
}

# lab_prepare: fill the caches that all labs share, and set $lab_engine to the engine's settings
lab_prepare() {
	lab_root=/
	if [ -n "$FERRY_LAB_RELEASE" ]; then
		progress "preparing a root file system for Debian $FERRY_LAB_RELEASE"
		lab_root=$("$FERRY_LAB/release" "$FERRY_LAB_RELEASE") ||
			{ lab_fail "no root file system for Debian $FERRY_LAB_RELEASE"; return 1; }
	fi
	progress "looking for a kernel for the nodes"
	lab_engine=$(engine_prepare "$lab_root") || lab_fail "no kernel"
}

# lab_has_drbd9: true if the modules that the lab was given include DRBD 9
lab_has_drbd9() {
	case $FERRY_LAB_ENGINE in
	uml) lab_modules=${FERRY_LAB_MODULES:-} ;;
	*) lab_modules=${FERRY_LAB_QEMU_MODULES:-} ;;
	esac
	[ -n "$lab_modules" ] && grep -qs '^updates/.*drbd\.ko' "${lab_modules%/kernel}/modules.dep"
}

# lab_slowness: print the factor by which the running lab's engine stretches every timeout
lab_slowness() { sed -n 's/^SLOWNESS=//p' "$FERRY_LAB_DIR/config"; }

# lab_platform: print what the nodes run, for the record of a test's result
lab_platform() {
	# shellcheck disable=SC2016 # expanded on the node
	on node1 '. /etc/os-release
		drbd=$(sed -n "s/^version: \([0-9]*\.[0-9]*\).*/\1/p" /proc/drbd)
		qemu=$(qemu-img --version | sed -n "1s/.* version \([0-9]*\.[0-9]*\).*/\1/p")
		echo "Debian ${VERSION_ID:-$VERSION_CODENAME}, QEMU $qemu, DRBD $drbd"' |
		sed "s/\$/, $FERRY_LAB_ENGINE/"
}

# lab_up: boot a cluster whose only resource is its fence device. On failure the lab is torn down,
# unless FERRY_LAB_DEBUG is set.
lab_up() {
	lab_requires && lab_prepare || return 1
	lab_init_paths || { lab_fail "cannot create the state directory"; return 1; }
	progress "preparing disks and networks"
	if lab_build && lab_config && lab_disks && net_up && lab_stage && lab_power_on &&
		lab_wait_started; then
		# Pacemaker fences a node that boots much later than the others: no test's doing.
		sed -i '/fencing asks/d' "$FERRY_LAB_DIR/power.log"
		progress_end
		return 0
	fi
	for node in $NODES; do
		echo "# console of $node: $(tail -n 3 "$FERRY_LAB_DIR/nodes/$node/console.log" \
			2>/dev/null | tr -d '\r' | tr '\n' '|')" >&2
	done
	[ -n "${FERRY_LAB_DEBUG:-}" ] || lab_down
	lab_fail "the lab did not come up"
}

lab_stage() {
	[ -n "${FERRY_STAGE:-}" ] || return 0
	rm -rf "$FERRY_LAB_DIR/stage"
	cp -a "$FERRY_STAGE" "$FERRY_LAB_DIR/stage"
}

lab_power_on() {
	power_switch_up
	for node in $NODES; do
		"$FERRY_LAB/power" on "$node" >/dev/null || return 1
	done
	for node in $NODES; do
		wait_until "$node to boot" 120 on "$node" true || return 1
		! grep -a "NODE $node FAILED" "$FERRY_LAB_DIR/nodes/$node/console.log" >&2 ||
			return 1
	done
}

# A node is online before its libvirtd is ready. The first boot restarts libvirtd (node/cluster),
# which would break an early migration.
lab_wait_started() {
	[ "$FERRY_LAB_KIND" != single ] || return 0
	wait_cluster_online || return 1
	for node in $NODES; do
		wait_until "the services on $node" 120 \
			on "$node" '! pgrep -f "[n]ode/cluster start"' || return 1
	done
	# Probing QEMU takes much of a first boot, so cache the result. libvirt validates it.
	[ "$FERRY_LAB_KIND" = stock ] || [ "${FERRY_LAB_LIBVIRT:-}" = no ] ||
		[ "$FERRY_LAB_ENGINE" = xen ] || {
		mkdir -p "$(dirname "$(lab_capabilities)")" &&
			on node1 'tar -C /var/cache -c libvirt/qemu/capabilities' \
				>"$(lab_capabilities).$$" &&
			mv "$(lab_capabilities).$$" "$(lab_capabilities)"
	}
}

lab_capabilities() {
	lab_flavor=$FERRY_LAB_ENGINE-${FERRY_LAB_RELEASE:-host}
	echo "${FERRY_CACHE:-/var/cache/ferry-lab}/qemu-capabilities-$lab_flavor.tar"
}

# lab_down: remove everything except collected logs
lab_down() {
	[ -n "${FERRY_LAB_DIR:-}" ] && [ -e "$FERRY_LAB_DIR/config" ] || return 0
	progress "taking the lab down"
	witness_unwatch
	shared_down
	client_stop
	capture_end
	power_switch_down
	for node in $NODES; do
		"$FERRY_LAB/power" off "$node" >/dev/null ||
			lab_fail "$node could not be killed" || lab_leftovers=1
	done
	# A command that a test ran in the background does not notice that its node has lost power.
	pkill -f "^$FERRY_LAB_DIR/bin/on "
	net_down || lab_leftovers=1
	# The state directory is needed to identify leftovers.
	[ -n "${lab_leftovers:-}" ] || rm -rf "$FERRY_LAB_DIR"
	unset FERRY_LAB_DIR FERRY_LAB_NETNS
	progress_end
}

# at_exit COMMAND: run it to its end when the script exits or is interrupted. Signals come in pairs:
# one to the process group, and one that the parent passes on. An exit for the second would abandon
# COMMAND, even before its first word, so the first signal's handler already ignores the others.
at_exit() {
	# shellcheck disable=SC2064 # COMMAND is meant to be inserted now
	trap "trap '' HUP INT TERM; $1" EXIT
	trap 'trap "" HUP INT TERM; exit 129' HUP
	trap 'trap "" HUP INT TERM; exit 130' INT
	trap 'trap "" HUP INT TERM; exit 143' TERM
	# The reader of the output may leave, as head does, and COMMAND may still write to it.
	trap 'trap "" HUP INT TERM; trap : PIPE; exit 141' PIPE
}

# lab_trap: call lab_down when the script exits or is interrupted
lab_trap() { at_exit lab_down; }

# queue_pop FILE ITEM...: print and remove the next item of a queue that several labs share; fail if
# it is empty. The first caller creates it from the ITEMs.
queue_pop() {
	(
		flock 8
		queue=$1
		shift
		[ -e "$queue" ] || printf '%s\n' "$@" >"$queue"
		[ -s "$queue" ] && head -n 1 "$queue" && sed -i 1d "$queue"
	) 8>"$1.lock"
}
