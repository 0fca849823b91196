# SPDX-License-Identifier: GPL-2.0-or-later
# The directories mirror lib/; ferry/ and ferryd/ are for helpers/. One cmocka group per program.

# $(call wrap,FUNCTION...): calls from other files go to the test's __wrap_FUNCTION().
WRAP_OPTION = -Wl,--wrap=
wrap = $(AM_LDFLAGS) $(addprefix $(WRAP_OPTION),$(1))

EXTRA_DIST += \
	tests/unit/admin/convert/world_kit.h \
	tests/unit/admin/job/files_kit.h \
	tests/unit/admin/cib/cib_kit.h \
	tests/unit/checkpoint/checkpoints.h \
	tests/unit/checkpoint/manifest_kit.h \
	tests/unit/checkpoint/store_kit.h \
	tests/unit/vm/domain/domxml_kit.h \
	tests/unit/fixture.h \
	tests/unit/run_kit.h \
	tests/unit/wrap.h

UNIT_TESTS =

if HAVE_CMOCKA
UNIT_TESTS += \
	tests/unit/util/test_address \
	tests/unit/util/test_bounded \
	tests/unit/util/test_cluster_shell \
	tests/unit/util/test_deadline \
	tests/unit/util/test_error \
	tests/unit/util/test_ids \
	tests/unit/util/test_io \
	tests/unit/util/test_mountinfo \
	tests/unit/util/test_proc \
	tests/unit/util/test_ringbuf \
	tests/unit/util/test_run \
	tests/unit/util/test_socket \
	tests/unit/util/test_statefile \
	tests/unit/util/test_store_name \
	tests/unit/util/test_trace \
	tests/unit/util/test_xml
tests_unit_util_test_ringbuf_LDFLAGS = $(call wrap, \
	fallocate)
tests_unit_util_test_statefile_LDFLAGS = $(call wrap, \
	deadline_sleep)
tests_unit_util_test_trace_LDFLAGS = $(call wrap, \
	open)

UNIT_TESTS += \
	tests/unit/cluster/test_history \
	tests/unit/cluster/test_promotion
tests_unit_cluster_test_promotion_LDFLAGS = $(call wrap, \
	statefile_read_json statefile_write_json statefile_remove statefile_lock \
	clock_gettime deadline_sleep statefile_read statefile_write statefile_is_recent \
	statefile_expire statefile_renew pacemaker_local_node pacemaker_query run_checked \
	run_checked_env)

UNIT_TESTS += \
	tests/unit/drbd/test_conf \
	tests/unit/drbd/test_drbd \
	tests/unit/drbd/test_drbd9 \
	tests/unit/drbd/test_dual \
	tests/unit/drbd/test_events \
	tests/unit/drbd/test_files \
	tests/unit/drbd/test_handler \
	tests/unit/drbd/test_sections \
	tests/unit/drbd/test_upgrade
tests_unit_drbd_test_drbd_LDFLAGS = $(call wrap,run)
tests_unit_drbd_test_handler_LDFLAGS = $(call wrap, \
	g_dir_open g_file_get_contents io_try_read proc_open)

UNIT_TESTS += \
	tests/unit/fence/test_fence \
	tests/unit/fence/test_outdate \
	tests/unit/fence/test_peer
tests_unit_fence_test_peer_LDFLAGS = $(call wrap, \
	pacemaker_query quorum_query fencer_get_history)
tests_unit_fence_test_outdate_LDFLAGS = $(call wrap, \
	fence_file_lock)

UNIT_TESTS += \
	tests/unit/owner/test_by_disk \
	tests/unit/owner/test_claim \
	tests/unit/owner/test_content \
	tests/unit/owner/test_firmware_slot \
	tests/unit/owner/test_reconcile \
	tests/unit/owner/test_record \
	tests/unit/owner/test_run_metadata \
	tests/unit/owner/test_verdict
tests_unit_owner_test_by_disk_LDFLAGS = $(call wrap, \
	pacemaker_query pacemaker_local_node cluster_host_is owner_shared_revoke)
tests_unit_owner_test_claim_LDFLAGS = $(call wrap, \
	cluster_get_membership cluster_migration_is_confirmed cluster_delete_confirmation)

UNIT_TESTS += \
	tests/unit/gate/test_firmware \
	tests/unit/gate/test_state \
	tests/unit/gate/test_status
