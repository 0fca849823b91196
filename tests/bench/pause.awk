# SPDX-License-Identifier: GPL-2.0-or-later
# Where the time of one pause went: from "MS NODE PROGRAM VERB STEP DETAIL" in order, to one line
# "MS WHAT; MS WHAT; ...". Between the last tick and the next one every moment belongs to the action
# that is under mode on either node, or to nobody: then it is Pacemaker's.
function spend(now, next_what) {
	if (on) { if (!(what in sum)) order[++n] = what; sum[what] += now - last }
	last = now
	if (next_what) what = next_what
}
$3 == "witness" && $5 == "stops" { on = 1; last = $1; what = ahead ? ahead : "the guest's tick"; next }
$3 == "witness" { spend($1); on = 0; next }
# a node's clock may lag behind the host's, which has seen the tick
!on && $3 == "libvirt" && $5 == "suspended" { ahead = "QEMU's downtime" }
!on && $3 == "libvirt" && $5 == "sent" { ahead = "libvirt's finish" }
!on || what == "the first tick" { next }
$3 == "libvirt" && $5 == "suspended" { spend($1, "QEMU's downtime"); next }
$3 == "libvirt" && $5 == "sent" { spend($1, "libvirt's finish"); next }
$3 == "libvirt" && $5 == "resumed" { spend($1, "the first tick"); next }
$3 == "pacemaker" { spend($1, "start of the agent"); next }
$5 == "source-gone" { spend($1, "token"); next }
$4 == "migrate-from" && $5 == "promoted" { spend($1, "ferry-vm migrate-from, once promoted"); next }
$4 == "migrate-from" && $5 == "verdict" { spend($1, "ferry-vm migrate-from, claim and resume"); next }
$5 == "resumed" { spend($1, "the first tick"); next }
$5 == "begin" { spend($1, $3 " " $4); next }
$5 == "end" { spend($1, "Pacemaker"); next }
END { for (i = 1; i <= n; i++) printf("%s%d %s", (i > 1 ? "; " : ""), sum[order[i]], order[i]); print "" }
