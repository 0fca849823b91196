#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# ferry-vm's command line: usage, errors, exit codes, and its behaviour without a guest.
set -u
# shellcheck source=tests/tap.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/tap.sh"
# shellcheck source=tests/cli/lib.sh
. "$srcdir/tests/cli/lib.sh"
helper ferry-vm

expect 0 out '^Usage: ferry-vm VERB' --help
expect 0 out '^Usage: ferry-vm migrate-to' migrate-to --help
expect 0 out '^ferry-vm \(Ferry\) [0-9]' --version
expect 2 err "${reason}missing verb"
expect 3 err "${reason}ferry-vm: unknown verb \"migrate_to\".*migrate-to" migrate_to
expect 2 err "${reason}unknown or ambiguous option --hard" stop --domain vm1 --hard
expect 2 err "${reason}start takes no --target" start --domain vm1 --target node2
for verb in start stop monitor migrate-from validate; do
	expect 6 err "${reason}neither config nor domain is set" $verb
done
expect 6 err "${reason}migrate-to requires --target" migrate-to --domain vm1
expect 6 err "${reason}--domain \"../vm1\": a name has" monitor --domain ../vm1
expect 6 err "${reason}--gate \"r/0\": a name has" start --domain vm1 --gate r/0
expect 6 err "${reason}--config \"vm1.xml\": expected an absolute path" start --config vm1.xml
expect 6 err "${reason}--migration-transport \"pigeon\": expected one of: tls ssh tcp" \
	validate --domain vm1 --migration-transport pigeon
expect 6 err "${reason}--migration-convergence \"post-copy\": expected one of" \
	validate --domain vm1 --migration-convergence post-copy
expect 6 err "${reason}--migration-convergence \"post-copy\": expected one of" \
	migrate-to --domain vm1 --gate r0 --target node2 --migration-convergence post-copy
expect 6 err "${reason}--stop-mode \"later\": expected one of" \
	validate --domain vm1 --stop-mode later
# An invalid setting must not fail a stop.
expect 0 err "^warning: --stop-mode \"later\": expected one of.*using shutdown" \
	stop --domain ferry-cli-test --stop-mode later
expect 0 err "^warning: --migration-address-attribute \"a b\": a name has" \
	stop --domain ferry-cli-test --migration-address-attribute "a b"
expect 6 err "${reason}--migration-address-attribute \"a b\": a name has" \
	checkpoint save --domain ferry-cli-test --migration-address-attribute "a b"
expect 6 err "${reason}--migration-downtime \"-5\": expected an integer" \
	validate --domain vm1 --migration-downtime=-5
expect 6 err "${reason}--migration-address-attribute \"a b\": a name has" \
	start --domain vm1 --migration-address-attribute "a b"
expect 6 err "${reason}--migration-parallel \"256\": expected an integer from 0 to 255" \
	validate --domain vm1 --migration-parallel 256
expect 6 err \
	"${reason}--migration-parallel \"2\": ssh tunnels the migration through one connection" \
	validate --domain vm1 --migration-parallel 2 --migration-transport ssh
expect 0 err "^warning: --migration-parallel \"2\": ssh tunnels" \
	reload --domain vm1 --migration-parallel 2 --migration-transport ssh
expect 6 err "${reason}--migration-retries \"-1\": expected an integer from 0" \
	migrate-to --domain vm1 --target node2 --migration-retries=-1
expect 2 err "${reason}.*confirm with --yes" discard --domain vm1

# Checkpoint verbs, as one word or two
expect 0 out '^\{"checkpoints":\[\],"broken":0,"code":0\}$' checkpoint list --json
expect 0 out '^\{"checkpoints":\[\],"broken":0,"code":0\}$' checkpoint-list --json --domain vm1
expect 2 err 'missing word after the verb checkpoint; expected one of:.* list' checkpoint
expect 0 out '^Usage: ferry-vm checkpoint VERB' checkpoint --help
expect 3 err 'unknown verb "stpo"' stpo now
expect 2 err "${reason}unexpected \"now\" after the verb" checkpoint list now
expect 2 err 'after the verb checkpoint; expected one of:.* list' checkpoint lsit
expect 0 out '^This node has no checkpoint in ' checkpoint list
expect 2 err "${reason}.*confirm with --yes" checkpoint discard --domain vm1
expect 6 err "${reason}checkpoint-show requires --domain NAME" checkpoint show
expect 6 err "${reason}--id \"latest\": expected 32 hexadecimal digits" \
	checkpoint show --domain vm1 --id latest
