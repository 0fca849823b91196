# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The UEFI guest, vm1, with a TPM and a SATA disk (guest/uefi.c).

# uefi_start NODE: start it as an ordinary guest
uefi_start() {
	uefi_program=$FERRY_LAB_DIR/bin/uefi.efi
	gcc -std=gnu11 -O1 -Wall -Wextra -ffreestanding -fpie -fno-ident -fno-stack-protector \
		-fno-asynchronous-unwind-tables -mno-red-zone -c -o "$uefi_program.o" \
		"$FERRY_LAB/guest/uefi.c" &&
		ld -m i386pep --subsystem 10 -s -e efi_main -o "$uefi_program" "$uefi_program.o" ||
		return 1
	for node in $DATA_NODES; do put "$node" "$uefi_program" "$IMAGES/uefi.efi" || return 1; done
	sed "s|@KERNEL@|$IMAGES/uefi.efi|" "$FERRY_LAB/guest/uefi.xml.in" |
		on -i -t 300 "$1" "qemu-img create -q -f qcow2 $IMAGES/vm1.qcow2 16M &&
			virsh -q define /dev/stdin && virsh -q start vm1" >/dev/null &&
		uefi_wait "$1" 0
}

uefi_lines() { on "$1" 'cat /var/log/vm1.console' 2>/dev/null | grep -ao 'state: .* tpm ..'; }
uefi_has_more() { [ "$(uefi_lines "$1" | wc -l)" -gt "$2" ]; }

# uefi_wait NODE COUNT: wait until it has printed more than COUNT lines there, and print the last
uefi_wait() {
	wait_until "the UEFI guest" 180 uefi_has_more "$1" "$2" && uefi_lines "$1" | tail -n 1
}

# uefi_key NODE KEY: press it, and print the answer
uefi_key() {
	uefi_count=$(uefi_lines "$1" | wc -l)
	# Whoever writes to the terminal must keep it open until QEMU has noticed.
	on "$1" "exec 3<>\$(virsh ttyconsole vm1); stty raw -echo <&3; printf $2 >&3
		until [ \$(grep -ac 'state: .* tpm ..' /var/log/vm1.console) -gt $uefi_count ]; do
			sleep 0.1
		done" && uefi_wait "$1" "$uefi_count"
}

# allow_slow_starts VM: raise the timeouts of the actions that create its domain. Debian 13's
# libvirt sends some 55 kB to a new QEMU's monitor, which reads them byte by byte. In a UML node on
# a slow host, that alone takes 35 s, and longer beside another lab.
allow_slow_starts() {
	for slow_id in "$1" "gate-$1"; do
		admin "cibadmin --modify -X '<op id=\"$slow_id-start-0\" timeout=\"400s\"/>'" ||
			bail_out "cannot change the timeout of $slow_id"
	done
	wait_cluster_idle
}
