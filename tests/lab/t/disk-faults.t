# SPDX-License-Identifier: GPL-2.0-or-later
# A fault in one node's files, addresses or disks stays local, and validation reports it.
# By hand, on a resource of this test's own, r7, whose minor differs between the nodes.
# shellcheck shell=sh disable=SC2016 # expanded on the nodes

. "${FERRY_LAB:?}/lib.sh"
test_lab disk-faults

RES=/etc/drbd.d/r7.res
drbd() { run_on "$1" "ferry-drbd $2 --drbd-resource r7 --timeout 60000"; }
gate() { run_on node2 "ferry-gate $1 --drbd-resource r7 --domain none"; }
both() {
	on -t 90 node1 "$1" >/dev/null 2>&1 &
	on -t 90 node2 "$1" >/dev/null 2>&1
	wait $!
}
state_is() { on node2 "grep -q '^ *8: .*$1' /proc/drbd"; }
becomes() { wait_until "r7 to be $1" 30 state_is "$1"; }
address() { on node2 "ip address $1 10.78.0.72/32 dev lo"; }

both "modprobe loop; truncate -s 8M /run/r7.img; losetup /dev/loop7 /run/r7.img
	sed 's/r1/r7/; /device /d; s,disk /dev.*,disk /dev/loop7;,; s/:7789/:7797/; s/0\.2:/0.72:/
		s/on node1 {/& volume 0 { device minor 7; }/
		s/on node2 {/& volume 0 { device minor 8; }/
		' /etc/drbd.d/r1.res | tee /run/r7.res >$RES"

# --- validation
on node2 "truncate -s 1M /run/small.img; losetup /dev/loop6 /run/small.img
	sed -i 's/loop7/loop6/; s/protocol C/protocol A/' $RES"
drbd node2 'validate --level 10'
for finding in 'protocol A' 'too small' 'metadata of r7/0'; do
	expect_result "one validation reports $finding, as this node's fault" 5 "$finding"
done
on node2 "losetup -d /dev/loop6; sed 's/protocol C/protocoll C/' /run/r7.res >$RES"
drbd node2 start
expect_result "a typo in its own file is reported with its line" 5 \
	"$RES:$(on node2 "sed -n /protocoll/= $RES"): Parse error"
both "cp /run/r7.res $RES; drbdadm create-md --force r7"

# --- from here on, node2 has a typo in another resource; and at first it lacks its address
on node2 'echo "resource other { protocoll C;" >/etc/drbd.d/other.res'
drbd node2 'validate --level 10'
expect_result "neither another resource's typo nor a missing address fails validation" 0 \
	'lacks the address'
both 'ferry-drbd start --drbd-resource r7 --instance disk-r7'
drbd node2 'monitor --instance disk-r7'
expect_result "the disk starts, and a missing peer is no failure" 0 Secondary
ok "a node attribute reports the missing peer" \
	wait_until "the attribute" 30 degradation_is node2 r7 standalone
address add
drbd node2 monitor
ok "the monitor reconnects DRBD when the address is back" becomes cs:Connected
on node1 'drbdadm new-current-uuid --clear-bitmap r7/0'
becomes UpToDate/UpToDate
on node2 \
	"dmsetup remove ferry-r7-0
	sed -i 's,handlers {,& split-brain \"touch /run/r7.split\";,' $RES"
drbd node2 'monitor --instance disk-r7'
expect_result "a gate that was removed is no failure" 0 redundant
ok "the monitor has recreated the gate" on node2 'dmsetup table ferry-r7-0 | grep -q error'
ok "the attribute is removed" wait_until "the attribute's removal" 30 degradation_is node2 r7 none

# --- from here on, its own file has a typo too
on node2 "echo '}' >>$RES"
drbd node2 promote
drbd node2 monitor
expect_result "with a typo in its own file, it is promoted and monitored" 8 \
	'last valid configuration'

# --- data that reaches the disk's end
on node2 "printf 'label: gpt\n,2M\n' | sfdisk -q --no-reread --no-tell-kernel /dev/drbd8"
gate 'validate --level 10'
expect_result "validation reports a GPT that the gate would cut short" 1 \
	'gpt reaches into the last MiB'
gate open
expect_result "the gate is not opened" 1 'gpt reaches into the last MiB'
sum=$(on node2 'wipefs -qaf /dev/drbd8; mke2fs -qF -t ext4 /dev/drbd8; md5sum /dev/drbd8')
drbd node2 'owner-init --yes'
expect_result "owner-init refuses a file system that fills the disk" 1 \
	'ext4 reaches into the last MiB'
is "the refused owner-init writes nothing" "$(on node2 'md5sum /dev/drbd8')" "$sum"
on node2 'dmsetup reload ferry-r7-0 --table "0 8192 error"; dmsetup resume ferry-r7-0'
gate open
expect_result "a growing gate refuses a file system that fills the disk" 1 \
	'ext4 reaches into the last MiB'
on node2 'dmsetup remove ferry-r7-0; dd if=/dev/zero of=/dev/drbd8 bs=1M count=1 status=none
	printf "LUKS\272\276\0\1" | dd of=/dev/drbd8 conv=fsync status=none'
drbd node2 'owner-init --yes'
expect_result "data of unknown size is refused" 1 'crypto_LUKS may reach'
drbd node2 'owner-init --yes --data-size 4194304'
gate open
expect_result "the gate opens after owner-init --data-size" 0
agent_run node2 gate stop drbd_resource=r7 domain=../x hypervisor=typo
agent_expect "the gate's stop succeeds with invalid parameters" 0
gate monitor
expect_result "the stop with invalid parameters has closed the gate" 7

# --- a split brain while the address is missing
on node1 'drbdsetup disk-options 7 --fencing=dont-care'
on node2 'drbdsetup disk-options 8 --fencing=dont-care'
address del
becomes cs:StandAlone
wait_until "node1 to lose its peer" 30 on node1 'drbdadm primary r7 2>/dev/null'
on node1 'dd if=/dev/zero of=/dev/drbd7 bs=4k count=1 conv=fsync status=none; drbdadm secondary r7'
on node2 'dd if=/dev/zero of=/dev/drbd8 bs=4k count=1 conv=fsync status=none'
address add
drbd node2 monitor
# node1 may see the split brain and hang up before node2 has seen it
split() { on node2 'test -e /run/r7.split' || { on node1 'drbdadm connect r7'; false; }; }
ok "the kernel calls the handlers in spite of the typos" wait_until "the handler" 30 split
becomes cs:StandAlone
since=$(now_ms)
drbd node2 monitor
ok "after a split brain the monitor does not connect" no traced "$since" 'reconnected r7'

gate open
run_on node2 \
	'exec 3</dev/drbd8
	sleep 2 & exec ferry-drbd stop --drbd-resource r7 --instance disk-r7 3<&-'
expect_result "stop succeeds despite the typos, an unused open gate and a passing reader" 0
drbd node2 monitor
expect_result "the disk is down after the stop" 7

both "rm -f /etc/drbd.d/other.res; cp /run/r7.res $RES; dmsetup remove ferry-r7-0
	ferry-drbd stop --drbd-resource r7 --instance disk-r7
	losetup -d /dev/loop7; rm -f $RES /run/r7.* /run/small.img"
address del
test_end
