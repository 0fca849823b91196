# SPDX-License-Identifier: GPL-2.0-or-later
# One directory per subject. doc/architecture.md shows which may use which.

noinst_LIBRARIES += libferry.a
libferry_a_SOURCES =

libferry_a_SOURCES += \
	lib/util/address.c \
	lib/util/address.h \
	lib/util/blockdev.c \
	lib/util/blockdev.h \
	lib/util/bounded.c \
	lib/util/bounded.h \
	lib/util/bytes.h \
	lib/util/cleanup.h \
	lib/util/cluster_shell.c \
	lib/util/cluster_shell.h \
	lib/util/deadline.c \
	lib/util/deadline.h \
	lib/util/detach.c \
	lib/util/detach.h \
	lib/util/dynlib.c \
	lib/util/dynlib.h \
	lib/util/error.c \
	lib/util/error.h \
	lib/util/exit_reason.c \
	lib/util/exit_reason.h \
	lib/util/findings.c \
	lib/util/findings.h \
	lib/util/for_each.h \
	lib/util/ids.c \
	lib/util/ids.h \
	lib/util/io.c \
	lib/util/io.h \
	lib/util/json.c \
	lib/util/json.h \
	lib/util/json_fields.c \
	lib/util/json_fields.h \
	lib/util/log.c \
	lib/util/log.h \
	lib/util/mountinfo.c \
	lib/util/mountinfo.h \
	lib/util/ocf.h \
	lib/util/proc.c \
	lib/util/proc.h \
	lib/util/ringbuf.c \
	lib/util/ringbuf.h \
	lib/util/run.c \
	lib/util/run.h \
	lib/util/secret.c \
	lib/util/secret.h \
	lib/util/socket.c \
	lib/util/socket.h \
	lib/util/statefile.c \
	lib/util/statefile.h \
	lib/util/store_name.c \
	lib/util/store_name.h \
	lib/util/trace.c \
	lib/util/trace.h \
	lib/util/units.h \
	lib/util/xml.c \
	lib/util/xml.h \
	lib/util/xxh3.h

libferry_a_SOURCES += \
	lib/cluster/attrd.c \
	lib/cluster/attrd.h \
	lib/cluster/cib_nodes.c \
	lib/cluster/cib_nodes.h \
	lib/cluster/cluster.c \
	lib/cluster/cluster.h \
	lib/cluster/cpg.c \
	lib/cluster/cpg.h \
	lib/cluster/history.c \
	lib/cluster/history.h \
	lib/cluster/pacemaker.c \
	lib/cluster/pacemaker.h \
	lib/cluster/quorum.c \
	lib/cluster/quorum.h \
	lib/cluster/simulate.c \
	lib/cluster/simulate.h

libferry_a_SOURCES += \
	lib/alert/note.c \
	lib/alert/note.h \
	lib/alert/notify.c \
	lib/alert/notify.h \
	lib/alert/rules.c \
	lib/alert/rules.h \
	lib/alert/send.c \
	lib/alert/send.h

libferry_a_SOURCES += \
	lib/drbd/change.c \
	lib/drbd/conf.c \
	lib/drbd/conf.h \
	lib/drbd/drbd.c \
	lib/drbd/drbd.h \
	lib/drbd/dual.c \
	lib/drbd/dual.h \
	lib/drbd/events.c \
	lib/drbd/events.h \
	lib/drbd/files.c \
	lib/drbd/files.h \
	lib/drbd/find.c \
	lib/drbd/find.h \
	lib/drbd/generation.c \
	lib/drbd/generation.h \
	lib/drbd/handler.c \
	lib/drbd/hosts.c \
	lib/drbd/hosts.h \
	lib/drbd/metadata.c \
	lib/drbd/metadata.h \
	lib/drbd/module.c \
	lib/drbd/reconnect.c \
	lib/drbd/sections.c \
	lib/drbd/sections.h \
	lib/drbd/state.c \
	lib/drbd/superblock.c \
	lib/drbd/superblock.h \
	lib/drbd/upgrade.c \
	lib/drbd/upgrade.h \
	lib/drbd/watch.c

