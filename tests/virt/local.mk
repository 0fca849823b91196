# SPDX-License-Identifier: GPL-2.0-or-later
# ocf:ferry:vm against a real libvirtd and QEMU: tests/virt/*.t, as root. lib.sh says how.

dist_check_SCRIPTS += tests/virt/configure.t tests/virt/setup.t tests/virt/validate.t

EXTRA_DIST += tests/virt/button.S tests/virt/lib.sh

dist_check_SCRIPTS += tests/virt/colo.t
check_PROGRAMS += tests/virt/colo_step

dist_check_SCRIPTS += tests/virt/container.t
EXTRA_DIST += tests/virt/runtime

dist_check_SCRIPTS += tests/virt/convert.t
check_PROGRAMS += tests/virt/convert_step
tests_virt_convert_step_LDFLAGS = $(call wrap, \
	attach_drbd blockdev_written drbd_agent_promote drbd_agent_start drbd_agent_stop \
	domxml_check_gated drbd_conf_load drbd_load_module find_missing_volumes \
	drbd_module_major drbd_wait forget_replica gate_close gate_firmware_save \
	gate_firmware_read gate_open guest_register node_call run_checked virt_restore_file \
	virt_save_file virt_undefine drbd_get_state gate_find_owner replica_create_metadata \
	owner_disk_read owner_disk_update resources_await_idle virt_block_end virt_suspend)

dist_check_SCRIPTS += tests/virt/deadlock.t
dist_check_SCRIPTS += tests/virt/identity.t tests/virt/sameness.t tests/virt/states.t

dist_check_SCRIPTS += tests/virt/lvm-filter.t

dist_check_SCRIPTS += tests/virt/config.t tests/virt/untrusted.t
check_PROGRAMS += tests/virt/forge

dist_check_SCRIPTS += tests/virt/cluster.t
if HAVE_CMOCKA
check_PROGRAMS += tests/virt/test_cluster
endif
