# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Guests without a gate that are dual-primary during migration (doc/examples/dual-primary.crm).

# dual_config VM RESOURCE: print the example
dual_config() {
	sed "s/vm1/$1/g; s/drbd_resource=r0/drbd_resource=$2/
		s/ peers=.*\"/& migration_transport=tcp/" \
		"$FERRY_LAB/../../doc/examples/dual-primary.crm"
}

# dual_up VM RESOURCE: configure a witness directly on the DRBD device and wait until it runs
dual_up() {
	guest_prepare "$1" "$2" || return 1
	for node in $DATA_NODES; do
		guest_xml "$1" "$2" |
			sed "s|/dev/mapper/ferry-$2-0|/dev/drbd$(($(echo "$2" | tr -dc 0-9)))|" |
			on -i "$node" "cat >/etc/ferry/$1.xml" || return 1
	done
	witness_watch "$2"
	dual_config "$1" "$2" >"$FERRY_LAB_DIR/$1.crm"
	crm_load "$FERRY_LAB_DIR/$1.crm" || return 1
	wait_until "the guest $1 to run" 180 test -s "$FERRY_LAB_DIR/witness.$2"
}

# dual_down VM: stop it without a checkpoint, and delete its resources, its owner record and ferryd
dual_down() {
	admin -t 420 "crm resource clear $1; crm resource cleanup c-disk-$1
		crm_resource -r $1 -p stop_mode -v destroy; crm_resource --wait --timeout=120s
		crm resource stop $1; crm resource stop c-receiver
		crm_resource --wait --timeout=120s
		crm -F configure delete $1 at-$1 c-disk-$1 disk-$1 c-receiver receiver
		crm -F configure delete ferry-stamp-$(guest_uuid "$1")" >/dev/null 2>&1
	wait_cluster_idle 120
	no prints "<resource id=\"$1\" .* active=\"true\"" admin 'crm_mon -1 --output-as=xml'
}

# dual_single_primary VM RESOURCE NODE: true if NODE runs the guest and is the only Primary, the
# replicas are in sync, and allow-two-primaries is off
dual_single_primary() {
	is_on "$1" "$3" && redundant "$2" && two_primaries_never_allowed "$2" &&
		on "$3" "drbdadm role $2" | grep -q '^Primary/Secondary'
}

# two_primaries_allowed NODE RESOURCE: true if allow-two-primaries is on in its kernel
two_primaries_allowed() {
	prints 'allow-two-primaries.*yes;' on "$1" "drbdsetup show --show-defaults $2"
}

# two_primaries_only_in RESOURCE BEGIN_MS-END_MS...: true if DRBD's events show two Primaries in
# each of these windows and at no other time. A trailing "?" makes a window optional.
two_primaries_only_in() {
	dual_res=$1
	shift
	drbd_is_logged || return
	drbd_roles "$dual_res" | gawk -v res="$dual_res" -v windows="$*" '
	function change(node, role, at,  i) {
		now[node] = role
		two = now["node1"] == "Primary" && now["node2"] == "Primary"
		if (two && !begin) begin = at
		if (two || !begin) return
		for (i = 1; i <= n; i++)
			if (begin >= from[i] && at <= to[i]) {
				if (!seen[i]++) count++
				total += at - begin
				begin = 0
				return
			}
		print "two Primaries from " begin " to " at ", outside any migration"
		bad = 1
		begin = 0
	}
	BEGIN {
		n = split(windows, w, " ")
		for (i = 1; i <= n; i++) {
			optional[i] = sub(/\?$/, "", w[i])
			split(w[i], p, "-"); from[i] = p[1]; to[i] = p[2]
		}
	}
	{ change($1, $3 == "off" ? "" : $3, $2) }
	END {
		if (begin) { print "two Primaries since " begin; bad = 1 }
		for (i = 1; i <= n; i++)
			if (!seen[i] && !optional[i]) {
				print "no two Primaries in the migration " w[i]
				bad = 1
			}
		if (!bad)
			printf "two Primaries of %s in %d migrations only, %d ms in total\n",
				res, count, total
		exit bad
	}'
}
