# SPDX-License-Identifier: GPL-2.0-or-later
# Transfers between network namespaces, with the real programs. They need root: see lib.sh.

dist_check_SCRIPTS += \
	tests/net/cancel.t \
	tests/net/group.t \
	tests/net/lost.t \
	tests/net/partial.t \
	tests/net/refusals.t \
	tests/net/resume.t \
	tests/net/second.t \
	tests/net/sessions.t \
	tests/net/slow.t \
	tests/net/transfer.t \
	tests/net/unit.t
EXTRA_DIST += tests/net/lib.sh tests/net/nodes.sh tests/net/second.py

check_PROGRAMS += tests/net/peer tests/net/put_checkpoint
