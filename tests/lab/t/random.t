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

guests_up
diag "seed $seed; a step is: VERB GUEST DESK FAULT VICTIM DELAY DAEMON"
draw_steps >"$FERRY_LAB_DIR/steps"
while read -r verb guest desk fault victim delay daemon <&3; do
	assert_step
done 3<"${FERRY_LAB_REPLAY:-$FERRY_LAB_DIR/steps}"
must "there were steps" test $step -gt 0
assert_replicas
test_end
