#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Runs test_cluster.c against the Pacemaker daemons of a private one-node cluster.
set -u
# shellcheck source=tests/virt/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/virt/lib.sh"

if [ ! -x "$builddir/tests/virt/test_cluster" ]; then
	skip "lib/cluster with a real Pacemaker" "needs cmocka"
	tap_end
fi
CMOCKA_MESSAGE_OUTPUT=TAP "$builddir/tests/virt/test_cluster"
