# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Two network namespaces joined by a veth pair: ferryd runs in one, ferry-xfer in the other. Each
# program gets a private /run and /var/lib, so the host is not modified. Usage:
#	. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/net/lib.sh"
# The whole test is skipped if the host lacks a prerequisite.

# shellcheck source=tests/tap.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/tap.sh"

net_daemon=
client_ns=fnet$$a	# ferry-xfer
server_ns=fnet$$b	# ferryd
address=10.213.77.2
node=server	# the peer name passed to ferry-xfer
net_program=$builddir/ferryd

# shellcheck disable=SC2317 # called by the trap
net_cleanup() {
	[ -z "$net_daemon" ] || daemon_kill
	ip netns del "$client_ns" 2>/dev/null
	ip netns del "$server_ns" 2>/dev/null
	if mountpoint -q "$tmp/mnt"; then
		fsfreeze --unfreeze "$tmp/mnt" 2>/dev/null
		umount "$tmp/mnt"
	fi
	rm -rf "$tmp"
}

# net_skip REASON: skip the whole test
net_skip() {
	skip "transfers between two network namespaces" "$1"
	tap_end
}

# bail_out DESCRIPTION REASON: fail, and skip the remaining checks
bail_out() {
	fail "$1" "$2"
	tap_end
}

[ -x "$builddir/ferryd" ] || bail_out "the programs are built" "no ferryd in $builddir"
[ "$(id -u)" = 0 ] || net_skip "only root can make network namespaces"
command -v ip >/dev/null 2>&1 || net_skip "ip (iproute2) is not installed"
trap net_cleanup EXIT
if ! {
	ip netns add "$client_ns" && ip netns add "$server_ns" &&
	ip link add "$client_ns" netns "$client_ns" type veth \
		peer name "$server_ns" netns "$server_ns"
} 2>"$tmp/error"; then
	net_skip "cannot create network namespaces: $(head -n 1 "$tmp/error")"
fi
if ! {
	ip -n "$client_ns" addr add 10.213.77.1/24 dev "$client_ns" &&
	ip -n "$server_ns" addr add $address/24 dev "$server_ns" &&
	ip -n "$client_ns" link set "$client_ns" up &&
	ip -n "$server_ns" link set "$server_ns" up &&
	ip -n "$server_ns" link set lo up
} 2>"$tmp/error"; then
	net_skip "cannot configure the veth pair: $(head -n 1 "$tmp/error")"
fi

# Run a command with private state directories.
# shellcheck disable=SC2016 # for the inner shell
isolated='mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /var/lib && exec "$@"'
ip netns exec "$server_ns" sh -c "$isolated" sh true 2>"$tmp/error" ||
	net_skip "no file systems can be mounted here: $(head -n 1 "$tmp/error")"

mkdir "$tmp/files" "$tmp/store" "$tmp/local"
chmod 700 "$tmp/store" "$tmp/local"
head -c 128 /dev/urandom >"$tmp/key"
chmod 400 "$tmp/key"
# shellcheck disable=SC2034 # for the tests
sanitized=$(grep -c __asan_init "$builddir/ferryd")

# shellcheck disable=SC2317 # called by until_true
listening() { ip netns exec "$server_ns" ss -ltn 2>/dev/null | grep -q ':7480 '; }

# daemon_start OPTION...: uses $tmp/key unless --plain is given; logs to $tmp/log
daemon_start() {
	case " $* " in
	*" --plain "*) ;;
	*) set -- --key "$tmp/key" "$@" ;;
	esac
	ip netns exec "$server_ns" sh -c "$isolated" sh "$net_program" run --files "$tmp/files" \
		--stores "$tmp/store" --node server "$@" 2>>"$tmp/log" &
	net_daemon=$!
	until_true 60 listening || bail_out "ferryd listens" "$(cat "$tmp/log")"
}
sessions() { pgrep -P "$net_daemon" -x ferryd; }
# shellcheck disable=SC2317 # called by until_true
no_sessions() { [ -z "$(sessions)" ]; }
# Kill ferryd and its sessions at once, as in a crash.
daemon_kill() {
	# shellcheck disable=SC2046 # process ids
	kill -KILL "$net_daemon" $(sessions) 2>/dev/null
	wait "$net_daemon" 2>/dev/null
	net_daemon=
}
daemon_stop() {
	kill -TERM "$net_daemon" 2>/dev/null
	wait "$net_daemon"
	net_daemon=
}

# exec_send PATH OPTION..., exec_fetch NAME OPTION...: replace the shell with ferry-xfer, so that $!
# is its pid after "&". The JSON goes to $tmp/out, messages to $tmp/stderr.
exec_xfer() {
	xfer_verb=$1 xfer_name=$2
	shift 2
	case " $* " in
	*" --plain "* | *" --key "*) ;;
	*) set -- --key "$tmp/key" "$@" ;;
	esac
	exec ip netns exec "$client_ns" sh -c "$isolated" sh "$builddir/ferry-xfer" "$xfer_verb" \
		"$node" "$xfer_name" --address $address --node client --json "$@" \
		>"$tmp/out" 2>"$tmp/stderr"
}
exec_send() { exec_xfer send "$@"; }
exec_fetch() { exec_xfer fetch "$@"; }
# xfer VERB NAME OPTION...: run ferry-xfer in the foreground
xfer() { (exec_xfer "$@"); }
# on_server COMMAND...: run in ferryd's namespaces
on_server() { nsenter --target "$net_daemon" --mount --net "$@"; }
# field NAME: a number from ferry-xfer's JSON, or 0 if absent
field() {
	sed -n "s/.*\"$1\":\([0-9]*\).*/\1/p" "$tmp/out" | grep . || echo 0
}
logs() { cat "$tmp/stderr" "$tmp/log"; }

# check_copy DESCRIPTION SOURCE COPY: $rc is 0 and the files are equal
rc=0
check_copy() {
	if [ "$rc" = 0 ] && cmp "$2" "$3" >"$tmp/cmp" 2>&1; then
		pass "$1"
	else
		fail "$1" "exit code $rc; $(cat "$tmp/cmp" 2>/dev/null; logs)"
	fi
}
# check DESCRIPTION EXPRESSION...: as for test(1)
check() {
	description=$1
	shift
	if [ "$@" ]; then
		pass "$description"
	else
		fail "$description" "[ $* ]; $(cat "$tmp/out"; logs)"
	fi
}
# check_contains DESCRIPTION FILE TEXT...: FILE contains every TEXT
check_contains() {
	description=$1 file=$2
	shift 2
	for text; do
		grep -qF -- "$text" "$file" ||
			{ fail "$description" "no \"$text\" in: $(cat "$file")"; return; }
	done
	pass "$description"
}
