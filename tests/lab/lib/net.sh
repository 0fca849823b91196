# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The lab's networks: three bridges in a network namespace, each with one tap per node.
#   mgmt     10.79.0.0/24  m1..m6  `on` and the power switch; never cut
#   cluster  10.77.0.0/24  c1..c6  corosync and, by default, migration; host names node1, ...
#   data     10.78.0.0/24  d1..d6  DRBD; host names node1-data, ...

net_up() {
	ip netns add "$NETNS" || return 1
	{
		echo "link set lo up"
		for net in mgmt:m:79 cluster:c:77 data:d:78; do
			bridge=br-${net%%:*} tap=${net#*:}
			byte=${tap#*:} tap=${tap%:*}
			echo "link add $bridge type bridge"
			echo "link set $bridge up"
			echo "address add 10.$byte.0.254/24 dev $bridge"
			for n in 1 2 3 4 5 6; do
				echo "tuntap add $tap$n mode tap"
				echo "link set $tap$n master $bridge up"
			done
		done
	} | ip -n "$NETNS" -batch -
}

net_down() { if [ -e "/run/netns/$NETNS" ]; then ip netns del "$NETNS"; fi; }

# taps NODE cluster|data|all: print "TAP BRIDGE" for each link
taps() {
	case $2 in
	cluster) echo "c${1#node} br-cluster" ;;
	data) echo "d${1#node} br-data" ;;
	all) echo "c${1#node} br-cluster" && echo "d${1#node} br-data" ;;
	*) echo "no such link: $2 (cluster, data, all)" >&2; return 1 ;;
	esac
}

# cut_link NODE cluster|data|all: drop all traffic in both directions. The node keeps its carrier.
cut_link() {
	taps "$1" "$2" | while read -r tap _; do ip -n "$NETNS" link set "$tap" nomaster; done
}

heal_link() {
	taps "$1" "$2" | while read -r tap bridge; do
		ip -n "$NETNS" link set "$tap" master "$bridge"
	done
}

# filter_output NODE DEVICE FILTER: add a u32 filter to the node's vec1 (cluster) or vec2 (data)
filter_output() {
	on "$1" "tc qdisc replace dev $2 clsact && tc filter add dev $2 egress protocol ip u32 $3"
}
unfilter_output() { on "$1" "tc qdisc del dev $2 clsact"; }
# Such a filter for TCP segments with the flag PSH: connections open, but no message is completed.
# shellcheck disable=SC2034 # for the tests
DROP_MESSAGES='match u8 8 8 at 33 action drop'

MIGRATION_PORTS='49152 0xffc0' # libvirt's range, with its mask
# throttle_migrations NODE: let it send guests' memory at 32 KB/s at most, on the cluster network
throttle_migrations() {
	filter_output "$1" vec1 \
		"match ip dport $MIGRATION_PORTS action police rate 256kbit burst 100k drop"
}

# cut_between NODE NODE: drop DRBD's traffic between only these two. One such cut at a time.
cut_between() { isolate_taps on "$@"; }
heal_between() { isolate_taps off "$@"; }
isolate_taps() {
	for tap in "d${2#node}" "d${3#node}"; do
		printf '%s\n' "link set $tap master br-data" \
			"link set $tap type bridge_slave isolated $1"
	done | ip -n "$NETNS" -batch -
}

heal_all() { for n in $NODES; do heal_link "$n" all; done; }
