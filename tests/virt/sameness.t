#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2317 # functions are called by until_true and check
#
# A name is not an identity: paths, servers and host names that mean something else on another host.
# That is node2, in namespaces of its own, with a real sshd and libvirtd, but without Pacemaker.
set -u
# shellcheck source=tests/virt/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/virt/lib.sh"
# shellcheck source=tests/agents.sh
. "$srcdir/tests/agents.sh"
for tool in sshd ssh ssh-keygen nsenter qemu-img qemu-nbd jq; do
	needs $tool "sameness of disks and hosts" || tap_end
done

ferry() { "$builddir/ferry" "$@" </dev/null >"$tmp/output" 2>&1; }
on2() { nsenter -t "$node2" -m -n -u "$@"; }
ferry2() { on2 "$builddir/ferry" "$@" </dev/null >"$tmp/output" 2>&1; }

# gives WHAT CODE TEXT COMMAND...: asserts the exit code of ferry or ferry2, and part of its output
gives() {
	what=$1 code=$2 text=$3
	shift 3
	"$@"
	rc=$?
	silent "$what" "$([ $rc = "$code" ] && grep -qF -- "$text" "$tmp/output" ||
		echo "exit code $rc: $(cat "$tmp/output")")"
}
lacks() { silent "$1" "$(grep -F -- "$2" "$tmp/output")"; }

# disk TYPE SOURCE: prints a <disk>
disk() {
	echo "<disk type='$1'><driver type='raw' cache='none'/>$2<target dev='vda'/></disk>"
}
image() { disk file "<source file='$1'/>"; }
# start DISK: vm1 runs on node1, as an ordinary guest
start() {
	virsh destroy vm1 >/dev/null 2>&1
	domain_xml vm1 "$1" >"$tmp/vm1.xml"
	virsh create "$tmp/vm1.xml" >"$tmp/output" 2>&1 ||
		bail_out "vm1 starts" "$(cat "$tmp/output")"
}

