# shellcheck shell=sh disable=SC2016,SC2034,SC2154 # expanded on the node; shared variables
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The steps of t/random.t. Each is a verb_* for $guest, perhaps with a fault_* on $victim while it
# runs. The command is typed on $desk, and the guest was on $home when the step began.

GUESTS="vm1 vm2 vm3"
SAVING_GUEST=vm1 # has stop_mode=checkpoint
VERBS="migrate move standby cancel stop start restart convert to_plain grow disk edit backup restore
	repair cleanup maintenance"
FAULTS="none none power power data_link cluster_link all_links libvirtd pacemaker corosync qemu
	command command agent full_disk failed_disk lost_disk"

# draw VARIABLE WORD...: set it to one of them. The generator is Park and Miller's.
draw() {
	draw_name=$1
	random_state=$((random_state * 48271 % 2147483647))
	shift $((random_state / 256 % ($# - 1) + 1))
	eval "$draw_name=\$1"
}

# run NODE COMMAND: an administrator's command, which is logged. Unlike `on`, this returns when the
# node loses power.
run() {
	echo "$(date +%T) $1# $2"
	run_losses=$(power_count 0 "killing $1")
	"$FERRY_LAB_DIR/bin/on" -t 900 "$1" "$2" 2>&1 </dev/null &
	while kill -0 $! 2>/dev/null; do
		[ "$(power_count 0 "killing $1")" = "$run_losses" ] || kill $!
		sleep 0.2
	done
	wait $!
}

# may_boot GUEST...: Ferry does not promise to keep their memory in this step
may_boot() { printf '%s\n' "$@" >>"$FERRY_LAB_DIR/may-boot"; }

is_configured() { prints "<primitive [^>]*id=\"$1\"" admin 'cibadmin -Q -o resources'; }

# convert NODE GUEST
convert() {
	stop_mode=
	[ "$2" != $SAVING_GUEST ] || stop_mode=' stop_mode=checkpoint'
	run "$1" "ferry convert $2 --network 10.78.0.0/24 \
--params 'migration_transport=tcp$stop_mode'"
}

# Verbs. A prepare_* runs before, undisturbed. A finish_* ends what the administrator has begun on
# purpose, once the fault is mended.

verb_migrate() { run "$desk" "ferry migrate $guest"; }
verb_move() { run "$desk" "crm resource move $guest $(peer_of "$home")"; }
verb_cleanup() { run "$desk" "crm resource refresh"; }
verb_maintenance() { run "$desk" "crm_attribute -n maintenance-mode -v true"; }
finish_maintenance() { run "$desk" "crm_attribute -n maintenance-mode -v false"; }
verb_grow() { run "$desk" "ferry disk grow $guest vda +4M"; }
prepare_grow() { disks=$(disks_of "$guest"); }
prepare_disk() { prepare_grow; }

# Either command can be too late, and then says so.
verb_cancel() {
	run "$desk" "ferry migrate $guest & sleep $delay; ferry cancel $guest
		cancel=\$?; wait \$!; [ \$? -le 1 ] && [ \$cancel -le 1 ]"
}

# Without a node with a current replica to go to, a guest is stopped as its stop_mode says.
verb_standby() {
	case $fault in failed_disk | lost_disk | data_link) may_boot vm2 vm3 ;; esac
	run "$desk" "crm node standby $home"
}
finish_standby() {
	! was_killed "$(peer_of "$home")" || may_boot vm2 vm3
	run "$desk" "crm node online $home"
}

verb_stop() {
	[ "$guest" = $SAVING_GUEST ] || may_boot "$guest"
	run "$desk" "crm resource stop $guest"
}
finish_stop() { run "$desk" "crm resource start $guest"; }

prepare_start() { verb_stop && wait_cluster_idle; }
verb_start() { finish_stop; }
finish_start() { finish_stop; }

# A second failed disk could be the last replica.
prepare_repair() {
	case $fault in failed_disk | lost_disk) return 0 ;; esac
	set -- "$(peer_of "$home")"
	fail_volume "$1" && wait_until "its release" 60 on "$1" "lvremove -y $volume" &&
		wait_until "the failure" 60 prints "disk-$guest" failures && wait_dc_idle 180
}
verb_repair() { run "$desk" "ferry repair $guest --yes"; }

verb_restart() {
	may_boot "$guest"
	run "$desk" "ferry restart $guest"
}

verb_to_plain() { run "$home" "ferry convert $guest --to-plain"; }
prepare_convert() { verb_to_plain; }
verb_convert() { convert "$home" "$guest"; }

verb_disk() {
	if on "$desk" "grep -q vdb /etc/ferry/$guest.xml"; then
		run "$desk" "ferry disk remove $guest vdb --yes"
	else
		run "$desk" "ferry disk add $guest vdb 4M"
	fi
}

verb_edit() {
	run "$desk" "sed 's|<title>.*</title>||; s|</uuid>|&<title>step $step</title>|' \
/etc/ferry/$guest.xml | ferry edit $guest -"
}

verb_backup() { run "$desk" "ferry backup $guest /var/backups --incremental --keep 3 --verify"; }

# The backup is made before the fault, so that the numbers that it may have are known.
prepare_restore() {
	first=$(ledger_number "$guest")
	verb_backup && ledger_writes "$guest" 3 && last=$(ledger_number "$guest") &&
		ledger_may_rewind "$guest" "$first" "$last"
}
verb_restore() {
	may_boot "$guest"
	run "$desk" "ferry restore /var/backups/$guest/LATEST --yes"
}

# Faults. A mend_* repairs the hardware, or does what systemd would.

fault_power() { kill_node "$victim"; }
fault_data_link() { cut_link "$victim" data; }
fault_cluster_link() { cut_link "$victim" cluster; }
fault_all_links() { cut_link "$victim" all; }
fault_libvirtd() { libvirtd_kill "$victim" && libvirtd_start "$victim"; }
fault_pacemaker() { run "$victim" "pkill -KILL -f '^/usr/.*/pacemaker-$daemon'"; }
fault_corosync() { run "$victim" 'pkill -KILL -x corosync'; }
fault_command() { on_each "$NODES" 'pkill -KILL -x ferry; true'; }

# Pacemaker restarts a guest whose monitor has failed, and fences a node after a failed stop.
fault_agent() {
	run "$victim" 'for _ in $(seq 30); do
		pkill -e -KILL -x "ferry-(vm|gate|drbd)" && exit; sleep 0.2; done; exit 3'
	[ $? = 3 ] || for name in $GUESTS; do may_boot "$name"; done
}

fault_qemu() {
	killed=$(on_each "$NODES" "pkill -e -KILL -f '^/usr/bin/qemu.* guest=$guest,'; true") &&
		{ [ -z "$killed" ] || may_boot "$guest"; }
}

fault_full_disk() {
	[ "$verb:$victim" != "stop:$home" ] || may_boot "$guest"
	no run "$victim" 'fallocate -l 8G /var/filler; cat /dev/zero >>/var/filler'
}
mend_full_disk() { run "$victim" 'rm /var/filler'; }

# fail_volume NODE: sets $volume. Each conversion makes new ones, so the guest's is the newest.
fail_volume() {
	volume=$(on "$1" "lvs --noheadings -o path -O lv_time -S 'name=~^$guest.*drbd0\$'" |
		awk 'END { print $1 }')
	run "$1" "dmsetup wipe_table --force $volume"
}
fault_failed_disk() { fail_volume "$victim"; }
mend_failed_disk() { run "$victim" "lvchange --refresh $volume"; }
fault_lost_disk() { fault_failed_disk; }

# DRBD keeps a disk in which it has not met the fault. And while the peer is in standby, the disk of
# the guest's node has the only copy of its last writes, without which no oracle could hold.
mend_lost_disk() {
	if [ "$verb" = standby ] && [ "$victim" != "$home" ] &&
		[ "$(ledger_node "$guest")" = "$victim" ]; then
		mend_failed_disk
	else
		run "$victim" "lvremove -y $volume" || mend_failed_disk
	fi
}

was_killed() { power_logged "$since" "killing $1" 1; }

# fencing_was_due: no node was fenced without a reason. Either node can lose the race over a link.
fencing_was_due() {
	case $fault in
	power | corosync | pacemaker | agent) ! was_killed "$(peer_of "$victim")" ;;
	cluster_link | all_links) ! was_killed node1 || ! was_killed node2 ;;
	*) ! was_killed "" ;;
	esac || { echo "a node was fenced without a reason"; return 1; }
}