expect 6 err \
	"${reason}--checkpoint-store \"srv\": use the absolute path of a directory, \
or volume:RESOURCE/NUMBER" \
	checkpoint list --checkpoint-store srv
expect 1 err "${reason}.*vm1" checkpoint verify --domain vm1
expect 0 out '' validate --domain vm1 --stop-mode checkpoint --json
expect 0 out '' validate --domain vm1 --stop-mode checkpoint --gate r0 --json
expect 0 out '' validate --domain vm1 --stop-mode checkpoint --checkpoint-store volume:r0/1 --json
expect 6 err "${reason}checkpoint_store='volume:r1/1': .*name a volume of 'r0'" \
	validate --domain vm1 --gate r0 --checkpoint-store volume:r1/1

# The domain XML is validated if this node has it; a missing file is not an invalid parameter.
xml() { sed "s|</devices>|$2</devices>|" "$srcdir/doc/examples/vm1.xml" >"$tmp/$1.xml"; }
xml good ""
xml tied "<hostdev mode='subsystem' type='pci'/>"
echo '<domain' >"$tmp/broken.xml"
expect 0 out '' validate --config "$tmp/good.xml" --gate r0 --json
expect 0 out '' validate --config "$tmp/none.xml" --gate r0 --json
sed 's|/dev/mapper/ferry-r0-0|/dev/mapper/ferry-root|' "$tmp/tied.xml" >"$tmp/shared.xml"
expect 0 out '' validate --config "$tmp/shared.xml" --json
expect 5 err "${reason}config='$tmp/good.xml': gate is not set, .*; set gate=r0$" \
	validate --config "$tmp/good.xml"
expect 5 err \
	"${reason}config='$tmp/tied.xml': domain vm1: <hostdev type='pci'> is a host device; \
remove it" \
	validate --config "$tmp/tied.xml" --gate r0
expect 5 err "${reason}config='$tmp/good.xml'.*/dev/mapper/ferry-r0-0.*outside the gate" \
	validate --config "$tmp/good.xml" --gate r1
expect 5 err "${reason}config='$tmp/broken.xml'.*not well-formed" \
	validate --config "$tmp/broken.xml" --gate r0
xml many \
	"<tpm/><hostdev type='usb'/><disk><driver type='qcow2'/>\
<source file='/b'/><target dev='vdb'/></disk>"
expect 5 err "${reason}1 of 4 problems: .*<tpm>" validate --config "$tmp/many.xml" --gate r0
expect 6 err "^error: .*disk vdb: <driver type=>" \
	validate --config "$tmp/many.xml" --gate r0 --migration-retries x
expect 5 err "${reason}.*that volume is the guest's disk" \
	validate --config "$tmp/good.xml" --gate r0 --checkpoint-store volume:r0/0
expect 5 err "${reason}domain='vm2' but" validate --config "$tmp/good.xml" --gate r0 --domain vm2

# takeover reads the domain XML from stdin. Without a request it has nothing to do.
expect 1 err "${reason}.*not well-formed.*empty" takeover --domain vm1
with_input "$tmp/broken.xml" expect 1 err "${reason}.*not well-formed" takeover --domain vm1
with_input /dev/zero expect 2 err "${reason}cannot read the domain XML" takeover --domain vm1
with_input "$tmp/good.xml" expect 0 out '^\{"code":0\}$' takeover --domain vm1 --json

