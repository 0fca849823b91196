#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The checks of a node read LVM's filter from the running system. tests/virt/setup.t sets it.
set -u
# shellcheck source=tests/virt/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/virt/lib.sh"
for tool in lvmconfig jq; do needs $tool "LVM's filter" || tap_end; done

rm -rf /etc/lvm/devices
echo 'devices { }' >/etc/lvm/lvm.conf
gated=$(domain_xml vm1 "<disk type='block'><source dev='/dev/mapper/ferry-r0-0'/>
	<target dev='vda'/></disk>")
echo "$gated" >"$tmp/vm1.xml"
version=$("$builddir/ferry" --version | awk '{ print $NF; exit }')
# facts: as ferry check and ferry convert ask a node
facts() {
	jq -nc --arg version "$version" --arg xml "$gated" \
		'{ $version, operation: "preflight-facts",
			arguments: { $xml, params: ["gate=r0"], wanted: { domain: true } } }' |
		"$builddir/ferry" node 2>&1
}
# hints: what the preflight and validate-all advise about the filter
hints() {
	{
		facts | jq -r '.reply.domain[] | select(.severity == "warning") | .text'
		agent validate-all OCF_CHECK_LEVEL=10 config="$tmp/vm1.xml" gate=r0
		cat "$tmp/output"
	} | sed -n "s/.*LVM's global_filter.*; //p" | uniq -c | sed 's/^ *//'
}
echo 'local { }' >/etc/lvm/lvmlocal.conf
is "each warns without the filter" "$(hints)" "2 run: ferry setup"
cp "$srcdir/agents/host/lvmlocal.conf" /etc/lvm/
is "none does with it" "$(hints)" ""
sed -i 's/ ]$/, "a|.*|"&/' /etc/lvm/lvmlocal.conf
is "each warns of a pattern that undoes it" "$(hints)" '2 remove its pattern "a|.*|"'

tap_end