libferry_a_SOURCES += \
	lib/fence/ban.c \
	lib/fence/ban.h \
	lib/fence/cib.c \
	lib/fence/cib.h \
	lib/fence/decision.c \
	lib/fence/decision.h \
	lib/fence/fence.c \
	lib/fence/fence.h \
	lib/fence/fence_priv.h \
	lib/fence/fencer.c \
	lib/fence/fencer.h \
	lib/fence/file.c \
	lib/fence/file.h \
	lib/fence/outdate.c \
	lib/fence/peer.c \
	lib/fence/peer.h \
	lib/fence/resync.c \
	lib/fence/view.c

libferry_a_SOURCES += \
	lib/owner/by_disk.c \
	lib/owner/by_disk.h \
	lib/owner/by_mount.c \
	lib/owner/by_mount.h \
	lib/owner/cib.c \
	lib/owner/cib.h \
	lib/owner/claim.c \
	lib/owner/claim.h \
	lib/owner/content.c \
	lib/owner/content.h \
	lib/owner/content_size.c \
	lib/owner/content_size.h \
	lib/owner/disk.c \
	lib/owner/disk.h \
	lib/owner/firmware_slot.c \
	lib/owner/firmware_slot.h \
	lib/owner/lineage.c \
	lib/owner/lineage.h \
	lib/owner/reconcile.c \
	lib/owner/reconcile.h \
	lib/owner/record.c \
	lib/owner/record.h \
	lib/owner/run_metadata.c \
	lib/owner/run_metadata.h \
	lib/owner/shared.c \
	lib/owner/shared.h \
	lib/owner/store.c \
	lib/owner/store.h \
	lib/owner/verdict.c \
	lib/owner/verdict.h

libferry_a_SOURCES += \
	lib/gate/device.c \
	lib/gate/device.h \
	lib/gate/devmapper.c \
	lib/gate/devmapper.h \
	lib/gate/empty_loop.c \
	lib/gate/empty_loop.h \
	lib/gate/exclusion.c \
	lib/gate/exclusion.h \
	lib/gate/firmware.c \
	lib/gate/firmware.h \
	lib/gate/gate.c \
	lib/gate/gate.h \
	lib/gate/geometry.c \
	lib/gate/resize.c \
	lib/gate/set_state.c \
	lib/gate/state.c \
	lib/gate/state.h \
	lib/gate/status.c \
	lib/gate/status.h

libferry_a_SOURCES += \
	lib/drbd_agent/actions.c \
	lib/drbd_agent/actions.h \
	lib/drbd_agent/actions_priv.h \
	lib/drbd_agent/dual_primary.c \
	lib/drbd_agent/handoff_file.c \
	lib/drbd_agent/handoff_file.h \
	lib/drbd_agent/handshake.c \
	lib/drbd_agent/idle_disk.c \
	lib/drbd_agent/monitor.c \
	lib/drbd_agent/role.c \
	lib/drbd_agent/score.c \
	lib/drbd_agent/shared_generation.c \
	lib/drbd_agent/takeover_lock.c \
	lib/drbd_agent/takeover_lock.h \
	lib/drbd_agent/validate.c

libferry_a_SOURCES += \
	lib/checkpoint/archive.c \
	lib/checkpoint/archive.h \
	lib/checkpoint/chunk.c \
	lib/checkpoint/chunk.h \
	lib/checkpoint/image.c \
	lib/checkpoint/image.h \
	lib/checkpoint/keyring.c \
	lib/checkpoint/keyring.h \
	lib/checkpoint/manifest.c \
	lib/checkpoint/manifest.h \
	lib/checkpoint/manifest_json.c \
	lib/checkpoint/pipeline.c \
	lib/checkpoint/pipeline.h \
	lib/checkpoint/signature.c \
	lib/checkpoint/signature.h \
	lib/checkpoint/store.c \
	lib/checkpoint/store.h \
	lib/checkpoint/store_dir.c \
	lib/checkpoint/store_dir.h \
	lib/checkpoint/store_io.c \
	lib/checkpoint/store_io.h \
	lib/checkpoint/store_priv.h \
	lib/checkpoint/store_read.c \
	lib/checkpoint/store_volume.c \
	lib/checkpoint/volume_header.c \
	lib/checkpoint/volume_header.h

