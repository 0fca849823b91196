# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Set-up and output for all benchmarks. A peer that did not run is a failure; a missed aim is not.

bench_top=$(cd "$(dirname "$0")/../.." && pwd) || exit 1
FERRY_LAB=$bench_top/tests/lab
FERRY_PROGRESS=1
# a guest that counts as often as it can: it is the clock
: "${WITNESS_OPTIONS=}"
export FERRY_PROGRESS
bench_began=$(date +%s)
# shellcheck source=tests/lab/lib.sh
. "$FERRY_LAB/lib.sh"

# shellcheck disable=SC2317 # called by the trap
bench_leave() {
	# its first process takes all the others along before it is gone itself
	if [ -n "${bench_alone:-}" ]; then
		pkill -KILL -P "$bench_alone"
		wait "$bench_alone" 2>/dev/null
	fi
	lab_down
	rm -rf "$bench_work"
	[ -z "${bench_missing:-}" ] || exit 1
}

# bench_workdir NAME: installs what is missing; $bench_work is gone at the end, with all that was
# begun
bench_workdir() {
	bench_name=$1
	"$bench_top/tests/setup" lab || exit 1
	bench_work=$(mktemp -d "${TMPDIR:-/tmp}/ferry-bench.XXXXXX") || exit 1
	at_exit bench_leave
}

# bench_build NAME: the same, and builds this tree into $bench_work/stage. FERRY_STAGE, if it is
# set, is taken for what was built. A lab's state directory has its name, and is not there yet.
bench_build() {
	bench_workdir "$1"
	if [ -z "${FERRY_STAGE:-}" ]; then
		progress "building Ferry"
		"$bench_top/tests/stage" "$bench_work" || exit 1
		FERRY_STAGE=$bench_work/stage
	fi
	FERRY_LAB_DIR=$bench_work/${bench_work##*/}	# its last part names the network namespace
	export FERRY_STAGE FERRY_LAB_DIR
}

# bench_begin NAME: the same, and boots a lab with it
bench_begin() {
	bench_build "$1"
	lab_up || exit 1
	progress_end
	echo "# $bench_name, $(nproc) cores, load $(cut -d' ' -f1 /proc/loadavg) before the lab"
}

# bench_alone NODES COMMAND...: beside a cluster of one or two nodes on this machine itself (alone),
# instead of a lab
bench_alone() {
	if [ ! -d "$FERRY_LAB_DIR/stage" ]; then
		mkdir -p "$FERRY_LAB_DIR"
		lab_stage || bench_fail "no space for what was built"
	fi
	"$bench_top/tests/bench/alone" "$FERRY_LAB_DIR" "$@" &
	bench_alone=$!
	wait $bench_alone
	bench_rc=$?
	bench_alone=
	return $bench_rc
}

# bench_fail WHY: what was to be measured did not run
bench_fail() {
	progress_end
	echo "bench $bench_name: FAILED: $*"
	[ ! -e "${FERRY_LAB_DIR:-}/config" ] || collect_logs "bench-$bench_name" 2>/dev/null
	exit 1
}

# bench_none FIGURE WHY: there is no such figure, but there may be others
bench_none() {
	echo "bench $bench_name${1:+.$1}: FAILED: $2"
	bench_missing=1
}

# bench_left: seconds that are left of FERRY_BENCH_MINUTES; without that many
bench_left() { echo $((bench_began + ${FERRY_BENCH_MINUTES:-10000} * 60 - $(date +%s))); }

# median FILE: of its lines, one number each; fails if there is none
median() {
	sort -n "$1" |
		awk '{ v[NR] = $1 }
		END {
			if (!NR) exit 1
			m = int((NR + 1) / 2)
			print NR % 2 ? v[m] : (v[m] + v[m + 1]) / 2
		}'
}

# bench_line FIGURE OURS PEER UNIT AIM: the line, and whether the aim ("<=0.5", ">=2") was met.
# A benchmark's only FIGURE may be empty.
bench_line() {
	if [ -z "$2" ] || [ "${3:-0}" = 0 ] || [ "${3#-}" != "$3" ]; then
		bench_none "$1" "ours=$2 peer=$3"
		return
	fi
	awk -v name="$bench_name${1:+.$1}" -v ours="$2" -v peer="$3" -v unit="$4" -v aim="$5" '
	BEGIN {
		ratio = ours / peer
		limit = substr(aim, 3) + 0
		met = substr(aim, 1, 2) == "<=" ? ratio <= limit : ratio >= limit
		printf "bench %s: ours=%g peer=%g unit=%s ratio=%.3g aim=%s%s\n",
			name, ours, peer, unit, ratio, aim, met ? "" : " MISSED"
	}'
}

# bench_medians FIGURE OURS_FILE PEER_FILE UNIT AIM: the line for their medians, and a comment with
# the largest value of each
bench_medians() {
	bench_line "$1" "$(median "$2" 2>/dev/null)" "$(median "$3" 2>/dev/null)" "$4" "$5"
	[ -s "$2" ] && [ -s "$3" ] || return 0
	echo "# $bench_name.$1, worst: ours=$(worst "$2") peer=$(worst "$3")"
}
worst() { echo "$(sort -n "$1" | tail -n 1) (of $(wc -l <"$1"))"; }
