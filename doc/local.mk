# SPDX-License-Identifier: GPL-2.0-or-later
# The helpers generate the agents' manuals, and the verbs and options in their own.

CORE_MAN_PAGES = doc/man/ferry.8 doc/man/ferry-alert.8 doc/man/ferry-drbd.8 doc/man/ferry-fence.8 \
	doc/man/ferry-gate.8 doc/man/ferry-vm.8 doc/man/ferry-xfer.8 doc/man/ferryd.8
CORE_AGENT_MAN_PAGES = doc/man/ocf_ferry_drbd.7 doc/man/ocf_ferry_gate.7 \
	doc/man/ocf_ferry_receiver.7 doc/man/ocf_ferry_vm.7
MAN_PAGES = $(CORE_MAN_PAGES) doc/man/ferry-colo.8 doc/man/ferry-container.8
AGENT_MAN_PAGES = $(CORE_AGENT_MAN_PAGES) doc/man/ocf_ferry_colo.7 doc/man/ocf_ferry_container.7

man8_MANS = $(CORE_MAN_PAGES)
man7_MANS = $(CORE_AGENT_MAN_PAGES)
if WITH_COLO
man8_MANS += doc/man/ferry-colo.8
man7_MANS += doc/man/ocf_ferry_colo.7
endif
if WITH_CONTAINERS
man8_MANS += doc/man/ferry-container.8
man7_MANS += doc/man/ocf_ferry_container.7
endif
check_DATA = $(MAN_PAGES) $(AGENT_MAN_PAGES)
dist_man7_MANS = doc/man/ferry-host.7
EXTRA_DIST += $(MAN_PAGES:=.in)
CLEANFILES += $(MAN_PAGES) $(AGENT_MAN_PAGES)

$(MAN_PAGES): doc/man/%.8: doc/man/%.8.in %
	$(AM_V_GEN)$(MKDIR_P) $(@D) && { \
		$(SED) '/^@VERBS_AND_OPTIONS[@]$$/,$$d' $< && ./$* --roff && \
		$(SED) '1,/^@VERBS_AND_OPTIONS[@]$$/d' $<; } >$@.tmp && mv $@.tmp $@

doc/man/ocf_ferry_colo.7: ferry-colo
doc/man/ocf_ferry_container.7: ferry-container
$(AGENT_MAN_PAGES): doc/man/ocf_ferry_%.7: $(sbin_PROGRAMS)
	$(AM_V_GEN)$(MKDIR_P) $(@D) && ./$(AGENT_HELPER) --roff-agent >$@.tmp && mv $@.tmp $@

# Installed with their paths, so that the links between them work.
nobase_dist_doc_DATA = \
	CONTRIBUTING.md \
	HACKING.md \
	NEWS \
	README.md \
	SECURITY.md \
	doc/architecture.md \
	doc/index.md \
	doc/tutorial.md \
	doc/design/backup.md \
	doc/design/checkpoints.md \
	doc/design/colo.md \
	doc/design/containers.md \
	doc/design/conversion.md \
	doc/design/disks.md \
	doc/design/cross-cluster.md \
	doc/design/xen.md \
	doc/design/failure-model.md \
	doc/design/drbd9.md \
	doc/design/fencing.md \
	doc/design/firmware.md \
	doc/design/handoff.md \
	doc/design/jobs.md \
	doc/design/repair.md \
	doc/design/operation.md \
	doc/design/storage.md \
	doc/design/transfer.md \
	doc/examples/active-passive.crm \
	doc/examples/active-passive.pcs \
	doc/examples/checkpoint-peers.crm \
	doc/examples/checkpoint-peers.pcs \
	doc/examples/colo.crm \
	doc/examples/container.crm \
	doc/examples/dual-primary.crm \
	doc/examples/dual-primary.pcs \
	doc/examples/ferry.rules.yml \
	doc/examples/r0.res \
	doc/examples/shared-storage.crm \
	doc/examples/shared-storage.pcs \
	doc/examples/shared-storage.xml \
	doc/examples/single-primary.crm \
	doc/examples/single-primary.pcs \
	doc/examples/vm1.xml \
	doc/howto/adopt.md \
	doc/howto/backup.md \
	doc/howto/checkpoints.md \
	doc/howto/colo.md \
	doc/howto/containers.md \
	doc/howto/convert.md \
	doc/howto/cross-cluster.md \
	doc/howto/xen.md \
	doc/howto/drbd9.md \
	doc/howto/guests.md \
	doc/howto/migrate.md \
	doc/howto/monitor.md \
	doc/howto/platforms.md \
	doc/howto/recover.md \
	doc/howto/storage.md \
	doc/howto/upgrade.md \
	doc/reference/contract.md \
	doc/reference/files.md \
	doc/reference/glossary.md \
	doc/reference/limitations.md \
	doc/reference/performance.md \
	doc/reference/stability.md \
	doc/reference/tested.md \
	doc/reference/transfer-states.dot \
	doc/reference/virtualdomain.md \
	doc/reference/wire-format.md
