# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# wants: faults
# A disk is stopped while its fence-peer handler is about to answer. If DRBD 8.4 gets that answer
# when the resource is down, the kernel panics.

. "${FERRY_LAB:?}/lib.sh"
test_begin fence-peer-stop

set_role() { admin "crm_resource --meta --resource $1 -p target-role -v $2" >/dev/null; }
is_down() { no prints '^resource' on "$at" 'drbdsetup show all'; }
handlers() { on "$at" 'pgrep -x "ferry-fence|drbd_async_h"; true'; }

set_role vm1 Stopped
wait_dc_idle 120
at=$(nodes_printing "$DATA_NODES" ^Primary 'drbdadm role r0')
peer=$(peer_of "$at")
must "the disk stays promoted" test -n "$at"

boot=$(on "$at" 'cat /proc/sys/kernel/random/boot_id') || bail_out "$at does not answer"
inject "$at" ferry-fence peer-excluded stop
cut_link "$peer" data
must "the handler has its answer" wait_until "that" 90 injected "$at" ferry-fence peer-excluded
set_role c-disk-vm1 Stopped
must "the disk is stopped" wait_until "that" 120 is_down
continue_helper "$at" ferry-fence
must "the handler ends, and the node answers" wait_until "that" 60 prints_nothing handlers
is "it has not crashed" "$(on "$at" 'cat /proc/sys/kernel/random/boot_id')" "$boot"
none "its kernel has met no error" matching 'BUG|WARNING|Oops' on "$at" dmesg

heal_all
set_role c-disk-vm1 Started
set_role vm1 Started
ok "the disk starts again" wait_until "that" 180 redundant r0
ok "the guest runs" wait_until "that" 120 is_on vm1 "$at"
is "nobody was fenced" "$(power_count "$test_start" 'asks: (reboot|off)')" 0
ok "no split brain" no_split_brain
test_end
