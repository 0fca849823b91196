# SPDX-License-Identifier: GPL-2.0-or-later
# The gate on real device-mapper and real DRBD: every state that a crash can leave, made by hand and
# brought to each goal, and what is refused before anything is changed.
# shellcheck shell=sh disable=SC1091,SC2016 # expanded on the nodes
# On r1, which no cluster resource uses; the guest on r0 continues meanwhile.

. "${FERRY_LAB:?}/lib.sh"
[ -n "${FERRY_TEST_ALONE:-}" ] || test_begin gate

GATE=ferry-r1-0
disk() { run_on "$1" "ferry-drbd $2 --drbd-resource r1 --timeout 60000"; }
gate() { run_on node1 "ferry-gate $1 --drbd-resource r1 ${2---domain gatetest} --timeout 20000"; }
# dm COMMAND...: dmsetup by hand on node1, where no udev runs
dm() { on node1 "DM_DISABLE_UDEV=1 dmsetup $*"; }
table() { on node1 "dmsetup table $GATE 2>/dev/null"; }
# gate_state: "open", "closed" and so on, with what else is wrong; from dmsetup, not from Ferry
gate_state() {
	on node1 "t=\$(dmsetup table $GATE 2>/dev/null) || { echo absent; exit; }
		set -- \$t
		case \$3 in linear) s=open ;; error) s=closed ;; *) s=\${3:-none} ;; esac
		dmsetup info -c --noheadings -o suspended $GATE | grep -q Suspended &&
			s=\$s,suspended
		dmsetup info $GATE | grep -q 'Tables present:.*INACTIVE' && s=\$s,loaded
		echo \$s"
}
in_sync() { on node1 'drbdadm dstate r1' | grep -q '^UpToDate/UpToDate'; }
holders() { on node1 'ls /sys/block/drbd1/holders'; }

for node in node1 node2; do
	on -t 60 $node \
		"dmsetup remove $GATE 2>/dev/null
		ferry-drbd stop --drbd-resource r1 --timeout 60000" >/dev/null 2>&1
done
for node in node1 node2; do
	on -t 90 $node 'ferry-drbd start --drbd-resource r1 --timeout 60000' >/dev/null 2>&1 &
	starting="${starting:-} $!"
done
# shellcheck disable=SC2086 # words
wait $starting
wait_until "r1 in sync" 60 in_sync
sectors=$(($(on node1 'cat /sys/block/drbd1/size') - 2048))
error="0 $sectors error"
linear="0 $sectors linear 147:1 0"

# --- on a Secondary ---
gate monitor ''
expect_result "a closed gate: monitor says 7" 7
gate open
expect_result "the gate is not opened on a Secondary" 1 'closed: DRBD is Secondary'
is "the refused open leaves the gate closed" "$(gate_state)" closed
run_on node1 "dd if=/dev/mapper/$GATE of=/dev/null bs=512 count=1 iflag=direct"
expect_result "a read through a closed gate fails" 1 'Input/output error'
run_on node1 "dd if=/dev/zero of=/dev/mapper/$GATE bs=512 count=1 oflag=direct"
expect_result "a write through a closed gate fails" 1 'Input/output error'

# status_field FILTER: apply a jq filter to volume 0 of the last status
status() { gate 'status --json' ''; }
status_field() { printf '%s\n' "$output" | jq -r ".volumes[0] | $1"; }
status
expect_result "status of a closed gate" 0
is "status shows a closed gate without a device or openers" \
	"$(status_field '"\(.state) \(.maps_to) \(.openers) \(.holder)"')" "closed null 0 null"
is "status shows the gate's length" "$(status_field .sectors)" "$sectors"

# --- open, close, again and again ---
disk node1 promote
expect_result "the disk is promoted" 0
gate open
expect_result "open succeeds" 0
is "a linear table onto DRBD, without the owner record's MiB" "$(table)" "$linear"
gate open
expect_result "a second open succeeds" 0
gate monitor ''
expect_result "monitor says 0" 0
status
expect_result "status of an open gate" 0
is "status shows an open gate, with the DRBD device and its length" \
	"$(status_field \
	'"\(.state) \(.suspended) \(.maps_to.device) '\
'\(.maps_to.major):\(.maps_to.minor) \(.maps_to.sectors)"')" \
	"open false /dev/drbd1 147:1 $((sectors + 2048))"
