# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Running helpers and agents outside Pacemaker, and checking their results.

# run_on NODE COMMAND: set $rc and $output (stdout and stderr)
run_on() {
	output=$(on -t 90 "$1" "$2" 2>&1)
	rc=$?
}

# last_output: list $output, unless the command got no answer
last_output() {
	case $rc in 124 | 125 | 126 | 127) return 125 ;; esac
	printf '%s\n' "$output"
}

# expect_result DESCRIPTION RC [PATTERN]: assert on the result of the last run_on
expect_result() {
	if [ "$rc" = "$2" ] && printf '%s\n' "$output" | grep -qE -- "${3:-}"; then
		ok "$1" true
	else
		# shellcheck disable=SC2016 # expanded by the inner shell
		ok "$1" sh -c 'printf "%s\n" "$1"; false' - "exit code $rc (expected $2): $output"
	fi
}

# advertised_timeout NODE AGENT ACTION: print the action's timeout in the agent's meta-data, in ms
# and for this engine. Pacemaker's default applies to an action that is not there.
advertised_timeout() {
	advertised=$FERRY_LAB_DIR/meta-data.$2
	[ -s "$advertised" ] || on "$1" "/usr/lib/ocf/resource.d/ferry/$2 meta-data" >"$advertised"
	awk -F'"' -v action="$3" -v factor="$(lab_slowness)" '
	/<action / && $2 == action { seconds = $4 + 0 }
	END { print (seconds ? seconds : 20) * 1000 * factor }' "$advertised"
}

# agent_run NODE AGENT ACTION [PARAMETER=VALUE]...: call the agent as Pacemaker does; set $rc and
# $output. The caller may set $agent_level (OCF_CHECK_LEVEL) and $agent_timeout (ms).
agent_run() {
	agent_node=$1 agent_path="/usr/lib/ocf/resource.d/ferry/$2 $3" agent_env=
	agent_ms=${agent_timeout:-$(advertised_timeout "$1" "$2" "$3")}
	shift 3
	for agent_param; do agent_env="$agent_env 'OCF_RESKEY_$agent_param'"; done
	output=$(on -t $((agent_ms / 1000 + 120)) "$agent_node" "env OCF_ROOT=/usr/lib/ocf \
		OCF_CHECK_LEVEL=${agent_level:-10} \
		OCF_RESKEY_CRM_meta_timeout=$agent_ms \
		OCF_RESKEY_migration_transport=tcp $agent_env $agent_path" 2>&1)
	rc=$?
}

# agent_expect DESCRIPTION RC [PATTERN]: assert on the result of the last agent_run. With PATTERN
# (grep -E), the last line must be the only exit reason and match it. Without, there must be none.
agent_expect() {
	agent_reasons=$(printf '%s\n' "$output" | grep -c '^ocf-exit-reason:')
	if [ "$rc" != "$2" ]; then
		agent_problem="exit code $rc, not $2"
	elif [ -z "${3:-}" ] && [ "$agent_reasons" != 0 ]; then
		agent_problem="unexpected exit reason"
	elif [ -n "${3:-}" ] && [ "$agent_reasons" != 1 ]; then
		agent_problem="$agent_reasons exit reasons"
	elif [ -n "${3:-}" ] &&
		! printf '%s\n' "$output" | tail -n 1 | grep -qE -- "^ocf-exit-reason:.*($3)"; then
		agent_problem="last line does not match: $3"
	else
		agent_problem=
	fi
	none "$1" printf %s "${agent_problem:+$agent_problem; output: $output}"
}

# state_snapshot: print the state of the data nodes that a refused action must not change. The
# output is stable only while no action is running.
state_snapshot() {
	snapshot_text=$(for node in $DATA_NODES; do
		# shellcheck disable=SC2016 # expanded on the node
		state=$(on "$node" 'for r in r0 r1; do
				echo "$r $(drbdadm role $r) $(drbdadm dstate $r)" \
					"$(drbdadm cstate $r)"
			done
			ferry-drbd owner-show --drbd-resource r0 --json
			dmsetup table
			dmsetup info -c --noheadings -o name,suspended
			sed -n "s/^<domstatus \(.*\) reason=[^ ]*/\1/p" /run/libvirt/qemu/*.xml
			pgrep -f "[g]uest="
			ls /etc/libvirt/qemu/*.xml /etc/libvirt/qemu/autostart \
				/var/lib/ferry/move /var/lib/ferry/held
			true' 2>/dev/null) || exit
		printf '%s\n' "$state" | sed "s/^/$node: /"
	done) || return 125
	printf '%s\n' "$snapshot_text"
}