tests_unit_gate_test_firmware_LDFLAGS = $(call wrap, \
	open open64 __open_2 __open64_2 ioctl __ioctl_time64 io_pwrite_all content_probe \
	statefile_read statefile_write statefile_exists \
	gate_get_info blockdev_path fsync virt_status_active run_checked statefile_path \
	statefile_write_len statefile_read_json statefile_write_json statefile_remove)

UNIT_TESTS += \
	tests/unit/drbd_agent/test_handoff_file \
	tests/unit/drbd_agent/test_role \
	tests/unit/drbd_agent/test_score \
	tests/unit/drbd_agent/test_start \
	tests/unit/drbd_agent/test_takeover_lock
tests_unit_drbd_agent_test_handoff_file_LDFLAGS = $(call wrap, \
	io_read_file io_replace_file io_remove_file io_make_dirs now_ms \
	pacemaker_is_idle)
tests_unit_drbd_agent_test_takeover_lock_LDFLAGS = $(call wrap, \
	statefile_read_json statefile_write_json statefile_remove statefile_lock \
	clock_gettime deadline_sleep)
tests_unit_drbd_agent_test_role_LDFLAGS = $(call wrap, \
	run_stream_open run_stream_line run_stream_close drbd_get_state drbd_restart_connection \
	drbd_primary drbd_module_major takeover_exclude takeover_cancel handoff_file_lock \
	handoff_file_end drbd_secondary run_checked)
tests_unit_drbd_agent_test_start_LDFLAGS = $(call wrap, \
	drbd_load_module drbd_upgrade_exclude drbd_upgrade_explain drbd_get_state \
	drbd_snapshot_update drbd_snapshot_read)

UNIT_TESTS += \
	tests/unit/checkpoint/test_archive \
	tests/unit/checkpoint/test_chunk \
	tests/unit/checkpoint/test_image \
	tests/unit/checkpoint/test_manifest \
	tests/unit/checkpoint/test_manifest_json \
	tests/unit/checkpoint/test_store \
	tests/unit/checkpoint/test_store_dir \
	tests/unit/checkpoint/test_store_volume
tests_unit_checkpoint_test_image_LDFLAGS = $(call wrap, \
	pthread_create)

UNIT_TESTS += \
	tests/unit/alert/test_rules

UNIT_TESTS += \
	tests/unit/catalog/test_catalog

UNIT_TESTS += \
	tests/unit/transfer/test_compress \
	tests/unit/transfer/test_destination \
	tests/unit/transfer/test_frame \
	tests/unit/transfer/test_send \
	tests/unit/transfer/test_session \
	tests/unit/transfer/test_state
tests_unit_transfer_test_send_LDFLAGS = $(call wrap, \
	source_wait)

UNIT_TESTS += \
	tests/unit/vm/domain/test_domlog \
	tests/unit/vm/domain/test_xl_list \
	tests/unit/vm/domain/test_domstate \
	tests/unit/vm/domain/test_domxml \
	tests/unit/vm/domain/test_domxml_complete \
	tests/unit/vm/domain/test_domxml_host \
	tests/unit/vm/domain/test_examples

UNIT_TESTS += \
	tests/unit/vm/virt/test_endpoint \
	tests/unit/vm/virt/test_guest_agent \
	tests/unit/vm/virt/test_libvirt_conf \
	tests/unit/vm/virt/test_memory \
	tests/unit/vm/virt/test_migrate \
	tests/unit/vm/virt/test_precopy \
	tests/unit/vm/virt/test_qemu \
	tests/unit/vm/virt/test_save \
	tests/unit/vm/virt/test_store
tests_unit_vm_virt_test_memory_LDFLAGS = $(call wrap,run_checked io_try_read proc_read_size)
tests_unit_vm_virt_test_migrate_LDFLAGS = $(call wrap, \
	virt_status_read inotify_add_watch \
	io_is_on_file_system)

UNIT_TESTS += \
	tests/unit/vm/guest/test_activate \
	tests/unit/vm/guest/test_checkpoint \
	tests/unit/vm/guest/test_compat \
	tests/unit/vm/guest/test_host_errors \
	tests/unit/vm/guest/test_owner \
	tests/unit/vm/guest/test_shutdown \
	tests/unit/vm/guest/test_resume_policy
tests_unit_vm_guest_test_activate_LDFLAGS = $(call wrap, \
	virt_get_info guest_read_owner drbd_get_state store_has_owner owner_disk_read \
	owner_disk_revoke guest_resume)
