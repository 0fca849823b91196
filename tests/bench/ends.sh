# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Two ends of a transfer: network namespaces with a wire between them, $tmp in memory for both, and
# programs that are timed there. To be sourced after lib.sh, and used after bench_build.
# shellcheck disable=SC2034,SC2154 # some are the benchmark's, and for it

here=fbench$$a there=fbench$$b
address=10.213.78.2
daemon=

# shellcheck disable=SC2317 # called by the trap
wire_leave() {
	for ns in "$here" "$there"; do
		ip netns pids "$ns" 2>/dev/null | xargs -r kill -KILL
		ip netns del "$ns" 2>/dev/null
	done
	umount -l "$tmp" 2>/dev/null
	bench_leave
}

# ends_up MIB: all of that, with room for MIB; "$wire" is wire.c
ends_up() {
	tmp=$bench_work/memory	# of this benchmark alone
	trap wire_leave EXIT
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
alone='mount -t tmpfs tmpfs /run && mkdir -p /run/sshd && mount -t tmpfs tmpfs /var/lib && exec "$@"'

# side OUT NAMESPACE COMMAND...: what it took goes to OUT
side() {
	begun=$(date +%s%N)
	side_out=$1 side_ns=$2
	shift 2
	rm -f "$side_out"
	ip netns exec "$side_ns" sh -c "$alone" sh "$wire" spent "$side_out" "$@" >"$tmp/log" 2>&1
}
# serve PORT COMMAND...: the other end, in the background, until it listens
serve() {
	port=$1
	shift
	side "$tmp/there" "$there" "$@" &
	daemon=$!
	n=0
	until ip netns exec "$there" ss -ltn | grep -q ":$port "; do
		n=$((n + 1))
		[ $n -lt 300 ] || bench_fail "$1 does not listen: $(cat "$tmp/log")"
		sleep 0.1
	done
}
# served [SIGNAL]: the other end is over, or is ended: by the process that "wire spent" has begun
served() {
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
	side "$tmp/here" "$here" "$sbin/ferry-xfer" send there "$tmp/dump" --node here --address \
		$address "$@"
	rc=$?
	served TERM
}
