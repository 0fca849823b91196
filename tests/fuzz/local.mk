# SPDX-License-Identifier: GPL-2.0-or-later
# For tests/fuzz/fuzz_NAME.c (an LLVMFuzzerTestOneInput), with a corpus in tests/fuzz/corpus/NAME/:
#	FUZZ_TARGETS += tests/fuzz/fuzz_NAME
#	tests_fuzz_fuzz_NAME_SOURCES = tests/fuzz/fuzz_NAME.c $(FUZZ_MAIN)
#	tests_fuzz_fuzz_NAME_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS =
FUZZ_LINK = $(AM_LDFLAGS) $(FUZZER_LINK)
if FUZZERS
FUZZ_MAIN = tests/fuzz/fuzz.h
else
FUZZ_MAIN = tests/fuzz/fuzz.h tests/fuzz/replay_main.c
endif

FUZZ_TARGETS += tests/fuzz/fuzz_address
tests_fuzz_fuzz_address_SOURCES = tests/fuzz/fuzz_address.c $(FUZZ_MAIN)
tests_fuzz_fuzz_address_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_replies
tests_fuzz_fuzz_replies_SOURCES = tests/fuzz/fuzz_replies.c $(FUZZ_MAIN)
tests_fuzz_fuzz_replies_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_colo
tests_fuzz_fuzz_colo_SOURCES = tests/fuzz/fuzz_colo.c $(FUZZ_MAIN)
tests_fuzz_fuzz_colo_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_container
tests_fuzz_fuzz_container_SOURCES = tests/fuzz/fuzz_container.c $(FUZZ_MAIN)
tests_fuzz_fuzz_container_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_content_size
tests_fuzz_fuzz_content_size_SOURCES = tests/fuzz/fuzz_content_size.c $(FUZZ_MAIN)
tests_fuzz_fuzz_content_size_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_fence_cib
tests_fuzz_fuzz_fence_cib_SOURCES = tests/fuzz/fuzz_fence_cib.c $(FUZZ_MAIN)
tests_fuzz_fuzz_fence_cib_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_domlog
tests_fuzz_fuzz_domlog_SOURCES = tests/fuzz/fuzz_domlog.c $(FUZZ_MAIN)
tests_fuzz_fuzz_domlog_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_xl_list
tests_fuzz_fuzz_xl_list_SOURCES = tests/fuzz/fuzz_xl_list.c $(FUZZ_MAIN)
tests_fuzz_fuzz_xl_list_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_domstatus
tests_fuzz_fuzz_domstatus_SOURCES = tests/fuzz/fuzz_domstatus.c $(FUZZ_MAIN)
tests_fuzz_fuzz_domstatus_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_domxml
tests_fuzz_fuzz_domxml_SOURCES = tests/fuzz/fuzz_domxml.c $(FUZZ_MAIN)
tests_fuzz_fuzz_domxml_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_drbd_conf
tests_fuzz_fuzz_drbd_conf_SOURCES = tests/fuzz/fuzz_drbd_conf.c $(FUZZ_MAIN)
tests_fuzz_fuzz_drbd_conf_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_drbd_events
tests_fuzz_fuzz_drbd_events_SOURCES = tests/fuzz/fuzz_drbd_events.c $(FUZZ_MAIN)
tests_fuzz_fuzz_drbd_events_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_backup
tests_fuzz_fuzz_backup_SOURCES = tests/fuzz/fuzz_backup.c $(FUZZ_MAIN)
tests_fuzz_fuzz_backup_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_catalog
tests_fuzz_fuzz_catalog_SOURCES = tests/fuzz/fuzz_catalog.c $(FUZZ_MAIN)
tests_fuzz_fuzz_catalog_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_drbd_sections
tests_fuzz_fuzz_drbd_sections_SOURCES = tests/fuzz/fuzz_drbd_sections.c $(FUZZ_MAIN)
tests_fuzz_fuzz_drbd_sections_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_firmware_slot
tests_fuzz_fuzz_firmware_slot_SOURCES = tests/fuzz/fuzz_firmware_slot.c $(FUZZ_MAIN)
tests_fuzz_fuzz_firmware_slot_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_frame
tests_fuzz_fuzz_frame_SOURCES = tests/fuzz/fuzz_frame.c $(FUZZ_MAIN)
tests_fuzz_fuzz_frame_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_manifest
tests_fuzz_fuzz_manifest_SOURCES = tests/fuzz/fuzz_manifest.c $(FUZZ_MAIN)
tests_fuzz_fuzz_manifest_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_run_metadata
tests_fuzz_fuzz_run_metadata_SOURCES = tests/fuzz/fuzz_run_metadata.c $(FUZZ_MAIN)
tests_fuzz_fuzz_run_metadata_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_migration_record
tests_fuzz_fuzz_migration_record_SOURCES = tests/fuzz/fuzz_migration_record.c $(FUZZ_MAIN)
tests_fuzz_fuzz_migration_record_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_receive
tests_fuzz_fuzz_receive_SOURCES = tests/fuzz/fuzz_receive.c $(FUZZ_MAIN)
tests_fuzz_fuzz_receive_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_serve
tests_fuzz_fuzz_serve_SOURCES = tests/fuzz/fuzz_serve.c $(FUZZ_MAIN)
tests_fuzz_fuzz_serve_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_owner_record
tests_fuzz_fuzz_owner_record_SOURCES = tests/fuzz/fuzz_owner_record.c $(FUZZ_MAIN)
tests_fuzz_fuzz_owner_record_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_volume_header
tests_fuzz_fuzz_volume_header_SOURCES = tests/fuzz/fuzz_volume_header.c $(FUZZ_MAIN)
tests_fuzz_fuzz_volume_header_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_lvm_filter
tests_fuzz_fuzz_lvm_filter_SOURCES = tests/fuzz/fuzz_lvm_filter.c $(FUZZ_MAIN)
tests_fuzz_fuzz_lvm_filter_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_libvirt_conf
tests_fuzz_fuzz_libvirt_conf_SOURCES = tests/fuzz/fuzz_libvirt_conf.c $(FUZZ_MAIN)
tests_fuzz_fuzz_libvirt_conf_LDFLAGS = $(FUZZ_LINK)

check_PROGRAMS += $(FUZZ_TARGETS)