tests_unit_vm_guest_test_owner_LDFLAGS = $(call wrap, \
	owner_disk_read owner_reclaim virt_get_info)
tests_unit_vm_guest_test_checkpoint_LDFLAGS = $(call wrap, \
	virt_get_info virt_find_instance virt_instance_start virt_instance_alive \
	virt_instance_wait_gone virt_save_begin virt_save_end image_pack signature_sign \
	store_prepare store_commit store_remove virt_save_guard)
tests_unit_vm_guest_test_host_errors_LDFLAGS = $(call wrap, \
	drbd_conf_load)
tests_unit_vm_guest_test_shutdown_LDFLAGS = $(call wrap, \
	virt_find_instance virt_instance_start virt_shutdown deadline_sleep virt_destroy \
	virt_instance_wait_gone)

UNIT_TESTS += \
	tests/unit/vm/resource/test_hang \
	tests/unit/vm/resource/test_identity \
	tests/unit/vm/resource/test_migration_record \
	tests/unit/vm/resource/test_peer \
	tests/unit/vm/resource/test_first_boot \
	tests/unit/vm/resource/test_migration_file \
	tests/unit/vm/resource/test_reboot \
	tests/unit/vm/resource/test_remote_checkpoint \
	tests/unit/vm/resource/test_replicate \
	tests/unit/vm/resource/test_restore
tests_unit_vm_resource_test_hang_LDFLAGS = $(call wrap, \
	now_ms statefile_read statefile_write statefile_remove)
tests_unit_vm_resource_test_first_boot_LDFLAGS = $(call wrap, \
	drbd_device_limits drbd_backing_disk cluster_get_membership cluster_node_of_host \
	vm_endpoint_open virt_read_file statefile_exists statefile_remove)
tests_unit_vm_resource_test_identity_LDFLAGS = $(call wrap, \
	virt_find_instance virt_instance_start virt_status_active migration_file_read \
	statefile_read)
tests_unit_vm_resource_test_migration_file_LDFLAGS = $(call wrap, \
	statefile_read statefile_write statefile_remove)
tests_unit_vm_resource_test_reboot_LDFLAGS = $(call wrap, \
	vm_managed_save_rename virt_get_definition virt_get_xml io_replace_file virt_define \
	config_file_keep config_file_put_back)
tests_unit_vm_resource_test_remote_checkpoint_LDFLAGS = $(call wrap, \
	owner_disk_peek drbd_backing_disk drbd_device_limits ferryd_run_locate)
tests_unit_vm_resource_test_replicate_LDFLAGS = $(call wrap, \
	cluster_get_membership run_feed_open run_feed_send run_feed_last run_feed_end)
tests_unit_vm_resource_test_restore_LDFLAGS = $(call wrap, \
	secret_read drbd_device_limits drbd_backing_disk owner_disk_peek virt_get_host_info \
	virt_restore_begin virt_restore_write virt_restore_end store_io_read mincore \
	ferryd_run_locate ferryd_run_fetch guest_read_owner)

UNIT_TESTS += \
	tests/unit/container/test_load \
	tests/unit/container/test_parsers \
	tests/unit/container/test_shares
tests_unit_container_test_load_LDFLAGS = $(call wrap, \
	owner_cib_read store_find_for statefile_read_json statefile_write_json)
tests_unit_container_test_shares_LDFLAGS = $(call wrap, \
	g_file_get_contents statx)

UNIT_TESTS += \
	tests/unit/colo/test_domain \
	tests/unit/colo/test_rules
tests_unit_colo_test_domain_LDFLAGS = $(call wrap, statefile_read_json statefile_write_json)
tests_unit_colo_test_rules_LDFLAGS = $(call wrap, colo_status_renew monitor_call)

UNIT_TESTS += \
	tests/unit/vm/storage/test_handoff \
	tests/unit/vm/storage/test_handoff_interrupted \
	tests/unit/vm/storage/test_lvm_filter \
	tests/unit/vm/storage/test_peers \
	tests/unit/vm/storage/test_shared \
	tests/unit/vm/storage/test_storage \
	tests/unit/vm/storage/test_takeover
tests_unit_vm_storage_test_storage_LDFLAGS = $(call wrap, \
	virt_get_live_xml guest_register virt_get_info owner_cib_read owner_cib_remove \
	vm_ctx_connect guest_read_owner peers_check_inactive)
