# SPDX-License-Identifier: GPL-2.0-or-later
# For tests/unit/test_NAME.c, one cmocka group per program, write inside the `if`:
#	UNIT_TESTS += tests/unit/test_NAME
#	tests_unit_test_NAME_SOURCES = tests/unit/test_NAME.c
#	tests_unit_test_NAME_LDADD = $(UNIT_LIBS)

UNIT_LIBS = $(EDGE_LIBS) $(CMOCKA_LIBS)
UNIT_TESTS =

if HAVE_CMOCKA
UNIT_TESTS += tests/unit/test_address
tests_unit_test_address_SOURCES = tests/unit/test_address.c
tests_unit_test_address_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_admit
tests_unit_test_admit_SOURCES = tests/unit/test_admit.c
tests_unit_test_admit_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_base
tests_unit_test_base_SOURCES = tests/unit/test_base.c
tests_unit_test_base_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_bounded
tests_unit_test_bounded_SOURCES = tests/unit/test_bounded.c
tests_unit_test_bounded_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_chunk
tests_unit_test_chunk_SOURCES = tests/unit/test_chunk.c
tests_unit_test_chunk_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_cib_stamp
tests_unit_test_cib_stamp_SOURCES = tests/unit/test_cib_stamp.c
tests_unit_test_cib_stamp_LDADD = $(UNIT_LIBS)
tests_unit_test_cib_stamp_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=run

UNIT_TESTS += tests/unit/test_content
tests_unit_test_content_SOURCES = tests/unit/test_content.c tests/unit/fixture.h
tests_unit_test_content_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_copies
tests_unit_test_copies_SOURCES = tests/unit/test_copies.c
tests_unit_test_copies_LDADD = $(ACTION_LIBS) $(CMOCKA_LIBS)
tests_unit_test_copies_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=cluster_look,--wrap=run_feed_open,--wrap=run_feed_tell,--wrap=run_feed_last,--wrap=run_feed_end

UNIT_TESTS += tests/unit/test_disk_score
tests_unit_test_disk_score_SOURCES = tests/unit/test_disk_score.c
tests_unit_test_disk_score_LDADD = $(ACTION_LIBS) $(CMOCKA_LIBS)

UNIT_TESTS += tests/unit/test_domlog
tests_unit_test_domlog_SOURCES = tests/unit/test_domlog.c tests/unit/fixture.h
tests_unit_test_domlog_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_domstate
tests_unit_test_domstate_SOURCES = tests/unit/test_domstate.c
tests_unit_test_domstate_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_domxml
tests_unit_test_domxml_SOURCES = tests/unit/test_domxml.c tests/unit/domxml_kit.h tests/unit/fixture.h
tests_unit_test_domxml_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_domxml_host
tests_unit_test_domxml_host_SOURCES = tests/unit/test_domxml_host.c tests/unit/domxml_kit.h tests/unit/fixture.h
tests_unit_test_domxml_host_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_drbd_9
tests_unit_test_drbd_9_SOURCES = tests/unit/test_drbd_9.c tests/unit/fixture.h
tests_unit_test_drbd_9_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_drbd_conf
tests_unit_test_drbd_conf_SOURCES = tests/unit/test_drbd_conf.c tests/unit/fixture.h
tests_unit_test_drbd_conf_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_drbd_events
tests_unit_test_drbd_events_SOURCES = tests/unit/test_drbd_events.c tests/unit/fixture.h
tests_unit_test_drbd_events_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_drbd_files
tests_unit_test_drbd_files_SOURCES = tests/unit/test_drbd_files.c tests/unit/fixture.h
tests_unit_test_drbd_files_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_dual
tests_unit_test_dual_SOURCES = tests/unit/test_dual.c tests/unit/fixture.h
tests_unit_test_dual_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_examples
tests_unit_test_examples_SOURCES = tests/unit/test_examples.c
tests_unit_test_examples_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_fence
tests_unit_test_fence_SOURCES = tests/unit/test_fence.c
tests_unit_test_fence_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_frame
tests_unit_test_frame_SOURCES = tests/unit/test_frame.c
tests_unit_test_frame_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_gate_state
tests_unit_test_gate_state_SOURCES = tests/unit/test_gate_state.c
tests_unit_test_gate_state_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_gate_status
tests_unit_test_gate_status_SOURCES = tests/unit/test_gate_status.c
tests_unit_test_gate_status_LDADD = $(ACTION_LIBS) $(CMOCKA_LIBS)

UNIT_TESTS += tests/unit/test_guest_stamp
tests_unit_test_guest_stamp_SOURCES = tests/unit/test_guest_stamp.c
tests_unit_test_guest_stamp_LDADD = $(ACTION_LIBS) $(CMOCKA_LIBS)
tests_unit_test_guest_stamp_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=stamp_read

