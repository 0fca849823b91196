# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# wants: faults
# Pacemaker begins to migrate a guest just before ferry restart has it stopped. That stop saves the
# guest's memory. The command must boot the guest all the same, and otherwise only once.

. "${FERRY_LAB:?}/lib.sh"
test_lab lifecycle-restart
{ ssh_up && vg_up && ledger_start node1 vm1; } || bail_out "the ordinary guest does not start"
must "convert" convert_guest node1 vm1 --network 10.78.0.0/24

boots() { grep ^boot- "$FERRY_LAB_DIR/witness.vm1" | cut -d' ' -f1 | sort -u | wc -l; }

since=$(now_ms)
inject node1 ferry restart-checked stop
inject node1 ferry-vm precopy-running stop
on -t 400 node1 'ferry restart vm1' >/dev/null 2>&1 &
restarting=$!
must "the command has checked the guest" wait_until "that" 60 injected node1 ferry restart-checked
admin 'crm resource move vm1 node2' >/dev/null 2>&1
must "a migration begins" wait_until "that" 60 injected node1 ferry-vm precopy-running
continue_helper node1 ferry
must "the command asks for the stop" \
	wait_until "that" 60 prints vm1-ferry-hold admin 'cibadmin -Q -o resources'
continue_helper node1 ferry-vm
wait $restarting
is "the command succeeds" $? 0
ok "the stop has saved the guest" traced "$since" " checkpoint-written"
ok "the guest writes" ledger_writes vm1
is "it has booted once" "$(boots)" 2

succeeds "an undisturbed restart" node1 restart vm1
ok "the guest writes" ledger_writes vm1
is "it has booted once more" "$(boots)" 3

# restart_unheard NODE SILENT: restart on NODE, while SILENT stops answering after the check
restart_unheard() {
	inject "$1" ferry restart-checked stop
	on -t 400 "$1" 'ferry restart vm1' >"$FERRY_LAB_DIR/restart.out" 2>&1 &
	restarting=$!
	must "the command has checked the guest" \
		wait_until "that" 60 injected "$1" ferry restart-checked
	on "$2" 'pkill -x sshd'
	continue_helper "$1" ferry
	wait $restarting
	rc=$? output=$(cat "$FERRY_LAB_DIR/restart.out")
	must "$2 answers again" ssh_up
}

restart_unheard node2 node1
is "a boot is reported although another node is silent" "$rc" 0
restart_unheard node1 node2
is "but not if the guest's node is, which may have saved it" "$rc" 1
ok "the command says so" prints "may have been restored" echo "$output"
ok "the guest writes" ledger_writes vm1
ok "no acknowledged write is lost" ledger_is_sound vm1
test_end
