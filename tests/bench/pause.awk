# SPDX-License-Identifier: GPL-2.0-or-later
# The parts of one downtime: from "MS NODE PROGRAM VERB STEP DETAIL" in order, to one line
# "MS PART; MS PART; ...". Between two ticks of the guest, every moment belongs to the action that
# is running on either node, or else to Pacemaker. Once the source's QEMU is gone, an early
# handoff does not depend on any action, so those are ignored.
function spend(now, next_part) {
	if (on) { if (!(part in sum)) order[++n] = part; sum[part] += now - last }
	last = now
	if (next_part) part = next_part
}
$4 == "takeover" { early = 1 }
$3 == "witness" && $5 == "stops" {
	on = 1; last = $1; part = ahead ? ahead : "the guest's tick"
	next
}
$3 == "witness" { spend($1); on = 0; next }
# A node's clock may lag behind the host's, which has seen the tick.
!on && $3 == "libvirt" && $5 == "suspended" { ahead = "QEMU's downtime" }
!on && $3 == "libvirt" && $5 == "sent" { ahead = "libvirt's finish" }
!on || part == "the first tick" { next }
$3 == "libvirt" && $5 == "suspended" { spend($1, "QEMU's downtime"); next }
$3 == "libvirt" && $5 == "sent" { spend($1, "libvirt's finish"); next }
$5 == "resumed" { spend($1, "the first tick"); next }
$5 == "source-gone" { spend($1, early ? "confirmation" : "token"); next }
$5 == "takeover-begin" { spend($1, "ferry-vm takeover: promote and open"); next }
$4 == "takeover" && $5 == "gate-opened" { spend($1, "ferry-vm takeover: claim and resume"); next }
early { next }
$3 == "pacemaker" { spend($1, "start of the agent"); next }
$5 == "begin" { spend($1, $3 " " $4); next }
$5 == "end" { spend($1, "Pacemaker"); next }
END {
	for (i = 1; i <= n; i++) printf("%s%d %s", (i > 1 ? "; " : ""), sum[order[i]], order[i])
	print ""
}
