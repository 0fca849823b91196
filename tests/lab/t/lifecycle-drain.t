# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# wants: faults
# A guest changes its UEFI variables and its TPM while ferry disk has drained its gate, and is
# stopped before that ends. Its next boot, on the other node, must still have the changes.

. "${FERRY_LAB:?}/lib.sh"
test_lab lifecycle-drain
{ ssh_up && vg_up && uefi_start node1 >/dev/null && convert_guest node1 vm1 >/dev/null; } ||
	bail_out "the guest does not start"
shorten_stop

inject node1 ferry gates-drained stop
on -t 300 node1 'ferry disk grow vm1 sda 24M' >/dev/null 2>&1 &
must "the gate is drained" wait_until "that" 60 injected node1 ferry gates-drained
is "the guest writes" "$(uefi_key node1 w)" "state: keys 01 variable 01 tpm 01"
admin 'crm resource unmanage gate-vm1 && crm resource stop vm1' >/dev/null 2>&1
must "it is stopped" wait_until "that" 120 is_on vm1 ""
ok "DRBD could not take the changes" prints '\.nvram$' files_in node1 /var/lib/ferry/firmware
run_on node1 'crm_resource --resource vm1 --force-start --timeout 20s'
expect_result "it does not start without them" 1 'cannot be written to DRBD'
ok "... and no QEMU has replaced the files" no has_qemu node1
since=$(now_ms)
admin 'crm resource manage gate-vm1' >/dev/null 2>&1
must "the gate is closed" wait_until "that" 120 traced "$since" gate-closed node1
continue_helper node1 ferry
wait $!
succeeds "the disk grows" node1 disk grow vm1 sda 24M

admin 'crm -w node standby node1 && crm resource start vm1' >/dev/null 2>&1
is "the other node boots it with both changes" "$(uefi_wait node2 0)" \
	"state: keys 00 variable 01 tpm 01"
none "no action has failed" failures
test_end
