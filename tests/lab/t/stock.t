# SPDX-License-Identifier: GPL-2.0-or-later
# lab: stock
# release: trixie
# Two Debian 13 nodes with systemd, udev, enforcing AppArmor and the package's qemu.conf. README's
# four commands make an ordinary guest highly available. Then: upgrade, standby, checkpoint, reboot,
# power loss and partition.

unset FERRY_STAGE	# the nodes begin without Ferry
. "${FERRY_LAB:?}/lib.sh"
test_lab stock
FERRY_PACKAGE=$(current_package) || bail_out "the package does not build, or lintian objects"
VM1_DRBD=vm1
doc=$FERRY_LAB/../../doc

# recipe NAME: runs the commands that ferry-vm(8) gives for that transport, on both nodes
recipe() {
	commands=$(sed -n "/ recipe: $1\$/,/^\\.fi/ { /^\\./d; s/\\\\-/-/g; p }" \
		"$doc/man/ferry-vm.8.in")
	for node in $NODES; do on -t 600 "$node" "set -e; $commands" || return 1; done
	for node in $NODES; do
		on "$node" "virsh -c qemu+$1://$(peer_of "$node")/system list" || return 1
	done
}

# scenario: begins in a healthy cluster; the guest is on $at, the administrator on $to
scenario() {
	lab_wait_healthy || bail_out "the cluster is not healthy"
	at=$(locate_resource vm1)
	to=$(peer_of "$at")
	admin_on "$to"
	since=$(now_ms)
	nonce=$(witness_now r0 | cut -d' ' -f1)
}

# kept_on NODE: the guest runs there, and has not booted in this scenario
kept_on() {
	wait_until "vm1 on $1" 120 is_on gate-vm1 "$1" && wait_cluster_idle && witness_ticks r0 5 &&
		witness_since r0 "$since"
}

# last_write NODE: the highest counter of this scenario's first boot that reached that disk
last_write() {
	awk -v node="$1" -v nonce="$nonce" '$2 == node && $3 "" == nonce && $4 > n { n = $4 }
		END { print n + 0 }' "$FERRY_LAB_DIR/witness.r0"
}

# failed_over WHAT: $at is fenced, the guest boots on $to, and $at comes back as a replica
failed_over() {
	ok "$1: the guest boots again" wait_until "the guest to boot" 120 \
		witness_rebooted r0 "$nonce"
	# the guest waits for each write, so one may be on one disk only
	ok "$1: no acknowledged write is lost" \
		test "$(last_write "$at")" -le $(($(last_write "$to") + 1))
	heal_all
	ok "$1: $at rejoins and resynchronises" lab_wait_healthy
	is "$1: the guest is on $to" "$(locate_resource vm1)" "$to"
	is "$1: one node was fenced, once" "$(awk -v since=$((since / 1000)) \
		'$1 >= since && /fencing asks: (reboot|off)/ { print $NF }' \
		"$FERRY_LAB_DIR/power.log")" "$at"
	none "$1: no failed action" failed_actions
}

journals() { on_each "$NODES" 'journalctl -q -o cat'; }

# As ferry-host(7) advises. Then only Ferry starts the target that keeps systemd from killing QEMU.
for node in $NODES; do
	on "$node" 'systemctl -q disable --now libvirt-guests
		systemctl stop virt-guest-shutdown.target'
done
{ ssh_up && vg_up && plain_witness node1 vm1; } || bail_out "the ordinary guest does not start"
vg_watch r0
ordinary=$(on node1 cat /run/libvirt/qemu/vm1.pid)
for node in $NODES; do
	ok "$node: apt install" install_package "$node" "$FERRY_PACKAGE"
done
ok "ferry setup" on -t 600 node1 'ferry setup'
ok "ferry convert" on -t 900 node1 'ferry convert vm1 --peer node2 --vg vg0'
is "the guest has not been restarted" "$(on node1 cat /run/libvirt/qemu/vm1.pid)" "$ordinary"
scenario
ok "crm resource migrate" on node1 'crm resource migrate vm1 node2'
ok "four commands: the guest has migrated, and its memory is kept" kept_on node2
none "four commands: no failed action" failed_actions
admin 'crm resource clear vm1' >/dev/null 2>&1

for node in $NODES; do
	none "$node: qemu.conf is the package's" \
		matching -v '^#' on "$node" 'cat /etc/libvirt/qemu.conf'
	sed 's,/dev/vg0/vm1,/dev/ubdb,; s/192\.0\.2\./10.78.0./' "$doc/examples/r0.res" |
		on -i "$node" 'cat >/etc/drbd.d/r0.res'
	on "$node" 'systemctl start ferryd'
done
scenario
qemu=$(on "$at" cat /run/libvirt/qemu/vm1.pid)
is "QEMU is unprivileged and confined" \
	"$(on "$at" "stat -c %U /proc/$qemu; cat /proc/$qemu/attr/current" | paste -sd' ')" \
	"libvirt-qemu libvirt-$(guest_uuid vm1) (enforce)"
