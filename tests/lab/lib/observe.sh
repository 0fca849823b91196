# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Observing without mistaking silence for "no" or "nothing".
#
# A listing returns 0 if it got an answer, even an empty one, and 125 if it did not. A predicate
# returns 0 for yes, 1 for no, and 125 if it cannot tell. A pipeline loses the status of its first
# command, so filter with these functions instead. To them, any failure of COMMAND is no answer.

# matching [-OPTIONS] PATTERN COMMAND...: list the lines of its output that grep -E selects
matching() (
	options=-E
	case $1 in -*) options=$1 && shift ;; esac
	pattern=$1
	shift
	text=$("$@") || exit 125
	printf '%s' "$text" | grep -aE "$options" -- "$pattern"
	[ $? -le 1 ] || exit 125
)

# prints PATTERN COMMAND...: true if a line of its output matches (grep -E)
prints() {
	prints_lines=$(matching "$@") || return 125
	[ -n "$prints_lines" ]
}

# prints_exactly TEXT COMMAND...: true if that is its output
prints_exactly() {
	prints_text=$(shift && "$@") || return 125
	[ "$prints_text" = "$1" ]
}

# prints_nothing COMMAND...: true if its output is empty; otherwise show it
prints_nothing() {
	prints_text=$("$@") || { echo "no answer (status $?): $* $prints_text"; return 125; }
	[ -z "$prints_text" ] || { printf '%s\n' "$prints_text"; return 1; }
}

# on_each NODES COMMAND: list its output on all of these nodes
on_each() (
	[ -n "$1" ] || exit 125
	for node in $1; do on "$node" "$2" || exit 125; done
)

# files_in NODES DIRECTORY: list its entries; one that does not exist has none
files_in() { on_each "$1" "[ ! -e $2 ] || ls $2"; }

# nodes_printing NODES PATTERN COMMAND: list, on one line, the nodes on which its output matches.
# A node without an answer appears as "NODE?", so that a comparison of the line fails too.
nodes_printing() (
	[ -n "$1" ] || exit 125
	found='' status=0
	for node in $1; do
		prints "$2" on "$node" "$3"
		case $? in
		0) found="$found $node" ;;
		1) ;;
		*) found="$found $node?" status=125 ;;
		esac
	done
	echo "${found# }"
	exit $status
)
