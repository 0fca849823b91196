# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# VirtualDomain on two permanent Primaries (peer.crm), in a lab. To be sourced after lib.sh.
# shellcheck disable=SC2154 # lib.sh sets them

# peer_config VM RESOURCE MONITOR_SECONDS: with peer.crm's symmetrical order, a standby would stop
# the guests instead of migrating them. Its agents need long timeouts when many run at once.
peer_config() {
	sed -e "s|/etc/libvirt/qemu/|/etc/ferry/|; s/vm1/$1/g; s/=r0/=$2/" \
		-e 's/hypervisor=[^ ]*/& migration_transport=tcp force_stop=true/' \
		-e 's/^order .*/& symmetrical=false/' \
		-e "s/op monitor interval=10s/op monitor interval=$3s/" \
		-e "s/op monitor interval=20s/op monitor interval=$(($3 + 1))s/" \
		-e 's/timeout=\([239]0\|1[0-9]0\)s/timeout=600s/' \
		"$bench_top/tests/bench/peer.crm"
	echo "order $1-stop-then-demote Mandatory: $1:stop c-disk-$1:demote symmetrical=false"
}

# peer_prepare RESOURCES: bring them up, with two Primaries allowed and with DRBD's own handlers.
# This also removes Ferry's hook from libvirt, so Ferry cannot be measured in this lab afterwards.
peer_prepare() {
	cat >"$bench_work/peer.sed" <<-'END'
		/allow-two-primaries/! s/after-sb-0pri.*/& allow-two-primaries yes;/
		/before-resync-source/d
		s,/usr/sbin/ferry-fence fence-peer,/usr/lib/drbd/crm-fence-peer.sh,
		s,unfence-peer .*,after-resync-target "/usr/lib/drbd/crm-unfence-peer.sh";,
	END
	peer_files=$(for peer_disk in $1; do printf '/etc/drbd.d/%s.res ' "$peer_disk"; done)
	for node in $DATA_NODES; do
		on -i -t 600 "$node" "sed -i -f - $peer_files &&
			rm -f /etc/libvirt/hooks/qemu.d/ferry && pkill -HUP -x libvirtd &&
			drbdadm up $1" <"$bench_work/peer.sed" || return 1
	done
}
