# SPDX-License-Identifier: GPL-2.0-or-later
# Copies a configuration for crmsh, and adds the bans that the examples ask for if there is a third,
# quorum-only node: node3.
{ print }
$1 == "primitive" && $3 == "ocf:ferry:drbd" { name[++n] = $2 }
$1 == "primitive" && ($3 ~ /^ocf:ferry:(colo|container|gate|vm)$/ || $2 ~ /^(at|fs)-/) {
	name[++n] = $2
}
$1 == "clone" { clone[$3] = $2 }
$1 == "location" && $NF == "node3" { placed[$3] }
END {
	for (i = 1; i <= n; i++) {
		resource = name[i] in clone ? clone[name[i]] : name[i]
		if (!(resource in placed))
			printf "location %s-not-node3 %s -inf: node3\n", name[i], resource
	}
}