run_on node1 "exec 9</dev/mapper/$GATE; ferry-gate status --drbd-resource r1"
expect_result "status names a process that has it open" 0 '^  open       1 time: process [0-9]+ '
is "the gate has Ferry's UUID" "$(dm info -c --noheadings -o uuid $GATE)" FERRY-r1-0
disk node1 demote
expect_result "DRBD cannot be demoted below an open gate" 1 "$GATE"

# --- the owner record's area ---
on node1 "dd if=/dev/urandom of=/tmp/owner bs=1M count=1 status=none
	dd if=/tmp/owner of=/dev/drbd1 oflag=seek_bytes,direct \
		seek=$((sectors * 512)) bs=1M status=none"
run_on node1 \
	"dd if=/dev/zero of=/dev/mapper/$GATE oflag=seek_bytes,direct \
		seek=$((sectors * 512)) bs=4096 count=1"
expect_result "the guest cannot write behind the end of its gate" 1 'No space left'
run_on node1 \
	"dd if=/dev/drbd1 iflag=skip_bytes,direct \
		skip=$((sectors * 512)) bs=1M count=1 status=none | cmp - /tmp/owner"
expect_result "the owner record's MiB is unchanged" 0
on node1 \
	"dd if=/dev/zero of=/dev/drbd1 oflag=seek_bytes,direct \
		seek=$((sectors * 512)) bs=1M count=1 status=none"

# --- closing flushes ---
on node1 "dd if=/dev/urandom of=/tmp/data bs=1M count=8 status=none
	dd if=/tmp/data of=/dev/mapper/$GATE bs=1M status=none"
gate close
expect_result "close, with dirty pages in the cache of the gate" 0
is "the closed gate has an error table of the same length" "$(table | sed 's/ *$//')" "$error"
none "nobody holds the DRBD device" holders
run_on node1 'dd if=/dev/drbd1 iflag=direct bs=1M count=8 status=none | cmp - /tmp/data'
expect_result "what was written is on the disk" 0
gate close
expect_result "a second close succeeds" 0
run_on node1 "dd if=/dev/mapper/$GATE of=/dev/null bs=4096 count=1"
expect_result "a buffered read through a closed gate fails" 1 'Input/output error'

# --- every state, to each goal ---
# set_gate_state STATE: the gate as a crash may leave it
set_gate_state() {
	on node1 "DM_DISABLE_UDEV=1; export DM_DISABLE_UDEV
		dmsetup resume $GATE 2>/dev/null; dmsetup clear $GATE 2>/dev/null
		dmsetup remove $GATE 2>/dev/null
		new() { dmsetup create $GATE -u FERRY-r1-0 --table \"\$1\"; }
		case $1 in
		absent) ;;
		closed) new '$error' ;;
		open) new '$linear' ;;
		closed,suspended) new '$error'; dmsetup suspend $GATE ;;
		open,suspended) new '$linear'; dmsetup suspend $GATE ;;
		closed,loaded) new '$error'; dmsetup load $GATE --table '$linear' ;;
		open,loaded) new '$linear'; dmsetup load $GATE --table '$error' ;;
		closed,suspended,loaded) new '$error'; dmsetup load $GATE --table '$linear'
			dmsetup suspend $GATE ;;
		open,suspended,loaded) new '$linear'; dmsetup load $GATE --table '$error'
			dmsetup suspend $GATE ;;
		none) dmsetup create $GATE -u FERRY-r1-0 --notable ;;
		esac"
}
# while_changing VOLUME: run the monitor while a command is slow to change that volume
while_changing() {
	run_on node1 "cd /run/ferry/lock && echo $1 >r1.changing &&
		flock -o r1.volumes ferry-gate monitor --drbd-resource r1 --timeout 4000"
}
set_gate_state open,loaded
while_changing 0
expect_result "the monitor excuses half a gate whose volume is changing" 0
while_changing 1
expect_result "... but no other" 1 "the gate $GATE is"
for state in absent closed open closed,suspended open,suspended closed,loaded open,loaded \
	closed,suspended,loaded open,suspended,loaded; do
	set_gate_state $state
	is "made by hand: $state" "$(gate_state)" $state
	case $state in
	open) code=0 ;;
	open,*) code=1 ;;
	*) code=7 ;;
	esac
	gate monitor ''
	expect_result "$state: monitor says $code" $code
	gate open
	expect_result "$state: opens" 0
	is "$state: is open" "$(gate_state)" open
	set_gate_state $state
	case $state in absent) word=null ;; *,*) word=half ;; *) word=$state ;; esac
	status
	is "$state: status says $word" "$rc $(status_field .state)" "0 $word"
	is "$state: status does not change the gate" "$(gate_state)" "$state"
	gate close
	expect_result "$state: closes" 0
	case $state in
	absent) is "$state: stays absent" "$(gate_state)" absent ;;
	*) is "$state: is closed" "$(gate_state)" closed ;;
	esac
	none "$state: DRBD is released" holders