# Recovery

revive() { restore_nodes && { on_each "$NODES" 'pgrep -x sshd' >/dev/null || ssh_up; }; }

# follow_advice: run the first command that `ferry status` advises and that succeeds. Returns 0 only
# if it has nothing to say.
follow_advice() {
	said=$(on -t 300 "$desk" 'ferry status --json 2>/dev/null') || return 1
	said=$(printf '%s' "$said" | jq -r '.jobs[].message, .problems[], .guests[].attention[]') ||
		return 1
	[ -n "$said" ] || return 0
	printf '%s\n' "$said" | sed "s/^/$(date +%T) status: /"
	printf '%s\n' "$said" | sed "s/--files-from NODE/--files-from $home/" | sed -En "
		s/.*to finish it, run on (node.): ([^;]*).*undo it: (.*)/\1 \2\n\1 \3/p; t
		s/.*to finish it, run on (node.): ([^;]*).*/\1 \2/p; t
		s/^(node.):? .*run there: ([^;]*).*/\1 \2/p; t
		s/.*run( it again)?: ((ferry|crm) [^;]*).*/$desk \2/p; t
		s/.*ferry (restore|restart|edit).* again.*/again \1/p" | awk '!seen[$0]++' |
		while read -r node command; do
			case $node:$command in
			again:*) "verb_$command" ;;
			*"systemctl restart libvirtd") # these nodes have no systemd
				libvirtd_kill "$node" && libvirtd_start "$node"
				;;
			*"ferry repair"* | *"disk remove"*) run "$node" "$command --yes" ;;
			*"ferry convert"*)
				answer=$(run "$node" "$command")
				answer_code=$?
				echo "$answer"
				case $answer in
				*"add --recreate"*) run "$node" "$command --recreate" ;;
				*) [ $answer_code = 0 ] ;;
				esac
				;;
			*"ferry restart"*)
				# An edit that is installed but not applied waits for a boot.
				[ "$verb" != edit ] || [ "$fault" = none ] || may_boot "$guest"
				run "$node" "$command"
				;;
			*) run "$node" "$command" ;;
			esac && break
		done
	return 1
}

