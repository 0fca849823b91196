#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Write access to a checkpoint store gives no control over what libvirt starts. Pruning keeps what
# it cannot read.
# shellcheck disable=SC2317 # functions are called by check()

# shellcheck source=tests/virt/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/virt/lib.sh"

store=/var/lib/ferry/checkpoint
authkey=/etc/corosync/authkey
xml=$tmp/vm1.xml
domain_xml vm1 >"$xml"

# vm WHAT CODE ACTION [PARAMETER=VALUE]...
vm() {
	what=$1 code=$2 action=$3
	shift 3
	returns "$what" "$code" "$action" config="$xml" stop_mode=checkpoint on_stale=fail \
		on_full=fail "$@"
}
verify() { "$builddir/ferry-vm" checkpoint verify --domain vm1; }
new_authkey() { head -c 256 /dev/urandom | install -m 400 /dev/stdin $authkey; }
resumed() { virsh dumpxml vm1 | grep -q '<rng' && [ "$(virsh -q domstate vm1)" = running ]; }
genuine() { rm -f $store/* /tmp/owned && cp "$tmp"/genuine/* $store; }

# The attacker's emulator. Its path is as long as QEMU's, so the image's header stays valid.
evil=/tmp/bin/qemu-system-x86_64
mkdir -m 755 /tmp/bin
printf '#!/bin/sh\nid >/tmp/owned\nexit 1\n' | install -m 755 /dev/stdin $evil
evil_image() { LC_ALL=C sed "s,/usr/bin/qemu-system-x86_64,$evil," "$tmp"/genuine/*.ram; }
forge() { evil_image | "$builddir/tests/virt/forge" $store vm1 "$@"; }
only_forged() { genuine && forge "$@" && find $store -type f ! -name 'vm1.ffffffff*' -delete; }

# expect_rejected WHAT REASON
expect_rejected() {
	vm "$1: start fails" 1 start
	expect_output "$1: with the reason" "$2"
	check "$1: the attacker's program has not run" not cat /tmp/owned
	check "$1: checkpoint verify fails" not verify
}

new_authkey
vm "start" 0 start
echo "<rng model='virtio'><backend model='builtin'/></rng>" >"$tmp/rng.xml"
check "hot-plug a device" virsh attach-device vm1 "$tmp/rng.xml"
vm "stop saves a checkpoint" 0 stop
check "the checkpoint verifies" verify
cp -a $store "$tmp/genuine"

only_forged
expect_rejected "unsigned" "has no signature"
only_forged guessed
expect_rejected "signed with another key" "has a bad signature"
genuine
evil_image >"$(echo $store/*.ram)"
expect_rejected "other data for the genuine manifest" "chunk 0"

genuine
chmod 644 $authkey
vm "validation reports an authkey that others can read" 5 validate-all OCF_CHECK_LEVEL=10
expect_output "the message names the file" $authkey
vm "the guest does not boot over a checkpoint that cannot be verified" 5 start on_stale=boot
chmod 400 $authkey

mkdir -p /etc/ferry && mv $authkey "$tmp/authkey" && new_authkey
expect_rejected "authkey replaced" "another $authkey"
mv "$tmp/authkey" /etc/ferry/authkey.old
check "the previous authkey can be kept for it" verify

genuine
check "add a forged checkpoint that is newer" forge
sed -i 's/>16</>24</' "$xml"
vm "it does not hide the genuine one" 0 start
check "the guest resumes with its hot-plugged device, although its XML was edited" resumed
check "the attacker's program has not run" not cat /tmp/owned

newer=$store/vm1.aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
unreadable=$store/vm1.bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb
sed 's/"format":./"format":99/' "$tmp"/genuine/*.json >$newer.json
mkfifo $unreadable.json
touch $newer.ram $unreadable.ram
rm $authkey /etc/ferry/authkey.old
vm "start in a cluster without an authkey" 0 start
check "creates the key in the CIB" cibadmin -Q -A "//template[@id='ferry-checkpoint-key']"
vm "stop in a cluster without an authkey" 0 stop
check "pruning keeps a checkpoint of a newer format" ls $newer.json $newer.ram
check "and an unreadable one" ls $unreadable.json $unreadable.ram
expect_output "and warns" "is not pruned"
check "but removes an older one" not ls $store/vm1.ffffffff*
rm -r $newer.* $unreadable.* "$tmp/genuine"
cp -a $store "$tmp/genuine"

only_forged guessed
expect_rejected "without an authkey" "has a bad signature"
genuine
new_authkey
vm "start with the key in the CIB, after an authkey was added" 0 start
check "the guest resumes" resumed

vm "stop" 0 stop
only_forged
vm "with on_stale=boot a forged checkpoint does not block the start" 0 start on_stale=boot
check "and is not used" not cat /tmp/owned

dead=checkpoint_store=$tmp/dead
vm "stop without a save" 0 stop stop_mode=destroy
rm $store/*
touch "$tmp/dead"
vm "a dead store does not prevent a boot if nothing was saved" 0 start on_stale=boot "$dead"
rm "$tmp/dead"
vm "it recovers, and takes a checkpoint" 0 stop "$dead"
mv "$tmp/dead" "$tmp/alive"
touch "$tmp/dead"
vm "now its failure prevents a boot" 1 start on_stale=boot "$dead"

# Another guest of the same name has a checkpoint, and a start was killed as it fetched a replica.
sed "s/$(domain_uuid vm1)/$(domain_uuid other)/" "$xml" >"$tmp/other.xml"
vm "a namesake starts" 0 start config="$tmp/other.xml"
vm "and is saved" 0 stop config="$tmp/other.xml"
namesake=$(ls $store)
cp "$tmp"/alive/* $store
mkdir -m 700 $store/replica-vm1
cp "$tmp"/alive/*.ram $store/replica-vm1
check "a discard by an ambiguous name is refused" \
	not "$builddir/ferry-vm" discard --domain vm1 --yes
check "a discard by the guest's XML" "$builddir/ferry-vm" discard --config "$xml" --yes
is "leaves only the other guest's checkpoint" "$(ls $store)" "$namesake"
vm "the guest boots beside it" 0 start on_stale=boot
is "and does not delete it as stale" "$(ls $store)" "$namesake"

discard() { "$builddir/ferry-vm" discard --config "$xml" --node node1 --yes "$@"; }
virsh -q suspend vm1 >/dev/null
check "a guest that its user has paused is not discarded" not discard
check "and can be resumed" virsh resume vm1

vm "it is saved" 0 stop
mkdir "$tmp/away"
for file in "$store"/*; do
	echo "$namesake" | grep -qxF "${file##*/}" || mv "$file" "$tmp/away"
