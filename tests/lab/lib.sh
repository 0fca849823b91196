# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The lab's shell library. Set FERRY_LAB to this directory before sourcing it, unless the calling
# script is in it. All variables are global.
#
# Optional environment:
#   FERRY_STAGE          output of 'make install DESTDIR=...', installed at a node's first boot
#   FERRY_LAB_KIND       three-node (default), two-node, stock, single, ...; see README.md
#   FERRY_LAB_ENGINE     uml (default) or qemu; README.md lists the variables of each
#   FERRY_LAB_MODULES    the UML kernel's modules, with DRBD 9 among them; see README.md
#   FERRY_LAB_DRBD       8: load the kernel's own DRBD 8.4 even so; 9: skip tests without DRBD 9
#   FERRY_LAB_LIBVIRT    no: do not start libvirtd (not in a stock lab)
#   FERRY_LAB_BRIDGE     1: the nodes have the bridge br0, on the management network
#   FERRY_LAB_MEMORY_MIB memory of each node; default: 2048
#   FERRY_LAB_DISK_MIB   size of the disks of r0, r1 and r2; default: 64
#   FERRY_LAB_RELEASE    Debian release of the nodes (trixie, testing, ...); default: the engine's
#   FERRY_LAB_DIR        state directory; default: a new one in ${TMPDIR:-/tmp}
#   FERRY_LAB_KEEP       directory for logs of failures; default: ${TMPDIR:-/tmp}/ferry-lab-failed
#   FERRY_LAB_MANY       number of additional DRBD resources for small guests (lib/many.sh)
#   FERRY_PROGRESS       1: report progress even if stderr is not a terminal
#   FERRY_WAIT_FACTOR    factor for the timeouts of waits; default: 4

FERRY_LAB=${FERRY_LAB:-$(cd "$(dirname "$0")" && pwd)}
export FERRY_LAB
for ferry_part in wait net power lab cluster guest many linux shared ferry checkpoint fault verify \
	busy cell agent tap drbd dual fence pki capture convert uefi container colo operator \
	plain-colo repair lifecycle cross xen replicas observe sbd ledger package; do
	[ -e "$FERRY_LAB/lib/$ferry_part.sh" ] ||
		{ echo "lib.sh: set FERRY_LAB to the directory of lib.sh" >&2; exit 1; }
	# shellcheck source=/dev/null
	. "$FERRY_LAB/lib/$ferry_part.sh"
done
unset ferry_part
