# shellcheck shell=sh disable=SC2034 # variables are shared with the caller
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Guests whose stop writes a checkpoint.

STORE=/var/lib/ferry/checkpoint

# set_stop_mode MODE: set that parameter of vm1
set_stop_mode() {
	admin "crm_resource -r vm1 -p stop_mode -v $1" >/dev/null && wait_cluster_idle 120
}

# stop_vm [VM]: stop the resource; fail if it remains active
stop_vm() {
	admin "crm resource stop ${1:-vm1}" >/dev/null 2>&1
	wait_cluster_idle 240
	is_on "${1:-vm1}" ""
}

# checkpoint_count NODE: print the number of checkpoints in $STORE
checkpoint_count() { on "$1" "ls $STORE/*.json 2>/dev/null | wc -l"; }

# volume_store_up VM: start a witness on r2 whose checkpoint store is r2's second volume
volume_store_up() {
	guest_prepare "$1" r2 && volume_clear r2 1 || return 1
	witness_watch r2
	ferry_config "$1" r2 |
		sed 's|stop_mode=destroy|stop_mode=checkpoint checkpoint_store=volume:r2/1|' \
			>"$FERRY_LAB_DIR/$1.crm"
	crm_load "$FERRY_LAB_DIR/$1.crm" || return 1
	wait_until "the guest $1 to run" 180 test -s "$FERRY_LAB_DIR/witness.r2" &&
		wait_cluster_idle 120
}

# volume_store_down VM: delete that guest and clear its store
volume_store_down() {
	admin "crm_resource -r $1 -p stop_mode -v destroy" >/dev/null && wait_cluster_idle 60
	ferry_down "$1" && volume_clear r2 1 || return 1
	witness_unwatch
	witness_watch r0
	rm -f "$FERRY_LAB_DIR/$1.crm"
}

# active_passive_up VM: start a witness on r2 without a gate (doc/examples/active-passive.crm)
active_passive_up() {
	guest_prepare "$1" r2 || return 1
	for node in $DATA_NODES; do
		on "$node" "sed -i 's,/dev/mapper/ferry-r2-0,/dev/drbd2,' /etc/ferry/$1.xml &&
			sync" || return 1
	done
	witness_watch r2
	sed "s/vm1/$1/g; s/drbd_resource=r0/drbd_resource=r2/; s,volume:r0/,volume:r2/," \
		"$FERRY_LAB/../../doc/examples/active-passive.crm" >"$FERRY_LAB_DIR/$1.crm"
	crm_load "$FERRY_LAB_DIR/$1.crm" &&
		wait_until "the guest $1 to run" 180 test -s "$FERRY_LAB_DIR/witness.r2"
}
