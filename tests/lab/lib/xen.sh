# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A paravirtualized guest on Xen: the nodes' kernel, with guest/linux-init.c.

# xen_lab NAME: like test_lab. Under TCG such a lab takes two cores, so it waits for any other.
xen_lab() {
	mkdir -p "${FERRY_CACHE:-/var/cache/ferry-lab}"
	exec 7>"${FERRY_CACHE:-/var/cache/ferry-lab}/xen.lock"
	flock 7
	test_lab "$1"
}

# xen_install: put its kernel and initramfs on the nodes
xen_install() (
	# shellcheck source=/dev/null
	. "$FERRY_LAB_DIR/config"
	root=$FERRY_LAB_DIR/bin/xen.root
	mkdir -p "$root/modules" "$root/dev" "$root/sbin" && guest_build &&
		ln -sf ../init "$root/sbin/poweroff" &&
		gcc -std=gnu11 -O1 -Wall -Wextra -static -o "$root/init" \
			"$FERRY_LAB/guest/linux-init.c" &&
		cp "$MODULES/kernel/drivers/block/xen-blkfront.ko" "$root/modules/00.ko" &&
		cp "$MODULES/kernel/drivers/net/xen-netfront.ko" "$root/modules/01.ko" &&
		(cd "$root" && find . | cpio -o -H newc --quiet) >"$root/../guest.cpio" &&
		cp "$BOOT/kernel" "$root/../guest" || exit 1
	for node in $DATA_NODES; do
		on -t 300 "$node" "cd $FERRY_LAB_DIR/bin && cp guest guest.cpio /boot/ && sync" ||
			exit 1
	done
)

# xen_xml NAME DEVICE: print its domain XML
xen_xml() {
	sed "s/@NAME@/$1/; s/@UUID@/$(guest_uuid "$1")/; s|@DISK@|$2|" "$FERRY_LAB/guest/xen.xml.in"
}

# xen_nodes NAME: print the nodes whose hypervisor has that domain
xen_nodes() { nodes_printing "$DATA_NODES" "^$1 " 'xl list'; }

# xen_goes_on WITNESS SINCE_MS: true if the guest runs, has not rebooted, and has found no error
xen_goes_on() { witness_ticks "$1" 10 300 && witness_since "$1" "$2"; }

# xen_downtime WITNESS SINCE_MS: print its longest pause, in ms
xen_downtime() { witness_since "$1" "$2" | sed -n 's/.*longest pause \([0-9]*\) ms.*/\1/p'; }

# xen_moves VM NODE: with crmsh; true if the domain was on the other node, and now is on NODE
xen_moves() {
	xen_from=$(xen_nodes "$1")
	[ "$xen_from" = "$(peer_of "$2")" ] ||
		{ echo "before the move, $1 is on '$xen_from'"; return 1; }
	admin -t 600 "crm resource migrate $1 $2" || return 1
	wait_until "$1 on $2" 600 is_on "$1" "$2" && wait_cluster_idle 300 &&
		admin -t 120 "crm_resource --clear -r $1" >/dev/null && wait_cluster_idle 180 &&
		[ "$(xen_nodes "$1")" = "$2" ]
}
