# SPDX-License-Identifier: GPL-2.0-or-later
#
# The disk of one guest, r0: one volume, two replicas. Install the same file on both nodes as
# /etc/drbd.d/r0.res, and run "drbdadm create-md r0 && drbdadm up r0" on each. Then run the commands
# in guests.md once, on the node with the valid data: Ferry promotes and demotes a disk, but does
# not choose between two disks that are both new. One of these commands, owner-init, is only for a
# guest behind a gate: a guest whose disk is /dev/drbd0 itself would lose data.
#
# As it stands it is for DRBD 8.4. DRBD 9 has the fencing policy in another section, and a few
# options more; this makes the file for it (drbd-utils 9 reads both):
#	sed -e '/# 8\.4$/d' -e 's/\t# DRBD 9: /\t/' r0.res >/etc/drbd.d/r0.res
# With DRBD 9.3, also see "Resyncs in DRBD 9.3" in doc/howto/drbd9.md.
#
# "ferry-drbd validate --drbd-resource r0 --level 10" says what makes a resource unfit for a guest
# behind a gate.

resource r0 {
	handlers {
		# A Primary that loses its peer suspends I/O until the peer is fenced or banned from
		# promotion: see ferry-fence(8). DRBD's own crm-fence-peer scripts can resume I/O
		# before that, which loses writes.
		fence-peer "/usr/sbin/ferry-fence fence-peer";
		unfence-peer "/usr/sbin/ferry-fence unfence-peer";
		before-resync-source "/usr/sbin/ferry-fence before-resync-source || true";
	}
	disk {	# 8.4
		fencing resource-and-stonith;	# 8.4
	}	# 8.4
	net {
		# DRBD 9: fencing resource-and-stonith;
		# A write is complete when both disks have it.
		protocol C;
		# "ferry setup" adds a shared-secret here, once the cluster has this resource.
		# No allow-two-primaries: there are never two Primaries, also during a migration.

		# After a split brain, a person must choose between the two disks.
		after-sb-0pri disconnect;
		after-sb-1pri disconnect;
		after-sb-2pri disconnect;
	}
	# DRBD 9: options {
		# By default, opening the device would promote it behind Pacemaker's back.
		# DRBD 9: auto-promote no;
		# DRBD's quorum needs a third node: see doc/howto/drbd9.md.
		# DRBD 9: quorum off;
	# DRBD 9: }
	volume 0 {
		device /dev/drbd0;
		# Must have the same logical block size on both nodes (blockdev --getss), and must
		# be new or have its last MiB free: the owner record goes there.
		disk /dev/vg0/vm1;
		meta-disk internal;
	}
	# The host names, as "uname -n" prints them. The cluster may name its nodes differently.
	on node1 {
		# DRBD 9: node-id 0;
		address 192.0.2.1:7788;
	}
	on node2 {
		# DRBD 9: node-id 1;
		address 192.0.2.2:7788;
	}
}
