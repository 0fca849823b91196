# SPDX-License-Identifier: GPL-2.0-or-later
# One .c per binary, or a few; what all share is HELPER_COMMON, or in libferry-action.
# For helpers/ferry-NAME.c write:
#	sbin_PROGRAMS += ferry-NAME
#	ferry_NAME_SOURCES = helpers/ferry-NAME.c $(HELPER_COMMON)
#	ferry_NAME_LDADD = $(ACTION_LIBS)

HELPER_COMMON = \
	helpers/cli.c \
	helpers/cli.h \
	helpers/cli_args.c \
	helpers/cli_priv.h \
	helpers/cli_usage.c \
	helpers/cli_usage.h \
	helpers/cli_value.c \
	helpers/cli_watch.c \
	helpers/cli_watch.h

sbin_PROGRAMS += ferry-drbd ferry-fence ferry-gate ferry-vm ferry-xfer ferryd

ferry_drbd_SOURCES = helpers/ferry-drbd.c $(HELPER_COMMON)
ferry_drbd_LDADD = $(ACTION_LIBS)

ferry_fence_SOURCES = helpers/ferry-fence.c $(HELPER_COMMON)
ferry_fence_LDFLAGS = $(AM_LDFLAGS) -Wl,--as-needed
ferry_fence_LDADD = libferry-fence.a $(EDGE_LIBS) $(PACEMAKER_LIBS)

ferry_gate_SOURCES = helpers/ferry-gate.c $(HELPER_COMMON)
ferry_gate_LDADD = $(ACTION_LIBS)

ferry_vm_SOURCES = helpers/ferry-vm.c helpers/vm_checkpoints.c helpers/vm_checkpoints.h helpers/vm_options.c \
	helpers/vm_options.h helpers/vm_stop_params.c helpers/vm_stop_params.h $(HELPER_COMMON)
ferry_vm_LDADD = $(ACTION_LIBS)

ferryd_SOURCES = helpers/ferryd.c helpers/daemon.c helpers/daemon.h helpers/daemon_answer.c helpers/daemon_listen.c helpers/daemon_listen.h \
	helpers/daemon_lock.c helpers/daemon_lock.h helpers/daemon_priv.h helpers/daemon_privilege.c helpers/daemon_privilege.h \
	helpers/daemon_sandbox.c helpers/daemon_sandbox.h helpers/daemon_sessions.c helpers/daemon_sessions.h helpers/daemon_stores.c \
	helpers/daemon_stores.h $(HELPER_COMMON)
# Its monitor runs often: no library is loaded for it that ferryd does not use.
ferryd_LDFLAGS = $(AM_LDFLAGS) -Wl,--as-needed
ferryd_LDADD = $(TRANSFER_LIBS) $(CPG_LIBS) $(QB_LIBS) $(SECCOMP_LIBS)

ferry_xfer_SOURCES = helpers/ferry-xfer.c helpers/xfer_follow.c helpers/xfer_follow.h helpers/xfer_group.c helpers/xfer_group.h \
	helpers/xfer_job.c helpers/xfer_job.h helpers/xfer_show.c helpers/xfer_show.h helpers/xfer_way.c \
	helpers/xfer_way.h $(HELPER_COMMON)
ferry_xfer_LDADD = $(TRANSFER_LIBS) $(QB_LIBS)
