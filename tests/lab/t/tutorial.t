# SPDX-License-Identifier: GPL-2.0-or-later
# lab: stock
# release: trixie
# Runs the commands of doc/tutorial.md, from that page. The test supplies only what its reader does:
# the values, the built package, the guest's image and the exchange of ssh keys. The nodes have no
# mirror, so Debian's packages are installed already.

unset FERRY_STAGE
export FERRY_LAB_BRIDGE=1
. "${FERRY_LAB:?}/lib.sh"
test_lab tutorial
package=$(current_package) || bail_out "cannot build the package"

values='ADDRESS1=10.79.0.1 ADDRESS2=10.79.0.2 DISK=/dev/ubdc
FENCE1="fence_ferrylab params" FENCE2="fence_ferrylab params"
GUEST="--memory 64 --osinfo linux2022 --serial udp,host=10.79.0.254:7201"'

for node in $NODES; do
	put "$node" "$package" "/root/${package##*/}"
	on "$node" "rm -rf /etc/drbd.d/*.res /root/.ssh && wipefs -qa /dev/ubdc &&
		printf '127.0.0.1 localhost\n127.0.1.1 $node\n' >/etc/hosts" || bail_out "no $node"
done
ledger_image node1 "$IMAGES/vm1.qcow2" || bail_out "no image"
ledger_watch vm1

awk -v dir="$FERRY_LAB_DIR" '/^```$/ { file = "" }
	file { print >file }
	/^```sh$/ { file = sprintf("%s/block%02d", dir, ++n) }' "$FERRY_LAB/../../doc/tutorial.md"

for block in "$FERRY_LAB_DIR"/block*; do
	case $(head -n 1 "$block") in
	"# on both nodes") where=$NODES ;;
	"# on node1") where=node1 ;;
	*"with your values" | "# on any machine"*) continue ;;
	"# on node2, which loses power")
		must "the guest writes" ledger_writes vm1
		is "it has migrated" "$(ledger_node vm1)" node2
		boot=$(ledger_boot vm1)
		is "with its memory" \
			"$(cut -d' ' -f1 "$FERRY_LAB_DIR/witness.vm1" | sort -u)" "$boot"
		on -t 20 node2 "bash $block" 2>/dev/null
		continue
		;;
	*) bail_out "where is this run? $(cat "$block")" ;;
	esac
	for node in $where; do
		output=$(on -t 900 "$node" "set -e; $values; . $block" 2>&1)
		rc=$?
		diag "$output"
		must "$node: $(sed -n '2s/ *\\*$//p' "$block")" test $rc = 0
	done
	if grep -q ssh-keygen "$block"; then
		keys=$(on_each "$NODES" 'cat /root/.ssh/id_ed25519.pub')
		on_each "$NODES" "echo '$keys' >>/root/.ssh/authorized_keys"
	fi
done

ok "the guest writes after the power loss" ledger_writes vm1
is "on node1" "$(ledger_node vm1)" node1
ok "it has booted again" test "$(ledger_boot vm1)" != "${boot:?}"
ok "it has lost no acknowledged write" ledger_is_sound vm1
ok "it is protected" is_protected vm1 node1
test_end
