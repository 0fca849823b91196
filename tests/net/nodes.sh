# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=sh
#
# A three-node corosync cluster on one host, which is not modified. Each node has its own mount,
# network and UTS namespaces. Source this after tests/tap.sh:
#	in_namespaces "$@"	re-execute the test in new mount, PID and network namespaces
#	nodes_up		node1 to node3, 10.9.0.1 to 10.9.0.3
#	on node2 COMMAND...	run a command on a node
#	corosync_start node2	start corosync on a node

# unsupported DESCRIPTION REASON: skip the whole test, or fail with FERRY_ALL_TOOLS=1
unsupported() {
	if [ "${FERRY_ALL_TOOLS:-0}" = 1 ]; then fail "$1" "$2"; else skip "$1" "$2"; fi
	tap_end
}

# in_namespaces ARGUMENT...: returns only inside the new namespaces
in_namespaces() {
	[ "${1:-}" != --inside ] || return 0
	for tool in corosync ip jq nsenter python3 unshare; do
		needs $tool "nodes in namespaces" || tap_end
	done
	if [ "$(id -u)" != 0 ] || ! unshare --mount --net --pid --uts --fork true 2>/dev/null ||
		! [ -d /etc/corosync ]; then
		unsupported "namespaces" "needs root, and namespaces"
	fi
	# The re-executed test creates its own temporary directory.
	# shellcheck disable=SC2154 # of tests/tap.sh
	rm -rf "$tmp"
	exec unshare --mount --propagation private --net --pid --fork --kill-child=KILL \
		--mount-proc "$0" --inside
}

corosync_conf() {
	cat <<-CONF
	totem {
		version: 2
		cluster_name: ferry-test
		transport: udpu
		token: 1000
		crypto_cipher: none
		crypto_hash: none
	}
	nodelist {
	$(for n in 1 2 3; do
		printf 'node {\nring0_addr: 10.9.0.%s\nname: node%s\nnodeid: %s\n}\n' $n $n $n
	done)
	}
	quorum {
		provider: corosync_votequorum
	}
	logging {
		to_stderr: yes
		to_syslog: no
	}
	CONF
}

nodes_up() {
	ip link add name lan type bridge && ip link set lan up || return 1
	head -c 256 /dev/urandom >"$tmp/authkey"
	corosync_conf >"$tmp/corosync.conf"
	mkdir "$tmp/bin"
	for n in 1 2 3; do
		cat >"$tmp/node$n" <<-NODE
		hostname node$n
		for dir in /run /var/lib /dev/shm /etc/corosync; do
			mount -t tmpfs none \$dir || exit 1
		done
		mkdir -p /var/lib/corosync /run/lock
		install -m 400 "$tmp/authkey" "$tmp/corosync.conf" /etc/corosync/
		printf '127.0.0.1 localhost\n10.9.0.1 node1\n10.9.0.2 node2\n10.9.0.3 node3\n' \
			>"$tmp/hosts$n"
		mount --bind "$tmp/hosts$n" /etc/hosts
		ip link set lo up
		: >"$tmp/ready$n"
		exec sleep 1000000
		NODE
		setsid unshare --mount --net --uts sh "$tmp/node$n" </dev/null >"$tmp/log$n" 2>&1 &
		echo $! >"$tmp/pid$n"
		eventually test -e "$tmp/ready$n" || return 1
		ip link add "to$n" type veth peer name eth0 netns "$(cat "$tmp/pid$n")" &&
			ip link set "to$n" master lan up || return 1
		on "node$n" ip addr add "10.9.0.$n/24" dev eth0 &&
			on "node$n" ip link set eth0 up || return 1
	done
}

on() {
	node_pid=$(cat "$tmp/pid${1#node}")
	shift
	nsenter --target "$node_pid" --mount --net --uts --wd=/ "$@"
}

corosync_start() {
	# shellcheck disable=SC2016 # expanded by the inner shell
	on "$1" sh -c 'corosync -f >"$1" 2>&1 </dev/null & echo $! >/run/corosync-test.pid' - \
		"$tmp/corosync-$1"
}

# eventually COMMAND...: retry for up to a minute
eventually() { until_true 60 "$@" >/dev/null 2>&1; }

# check_eventually DESCRIPTION COMMAND...: on failure, prints the test's logs()
check_eventually() {
	description=$1
	shift
	if eventually "$@"; then
		pass "$description"
	else
		fail "$description" "$("$@" 2>&1; logs)"
	fi
}
