# SPDX-License-Identifier: GPL-2.0-or-later
# The source's /var fills up or becomes read-only during a migration. That must not fail its stop,
# which would get the node fenced with all of its guests.
# lab: two-node
# wants: faults

. "${FERRY_LAB:?}/lib.sh"
test_begin full-disk
start=$(now_ms)

for handoff in early ordered; do
	admin "crm_resource -r vm1 -p handoff -v $handoff" >/dev/null && wait_cluster_idle
	at=$(locate_resource vm1)
	to=$(peer_of "$at")
	# libvirt frees some blocks of /var, which the logs may or may not take before Ferry does.
	on "$at" 'mkdir -p /var/lib/ferry/move && mount -t tmpfs -o size=4k one /var/lib/ferry/move'
	inject "$at" ferry-vm precopy-begin stop
	admin "crm resource move vm1 $to" >/dev/null 2>&1
	must "$handoff: the migration begins" \
		wait_until "that" 120 injected "$at" ferry-vm precopy-begin
	on "$at" 'fallocate -l 8G /var/filler; cat /dev/zero >>/var/filler' 2>/dev/null
	ok "$handoff: /var is full" prints 'No space' on "$at" 'cp /etc/passwd /var/more 2>&1; true'
	continue_helper "$at" ferry-vm
	ok "$handoff: the guest arrives" wait_until "that" 120 is_on vm1 "$to"
	wait_cluster_idle
	none "$handoff: no action has failed" failures
	must "$handoff: no node was fenced" prints_exactly 0 power_count "$start" killing
	none "$handoff: no record is left" \
		on "$at" 'find /var/lib/ferry/move /run/ferry/migration -type f'
	on "$at" 'rm /var/filler /var/more; umount /var/lib/ferry/move'
	admin 'crm resource clear vm1' >/dev/null 2>&1
	witness_ticks r0 5
	ok "$handoff: the guest keeps its memory" witness_since r0 "$start"
done

at=$(locate_resource vm1)
to=$(peer_of "$at")
inject "$at" ferry-vm precopy-begin stop
admin "crm resource move vm1 $to" >/dev/null 2>&1
must "read-only: the migration begins" wait_until "that" 120 injected "$at" ferry-vm precopy-begin
must "read-only: so is /var/lib/ferry" on "$at" 'mount --bind -o ro /var/lib/ferry /var/lib/ferry'
continue_helper "$at" ferry-vm
ok "read-only: the guest arrives" wait_until "that" 120 is_on vm1 "$to"
wait_cluster_idle
none "read-only: no action has failed" failures
must "read-only: no node was fenced" prints_exactly 0 power_count "$start" killing
on "$at" 'umount -l /var/lib/ferry'
admin 'crm resource clear vm1' >/dev/null 2>&1
ok "read-only: the guest migrates back" migrate_vm "$at"
ok "read-only: and away again" migrate_vm "$to"
witness_ticks r0 5
ok "read-only: the guest keeps its memory" witness_since r0 "$start"
none "read-only: no record is left" on "$at" 'find /var/lib/ferry/move /run/ferry/migration -type f'

on "$at" ': >/var/lib/ferry/move/vm1'
agent_run "$at" vm stop config=/etc/ferry/vm1.xml gate=r0
agent_expect "a damaged record does not fail a stop" 0
agent_run "$at" vm start config=/etc/ferry/vm1.xml gate=r0
agent_expect "a start names it" 1 '/var/lib/ferry/move/vm1: .*; delete it once'
ok "damaged record: the guest migrates to that node" migrate_vm "$at"
must "damaged record: it is deleted" on "$at" 'test ! -e /var/lib/ferry/move/vm1'
ok "damaged record: the guest migrates away again" migrate_vm "$to"
none "damaged record: no action has failed" failures
witness_ticks r0 5
ok "damaged record: the guest keeps its memory" witness_since r0 "$start"
test_end
