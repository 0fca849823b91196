# SPDX-License-Identifier: GPL-2.0-or-later
# One directory per subject. A directory may use only those listed before it; tests/layout reads
# that order from this file.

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
	lib/util/ids.c \
	lib/util/ids.h \
	lib/util/io.c \
	lib/util/io.h \
	lib/util/json.c \
	lib/util/json.h \
	lib/util/log.c \
	lib/util/log.h \
	lib/util/ocf.c \
	lib/util/ocf.h \
	lib/util/proc.c \
	lib/util/proc.h \
	lib/util/ringbuf.c \
	lib/util/ringbuf.h \
	lib/util/run.c \
	lib/util/run.h \
	lib/util/secret.c \
	lib/util/secret.h \
	lib/util/statefile.c \
	lib/util/statefile.h \
	lib/util/store_name.c \
	lib/util/store_name.h \
	lib/util/trace.c \
	lib/util/trace.h \
	lib/util/xml.c \
	lib/util/xml.h \
	lib/util/xxh3.h

libferry_a_SOURCES += \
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
	lib/cluster/quorum.h

libferry_a_SOURCES += \
	lib/drbd/change.c \
	lib/drbd/conf.c \
	lib/drbd/conf.h \
	lib/drbd/drbd.c \
	lib/drbd/drbd.h \
	lib/drbd/dual.c \
	lib/drbd/dual.h \
	lib/drbd/dual_file.c \
	lib/drbd/dual_file.h \
	lib/drbd/events.c \
	lib/drbd/events.h \
	lib/drbd/files.c \
	lib/drbd/files.h \
	lib/drbd/find.c \
	lib/drbd/find.h \
	lib/drbd/generation.c \
	lib/drbd/generation.h \
	lib/drbd/metadata.c \
	lib/drbd/metadata.h \
	lib/drbd/reconnect.c \
	lib/drbd/sections.c \
	lib/drbd/sections.h \
	lib/drbd/upgrade.c \
	lib/drbd/upgrade.h \
	lib/drbd/state.c \
	lib/drbd/state_priv.h \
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
	lib/fence/fencer.c \
	lib/fence/fencer.h \
	lib/fence/file.c \
	lib/fence/file.h \
	lib/fence/peer.c \
	lib/fence/peer.h

libferry_a_SOURCES += \
	lib/owner/by_disk.c \
	lib/owner/by_disk.h \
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
	lib/disk/disk.c \
	lib/disk/disk.h \
	lib/disk/disk_priv.h \
	lib/disk/dual_primary.c \
	lib/disk/handoff_file.c \
	lib/disk/handoff_file.h \
	lib/disk/monitor.c \
	lib/disk/role.c \
	lib/disk/score.c \
	lib/disk/takeover_lock.c \
	lib/disk/takeover_lock.h \
	lib/disk/validate.c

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
	lib/container/command.c \
	lib/container/container.c \
	lib/container/container.h \
	lib/container/criu.c \
	lib/container/criu.h \
	lib/container/driver.h \
	lib/container/network.c \
	lib/container/network.h \
	lib/container/oci.c \
	lib/container/podman.c \
	lib/container/podman_inspect.c \
	lib/container/shares.c \
	lib/container/shares.h \
	lib/container/validate.c \
	lib/container/volumes.c \
	lib/container/volumes.h

libferry_a_SOURCES += \
	lib/domain/domlog.c \
	lib/domain/domlog.h \
	lib/domain/domstate.c \
	lib/domain/domstate.h \
	lib/domain/domstatus.c \
	lib/domain/domstatus.h \
	lib/domain/domxml.c \
	lib/domain/domxml.h \
	lib/domain/domxml_check.c \
	lib/domain/domxml_complete.c \
	lib/domain/domxml_host.c \
	lib/domain/domxml_host.h \
	lib/domain/xl_list.c \
	lib/domain/xl_list.h \
	lib/domain/metadata.c \
	lib/domain/metadata.h