libferry_a_SOURCES += \
	lib/catalog/catalog.c \
	lib/catalog/catalog.h \
	lib/catalog/command.c \
	lib/catalog/command.h \
	lib/catalog/ipc.c \
	lib/catalog/ipc.h \
	lib/catalog/ipc_client.c \
	lib/catalog/local.c \
	lib/catalog/local.h \
	lib/catalog/location.c \
	lib/catalog/location.h \
	lib/catalog/message.c \
	lib/catalog/replicate.c \
	lib/catalog/replicate.h

libferry_a_SOURCES += \
	lib/transfer/buffer.c \
	lib/transfer/buffer.h \
	lib/transfer/channel.c \
	lib/transfer/channel.h \
	lib/transfer/channel_tls.c \
	lib/transfer/channel_tls.h \
	lib/transfer/compress.c \
	lib/transfer/compress.h \
	lib/transfer/connect.c \
	lib/transfer/connect.h \
	lib/transfer/destination.c \
	lib/transfer/destination.h \
	lib/transfer/frame.c \
	lib/transfer/frame.h \
	lib/transfer/keepalive.c \
	lib/transfer/keepalive.h \
	lib/transfer/key.c \
	lib/transfer/key.h \
	lib/transfer/prune.c \
	lib/transfer/ratelimit.c \
	lib/transfer/ratelimit.h \
	lib/transfer/receive.c \
	lib/transfer/receive.h \
	lib/transfer/send.c \
	lib/transfer/send.h \
	lib/transfer/serve.c \
	lib/transfer/serve.h \
	lib/transfer/sink.c \
	lib/transfer/sink.h \
	lib/transfer/source.c \
	lib/transfer/source.h \
	lib/transfer/sparse.c \
	lib/transfer/sparse.h \
	lib/transfer/state.c \
	lib/transfer/state.h \
	lib/transfer/table.c \
	lib/transfer/table.h \
	lib/transfer/xfer.c \
	lib/transfer/xfer.h \
	lib/transfer/xfer_get.c \
	lib/transfer/xfer_priv.h \
	lib/transfer/xfer_put.c

libferry_a_SOURCES += \
	lib/container/actions.c \
	lib/container/actions.h \
	lib/container/bundle.c \
	lib/container/bundle.h \
	lib/container/checkpoint.c \
	lib/container/checkpoint.h \
	lib/container/checkpoint_priv.h \
	lib/container/command.c \
	lib/container/container.c \
	lib/container/container.h \
	lib/container/criu.c \
	lib/container/criu.h \
	lib/container/driver.h \
	lib/container/fingerprint.c \
	lib/container/fingerprint.h \
	lib/container/guest.c \
	lib/container/guest.h \
	lib/container/load.c \
	lib/container/name.c \
	lib/container/name.h \
	lib/container/network.c \
	lib/container/network.h \
	lib/container/oci.c \
	lib/container/podman.c \
	lib/container/podman_inspect.c \
	lib/container/save.c \
	lib/container/shares.c \
	lib/container/shares.h \
	lib/container/validate.c \
	lib/container/volumes.c \
	lib/container/volumes.h

libferry_a_SOURCES += \
	lib/vm/domain/domlog.c \
	lib/vm/domain/domlog.h \
	lib/vm/domain/domstate.c \
	lib/vm/domain/domstate.h \
	lib/vm/domain/domstatus.c \
	lib/vm/domain/domstatus.h \
	lib/vm/domain/domxml.c \
	lib/vm/domain/domxml.h \
	lib/vm/domain/domxml_check.c \
	lib/vm/domain/domxml_complete.c \
	lib/vm/domain/domxml_host.c \
	lib/vm/domain/domxml_host.h \
	lib/vm/domain/metadata.c \
	lib/vm/domain/metadata.h \
	lib/vm/domain/xl_list.c \
	lib/vm/domain/xl_list.h

