# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The two endpoints of a transfer: network namespaces joined by a veth pair, with a shared tmpfs in
# $tmp. Source it after lib.sh, and use it after bench_build.
# shellcheck disable=SC2034,SC2154 # variables shared with the benchmark

here=fbench$$a there=fbench$$b
address=10.213.78.2
daemon=

# shellcheck disable=SC2317 # called by the trap
endpoints_down() {
	for ns in "$here" "$there"; do
		ip netns pids "$ns" 2>/dev/null | xargs -r kill -KILL
		ip netns del "$ns" 2>/dev/null
	done
	umount -l "$tmp" 2>/dev/null
	bench_leave
}

# endpoints_up MIB: create them, with a tmpfs of MIB; build wire.c as "$wire"
endpoints_up() {
	tmp=$bench_work/memory	# of this benchmark alone
	at_exit endpoints_down
	mkdir "$tmp"
	mount -t tmpfs -o size="$1"m,mode=700 tmpfs "$tmp" || bench_fail "no tmpfs for the dump"
	{ ip netns add "$here" && ip netns add "$there" &&
		ip link add "$here" netns "$here" type veth peer name "$there" netns "$there" &&
		ip -n "$here" addr add 10.213.78.1/24 dev "$here" &&
		ip -n "$there" addr add $address/24 dev "$there" &&
		ip -n "$here" link set "$here" up && ip -n "$there" link set "$there" up; } ||
		bench_fail "no network namespaces"
	gcc -std=gnu11 -O2 -Wall -D_GNU_SOURCE -o "$bench_work/wire" \
		"$bench_top/tests/bench/wire.c" || bench_fail "wire.c"
	wire=$bench_work/wire
	mkdir -m 700 "$tmp/in" "$tmp/store"
	head -c 128 /dev/urandom >"$tmp/key"
	chmod 400 "$tmp/key"
	sbin=$(dirname "$(find "$FERRY_STAGE" -name ferry-xfer -type f | head -n 1)")
	[ -x "$sbin/ferryd" ] || bench_fail "no ferryd in $FERRY_STAGE"
}

# Each program has a /run and a /var/lib of its own.
# shellcheck disable=SC2016 # for the inner shell
isolate='mount -t tmpfs tmpfs /run && mkdir -p /run/sshd &&
	mount -t tmpfs tmpfs /var/lib && exec "$@"'

# run_timed OUT NAMESPACE COMMAND...: write its time and resource usage to OUT
run_timed() {
	begun=$(date +%s%N)
	timed_file=$1 timed_ns=$2
	shift 2
	rm -f "$timed_file"
	ip netns exec "$timed_ns" sh -c "$isolate" sh "$wire" spent "$timed_file" "$@" \
		>"$tmp/log" 2>&1
}
# serve PORT COMMAND...: start the server in the background, and wait until it listens
serve() {
	port=$1
	shift
	run_timed "$tmp/there" "$there" "$@" &
	daemon=$!
	n=0
	until ip netns exec "$there" ss -ltn | grep -q ":$port "; do
		n=$((n + 1))
		[ $n -lt 300 ] || bench_fail "$1 does not listen: $(cat "$tmp/log")"
		sleep 0.1
	done
}
# server_wait [SIGNAL]: wait for the server, after sending SIGNAL to the child of "wire spent"
server_wait() {
	if [ -n "${1:-}" ]; then
		# shellcheck disable=SC2046 # process ids
		kill "-$1" $(pgrep -P "$(pgrep -P "$daemon" -x wire || echo "$daemon")") 2>/dev/null
	fi
	wait "$daemon"
	daemon=
	both=
}

# ours plain|tls: one transfer of $tmp/dump to $tmp/in/dump; its exit code is in $rc
ours() {
	if [ "$1" = plain ]; then set -- --plain true; else set -- --key "$tmp/key"; fi
	serve 7480 "$sbin/ferryd" run --files "$tmp/in" --stores "$tmp/store" --node there "$@"
	run_timed "$tmp/here" "$here" "$sbin/ferry-xfer" send there "$tmp/dump" --node here \
		--address $address "$@"
	rc=$?
	server_wait TERM
}