# /proc shows that the domain is inactive, with or without libvirt.
expect 7 out '^\{"state":"off","code":7\}$' monitor --domain ferry-cli-test --json
one_json monitor --domain ferry-cli-test --json
one_json validate --domain ferry-cli-test --json
# The monitor of a healthy guest needs only libvirt's status file and a process, here a fake QEMU.
# An invalid value only makes it degraded.
mkfifo "$tmp/fifo"
cp /bin/sh "$tmp/qemu-system-fake"
# shellcheck disable=SC2016 # the inner shell expands it
"$tmp/qemu-system-fake" -c 'read -r _ <"$0"' "$tmp/fifo" -name guest=ferry-cli-fake -uuid \
	a8282f87-25c0-42d0-8974-2ae778942970 >/dev/null 2>&1 &
fake=$!
mkdir -p "$tmp/run/libvirt/qemu"
sed "s/pid='5080'/pid='$fake'/; s/<name>vm1</<name>ferry-cli-fake</" \
	"$srcdir/tests/fixtures/libvirt/status-9.0-running.xml" \
	>"$tmp/run/libvirt/qemu/ferry-cli-fake.xml"
expect 0 out '^\{"state":"running","code":0\}$' monitor --domain ferry-cli-fake --json
with_env "OCF_RESKEY_domain=ferry-cli-fake OCF_RESKEY_migration_transport=pigeon" \
	expect 190 err \
		"${reason}migration_transport=\"pigeon\": expected one of: tls ssh tcp$" \
		--agent monitor
with_env "OCF_RESKEY_domain=ferry-cli-fake OCF_RESKEY_migration_downtime=1s" \
	expect 190 err "${reason}migration_downtime=\"1s\": expected an integer" --agent monitor
with_env "OCF_RESKEY_domain=ferry-cli-fake OCF_RESKEY_stop_mode=later" \
	expect 190 err "${reason}stop_mode=\"later\": expected one of" --agent monitor
kill $fake
rm -rf "$tmp/run"

# A missing XML file fails start, but not monitor or stop.
expect 7 err "^warning: config='$tmp/none.xml': No such file.*put the domain's XML there" \
	monitor --config "$tmp/none.xml"
expect 0 err \
	"^warning: config='$tmp/none.xml'.*its guest is not on this node, nothing to stop" \
	stop --config "$tmp/none.xml"
expect 5 err "${reason}config='$tmp/none.xml': No such file.*put the domain's XML there" \
	start --config "$tmp/none.xml"
# An unreachable libvirt is an error, not "not running".
expect 1 err "${reason}.*cannot reach libvirt" \
	migrate-from --domain ferry-cli-test --hypervisor qemu+unix:///system?socket=/nonexistent
expect 1 err "${reason}.*cannot reach libvirt" \
	start --domain ferry-cli-test --hypervisor qemu+unix:///system?socket=/nonexistent

# With --agent, errors name parameters instead of options.
with_env "OCF_RESKEY_domain=vm1 OCF_RESKEY_migration_transport=pigeon" \
	expect 6 err "${reason}migration_transport=\"pigeon\": expected one of" --agent validate-all
with_env "OCF_RESKEY_domain=vm1 OCF_CHECK_LEVEL=99" \
	expect 6 err "${reason}OCF_CHECK_LEVEL=\"99\": expected an integer" --agent validate-all
with_env "OCF_RESKEY_domain=vm1 OCF_RESKEY_CRM_meta_timeout=soon" \
	expect 6 err "${reason}CRM_meta_timeout=\"soon\": expected an integer" --agent start
with_env "OCF_RESKEY_domain=vm1" \
	expect 6 err "${reason}CRM_meta_migrate_target is not set" --agent migrate_to

# Without --agent the environment is ignored: helpers inherit it from the agent that runs them.
with_env "OCF_RESKEY_stop_mode=later OCF_RESKEY_CRM_meta_timeout=soon OCF_CHECK_LEVEL=99" \
	expect 0 out '"code":0' validate --domain vm1 --json

as_nobody
for verb in start stop monitor migrate-from takeover discard; do
	expect 4 err "${reason}ferry-vm $verb: must be run as root" $verb --domain ferry-cli-test
done
expect 4 err "${reason}ferry-vm migrate-to: must be run as root" \
	migrate-to --domain ferry-cli-test --target node2
expect 4 err "${reason}ferry-vm validate: must be run as root" \
	validate --domain ferry-cli-test --level 10
expect 0 out '^$|^' validate --domain ferry-cli-test --json
tap_end
