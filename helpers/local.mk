# SPDX-License-Identifier: GPL-2.0-or-later
# One directory per program, and common/ for their command line.

sbin_PROGRAMS += ferry ferry-alert ferry-drbd ferry-fence ferry-gate ferry-vm ferry-xfer ferryd

# What is left out is still built for `make check`, so that every build has the same tests.
if WITH_COLO
sbin_PROGRAMS += ferry-colo
else
check_PROGRAMS += ferry-colo
endif
if WITH_CONTAINERS
sbin_PROGRAMS += ferry-container
pkglibexec_PROGRAMS = ferry-trial
else
check_PROGRAMS += ferry-container ferry-trial
endif

HELPER_COMMON = \
	helpers/common/background.c \
	helpers/common/background.h \
	helpers/common/cli.c \
	helpers/common/cli.h \
	helpers/common/describe.c \
	helpers/common/describe.h \
	helpers/common/param.c \
	helpers/common/param.h \
	helpers/common/stop_params.c \
	helpers/common/stop_params.h \
	helpers/common/watchdog.c \
	helpers/common/watchdog.h

ferry_SOURCES = $(HELPER_COMMON) \
	helpers/ferry/admit.c \
	helpers/ferry/adopt.c \
	helpers/ferry/backup.c \
	helpers/ferry/check.c \
	helpers/ferry/colo.c \
	helpers/ferry/colo.h \
	helpers/ferry/common.c \
	helpers/ferry/configure.c \
	helpers/ferry/convert.c \
	helpers/ferry/cross.c \
	helpers/ferry/disk.c \
	helpers/ferry/edit.c \
	helpers/ferry/ferry.h \
	helpers/ferry/log.c \
	helpers/ferry/main.c \
	helpers/ferry/migrate.c \
	helpers/ferry/node.c \
	helpers/ferry/progress.c \
	helpers/ferry/progress.h \
	helpers/ferry/recover.c \
	helpers/ferry/remove.c \
	helpers/ferry/repair.c \
	helpers/ferry/report.c \
	helpers/ferry/restore.c \
	helpers/ferry/save.c \
	helpers/ferry/settle.c \
	helpers/ferry/setup.c \
	helpers/ferry/status.c \
	helpers/ferry/upgrade_drbd.c \
	helpers/ferry/verify.c

completiondir = $(datadir)/bash-completion/completions
dist_completion_DATA = helpers/ferry/completion/ferry

ferry_alert_SOURCES = $(HELPER_COMMON) \
	helpers/alert/main.c

ferry_colo_SOURCES = $(HELPER_COMMON) \
	helpers/colo/main.c

ferry_container_SOURCES = $(HELPER_COMMON) \
	helpers/container/main.c \
	helpers/container/params.c \
	helpers/container/params.h

# Without sanitizers, whose shadow memory CRIU would dump.
ferry_trial_SOURCES = helpers/container/trial.c
ferry_trial_CFLAGS = $(STD_CFLAGS) $(WARN_CFLAGS)
ferry_trial_LDFLAGS =
ferry_trial_LDADD =

ferry_drbd_SOURCES = $(HELPER_COMMON) \
	helpers/drbd/main.c

ferry_fence_SOURCES = $(HELPER_COMMON) \
	helpers/fence/main.c

ferry_gate_SOURCES = $(HELPER_COMMON) \
	helpers/gate/main.c

ferry_vm_SOURCES = $(HELPER_COMMON) \
	helpers/vm/checkpoints.c \
	helpers/vm/checkpoints.h \
	helpers/vm/main.c \
	helpers/vm/params.c \
	helpers/vm/params.h

ferry_xfer_SOURCES = $(HELPER_COMMON) \
	helpers/xfer/catalog.c \
	helpers/xfer/catalog.h \
	helpers/xfer/endpoint.c \
	helpers/xfer/endpoint.h \
	helpers/xfer/follow.c \
	helpers/xfer/follow.h \
	helpers/xfer/job.c \
	helpers/xfer/job.h \
	helpers/xfer/main.c \
	helpers/xfer/params.h \
	helpers/xfer/progress.c \
	helpers/xfer/progress.h

ferryd_SOURCES = $(HELPER_COMMON) \
	helpers/ferryd/admit.c \
	helpers/ferryd/admit.h \
	helpers/ferryd/daemon.c \
	helpers/ferryd/daemon.h \
	helpers/ferryd/listen.c \
	helpers/ferryd/listen.h \
	helpers/ferryd/main.c \
	helpers/ferryd/pidfile.c \
	helpers/ferryd/pidfile.h \
	helpers/ferryd/privilege.c \
	helpers/ferryd/privilege.h \
	helpers/ferryd/sandbox.c \
	helpers/ferryd/sandbox.h \
	helpers/ferryd/sessions.c \
	helpers/ferryd/sessions.h \
	helpers/ferryd/stores.c \
	helpers/ferryd/stores.h
