#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# ferry setup on one node: its refusals, the files that it writes, and whom libvirtd then admits.
# ssh and systemctl are scripts here; tests/lab/t/setup.t has two real nodes.
set -u
# shellcheck source=tests/virt/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/virt/lib.sh"
for tool in lvmconfig jq script openssl drbdadm; do needs $tool "ferry setup" || tap_end; done

setup() { "$builddir/ferry" setup </dev/null >"$tmp/output" 2>&1; }
state() {
	find /etc/pki /etc/lvm/*.conf /etc/apparmor.d/local /var/lib/ferry/tls \
		/etc/libvirt/*.conf /run/tls-socket -printf '%p %C@\n' 2>&1
}
filter() { lvmconfig --typeconfig full devices/global_filter 2>/dev/null; }
ours='"r|^/dev/mapper/ferry-|","r|^/dev/drbd|"'

# refused WHAT CODE TEXT: there is one error, and no file changes
refused() {
	before=$(state)
	setup
	rc=$?
	silent "refused: $1" "$(
		[ $rc = "$2" ] || echo "exit code $rc"
		[ "$(state)" = "$before" ] || echo "files have changed"
		[ "$(grep -c '^error: ' "$tmp/output")" = 1 ] || echo "not exactly one error"
		grep '^error: ' "$tmp/output" | grep -qF -- "$3" || cat "$tmp/output")"
}

# peers COMMAND: what ssh does; $host is the node
peers() {
	rm -f /usr/bin/ssh
	# shellcheck disable=SC2016 # for the script
	printf '%s\n' '#!/bin/sh' 'for host; do [ "${host#-}" = "$host" ] && break; done' \
		'cat >/dev/null' "$1" >/usr/bin/ssh
	chmod +x /usr/bin/ssh
}
# reply JSON: a command that prints it as the reply of ferry node
reply() { echo "echo '{\"reply\":$1}'"; }

rm -rf /etc/pki /etc/lvm/devices
echo 'devices { }' >/etc/lvm/lvm.conf
echo 'local { }' >/etc/lvm/lvmlocal.conf
mkdir -p /etc/apparmor.d/abstractions /etc/apparmor.d/local/abstractions
echo '#include <local/abstractions/libvirt-qemu>' >/etc/apparmor.d/abstractions/libvirt-qemu
printf '# mine' >/etc/apparmor.d/local/abstractions/libvirt-qemu

refused "stonith-enabled=false" 6 "fencing is disabled"
crm_attribute -n maintenance-mode -v true
crm_attribute -n stonith-enabled -v true
refused "no fence device" 6 "add a stonith resource"
cibadmin -C -o resources -X '<primitive id="fencing" class="stonith" type="fence_dummy"/>'

# Nodes that the cluster has never seen would be fenced.
crm_attribute -n startup-fencing -v false
cibadmin -C -o nodes -X '<node id="2" uname="node2"/>'
peers 'echo "No route to host" >&2; exit 255'
refused "an unreachable node" 1 "node2: No route to host"
peers 'exit 127'
refused "no second node with Ferry" 5 "a migration needs two nodes"
peers "$(reply '{"hypervisor":true,"QEMU":{"foreign":"/etc/pki/qemu/ca-cert.pem"}}')"
refused "the administrator's certificates on one node" 6 "node2 has your own certificates for QEMU"
peers "$(reply '{"hypervisor":true,"libvirt":{"authority":"rubbish"}}')"
refused "a CA that is none" 1 "node2 has sent an invalid CA"

cibadmin -C -o nodes -X '<node id="3" uname="node3"/>'
cibadmin -C -o nodes -X '<node id="4" uname="node4"/>'
peers "case \$host in node2) $(reply '{"hypervisor":true}') ;; node3) exit 127 ;;
	*) $(reply '{"hypervisor":false}') ;; esac"
before=$(state)
is "--json has the changes, and the nodes that are skipped" \
	"$("$builddir/ferry" setup --dry-run --json 2>/dev/null |
		jq -c '[.code, (.nodes["node1", "node2", "node3", "node4"] |
			.skipped // (.changes | length))]')" \
	'[0,4,0,"Ferry is not installed","libvirt is not installed"]'
for n in 2 3 4; do cibadmin -D -X "<node id=\"$n\" uname=\"node$n\"/>"; done
echo n | script -qec "'$builddir/ferry' setup" /dev/null >"$tmp/output"
expect_output "on a terminal it asks" "make TLS certificates" "[y/N]" "cancelled"
is "neither has changed anything" "$(state)" "$before"

(umask 077 && echo y | script -qec "'$builddir/ferry' setup" /dev/null >"$tmp/output")
expect_output "it goes on after a yes" "Done."
group=$(stat -c %G /var/lib/libvirt/qemu)
is "only QEMU's key is readable for QEMU, whatever the umask" \
	"$(cd /etc/pki && stat -c %a:%G . qemu qemu/server-key.pem libvirt/private/serverkey.pem \
		/var/lib/ferry/tls/libvirt.json | paste -sd' ')" \
	"755:root 755:root 640:$group 600:root 600:root"
is "LVM has the filter" "$(filter)" "global_filter=[$ours]"
is "AppArmor's local file is extended" "$(paste -sd, /etc/apparmor.d/local/abstractions/*qemu)" \
	"# mine,include if exists <abstractions/libvirt-qemu.d/ferry>"
before=$(state)
setup
is "a second run has nothing to do" "$(tail -n 1 "$tmp/output") $(state)" "Nothing to do. $before"

libvirtd_kill
libvirtd --listen </dev/null >>/var/log/libvirtd.log 2>&1 &
until_true 120 virsh version >/dev/null 2>&1
check "libvirt accepts the certificates" virsh -c qemu+tls://node1/system version

key=$(cat /etc/pki/qemu/client-key.pem)
rm /etc/pki/qemu/client-key.pem
setup
is "a lost file is restored" "$(cat /etc/pki/qemu/client-key.pem)" "$key"
echo "another CA" >>/etc/pki/CA/cacert.pem
rm /etc/pki/libvirt/servercert.pem
before=$(state | grep ^/etc/pki)
setup
expect_output "an edited file makes the certificates the administrator's" "Keeping your own"
is "and they are not touched" "$(state | grep ^/etc/pki)" "$before"

echo 'devices { global_filter = "r|main|" }' >/etc/lvm/lvm.conf
rm /etc/lvm/lvmlocal.conf
setup
is "a filter in lvm.conf is extended there" "$(filter)" "global_filter=[$ours,\"r|main|\"]"
echo 'devices { global_filter = [ "a|.*|" ] }' >/etc/lvm/lvmlocal.conf
setup
is "lvmlocal.conf overrides it" "$(filter)" "global_filter=[$ours,\"a|.*|\"]"
expect_output "a pattern that undoes the filter is pointed out" "remove that pattern"

# The file of a host tag overrides both.
echo 'tags { mine { } }' >/etc/lvm/lvm.conf
echo 'devices { global_filter = [ "r|tag|" ] }' >/etc/lvm/lvm_mine.conf
echo 'local { }' >/etc/lvm/lvmlocal.conf
setup
is "an edit without effect fails, and is undone" "$? $(cat /etc/lvm/lvmlocal.conf)" "1 local { }"
echo 'devices { use_devicesfile = 1 }' >/etc/lvm/lvm.conf
mkdir /etc/lvm/devices && : >/etc/lvm/devices/system.devices
setup
expect_output "a devices file needs no filter" "Nothing to do."

# From here on systemd seems to run. The files in /run/tls-socket are the state of the socket.
mkdir -p /run/systemd/system /run/tls-socket /var/log/libvirt
rm -f /usr/bin/systemctl
cat >/usr/bin/systemctl <<'END'
#!/bin/sh
stop() {
	pid=$(cat /run/libvirtd.pid) && kill "$pid" || return 0
	while kill -0 "$pid"; do sleep 0.1; done
}
start() {
	listen=
	[ ! -e /run/tls-socket/active ] || listen=--listen
	libvirtd --daemon $listen </dev/null >>/var/log/libvirtd.log 2>&1
}
case $* in
*"ActiveState libvirtd-tls.socket") [ ! -e /run/tls-socket/active ] || echo ActiveState=active ;;
*"FileState libvirtd-tls.socket") [ ! -e /run/tls-socket/enabled ] || echo UnitFileState=enabled ;;
*"ActiveState virt-guest-shutdown.target") echo ActiveState=active ;;
*DropInPaths*) echo DropInPaths=/ferry.conf ;;
"start libvirtd-tls.socket") : >/run/tls-socket/active ;;
"enable libvirtd-tls.socket") : >/run/tls-socket/enabled ;;
"stop libvirtd.service") stop ;;
"start libvirtd.service") start ;;
"restart libvirtd.service") stop && start ;;
esac
END
chmod +x /usr/bin/systemctl
conf=/etc/libvirt/libvirtd.conf
stock=$(grep '^auth_' $conf)
# configure [LINE]...: the administrator's settings
configure() { printf '%s\n' "$stock" "$@" >$conf; }

# issue NAME SUBJECT: makes a certificate of the site's CA in $tmp/NAME
issue() {
	mkdir "$tmp/$1" && cp "$tmp/cacert.pem" "$tmp/$1" &&
		openssl req -x509 -CA "$tmp/cacert.pem" -CAkey "$tmp/cakey.pem" -subj "$2" \
			-addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:node1 \
			-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
			-keyout "$tmp/$1/clientkey.pem" -out "$tmp/$1/clientcert.pem" 2>/dev/null
}
# admitted: prints the certificates that libvirtd accepts, of those that reach it at all
admitted() {
	for name in node1 node2 outsider; do
		if virsh -c "qemu+tls://node1/system?pkipath=$tmp/$name" version >"$tmp/virsh" 2>&1
		then
			echo $name
		elif ! grep -qE 'verif|read TLS confirmation' "$tmp/virsh"; then
			cat "$tmp/virsh"
		fi
	done | paste -sd' '
}
# node2_has DN: node2 has the administrator's certificates, and this client certificate
node2_has() {
	jq -cn --arg dn "$1" '{reply: {hypervisor: true, libvirt: {foreign: "/x", dn: $dn}}}' \
		>"$tmp/reply"
	peers "cat $tmp/reply"
}
openssl req -x509 -subj /CN=site -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
	-keyout "$tmp/cakey.pem" -out "$tmp/cacert.pem" 2>/dev/null
issue node1 "/C=DE/O=O'Site, Inc./CN=node1"
issue node2 /O=Site/CN=node2
issue outsider "/C=DE/O=O'Site, Inc./CN=node10"
dn1="C=DE,O=O'Site\\, Inc.,CN=node1" dn2=O=Site,CN=node2
cp "$tmp/cacert.pem" /etc/pki/CA
for end in server client; do
	cp "$tmp/node1/clientcert.pem" /etc/pki/libvirt/${end}cert.pem
	cp "$tmp/node1/clientkey.pem" /etc/pki/libvirt/private/${end}key.pem
done
configure
systemctl restart libvirtd.service 2>/dev/null

setup
is "with a site's CA, the port is opened for the nodes only" "$? $(admitted)" "0 node1"
before=$(state)
setup
is "and that is done once" "$(tail -n 1 "$tmp/output") $(state)" "Nothing to do. $before"
cibadmin -C -o nodes -X '<node id="2" uname="node2"/>'
node2_has "$dn2"
echo '127.0.0.1 node2' >>/etc/hosts
setup
is "a new node is admitted" "$(admitted)" "node1 node2"
for dn in 'O=Site,CN=*' 'CN=node?' 'CN=a", "CN=b'; do
	node2_has "$dn"
	refused "the DN $dn" 6 "cannot be listed exactly"
done
node2_has ""
refused "a node that names no DN" 6 "node2: the DN of its client certificate is unknown"
cibadmin -D -X '<node id="2" uname="node2"/>'
setup
is "a node that has left is no longer admitted" "$(admitted)" node1

configure
systemctl restart libvirtd.service 2>/dev/null
is "without the list, an outsider gets in" "$(admitted)" "node1 node2 outsider"
setup
is "a port that was open already is restricted" "$(admitted)" node1
expect_output "with a warning" "other clients of your CA will be refused"

configure "tls_allowed_dn_list = [ \"$dn2\" ]"
refused "the administrator's list lacks a node" 6 "add \"$dn1\""
configure 'tls_allowed_dn_list = [' "  \"$dn1\"," "  '*=node2' ]"
mine=$(cat $conf)
setup
is "the administrator's list is kept, and put into effect" "$(admitted) $(cat $conf)" \
	"node1 node2 $mine"
expect_output "its other entries are pointed out" "admits more than the cluster's nodes"
rm /run/tls-socket/*
refused "opening the port for more than the nodes" 6 "admits more than the cluster's nodes"
configure "tls_allowed_dn_list = [ \"$dn1\" ]" 'tls_no_verify_certificate = 1'
refused "opening the port without verification" 6 tls_no_verify_certificate

configure
setup
rm -r /etc/pki/CA /etc/pki/libvirt
setup
is "Ferry's certificates need no list" "$? $(cat $conf)" "0 $stock"
rm /run/tls-socket/*
configure "ca_file = \"$tmp/cacert.pem\""
refused "opening the port for a CA in another file" 6 ca_file
configure

conf=/etc/libvirt/qemu.conf
stock=$(cat $conf)
settings() { grep ^migrate_tls $conf | paste -sd,; }
setup
is "with Ferry's certificates, qemu.conf is left alone" "$(cat $conf)" "$stock"
configure 'default_tls_x509_verify = 0'
setup
is "migrations verify their clients, whatever the default" "$(settings)" \
	"migrate_tls_x509_verify = 1"
configure 'migrate_tls_x509_verify = 0'
setup
expect_output "the administrator's choice not to is pointed out" "admits anyone"
configure "default_tls_x509_cert_dir = \"$tmp\""
setup
is "a site's default directory is not used for migrations" "$(settings)" \
	'migrate_tls_x509_cert_dir = "/etc/pki/qemu"'

configure
cp "$tmp/cacert.pem" /etc/pki/qemu/ca-cert.pem
openssl req -x509 -key "$tmp/cakey.pem" -subj /CN=node1 -addext subjectAltName=DNS:alias \
	-out /etc/pki/qemu/server-cert.pem
before=$(cat /etc/pki/qemu/*.pem) daemon=$(cat /run/libvirtd.pid)
setup
is "nor is a site's CA in /etc/pki/qemu" "$? $(settings)" \
	'0 migrate_tls_x509_cert_dir = "/etc/pki/qemu/ferry"'
is "whose files are kept" "$(cat /etc/pki/qemu/*.pem)" "$before"
check "libvirtd has been restarted" test "$(cat /run/libvirtd.pid)" != "$daemon"
check "and accepts the setting" virsh version
check "Ferry's certificate has the names of the site's" openssl verify -verify_hostname alias \
	-CAfile /etc/pki/qemu/ferry/ca-cert.pem /etc/pki/qemu/ferry/server-cert.pem
setup
is "that is done once" "$(tail -n 1 "$tmp/output")" "Nothing to do."
echo 'migrate_tls_x509_cert_dir = "/etc/pki/qemu"' >>$conf
setup
is "the administrator's directory for migrations is put into effect" "$(settings)" \
	'migrate_tls_x509_cert_dir = "/etc/pki/qemu"'
expect_output "with a warning" "admits every certificate of your CA"
configure
cibadmin -C -o nodes -X '<node id="2" uname="node2"/>'
peers "$(reply '{"hypervisor":true,"own_migration":true}')"
setup
is "the site's CA is also kept if another node has that setting" "$(cat $conf)" "$stock"

rm -f /etc/drbd.d/*.res
res=/etc/drbd.d/r0.res
hex=0123456789abcdef0123456789abcdef
cibadmin -C -o resources -X '<primitive id="disk" class="ocf" provider="ferry" type="drbd">
	<instance_attributes id="disk-a"><nvpair id="disk-r" name="drbd_resource" value="r0"/>
	</instance_attributes></primitive>'
# secrets OPTIONS SECRET ALGORITHM [OPERATION]: node1's file has these options, and node2 has these
# values, and fails that operation. Runs setup, and prints node1's options.
secrets() {
	sed "s/net {/& $1/; /# 8\.4\$/d" "$srcdir/doc/examples/r0.res" >$res
	peers "$(reply '{"hypervisor":true,"hosts":2,"shared-secret":"'"$2"'",
		"cram-hmac-alg":"'"$3"'"}' | tr -d '\n')"
	sed -i "s,^cat >/dev/null,! tee -a $tmp/requests | grep -q ${4:-nothing} || exit," \
		/usr/bin/ssh
	setup
	drbdadm dump r0 2>&1 | awk '/shared-secret|cram-hmac-alg/ { print $2 }' | tr -d '";' |
		sort | paste -sd' '
}
is "a resource without a secret gets one" "$(secrets "" "" "" | sed 's/^[0-9a-f]\{32\} /new /')" \
	"new sha256"
is "secrets that differ are kept" \
	"$(secrets "shared-secret $hex; cram-hmac-alg sha1;" "f${hex#0}" sha1)" "$hex sha1"
expect_output "with a warning" "set the same cram-hmac-alg and shared-secret"
is "a secret without an algorithm is kept, and gets one" \
	"$(secrets "shared-secret mine;" mine "")" "mine sha256"
is "a node without a secret gets the other's" "$(secrets "" mine sha1)" "mine sha1"
is "after a failure, only what was added is withdrawn" \
	"$(secrets "shared-secret mine;" "" "" drbd-secret-write)" mine
check "the other node was offered that secret" grep -q '"shared-secret": *"mine"' "$tmp/requests"
tap_end
