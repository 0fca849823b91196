# SPDX-License-Identifier: GPL-2.0-or-later
# wants: faults
# A domain in transition: an incoming one whose QEMU is still starting, as on a busy host, and
# one that exits while it is being stopped. If the first were reported as running, it would be
# "active on two nodes" after a refresh, and Pacemaker would stop both. A failed stop causes
# fencing.
# shellcheck shell=sh disable=SC1091,SC2016,SC2086 # expanded on the nodes; words

. "${FERRY_LAB:?}/lib.sh"
test_begin transient-states

at=$(locate_resource vm1)
to=$(peer_of "$at")
GUEST="config=/etc/ferry/vm1.xml gate=r0"
QEMU=/usr/bin/qemu-system-x86_64
target_qemu_exists() { on "$to" 'pgrep -f "[g]uest=vm1,"'; }

# Delay the start of vm1's QEMU while /run/slow exists.
on "$to" \
	"mv $QEMU $QEMU.real && printf '%s\n' '#!/bin/sh' \
	'case \"\$*\" in *guest=vm1,*) while [ -e /run/slow ]; do sleep 0.1; done ;; esac' \
	'exec $QEMU.real \"\$@\"' >/run/qemu && install -m 755 /run/qemu $QEMU &&
	virsh -q domcapabilities >/dev/null && touch /run/slow"
since=$(now_ms)
on node3 "crm_resource --move -r vm1 -N $to -Q"
ok "the incoming QEMU is started on $to" wait_until "QEMU on $to" 60 target_qemu_exists
agent_run "$to" vm monitor $GUEST CRM_meta_interval=0
agent_expect "a probe on the target reports not running" 7
on "$to" 'rm /run/slow'
ok "the migration completes after the probe" wait_until "vm1 on $to" 180 is_on vm1 "$to"
wait_cluster_idle 120
ok "the cluster is healthy" wait_until "a healthy cluster" 60 healthy
witness_ticks r0 5
ok "the migration was live: $(witness_since r0 "$since")" witness_since r0 "$since"
on "$to" "mv $QEMU.real $QEMU"
on node3 'crm_resource --clear -r vm1 -Q'

# --- a held guest's QEMU is killed during the stop, before it can be saved
at=$(locate_resource vm1)
enter_maintenance
on "$at" "ferry-gate close --drbd-resource r0 --domain vm1 --node $at"
inject "$at" ferry-vm blocks-activate stop
{ agent_run "$at" vm stop $GUEST && echo $rc; } >"$FERRY_LAB_DIR/stopped" &
stopping=$!
ok "a stop begins to save held memory" wait_until "the stop" 60 \
	injected "$at" ferry-vm blocks-activate
on "$at" 'pkill -KILL -f "[g]uest=vm1,"'
continue_helper "$at" ferry-vm
wait $stopping
is "the stop succeeds although QEMU has exited meanwhile" "$(cat "$FERRY_LAB_DIR/stopped")" 0
nonce=$(witness_now r0 | cut -d' ' -f1)
on node3 'crm_attribute -n maintenance-mode -D -q' >/dev/null 2>&1
ok "the guest boots from its disk" wait_until "a reboot" 180 witness_rebooted r0 "$nonce"
wait_cluster_idle 120
clear_and_cleanup # the monitor has failed meanwhile
ok "the cluster is healthy again" wait_until "a healthy cluster" 120 healthy
test_end
