# SPDX-License-Identifier: GPL-2.0-or-later
# wants: faults
# With qemu-guest-agent, the clock is set after a restore, and frozen file systems are thawed
# whichever helper was killed. An agent that hangs costs only its timeout and a log line. A long
# suspension is simulated by setting the guest's clock back.

. "${FERRY_LAB:?}/lib.sh"
test_begin guest-agent

OUTPUT=$FERRY_LAB_DIR/output
set_param() { on node3 "crm_resource -r vm2 -p $1 -v $2" >/dev/null; }
set_clock_back() {
	linux_run "$at" vm2 "date -s @1000000000" && wait_until "the guest's clock to be old" 60 \
		clock_is_behind
}
clock_is_behind() { [ "$(linux_clock_lag "$at" vm2)" -gt 100000000 ]; }
clock_is_right() {
	behind=$(linux_clock_lag "$at" vm2); [ "$behind" -gt -60 ] && [ "$behind" -lt 60 ]
}
agent_responds() { on "$at" "virsh -q qemu-agent-command vm2 '{\"execute\":\"guest-ping\"}'"; }
# its clock writes to its file system all the time; a line may have been on its way to the console
lines() { on "$at" "grep -ac '^clock' /var/log/vm2.console"; }
wrote_since() {
	count=$(lines)
	[ -n "$count" ] || return 125
	[ "$count" -gt $(($1 + 1)) ]
}
writes() { wait_until "the guest to write to its files" 60 wrote_since "$(lines)"; }
writes_blocked() { before=$(lines) && linux_run "$at" vm2 "sleep 2" && no wrote_since "$before"; }

for node in $DATA_NODES; do on "$node" 'rm -f /var/log/vm2.console'; done
linux_agent_build || { echo "Bail out! no guest with an agent"; exit 1; }
ok "a Linux guest with its agent, vm2, boots on r1" linux_up vm2 r1 linux_agent_xml
at=$(locate_resource vm2)
ok "the guest agent responds" wait_until "the agent" 180 agent_responds
set_param stop_mode checkpoint
set_param checkpoint_freeze true
wait_cluster_idle 120

# --- checkpoint and restore: the file systems are frozen for the save, and thawed even by a start
# with checkpoint_freeze=false
since=$(now_ms)
ok "the guest's clock is set back" set_clock_back
on node3 "crm resource stop vm2" >/dev/null 2>&1
wait_cluster_idle 300
ok "with checkpoint_freeze=true a stop freezes the file systems" \
	traced "$since" "$at ferry-vm stop fs-frozen vm2"
set_param checkpoint_freeze false
on node3 "crm resource start vm2" >/dev/null 2>&1
wait_until "vm2 on $at" 240 is_on vm2 "$at"
wait_cluster_idle 240
ok "the file systems are thawed when the guest resumes" \
	traced "$since" "$at ferry-gate open fs-thawed vm2"
ok "the guest's clock is correct after the restore" wait_until "the guest's clock" 60 clock_is_right
ok "the clock was set when the gate opened" traced "$since" "$at ferry-gate open clock-set vm2"

# --- by the helpers, in maintenance mode. A save that is killed while the guest is held, followed
# by a start, simulates a suspension without writing and reading the memory.
enter_maintenance
vm="--config /etc/ferry/vm2.xml --gate r1 --node $at --migration-transport tcp"
save() {
	on -t 300 "$at" \
		"ferry-vm checkpoint save $vm --timeout 180000 --checkpoint-freeze true $*" 2>&1
}
restore() { on -t 300 "$at" "ferry-vm start $vm --timeout 120000" 2>&1; }
monitor() { on -t 100 "$at" "ferry-vm monitor --domain vm2 --timeout ${1:-30000}" 2>&1; }
kill_save_at() { inject "$at" ferry-vm "$1"; save >"$OUTPUT"; injected "$at" ferry-vm "$1"; }