libferry_a_SOURCES += \
	lib/vm/virt/api.c \
	lib/vm/virt/api.h \
	lib/vm/virt/block.c \
	lib/vm/virt/block.h \
	lib/vm/virt/endpoint.c \
	lib/vm/virt/endpoint.h \
	lib/vm/virt/fifo.c \
	lib/vm/virt/fifo.h \
	lib/vm/virt/guest_agent.c \
	lib/vm/virt/guest_agent.h \
	lib/vm/virt/host_info.c \
	lib/vm/virt/host_info.h \
	lib/vm/virt/hotplug.c \
	lib/vm/virt/hotplug.h \
	lib/vm/virt/hypervisor.c \
	lib/vm/virt/hypervisor.h \
	lib/vm/virt/libvirt_conf.c \
	lib/vm/virt/libvirt_conf.h \
	lib/vm/virt/lifecycle.c \
	lib/vm/virt/migrate.c \
	lib/vm/virt/monitor.c \
	lib/vm/virt/monitor.h \
	lib/vm/virt/precopy.c \
	lib/vm/virt/precopy.h \
	lib/vm/virt/qemu.c \
	lib/vm/virt/qemu_priv.h \
	lib/vm/virt/qemu_tls.h \
	lib/vm/virt/qmp.c \
	lib/vm/virt/restore.c \
	lib/vm/virt/save.c \
	lib/vm/virt/save.h \
	lib/vm/virt/store.c \
	lib/vm/virt/store.h \
	lib/vm/virt/tls_file.c \
	lib/vm/virt/tls_file.h \
	lib/vm/virt/validate.c \
	lib/vm/virt/validate.h \
	lib/vm/virt/virt.c \
	lib/vm/virt/virt.h \
	lib/vm/virt/virt_priv.h \
	lib/vm/virt/xen.c \
	lib/vm/virt/xen_priv.h

libferry_a_SOURCES += \
	lib/vm/guest/activate.c \
	lib/vm/guest/activate.h \
	lib/vm/guest/checkpoint.c \
	lib/vm/guest/checkpoint.h \
	lib/vm/guest/compat.c \
	lib/vm/guest/compat.h \
	lib/vm/guest/definition.c \
	lib/vm/guest/definition.h \
	lib/vm/guest/firmware.c \
	lib/vm/guest/firmware.h \
	lib/vm/guest/guest.c \
	lib/vm/guest/guest.h \
	lib/vm/guest/qemu_ga.c \
	lib/vm/guest/qemu_ga.h \
	lib/vm/guest/resume_policy.c \
	lib/vm/guest/resume_policy.h \
	lib/vm/guest/resume_policy_file.c \
	lib/vm/guest/resume_policy_file.h \
	lib/vm/guest/sharing.c \
	lib/vm/guest/sharing.h

libferry_a_SOURCES += \
	lib/vm/resource/checkpoint.c \
	lib/vm/resource/checkpoint.h \
	lib/vm/resource/config.c \
	lib/vm/resource/config.h \
	lib/vm/resource/config_file.c \
	lib/vm/resource/config_file.h \
	lib/vm/resource/endpoint.c \
	lib/vm/resource/endpoint.h \
	lib/vm/resource/first_boot.c \
	lib/vm/resource/first_boot.h \
	lib/vm/resource/hang.c \
	lib/vm/resource/hang.h \
	lib/vm/resource/identity.c \
	lib/vm/resource/identity.h \
	lib/vm/resource/libvirt_jobs.c \
	lib/vm/resource/libvirt_jobs.h \
	lib/vm/resource/local.c \
	lib/vm/resource/local.h \
	lib/vm/resource/locate.c \
	lib/vm/resource/locate.h \
	lib/vm/resource/managed_save.c \
	lib/vm/resource/managed_save.h \
	lib/vm/resource/migration_file.c \
	lib/vm/resource/migration_file.h \
	lib/vm/resource/migration_record.c \
	lib/vm/resource/migration_record.h \
	lib/vm/resource/peer.c \
	lib/vm/resource/peer.h \
	lib/vm/resource/reboot.c \
	lib/vm/resource/reboot.h \
	lib/vm/resource/remote_checkpoint.c \
	lib/vm/resource/remote_checkpoint.h \
	lib/vm/resource/replicate.c \
	lib/vm/resource/replicate.h \
	lib/vm/resource/restore.c \
	lib/vm/resource/shared_owner.c \
	lib/vm/resource/virtualdomain.c \
	lib/vm/resource/virtualdomain.h \
	lib/vm/resource/vm.c \
	lib/vm/resource/vm.h

