# SPDX-License-Identifier: GPL-2.0-or-later
# With a bad certificate or a missing address the migration is refused, with the cause, and the
# guest keeps running. A migration that breaks is retried as often as migration_retries allows.
# A target that falls silent while QEMU holds its big lock does not freeze the guest for good.

. "${FERRY_LAB:?}/lib.sh"
test_begin transport-errors

at=$(locate_resource vm1)
to=$(peer_of "$at")
test_start=$(now_ms)

# migrate_directly OPTION...: migrate vm1 without Pacemaker; sets $output
migrate_directly() {
	output=$(on -t 150 "$at" \
		"ferry-vm migrate-to --config /etc/ferry/vm1.xml --gate r0 --target $to \
		--timeout 120000 $*" 2>&1)
}
# refuses WHAT PATTERN OPTION...: code 1, that reason, and nothing was begun
refuses() {
	what=$1 pattern=$2 since=$(now_ms)
	shift 2
	migrate_directly "$@"
	is "$what: code 1" $? 1
	ok "$what: the exit reason names the cause" matches "$output" "ocf-exit-reason:.*$pattern"
	ok "$what: no migration was begun" \
		no traced "$since" "$at ferry-vm migrate-to migration-phase"
}
matches() { printf '%s\n' "$1" | grep -E -- "$2" || { printf '%s\n' "$1"; return 1; }; }
attribute() { on "$at" "crm_attribute --node $to --name ferry-migration $*" >/dev/null 2>&1; }

attribute --delete
refuses "no attribute" \
	"migration_address_attribute='ferry-migration': not set on node $to.*\
crm node attribute $to set" \
	--migration-transport tcp --migration-address-attribute ferry-migration
attribute --update "10.78.0.2/24"
refuses "an attribute that is no address" \
	"'10.78.0.2/24' \(attribute ferry-migration of node $to\) is not a valid host address" \
	--migration-transport tcp --migration-address-attribute ferry-migration
attribute --delete

ok "certificates are installed and libvirtd listens for TLS" tls_up
pki_sign elsewhere DNS:elsewhere
pki_sign old "DNS:$at" -1
pki_sign untrusted "DNS:$to" 30 untrusted-ca
# with_certificate NAME [CA]: libvirtd on the target shows this one
with_certificate() {
	pki_install "$to" libvirt "$@" &&
		on "$to" 'virt-admin server-update-tls libvirtd' >/dev/null
}
named="qemu\+tls://$to/system.*verify.*/etc/pki/libvirt/servercert.pem must name '$to' \
and be valid now.*cacert.pem on each node must be the issuer"
ok "the target gets a certificate for another name" with_certificate elsewhere
refuses "another name" "$named" --migration-transport tls
ok "the target gets a certificate from another CA" with_certificate untrusted untrusted-ca
refuses "another CA" "$named" --migration-transport tls
ok "the target's own certificate is reinstalled" with_certificate "$to"
ok "the certificate of $at has expired" pki_install "$at" libvirt old
refuses "expired" "qemu\+tls://$to/system.*/etc/pki/libvirt/clientcert.pem has expired" \
	--migration-transport tls
ok "the source's valid certificate is reinstalled" pki_install "$at" libvirt

# libvirt's connection is healthy, QEMU's is not
pki_install "$to" qemu elsewhere
migrate_directly --migration-transport tls --migration-retries 0
is "QEMU's certificate of another name: code 1" $? 1
ok "the error names QEMU's certificate, and where the guest is" \
	matches "$output" \
	"no memory was sent.*/etc/pki/qemu/server-cert.pem on $to must name '$to'.*\
the guest continues on the source"
pki_install "$to" qemu

# kill_target_qemu: the QEMU on the target dies in the middle, as soon as memory is being sent
kill_target_qemu() {
	wait_until "the pre-copy" 120 traced "$since" "$at ferry-vm migrate-to precopy-running" &&
		on "$to" 'kill -9 $(pgrep -f "[q]emu-system.*guest=vm1,")'
}

since=$(now_ms)
migrate_without_retry() {
	migrate_directly --migration-transport tcp --migration-bandwidth 1 --migration-retries 0
	echo "$? $output" >"$FERRY_LAB_DIR/by-hand"
}
migrate_without_retry &
ok "migration_retries=0: the migration breaks" kill_target_qemu
wait $!
ok "migration_retries=0: the migration fails" \
	matches "$(cat "$FERRY_LAB_DIR/by-hand")" '^1 .*the guest continues on the source'
ok "migration_retries=0: the migration is not retried" no traced "$since" 'precopy-retry'

since=$(now_ms)
on "$at" 'virsh -q migrate-setspeed vm1 1'
on node3 "crm resource migrate vm1 $to" >/dev/null 2>&1
ok "migration_retries=1: the migration breaks" kill_target_qemu
on "$at" 'virsh -q migrate-setspeed vm1 1000'
ok "migration_retries=1: the migration is retried" wait_until "the retry" 120 \
	traced "$since" "$at ferry-vm migrate-to precopy-retry"
ok "migration_retries=1: the retry succeeds in the same action" \
	wait_until "vm1 on $to" 240 is_on vm1 "$to"
ok "the cluster has seen no failure" wait_until "a healthy cluster" 180 healthy
witness_ticks r0 5
on node3 'crm resource clear vm1' >/dev/null 2>&1
wait_cluster_idle

# --- the target falls silent
at=$(locate_resource vm1)
to=$(peer_of "$at")
migrate_once() { migrate_directly --migration-retries 0 "$@"; }

filter_output "$to" vec1 "match ip sport $MIGRATION_PORTS $DROP_MESSAGES"
migrate_once --migration-transport tls &
ok "the TLS handshake hangs" wait_until "its lost reply" 60 \
	on "$to" "ss -Htn 'sport >= 49152 and sport < 49216' | awk '\$3 > 0' | grep ESTAB"
filter_output "$to" vec1 "match ip sport $MIGRATION_PORTS action drop"
wait $!
is "the migration fails" $? 1
ok "the guest runs again on $at" witness_ticks r0 5
unfilter_output "$to" vec1
ok "the target's QEMU ends" wait_until "that" 120 no on "$to" 'pgrep -f "[g]uest=vm1,"'

# With this downtime limit, most of the memory is left for the last round, over a slow link.
throttle_migrations "$at"
migrate_once --migration-transport tcp --migration-bandwidth 1 --migration-downtime 2000000 &
ok "the switchover begins" wait_until "that" 60 prints paused on "$at" 'virsh domstate vm1'
lose_power "$to"
cut_link "$to" all # it boots within seconds after its fencing, and would reset the connection
wait $!
is "that migration fails too" $? 1
ok "the guest runs again on $at, without its target" witness_ticks r0 5
unfilter_output "$at" vec1
heal_all
rejoin "$to"
ok "the cluster recovers" wait_until "a healthy cluster" 180 healthy

ok "the guest kept its memory throughout: $(witness_since r0 "$test_start")" \
	witness_since r0 "$test_start"
ok "$(never_two_primaries r0)" never_two_primaries r0
test_end
