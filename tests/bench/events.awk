# SPDX-License-Identifier: GPL-2.0-or-later
# `virsh event --all --loop --timestamp` of one node: "MS NODE libvirt event WORD" for what a
# migration's pause is made of. "sent": the end of what QEMU calls its downtime, which the source
# reports, as a length, when all is over.
function ms(day, time,  d, t) {
	split(day, d, "-")
	split(time, t, /[:.+]/)
	return mktime(d[1] " " d[2] " " d[3] " " t[1] " " t[2] " " t[3], 1) * 1000 + t[4]
}
/event 'lifecycle'.*: Suspended Migrated/ {
	stopped = ms($1, $2)
	printf "%d %s libvirt event suspended\n", stopped, node
}
/event 'lifecycle'.*: Resumed/ { printf "%d %s libvirt event resumed\n", ms($1, $2), node }
$1 == "downtime:" && stopped {
	printf "%d %s libvirt event sent %d\n", stopped + $2, node, $2
	stopped = 0
}

# Also Pacemaker's log lines for the actions that it executes
/executing - rsc:/ && match($0, /rsc:[^ ]* action:[^ ]*/) {
	month = (index("JanFebMarAprMayJunJulAugSepOctNovDec", $1) + 2) / 3
	day = strftime("%Y", systime(), 1) "-" month "-" $2
	printf "%d %s pacemaker executes %s\n", ms(day, $3), node, substr($0, RSTART, RLENGTH)
}