libferry_a_SOURCES += \
	lib/vm/storage/active_passive.c \
	lib/vm/storage/dual_primary.c \
	lib/vm/storage/gate.c \
	lib/vm/storage/gate_handoff.c \
	lib/vm/storage/gate_handoff.h \
	lib/vm/storage/gate_start.c \
	lib/vm/storage/gate_start.h \
	lib/vm/storage/lvm_filter.c \
	lib/vm/storage/lvm_filter.h \
	lib/vm/storage/lvm_scan.c \
	lib/vm/storage/lvm_scan.h \
	lib/vm/storage/peers.c \
	lib/vm/storage/shared.c \
	lib/vm/storage/storage.c \
	lib/vm/storage/storage.h \
	lib/vm/storage/storage_priv.h \
	lib/vm/storage/takeover.c \
	lib/vm/storage/takeover.h

libferry_a_SOURCES += \
	lib/vm/migration/check.c \
	lib/vm/migration/commit.c \
	lib/vm/migration/converge.c \
	lib/vm/migration/converge.h \
	lib/vm/migration/recover.c \
	lib/vm/migration/recover.h \
	lib/vm/migration/send.c \
	lib/vm/migration/supervisor.c \
	lib/vm/migration/supervisor.h \
	lib/vm/migration/target.c \
	lib/vm/migration/worker.c \
	lib/vm/migration/worker.h

libferry_a_SOURCES += \
	lib/vm/agent/gate.c \
	lib/vm/agent/gate.h \
	lib/vm/agent/gate_monitor.c \
	lib/vm/agent/vm.h \
	lib/vm/agent/vm_checkpoint.c \
	lib/vm/agent/vm_checkpoint.h \
	lib/vm/agent/vm_discard.c \
	lib/vm/agent/vm_firmware.c \
	lib/vm/agent/vm_firmware.h \
	lib/vm/agent/vm_migrate_from.c \
	lib/vm/agent/vm_migrate_to.c \
	lib/vm/agent/vm_monitor.c \
	lib/vm/agent/vm_overlay.c \
	lib/vm/agent/vm_overlay.h \
	lib/vm/agent/vm_scripts.c \
	lib/vm/agent/vm_scripts.h \
	lib/vm/agent/vm_standby.c \
	lib/vm/agent/vm_standby.h \
	lib/vm/agent/vm_start.c \
	lib/vm/agent/vm_stop.c \
	lib/vm/agent/vm_utilization.c \
	lib/vm/agent/vm_utilization.h \
	lib/vm/agent/vm_validate.c \
	lib/vm/agent/vm_xml.c \
	lib/vm/agent/vm_xml.h

libferry_a_SOURCES += \
	lib/colo/actions.c \
	lib/colo/actions.h \
	lib/colo/colo.c \
	lib/colo/colo.h \
	lib/colo/domain.c \
	lib/colo/domain.h \
	lib/colo/host.c \
	lib/colo/host.h \
	lib/colo/images.c \
	lib/colo/images.h \
	lib/colo/launch.c \
	lib/colo/launch.h \
	lib/colo/message.c \
	lib/colo/message.h \
	lib/colo/replication.c \
	lib/colo/replication.h \
	lib/colo/rules.c \
	lib/colo/rules.h \
	lib/colo/supervisor.c \
	lib/colo/supervisor.h \
	lib/colo/supervisor_priv.h

libferry_a_SOURCES += \
	lib/admin/remote/call.c \
	lib/admin/remote/call.h \
	lib/admin/remote/call_priv.h \
	lib/admin/remote/session.c \
	lib/admin/remote/session.h

libferry_a_SOURCES += \
	lib/admin/setup/certificate.c \
	lib/admin/setup/certificate.h \
	lib/admin/setup/drbd_secret.c \
	lib/admin/setup/drbd_secret.h \
	lib/admin/setup/firewalld.c \
	lib/admin/setup/firewalld.h \
	lib/admin/setup/selinux.c \
	lib/admin/setup/selinux.h \
	lib/admin/setup/setup.c \
	lib/admin/setup/setup.h \
	lib/admin/setup/tls.c \
	lib/admin/setup/tls.h

