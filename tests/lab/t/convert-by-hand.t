# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# wants: faults
# What an administrator does between two runs of ferry convert loses nothing: a pivot, a file at the
# image's path, maintenance, or managing the resources. The resource admits only its own nodes.

. "${FERRY_LAB:?}/lib.sh"
test_lab convert-by-hand
{ ssh_up && vg_up && plain_witness node1 vm1; } || bail_out "cannot prepare the guest"
GATE=/dev/mapper/ferry-vm1-0

# counter_of PATH: the witness's counter in a disk on node1
counter_of() {
	on node1 "qemu-img dd -U -O raw bs=512 count=2 if=$1 of=/tmp/sector &&
		od -An -tu4 -j520 -N4 /tmp/sector" | tr -d ' '
}
# pivot_and_stop: pivot the copy, let the guest write to it, and destroy the guest
pivot_and_stop() {
	wait_until "the pivot" 60 on node1 'virsh -q blockjob vm1 vda --pivot' &&
		await_writes node1 vm1 5 &&
		on node1 'virsh -q destroy vm1'
}
kernel_has() { on "$1" "drbdsetup show vm1 | grep -qE '$2'"; }
fencing_off() {
	if has_drbd9; then section=net; else section=disk; fi
	on node1 "drbdadm $section-options --fencing=dont-care vm1"
}
connected() { prints_exactly Connected on node1 'drbdadm cstate vm1'; }

# --- a guest that could not run on its peer
guest_xml vm2 none | sed "s/match='exact' check='none'/match='exact' check='full'/
	s,qemu64</model>,&<feature policy='require' name='avx512f'/>," |
	plain_define node1 "$(plain_disk vda raw /tmp/witness.raw)"
ferry node1 convert vm2 --dry-run "$CONVERT_PARAMS"
expect_result "a CPU model that a node lacks is refused" 5 "a CPU model that both nodes have"

# --- a pivot to DRBD
ok "killed when the copy has begun" convert_killed node1 copy-begin vm1
ok "it is pivoted by hand, and stops" pivot_and_stop
last=$(counter_of $GATE)
ok "--abort, after a pivot to DRBD" convert_guest node1 vm1 --abort
is "the guest has the writes since the pivot to DRBD" \
	"$(counter_of "$(guest_disks node1 vm1)")" "$last"
none "nothing is left" convert_leftovers vm1
on -t 120 node1 'virsh -q start vm1' >/dev/null
IMAGE=$IMAGES/vm1-vda-2.qcow2

# --- the resources are managed by hand
ok "killed during the synchronization" convert_killed node1 sync-begin vm1
ok "the hook refuses a boot without its TPM state" on node1 "virsh dumpxml --inactive vm1 |
	sed 's,</devices>,<tpm><backend type=\"emulator\" version=\"2.0\"/></tpm>&,' |
	/etc/libvirt/hooks/qemu.d/ferry vm1 prepare 2>&1 | grep 'TPM state on DRBD'"
ok "its definition is edited" on node1 'virsh -q desc vm1 --config edited-meanwhile'
ok "killed when the resources are added" convert_killed node1 configured vm1
ok "the peer's XML has that edit" on node2 'grep edited-meanwhile /etc/ferry/vm1.xml'
ok "the probe restores the fencing policy" \
	wait_until "the policy" 60 kernel_has node1 'fencing\s+resource-and-stonith'
wait_cluster_idle 120
ok "the protocol is weakened" on node1 'drbdadm net-options --protocol=B vm1'
ok "the monitor restores that too" wait_until "the protocol" 60 on node1 \
	'drbdsetup show --show-defaults vm1 | grep -E "protocol\s+C"'
wait_cluster_idle 120
fencing_off
admin 'crm_resource -r vm1 --meta -p is-managed -v true' >/dev/null
wait_cluster_idle 120
ok "run again, it finishes" convert_guest node1 vm1
ok "it restores the fencing policy too" kernel_has node1 'fencing\s+resource-and-stonith'
ok "and all resources are managed" is_protected vm1 node1

# --- the shared secret
is "only root can read the resource's files" \
	"$(on_each "$NODES" 'stat -c %a /etc/drbd.d/vm1.res' | paste -sd' ')" "600 600"
