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

# restart_until_checked: begin a restart on node1, as $restarting, and stop it after its checks
restart_until_checked() {
	inject node1 ferry restart-checked stop
	on -t 400 node1 'ferry restart vm1' >/dev/null 2>&1 &
	restarting=$!
	must "the command has checked the guest" \
		wait_until "that" 60 injected node1 ferry restart-checked
}

# restart_in_migration SOURCE TARGET: let a restart ask for the stop during that migration
restart_in_migration() {
	inject "$1" ferry-vm precopy-running stop
	restart_until_checked
	admin "crm resource move vm1 $2" >/dev/null 2>&1
	must "a migration begins" wait_until "that" 60 injected "$1" ferry-vm precopy-running
	continue_helper node1 ferry
	must "the command asks for the stop" \
		wait_until "that" 60 prints vm1-ferry-hold admin 'cibadmin -Q -o resources'
	continue_helper "$1" ferry-vm
}

# has_booted DESCRIPTION BOOTS: assert that the restart succeeds, with so many boots in all
has_booted() {
	wait $restarting
	is "$1: the command succeeds" $? 0
	ok "$1: the guest writes" ledger_writes vm1
	is "$1: it has booted once" "$(boots)" "$2"
}

since=$(now_ms)
restart_in_migration node1 node2
has_booted "in a migration" 2
ok "the stop has saved the guest" traced "$since" " checkpoint-written"

inject node1 ferry-vm checkpoint-recorded stop
restart_in_migration node2 node1
must "the guest is saved, but not yet stopped" \
	wait_until "that" 120 injected node1 ferry-vm checkpoint-recorded
on node1 'pkill -KILL -x ferry'
wait $restarting
restart_until_checked
continue_helper node1 ferry-vm
continue_helper node1 ferry
has_booted "run again" 3

restart_until_checked
continue_helper node1 ferry
has_booted "undisturbed" 4

restart_until_checked
on node2 'pkill -x sshd'
continue_helper node1 ferry
has_booted "with a silent peer" 5
ok "no acknowledged write is lost" ledger_is_sound vm1
test_end
