# SPDX-License-Identifier: GPL-2.0-or-later
# Every agent is agent.in with the path of its helper, which has the parameters and the meta-data.

AGENTS = agents/colo agents/container agents/drbd agents/gate agents/receiver agents/vm

# In a pattern rule whose stem is the name of an agent
AGENT_HELPER = $(patsubst ferry-receiver,ferryd,ferry-$*)

agent_SCRIPTS = agents/drbd agents/gate agents/receiver agents/vm
if WITH_COLO
agent_SCRIPTS += agents/colo
endif
if WITH_CONTAINERS
agent_SCRIPTS += agents/container
endif
dist_pkgdata_DATA = agents/ra-api-1.1.dtd
EXTRA_DIST += agents/agent.in
CLEANFILES += $(AGENTS)

$(AGENTS): agents/%: agents/agent.in Makefile
	$(AM_V_GEN)$(MKDIR_P) $(@D) && $(SED) 's|@helper[@]|$(sbindir)/$(AGENT_HELPER)|' \
		$< >$@.tmp && chmod 755 $@.tmp && mv $@.tmp $@
