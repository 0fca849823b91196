#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# ferry-drbd's command line: usage, errors, exit codes, and its behaviour without DRBD.
set -u
# shellcheck source=tests/tap.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/tap.sh"

# shellcheck source=tests/cli/lib.sh
. "$srcdir/tests/cli/lib.sh"
helper ferry-drbd

expect 0 out '^Usage: ferry-drbd VERB' --help
expect 0 out '^Usage: ferry-drbd promote' promote --help
expect 0 out '^Usage: ferry-drbd promote' --help promote
expect 0 out '^ferry-drbd \(Ferry\) [0-9]' --version
expect 2 err "${reason}missing verb"
expect 3 err "${reason}ferry-drbd: unknown verb \"make-it-so\".*start stop promote demote" \
	make-it-so
expect 2 err "${reason}unknown or ambiguous option --force" promote --drbd-resource r0 --force
expect 2 err "${reason}promote takes no --yes" promote --drbd-resource r0 --yes
expect 2 err "${reason}unexpected \"r1\"" monitor --drbd-resource r0 r1
for verb in start stop promote demote monitor notify validate owner-show owner-init; do
	expect 6 err "${reason}$verb requires --drbd-resource" $verb
done
expect 6 err "${reason}start requires --drbd-resource" start --drbd-resource=
expect 6 err "${reason}--drbd-resource \"../r0\": a name has" start --drbd-resource ../r0
expect 6 err "${reason}--level \"99\": expected an integer" validate --drbd-resource r0 --level 99
expect 6 err "${reason}--timeout \"soon\": expected an integer" \
	monitor --drbd-resource r0 --timeout soon
expect 2 err "${reason}.*confirm with --yes" owner-init --drbd-resource r0
expect 0 out '^$|^' validate --drbd-resource r0 --level 0 --json

# Pacemaker gets a reason that it need not cut, and the node keeps the whole one.
# shellcheck disable=SC2086,SC2016 # a command with arguments, and a script
$as env OCF_EXIT_REASON_PREFIX=ocf-exit-reason: OCF_RESOURCE_INSTANCE=disk \
	OCF_RESKEY_drbd_resource="$(printf '/%070d' 0)" \
	sh -c '"$0" --agent start; cat /run/ferry/reason/disk_start' "$tmp/$helper" \
	>"$tmp/out" 2>"$tmp/err"
silent "a long reason refers to ferry status" "$(tail -n 1 "$tmp/err" |
	grep -qE "$reason.{1,109} \(see ferry status\)\$" || cat "$tmp/err")"
silent "the whole reason is kept and logged" \
	"$(grep -qxF "info: $(grep -E '.{129}' "$tmp/out")" "$tmp/err" || cat "$tmp/err")"

if [ -e /sys/module/drbd ] || [ ! -e /sys/module ]; then
	skip "without the module everything is down" "the DRBD module is loaded here"
else
	expect 7 out '^ferry-cli-test: down$' monitor --drbd-resource ferry-cli-test
	expect 7 out '^\{"resource":"ferry-cli-test","up":false,"code":7\}$' \
		monitor --drbd-resource ferry-cli-test --json
	expect 7 err "$reason.*is not up on this node" promote --drbd-resource ferry-cli-test
fi
if command -v drbdadm >/dev/null; then
	expect 5 err "$reason.*ferry-cli-test.*/etc/drbd.d" \
		validate --drbd-resource ferry-cli-test --level 10
else
	expect 5 err "$reason.*install drbd-utils" \
		validate --drbd-resource ferry-cli-test --level 10
fi
without_libdevmapper expect 5 err "${reason}cannot load libdevmapper" \
	stop --drbd-resource ferry-cli-test
as_nobody
for verb in start stop promote demote monitor notify owner-show owner-init; do
	expect 4 err "${reason}ferry-drbd $verb: must be run as root" \
		$verb --drbd-resource ferry-cli-test
done
expect 4 err "${reason}ferry-drbd validate: must be run as root" \
	validate --drbd-resource ferry-cli-test --level 10
expect 0 out '^$|^' validate --drbd-resource ferry-cli-test --json
tap_end
