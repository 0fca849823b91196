# shellcheck shell=sh disable=SC2016,SC2034,SC2154 # expanded on the node; shared variables
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Debian packages, for the tests that install one.

# package_of TREE DIRECTORY: print the path of its package, which is built there once
package_of() (
	unset FERRY_SRCDIR FERRY_BUILDDIR # an earlier tests/stage does not
	exec 8>"$2.lock" && flock 8 || exit
	[ -e "$2/complete" ] || { "$1/tests/stage" --package "$2" && : >"$2/complete"; } || exit
	echo "$2"/build/ferry_*.deb
)

# current_package: print the path of this tree's, or $FERRY_PACKAGE
current_package() {
	[ -z "${FERRY_PACKAGE:-}" ] || { echo "$FERRY_PACKAGE"; return; }
	package_of "$FERRY_LAB/../.." "${FERRY_LAB_BUILDS:-$FERRY_LAB_DIR}/deb-$FERRY_LAB_RELEASE"
}

# earlier_package COMMIT: likewise. It needs Git's history.
earlier_package() {
	git -C "${FERRY_LAB_REPOSITORY:-$FERRY_LAB/../..}" archive --prefix=earlier/ "$1" |
		tar -C "$FERRY_LAB_DIR" -x &&
		package_of "$FERRY_LAB_DIR/earlier" \
			"${FERRY_CACHE:-/var/cache/ferry-lab}/deb-$1-$FERRY_LAB_RELEASE"
}

# install_package NODE PACKAGE: with the README's command
install_package() {
	on "$1" 'rm -f /tmp/ferry_*.deb' && put "$1" "$2" "/tmp/${2##*/}" &&
		on -t 600 "$1" 'cd /tmp && apt install ./ferry_*.deb'
}

# check_removal NODE: run the packages' check on a node that has no package; set $rc and $output
check_removal() {
	cp "$FERRY_LAB/../../agents/host/check-removal" "$FERRY_LAB_DIR"
	run_on "$1" "$FERRY_LAB_DIR/check-removal"
}
