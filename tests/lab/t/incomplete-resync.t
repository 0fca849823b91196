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

is_banned() { prints drbd-fence-by-handler admin 'cibadmin -Q -o constraints'; }
has_marks() { on node1 'drbdsetup status --statistics vm1 | grep -q "out-of-sync:[1-9]"'; }

damage_block() { mark node2 /dev/vg0/vm1-drbd0 old 500; }
mark_block() { damage_block && ferry node1 verify --data; has_marks; }

read_block() {
	on "$1" 'set -o pipefail
		dd if=/dev/vg0/vm1-drbd0 bs=4k skip=500 count=1 iflag=direct status=none | cksum' ||
		echo "$1 has not answered"
}

log_bad_end() {
	on node1 'echo "drbd vm1/0 drbd$(drbdadm sh-minor vm1/0) node2:" \
		"pdsk( Inconsistent -> UpToDate ) repl( SyncSource -> Established )" \
		"replication( no -> yes ) [resync-finished]" >/dev/kmsg'
}

replication_changes() { matching ' replication[(] yes -> no [)]' on node1 dmesg; }

if utils_have_resync_option; then
	none "the conversion's resync has replicated all writes" replication_changes
	on_each "$DATA_NODES" 'sed -i /resync-without-replication/d /etc/drbd.d/vm1.res &&
		drbdadm adjust vm1'
	ferry node1 verify
	expect_result "verify misses the option" 1 'drbd-resync'
	on_each "$DATA_NODES" 'sed -i "/^\s*disk {/a resync-without-replication no;" \
		/etc/drbd.d/global_common.conf; drbdadm peer-device-options all || true' 2>/dev/null
	ok "its advice works" on node2 'drbdsetup show vm1 | grep "without-replication\s*no"'
	ferry node1 verify
	expect_result "verify is content with DRBD" 1 '^WARNING: lvm-filter [(]1 guest'
else
	ferry node1 setup --dry-run
	expect_result "setup asks for a drbd-utils that can prevent it" 0 'version 9.32 or later'
	ferry node1 verify
	expect_result "so does verify" 1 'upgrade drbd-utils'
	# This is what a repair sends from a node with a later version.
	jq -cn --arg version "$(on node1 'ferry --version' | awk '{ print $NF; exit }')" '{$version,
		operation: "repair-write", arguments: {resource: "vm2", path: "/etc/drbd.d/vm2.res",
		file: "resource vm2 { disk { resync-without-replication no; } }"}}' |
		on -i node2 'cat >/tmp/request'
	run_on node2 'ferry node </tmp/request; test ! -e /etc/drbd.d/vm2.res'
	expect_result "a repair writes no option that drbdadm lacks" 0 'does not know the option'
	on node2 'rm -f /etc/drbd.d/vm2.res'
fi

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
ferry node2 repair vm1 --keep node2 --yes
expect_result "a repair does not keep the stale replica" 1 'node2 has missed writes'
ferry node2 verify --data
expect_result "a verification does not begin" 2 'unverified.*Outdated'
ok "status shows the reason" on node2 'ferry status vm1 | grep Outdated'
on node2 'drbdadm pause-sync vm1'
on node1 'DRBD_RESOURCE=vm1 ferry-fence unfence-peer'
ok "the replica is banned while the copy waits" wait_until "that" 60 is_banned
on node1 'DRBD_RESOURCE=vm1 ferry-fence unfence-peer'
ok "and the handler does not lift that" is_banned
on node2 'drbdadm resume-sync vm1'
is_copied_by "ferry-fence unfence-peer"

must "it is marked a third time" mark_block
on node1 'virsh -q destroy vm1; ferry-gate close --drbd-resource vm1 --domain vm1' >/dev/null 2>&1
since=$(now_ms)
log_bad_end
must "the source is demoted" on node1 'ferry-drbd demote --drbd-resource vm1'
ok "which starts a resync" traced "$since" "ferry-drbd demote resync-started vm1"
ok "the marks go" wait_until "that" 60 no has_marks
is "the block has been copied" "$(read_block node2)" "$(read_block node1)"

good=$(read_block node1)
{ damage_block && on node1 'drbdadm verify vm1/0'; } >/dev/null
must "it is marked while both are Secondary" wait_until "that" 60 has_marks
must "the verification ends" wait_until "that" 60 on node1 '! drbdsetup status vm1 | grep -q Verify'
since=$(now_ms)
log_bad_end
must "the source is stopped" on node1 'ferry-drbd stop --drbd-resource vm1'
ok "which starts a resync" traced "$since" "ferry-drbd stop resync-started vm1"
must "it starts again" on node1 'ferry-drbd start --drbd-resource vm1'
ok "the resync ends" wait_until "that" 60 redundant vm1
is "both have the good block" "$(read_block node1) $(read_block node2)" "$good $good"
none "no action has failed" failures
test_end
