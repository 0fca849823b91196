# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# Random commands of an administrator, with random faults while they run, on three guests. After
# each, the cluster must return to health by the advice of ferry status alone. The guests' own
# acknowledgements show lost writes, second copies and lost memory: see lib/ledger.sh.
#
# FERRY_LAB_SEED and FERRY_LAB_STEPS choose the steps. FERRY_LAB_REPLAY names a file of steps
# instead, as this test prints them. A seed repeats the steps, but not their races.

. "${FERRY_LAB:?}/lib.sh"
. "$FERRY_LAB/lib/random.sh"
FERRY_LAB_DISK_MIB=2048
test_lab random
seed=${FERRY_LAB_SEED:-1}

draw_steps() {
	random_state=$((seed * 1000003 % 2147483646 + 1))
	for _ in $(seq "${FERRY_LAB_STEPS:-100}"); do
		draw verb $VERBS
		draw guest $GUESTS
		draw desk $NODES
		draw fault $FAULTS
		draw victim $NODES
		draw delay 0.5 1 2 3 4 5 6 8 10 14
		draw daemon attrd based controld execd fenced schedulerd
		echo "$verb $guest $desk $fault $victim $delay $daemon"
	done
}

{ ssh_up && vg_up && admin "crm_resource -r fencing -p pcmk_delay_base -v 'node1:5s;node2:0s'"; } ||
	bail_out "cannot prepare the nodes"
for guest in $GUESTS; do
	draw_node=node$((${guest#vm} % 2 + 1))
	{ ledger_start $draw_node $guest && convert $draw_node $guest >/dev/null; } ||
		bail_out "$guest does not run"
done
on_each "$NODES" sync

diag "seed $seed; a step is: VERB GUEST DESK FAULT VICTIM DELAY DAEMON"
draw_steps >"$FERRY_LAB_DIR/steps"
step=0
while read -r verb guest desk fault victim delay daemon <&3; do
	step=$((step + 1))
	(take_step) >"$FERRY_LAB_DIR/witness.step$step" 2>&1 3<&-
	result=$?
	[ $result = 0 ] || diag "$(cat "$FERRY_LAB_DIR/witness.step$step")"
	must "$verb $guest $desk $fault $victim $delay $daemon" test $result = 0
done 3<"${FERRY_LAB_REPLAY:-$FERRY_LAB_DIR/steps}"
must "there were steps" test $step -gt 0

for guest in $GUESTS; do
	ok "$guest reads all of its sectors" ledger_writes $guest
	ok "$guest has lost no write" ledger_is_sound $guest
	ok "$guest has equal replicas" has_equal_replicas $guest
	ok "$guest never had two Primaries" never_two_primaries "$(drbd_of $guest)"
done
ok "DRBD has seen no split brain" no_split_brain
test_end
