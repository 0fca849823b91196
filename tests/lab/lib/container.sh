# shellcheck shell=sh disable=SC2034,SC2154 # variables are shared with the caller
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Debian's Redis in a container, without persistence, and a client on the host that keeps one
# connection open (src/redis_client.c).

REDIS_IP=10.77.0.100
REDIS_COMMAND='redis-server --save "" --protected-mode no --enable-debug-command yes'

# redis_rootfs NODE DIR: copy Redis and its libraries to DIR
redis_rootfs() {
	on "$1" "mkdir -p $2/data && cp -L --parents /usr/bin/redis-server /usr/bin/redis-cli \
		/usr/bin/busybox \$(ldd /usr/bin/redis-server /usr/bin/redis-cli |
			grep -o ' /[^ ]*\|/lib64/[^ ]*' | sort -u) $2"
}

# redis_bundle NODE DIR [JQ-FILTER]: make DIR a bundle, from the output of runc spec.
redis_bundle() {
	redis_rootfs "$1" "$2/rootfs" && on "$1" "cd $2 && mkdir -p data && runc spec &&
		cat config.json" >"$FERRY_LAB_DIR/config.json" || return 1
	jq '.process.args = ["redis-server", "--save", "", "--protected-mode", "no",
			"--enable-debug-command", "yes", "--dir", "/data"] |
		.process.env += ["LC_ALL=C"] |
		.mounts += [{destination: "/data", type: "bind", source: "data",
			options: ["rbind"]}] | '"${3:-.}" "$FERRY_LAB_DIR/config.json" |
		on -i "$1" "cat >$2/config.json && sync"
}

# redis_image [OPTION]...: build the podman image localhost/redis once, and give every node it and
# the macvlan network lan, which gets the options
redis_image() {
	redis_rootfs node1 /tmp/rootfs &&
		on node1 'tar -C /tmp/rootfs -c . | podman import -q - redis >/dev/null &&
			podman save -q redis' >"$FERRY_LAB_DIR/redis.tar" &&
		on -i node2 'podman load -q >/dev/null' <"$FERRY_LAB_DIR/redis.tar" || return 1
	for node in $DATA_NODES; do
		on "$node" "podman network create -d macvlan -o parent=vec1 \
			--subnet 10.77.0.0/24 $* lan >/dev/null && sync" || return 1
	done
}

# redis_file_system: create one on r0
redis_file_system() {
	for node in $NODES; do on -t 120 "$node" 'drbdadm up r0'; done
	wait_until "r0" 60 redundant r0 &&
		on -t 120 node1 'drbdadm primary r0 && mkfs.ext4 -qF /dev/drbd0 &&
			drbdadm secondary r0'
}

redis_build_client() {
	[ -e "$FERRY_LAB_DIR/bin/redis_client" ] ||
		cc -O2 -Wall -Wextra -Werror -o "$FERRY_LAB_DIR/bin/redis_client" \
			"$FERRY_LAB/src/redis_client.c"
}

# redis COMMAND...: print the reply, on a new connection
redis() {
	redis_build_client &&
		ip netns exec "$NETNS" timeout 120 "$FERRY_LAB_DIR/bin/redis_client" \
			"$REDIS_IP" "$@"
}

# redis_run_id: print what identifies this Redis process's memory; a fresh start changes it
redis_run_id() { redis info server | sed -n 's/^run_id:\([0-9a-f]*\).*/\1/p' | grep .; }

# client_start: connect, and set one new key after another. $FERRY_LAB_DIR/client.log gets a line
# "MS COUNT" for each acknowledged key, and "lost: REASON" when the connection ends.
client_start() {
	client_stop
	redis_build_client && wait_until "Redis" 60 redis del keys || return 1
	setsid ip netns exec "$NETNS" "$FERRY_LAB_DIR/bin/redis_client" "$REDIS_IP" \
		</dev/null >"$FERRY_LAB_DIR/client.log" 2>&1 &
	echo $! >"$FERRY_LAB_DIR/client.pid"
	client_continues
}

client_stop() {
	[ ! -e "$FERRY_LAB_DIR/client.pid" ] ||
		kill "$(cat "$FERRY_LAB_DIR/client.pid")" 2>/dev/null
	rm -f "$FERRY_LAB_DIR/client.pid"
}

client_count() { grep -c '^[0-9]' "$FERRY_LAB_DIR/client.log"; }
client_is_lost() {
	[ -e "$FERRY_LAB_DIR/client.log" ] || return 125
	grep '^lost' "$FERRY_LAB_DIR/client.log"
}
client_passed() { client_is_lost || [ "$(client_count)" -gt "$1" ]; }

# client_continues: true if the same connection gets more keys acknowledged, and Redis has them all
client_continues() {
	client_before=$(client_count)
	wait_until "the client" 60 client_passed $((client_before + 2)) || return 1
	if client_is_lost; then return 1; fi
	client_before=$(client_count)
	[ "$(redis hlen keys)" -ge "$client_before" ]
}