UNIT_TESTS += tests/unit/test_hand_over
tests_unit_test_hand_over_SOURCES = tests/unit/test_hand_over.c
tests_unit_test_hand_over_LDADD = $(ACTION_LIBS) $(CMOCKA_LIBS)
tests_unit_test_hand_over_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=stamp_change,--wrap=drbd_gates,--wrap=drbd_state_now,--wrap=drbd_watch_look \
	-Wl,--wrap=drbd_watch_close,--wrap=detach_succeed,--wrap=detach_end_in,--wrap=handoff_give,--wrap=handoff_file_read,--wrap=vm_ctx_disk \
	-Wl,--wrap=move_file_read,--wrap=move_file_write,--wrap=move_file_remove,--wrap=move_lock,--wrap=dm_gate_all,--wrap=guest_confirm_here \
	-Wl,--wrap=vm_ctx_connect,--wrap=virt_set_mark,--wrap=virt_look

UNIT_TESTS += tests/unit/test_handoff
tests_unit_test_handoff_SOURCES = tests/unit/test_handoff.c
tests_unit_test_handoff_LDADD = $(ACTION_LIBS) $(CMOCKA_LIBS)
tests_unit_test_handoff_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=handoff_file_read,--wrap=handoff_file_end,--wrap=drbd_state_now,--wrap=drbd_down \
	-Wl,--wrap=drbd_secondary,--wrap=dm_gate_list,--wrap=dm_gate_look,--wrap=dm_gate_bring,--wrap=deadline_sleep \
	-Wl,--wrap=handoff_file_lock,--wrap=handoff_file_begin,--wrap=drbd_watch_open,--wrap=drbd_watch_until,--wrap=drbd_wait,--wrap=proc_find_qemu

UNIT_TESTS += tests/unit/test_handoff_cut
tests_unit_test_handoff_cut_SOURCES = tests/unit/test_handoff_cut.c
tests_unit_test_handoff_cut_LDADD = $(ACTION_LIBS) $(CMOCKA_LIBS)
tests_unit_test_handoff_cut_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=handoff_file_read,--wrap=handoff_file_end,--wrap=handoff_file_lock \
	-Wl,--wrap=drbd_watch_open,--wrap=drbd_watch_until,--wrap=drbd_primary,--wrap=drbd_module_major \
	-Wl,--wrap=bounded_begin,--wrap=bounded_end,--wrap=quorum_ask,--wrap=dm_gate_all,--wrap=vm_ctx_disk,--wrap=vm_run_if_open

UNIT_TESTS += tests/unit/test_handoff_file
tests_unit_test_handoff_file_SOURCES = tests/unit/test_handoff_file.c
tests_unit_test_handoff_file_LDADD = $(UNIT_LIBS)
tests_unit_test_handoff_file_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=io_read_file,--wrap=io_replace_file,--wrap=io_remove_file,--wrap=io_make_dirs \
	-Wl,--wrap=now_ms,--wrap=cluster_idle

UNIT_TESTS += tests/unit/test_holdings
tests_unit_test_holdings_SOURCES = tests/unit/test_holdings.c
tests_unit_test_holdings_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_manifest
tests_unit_test_manifest_SOURCES = tests/unit/test_manifest.c tests/unit/manifest_kit.h
tests_unit_test_manifest_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_manifest_json
tests_unit_test_manifest_json_SOURCES = tests/unit/test_manifest_json.c tests/unit/manifest_kit.h
tests_unit_test_manifest_json_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_mark
tests_unit_test_mark_SOURCES = tests/unit/test_mark.c
tests_unit_test_mark_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_ids
tests_unit_test_ids_SOURCES = tests/unit/test_ids.c
tests_unit_test_ids_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_image
tests_unit_test_image_SOURCES = tests/unit/test_image.c tests/unit/checkpoints.h
tests_unit_test_image_LDADD = $(UNIT_LIBS)
tests_unit_test_image_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=pthread_create

UNIT_TESTS += tests/unit/test_move
tests_unit_test_move_SOURCES = tests/unit/test_move.c
tests_unit_test_move_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_peer
tests_unit_test_peer_SOURCES = tests/unit/test_peer.c
tests_unit_test_peer_LDADD = $(ACTION_LIBS) $(CMOCKA_LIBS)

UNIT_TESTS += tests/unit/test_place
tests_unit_test_place_SOURCES = tests/unit/test_place.c tests/unit/checkpoints.h tests/unit/store_kit.h
tests_unit_test_place_LDADD = $(TRANSFER_LIBS) $(CMOCKA_LIBS)

UNIT_TESTS += tests/unit/test_precopy
tests_unit_test_precopy_SOURCES = tests/unit/test_precopy.c
tests_unit_test_precopy_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_proc
tests_unit_test_proc_SOURCES = tests/unit/test_proc.c
tests_unit_test_proc_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_recent
tests_unit_test_recent_SOURCES = tests/unit/test_recent.c
tests_unit_test_recent_LDADD = $(TRANSFER_LIBS) $(CMOCKA_LIBS)
tests_unit_test_recent_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=fallocate

