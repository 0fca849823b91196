# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Checks of fencing: DRBD's handlers, their constraint, and the power switch.

# io_suspended NODE RESOURCE: true if DRBD has suspended I/O for fencing
io_suspended() { on "$1" "drbdsetup events2 --now $2" | grep -q 'suspended:fencing'; }

# ban_exempts NODE RESOURCE EXEMPT: true if NODE's CIB lets only EXEMPT be promoted; "" means no ban
ban_exempts() {
	ban_xml=$(on "$1" 'cibadmin --query --scope constraints') || return 125
	[ "$(echo "$ban_xml" | xmllint --xpath \
		"string(//*[starts-with(@id, 'drbd-fence-by-handler-$2-')]/@value)" -)" = "$3" ]
}

# power_count SINCE_MS PATTERN: print the number of matching lines in the power switch's log
power_count() {
	awk -v since="$1" -v pattern="$2" '$1 * 1000 >= since && $0 ~ pattern { n++ }
		END { print n + 0 }' "$FERRY_LAB_DIR/power.log"
}

# fencing_requests: print all that have reached the power switch
fencing_requests() { matching 'asks: (reboot|off)' cat "$FERRY_LAB_DIR/power.log"; }

# power_logged SINCE_MS PATTERN COUNT: true if at least COUNT lines match
power_logged() { [ "$(power_count "$1" "$2")" -ge "$3" ]; }

# no_write_lost RESOURCE NONCE SURVIVOR: true if SURVIVOR received every write acknowledged to that
# boot of the witness. Its writes are synchronous, so only the last can be unacknowledged.
no_write_lost() {
	awk -v nonce="$2" -v survivor="$3" '
	$3 "" != nonce "" { next }
	$4 > written { written = $4 }
	$2 == survivor && $4 > kept { kept = $4 }
	END {
		printf "the guest issued write %d, %s has write %d\n", written, survivor, kept
		exit !(kept > 0 && written <= kept + 1)
	}' "$FERRY_LAB_DIR/witness.$1"
}

no_split_brain() { drbd_is_logged && prints_nothing matching 'helper:.*split-brain' drbd_events; }