# Both hosts see /srv/shared, and each has its own /srv/local.
rm -rf /root/.ssh /etc/ssh/ssh_config.d/*
mkdir -p /root/.ssh /srv/shared /srv/local /srv/node1 /var/lib/ferry /var/lib/libvirt/images \
	/var/log/libvirt /etc/libvirt/hooks /etc/libvirt/qemu /etc/ferry
install_as ferry "$builddir/ferry"
ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519
cp /root/.ssh/id_ed25519.pub /root/.ssh/authorized_keys
echo "* $(cat /root/.ssh/id_ed25519.pub)" >/root/.ssh/known_hosts
echo '192.0.2.2 node2' >>/etc/hosts
# shellcheck disable=SC2016 # for the inner shell
unshare --mount --net --uts sh -ec 'hostname node2
	mount --bind /var/lib/ferry /srv/node1
	for dir in /run /srv/local /var/lib/ferry /var/lib/libvirt /var/lib/pacemaker \
		/var/log/libvirt /etc/libvirt/qemu /etc/libvirt/hooks; do
		mount -t tmpfs -o mode=755 node2 $dir
	done
	mkdir /run/sshd /var/lib/libvirt/images
	printf "%s\n" "127.0.0.1 localhost" "192.0.2.1 node1" "192.0.2.2 node2" >/run/hosts
	mount --bind /run/hosts /etc/hosts
	touch "$0/ready"
	exec sleep infinity' "$tmp" &
node2=$!
until_true 30 test -e "$tmp/ready" || bail_out "node2 has its namespaces" "see above"
ip link add eth0 type veth peer name eth0 netns "$node2"
ip address add 192.0.2.1/24 dev eth0 && ip link set eth0 up
on2 sh -c 'ip address add 192.0.2.2/24 dev eth0 && ip link set eth0 up && ip link set lo up'
set -- "$(command -v sshd)" -f /dev/null -h /root/.ssh/id_ed25519 -o StrictModes=no -o UsePAM=yes
mkdir -p /run/sshd
printf '%s required pam_permit.so\n' auth account session >/etc/pam.d/sshd
"$@" && on2 "$@"

# The hook fails a migration, and keeps the records that both ends have at that moment.
on2 sh -c 'cat >/etc/libvirt/hooks/qemu && chmod +x /etc/libvirt/hooks/qemu' <<EOF
#!/bin/sh
[ "\$2" = migrate ] || exit 0
cp /srv/node1/cross/vm1.json $tmp/source.json
cp /var/lib/ferry/cross/vm1.json $tmp/destination.json
cat >$tmp/incoming.xml
nsenter -t $$ -m cp /etc/libvirt/qemu/vm1.xml $tmp/defined.xml
exit 1
EOF
echo "host_uuid = \"$(domain_uuid node2)\"" >>/etc/libvirt/libvirtd.conf
on2 libvirtd </dev/null >>/var/log/libvirtd.log 2>&1 &
until_true 120 on2 virsh version >/dev/null 2>&1 ||
	bail_out "node2's libvirtd starts" "$(cat /var/log/libvirtd.log)"
truncate -s 1M /srv/shared/vm1.img /srv/local/vm1.img
on2 truncate -s 1M /srv/local/vm1.img

# --- The other end of a cross-cluster migration
record=/var/lib/ferry/cross/vm1.json
start "$(image /srv/local/vm1.img)"
gives "a migration fails" 1 "vm1 stays on this host" ferry migrate vm1 --to-cluster node2
check "the real destination is believed that it has no record left" test ! -e $record

# as_namesake DIR: the host whose state is in DIR becomes another one of the same name
as_namesake() { [ ! -e "$1/host-id" ] || mv "$1/host-id" "$1/host-id.real"; }
state2=/proc/$node2/root/var/lib/ferry

cp "$tmp/source.json" $record
as_namesake "$state2"
gives "a namesake of the destination leaves the state unknown" 1 "another host of that name" \
	ferry recover vm1
lacks "no hint advises --discard" --discard
check "the source keeps its record" test -e $record
mv "$state2/host-id.real" "$state2/host-id"
gives "the real destination settles it" 0 "is undone" ferry recover vm1

jq 'del(.host_id)' "$tmp/source.json" >$record
cp "$tmp/destination.json" "$state2/cross/vm1.json"
gives "a record without the host's ID is settled by the migration's" 0 "is undone" ferry recover vm1

# The memory has left, the destination is silent, and the administrator does not wait for it.
virsh destroy vm1 >/dev/null
# jq would round the log's checksum.
sed 's/"sent":false/"sent":true/' "$tmp/source.json" >"$tmp/sent.json"
sed 's/"host":"node2"/"host":"node9.invalid"/' "$tmp/sent.json" >$record
sed 's|</os>|<kernel>/nonexistent/kernel</kernel>&|' "$tmp/vm1.xml" >"$tmp/barred.xml"
check "a barred guest does not start" not virsh create "$tmp/barred.xml"
gives "that attempt does not cost its memory" 1 "may be paused on" ferry recover vm1
start "$(image /srv/local/vm1.img)"
virsh destroy vm1 >/dev/null
cp "$tmp/sent.json" $record
jq '.state = "arrived"' "$tmp/destination.json" >"$state2/cross/vm1.json"
gives "a guest that has run at the source since stays there" 0 "is undone" ferry recover vm1

# in_doubt FILTER: the source has a new log, and its record is changed by that filter of jq
in_doubt() {
	virsh destroy vm1 >/dev/null 2>&1
	echo rotated >/var/log/libvirt/qemu/vm1.log
	jq "$1" "$tmp/sent.json" >$record
	jq '.state = "arrived"' "$tmp/destination.json" >"$state2/cross/vm1.json"
}
in_doubt .
gives "a rotated log decides nothing" 1 "stays paused on node2" ferry recover vm1
in_doubt '.sent = false'
gives "nor after the sender's death" 1 "stays paused on node2" ferry recover vm1
gives "the administrator does" 0 "is undone" ferry recover vm1 --discard
in_doubt '.state = "committed" | .applied = true | .host = "node9.invalid"'
gives "a silent destination is not said to have it" 0 "has not confirmed that it has it" \
	ferry recover vm1 --discard
rm -f /var/lib/ferry/override/*

in_doubt '.log_size = 0 | .log_sum = 0 | .guest.instance = "vm1"'
cibadmin -C -o nodes -X '<node id="3" uname="node3"/>'
gives "without its lock, the source cannot hold its resource" 1 "delete its resources there" \
	ferry recover vm1
lock=ferry-job-$(printf vm1 | sha256sum | cut -c1-16)
cibadmin -C -o resources -X "<template id='$lock' class='ocf' provider='ferry' type='vm'
	description='domain=vm1,command=migrate --to-cluster,node=node1,nonce=$(printf %032d 1)'/>"
gives "a silent node of the source's cluster delays the commit" 1 "until node3 confirms" \
	ferry recover vm1
echo '192.0.2.2 node3' >>/etc/hosts
on2 sh -c 'mkdir -p /var/log/libvirt/qemu && echo starting up >>/var/log/libvirt/qemu/vm1.log'
ferry recover vm1
expect_output "so does a change of its log" "log of it has changed" "use --discard there"
check "the arrived memory is kept" grep -q arrived "$state2/cross/vm1.json"
check "the migration is not committed" not grep -s committed $record "$tmp/output"
cibadmin -D -o resources -X "<template id='$lock'/>"
cibadmin -M -o nodes -X '<node id="3" uname="node3.invalid"/>'
in_doubt '.state = "committed" | .guest.instance = "vm1"'
rm "$state2/cross/vm1.json"
ferry recover vm1
expect_output "a commit warns of an offline node" node3.invalid "delete the definition of vm1 there"
cibadmin -D -o nodes -X '<node id="3"/>'
rm -f $record

# The log is emptied while libvirt's job runs. A link shows whether the record is replaced again.
cat >"$tmp/rotate" <<EOF
truncate -s 0 /var/log/libvirt/qemu/vm1.log
timeout 20 sh -c 'until grep -q log_size.:0 $record; do sleep 0.2; done' || exit
ln $record /var/lib/ferry/rotated
sleep 3
stat -c %h $record >$tmp/links
EOF
on2 sed -i "2a nsenter -t $$ -m sh $tmp/rotate; exit 1" /etc/libvirt/hooks/qemu
start "$(image /srv/local/vm1.img)"
ferry migrate vm1 --to-cluster node2
check "the record follows a rotation during the migration" rm /var/lib/ferry/rotated
check "and is written only once for it" grep -x 2 "$tmp/links"
on2 sed -i 3d /etc/libvirt/hooks/qemu
virsh destroy vm1 >/dev/null

# The copy has been resumed by hand, and the source has aborted.
aborted() {
	on2 virsh -q create --paused "$tmp/vm1.xml" >/dev/null
	on2 truncate -s 0 /var/log/libvirt/qemu/vm1.log
	jq --argjson start "$(cut -d' ' -f22 "/proc/$(qemu_pid vm1)/stat")" '.qemu_start = $start |
		.state = "aborted" | .since_ms = 1 | .new_nvram = "/srv/shared/other.fd"' \
		"$tmp/destination.json" >"$state2/cross/vm1.json"
}
touch /srv/shared/other.fd
aborted
gives "a copy that has not written is deleted" 0 "is undone" ferry2 recover vm1
check "UEFI variables that Ferry has not created are kept" test -e /srv/shared/other.fd
aborted
on2 virsh qemu-monitor-command vm1 --hmp \
	'qemu-io -d /machine/peripheral/virtio-disk0/virtio-backend "aio_write 0 4k"' >/dev/null
gives "a paused copy that has written is kept" 1 "recover vm1 --discard" ferry2 recover vm1
on2 virsh -q destroy vm1 >/dev/null
gives "so is one that has been stopped" 1 "recover vm1 --discard" ferry2 recover vm1
on2 touch -d @0 /var/log/libvirt/qemu/vm1.log
gives "and one whose host has crashed, which logs nothing" 1 "recover vm1 --discard" \
	ferry2 recover vm1
gives "the advised command deletes it" 0 "is undone" ferry2 recover vm1 --discard
aborted
on2 virsh -q "destroy vm1; create --paused $tmp/vm1.xml" >/dev/null
gives "a copy that has been restarted is kept" 1 "recover vm1 --discard" ferry2 recover vm1
ferry2 recover vm1 --discard
cp "$tmp/destination.json" "$state2/cross/vm1.json"
on2 virsh -q "create $tmp/vm1.xml; destroy vm1" >/dev/null
gives "so is one that has run without a recorded arrival" 1 "vm1 --discard" ferry2 recover vm1
on2 truncate -s 0 /var/log/libvirt/qemu/vm1.log
gives "even if its log has been rotated" 1 "vm1 --discard" ferry2 recover vm1
on2 rm /var/log/libvirt/qemu/vm1.log
jq '.boot_id = "earlier"' "$tmp/destination.json" >"$state2/cross/vm1.json"
gives "or a crash has cost the whole log" 1 "vm1 --discard" ferry2 recover vm1
ferry2 recover vm1 --discard

jq '.state = "arrived"' "$tmp/destination.json" >"$state2/cross/vm1.json"
on2 qemu-img create -q -f qcow2 "$(jq -r '.guest.disks[0].dest' "$tmp/destination.json")" 1M
on2 sh -c 'echo starting up >/var/log/libvirt/qemu/vm1.log'
as_namesake /var/lib/ferry
gives "a namesake of the source leaves the guest in doubt" 1 "add --force" ferry2 recover vm1
lacks "no hint advises --discard" --discard
gives "--force keeps the guest" 0 "is complete" ferry2 recover vm1 --force
on2 virsh -q destroy vm1 >/dev/null
on2 virsh -q undefine vm1 >/dev/null

if needs swtpm_setup "the TPM state of a transient guest"; then
	start "$(image /srv/shared/vm1.img)<tpm><backend type='emulator' version='2.0'/></tpm>"
	ferry migrate vm1 --to-cluster node2
	check "a definition keeps the TPM state at the source" grep nonexistent "$tmp/defined.xml"
	check "until the abort" test ! -e /etc/libvirt/qemu/vm1.xml
	check "the destination keeps it too" grep persistent_state "$tmp/incoming.xml"
	on2 sed -i '1a exit 0' /etc/libvirt/hooks/qemu
	gives "it migrates" 0 "is running on node2" ferry migrate vm1 --to-cluster node2
	lacks "that definition is not taken for an edit" "was changed"
	check "and is gone" not virsh domstate vm1
	on2 virsh -q "destroy vm1; undefine vm1" >/dev/null
fi

# --- The source's libvirt takes this file system for local, and gives the image back to root.
on2 sed -i '1a exit 0' /etc/libvirt/hooks/qemu
(umask 077 && truncate -s 1M /srv/shared/private.img)
is_too_late() {
	[ ! -e "$tmp/ended" ] || return 0
	pgrep --runstates T -x ferry >/dev/null && [ "$(stat -c %u /srv/shared/private.img)" = 0 ]
}
# migrate_late: with fault injection, the destination goes on only after that
migrate_late() {
	rm -f "$tmp/ended"
	on2 sh -c 'mkdir -p /run/ferry/test && echo stop >/run/ferry/test/ferry.cross-committed'
	{ until_true 120 is_too_late; pkill -CONT -x ferry; } &
	ferry migrate vm1 --to-cluster node2
	set -- $?
	touch "$tmp/ended"
	wait $!
	return "$1"
}
start "$(image /srv/shared/private.img)"
gives "a guest resumes on an image that libvirt has taken away" 0 "is running on node2" migrate_late
lacks "its live XML is not taken for an edit" "was changed"
on2 virsh -q "destroy vm1; undefine vm1" >/dev/null
start "$(image /srv/shared/private.img)"
virsh -q suspend vm1 >/dev/null
gives "a paused one arrives" 0 "It is paused" migrate_late
check "and can be resumed" on2 virsh -q resume vm1
on2 virsh -q "destroy vm1; undefine vm1" >/dev/null

# --- Only a message carries a stopped guest's UEFI variables, and random ones do not fit into it.
uefi="<loader type='pflash' readonly='yes'>/srv/shared/code</loader><nvram>/srv/local/vars</nvram>"
truncate -s 1M /srv/shared/code
head -c 1M /dev/urandom >/srv/local/vars
domain_xml efi "$(image /srv/shared/private.img)" |
	sed "s,</os>,$uefi&," | virsh -q define /dev/stdin >/dev/null
gives "a stopped guest does not leave without its variables" 1 "variables have not arrived" \
	ferry migrate efi --to-cluster node2
truncate -s 64K /srv/local/vars
sum=$(cksum </srv/local/vars)
gives "it leaves with them" 0 "It is stopped" ferry migrate efi --to-cluster node2
vars=$(on2 virsh dumpxml efi | xmllint --xpath 'string(//nvram)' -)
is "and they are unchanged" "$(on2 cat "$vars" | cksum)" "$sum"
on2 virsh -q undefine --nvram efi >/dev/null

# --- Changes since the offer. The destination runs qemu-img after it, to create the copy.
truncate -s 1M /srv/shared/late.img
start "$(image /srv/shared/late.img)$(image /srv/local/vm1.img | sed s/vda/vdb/)"
cp "$(command -v qemu-img)" /srv/shared/qemu-img
cat >/srv/shared/snapshot <<EOF
#!/bin/sh
[ "\$1" != create ] || nsenter -t $$ -m virsh -q snapshot-create-as vm1 new --disk-only \\
	--no-metadata --diskspec vdb,snapshot=no
exec /srv/shared/qemu-img "\$@"
EOF
chmod 755 /srv/shared/snapshot
on2 mount --bind /srv/shared/snapshot "$(command -v qemu-img)"
gives "a snapshot ends the migration" 1 "disks have changed" ferry migrate vm1 --to-cluster node2
on2 umount "$(command -v qemu-img)"
gives "the next one has the overlay" 0 "late.new is shared" ferry migrate vm1 --to-cluster node2
on2 virsh -q "destroy vm1; undefine vm1" >/dev/null 2>&1

virsh destroy vm1 >/dev/null 2>&1
cp "$tmp/source.json" $record
gives "a guest whose disks are unknown is not booted" 0 "is not booted" ferry recover vm1
virsh destroy vm1 >/dev/null 2>&1

domain_xml vm1 "$(image /srv/shared/late.img)" >"$tmp/vm1.xml"
on2 virsh -q "define $tmp/vm1.xml; start vm1; managedsave vm1" >/dev/null
jq '.state = "committed"' "$tmp/destination.json" >"$state2/cross/vm1.json"
gives "nor is one with a managed save" 1 "has a managed save" ferry2 recover vm1
on2 virsh -q start vm1 >/dev/null
gives "the advised commands work" 0 "is complete" ferry2 recover vm1
check "a definition keeps its newer disk" on2 grep late.img /etc/libvirt/qemu/vm1.xml
on2 virsh -q "destroy vm1; undefine vm1" >/dev/null

# Somebody has moved the guest on with virsh migrate.
moved="echo shutting down, reason=migrated >/var/log/libvirt/qemu/vm1.log"
virsh -q define "$tmp/vm1.xml" >/dev/null
sh -c "$moved"
jq '.log_size = 0 | .log_sum = 0' "$tmp/source.json" >$record
gives "the source boots no second instance" 0 "is not booted" ferry recover vm1
virsh -q "destroy vm1; undefine vm1" >/dev/null 2>&1
on2 virsh -q define "$tmp/vm1.xml" >/dev/null
on2 sh -c "$moved"
jq '.state = "committed"' "$tmp/destination.json" >"$state2/cross/vm1.json"
gives "nor does the destination" 0 "is not booted" ferry2 recover vm1
on2 virsh -q "destroy vm1; undefine vm1" >/dev/null 2>&1

# The source's UEFI variables change during the copy, and the arrived QEMU is lost.
truncate -s 128K /srv/shared/code.fd
truncate -s 3M /srv/local/vars.fd
flash="<loader readonly='yes' type='pflash'>/srv/shared/code.fd</loader>"
domain_xml vm1 | sed "s|</os>|$flash<nvram>/srv/local/vars.fd</nvram>&|" >"$tmp/uefi.xml"
virsh -q create "$tmp/uefi.xml" >/dev/null
on2 sed -i "1a [ \$2 != migrate ] || { cp $record /srv/shared; \
	cp /srv/node1/cross/vm1.json $tmp; }" /etc/libvirt/hooks/qemu
gives "a UEFI guest migrates" 0 "is running on node2" ferry migrate vm1 --to-cluster node2
on2 sed -i 2d /etc/libvirt/hooks/qemu
# recovered_vars COMMAND TEXT: prints how the destination's variables begin, which had TEXT before
recovered_vars() {
	on2 virsh -q destroy vm1 >/dev/null
	on2 sh -c "printf '$2' >/srv/local/vars.fd; truncate -s 3M /srv/local/vars.fd"
	jq '.state = "committed" | .applied = true' "$tmp/vm1.json" >$record
	sed s/receiving/arrived/ /srv/shared/vm1.json >"$state2/cross/vm1.json"
	"$1" recover vm1
	on2 head -c 5 /srv/local/vars.fd
}
printf final 1<>/srv/local/vars.fd
is "the commit brings the last variables" "$(recovered_vars ferry '')" final
is "also if the destination asks" "$(recovered_vars ferry2 '')" final
is "but does not replace newer ones" "$(recovered_vars ferry newer)" newer
check "the guest is booted" on2 virsh -q destroy vm1
on2 virsh -q undefine vm1 --nvram >/dev/null

# An older libvirt has no <source> for a TPM, so the offer gets one on its way.
# with_tpm DIR
with_tpm() {
	id=$(jq -r .id "$tmp/source.json")
	touch "$1/tpm" "$1/tpm.ferry-$id"
	tpm=$(jq -nc --arg p "$1/tpm" --arg id "$id" '{source: $p, path: $p, marker: $id}')
	install /dev/stdin /srv/shared/filter <<-EOF
	#!/bin/bash
	exec "$builddir/ferry" "\$@" < <(sed -u 's|"live_xml"|"tpm":$tpm,&|')
	EOF
	install_as ferry /srv/shared/filter
	ferry migrate vm1 --to-cluster node2 --dry-run
	install_as ferry "$builddir/ferry"
	rm "$1/tpm.ferry-$id"
}
start "$(image /srv/shared/vm1.img)"
gives "TPM state may go to a free path" 0 "would migrate" with_tpm /srv/local
gives "or be shared" 0 "would migrate" with_tpm /srv/shared
on2 touch /srv/local/tpm
gives "but does not replace another" 0 "has TPM state" with_tpm /srv/local

# --- The disks of a cross-cluster migration
nbd() { disk network "<source protocol='nbd'><host $1/></source>"; }
set -- qemu-nbd --fork --persistent --shared=0 --format=raw
truncate -s 1M /srv/local/named.img
{ "$@" /srv/local/vm1.img && "$@" -p 10810 -x vm1 /srv/local/named.img; } >"$tmp/output" 2>&1 ||
	bail_out "the NBD servers start" "$(cat "$tmp/output")"
set -- ferry migrate vm1 --to-cluster node2 --dry-run

start "$(image /srv/shared/vm1.img)"
gives "an image that both hosts see is not copied" 0 "vda: /srv/shared/vm1.img is shared" "$@"
on2 hostname node1
gives "a destination may have the source's host name" 0 "is shared" "$@"
on2 hostname node2
gives "but may not be the source" 6 "own host" ferry migrate vm1 --to-cluster 192.0.2.1 --dry-run
overlay() { image "/srv/shared/on-$1.qcow2" | sed s/raw/qcow2/; }
on2 truncate -s 1M /srv/local/base.img
for name in shared local; do
	truncate -s 1M /srv/$name/base.img
	qemu-img create -q -f qcow2 -F raw -b /srv/$name/base.img /srv/shared/on-$name.qcow2
done
start "$(overlay shared)"
gives "an overlay of a shared image is shared" 0 "is shared" "$@"
start "$(overlay local)"
gives "one of a local image is copied" 0 " -> /var/lib/libvirt/images/" "$@"
start "$(nbd "name='localhost'" | sed "s/'nbd'/& name='vm1'/; s/<host/& port='10810'/")"
gives "an export of localhost is copied" 0 "/vm1 -> /var/lib/libvirt/images/" "$@"
start "$(nbd "name='localhost'")"
gives "so is one without a name, whatever the administrator says" 0 " -> /var/lib/libvirt/images/" \
	"$@" --assume-shared vda
start "$(nbd "name='192.0.2.1'")"
gives "another server needs the administrator's word" 6 "add --assume-shared vda" "$@"
gives "with that, it is shared" 0 "vda: nbd://192.0.2.1/ is shared" "$@" --assume-shared vda
on2 virsh -q pool-create-as images dir --target /var/lib/libvirt/images >/dev/null
gives "with --pool, it is copied" 0 " -> /var/lib/libvirt/images/" "$@" --pool images
start "$(disk file "<source file='/srv/local/base.img'/><readonly/>")"
gives "a read-only disk is not trusted by its path" 6 "the read-only /srv/local/base.img" "$@"
check "but with the administrator's word" "$@" --assume-shared vda
virsh destroy vm1 >/dev/null

# --- ferry configure
install_agents /usr/lib/ocf/resource.d/ferry "$builddir" || exit 99
crm_attribute -n maintenance-mode -v true
cibadmin -C -o nodes -X '<node id="2" uname="node2"/>'
# configure DISK [OPTION]...
configure() {
	domain_xml vm1 "$1" >/etc/ferry/vm1.xml
	shift
	ferry configure vm1 --apply --dry-run --params migration_transport=tcp "$@"
}
added="Would add resources: vm1"

gives "a shared image is accepted" 0 "$added" configure "$(image /srv/shared/vm1.img)"
gives "so is a shared backing file" 0 "$added" configure "$(overlay shared)"
gives "a local one is no proof" 6 "add --assume-shared vda" configure "$(overlay local)"
gives "a copy on each node is refused" 6 "/srv/local/vm1.img is another disk on node2" \
	configure "$(image /srv/local/vm1.img)"
gives "whatever the administrator says" 6 "is another disk on node2" \
	configure "$(image /srv/local/vm1.img)" --assume-shared vda
gives "an unknown disk cannot be assumed shared" 6 '"vdz": the guest has no such disk' \
	configure "$(image /srv/shared/vm1.img)" --assume-shared vdz
truncate -s 1M /srv/local/only.img
gives "so is an image that only this node has" 6 "only.img is not on node2" \
	configure "$(image /srv/local/only.img)"
gives "unless a resource provides it" 0 "$added" \
	configure "$(image /srv/local/only.img)" --assume-shared vda

printf '#!/bin/sh\nexit 127\n' >/srv/shared/missing
chmod 755 /srv/shared/missing
on2 mount --bind /srv/shared/missing "$builddir/ferry"
configure "$(image /srv/local/vm1.img)"
check "a node without Ferry is banned" grep "Would add constraints:.*node2" "$tmp/output"
on2 umount "$builddir/ferry"

for name in shared local; do
	set -- virsh -q pool-create-as $name dir --target /srv/$name
	{ "$@" && on2 "$@"; } >/dev/null
done
volume() { disk volume "<source pool='$1' volume='vm1.img'/>"; }
gives "a volume of a shared pool is accepted" 0 "$added" configure "$(volume shared)"
gives "one of a local pool is refused" 6 "is another disk on node2" configure "$(volume local)"

gives "a server that has one address for both nodes is accepted" 0 "$added" \
	configure "$(nbd "name='192.0.2.1'")"
gives "localhost is refused" 6 "is another disk on node2" configure "$(nbd "name='localhost'")"
for run in env on2; do $run ip address add 198.51.100.1/32 dev lo; done
gives "so is any other address that each node has for itself" 6 "is another disk on node2" \
	configure "$(nbd "name='198.51.100.1'")"
echo '192.0.2.8 nas' >>/etc/hosts
on2 sh -c 'echo 192.0.2.9 nas >>/etc/hosts'
gives "a name with another address on each node is no proof" 6 "add --assume-shared vda" \
	configure "$(nbd "name='nas'")"

# COLO needs the opposite. It also needs fencing, and a QEMU that claims to be recent.
crm_attribute -n stonith-enabled -v true
cibadmin -C -o resources -X '<primitive id="fence" class="stonith" type="fence_dummy"/>'
cat >/srv/shared/qemu <<'END'
#!/bin/sh
[ "$1" != --version ] || exec echo QEMU emulator version 11.1.0
exec qemu-system-x86_64 "$@"
END
chmod 755 /srv/shared/qemu
configure_colo() {
	domain_xml vm1 "<emulator>/srv/shared/qemu</emulator>$(image "$1")" >/etc/ferry/vm1.xml
	ferry configure vm1 --colo --apply --dry-run --params tls=false
}
echo data >/srv/shared/colo.img
gives "COLO refuses a shared image" 6 "is the same disk on both nodes" \
	configure_colo /srv/shared/colo.img
lacks "no hint advises to have it overwritten" discard
gives "COLO accepts a local one" 0 "Would add resources" configure_colo /srv/local/only.img
discard() { "$builddir/ferry-colo" discard vm1 --yes --disk "$@" >"$tmp/output" 2>&1; }
gives "COLO does not give up a shared image" 6 "is the same disk on node2" \
	discard /srv/shared/colo.img --assume-local
check "but a local one" discard /srv/local/vm1.img

on2 ip link set eth0 down
gives "without proof, it asks" 6 "add --assume-local" discard /srv/local/vm1.img
check "and takes the administrator's word" discard /srv/local/vm1.img --assume-local
gives "a node that does not answer has proved nothing" 6 "nothing proves" \
	configure "$(image /srv/shared/vm1.img)"
gives "the administrator's word replaces its answer" 0 "$added" \
	configure "$(image /srv/shared/vm1.img)" --assume-shared vda
on2 ip link set eth0 up
silent "no proof is left behind" "$(find /srv -name '*.ferry-*')"

# --- Without a gate, the target runs only when the source is gone
on2 sh -c 'virsh destroy vm1; cat >/etc/libvirt/hooks/qemu' >/dev/null 2>&1 \
	<<EOF
$(sed "s,@sbindir@,$builddir," "$srcdir/agents/host/libvirt-hook.in")
EOF
echo '#!/bin/sh' | install /dev/stdin /etc/libvirt/hooks/qemu
libvirtd_kill
# The two hosts share this file.
sed -i /^host_uuid/d /etc/libvirt/libvirtd.conf
libvirtd_start
instance=late
domain_xml late >"$tmp/late.xml"
for state in running paused; do
	agent start config="$tmp/late.xml"
	[ $state = running ] || virsh -q suspend late >/dev/null
	returns "a $state guest migrates" 0 migrate_to config="$tmp/late.xml" \
		migration_transport=ssh CRM_meta_migrate_source=node1 CRM_meta_migrate_target=node2
	# The reason would be "migrated" had libvirt resumed it while the source could still run.
	[ $state = paused ] || is "the target waits for the end of the source" \
		"$(on2 virsh -q domstate late --reason)" "running (unpaused)"
	is "then it is $state" "$(on2 virsh -q domstate late)" $state
	on2 virsh -q destroy late >/dev/null
done

# With swtpm 0.7 this migration fails, because the second one cannot lock the shared state.
if needs swtpm_setup "shared TPM state"; then
	instance=sealed
	tpm=/var/lib/libvirt/swtpm/$(domain_uuid sealed)
	mkdir -p /srv/shared/sealed "$tpm"
	check "the nodes share TPM state" mount --bind /srv/shared/sealed "$tpm"
	check "also the second" on2 sh -c "mkdir -p $tpm && mount --bind /srv/shared/sealed $tpm"
	on2 cat /etc/libvirt/hooks/qemu >"$tmp/hook" && cat "$tmp/hook" >/etc/libvirt/hooks/qemu
	domain_xml sealed "<tpm><backend type='emulator' version='2.0'/></tpm>" >"$tmp/sealed.xml"
	returns "a guest with shared TPM state starts" 0 start config="$tmp/sealed.xml"
	agent migrate_to config="$tmp/sealed.xml" migration_transport=ssh \
		CRM_meta_migrate_source=node1 CRM_meta_migrate_target=node2
	sed 's/^/# /' "$tmp/output"
	check "the state outlasts a migration, whether that succeeds or not" \
		until_true 20 test -s "$tpm/tpm2/tpm2-00.permall"
	agent stop config="$tmp/sealed.xml" stop_mode=destroy
	on2 virsh -q destroy sealed >/dev/null 2>&1
fi

instance=defined
set -- domain=defined migration_transport=ssh CRM_meta_migrate_source=node1 \
	CRM_meta_migrate_target=node2
domain_xml defined >/srv/shared/defined.xml
virsh -q define /srv/shared/defined.xml && on2 virsh -q define /srv/shared/defined.xml
agent start domain=defined
mknod /srv/shared/lun c 1 3 # QEMU takes that for a block device
attach="attach-disk defined /srv/shared/lun vdb --sourcetype block --persistent"
check "a disk is hot-plugged, and added to this node's definition" virsh "$attach"
agent migrate_to "$@"
expect_output "that does not vouch for it on the target" "hot-plugged vdb (/srv/shared/lun)"
on2 virsh -q "$attach" >/dev/null
check "the target's definition does" ferry-vm migrate-check --domain defined --node node1 \
	--target node2 --migration-transport ssh
agent stop domain=defined stop_mode=destroy

instance=left
set -- config="$tmp/late.xml" migration_transport=ssh stop_mode=checkpoint
rm /etc/libvirt/hooks/qemu
virsh -q create --paused "$tmp/late.xml" >/dev/null
virsh -q metadata late urn:ferry:incoming:1 --live --key ferry-incoming --set '<incoming/>'
agent monitor "$@"
expect_output "what a failed migration has left is not taken for a paused guest" "do not resume"
returns "it is not started" 1 start "$@"
agent migrate_to "$@" CRM_meta_migrate_source=node1 CRM_meta_migrate_target=node2
expect_output "nor migrated on" "in doubt"
returns "it is stopped" 0 stop "$@"
silent "without a checkpoint" "$(find /var/lib/ferry -path '*/checkpoint/late.*')"

tap_end