# container_leftovers NODE: print what a container that is not running must not leave behind
container_leftovers() {
	# shellcheck disable=SC2016 # expanded on the node
	on "$1" 'ls /run/netns /var/lib/ferry/container /run/ferry/container /run/ferry/bundle \
			/run/runc /run/crun 2>/dev/null | grep -v -e :$ -e ^$
		ls -d /sys/fs/cgroup/ferry-* 2>/dev/null
		grep -E "criu|/merged |/userdata/|rootfs" /proc/mounts
		nft list ruleset | grep -iE "criu|ferry|0xc114"
		ip -o link | grep -E "ferry|veth"
		pgrep -lx "redis-server|criu|conmon|runc|crun|logger|ferry-trial"
		[ ! -d /var/lib/containers/storage/overlay-containers ] ||
			ls /var/lib/containers/storage/overlay-containers | grep -v ^containers |
			grep -v ^volatile
		true' 2>&1
}

# flip_bit NODE FILE: in the middle of the largest file that matches the pattern FILE
flip_bit() {
	on "$1" "f=\$(ls -S $2 | head -n 1) && at=\$((\$(stat -c %s \$f) / 2)) &&
		byte=\$(od -An -tu1 -j\$at -N1 \$f) && printf \"\\\\\$(printf %o \$((byte ^ 1)))\" |
		dd of=\$f bs=1 seek=\$at conv=notrunc,fsync status=none"
}

# container NODE ACTION [PARAMETER=VALUE]...: agent_run for the container "redis", with the
# parameters that are the lines of $container_params. A migration's target is the other node.
container() {
	container_node=$1 container_action=$2
	shift 2
	while IFS= read -r container_param; do set -- "$container_param" "$@"; done <<END
$container_params
END
	agent_run "$container_node" container "$container_action" name=redis \
		"CRM_meta_migrate_target=$(peer_of "$container_node")" "$@"
}

# does DESCRIPTION NODE ACTION [PARAMETER=VALUE]...: assert that the action succeeds
does() {
	does_what=$1
	shift
	container "$@"
	agent_expect "$does_what" 0
}

# use_bundle DIR [RUNTIME], use_podman [RUN_OPTS]: set $container_params
use_bundle() {
	container_params=$(printf '%s\n' "bundle=$1" "runtime=${2:-runc}" "ip=$REDIS_IP/24" \
		nic=vec1 stop_mode=checkpoint)
}

use_podman() {
	container_params=$(printf '%s\n' image=localhost/redis stop_mode=checkpoint \
		"run_opts=${1:---network lan --ip $REDIS_IP}" "run_cmd=$REDIS_COMMAND")
}

# said DESCRIPTION PATTERN: assert that the last action's output matches PATTERN (grep -E)
said() { expect_result "$1" "$rc" "$2"; }

# is_fresh RUN_ID: true if Redis responds, with another run ID and without the client's keys
is_fresh() {
	wait_until "Redis" 60 redis_run_id && [ "$(redis_run_id)" != "$1" ] &&
		[ "$(redis hlen keys)" = 0 ]
}

# redis_moves NODE: move the resource redis there, and wait until the cluster is idle
redis_moves() {
	admin "crm resource move redis $1" >/dev/null 2>&1
	wait_until "redis on $1" 180 is_on redis "$1" && wait_cluster_idle 180 &&
		admin 'crm_resource --clear -r redis -Q'
}

# configure_redis PARAMETERS OPTION...: ferry configure --container --apply, and wait for the start
configure_redis() {
	printf %s "$1" | admin -i 'cat >/tmp/params' && shift &&
		admin -t 300 "ferry configure redis --container --apply $* \
			--params \"\$(cat /tmp/params)\"" &&
		scale_configured_timeouts redis && wait_cluster_idle 180
}

# killed_at NODE ACTION EVENT: run the action, and kill all of its processes at that trace event
killed_at() {
	inject "$1" ferry-container "$3" hang
	container "$1" "$2" &
	wait_until "$3" 120 injected "$1" ferry-container "$3" &&
		on "$1" 'pkill -STOP -x ferry-container; pkill -KILL -x ferry-container'
	killed_rc=$?
	wait $!
	return $killed_rc
}

# left_nothing DESCRIPTION: assert that about node1
left_nothing() { none "$1: nothing is left behind" container_leftovers node1; }

# freeze_criu: make node1's CRIU stop itself, and create /run/criu-frozen, when it next begins to
# restore
freeze_criu() {
	on -i node1 'cat >/usr/local/bin/freeze-criu && chmod +x /usr/local/bin/freeze-criu &&
		rm -f /run/criu-frozen && mkdir -p /etc/criu &&
		echo "action-script /usr/local/bin/freeze-criu" >/etc/criu/default.conf' <<'END'
#!/bin/sh
[ "$CRTOOLS_SCRIPT_ACTION" = pre-restore ] || exit 0
/bin/rm /etc/criu/default.conf && kill -STOP $PPID && : >/run/criu-frozen
END
}
