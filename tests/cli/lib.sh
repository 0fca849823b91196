# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=sh
#
# Functions for the command-line tests. Source it after tests/tap.sh.

# shellcheck disable=SC2034 # for the tests
reason='^ocf-exit-reason:'
input=

# helper NAME: select the helper under test. It runs as root (if necessary in a user namespace),
# with an empty /var/lib and with a copy of $tmp/run as /run.
helper() {
	helper=$1
	# shellcheck disable=SC2154 # of tests/tap.sh
	cp "$builddir/$1" "$tmp/$1" && chmod 755 "$tmp/$1" && chmod 711 "$tmp" || exit 99
	cat >"$tmp/as-root" <<-'SHELL'
	for dir in /var/lib /run; do mount -t tmpfs none $dir || exit 99; done
	if [ -d "${0%/*}/run" ]; then cp -r "${0%/*}/run/." /run || exit 99; fi
	exec "$@"
	SHELL
	as="unshare --mount sh $tmp/as-root"
	[ "$(id -u)" = 0 ] || as="unshare --map-root-user --mount sh $tmp/as-root"
	# shellcheck disable=SC2086 # a command with arguments
	if ! $as true 2>/dev/null; then
		echo "1..0 # SKIP cannot create a mount namespace"
		exit 77
	fi
}

# Run the helper unprivileged from now on.
as_nobody() {
	as=
	[ "$(id -u)" != 0 ] || as="setpriv --reuid=65534 --regid=65534 --clear-groups"
}

# expect CODE out|err PATTERN ARGUMENT...: the helper exits with CODE, prints a matching line to
# that stream, and nothing to the other
expect() {
	want=$1 stream=$2 pattern=$3
	shift 3
	# shellcheck disable=SC2086 # a command with arguments
	$as "$tmp/$helper" "$@" >"$tmp/out" 2>"$tmp/err" <"${input:-/dev/null}"
	rc=$?
	other=out
	[ "$stream" = err ] || other=err
	if [ "$rc" = "$want" ] && grep -qE -- "$pattern" "$tmp/$stream" &&
		[ ! -s "$tmp/$other" ]; then
		pass "$helper $*: $want"
	else
		fail "$helper $*: $want" "exit code $rc
out: $(cat "$tmp/out")
err: $(cat "$tmp/err")"
	fi
}

# one_json ARGUMENT...: exactly one line on stdout, a JSON object
one_json() {
	# shellcheck disable=SC2086 # a command with arguments
	$as "$tmp/$helper" "$@" >"$tmp/out" 2>"$tmp/err" </dev/null
	if [ "$(wc -l <"$tmp/out")" = 1 ] && grep -qE '^\{.*"code":[0-9]+.*\}$' "$tmp/out"; then
		pass "$helper $*: one JSON object"
	else
		fail "$helper $*: one JSON object" "$(cat "$tmp/out")"
	fi
}

# with_env "NAME=VALUE..." CHECK...: run one of the above with these environment variables
with_env() {
	saved_as=$as as="$as env $1"
	shift
	"$@"
	as=$saved_as
}

# with_input FILE expect...: with FILE as the helper's standard input
with_input() {
	input=$1
	shift
	"$@"
	input=
}

# without_libdevmapper CHECK...: run one of the above with an empty file in place of that library
without_libdevmapper() {
	mkdir -p "$tmp/lib"
	: >"$tmp/lib/$(grep -ao 'libdevmapper\.so[.0-9]*' "$tmp/$helper" | head -n 1)"
	with_env "LD_LIBRARY_PATH=$tmp/lib" "$@"
}
