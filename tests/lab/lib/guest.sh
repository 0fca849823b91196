# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The witness, a minimal test guest (guest/witness.S): building, installing and watching it.

# Tick 4.5 times per second instead of 18. The BIOS polls the timer during disk I/O, so at the full
# rate an idle guest takes a third of its node's CPU.
WITNESS_DEFAULTS='--defsym EVERY=4 --defsym STRETCH=0x40000'

# guest_build: build the watcher and the boot sector, once per lab and $WITNESS_OPTIONS (for as(1))
guest_build() {
	witness_options=${WITNESS_OPTIONS-$WITNESS_DEFAULTS}
	witness_base=$FERRY_LAB_DIR/bin/witness
	[ "$(cat "$witness_base.options" 2>/dev/null)" = "with $witness_options" ] && return
	lab_compile watch &&
		echo "$witness_options" |
		xargs as --32 -o "$witness_base.o" "$FERRY_LAB/guest/witness.S" &&
		ld -m elf_i386 -Ttext 0x7c00 --oformat binary \
			-o "$witness_base.bin" "$witness_base.o" &&
		echo "with $witness_options" >"$witness_base.options"
}

# guest_uuid NAME: print a UUID derived from the name
guest_uuid() {
	printf '%s' "$1" | md5sum |
		sed -E 's/^(.{8})(.{4}).(.{3}).(.{3})(.{12}).*/\1-\2-4\3-8\4-\5/'
}

# guest_xml NAME RESOURCE [MIB]: print the domain XML. By default the guest has 32 MiB and 8 KiB, a
# size at which QEMU 7.2 loses no writes in a migration. With MIB, it has the memory that libvirt
# allocates, without that protection. See Limitations in README.md.
guest_xml() {
	sed "s/@NAME@/$1/; s/@UUID@/$(guest_uuid "$1")/; s/@RES@/$2/; s/@MEMORY@/${3:-32}/" \
		"$FERRY_LAB/guest/witness.xml.in" |
		sed "s/@NAME@/$1/; ${3:+/<commandline/,/<.commandline>/d}"
}

# wipe_owner_command DEVICE: print a command that zeroes the owner record in its last MiB
wipe_owner_command() {
	echo "dd if=/dev/zero of=$1 bs=4096 count=256 oflag=direct" \
		"seek=\$((\$(blockdev --getsize64 $1) / 4096 - 256)) 2>/dev/null"
}

# guest_prepare NAME RESOURCE [MIB]: install the domain XML and the witness; leave the resource down
# and without an owner record. Sector 1 of each volume is zeroed, so that a previous guest's counter
# is not mistaken for this one's.
guest_prepare() {
	guest_build || return 1
	for node in $DATA_NODES; do
		guest_xml "$@" |
			on -i "$node" "mkdir -p /etc/ferry && cat >/etc/ferry/$1.xml && sync" ||
			return 1
		on "$node" "drbdadm up $2" || return 1
	done
	minor=$(($(echo "$2" | tr -dc 0-9)))
	wait_until "$2 to connect" 60 on node1 "drbdadm cstate $2 | grep -q Connected" || return 1
	on node1 "drbdadm primary $2 && $(wipe_owner_command "/dev/drbd$minor")" || return 1
	on -i node1 "dd of=/dev/drbd$minor bs=1024 oflag=direct conv=notrunc,sync 2>/dev/null" \
		<"$FERRY_LAB_DIR/bin/witness.bin" || return 1
	[ ! -e "$FERRY_LAB_DIR/nodes/node1/$2v1.img" ] ||
		on node1 "dd if=/dev/zero of=/dev/drbd1$minor bs=1024 count=1 oflag=direct \
			2>/dev/null" || return 1
	on node1 "drbdadm secondary $2" || return 1
	for node in $DATA_NODES; do on "$node" "drbdadm down $2" || return 1; done
}

# volume_clear RESOURCE VOLUME: zero the checkpoint headers and the owner record, at either end of
# the volume. The resource must be down.
volume_clear() {
	clear_dev=/dev/drbd$(($2 * 10 + $(echo "$1" | tr -dc 0-9)))
	for node in $DATA_NODES; do on "$node" "drbdadm up $1" || return 1; done
	wait_until "$1 to be redundant" 60 redundant "$1" || return 1
	on node1 "drbdadm primary $1 && dd if=/dev/zero of=$clear_dev bs=1M count=1 oflag=direct &&
		$(wipe_owner_command "$clear_dev") &&
		blockdev --flushbufs $clear_dev && drbdadm secondary $1" 2>/dev/null || return 1
	for node in $DATA_NODES; do on "$node" "drbdadm down $1" || return 1; done
}

