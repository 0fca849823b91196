# SPDX-License-Identifier: GPL-2.0-or-later
# Under Pacemaker: migration and failover with a typo in another DRBD resource, to a node that loses
# its replication address with its peer; a gate's stop without libvirtd; a start of one disk alone.

. "${FERRY_LAB:?}/lib.sh"
test_begin disk-failover

typo() { on "$1" 'echo "resource other { protocoll C;" >/etc/drbd.d/other.res; sync'; }
in_sync() { on "$1" "grep -q '^ *0: cs:Connected .*UpToDate/UpToDate' /proc/drbd"; }

survivor=$(locate_resource vm1)
victim=$(peer_of "$survivor")
for node in $DATA_NODES; do typo "$node"; done
admin "crm_resource --move -r vm1 -N $victim -Q"
ok "the guest migrates despite the typo" wait_until "vm1 on $victim" 120 is_on gate-vm1 "$victim"
admin 'crm_resource --clear -r vm1 -Q'
wait_cluster_idle 120
witness_ticks r0 5
ok "the migration was live" witness_since r0 "$test_start"

nonce=$(witness_now r0 | cut -d' ' -f1)
address=$(on "$survivor" 'ip -o -4 address show to 10.78.0.0/24' | awk '{ print $4, "dev", $2 }')
lose_power "$victim"
on "$survivor" "ip address del $address"
ok "the guest fails over without the address" wait_until "a reboot" 180 witness_rebooted r0 "$nonce"
ok "DRBD is StandAlone without its address" \
	wait_until "StandAlone" 60 degradation_is "$survivor" r0 standalone
on "$survivor" "ip address add $address"
rejoin "$victim"
ok "DRBD reconnects when address and peer are back" wait_until "r0 in sync" 120 in_sync "$survivor"
for node in $DATA_NODES; do on "$node" 'rm /etc/drbd.d/other.res; sync'; done
wait_cluster_idle 120
none "no action has failed" failed_actions

# --- the gate is closed under a guest that cannot be paused
since=$(now_ms)
admin 'crm_attribute -n maintenance-mode -v true'
wait_cluster_idle 60
on "$survivor" 'pkill -STOP -x libvirtd'
agent_timeout=20000 agent_run "$survivor" gate stop drbd_resource=r0 domain=vm1
agent_expect "the gate's stop succeeds while libvirtd hangs" 0
on "$survivor" 'pkill -CONT -x libvirtd'
ok "QEMU pauses the guest" \
	wait_until "the domain to pause" 30 on "$survivor" 'virsh domstate vm1 | grep -q paused'
agent_run "$survivor" gate start drbd_resource=r0 domain=vm1
ok "the gate's start resumes the guest" witness_ticks r0 5
ok "the guest kept its memory and saw no I/O error" witness_since r0 "$since"
admin 'crm_attribute -n maintenance-mode -D -q'
wait_cluster_idle 60

# --- a cold start in which one disk is up before the other begins
admin 'crm_resource -r c-disk-vm1 --meta -p target-role -v Stopped -Q' >/dev/null
wait_cluster_idle 120
since=$(now_ms)
nonce=$(witness_now r0 | cut -d' ' -f1)
admin 'crm_resource -r c-disk-vm1 --meta -p ordered -v true -Q
	crm_resource -r c-disk-vm1 --meta -d target-role -Q' >/dev/null
ok "the guest boots" wait_until "a reboot" 180 witness_rebooted r0 "$nonce"
ok "the first disk had no promotion score while alone" \
	no traced "$since" 'promotion-score disk-vm1 10$'
ok "nothing was migrated" no traced "$since" 'ferry-vm migrate-to'
admin 'crm_resource -r c-disk-vm1 --meta -d ordered -Q' >/dev/null
wait_cluster_idle 120
ok "the cluster is healthy" wait_until "a healthy cluster" 120 healthy
test_end
