#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# ferry-gate's command line: usage, errors and exit codes.
set -u
# shellcheck source=tests/tap.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/tap.sh"
# shellcheck source=tests/cli/lib.sh
. "$srcdir/tests/cli/lib.sh"
helper ferry-gate

expect 0 out '^Usage: ferry-gate VERB' --help
expect 0 out '^Usage: ferry-gate open' open --help
expect 0 out '^  status  .*holder of each gate' --help
expect 0 out '^Usage: ferry-gate status' status --help
expect 0 out '^ferry-gate \(Ferry\) [0-9]' --version
expect 2 err "${reason}missing verb"
expect 3 err "${reason}ferry-gate: unknown verb \"start\".*open close monitor status validate" start
expect 2 err "${reason}unknown or ambiguous option --force" \
	open --drbd-resource r0 --domain vm1 --force
expect 2 err "${reason}open takes no --level" open --drbd-resource r0 --domain vm1 --level 0
for verb in open close monitor status validate; do
	expect 6 err "${reason}$verb requires --drbd-resource" $verb
done
for verb in open validate; do
	expect 6 err "${reason}$verb requires --domain" $verb --drbd-resource r0
done
expect 6 err "${reason}--drbd-resource \"../r0\": a name has" monitor --drbd-resource ../r0
expect 6 err "${reason}--drbd-resource \"r/0\": a name has" status --drbd-resource r/0
expect 2 err "${reason}status takes no --domain" status --drbd-resource r0 --domain vm1
expect 2 err "${reason}unexpected \"r1\" after the verb status" status --drbd-resource r0 r1
expect 6 err "${reason}--domain \"-x\": a name has" close --drbd-resource r0 --domain=-x
expect 6 err "${reason}--level \"-1\": expected an integer" \
	validate --drbd-resource r0 --domain vm1 --level=-1
expect 0 out '^$|^' validate --drbd-resource r0 --domain vm1 --json
one_json status --drbd-resource ferry-cli-test --json
one_json monitor --drbd-resource ferry-cli-test --json
one_json validate --drbd-resource r0 --domain vm1 --json
# A gate that cannot be queried is never reported as closed.
without_libdevmapper expect 5 err "${reason}cannot load libdevmapper" \
	close --drbd-resource ferry-cli-test --domain vm1
as_nobody
for verb in open close monitor; do
	expect 4 err "${reason}ferry-gate $verb: must be run as root" \
		$verb --drbd-resource ferry-cli-test --domain vm1
done
expect 4 err "${reason}ferry-gate status: must be run as root" status --drbd-resource ferry-cli-test
expect 4 err "${reason}ferry-gate validate: must be run as root" \
	validate --drbd-resource ferry-cli-test --domain vm1 --level 10
expect 0 out '^$|^' validate --drbd-resource ferry-cli-test --domain vm1 --json
tap_end