# manifest_edit MEMBER=VALUE...: filter that changes a checkpoint's manifest and signs it again
manifest_edit() {
	manifest_top=$FERRY_LAB/../..
	# shellcheck disable=SC2046 # word splitting intended
	[ -e "$FERRY_LAB_DIR/bin/manifest" ] ||
		lab_compile manifest -D_GNU_SOURCE "-I$manifest_top" \
			-Wno-unused-parameter -ffunction-sections -Wl,--gc-sections \
			"$manifest_top/lib/checkpoint/manifest.c" \
			"$manifest_top/lib/checkpoint/manifest_json.c" \
			"$manifest_top/lib/util/json.c" \
			"$manifest_top/lib/util/json_fields.c" \
			"$manifest_top/lib/util/ids.c" \
			"$manifest_top/lib/checkpoint/signature.c" \
			"$manifest_top/lib/util/io.c" \
			"$manifest_top/lib/util/dynlib.c" -DSONAME_GNUTLS='"libgnutls.so.30"' \
			"$manifest_top/lib/util/error.c" \
			$(pkg-config --cflags --libs glib-2.0 json-c libxxhash pacemaker) ||
		return 1
	"$FERRY_LAB_DIR/bin/manifest" "$FERRY_LAB_DIR/etc/authkey" "$@"
}

# witness_watch RESOURCE: log the ticks on both replicas to $FERRY_LAB_DIR/witness.RESOURCE. All
# witness_* functions accept r2v1 for the second volume of r2.
witness_watch() {
	witness_follow "$1" "node1=$FERRY_LAB_DIR/nodes/node1/$1.img" \
		"node2=$FERRY_LAB_DIR/nodes/node2/$1.img"
}

# witness_follow NAME LABEL=FILE...: log the ticks in these images to $FERRY_LAB_DIR/witness.NAME
witness_follow() {
	follow=$1
	shift
	# A previous watcher of this disk must not write to the new log.
	[ ! -e "$FERRY_LAB_DIR/watch.$follow.pid" ] ||
		kill -KILL "$(cat "$FERRY_LAB_DIR/watch.$follow.pid")" 2>/dev/null
	rm -f "$FERRY_LAB_DIR/witness.$follow"
	setsid "$FERRY_LAB_DIR/bin/watch" "$@" \
		</dev/null >"$FERRY_LAB_DIR/witness.$follow" 2>/dev/null &
	echo $! >"$FERRY_LAB_DIR/watch.$follow.pid"
}

# A watcher that has only just been forked still has the shell's trap, which would swallow SIGTERM.
witness_unwatch() {
	for pid in "$FERRY_LAB_DIR"/watch.*.pid; do
		[ -e "$pid" ] || continue
		kill -KILL "$(cat "$pid")" 2>/dev/null
		rm -f "$pid"
	done
}

# witness_now RESOURCE: print the latest "NONCE COUNTER ERRORS" of either replica
witness_now() { tail -n 1 "$FERRY_LAB_DIR/witness.$1" | cut -d' ' -f3-; }

# witness_rebooted RESOURCE NONCE: true if the current boot has another nonce
witness_rebooted() {
	rebooted_nonce=$(witness_now "$1" | cut -d' ' -f1)
	[ -n "$rebooted_nonce" ] && [ -n "$2" ] || return 125
	[ "$rebooted_nonce" != "$2" ]
}

# witness_ticks RESOURCE COUNT [SECONDS]: wait for COUNT more ticks; a reboot restarts the count
witness_ticks() {
	witness_from=$(witness_now "$1" | cut -d' ' -f1,2)
	witness_nonce=${witness_from% *} witness_from=${witness_from#* }
	wait_until "$2 ticks of the guest on $1" "${3:-60}" witness_advanced "$1" "$2" && return
	witness_now "$1" >"$FERRY_LAB_DIR/stalled.$1"
	return 1
}
witness_reached() { [ "$(witness_now "$1" | cut -d' ' -f2)" -ge "$2" ]; }
witness_advanced() {
	! witness_rebooted "$1" "$witness_nonce" || witness_from=0
	witness_reached "$1" $((${witness_from:-0} + $2))
}

# witness_since RESOURCE SINCE_MS: check that the guest has kept its memory. Prints
# "kept NONCE from COUNTER to COUNTER, longest pause MS ms, errors 0", or fails with "lost: REASON".
witness_since() {
	# Ticks from before a stop or a migration say nothing of a guest that has not resumed.
	if witness_now "$1" | cmp -s - "$FERRY_LAB_DIR/stalled.$1"; then
		echo "lost: it no longer ticks"
		return 1
	fi
	awk -v since="$2" '
	$1 < since { nonce = $3; counter = $4; last = $1; next }
	{
		if (from == "") from = counter == "" ? $4 : counter
		if (nonce != "" && $3 "" != nonce) lost = "rebooted: nonce " nonce " became " $3
		nonce = $3
		if ($4 > counter) {
			if (last != "" && $1 - last > pause) pause = $1 - last
			last = $1
			counter = $4
		}
		if ($5 > errors) errors = $5
	}
	END {
		if (lost == "" && errors > 0) lost = errors " disk or memory verification errors"
		if (lost == "" && from == "") lost = "no ticks"
		if (lost != "") { print "lost: " lost; exit 1 }
		printf "kept %s from %d to %d, longest pause %d ms, errors 0\n",
			nonce, from, counter, pause
	}' "$FERRY_LAB_DIR/witness.$1"
}