# The lab's kernel has RT_GROUP_SCHED, unlike Debian's own, and refuses that beside corosync.
is "QEMU is in machine.slice, for which systemd is asked to enable the CPU controller" \
	"$(on "$at" "cut -d/ -f2 /proc/$qemu/cgroup
		systemctl show -P DelegateControllers 'machine-qemu*' | grep -ow cpu" |
		paste -sd' ')" "machine.slice cpu"
ok "udev has linked the gate" on "$at" test -L /dev/mapper/ferry-vm1-0
for node in $NODES; do
	agent_run "$node" vm validate-all config=/etc/ferry/vm1.xml gate=vm1
	agent_expect "$node: the guest validates" 0
	agent_run "$node" drbd validate-all drbd_resource=r0
	agent_expect "$node: the example r0.res validates" 0
done

ok "the package upgrades under a running guest" \
	on -t 300 "$at" 'dpkg -i /tmp/ferry_*.deb'
ok "the package: the memory is kept" kept_on "$at"
none "the package: no failed action" failed_actions
is "the package leaves ferryd running, and does not enable it" \
	"$(on "$at" 'systemctl is-active ferryd; systemctl is-enabled ferryd' | paste -sd' ')" \
	"active disabled"

ok "the manual's commands for tcp work" recipe tcp
admin 'crm_resource -r vm1 -p migration_transport -v tcp' >/dev/null && wait_cluster_idle
admin "crm resource move vm1 $to" >/dev/null 2>&1
ok "migration by tcp: the memory is kept" kept_on "$to"
admin 'crm resource clear vm1' >/dev/null 2>&1

scenario
for node in $NODES; do
	pki_node "$node" && pki_install "$node" libvirt && pki_install "$node" qemu
done
ok "the manual's commands for tls work, beside a running guest" recipe tls
pki_sign outsider DNS:outsider
on node1 'mkdir /tmp/outsider && cp /etc/pki/CA/cacert.pem /tmp/outsider'
put node1 "$FERRY_LAB_DIR/pki/outsider.pem" /tmp/outsider/clientcert.pem
put node1 "$FERRY_LAB_DIR/pki/outsider.key" /tmp/outsider/clientkey.pem
ok "libvirtd refuses another certificate of the same CA" on node1 \
	'virsh -c "qemu+tls://node2/system?pkipath=/tmp/outsider" list 2>&1 |
		grep -E "verif|read TLS confirmation"'
admin 'crm_resource -r vm1 -d migration_transport' >/dev/null && wait_cluster_idle
admin "crm node standby $at" >/dev/null 2>&1
ok "standby, by tls: the memory is kept" kept_on "$to"
ok "standby, by tls: libvirtd's hook has started the takeover" \
	traced "$since" "$to ferry-vm takeover resumed"
admin "crm node online $at" >/dev/null 2>&1

scenario
none "standby: no failed action" failed_actions
admin 'crm_resource -r vm1 -p stop_mode -v checkpoint
	crm_resource -r vm1 -p checkpoint_peers -v all' >/dev/null && wait_cluster_idle
admin 'crm_resource -r vm1 --meta -p allow-migrate -v false' >/dev/null && wait_cluster_idle
admin "crm resource move vm1 $to" >/dev/null 2>&1
ok "migration by checkpoint: the memory is kept" kept_on "$to"
ok "migration by checkpoint: the checkpoint was restored" \
	traced "$since" "$to ferry-vm start restored"
admin 'crm resource clear vm1; crm_resource -r vm1 --meta -p allow-migrate -v true' >/dev/null 2>&1

scenario
ok "ferry remove" on -t 600 "$at" 'ferry remove vm1 --yes'
none "ferry remove leaves nothing" matching vm1 admin 'cibadmin -Q -o configuration'
ok "ferry configure --apply" on -t 600 "$at" 'ferry configure vm1 --apply'
ok "configured again, the guest has its memory" \
	eval 'lab_wait_healthy && witness_since r0 "$since"'

scenario
on "$at" systemctl reboot
ok "reboot of the active node: the memory is kept" kept_on "$to"
ok "reboot: by a live migration" traced "$since" "$to ferry-vm takeover resumed"
ok "reboot: the node shuts down" wait_until "$at to shut down" 120 no node_is_on "$at"
none "reboot: no failed action" failed_actions
boot_node "$at"

scenario
none "nothing was fenced so far" fencing_requests
is "the active node is the DC" "$(admin crmadmin -q -D)" "$at"
none "AppArmor has denied nothing of Ferry's" matching 'DENIED.*(ferry|dm-|drbd)' journals
on "$at" sync
kill_node "$at"
failed_over "power loss"
none "power loss: fencing did not wait for a lost action" matching 'did not send' journals

# Fencing is slow, and the active node loses the race: it has quorum, but must not write.
scenario
admin "crm_attribute -n stonith-timeout -v 600s; crm_attribute -n priority-fencing-delay -v 0
	crm_resource -r fencing -p pcmk_delay_base -v '$at:50s;$to:400s'" >/dev/null &&
		wait_cluster_idle
on "$at" sync
cut_link "$at" all
failed_over partition

none "Pacemaker logged no failed assertion" matching 'Triggered.* assert' journals
none "DRBD saw no split brain" matching -i split-brain journals
ok "never two Primaries" never_two_primaries vm1
ok "both replicas are identical" vg_replicas_identical
test_end
