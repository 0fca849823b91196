#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# ferry-alert's command line, invalid recipients, and what a program receives.
set -u
# shellcheck source=tests/tap.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/tap.sh"
# shellcheck source=tests/cli/lib.sh
. "$srcdir/tests/cli/lib.sh"
helper ferry-alert
as_nobody

expect 0 out '^Usage: ferry-alert VERB' --help
expect 2 err '^error: missing verb'
expect 3 err 'unknown verb "send"; expected one of: test$' send
expect 2 err 'CRM_alert_kind is not set' notify
for recipient in -oQ/tmp '|sh' a@b,c@d 'a b' a@ bin/page '/bin/echo x' 'A <a@b>'; do
	expect 6 err 'expected one mail address' test "--recipient=$recipient"
done
expect 5 err 'cannot send .* to /no/such/program' test /no/such/program
expect 5 err 'may not execute /etc/passwd' test /etc/passwd
expect 1 err '/bin/false has exited with 1$' test /bin/false
expect 0 err 'sent to /bin/true' test /bin/true

# A shell would split this path. The program fails, so that its output is shown.
cat >"$tmp/a;b" <<'SHELL'
#!/bin/sh
echo "$#,$1,$2,$3,$(grep failed)" >&2
exit 3
SHELL
chmod 755 "$tmp/a;b"
expect 1 err 'with 3: 3,test,,This is a test from .*,Nothing has failed' test "$tmp/a;b"

for kind in node attribute fencing future; do
	# shellcheck disable=SC2086 # a command with arguments
	silent "an empty event of the kind $kind is ignored" \
		"$($as env CRM_alert_kind=$kind "$tmp/ferry-alert" 2>&1 || echo failed)"
done
tap_end
