#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Tries valid and invalid values for every parameter of every agent: those that follow from the
# meta-data, and the special cases in parameters.txt.
#
# validate-all refuses an invalid value with one exit reason that names the parameter. If the
# parameter is reloadable, reload-agent, monitor and stop tolerate the value. Otherwise start
# refuses it too, a probe returns 2 (which bans the node), and stop succeeds (to avoid fencing).
set -u
# shellcheck source=tests/tap.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/tap.sh"
# shellcheck source=tests/agents.sh
. "$srcdir/tests/agents.sh"
# shellcheck source=tests/cli/lib.sh
. "$srcdir/tests/cli/lib.sh"
needs xmllint "parameters" || tap_end

install_agents "$tmp" "$tmp" || exit 99
for name in $AGENTS; do
	helper "$(helper_of "$name")"
	"$tmp/$name" meta-data >"$tmp/$name.xml" || exit 99
done
as_root=$as
as_nobody

# parameters AGENT [PREDICATE]
parameters() { xml_attributes "$tmp/$1.xml" "//parameter${2-}/@name"; }

# agent AGENT ACTION [PARAMETER=VALUE]...: supplies the required parameters unless they are given.
# Sets rc, and writes $tmp/out and $tmp/err.
agent() {
	name=$1 action=$2
	shift 2
	case $name in
	colo) set -- domain=ferry-cli-test "nodes=$(uname -n) other" "$@" ;;
	container) set -- name=ferry-cli-test image=test "$@" ;;
	drbd) set -- drbd_resource=r0 "$@" ;;
	gate) set -- drbd_resource=r0 domain=vm1 "$@" ;;
	vm) set -- domain=ferry-cli-test "$@" ;;
	esac
	for setting; do
		set -- "$@" "OCF_RESKEY_$setting"
		shift
	done
	# shellcheck disable=SC2086 # a command with arguments
	$as env -i PATH="$PATH" OCF_ROOT=/usr/lib/ocf "$@" "$tmp/$name" "$action" \
		>"$tmp/out" 2>"$tmp/err" </dev/null
	rc=$?
}

# The check_ functions print what is wrong.

# check_result CODE [PARAMETER TEXT]: of the last action
check_result() {
	[ "$rc" = "$1" ] || echo "exit code $rc"
	[ ! -s "$tmp/out" ] || echo "standard output: $(cat "$tmp/out")"
	if [ "$1" = 0 ]; then
		cat "$tmp/err"
		return
	fi
	[ "$(grep -c "$reason" "$tmp/err")" = 1 ] || echo "not exactly one exit reason"
	grep "$reason" "$tmp/err" | grep -qF -- "$2" || echo "the exit reason does not name $2"
	grep "$reason" "$tmp/err" | grep -qF -- "$3" || echo "no '$3' in $(cat "$tmp/err")"
	[ "$(wc -c <"$tmp/err")" -lt 600 ] || echo "the exit reason is too long"
	[ "$(tr -d '\n[:print:]\200-\377' <"$tmp/err" | wc -c)" = 0 ] ||
		echo "control characters in the exit reason"
}

# check_tolerated AGENT PARAMETER VALUE
check_tolerated() {
	agent "$1" reload-agent "$2=$3"
	[ "$rc" = 0 ] ||
		echo "reload-agent fails, for which Pacemaker restarts the guest: $(cat "$tmp/err")"
	grep -q "^warning: $2=" "$tmp/err" || echo "reload-agent does not warn: $(cat "$tmp/err")"
	agent "$1" monitor "$2=$3"
	[ "$rc" = 7 ] || echo "monitor of an absent guest: exit code $rc: $(cat "$tmp/err")"
	agent "$1" stop "$2=$3"
	[ "$rc" = 0 ] || echo "stop: exit code $rc: $(cat "$tmp/err")"
}

# check_not_started AGENT PARAMETER VALUE CODE TEXT
check_not_started() {
	agent "$1" start "$2=$3"
	check_result "$4" "$2" "$5" | sed 's/^/start (the parameter is not reloadable): /'
	agent "$1" monitor "$2=$3"
	[ -z "$3" ] || check_result 2 "$2" "$5" | sed 's/^/monitor: /'
	agent "$1" stop "$2=$3"
	# This stop queries device-mapper, which a container may not do; see t/invalid-config.t.
	if [ "$1" = gate ] && [ "$2" != drbd_resource ] &&
		[ -e /sys/class/misc/device-mapper ]; then
		return
	fi
	{ [ "$rc" = 0 ] && grep -qF "warning: $2" "$tmp/err"; } ||
		echo "stop: exit code $rc: $(cat "$tmp/err")"
}

# accepted WHAT AGENT PARAMETER VALUE
accepted() {
	agent "$2" validate-all "$3=$4"
	silent "$1" "$(check_result 0)"
}

