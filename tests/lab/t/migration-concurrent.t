# SPDX-License-Identifier: GPL-2.0-or-later
# Three guests leave their node by a standby, one of them slowly. With the shipped configuration
# none is paused while another one is copied.

. "${FERRY_LAB:?}/lib.sh"
test_begin migration-concurrent

all_on() { is_on gate-vm1 "$1" && is_on gate-vm2 "$1" && is_on gate-vm3 "$1"; }
all_redundant() { redundant r0 && redundant r1 && redundant r2; }
# waits SINCE_MS: who was still paused when the copying of whom ended; then how many were paused and
# resumed
waits() {
	timeline "$1" | awk '
	$5 == "source-gone" { for (vm in paused) print vm, "waits for", $6; paused[$6] }
	$5 == "resumed" && ($6 in paused) { delete paused[$6]; moved++ }
	END { print moved + 0, "moved" }'
}

a=$(locate_resource vm1)
b=$(peer_of "$a")
ok "vm2 boots on r1" ferry_up vm2 r1
ok "vm3 boots on r2" ferry_up vm3 r2
wait_until "UpToDate replicas" 120 all_redundant
for vm in vm2 vm3; do
	wait_cluster_idle 120
	is_on $vm "$a" || on node3 "crm_resource --move -r $vm -N $a -Q" >/dev/null
	wait_until "$vm on $a" 180 is_on "gate-$vm" "$a"
	wait_cluster_idle 120
	on node3 "crm_resource --clear -r $vm -Q" >/dev/null
done
ok "vm1's migration bandwidth is limited" on node3 'crm_resource -r vm1 -p migration_bandwidth -v 1'
wait_cluster_idle 120
ok "all three guests are on $a" wait_until "all on $a" 120 all_on "$a"

since=$(now_ms)
on node3 "crm_standby -N $a -v on -q"
ok "all three guests migrate to $b" wait_until "all on $b" 300 all_on "$b"
wait_cluster_idle 120
is "no guest was paused during another's pre-copy" "$(waits "$since")" "3 moved"
for res in r0 r1 r2; do
	witness_ticks $res 5
	ok "$res: $(witness_since $res "$since")" witness_since $res "$since"
	ok "$(never_two_primaries $res "$test_start")" never_two_primaries $res "$test_start"
done
none "nothing has failed" failures

on node3 "crm_resource -r vm1 -d migration_bandwidth; crm_standby -N $a -D -q" >/dev/null
ok "$a has good replicas again" wait_until "UpToDate replicas" 120 all_redundant

# All migrations fail, because their port is in use. So the guests leave by checkpoints.
ssh_up || bail_out "ssh does not work"
on "$a" 'setsid socat TCP-LISTEN:49999,fork /dev/null </dev/null >/dev/null 2>&1 &'
for vm in vm1 vm2 vm3; do
	admin "crm_resource -r $vm -p migration_retries -v 0
		crm_resource -r $vm -p migration_port -v 49999" >/dev/null
done
wait_cluster_idle 120
since=$(now_ms)
on node3 "crm_standby -N $b -v on -q"
ok "after failed migrations, all three reach $a" wait_until "all on $a" 300 all_on "$a"
wait_cluster_idle 120
is "each was restored once" "$(timeline "$since" | grep -c "$a .* restored vm")" 3
for res in r0 r1 r2; do
	witness_ticks $res 5
	ok "$res has kept its memory" witness_since $res "$since"
done
on node3 "crm_standby -N $b -D -q" >/dev/null
wait_until "UpToDate replicas" 120 all_redundant

for vm in vm2 vm3; do ok "$vm can be deleted" ferry_down $vm; done
witness_unwatch
witness_watch r0
test_end