done
rm -f $store/*
check "a discard while the checkpoint is out of reach" discard
cp "$tmp"/away/* $store
vm "which is not restored when it returns" 1 start
expect_output "because it is stale" "older than the disk"

# discard_away [OPTION]
discard_away() {
	mv "$store" "$tmp/gone" && discard "$@" && rm -rf "$store" && mv "$tmp/gone" "$store"
}
vm "it boots" 0 start on_stale=boot
vm "and is saved" 0 stop
check "a discard of this node's leftovers" discard_away --local
vm "spares the memory that is elsewhere" 0 start
vm "it is saved" 0 stop
cp -a $store "$tmp/one" && rm -rf "$tmp/genuine" && cp -a $store "$tmp/genuine" && forge
check "of two checkpoints, such a discard deletes none" not discard --local
rm -rf $store && mv "$tmp/one" $store
check "nor does another node's, in a shared directory" \
	"$builddir/ferry-vm" discard --config "$xml" --node node2 --local --yes
vm "so the guest can go on" 0 start
vm "it is saved" 0 stop
check "the node that has saved it discards it" discard --local
is "and then it is gone" "$(ls $store)" ""
vm "it boots" 0 start on_stale=boot

# A stop without quorum cannot name its checkpoint in the record.
vm "it is saved" 0 stop
cibadmin -Q -A "//template[@id='ferry-stamp-$(domain_uuid vm1)']" |
	sed -E 's/&quot;checkpoint&quot;:\{[^}]*\},//' >"$tmp/template"
check "the record does not name the checkpoint" not grep checkpoint "$tmp/template"
cibadmin -R -o resources -x "$tmp/template"
check "a discard" discard_away
vm "makes even that stale" 1 start
expect_output "with the reason" "older than the disk"

own=checkpoint_store=$tmp/own
vm "it boots with a store of its own" 0 start on_stale=boot "$own"
vm "it is saved" 0 stop "$own"
cibadmin -Q -A "//template[@id='ferry-stamp-$(domain_uuid vm1)']" |
	sed -E 's/&quot;checkpoint&quot;:\{[^}]*\},//' >"$tmp/template"
cibadmin -R -o resources -x "$tmp/template"
vm "with another store, it does not boot over an unnamed checkpoint" 5 start on_stale=boot
expect_output "the reason names the former store" "checkpoint_store='$tmp/own'"
vm "with that one it is restored" 0 start "$own"
vm "it is stopped without a save" 0 stop stop_mode=destroy
vm "then it boots with another store" 0 start

tap_end