libferry_a_SOURCES += \
	lib/virt/api.c \
	lib/virt/api.h \
	lib/virt/block.c \
	lib/virt/block.h \
	lib/virt/endpoint.c \
	lib/virt/endpoint.h \
	lib/virt/fifo.c \
	lib/virt/fifo.h \
	lib/virt/guest_agent.c \
	lib/virt/guest_agent.h \
	lib/virt/host_info.c \
	lib/virt/host_info.h \
	lib/virt/hypervisor.c \
	lib/virt/hypervisor.h \
	lib/virt/lifecycle.c \
	lib/virt/migrate.c \
	lib/virt/monitor.c \
	lib/virt/monitor.h \
	lib/virt/precopy.c \
	lib/virt/precopy.h \
	lib/virt/qemu.c \
	lib/virt/qemu_priv.h \
	lib/virt/qemu_tls.h \
	lib/virt/xen.c \
	lib/virt/xen_priv.h \
	lib/virt/qmp.c \
	lib/virt/restore.c \
	lib/virt/save.c \
	lib/virt/save.h \
	lib/virt/store.c \
	lib/virt/store.h \
	lib/virt/validate.c \
	lib/virt/validate.h \
	lib/virt/virt.c \
	lib/virt/virt.h \
	lib/virt/virt_priv.h

libferry_a_SOURCES += \
	lib/guest/activate.c \
	lib/guest/activate.h \
	lib/guest/agent.c \
	lib/guest/agent.h \
	lib/guest/checkpoint.c \
	lib/guest/checkpoint.h \
	lib/guest/compat.c \
	lib/guest/compat.h \
	lib/guest/firmware.c \
	lib/guest/firmware.h \
	lib/guest/guest.c \
	lib/guest/guest.h \
	lib/guest/resume_policy.c \
	lib/guest/resume_policy.h \
	lib/guest/resume_policy_file.c \
	lib/guest/resume_policy_file.h

libferry_a_SOURCES += \
	lib/vm/checkpoint.h \
	lib/vm/checkpoint.c \
	lib/vm/config.c \
	lib/vm/config.h \
	lib/vm/config_file.c \
	lib/vm/config_file.h \
	lib/vm/endpoint.c \
	lib/vm/endpoint.h \
	lib/vm/first_boot.c \
	lib/vm/first_boot.h \
	lib/vm/identity.c \
	lib/vm/identity.h \
	lib/vm/jobs.c \
	lib/vm/jobs.h \
	lib/vm/locate.c \
	lib/vm/locate.h \
	lib/vm/managed_save.c \
	lib/vm/managed_save.h \
	lib/vm/migration_file.c \
	lib/vm/migration_file.h \
	lib/vm/migration_record.c \
	lib/vm/migration_record.h \
	lib/vm/peer.c \
	lib/vm/peer.h \
	lib/vm/reboot.c \
	lib/vm/reboot.h \
	lib/vm/remote_checkpoint.c \
	lib/vm/remote_checkpoint.h \
	lib/vm/replicate.c \
	lib/vm/replicate.h \
	lib/vm/restore.c \
	lib/vm/shared_owner.c \
	lib/vm/vm.c \
	lib/vm/vm.h

libferry_a_SOURCES += \
	lib/storage/active_passive.c \
	lib/storage/dual_primary.c \
	lib/storage/gate.c \
	lib/storage/gate_handoff.c \
	lib/storage/gate_handoff.h \
	lib/storage/gate_start.c \
	lib/storage/gate_start.h \
	lib/storage/lvm_filter.c \
	lib/storage/lvm_filter.h \
	lib/storage/lvm_scan.c \
	lib/storage/lvm_scan.h \
	lib/storage/peers.c \
	lib/storage/shared.c \
	lib/storage/storage.c \
	lib/storage/storage.h \
	lib/storage/storage_priv.h \
	lib/storage/takeover.c \
	lib/storage/takeover.h

libferry_a_SOURCES += \
	lib/migration/converge.c \
	lib/migration/converge.h \
	lib/migration/recover.c \
	lib/migration/recover.h \
	lib/migration/send.c \
	lib/migration/supervisor.c \
	lib/migration/supervisor.h \
	lib/migration/target.c \
	lib/migration/worker.c \
	lib/migration/worker.h