# convert_again: for a guest that has left the cluster. Its own node's failure has stopped it.
convert_again() {
	run "$home" "virsh domstate $guest | grep -q running || virsh start $guest"
	convert "$home" "$guest"
}

nodes_running() { nodes_printing "$NODES" "guest=$1," 'ps -o args= -C qemu-system-x86; true'; }

# is_healthy: by Pacemaker's and DRBD's own tools
is_healthy() {
	for name in $GUESTS; do
		prints_exactly "$(ledger_node "$name")" nodes_running "$name" || return
	done
	[ "$(admin 'crm_mon -1r --output-as=xml' | xmllint --xpath '
		count(//nodes/node[@online="true" and @standby="false"]) = 2 and
		count(//resource[@role="Promoted"]) = 3 and
		not(//resource[@active="false" or @managed="false" or @failed="true"])
		' -)" = true ] && redundant all
}

recover() {
	for _ in $(seq 12); do
		{ revive && wait_dc_idle 180; } || return 1
		if follow_advice; then
			is_healthy && return
			! no is_configured "$guest" || convert_again
		fi
		sleep 2
	done
	echo "the cluster has not returned to health"
	admin 'crm_mon -1rf'
	return 1
}

# A step

# call FUNCTION: if it exists
call() { ! command -v "$1" >/dev/null || "$1"; }

# disturb: run the verb and the fault, and mend the fault when the cluster has dealt with it
disturb() {
	"verb_$verb" &
	verb_pid=$!
	if [ "$fault" != none ]; then
		sleep "$delay"
		echo "$(date +%T) fault: $fault"
		"fault_$fault" || { echo "the fault was not injected"; return 1; }
		# Long enough for DRBD's ping, a monitor, or a delayed fencing.
		case $fault in *_link* | *_disk | power | corosync) sleep 15 ;; esac
		heal_all
		# In maintenance nobody fences a node without corosync.
		if [ "$fault" = corosync ] && ! was_killed "$victim"; then
			kill_node "$victim"
		fi
		revive
	fi
	wait $verb_pid
	verb_code=$?
	[ $verb_code = 0 ] || [ "$fault" != none ] || { echo "the command has failed"; return 1; }
	[ "$fault" != full_disk ] || mend_full_disk
	wait_dc_idle 180 || return 1
	[ "$fault" = full_disk ] || call "mend_$fault"
	[ "$fault:$verb" != none:stop ] || prints_nothing nodes_running "$guest" ||
		{ echo "$guest has not stopped"; return 1; }
	call "finish_$verb"
}

# kept_memory GUEST LINE: it has not booted since that line of its log, or had a reason
kept_memory() {
	kept_lines=$(tail -n "+$2" "$FERRY_LAB_DIR/witness.$1" | grep ^boot-)
	kept_boot=${kept_lines%% *}
	[ "$kept_boot" != "$(ledger_boot "$1")" ] || return 0
	! grep -qx "$1" "$FERRY_LAB_DIR/may-boot" || return 0
	# Its memory was on the node where it last ran, or on its way to the other one.
	kept_node=$(echo "$kept_lines" | grep "^$kept_boot" | tail -n 1 | cut -d' ' -f4)
	was_killed "$kept_node" ||
		{ was_killed "$(peer_of "$kept_node")" && has_migrated "$1" "$kept_node"; } ||
		{ echo "$1 has lost its memory"; return 1; }
}

# has_migrated GUEST NODE: libvirt says that its first end there in this step was a migration
has_migrated() {
	on "$2" "grep -a 'shutting down' /var/log/libvirt/qemu/$1.log" |
		awk -v since="$(date -ud "@$((since / 1000))" '+%F %T')" '$0 >= since' |
		head -n 1 | grep reason=migrated
}

# disks_of GUEST: the sizes that QEMU has
disks_of() {
	on "$(ledger_node "$1")" "virsh -q domblkinfo $1 --all" | awk '{ print $1, $2 }'
}

has_rewound() {
	[ "$(grep -m 1 "^$(ledger_boot "$guest")" "$FERRY_LAB_DIR/witness.$guest" |
		cut -d' ' -f2)" -le "$last" ] && [ "$(ledger_boot "$guest")" != "$boot" ]
}

# has_had_effect: a verb that has succeeded has done what can be seen from outside. A fault can undo
# a migration, or hide a restore behind another boot.
has_had_effect() {
	[ "$verb_code" = 0 ] || return 0
	case $fault:$verb in
	none:migrate | none:move | none:standby) [ "$(ledger_node "$guest")" != "$home" ] ;;
	*:restart) [ "$(ledger_boot "$guest")" != "$boot" ] ;;
	none:restore) has_rewound ;;
	*:grow | *:disk) now=$(disks_of "$guest") && [ "${now:?}" != "${disks:?}" ] ;;
	*:edit) on "$(ledger_node "$guest")" "virsh desc --title $guest | grep -x 'step $step'" ;;
	esac || { echo "$verb has had no effect"; return 1; }
}

