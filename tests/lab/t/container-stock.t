# SPDX-License-Identifier: GPL-2.0-or-later
#
# Containers on nodes with systemd, journald and AppArmor: a reboot of the active node keeps their
# memory and their connections.
# engine: qemu
# lab: stock

. "${FERRY_LAB:?}/lib.sh"
test_lab container-stock
redis_image || bail_out "no image"
for node in $NODES; do redis_bundle "$node" /srv/redis || bail_out "no bundle"; done

for kind in podman bundle; do
	params="bundle=/srv/redis ip=$REDIS_IP/24 nic=vec1"
	[ $kind = bundle ] || params="image=localhost/redis run_cmd='$REDIS_COMMAND'
		run_opts='--network lan --ip $REDIS_IP --health-cmd \"CMD redis-cli ping\"'"
	ok "$kind: ferry configure adds it" configure_redis "$params"
	ok "$kind: a client connects" client_start
	at=$(locate_resource redis)
	peer=$(peer_of "$at")
	admin_on "$peer"
	ok "$kind: its output is in the journal" \
		on "$at" 'journalctl -t redis | grep "Ready to accept"'

	on "$at" systemctl reboot
	ok "$kind: it leaves at a reboot" wait_until "redis" 180 is_on redis "$peer"
	ok "$kind: the connection and all keys survive" client_continues
	ok "$kind: the node shuts down" wait_until "$at to shut down" 120 no node_is_on "$at"
	restore_nodes && wait_cluster_idle 180
	ok "$kind: it moves back" redis_moves "$at"
	ok "$kind: the connection and all keys survive again" client_continues
	none "$kind: nothing is left behind" container_leftovers "$peer"
	none "$kind: nothing has failed" failures
	ok "$kind: ferry remove" admin -t 600 'ferry remove redis --yes'
	for node in $NODES; do on "$node" 'journalctl --rotate --vacuum-time=1s' 2>/dev/null; done
done
test_end