ok "DRBD can verify it" kernel_has node1 'verify-alg\s+"crc32c"'
enter_maintenance
fencing_off
on node2 "cp -p /etc/drbd.d/vm1.res /tmp && drbdadm disconnect vm1 &&
	sed -i '/shared-secret/d; /cram-hmac-alg/d' /etc/drbd.d/vm1.res && dmesg -C"
on node1 'dmesg -C; drbdadm connect vm1' >/dev/null 2>&1
on node2 'drbdadm adjust vm1'
ok "a host without the secret is refused" wait_until "the refusal" 60 \
	on node1 "dmesg | grep -q 'Authentication of peer failed\|expected AuthChallenge'"
ok "and gets no connection" no connected
on node2 'cp -p /tmp/vm1.res /etc/drbd.d && drbdadm disconnect vm1; drbdadm adjust vm1' 2>/dev/null
on node1 'drbdadm adjust vm1'
ok "the peer is admitted" wait_until "the resync" 60 redundant vm1
admin 'crm_attribute -n maintenance-mode -D' >/dev/null
wait_cluster_idle 120

# --- somebody else's file, and the administrator's maintenance
admin 'crm_resource -r vm1 --meta -p maintenance -v true
	crm_resource -r gate-vm1 --meta -p is-managed -v false' >/dev/null
before=$(admin 'cibadmin -Q -o resources')
ok "--to-plain, killed before the copy" convert_killed node1 gate-opened vm1 --to-plain
on node1 "echo mine >$IMAGE"
ferry node1 convert vm1 --to-plain
expect_result "a file that has taken the image's path is refused" 1 "$IMAGE exists already"
ok "--abort, beside that file" convert_guest node1 vm1 --abort
is "the file is kept" "$(on node1 "cat $IMAGE && rm $IMAGE")" mine
is "so is the administrator's maintenance" "$(admin 'cibadmin -Q -o resources')" "$before"
none "the guest has no definition" on node1 'virsh -q list --all --persistent --name | sed /^vm2$/d'
admin 'crm_resource -r vm1 --meta -d maintenance
	crm_resource -r gate-vm1 --meta -d is-managed' >/dev/null
wait_cluster_idle 120

# --- a pivot to an image
ok "--to-plain, killed when the copy has begun" convert_killed node1 copy-begin vm1 --to-plain
ok "meanwhile the hook refuses a start behind the gate" on node1 '
	/etc/libvirt/hooks/qemu.d/ferry vm1 prepare </etc/ferry/vm1.xml 2>&1 | grep "only Ferry"'
ok "it is pivoted to the image by hand, and stops" pivot_and_stop
ok "a start from the image is admitted, and does not count as one from DRBD" on node1 '
	virsh dumpxml vm1 | /etc/libvirt/hooks/qemu.d/ferry vm1 prepare'
last=$(counter_of $IMAGE)
on node1 'virsh dumpxml vm1 >/tmp/vm1.xml && virsh -q undefine vm1' >/dev/null
ferry node1 convert vm1 --abort
expect_result "without its definition, nothing is deleted" 1 "define it again"
on node1 'virsh -q define /tmp/vm1.xml' >/dev/null
ok "--abort, after a pivot to an image" convert_guest node1 vm1 --abort
is "the guest keeps that image" "$(guest_disks node1 vm1)" $IMAGE
is "with the writes since the pivot" "$(counter_of $IMAGE)" "$last"
none "the image has no second name" on node1 "find $IMAGES -name '*.new-*'"

# --- the same with a guest that goes on running
on -t 120 node1 'virsh -q start vm1' >/dev/null
ok "it is converted again" convert_guest node1 vm1
ok "running: --to-plain is killed" convert_killed node1 copy-begin vm1 --to-plain
ok "running: it is pivoted by hand" \
	wait_until "the pivot" 60 on node1 'virsh -q blockjob vm1 vda --pivot'
image=$(guest_disks node1 vm1)
ok "running: --abort" convert_guest node1 vm1 --abort
is "running: the guest stays on the image" "$(guest_disks node1 vm1)" "$image"
ok "running: which exists" on node1 "test -f '$image'"
ok "running: and it goes on writing" await_writes node1 vm1
test_end