# refused WHAT AGENT PARAMETER VALUE CODE TEXT
refused() {
	agent "$2" validate-all "$3=$4"
	as=$as_root
	silent "$1" "$(
		shift
		check_result "$4" "$2" "$5"
		if parameters "$1" '[@reloadable=1]' | grep -qxF "$2"; then
			check_tolerated "$@"
		else
			check_not_started "$@"
		fi)"
	as_nobody
}

# decode VALUE: from the notation of parameters.txt
decode() {
	case $1 in
	"''") ;;
	*@[0-9]*)
		printf '%s' "${1%@*}"
		head -c "${1##*@}" /dev/zero | tr '\0' a
		;;
	*) printf '%b' "$1" ;;
	esac
}

# derive_rows AGENT PARAMETER: rows for the default, range and choices in the meta-data
derive_rows() {
	xpath="//parameter[@name='$2']"
	xml_text "$tmp/$1.xml" "$xpath/longdesc" | awk -v key="$1 $2" \
		-v type="$(xml_text "$tmp/$1.xml" "$xpath/content/@type")" \
		-v def="$(xml_text "$tmp/$1.xml" "$xpath/content/@default")" '
		{ sub(/\.$/, "") }
		def != "" { gsub(/ /, "\\\\0040", def); print key, def, 0 }
		type == "boolean" { print key, "maybe 6 one of: true false" }
		sub(/.* Range: /, "") {
			print key, $1, 0
			print key, $3, 0
			printf "%s %.0f 6 from %s\n", key, $1 - 1, $0
			printf "%s %.0f 6 from %s\n", key, $3 + 1, $0
		}
		sub(/.* Allowed values: /, "") {
			for (i = 1; i <= NF; i++)
				print key, $i, 0
			print key, $1 "x 6 one of:", $0
		}'
}

grep -v -e '^#' -e '^$' "$srcdir/tests/cli/parameters.txt" >"$tmp/rows"
for name in $AGENTS; do
	silent "$name: parameters.txt has no unknown parameter" "$(
		awk -v agent="$name" '$1 == agent { print $2 }' "$tmp/rows" |
			grep -vxF "$(parameters "$name")")"
	for p in $(parameters "$name"); do derive_rows "$name" "$p"; done >>"$tmp/rows"
done
sort -u -o "$tmp/rows" "$tmp/rows"
while read -r name p value code text; do
	what="$name $p=$value: $code${text:+, $text}"
	if [ "$code" = 0 ]; then
		accepted "$what" "$name" "$p" "$(decode "$value")"
	else
		refused "$what" "$name" "$p" "$(decode "$value")" "$code" "$text"
	fi
done <"$tmp/rows"

for name in $AGENTS; do
	for p in $(parameters "$name"); do
		refused "$name $p: much too long" "$name" "$p" "$(decode @5000)" 6 '...'
		refused "$name $p: a control character" "$name" "$p" "$(printf '1\033[31m')" 6 ''
		refused "$name $p: two lines" "$name" "$p" "$(printf '1\n2')" 6 ''
	done
	for p in $(parameters "$name" '[@required=1]'); do
		agent "$name" start "$p="
		silent "$name $p: required, and start says so" "$(check_result 6 "$p" 'is not set')"
		as=$as_root
		agent "$name" stop "$p="
		as_nobody
		[ "$rc" = 0 ] || fail "$name $p: stop without it" "exit code $rc: $(cat "$tmp/err")"
	done
	silent "$name: every action of its meta-data is understood" "$(
		for action in status $(xml_attributes "$tmp/$name.xml" //action/@name); do
			agent "$name" "$action" CRM_meta_migrate_target=node2 \
				CRM_meta_migrate_source=node2 CRM_meta_notify_type=post \
				CRM_meta_notify_operation=start
			case $action in meta-data | validate-all) want=0 ;; *) want=4 ;; esac
			[ $rc = $want ] || echo "$action: exit code $rc: $(cat "$tmp/err")"
		done)"
	agent "$name" make-it-so
	silent "$name: an unknown action" \
		"$(check_result 3 make-it-so "ocf:ferry:$name has no action")"
done
agent container validate-all image=
silent "container: neither image nor bundle" "$(check_result 6 image "neither image nor bundle")"
for row in 'bundle=/srv/b|image is set too' 'ip=192.0.2.1/24|applies to bundle only' \
	'nic=eth0|needs ip' 'run_opts=--name=x|use the parameter name' \
	'run_opts=--pod p|remove --pod'; do
	agent container validate-all "${row%|*}"
	silent "container: $row" "$(check_result 6 "${row%%=*}" "${row#*|}")"
done
agent container validate-all stop_mode=checkpoint 'run_opts=-v /a:/b -v data:/data'
silent "container: a named volume" "$(check_result 6 run_opts "stays on its node")"
agent container validate-all stop_mode=checkpoint checkpoint_store=/a/c 'run_opts=--volume=/a/:/b'
silent "container: a visible store" "$(check_result 6 run_opts "would see checkpoint_store")"
agent vm validate-all domain=
silent "vm: neither config nor domain" "$(check_result 6 config "neither config nor domain is set")"
tap_end
