# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# A Linux guest behind a gate as a Pacemaker guest node, with pacemaker-remoted inside. It is shut
# down as shutdown_mode says.

export FERRY_LAB_BRIDGE=1
# shellcheck source=tests/lab/lib.sh
. "${FERRY_LAB:?}/lib.sh"
test_lab guest-node

# The package conflicts with pacemaker, so it is only unpacked.
build_initramfs() {
	root=$FERRY_LAB_DIR/bin/remote.root
	mkdir -p "$root.deb" "$root/agent" "$root/bin" "$root/etc/pacemaker" "$root/sbin" \
		"$root/usr/lib/ocf/resource.d/test" && linux_build &&
		(cd "$root.deb" && apt-get -qq download pacemaker-remote 2>/dev/null &&
			dpkg -x ./*.deb . && cp usr/sbin/pacemaker-remoted "$root/sbin") &&
		cp "$(command -v busybox)" "$root/bin" || return 1
	ldd "$root/sbin/pacemaker-remoted" | grep -oE '/[^ ]+' | xargs cp -L --parents -t "$root"
	# A library outside the default directories, as that of a newer GCC, is found only by this.
	cp /etc/ld.so.cache "$root/etc"
	cp "$FERRY_LAB_DIR/etc/authkey" "$root/etc/pacemaker/authkey"
	grep -E '^(root|hacluster):' /etc/passwd >"$root/etc/passwd"
	grep -E '^(root|haclient):' /etc/group >"$root/etc/group"
	cat >"$root/agent/start" <<-END
	#!/bin/busybox sh
	/bin/busybox mkdir -p /proc /dev/shm /run /var/log/pacemaker /var/lib/pacemaker /tmp
	/bin/busybox --install -s /bin
	mount -t proc proc /proc
	exec /sbin/pacemaker-remoted
	END
	cat >"$FERRY_LAB_DIR/service" <<-'END'
	#!/bin/sh
	case $1 in
	start) echo "service started" >/dev/ttyS0; touch /run/service ;;
	stop) rm -f /run/service ;;
	monitor) [ -e /run/service ] || exit 7 ;;
	meta-data) echo '<resource-agent name="service"><parameters/><actions/></resource-agent>' ;;
	esac
	END
	cp "$FERRY_LAB_DIR/service" "$root/usr/lib/ocf/resource.d/test"
	chmod +x "$root/agent/start" "$root/usr/lib/ocf/resource.d/test/service"
	(cd "$root" && find . | cpio -o -H newc --quiet | gzip -1) |
		cat "$FERRY_LAB_DIR/bin/linux.cpio.gz" - >"$FERRY_LAB_DIR/bin/remote.cpio.gz"
}
{ build_initramfs && ssh_up && guest_prepare vm1 r0; } || bail_out "cannot prepare the guest"
for node in $DATA_NODES; do
	server_xml vm1 r0 256 | sed 's/linux\.cpio/remote.cpio/' |
		on -i "$node" 'cat >/etc/ferry/vm1.xml'
	on -i "$node" 'install -D /dev/stdin /usr/lib/ocf/resource.d/test/service' \
		<"$FERRY_LAB_DIR/service"
	on -i "$node" 'install -D -m 640 -g haclient /dev/stdin /etc/pacemaker/authkey' \
		<"$FERRY_LAB_DIR/etc/authkey"
done

params="--params 'migration_transport=tcp shutdown_mode=acpi'"
admin 'crm configure property maintenance-mode=true'
ferry node1 configure vm1 --apply "$params"
admin "crm resource meta vm1 set remote-node guest1
	crm resource meta vm1 set remote-addr $SERVER_IP
	crm resource meta vm1 set remote-connect-timeout 600s" >/dev/null
ferry node1 configure vm1 --apply "$params"
expect_result "ferry configure adds the constraints for a guest node" 0 "disk-vm1-not-remote"
admin "crm -F configure primitive service ocf:test:service op monitor interval=10s timeout=120s
	crm -F configure location service-in-guest service inf: guest1
	crm -F configure location service-only-there service rule -inf: '#kind' eq cluster
	crm configure property maintenance-mode=false" >/dev/null 2>&1
ok "a resource starts in the guest" wait_until "the service" 300 is_on service guest1
wait_cluster_idle 120

starts() {
	started=$(matching "service started" on_each "$DATA_NODES" 'cat /var/log/vm1.console') &&
		echo "$started" | grep -c .
}
at=$(locate_resource vm1)
to=$(peer_of "$at")
ferry "$at" migrate vm1
diag "$output"
expect_result "the guest node migrates live" 0 "^vm1 is running on $to; downtime"
wait_cluster_idle 120
ok "its resource is still there" is_on service guest1
is "... and has not been restarted" "$(starts)" 1

admin "crm node standby $at" >/dev/null 2>&1
wait_cluster_idle 120
none "with a node in standby, no disk is started in the guest" failures

since=$(now_ms)
ok "it stops" stop_vm vm1
ok "... by ACPI" on "$to" "grep -aq system_powerdown /var/log/libvirt/libvirtd.log"
ok "... and is not destroyed" no traced "$since" "stop destroyed"
none "nothing has failed" failures
test_end
