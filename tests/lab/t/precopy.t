# SPDX-License-Identifier: GPL-2.0-or-later
# wants: faults
# A migration that does not converge: each value of migration_convergence, behind a gate and on
# shared storage. Whichever process is killed after the pause, the guest is resumed.

. "${FERRY_LAB:?}/lib.sh"
test_begin precopy

matches() { printf '%s\n' "$1" | grep -qE -- "$2" || { printf '%s\n' "$1"; return 1; }; }
# migrate_directly CONVERGENCE [MS]: migrate vm2 without Pacemaker; the output and exit code are in
# the file $answer
answer=$FERRY_LAB_DIR/by-hand
migrate_directly() {
	since=$(now_ms)
	on -t 150 "$at" \
		"ferry-vm migrate-to --config /etc/ferry/vm2.xml --gate r1 --target $to \
		--migration-transport tcp --migration-bandwidth 8 --timeout ${2:-60000} \
		--migration-convergence $1 2>&1; echo code \$?" >"$answer"
	wait_until "the worker's end" 60 no \
		on "$at" 'pgrep -f "[f]erry-vm (migrate-to|--agent migrate_to)" >/dev/null'
}
is_running() { [ "$(on "$1" "virsh -q domstate $2" | head -n 1)" = running ]; }
# check_memory_kept WHAT RESOURCE
check_memory_kept() {
	witness_ticks "$2" 5
	ok "$1: $(witness_since "$2" "$since")" witness_since "$2" "$since"
}

WITNESS_OPTIONS='--defsym CHURN=1'
guest_prepare vm2 r1
witness_watch r1
ferry_config vm2 r1 |
	sed 's/migration_transport=tcp/& migration_bandwidth=8 migration_convergence=pause/
	s/op migrate_to interval=0 timeout=600s/op migrate_to interval=0 timeout=60s/' \
	>"$FERRY_LAB_DIR/vm2.crm"
crm_load "$FERRY_LAB_DIR/vm2.crm"
ok "a busy guest, vm2, runs" witness_ticks r1 5 120
wait_cluster_idle 120
at=$(locate_resource vm2)
to=$(peer_of "$at")

# --- migration_convergence=none
migrate_directly none 40000
ok "none: the migration fails, and reports figures and hints" matches "$(cat "$answer")" \
	'dirty rate [0-9.]+ MiB/s, transfer rate [0-9.]+ MiB/s; '\
'after [0-9]+ s [0-9.]+ MiB of .* were dirty; .*pause would pause the domain.*'\
'(the guest continues on the source|the rollback follows)'
ok "none: the exit code is 1" matches "$(cat "$answer")" '^code 1$'
ok "none: the guest was not paused" no traced "$since" "$at ferry-vm migrate-to precopy-paused"
ok "none: the limit has risen to migration_downtime" \
	traced "$since" "$at ferry-vm migrate-to limit-raised vm2: 300 ms"
is "none: no low limit is left behind" "$(on "$at" 'virsh -q migrate-getmaxdowntime vm2')" 300
check_memory_kept "none: the guest keeps running" r1

# --- killed after the pause
# The cancellation waits for a moment that is safe for QEMU. On a busy node, the rest of the memory
# would have arrived by then, so the transfer is slowed before the worker is killed.
inject "$at" ferry-vm precopy-paused stop
since=$(now_ms)
migrate_directly pause &
hand=$!
ok "pause, worker killed: the worker dies after the pause" on -t 150 "$at" \
	'until worker=$(pgrep -r T -x ferry-vm); do sleep 0.1; done
	virsh -q migrate-setspeed vm2 1 && kill -KILL $worker'
wait "$hand"
ok "pause, worker killed: the agent reports where the guest is" matches "$(cat "$answer")" \
	'vm2: the migration worker died; the guest continues on the source'
is "pause, worker killed: no low limit is left behind" \
	"$(on "$at" 'virsh -q migrate-getmaxdowntime vm2')" 300
check_memory_kept "pause, worker killed: the guest keeps running" r1

