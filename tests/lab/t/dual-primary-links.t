# SPDX-License-Identifier: GPL-2.0-or-later
# wants: faults
# doc/examples/dual-primary.crm: each link is cut while there are two Primaries, before and after
# the guest has changed nodes. No acknowledged write may be lost.

. "${FERRY_LAB:?}/lib.sh"
test_lab dual-primary-links

VM=vm2 RES=r1
two_primaries() { on "$source" "drbdadm role $RES" | grep -qx Primary/Primary; }
settled() { dual_single_primary $VM $RES "$(locate_resource at-$VM)" && prints_nothing failures; }

# The incoming QEMU is blocked on the loser's disk only if it reads just after the link has failed.
# This reader always is.
start_reader() {
	on "$1" "exec 3</dev/drbd1 && { setsid sh -c '
		while drbdadm cstate $RES | grep -qx Connected; do sleep 0.1; done
		dd if=/dev/drbd1 iflag=direct count=1' </dev/null >/dev/null 2>&1 & }"
}

# scenario EVENT source|target LINK [reader]: cut that link while the source is stopped at EVENT
scenario() {
	what="$3 of the $2 cut at '$1'${4:+, with a reader}"
	source=$(locate_resource $VM)
	target=$(peer_of "$source") cut=$source
	[ "$2" = source ] || cut=$target
	nonce=$(witness_now $RES | cut -d' ' -f1)
	fault_time=$(now_ms)
	inject "$source" ferry-vm "$1" stop
	admin "crm_resource --move -r $VM -N $target -Q" >/dev/null 2>&1
	wait_until "the helper to stop" 120 injected "$source" ferry-vm "$1"
	ok "$what: there are two Primaries" two_primaries
	[ -z "${4:-}" ] || ok "$what: the reader starts" start_reader "$cut"

	cut_link "$cut" "$3"
	continue_helper "$source" ferry-vm
	if [ "$3" = data ]; then
		wait_until "the ban" 60 no ban_exempts node3 $RES ""
		[ -z "${4:-}" ] || ok "$what: the loser detaches its disk" \
			wait_until "the detach" 60 traced "$fault_time" "detached.*$RES"
	else
		wait_fenced "$cut"
	fi
	wait_dc_idle 180
	ok "$what: the guest writes again" witness_ticks $RES 10 120
	survivor=$(tail -n 1 "$FERRY_LAB_DIR/witness.$RES" | cut -d' ' -f2)
	ok "$what: $(no_write_lost $RES "$nonce" "$survivor")" \
		no_write_lost $RES "$nonce" "$survivor"
	witness_rebooted $RES "$nonce" ||
		ok "$what: $(witness_since $RES "$fault_time")" witness_since $RES "$fault_time"

	restore_nodes
	admin "crm_resource --clear -r $VM -Q" >/dev/null 2>&1
	wait_dc_idle 120
	[ -z "$(failures)" ] || admin 'crm_resource --refresh' >/dev/null 2>&1
	ok "$what: one Primary, and redundant again" wait_until "$VM to settle" 120 settled
	ok "$what: no split brain" no_split_brain
	wait_dc_idle 120
	[ "$tap_failed" = 0 ] || test_end
}

# The loser of two Primaries detaches its disk. DRBD calls this handler in the middle of that, so
# the detach takes as long as on a busy node.
slow='s|handlers {|& pri-on-incon-degr "sleep 3";|'
on_each "$DATA_NODES" "sed -i '$slow' /etc/drbd.d/$RES.res && sync &&
	drbdadm dump $RES | grep -q sleep" || bail_out "the handler cannot be added"
ok "the guest starts" dual_up $VM $RES
wait_until "$VM to settle" 120 settled
wait_cluster_idle 120
scenario checked target data reader
for event in checked stopped; do
	scenario $event target data
	for side in source target; do
		scenario $event $side cluster
		scenario $event $side all
	done
done
test_end