tests_unit_vm_storage_test_handoff_LDFLAGS = $(call wrap, \
	handoff_file_read handoff_file_end drbd_get_state drbd_down \
	drbd_secondary gate_list gate_get_info gate_set_state run_checked \
	handoff_file_lock handoff_file_begin drbd_watch_open drbd_watch_until \
	drbd_watch_poll drbd_watch_all_peers virt_find_instance takeover_exclude \
	migration_file_read pacemaker_is_idle cluster_set_promotion cluster_set_attribute \
	fence_file_reconcile_due)
tests_unit_vm_storage_test_handoff_interrupted_LDFLAGS = $(call wrap, \
	handoff_file_read handoff_file_end handoff_file_lock drbd_watch_open \
	drbd_watch_until drbd_primary drbd_module_major drbd_get_state \
	gate_check_space gate_open virt_find_instance takeover_exclude takeover_cancel \
	handoff_file_begin handoff_file_done drbd_watch_poll drbd_watch_all_peers drbd_secondary)
tests_unit_vm_storage_test_peers_LDFLAGS = $(call wrap, drbd_conf_load \
	peer_query peer_open peer_close virt_destroy virt_resume guest_destroy virt_was_sent \
	vm_ctx_load_shared_owner guest_reclaim virt_state_name cluster_get_membership)
tests_unit_vm_storage_test_takeover_LDFLAGS = $(call wrap, \
	statefile_read_json statefile_write_json statefile_remove statefile_lock \
	clock_gettime deadline_sleep drbd_watch_open drbd_watch_until drbd_watch_poll \
	drbd_get_state drbd_primary drbd_secondary quorum_query owner_disk_read gate_list \
	gate_resource_state gate_open virt_status_active vm_ctx_connect virt_dom_free \
	guest_resume pacemaker_local_node detach_run detach_succeed \
	detach_exit_after proc_set_urgent drbd_watch_all_peers virt_status_watch poll \
	virt_status_changed quorum_prepare)
tests_unit_vm_storage_test_shared_LDFLAGS = $(call wrap, \
	stat drbd_resource_of drbd_conf_load drbd_get_state owner_disk_read bounded)

UNIT_TESTS += \
	tests/unit/vm/migration/test_target \
	tests/unit/vm/migration/test_worker
tests_unit_vm_migration_test_target_LDFLAGS = $(call wrap, \
	peer_query peer_open virt_destroy cluster_get_membership virt_find_instance \
	virt_get_live_xml vm_endpoint_open virt_lookup virt_dom_free virt_confirm_migration \
	proc_set_urgent virt_close)
tests_unit_vm_migration_test_worker_LDFLAGS = $(call wrap, \
	owner_disk_update gate_list_configured drbd_get_state drbd_watch_poll \
	drbd_watch_close detach_succeed detach_exit_after handoff_release \
	handoff_file_read storage_load migration_file_read migration_file_write \
	migration_lock gate_resource_state guest_reclaim \
	vm_ctx_connect virt_set_run_meta virt_get_info virt_status_read virt_log_migrated \
	virt_instance_wait_gone detach_run detach_fail takeover_exclude vm_identify \
	vm_identity_label vm_await_idle migration_progress_clear migration_progress_write \
	migration_check_cancel migration_check virt_migrate detach_is_awaited drbd_watch_until \
	gate_start migration_confirm_send migration_confirm_end migration_target_died \
	migration_confirm_prepare migration_converge_begin migration_destroy_target \
	migration_is_lost virt_find_instance virt_instance_start virt_instance_alive \
	virt_get_xml virt_job_active virt_dom_free storage_check_replicated proc_set_urgent \
	guest_hold firmware_start_replicator fence_file_lock cluster_confirm_migration \
	cluster_get_membership)

UNIT_TESTS += \
	tests/unit/vm/agent/test_vm_migrate_from \
	tests/unit/vm/agent/test_vm_monitor \
	tests/unit/vm/agent/test_vm_standby \
	tests/unit/vm/agent/test_vm_stop
tests_unit_vm_agent_test_vm_migrate_from_LDFLAGS = $(call wrap, \
	takeover_wait takeover_exclude vm_identify vm_ctx_connect migration_recover \
	migration_file_read handoff_file_read drbd_get_state gate_resource_state gate_start \
	storage_load storage_resume_guest vm_identity_record vm_write_resume_policy \
	vm_config_recreate guest_log_downtime)
