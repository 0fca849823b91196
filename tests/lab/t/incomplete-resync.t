# SPDX-License-Identifier: GPL-2.0-or-later
#
# A resync of DRBD 9.3 ends without the latest writes (doc/design/drbd9.md). No command forces that
# race, so a verification marks a block that differs, and the test logs what the kernel then does.
# lab: two-node
# drbd: 9

. "${FERRY_LAB:?}/lib.sh"
test_lab incomplete-resync
{ ssh_up && vg_up && plain_witness node1 vm1 && convert_guest node1 vm1; } >/dev/null ||
	bail_out "no guest"

has_marks() { on node1 'drbdsetup status --statistics vm1 | grep -q "out-of-sync:[1-9]"'; }

mark_block() {
	on node2 'echo old | dd of=/dev/vg0/vm1-drbd0 bs=4k seek=500 conv=sync oflag=direct' 2>&1
	ferry node1 verify --data
	has_marks
}

log_bad_end() {
	on node1 'echo "drbd vm1/0 drbd$(drbdadm sh-minor vm1/0) node2:" \
		"pdsk( Inconsistent -> UpToDate ) repl( SyncSource -> Established )" \
		"replication( no -> yes ) [resync-finished]" >/dev/kmsg'
}

# is_copied_by PROGRAM
is_copied_by() {
	must "$1 starts a resync" wait_until "that" 60 traced "$since" "$1 resync-started vm1"
	ok "the marks go" wait_until "that" 60 no has_marks
	ok "so does the ban" wait_until "that" 120 traced "$since" " unbanned "
	ok "the replicas are identical" vg_replicas_identical
}

must "a block is marked" mark_block
ok "a verification's mark is left to the administrator" \
	on node1 'ferry status vm1 | grep "KiB are out of sync"'
since=$(now_ms)
log_bad_end
is_copied_by "ferry-drbd monitor"

must "it is marked again" mark_block
admin 'crm_attribute -n maintenance-mode -v true' && wait_cluster_idle
since=$(now_ms)
log_bad_end
on node1 'DRBD_RESOURCE=vm1 ferry-fence unfence-peer'
is_copied_by "ferry-fence unfence-peer"
none "no action has failed" failures
test_end
