# SPDX-License-Identifier: GPL-2.0-or-later
#
# The resync after a resize must not end before the Primary has begun it: see "Stalled resyncs" in
# doc/design/drbd9.md.
# lab: two-node
# drbd: 9

. "${FERRY_LAB:?}/lib.sh"
test_lab resize-resync
{ ssh_up && vg_up && plain_witness node1 vm1; } || bail_out "the ordinary guest does not start"
vg_watch
{ convert_guest node1 vm1 && replicas_whole; } >/dev/null ||
	bail_out "the guest cannot be converted"

extend() {
	since=$(now_ms)
	for node in $NODES; do
		on "$node" 'sed -i "/{ size /d" /etc/drbd.d/vm1.res &&
			lvextend -q -L +8M vg0/vm1-drbd0' >/dev/null
	done
}
# settles WHAT
settles() {
	ok "$1: the gate grows" wait_until "the gate" 60 traced "$since" gate-resized node1
	ok "$1: both replicas are back" replicas_whole
	ok "$1: the guest writes on" witness_ticks vg0 5
	ok "$1: they are identical" vg_replicas_identical
	[ "$tap_failed" = 0 ] || test_end
}

extend
# shellcheck disable=SC2016 # expanded on the node
ok "slow CIB: resize on the Primary" on node1 'cib=$(pidof pacemaker-based); kill -STOP $cib
	drbdadm resize vm1; code=$?; kill -CONT $cib; exit $code'
settles "slow CIB"

on -i node1 'cat >/usr/local/bin/slow && chmod +x /usr/local/bin/slow &&
	echo -n /usr/local/bin/slow >/sys/module/drbd/parameters/usermode_helper' <<'END'
#!/bin/sh
[ "$1" != before-resync-source ] || sleep 4
exec /sbin/drbdadm "$@"
END
extend
ok "slow Primary: resize on the Secondary" on node2 'drbdadm resize vm1'
settles "slow Primary"

extend
ok "missed end: resize on the slow Primary" on node1 'drbdadm resize vm1'
ok "missed end: the peer is banned" wait_until "the ban" 60 replicas_exempt node1
ok "missed end: ferry status names the procedure" replicas_report "A resync that does not end"
ok "missed end: the procedure is accepted" on node2 "set -e; $(sed -n \
	'/^## A resync that does not end/,/^If/s/^    \(.*\) r0/\1 vm1/p' \
	"$FERRY_LAB/../../doc/howto/recover.md")"
settles "missed end"
test_end