tests_unit_vm_agent_test_vm_monitor_LDFLAGS = $(call wrap, \
	virt_find_instance vm_ctx_connect virt_status_active migration_is_abandoned \
	migration_recover qemu_ga_thaw)
tests_unit_vm_agent_test_vm_stop_LDFLAGS = $(call wrap, \
	virt_find_instance migration_recover migration_delete_record vm_ctx_connect virt_dom_free \
	vm_ctx_load_shared_owner vm_checkpoint_stop guest_destroy history_get \
	vm_standby_migrate proc_terminate takeover_exclude vm_checkpoint_held pacemaker_query \
	cluster_resource_wanted_in history_end_restarts virt_status_active vm_standby_announce \
	cluster_resource_wanted history_is_dangling vm_standby_is_shutdown)
tests_unit_vm_agent_test_vm_standby_LDFLAGS = $(call wrap, \
	pacemaker_query simulate_transition supervisor_take_turn migration_run_bounded \
	migration_file_read cluster_refresh_on deadline_sleep)

UNIT_TESTS += \
	tests/unit/admin/setup/test_certificate \
	tests/unit/vm/guest/test_sharing

UNIT_TESTS += \
	tests/unit/admin/adopt/test_adopt \
	tests/unit/admin/adopt/test_cib_edit \
	tests/unit/admin/cib/test_inventory \
	tests/unit/admin/cib/test_layout \
	tests/unit/admin/cib/test_plan \
	tests/unit/admin/move/test_recover \
	tests/unit/admin/status/test_drift \
	tests/unit/admin/status/test_state \
	tests/unit/admin/status/test_stores \
	tests/unit/admin/status/test_timeline \
	tests/unit/admin/diagnostics/test_redact \
	tests/unit/admin/verify/test_constraints \
	tests/unit/admin/verify/test_failover \
	tests/unit/admin/verify/test_rules
tests_unit_admin_verify_test_failover_LDFLAGS = $(call wrap, io_make_dirs g_mkdtemp)
tests_unit_admin_status_test_stores_LDFLAGS = $(call wrap, \
	store_each drbd_backing_disk drbd_device_limits owner_disk_peek setmntent mountinfo_read)
tests_unit_admin_adopt_test_adopt_LDFLAGS = $(call wrap, \
	agent_validate cluster_node_attribute history_prune job_lock_take pacemaker_query \
	pacemaker_remove pacemaker_replace_configuration preflight_require_connection \
	resources_await_idle resources_refresh state_get view_call view_load)
tests_unit_admin_move_test_recover_LDFLAGS = $(call wrap, \
	pacemaker_query pacemaker_local_node run_with_stdio node_call_all pacemaker_is_idle \
	resources_refresh resources_await_idle history_prune deadline_sleep supervisor_lock \
	migration_file_read scheduler_predict agent_run pacemaker_create pacemaker_replace \
	pacemaker_remove pacemaker_set_node_attribute vm_identity_missing)

UNIT_TESTS += \
	tests/unit/admin/job/test_job \
	tests/unit/admin/job/test_lock \
	tests/unit/admin/convert/test_disk_xml \
	tests/unit/admin/convert/test_faults \
	tests/unit/admin/convert/test_journal
tests_unit_admin_job_test_job_LDFLAGS = $(call wrap, \
	statefile_exists statefile_read statefile_read_json statefile_remove statefile_write \
	statefile_write_json)
tests_unit_admin_job_test_lock_LDFLAGS = $(call wrap, \
	cluster_get_membership node_call pacemaker_create pacemaker_is_stopped \
	pacemaker_local_node pacemaker_query pacemaker_remove pacemaker_replace statefile_exists \
	statefile_is_locked statefile_lock)
tests_unit_admin_convert_test_faults_LDFLAGS = $(call wrap, \
	attach_drbd await_connection await_replica blockdev_written check_replica_complete \
	cluster_get_overlay_note convert_plan_images drbd_get_state drbd_load_module drbd_up \
	firmware_start_replicator forget_replica gate_close gate_replicator_stop guest_destroy \
	guest_register hypervisor_has image_create image_delete image_is_intact init_owner \
	io_make_dirs io_set_aside io_sync local_domain_clear local_domain_load lvm_report \
	node_call owner_disk_read owner_disk_update removal_run resources_await_idle \
	resources_await_idle_with resources_disable resources_hold resources_manage \
	resources_read_configuration resources_release \
	run_checked statefile_exists statefile_read statefile_read_json statefile_remove \
	statefile_write statefile_write_json symlink virt_block_copy virt_block_end \
	virt_block_flush virt_block_progress virt_check_no_snapshots virt_check_same_disks \
	virt_clear_metadata virt_create_paused virt_define virt_find_instance \
	virt_get_definition virt_get_xml virt_has_never_run virt_job_active virt_restore_file \
	virt_resume virt_save_file virt_suspend virt_sync_definitions virt_undefine)