UNIT_TESTS += tests/unit/test_run
tests_unit_test_run_SOURCES = tests/unit/test_run.c
tests_unit_test_run_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_saved
tests_unit_test_saved_SOURCES = tests/unit/test_saved.c
tests_unit_test_saved_LDADD = $(ACTION_LIBS) $(CMOCKA_LIBS)
tests_unit_test_saved_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=stamp_peek,--wrap=drbd_disk_below,--wrap=drbd_device_limits,--wrap=ferryd_run_who

UNIT_TESTS += tests/unit/test_sandbox
tests_unit_test_sandbox_SOURCES = tests/unit/test_sandbox.c helpers/daemon_sandbox.c helpers/daemon_sandbox.h
tests_unit_test_sandbox_LDADD = $(UNIT_LIBS) $(SECCOMP_LIBS)

UNIT_TESTS += tests/unit/test_send
tests_unit_test_send_SOURCES = tests/unit/test_send.c
tests_unit_test_send_LDADD = $(TRANSFER_LIBS) $(CMOCKA_LIBS)
tests_unit_test_send_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=source_ready

UNIT_TESTS += tests/unit/test_session
tests_unit_test_session_SOURCES = tests/unit/test_session.c
tests_unit_test_session_LDADD = $(TRANSFER_LIBS) $(CMOCKA_LIBS)

UNIT_TESTS += tests/unit/test_shared
tests_unit_test_shared_SOURCES = tests/unit/test_shared.c
tests_unit_test_shared_LDADD = $(ACTION_LIBS) $(CMOCKA_LIBS)

UNIT_TESTS += tests/unit/test_squeeze
tests_unit_test_squeeze_SOURCES = tests/unit/test_squeeze.c
tests_unit_test_squeeze_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_stamp
tests_unit_test_stamp_SOURCES = tests/unit/test_stamp.c
tests_unit_test_stamp_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_store
tests_unit_test_store_SOURCES = tests/unit/test_store.c tests/unit/checkpoints.h tests/unit/store_kit.h
tests_unit_test_store_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_store_dir
tests_unit_test_store_dir_SOURCES = tests/unit/test_store_dir.c tests/unit/checkpoints.h tests/unit/store_kit.h
tests_unit_test_store_dir_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_store_volume
tests_unit_test_store_volume_SOURCES = tests/unit/test_store_volume.c tests/unit/checkpoints.h tests/unit/store_kit.h
tests_unit_test_store_volume_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_store_name
tests_unit_test_store_name_SOURCES = tests/unit/test_store_name.c
tests_unit_test_store_name_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_transfer_state
tests_unit_test_transfer_state_SOURCES = tests/unit/test_transfer_state.c
tests_unit_test_transfer_state_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_twin_stamp
tests_unit_test_twin_stamp_SOURCES = tests/unit/test_twin_stamp.c
tests_unit_test_twin_stamp_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_verdict
tests_unit_test_verdict_SOURCES = tests/unit/test_verdict.c
tests_unit_test_verdict_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_virt_agent
tests_unit_test_virt_agent_SOURCES = tests/unit/test_virt_agent.c
tests_unit_test_virt_agent_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_virt_migrate
tests_unit_test_virt_migrate_SOURCES = tests/unit/test_virt_migrate.c
tests_unit_test_virt_migrate_LDADD = $(UNIT_LIBS)
tests_unit_test_virt_migrate_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=virt_status_read

UNIT_TESTS += tests/unit/test_virt_memory
tests_unit_test_virt_memory_SOURCES = tests/unit/test_virt_memory.c
tests_unit_test_virt_memory_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_virt_store
tests_unit_test_virt_store_SOURCES = tests/unit/test_virt_store.c tests/unit/checkpoints.h tests/unit/store_kit.h
tests_unit_test_virt_store_LDADD = $(UNIT_LIBS)

UNIT_TESTS += tests/unit/test_vm_stop
tests_unit_test_vm_stop_SOURCES = tests/unit/test_vm_stop.c
tests_unit_test_vm_stop_LDADD = $(ACTION_LIBS) $(CMOCKA_LIBS)
tests_unit_test_vm_stop_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=proc_find_qemu,--wrap=vm_settle,--wrap=move_forget,--wrap=vm_ctx_connect,--wrap=virt_dom_free \
	-Wl,--wrap=vm_ctx_shared,--wrap=vm_checkpoint_stop,--wrap=guest_end,--wrap=history_of,--wrap=cluster_disabled,--wrap=proc_terminate

UNIT_TESTS += tests/unit/test_way
tests_unit_test_way_SOURCES = tests/unit/test_way.c
tests_unit_test_way_LDADD = $(UNIT_LIBS)
endif

check_PROGRAMS += $(UNIT_TESTS)
TESTS += $(UNIT_TESTS)
