# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The administrator's command, `ferry`. It needs ssh_up.

# ferry NODE ARGUMENT...: run it there; set $rc and $output
ferry() {
	ferry_node=$1
	shift
	# shellcheck disable=SC2034 # for the caller
	output=$(on -t 900 "$ferry_node" "ferry $*" 2>&1)
	# shellcheck disable=SC2034
	rc=$?
}

# ferry_edit NODE GUEST SCRIPT: likewise `ferry edit`, with sed as the editor
ferry_edit() {
	echo "$3" | on -i "$1" 'cat >/run/script'
	run_on "$1" "EDITOR='sed -i -f /run/script' ferry edit $2"
}

# status_of GUEST FILTER [NODE]: apply a filter of jq to the guest in ferry status --json
status_of() { on "${3:-node1}" "ferry status $1 --json" | jq -r ".guests[0] | $2"; }

# status_is GUEST FILTER: true if the filter gives true
status_is() { [ "$(status_of "$1" "$2")" = true ]; }

# move_constraints: print those that a move or a ban has left
move_constraints() { matching -o 'id="cli-[^"]*"' admin 'cibadmin -Q -o constraints'; }

# is_untroubled GUEST NODE: it runs there, and there is nothing to clean up
is_untroubled() {
	is_on "$1" "$2" && prints_nothing failures && prints_nothing move_constraints &&
		status_is "$1" ".node == \"$2\" and .state == \"running\" and .attention == []"
}