take_step() {
	since=$(now_ms) home=$(ledger_node "$guest") boot=$(ledger_boot "$guest")
	resource=$(drbd_of "$guest")
	: >"$FERRY_LAB_DIR/may-boot"
	marks=$(for name in $GUESTS; do
		echo "$name:$(wc -l <"$FERRY_LAB_DIR/witness.$name")"
	done)
	admin_on "$desk"
	# These replace a replica, and with it any evidence from earlier steps.
	case $verb:$fault in
	convert:* | to_plain:* | restore:* | repair:* | *:lost_disk)
		has_equal_replicas "$guest" || return 1
		;;
	esac
	{ call "prepare_$verb" && disturb && recover; } || return 1
	[ "$verb" != restore ] || { ledger_writes "$guest" 1 && ledger_may_rewind "$guest"; } ||
		return 1
	for mark in $marks; do
		name=${mark%:*}
		ledger_writes "$name" 1 && ledger_is_sound "$name" &&
			kept_memory "$name" "${mark#*:}" || return 1
	done
	has_had_effect && never_two_primaries "$resource" && fencing_was_due &&
		has_equal_replicas "$guest"
}

# The parts of a test

guests_up() {
	{ ssh_up && vg_up &&
		admin "crm_resource -r fencing -p pcmk_delay_base -v 'node1:5s;node2:0s'"; } ||
		bail_out "cannot prepare the nodes"
	for guest in $GUESTS; do
		draw_node=node$((${guest#vm} % 2 + 1))
		{ ledger_start $draw_node "$guest" && convert $draw_node "$guest" >/dev/null; } ||
			bail_out "$guest does not run"
	done
	on_each "$NODES" sync
	step=0
}

assert_step() {
	step=$((step + 1))
	(take_step) >"$FERRY_LAB_DIR/witness.step$step" 2>&1 3<&-
	result=$?
	[ $result = 0 ] || diag "$(cat "$FERRY_LAB_DIR/witness.step$step")"
	must "$verb $guest $desk $fault $victim $delay $daemon" test $result = 0
}

assert_replicas() {
	for guest in $GUESTS; do
		ok "$guest reads all of its sectors" ledger_writes "$guest"
		ok "$guest has lost no write" ledger_is_sound "$guest"
		ok "$guest has equal replicas" has_equal_replicas "$guest"
		ok "$guest never had two Primaries" never_two_primaries "$(drbd_of "$guest")"
	done
	ok "DRBD has seen no split brain" no_split_brain
}