done
set_gate_state none
gate monitor ''
expect_result "a device without a table: monitor says 7" 7
gate close
expect_result "a device without a table: close succeeds" 0
gate open
expect_result "a device without a table: open succeeds" 0
set_gate_state none
disk node1 demote
expect_result "a device without a table: DRBD can be demoted" 0
disk node1 promote

# --- refused ---
set_gate_state absent
dm create $GATE -u SOMEBODY --table "'$error'"
gate monitor ''
expect_result "a foreign device with the gate's name: monitor says 1" 1 SOMEBODY
gate status ''
expect_result "status reports the foreign device's UUID" 0 'foreign .*SOMEBODY'
gate open
expect_result "the foreign device is not opened" 1 'not a Ferry gate'
is "the foreign device is unchanged" "$(gate_state)" closed
dm remove $GATE
dm create $GATE -u FERRY-r1-0 --table "'0 $sectors zero'" 2>/dev/null && {
	gate open
	expect_result "a target that Ferry never makes is not opened" 1 'not a Ferry gate'
	dm remove $GATE
}
dm create $GATE -u FERRY-r1-0 --table "'0 $((sectors + 2048)) error'"
gate open
expect_result "an oversized gate is not opened, although the kernel would allow it" 1 'resized'
is "the oversized gate is still closed, not suspended, with no inactive table" \
	"$(gate_state)" closed
set_gate_state closed
run_on node2 "ferry-gate open --drbd-resource r1 --domain gatetest"
expect_result "the peer does not open while this node is Primary" 1 'closed: DRBD is Secondary'
gate close ''
expect_result "close needs no --domain" 0
gate open "--domain ../x"
expect_result "a domain name with ../ is refused" 6 'a name has'

# --- suspended I/O: close fails within its timeout, and the next one succeeds ---
gate open
on node1 'drbdadm suspend-io r1'
run_on node1 \
	"dd if=/dev/zero of=/dev/mapper/$GATE bs=4096 count=1 conv=notrunc status=none & sleep 0.2
	ferry-gate close --drbd-resource r1 --domain gatetest --timeout 4000"
expect_result "while DRBD's I/O is suspended, close fails within its timeout" 1 \
	'closing the gate.*in time|no answer within'
no_suspend=$(gate_state)
on node1 'drbdadm resume-io r1'
is "the gate was not left suspended" "${no_suspend%%,suspended*}" "$no_suspend"
gate close
expect_result "close succeeds after I/O has resumed" 0
is "the gate is closed after I/O has resumed" "$(gate_state)" closed
none "DRBD is released" holders

# --- the agent ---
agent() {
	run_on node1 \
		"env OCF_ROOT=/usr/lib/ocf OCF_RESKEY_drbd_resource=r1 OCF_RESKEY_domain=gatetest \
		OCF_RESKEY_CRM_meta_timeout=20000 /usr/lib/ocf/resource.d/ferry/gate $1"
}
agent monitor
expect_result "agent: closed" 7
agent start
expect_result "agent: start" 0
agent monitor
expect_result "agent: open" 0
agent stop
expect_result "agent: stop" 0
agent stop
expect_result "agent: stop again" 0
agent validate-all
expect_result "agent: validate-all" 0
agent meta-data
expect_result "agent: meta-data" 0 '<resource-agent name="gate"'
agent promote
expect_result "agent: an unimplemented action returns 3" 3

for node in node1 node2; do disk $node stop; done
is "the disk's stop removes the gate" "$(gate_state)" absent
[ -n "${FERRY_TEST_ALONE:-}" ] || none "nothing has failed" failures
test_end