# The migration ends just before the pause, so libvirt records a pause by the user, and no helper
# survives to undo it.
inject "$at" ferry-vm precopy-paused stop
since=$(now_ms)
migrate_directly pause &
hand=$!
ok "pause, too late: the worker is paused" wait_until "the worker to pause the guest" 120 \
	injected "$at" ferry-vm precopy-paused
wait_until "the worker to stop" 60 \
	on "$at" 'pgrep -r T -f "[f]erry-vm (migrate-to|--agent migrate_to)"'
on "$at" 'virsh -q domjobabort vm2'
ok "pause, too late: libvirt resumes the guest when the migration has failed" \
	wait_until "vm2 to resume" 60 is_running "$at" vm2
on "$at" 'virsh -q suspend vm2; kill -KILL $(pgrep -f "[f]erry-vm (migrate-to|--agent migrate_to)")'
wait "$hand"
ok "pause, too late: the next monitor resumes the guest" \
	wait_until "vm2 to resume" 60 is_running "$at" vm2
ok "pause, too late: the monitor attributes the pause to the migration" \
	traced "$since" "$at ferry-vm monitor pause-adopted"
check_memory_kept "pause, too late: the guest keeps running" r1

# --- migration_convergence=pause
since=$(now_ms)
on node3 "crm resource migrate vm2 $to" >/dev/null 2>&1
ok "pause: the migration completes" wait_until "vm2 on $to" 180 is_on vm2 "$to"
wait_cluster_idle 120
ok "pause: the guest was paused for the migration" \
	traced "$since" "$at ferry-vm migrate-to precopy-paused"
check_memory_kept "pause: the guest kept its memory" r1
ok "pause: the downtime is logged, beside the limit" traced "$since" \
	"$to ferry-[a-z]* [a-z-]* downtime vm2: [0-9]+ ms, migration_downtime 300 ms"
ok "$(never_two_primaries r1 "$test_start")" never_two_primaries r1 "$test_start"
ok "vm2 can be deleted" ferry_down vm2
rm -f "$FERRY_LAB_DIR/vm2.crm"

# --- without a gate, where libvirt alone resumes it on the target
shared_up vm3
run_helper() { # NODE VERB OPTION...: as the agent would call it
	node=$1 verb=$2
	shift 2
	on -t 150 "$node" \
		"ferry-vm $verb --config /etc/ferry/vm3.xml --migration-transport tcp --node $node \
		--timeout 60000 $* 2>&1"
}
ok "a busy guest on shared storage runs" run_helper node1 start --peers "'node1 node2'"
witness_ticks vm3 5 60
since=$(now_ms)
ok "shared: the migration completes" \
	run_helper node1 migrate-to --target node2 --migration-bandwidth 8 \
	--migration-convergence pause
ok "shared: the guest was paused for the migration" \
	traced "$since" "node1 ferry-vm migrate-to precopy-paused"
ok "shared: the guest runs on the target" is_running node2 vm3
ok "shared: the downtime is logged" matches "$(run_helper node2 migrate-from --source node1)" \
	'vm3: migration downtime [0-9]+ ms .the limit'
check_memory_kept "shared: the guest kept its memory" vm3

# --- auto-converge, the default. The throttling needed depends on the host
# (tests/bench/precopy), so after two steps a longer pause is allowed.
since=$(now_ms)
run_helper node2 migrate-to --target node1 --migration-bandwidth 8 >"$answer" &
hand=$!
ok "auto-converge: the vCPUs are throttled in steps" wait_until "the throttling" 60 \
	grep -q 'throttling vCPUs by [3-9]0%' "$answer"
on node2 'virsh -q migrate-setmaxdowntime vm3 60000'
wait "$hand"
is "auto-converge: the migration completes" $? 0
ok "auto-converge: the guest runs on the target" is_running node1 vm3
check_memory_kept "auto-converge: the guest kept its memory" vm3
ok "shared: the guest can be stopped" run_helper node1 stop --stop-mode destroy
shared_down
unset WITNESS_OPTIONS
witness_unwatch
witness_watch r0
test_end