libferry_a_SOURCES += \
	lib/admin/cib/format.c \
	lib/admin/cib/format.h \
	lib/admin/cib/inventory.c \
	lib/admin/cib/inventory.h \
	lib/admin/cib/layout.c \
	lib/admin/cib/layout.h \
	lib/admin/cib/manage.c \
	lib/admin/cib/manage.h \
	lib/admin/cib/plan.c \
	lib/admin/cib/plan.h \
	lib/admin/cib/remove.c \
	lib/admin/cib/remove.h

libferry_a_SOURCES += \
	lib/admin/job/job.c \
	lib/admin/job/job.h \
	lib/admin/job/lock.c \
	lib/admin/job/lock.h

libferry_a_SOURCES += \
	lib/admin/status/checkpoints.c \
	lib/admin/status/checkpoints.h \
	lib/admin/status/details.c \
	lib/admin/status/details.h \
	lib/admin/status/drift.c \
	lib/admin/status/drift.h \
	lib/admin/status/problem.c \
	lib/admin/status/problem.h \
	lib/admin/status/reach.c \
	lib/admin/status/reach.h \
	lib/admin/status/readiness.c \
	lib/admin/status/readiness.h \
	lib/admin/status/report.c \
	lib/admin/status/report.h \
	lib/admin/status/state.c \
	lib/admin/status/state.h \
	lib/admin/status/state_priv.h \
	lib/admin/status/state_readiness.c \
	lib/admin/status/stores.c \
	lib/admin/status/stores.h \
	lib/admin/status/timeline.c \
	lib/admin/status/timeline.h \
	lib/admin/status/view.c \
	lib/admin/status/view.h

libferry_a_SOURCES += \
	lib/admin/hook/admit.c \
	lib/admin/hook/admit.h

libferry_a_SOURCES += \
	lib/admin/definition/definition.c \
	lib/admin/definition/guest.c \
	lib/admin/definition/guest.h \
	lib/admin/definition/definition.h

libferry_a_SOURCES += \
	lib/admin/preflight/agent.c \
	lib/admin/preflight/agent.h \
	lib/admin/preflight/check_target.c \
	lib/admin/preflight/check_target.h \
	lib/admin/preflight/facts.c \
	lib/admin/preflight/facts.h \
	lib/admin/preflight/rules.c \
	lib/admin/preflight/rules.h \
	lib/admin/preflight/shared_disks.c \
	lib/admin/preflight/shared_disks.h

libferry_a_SOURCES += \
	lib/admin/repair/files.c \
	lib/admin/repair/nodes.c \
	lib/admin/repair/ops.c \
	lib/admin/repair/ops.h \
	lib/admin/repair/placement.c \
	lib/admin/repair/plan.c \
	lib/admin/repair/repair.h \
	lib/admin/repair/repair_priv.h \
	lib/admin/repair/resync.c \
	lib/admin/repair/sides.c \
	lib/admin/repair/sides.h \
	lib/admin/repair/steps.c \
	lib/admin/repair/volumes.c \
	lib/admin/replica/allocate.c \
	lib/admin/replica/allocate.h \
	lib/admin/replica/lvm.c \
	lib/admin/replica/lvm.h \
	lib/admin/replica/metadata.c \
	lib/admin/replica/metadata.h \
	lib/admin/replica/ops.c \
	lib/admin/replica/ops.h \
	lib/admin/replica/zero.c \
	lib/admin/replica/zero.h \
	lib/admin/replica/replica.c \
	lib/admin/replica/replica.h

libferry_a_SOURCES += \
	lib/admin/edit/changes.c \
	lib/admin/edit/changes.h \
	lib/admin/edit/edit.c \
	lib/admin/edit/edit.h

libferry_a_SOURCES += \
	lib/admin/disk/change.c \
	lib/admin/disk/change.h \
	lib/admin/disk/disk.h \
	lib/admin/disk/disk_priv.h \
	lib/admin/disk/ops.c \
	lib/admin/disk/ops.h \
	lib/admin/disk/ops_common.c \
	lib/admin/disk/ops_connection.c \
	lib/admin/disk/ops_grow.c \
	lib/admin/disk/ops_guest.c \
	lib/admin/disk/ops_priv.h \
	lib/admin/disk/ops_volume.c \
	lib/admin/disk/plan.c \
	lib/admin/disk/purge.c \
	lib/admin/disk/purge.h \
	lib/admin/disk/steps.c

