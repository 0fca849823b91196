# SPDX-License-Identifier: GPL-2.0-or-later
# `make check`: everything that needs no lab. Every test speaks TAP; some skip without root.

LOG_DRIVER = env AM_TAP_AWK='$(AWK)' $(SHELL) $(top_srcdir)/build-aux/tap-driver.sh

# Absolute, because a test may change its directory.
AM_TESTS_ENVIRONMENT = \
	FERRY_SRCDIR='$(abs_top_srcdir)'; export FERRY_SRCDIR; \
	FERRY_BUILDDIR='$(abs_top_builddir)'; export FERRY_BUILDDIR; \
	CMOCKA_MESSAGE_OUTPUT=TAP; export CMOCKA_MESSAGE_OUTPUT; \
	LC_ALL=C; export LC_ALL;

dist_check_SCRIPTS = \
	tests/cli/ferry-alert.t \
	tests/cli/ferry-drbd.t \
	tests/cli/ferry-fence.t \
	tests/cli/ferry-gate.t \
	tests/cli/ferry-vm.t \
	tests/cli/ferryd.t \
	tests/cli/parameters.t \
	tests/configure \
	tests/doc/agents \
	tests/doc/contract \
	tests/doc/examples \
	tests/doc/findings \
	tests/doc/help \
	tests/doc/host \
	tests/doc/links \
	tests/doc/virtualdomain \
	tests/doc/pcs \
	tests/doc/tested \
	tests/doc/tools \
	tests/format \
	tests/fuzz/replay \
	tests/lab/oracles \
	tests/layout \
	tests/model/run \
	tests/prometheus \
	tests/runner/selftest \
	tests/sim/active-passive \
	tests/sim/checkpoint-peers \
	tests/sim/dual-primary \
	tests/sim/history \
	tests/sim/memory \
	tests/sim/recovery \
	tests/sim/shared-storage \
	tests/sim/single-primary \
	tests/sim/two-nodes \
	tests/static \
	tests/tally

include tests/net/local.mk
include tests/virt/local.mk

TESTS += $(dist_check_SCRIPTS)
EXTRA_DIST += \
	tests/agents.sh \
	tests/bench \
	tests/check \
	tests/cli/parameters.txt \
	tests/cli/lib.sh \
	tests/coverage \
	tests/demo \
	tests/distcheck \
	tests/doc/meaning.py \
	tests/fixtures \
	tests/fuzz/corpus \
	tests/fuzz/hunt \
	tests/lab \
	tests/model/colo.pml \
	tests/model/cross.pml \
	tests/model/handoff.pml \
	tests/model/three.pml \
	tests/own_root.sh \
	tests/package \
	tests/results \
	tests/rpm \
	tests/runner \
	tests/safeguards \
	tests/setup \
	tests/sim/case.py \
	tests/sim/check.py \
	tests/quorum_node.awk \
	tests/sim/cluster.xml \
	tests/sim/configured \
	tests/sim/two-nodes.xml \
	tests/sim/load \
	tests/sim/plan.py \
	tests/sim/plans \
	tests/sim/play.py \
	tests/sim/scheduler.py \
	tests/sim/shape.py \
	tests/stage \
	tests/suites \
	tests/tally.awk \
	tests/tap.sh

include tests/unit/local.mk
include tests/fuzz/local.mk

.PHONY: fuzzers
fuzzers: $(FUZZ_TARGETS)

# For tests/runner/selftest, which wants every one of them in a suite.
.PHONY: list-tests
list-tests:
	@for t in $(TESTS); do echo "$$t"; done
