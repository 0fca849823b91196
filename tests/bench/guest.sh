# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The guest of those benchmarks that run on this machine itself (alone), and how they time what they
# do with it. To be sourced after lib.sh; $dir is alone's DIR.
# shellcheck disable=SC2034,SC2154 # some are the benchmark's, and for it

# guest_filled MIB [OPTIONS]: its boot sector, which fills half of its memory with what no
# compressor makes smaller
guest_filled() {
	mkdir -p "$FERRY_LAB_DIR/bin" || return 1
	WITNESS_OPTIONS="--defsym FILL=$(($1 * 1048576 / 2)) --defsym SCATTER=1 ${2:-}"
	guest_build
}

# guest_here MIB: its disk, a file in $dir, and $dir/vm1.xml; its counter is followed from now on
guest_here() {
	guest_xml vm1 disk "$1" |
		sed -e "s/<disk type='block'/<disk type='file'/" \
			-e "s,<source dev=.*,<source file='$dir/disk'/>," >"$dir/vm1.xml"
	truncate -s 8M "$dir/disk" &&
		dd if="$dir/bin/witness.bin" of="$dir/disk" conv=notrunc 2>/dev/null || return 1
	"$dir/bin/watch" "disk=$dir/disk" >"$dir/witness.disk" &
}

# agent PROVIDER/TYPE ACTION PARAMETER=VALUE...: as a cluster calls it; on the node $at, if that is
# set
agent() {
	agent_path=/usr/lib/ocf/resource.d/$1 agent_action=$2
	shift 2
	for parameter; do
		shift
		set -- "$@" "OCF_RESKEY_$parameter"
	done
	${at:+"$bench_top/tests/bench/alone" on "$at"} env OCF_ROOT=/usr/lib/ocf \
		OCF_RESOURCE_INSTANCE=vm1 OCF_RESKEY_CRM_meta_timeout=600000 \
		OCF_RESKEY_config="$dir/vm1.xml" "$@" "$agent_path" "$agent_action"
}

# timed WHAT COMMAND: its wall time in $took
timed() {
	began=$(now_ms)
	"$2" >"$dir/log" 2>&1 ||
		{ echo "$1: $(tail -n 3 "$dir/log" | tr '\n' ' ')" >"$dir/failed"; exit 1; }
	took=$(($(now_ms) - began))
}

# record_downtime WHAT SINCE: its memory did, or this ends; its downtime is added to $dir/WHAT.pause
record_downtime() {
	witness_ticks disk 5
	output=$(witness_since disk "$2")
	case $output in
	kept*) echo "$output" |
		sed -n 's/^kept .* longest pause \([0-9]*\) ms, errors 0$/\1/p' >>"$dir/$1.pause" ;;
	*) echo "$1: $output" >"$dir/failed"; exit 1 ;;
	esac
}