ok "the guest's clock is set back before the killed save" set_clock_back
ok "the save is killed after the freeze" kill_save_at fs-frozen
ok "the frozen guest runs but cannot write" writes_blocked
ok "the guest agent is stopped while the file systems are frozen" \
	linux_run "$at" vm2 "killall -STOP qemu-ga"
monitor 15000 >"$OUTPUT"
is "the monitor reports the frozen guest as degraded" $? 190
ok "the exit reason names the frozen file systems" \
	grep -q "^ocf-exit-reason:vm2: file systems are still frozen.*virsh domfsthaw 'vm2'" \
	"$OUTPUT"
ok "the guest agent is continued" linux_run "$at" vm2 "killall -CONT qemu-ga"
ok "the next monitor thaws the file systems" monitor
ok "the monitor sets the guest's clock" wait_until "the guest's clock" 60 clock_is_right

# --- a save that fails leaves it running, and thawed
test_start=$(now_ms)
save --checkpoint-bandwidth 1 >"$OUTPUT" &
saving=$!
wait_until "the save to be under way" 120 \
	traced "$test_start" "$at ferry-vm checkpoint-save checkpoint-begin"
wait_until "its job to be aborted" 60 on "$at" "virsh -q domjobabort vm2"
wait $saving
is "a save that is aborted fails" $? 1
ok "the aborted save had frozen the file systems" \
	traced "$test_start" "$at ferry-vm checkpoint-save fs-frozen"
ok "the aborted save has thawed the file systems" \
	traced "$test_start" "$at ferry-vm checkpoint-save fs-thawed"

# --- a live migration passes sync_time on to the target
ok "the guest's clock is set back before migrate-from" set_clock_back
ok "migrate-from succeeds with sync_time=false" \
	on "$at" "ferry-vm migrate-from $vm --timeout 60000 --sync-time false"
ok "the save is killed while the guest is held and frozen" kill_save_at held
ok "opening the gate resumes the guest" on -t 300 "$at" \
	"ferry-gate open --drbd-resource r1 --domain vm2 --node $at --timeout 60000"
ok "opening the gate has thawed the file systems" writes
ok "with sync_time=false the clock is not set" clock_is_behind

# --- the guest agent hangs: save and restore succeed, and each logs a warning
ok "the guest agent is stopped before a save" linux_run "$at" vm2 "killall -STOP qemu-ga"
ok "the guest is held although its agent hangs" kill_save_at held
ok "the log reports that the file systems were not frozen" \
	grep -q '^warning: vm2: saving without freezing the file systems: ' "$OUTPUT"
restore >"$OUTPUT"
is "the guest is restored although its agent hangs" $? 0
is "one warning reports that the guest's clock is behind" \
	"$(grep -c '^warning: vm2: guest clock is behind .*virsh domtime .vm2. --now' "$OUTPUT")" 1
ok "the guest writes although its agent hangs" writes

# --- without a guest agent channel, the clock is not set and nothing is logged
has_channel() { prints guest_agent on "$at" 'virsh dumpxml vm2'; }
on "$at" "virsh -q detach-device-alias vm2 channel0 --live" >/dev/null 2>&1
ok "the guest agent channel is detached" wait_until "the channel's removal" 60 no has_channel
ok "the guest is held without an agent channel" kill_save_at held
restore >"$OUTPUT"
is "the guest is restored silently without an agent channel" "$? $(cat "$OUTPUT")" "0 "
ok "the guest writes without an agent channel" writes
ok "the clock is not set without an agent channel" clock_is_behind
witness_ticks r1 5 120
ok "the guest kept its memory throughout: $(witness_since r1 "$since")" witness_since r1 "$since"

on node3 'crm_resource -C' >/dev/null 2>&1
wait_cluster_idle 60
on node3 'crm_attribute -n maintenance-mode -D' >/dev/null
wait_cluster_idle 60
none "nothing has failed" failures
set_param stop_mode destroy
ok "vm2 can be deleted" ferry_down vm2
rm -f "$FERRY_LAB_DIR/vm2.crm" "$OUTPUT"
witness_unwatch
witness_watch r0
test_end
