# SPDX-License-Identifier: GPL-2.0-or-later
# wants: faults
# Eight migrations in a row of one guest, a fault in every fourth: what one leaves behind is the
# next one's beginning. FERRY_LAB_SEED draws the faults, so the same ones come again with it.

. "${FERRY_LAB:?}/lib.sh"
test_begin soak

"$FERRY_LAB/faults" --tap --soak 8 "${FERRY_LAB_SEED:-1}"
