# SPDX-License-Identifier: GPL-2.0-or-later
# Ferry's own part of one downtime, from the same input as pause.awk: the milliseconds from the end
# of the downtime that libvirt reports on the source until Ferry has resumed the guest on the node
# TARGET. Fails if either event is missing.
$2 != target && $3 == "libvirt" && $5 == "sent" { sent = $1 }
$2 == target && $3 ~ /^ferry/ && $5 == "resumed" && !resumed { resumed = $1 }
END {
	if (!sent || !resumed) exit 1
	print resumed - sent
}