tests_unit_admin_convert_test_journal_LDFLAGS = $(call wrap, \
	statefile_exists statefile_read statefile_read_json statefile_remove statefile_write \
	statefile_write_json)

UNIT_TESTS += \
	tests/unit/admin/convert/test_image \
	tests/unit/admin/backup/test_restore_xml \
	tests/unit/admin/backup/test_store \
	tests/unit/admin/disk/test_change \
	tests/unit/admin/edit/test_changes \
	tests/unit/admin/repair/test_sides \
	tests/unit/admin/replica/test_replica \
	tests/unit/drbd/test_hosts

UNIT_TESTS += \
	tests/unit/admin/preflight/test_rules \
	tests/unit/admin/replica/test_allocate
tests_unit_admin_preflight_test_rules_LDFLAGS = $(call wrap,node_call)

UNIT_TESTS += \
	tests/unit/admin/cross/test_networks \
	tests/unit/admin/cross/test_protocol \
	tests/unit/admin/cross/test_record
tests_unit_admin_cross_test_record_LDFLAGS = $(call wrap, \
	node_call pacemaker_create pacemaker_is_stopped pacemaker_local_node pacemaker_remove \
	resources_read_configuration statefile_exists statefile_lock statefile_read_json \
	statefile_write_json)

UNIT_TESTS += \
	tests/unit/ferry/test_progress
tests_unit_ferry_test_progress_SOURCES = tests/unit/ferry/test_progress.c helpers/ferry/progress.c

UNIT_TESTS += \
	tests/unit/ferryd/test_admit \
	tests/unit/ferryd/test_sandbox
tests_unit_ferryd_test_admit_SOURCES = tests/unit/ferryd/test_admit.c helpers/ferryd/admit.c
tests_unit_ferryd_test_sandbox_SOURCES = tests/unit/ferryd/test_sandbox.c helpers/ferryd/sandbox.c
tests_unit_ferryd_test_sandbox_LDFLAGS = $(call wrap,syscall)
endif

check_PROGRAMS += $(UNIT_TESTS)
TESTS += $(UNIT_TESTS)

# `make coverage` (tests/coverage) compiles lib/admin again in gcov/, and links its unit tests there
# with that copy. Everything else comes from the ordinary build.
GCOV_OBJS = $(addprefix gcov/,$(filter lib/admin/%,$(libferry_a_OBJECTS)))
GCOV_TESTS = $(addprefix gcov/,$(filter tests/unit/admin/%,$(UNIT_TESTS)))
test_variable = $($(subst /,_,$*)_$(1))

# The ordinary object stands in for the headers that it depends on.
$(GCOV_OBJS): gcov/%.o: %.c %.o
	@$(MKDIR_P) $(@D)
	$(AM_V_CC)$(COMPILE) -O0 -U_FORTIFY_SOURCE -fno-sanitize=all --coverage -c -o $@ $<

gcov/libadmin.a: $(GCOV_OBJS)
	$(AM_V_AR)rm -f $@ && $(AR) $(ARFLAGS) $@ $^

$(GCOV_TESTS): gcov/%: % gcov/libadmin.a
	@$(MKDIR_P) $(@D)
	$(AM_V_CCLD)$(LINK) --coverage $(call test_variable,LDFLAGS) $(call test_variable,OBJECTS) \
		gcov/libadmin.a $(call test_variable,LDADD) $(LIBS)

.PHONY: coverage coverage-run
coverage: $(GCOV_TESTS)
	@$(AM_TESTS_ENVIRONMENT) MAKE='$(MAKE)' $(srcdir)/tests/coverage

coverage-run: $(GCOV_TESTS)
	rm -f $(GCOV_OBJS:.o=.gcda)
	for t in $(GCOV_TESTS); do $$t || exit; done

clean-local:
	rm -rf gcov
