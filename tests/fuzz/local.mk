# SPDX-License-Identifier: GPL-2.0-or-later
# For tests/fuzz/fuzz_NAME.c (an LLVMFuzzerTestOneInput), with its corpus in tests/fuzz/corpus/NAME/:
#	FUZZ_TARGETS += tests/fuzz/fuzz_NAME
#	tests_fuzz_fuzz_NAME_SOURCES = tests/fuzz/fuzz_NAME.c $(FUZZ_MAIN)
#	tests_fuzz_fuzz_NAME_LDADD = $(MODEL_LIBS)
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
tests_fuzz_fuzz_address_LDADD = $(MODEL_LIBS)
tests_fuzz_fuzz_address_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_answers
tests_fuzz_fuzz_answers_SOURCES = tests/fuzz/fuzz_answers.c $(FUZZ_MAIN)
tests_fuzz_fuzz_answers_LDADD = $(TRANSFER_LIBS)
tests_fuzz_fuzz_answers_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_content_size
tests_fuzz_fuzz_content_size_SOURCES = tests/fuzz/fuzz_content_size.c $(FUZZ_MAIN)
tests_fuzz_fuzz_content_size_LDADD = $(MODEL_LIBS)
tests_fuzz_fuzz_content_size_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_fence_cib
tests_fuzz_fuzz_fence_cib_SOURCES = tests/fuzz/fuzz_fence_cib.c $(FUZZ_MAIN)
tests_fuzz_fuzz_fence_cib_LDADD = $(MODEL_LIBS)
tests_fuzz_fuzz_fence_cib_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_domlog
tests_fuzz_fuzz_domlog_SOURCES = tests/fuzz/fuzz_domlog.c $(FUZZ_MAIN)
tests_fuzz_fuzz_domlog_LDADD = $(MODEL_LIBS)
tests_fuzz_fuzz_domlog_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_domstatus
tests_fuzz_fuzz_domstatus_SOURCES = tests/fuzz/fuzz_domstatus.c $(FUZZ_MAIN)
tests_fuzz_fuzz_domstatus_LDADD = $(MODEL_LIBS)
tests_fuzz_fuzz_domstatus_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_domxml
tests_fuzz_fuzz_domxml_SOURCES = tests/fuzz/fuzz_domxml.c $(FUZZ_MAIN)
tests_fuzz_fuzz_domxml_LDADD = $(MODEL_LIBS)
tests_fuzz_fuzz_domxml_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_drbd_conf
tests_fuzz_fuzz_drbd_conf_SOURCES = tests/fuzz/fuzz_drbd_conf.c $(FUZZ_MAIN)
tests_fuzz_fuzz_drbd_conf_LDADD = $(MODEL_LIBS)
tests_fuzz_fuzz_drbd_conf_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_drbd_events
tests_fuzz_fuzz_drbd_events_SOURCES = tests/fuzz/fuzz_drbd_events.c $(FUZZ_MAIN)
tests_fuzz_fuzz_drbd_events_LDADD = $(MODEL_LIBS)
tests_fuzz_fuzz_drbd_events_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_holdings
tests_fuzz_fuzz_holdings_SOURCES = tests/fuzz/fuzz_holdings.c $(FUZZ_MAIN)
tests_fuzz_fuzz_holdings_LDADD = $(MODEL_LIBS)
tests_fuzz_fuzz_holdings_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_drbd_sections
tests_fuzz_fuzz_drbd_sections_SOURCES = tests/fuzz/fuzz_drbd_sections.c $(FUZZ_MAIN)
tests_fuzz_fuzz_drbd_sections_LDADD = $(MODEL_LIBS)
tests_fuzz_fuzz_drbd_sections_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_frame
tests_fuzz_fuzz_frame_SOURCES = tests/fuzz/fuzz_frame.c $(FUZZ_MAIN)
tests_fuzz_fuzz_frame_LDADD = $(MODEL_LIBS)
tests_fuzz_fuzz_frame_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_manifest
tests_fuzz_fuzz_manifest_SOURCES = tests/fuzz/fuzz_manifest.c $(FUZZ_MAIN)
tests_fuzz_fuzz_manifest_LDADD = $(MODEL_LIBS)
tests_fuzz_fuzz_manifest_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_mark
tests_fuzz_fuzz_mark_SOURCES = tests/fuzz/fuzz_mark.c $(FUZZ_MAIN)
tests_fuzz_fuzz_mark_LDADD = $(MODEL_LIBS)
tests_fuzz_fuzz_mark_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_move
tests_fuzz_fuzz_move_SOURCES = tests/fuzz/fuzz_move.c $(FUZZ_MAIN)
tests_fuzz_fuzz_move_LDADD = $(MODEL_LIBS)
tests_fuzz_fuzz_move_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_receive
tests_fuzz_fuzz_receive_SOURCES = tests/fuzz/fuzz_receive.c $(FUZZ_MAIN)
tests_fuzz_fuzz_receive_LDADD = $(TRANSFER_LIBS)
tests_fuzz_fuzz_receive_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_serve
tests_fuzz_fuzz_serve_SOURCES = tests/fuzz/fuzz_serve.c $(FUZZ_MAIN)
tests_fuzz_fuzz_serve_LDADD = $(TRANSFER_LIBS)
tests_fuzz_fuzz_serve_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_stamp
tests_fuzz_fuzz_stamp_SOURCES = tests/fuzz/fuzz_stamp.c $(FUZZ_MAIN)
tests_fuzz_fuzz_stamp_LDADD = $(MODEL_LIBS)
tests_fuzz_fuzz_stamp_LDFLAGS = $(FUZZ_LINK)

FUZZ_TARGETS += tests/fuzz/fuzz_volume_header
tests_fuzz_fuzz_volume_header_SOURCES = tests/fuzz/fuzz_volume_header.c $(FUZZ_MAIN)
tests_fuzz_fuzz_volume_header_LDADD = $(MODEL_LIBS)
tests_fuzz_fuzz_volume_header_LDFLAGS = $(FUZZ_LINK)

check_PROGRAMS += $(FUZZ_TARGETS)
