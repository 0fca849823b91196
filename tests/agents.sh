# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The resource agents, for tests that do not install Ferry. Needs $srcdir.

AGENTS="colo container drbd gate receiver vm"

# helper_of AGENT
helper_of() { if [ "$1" = receiver ]; then echo ferryd; else echo "ferry-$1"; fi; }

# install_agents DIR SBINDIR: create the agents in DIR, using the helpers in SBINDIR
install_agents() (
	mkdir -p "$1" || exit
	for name in $AGENTS; do
		sed "s|@helper@|$2/$(helper_of "$name")|" "${srcdir:?}/agents/agent.in" \
			>"$1/$name" && chmod 755 "$1/$name" || exit
	done
)

# xml_attributes FILE XPATH: the attribute values, one per line
xml_attributes() { xmllint --nonet --xpath "$2" "$1" 2>/dev/null | sed 's/^[^"]*"//; s/"[^"]*$//'; }

# xml_text FILE XPATH: the text, as one line
xml_text() { xmllint --nonet --xpath "normalize-space($2)" "$1"; }