libferry_a_SOURCES += \
	lib/admin/backup/backup.c \
	lib/admin/backup/backup.h \
	lib/admin/backup/client.c \
	lib/admin/backup/export.h \
	lib/admin/backup/manifest.c \
	lib/admin/backup/manifest.h \
	lib/admin/backup/restore.c \
	lib/admin/backup/restore.h \
	lib/admin/backup/restore_xml.c \
	lib/admin/backup/restore_xml.h \
	lib/admin/backup/running.c \
	lib/admin/backup/server.c \
	lib/admin/backup/server_priv.h \
	lib/admin/backup/stopped.c \
	lib/admin/backup/store.c \
	lib/admin/backup/store.h

libferry_a_SOURCES += \
	lib/admin/move/migrate.c \
	lib/admin/move/move.c \
	lib/admin/move/move.h \
	lib/admin/move/move_priv.h \
	lib/admin/move/predict.c \
	lib/admin/move/predict.h \
	lib/admin/move/recover.c \
	lib/admin/move/scheduler.c \
	lib/admin/move/scheduler.h \
	lib/admin/move/supervisor.c

libferry_a_SOURCES += \
	lib/admin/convert/admit.c \
	lib/admin/convert/convert.c \
	lib/admin/convert/convert.h \
	lib/admin/convert/convert_priv.h \
	lib/admin/convert/copy.c \
	lib/admin/convert/disk_xml.c \
	lib/admin/convert/disk_xml.h \
	lib/admin/convert/drbd.c \
	lib/admin/convert/firmware.c \
	lib/admin/convert/image.c \
	lib/admin/convert/image.h \
	lib/admin/convert/in_place.c \
	lib/admin/convert/journal.c \
	lib/admin/convert/journal.h \
	lib/admin/convert/lost.c \
	lib/admin/convert/nodes.c \
	lib/admin/convert/plan.c \
	lib/admin/convert/relaunch.c \
	lib/admin/convert/relaunch.h \
	lib/admin/convert/resources.c \
	lib/admin/convert/retire.c \
	lib/admin/convert/steps.h \
	lib/admin/convert/to_drbd.c \
	lib/admin/convert/to_plain.c \
	lib/admin/convert/tracking.c \
	lib/admin/convert/undo.c

libferry_a_SOURCES += \
	lib/admin/adopt/adopt.c \
	lib/admin/adopt/adopt.h \
	lib/admin/adopt/cib_edit.c \
	lib/admin/adopt/cib_edit.h \
	lib/admin/adopt/ops.c \
	lib/admin/adopt/ops.h

libferry_a_SOURCES += \
	lib/admin/cross/access.c \
	lib/admin/cross/commit.c \
	lib/admin/cross/cross.h \
	lib/admin/cross/cross_priv.h \
	lib/admin/cross/hold.c \
	lib/admin/cross/networks.c \
	lib/admin/cross/networks.h \
	lib/admin/cross/nvram.c \
	lib/admin/cross/placement.c \
	lib/admin/cross/protocol.c \
	lib/admin/cross/protocol.h \
	lib/admin/cross/receive.c \
	lib/admin/cross/record.c \
	lib/admin/cross/send.c \
	lib/admin/cross/sockets.c \
	lib/admin/cross/source.c \
	lib/admin/cross/stopped.c

libferry_a_SOURCES += \
	lib/admin/verify/constraints.c \
	lib/admin/verify/constraints.h \
	lib/admin/verify/data.c \
	lib/admin/verify/data.h \
	lib/admin/verify/failover.c \
	lib/admin/verify/failover.h \
	lib/admin/verify/finding.c \
	lib/admin/verify/finding.h \
	lib/admin/verify/rules.c \
	lib/admin/verify/rules.h \
	lib/admin/verify/slice.c \
	lib/admin/verify/slice.h \
	lib/admin/verify/survey.c \
	lib/admin/verify/survey.h \
	lib/admin/verify/verify.c \
	lib/admin/verify/verify.h

libferry_a_SOURCES += \
	lib/admin/diagnostics/archive.c \
	lib/admin/diagnostics/archive.h \
	lib/admin/diagnostics/collect.c \
	lib/admin/diagnostics/collect.h \
	lib/admin/diagnostics/redact.c \
	lib/admin/diagnostics/redact.h