libferry_a_SOURCES += \
	lib/agent/gate.c \
	lib/agent/gate.h \
	lib/agent/gate_monitor.c \
	lib/agent/vm.h \
	lib/agent/vm_checkpoint.c \
	lib/agent/vm_checkpoint.h \
	lib/agent/vm_firmware.c \
	lib/agent/vm_firmware.h \
	lib/agent/vm_migrate_from.c \
	lib/agent/vm_migrate_to.c \
	lib/agent/vm_monitor.c \
	lib/agent/vm_overlay.c \
	lib/agent/vm_overlay.h \
	lib/agent/vm_scripts.c \
	lib/agent/vm_scripts.h \
	lib/agent/vm_start.c \
	lib/agent/vm_stop.c \
	lib/agent/vm_utilization.c \
	lib/agent/vm_utilization.h \
	lib/agent/vm_validate.c \
	lib/agent/vm_xml.c \
	lib/agent/vm_xml.h

libferry_a_SOURCES += \
	lib/node/agent.c \
	lib/node/agent.h \
	lib/node/call.c \
	lib/node/call.h \
	lib/node/call_priv.h \
	lib/node/certificate.c \
	lib/node/certificate.h \
	lib/node/drbd_secret.c \
	lib/node/drbd_secret.h \
	lib/node/libvirt_conf.c \
	lib/node/libvirt_conf.h \
	lib/node/session.c \
	lib/node/session.h \
	lib/node/setup.c \
	lib/node/setup.h \
	lib/node/sharing.c \
	lib/node/sharing.h \
	lib/node/tls.c \
	lib/node/tls.h \
	lib/node/tls_file.c \
	lib/node/tls_file.h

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
	lib/colo/steps.c \
	lib/colo/supervisor.c \
	lib/colo/supervisor.h \
	lib/colo/supervisor_priv.h

libferry_a_SOURCES += \
	lib/resources/format.c \
	lib/resources/format.h \
	lib/resources/layout.c \
	lib/resources/layout.h \
	lib/resources/manage.c \
	lib/resources/manage.h \
	lib/resources/plan.c \
	lib/resources/plan.h \
	lib/resources/remove.c \
	lib/resources/remove.h \
	lib/resources/virtualdomain.c \
	lib/resources/virtualdomain.h

libferry_a_SOURCES += \
	lib/operate/admit.c \
	lib/operate/admit.h \
	lib/operate/adoption.c \
	lib/operate/adoption.h \
	lib/operate/check.c \
	lib/operate/check.h \
	lib/operate/definition.c \
	lib/operate/definition.h \
	lib/operate/host.c \
	lib/operate/host.h \
	lib/operate/inventory.c \
	lib/operate/inventory.h \
	lib/operate/move.c \
	lib/operate/move.h \
	lib/operate/readiness.c \
	lib/operate/readiness.h \
	lib/operate/report.c \
	lib/operate/report.h \
	lib/operate/scheduler.c \
	lib/operate/scheduler.h \
	lib/operate/state.c \
	lib/operate/state.h \
	lib/operate/timeline.c \
	lib/operate/timeline.h \
	lib/operate/view.c \
	lib/operate/view.h

libferry_a_SOURCES += \
	lib/convert/convert.c \
	lib/convert/convert.h \
	lib/convert/convert_priv.h \
	lib/convert/copy.c \
	lib/convert/definition.c \
	lib/convert/definition.h \
	lib/convert/drbd.c \
	lib/convert/image.c \
	lib/convert/image.h \
	lib/convert/in_place.c \
	lib/convert/in_place.h \
	lib/convert/volumes.c \
	lib/convert/journal.c \
	lib/convert/journal.h \
	lib/convert/lvm.c \
	lib/convert/lvm.h \
	lib/convert/ops.c \
	lib/convert/ops.h \
	lib/convert/plan.c \
	lib/convert/relaunch.c \
	lib/convert/relaunch.h \
	lib/convert/replica.c \
	lib/convert/replica.h \
	lib/convert/steps.h

libferry_a_SOURCES += \
	lib/cross/cross.h \
	lib/cross/cross_priv.h \
	lib/cross/networks.c \
	lib/cross/networks.h \
	lib/cross/placement.c \
	lib/cross/protocol.c \
	lib/cross/protocol.h \
	lib/cross/receive.c \
	lib/cross/record.c \
	lib/cross/send.c \
	lib/cross/settle.c \
	lib/cross/sockets.c \
	lib/cross/source.c
