#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Which domains and disks ocf:ferry:colo touches. Nothing is replicated here, so any QEMU will do:
# an old one only makes a start fail once the domain exists. tests/lab/t/colo*.t have the rest.
set -u
# shellcheck source=tests/virt/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/virt/lib.sh"
needs qemu-img "ocf:ferry:colo" || tap_end

sed "s|@helper@|$builddir/ferry-colo|" "$srcdir/agents/agent.in" >/run/agent-vm
export OCF_RESKEY_domain=vm1 OCF_RESKEY_nodes="node1 node2" OCF_RESKEY_shutdown_timeout=1
crm_attribute -n stonith-enabled -v true
cibadmin -C -o resources -X '<primitive id="fence" class="stonith" type="fence_dummy">
	<meta_attributes id="m"><nvpair id="n" name="is-managed" value="false"/></meta_attributes>
	</primitive>'
cat >/usr/local/bin/qemu <<'END'
#!/bin/sh
[ "$1" != --version ] || exec echo QEMU emulator version 11.1.0
exec qemu-system-x86_64 "$@"
END
chmod 755 /usr/local/bin/qemu
mkdir -p /etc/ferry

# guest [DEVICES]: prints the guest's XML
guest() { domain_xml vm1 "<emulator>/usr/local/bin/qemu</emulator>${1:-}"; }
# namesake: turns it into another one
namesake() { sed "s/$(domain_uuid vm1)/$(domain_uuid other)/"; }
create() { cat >"$tmp/domain.xml" && virsh -q create "$tmp/domain.xml" >/dev/null; }
step() { "$builddir/tests/virt/colo_step" "$@" >"$tmp/output" 2>&1; }
colo() { "$builddir/ferry-colo" "$@"; }
forgotten() { not virsh domstate vm1 >/dev/null 2>&1; }

# left_alone WHAT
left_alone() {
	returns "$1: the probe does not find it" 7 probe
	returns "$1: the start fails on this node" 5 start
	expect_output "$1: it says why" "not known to be this guest"
	returns "$1: the stop succeeds" 0 stop
	check "$1: and so does the supervisor's cleanup" step destroy
	check "$1: it still runs" qemu_pid vm1
	virsh -q destroy vm1 >/dev/null
}

guest | namesake | create
left_alone "a namesake on a node without the XML"
guest | namesake | tee /etc/ferry/vm1.xml | create
left_alone "a namesake with its own XML"
guest >/etc/ferry/vm1.xml
colo claim vm1
guest | namesake | create
left_alone "a namesake on the guest's node"

guest | create
returns "the guest, started by hand, fails the probe" 1 probe
returns "the stop succeeds" 0 stop
check "and ends it" not qemu_pid vm1
until_true 60 forgotten

guest | sed /uuid/d >/etc/ferry/vm1.xml
step boot
check "a guest without a UUID is created" qemu_pid vm1
rm /etc/ferry/vm1.xml
returns "the stop needs neither its XML nor a supervisor's status" 0 stop
check "to end it" not qemu_pid vm1
until_true 60 forgotten
tap_end
