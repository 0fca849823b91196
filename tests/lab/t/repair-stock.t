# SPDX-License-Identifier: GPL-2.0-or-later
# lab: stock
# release: trixie
# With systemd, udev and Pacemaker 3: a reinstalled node also needs its certificates, and the
# timer's service finds a damaged replica.

. "${FERRY_LAB:?}/lib.sh"
test_lab repair-stock
admin_on node1
{ ssh_up && vg_up && plain_witness node1 vm1; } || bail_out "the ordinary guest does not start"
vg_watch
must "ferry setup" on -t 600 node1 'ferry setup'
must "ferry convert" convert_guest node1 vm1
since=$(now_ms)

must "node2 is wiped, and comes back" reinstall node2
repairs "one command repairs it" node1 --node node2
expect_result "... which has run ferry setup" 0 'node2 has no certificates'
ferry node2 verify
expect_result "verify finds nothing" 0 '^OK: '

on node2 'echo damaged | dd of=/dev/vg0/vm1-drbd0 bs=4k seek=99 conv=sync oflag=direct status=none'
on node1 'mkdir -p /run/systemd/system/ferry-verify.timer.d &&
	printf "[Timer]\nOnActiveSec=1\nAccuracySec=1\n" \
		>/run/systemd/system/ferry-verify.timer.d/now.conf &&
	systemctl daemon-reload && systemctl start ferry-verify.timer'
ok "the timer's service fails" \
	wait_until "that" 120 on node1 'systemctl -q is-failed ferry-verify.service'
ok "... and logs the damage" wait_until "the journal" 30 \
	prints mismatch on node1 'journalctl -q -u ferry-verify.service'
repairs "it is repaired" node2 vm1 --keep node1
check_replica node2
ok "the guest runs" witness_ticks vg0 5
ok "it has kept its memory: $(witness_since vg0 "$since")" witness_since vg0 "$since"
test_end
