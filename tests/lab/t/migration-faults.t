# SPDX-License-Identifier: GPL-2.0-or-later
# wants: faults
# The cells of the fault matrix that stand for the worst cases, one after the other in one cluster.

. "${FERRY_LAB:?}/lib.sh"
test_begin migration-faults

"$FERRY_LAB/faults" --tap --cell promotion-refused@arrived reversed@token killed@claimed \
	replication-cut@qemu-exit source-dies@arrived takeover-killed@early-promoted
