/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * libvirt's functions, resolved on first use: loading the library costs ten times as much as a
 * healthy monitor. A missing symbol fails with OCF_ERR_INSTALLED.
 */
#pragma once

#include <libvirt/libvirt-qemu.h>
#include <libvirt/libvirt.h>
#include <libvirt/virterror.h>

#include "lib/util/dynlib.h"
#include "lib/util/error.h"

/* clang-format off */
#define VIRT_API_CORE(X) \
	X(virConnectClose) \
	X(virConnectCompareHypervisorCPU) \
	X(virConnectDomainXMLToNative) \
	X(virConnectGetCapabilities) \
	X(virConnectGetDomainCapabilities) \
	X(virConnectGetLibVersion) \
	X(virConnectGetURI) \
	X(virConnectGetVersion) \
	X(virConnectListAllDomains) \
	X(virConnectOpen) \
	X(virDomainAbortJob) \
	X(virDomainAgentSetResponseTimeout) \
	X(virDomainAttachDeviceFlags) \
	X(virDomainBackupBegin) \
	X(virDomainBlockCopy) \
	X(virDomainBlockJobAbort) \
	X(virDomainBlockResize) \
	X(virDomainCreateWithFlags) \
	X(virDomainCreateXML) \
	X(virDomainDefineXML) \
	X(virDomainDestroyFlags) \
	X(virDomainDetachDeviceFlags) \
	X(virDomainFSFreeze) \
	X(virDomainFSThaw) \
	X(virDomainFree) \
	X(virDomainGetAutostart) \
	X(virDomainGetBlockInfo) \
	X(virDomainGetBlockJobInfo) \
	X(virDomainGetConnect) \
	X(virDomainGetID) \
	X(virDomainGetInfo) \
	X(virDomainGetJobInfo) \
	X(virDomainGetJobStats) \
	X(virDomainGetMetadata) \
	X(virDomainGetName) \
	X(virDomainGetState) \
	X(virDomainGetTime) \
	X(virDomainGetUUIDString) \
	X(virDomainGetXMLDesc) \
	X(virDomainHasManagedSaveImage) \
	X(virDomainIsPersistent) \
	X(virDomainListAllCheckpoints) \
	X(virDomainLookupByName) \
	X(virDomainLookupByUUIDString) \
	X(virDomainManagedSaveRemove) \
	X(virDomainMigrateSetMaxDowntime) \
	X(virDomainMigrateToURI3) \
	X(virDomainPMWakeup) \
	X(virDomainRestoreFlags) \
	X(virDomainResume) \
	X(virDomainSaveFlags) \
	X(virDomainSaveParams) \
	X(virDomainSetAutostart) \
	X(virDomainSetMemoryFlags) \
	X(virDomainSetMetadata) \
	X(virDomainSetTime) \
	X(virDomainSetVcpusFlags) \
	X(virDomainShutdownFlags) \
	X(virDomainSnapshotNum) \
	X(virDomainSuspend) \
	X(virDomainUndefineFlags) \
	X(virDomainUpdateDeviceFlags) \
	X(virGetLastError) \
	X(virInitialize) \
	X(virNWFilterFree) \
	X(virNWFilterLookupByName) \
	X(virNetworkFree) \
	X(virNetworkIsActive) \
	X(virNetworkLookupByName) \
	X(virSetErrorFunc) \
	X(virStoragePoolCreateXML) \
	X(virStoragePoolDestroy) \
	X(virStoragePoolFree) \
	X(virStoragePoolGetXMLDesc) \
	X(virStoragePoolIsActive) \
	X(virStoragePoolListAllVolumes) \
	X(virStoragePoolLookupByName) \
	X(virStorageVolDelete) \
	X(virStorageVolDownload) \
	X(virStorageVolFree) \
	X(virStorageVolGetInfo) \
	X(virStorageVolGetName) \
	X(virStorageVolGetPath) \
	X(virStorageVolLookupByName) \
	X(virStreamAbort) \
	X(virStreamFinish) \
	X(virStreamFree) \
	X(virStreamNew) \
	X(virStreamRecv) \
	X(virTypedParamsAddInt) \
	X(virTypedParamsAddString) \
	X(virTypedParamsAddULLong) \
	X(virTypedParamsFree) \
	X(virTypedParamsGetInt) \
	X(virTypedParamsGetULLong)
/* clang-format on */

#define VIRT_API_QEMU(X) X(virDomainQemuMonitorCommand)

struct virt_api {
	VIRT_API_CORE(DYNLIB_MEMBER)
	VIRT_API_QEMU(DYNLIB_MEMBER)
};

/* Filled by virt_api_load(). virt_open() calls that, so whoever has a handle can use the table. */
extern struct virt_api libvirt;

/* Load libvirt, unless that has been done. Returns 0 or -errno. */
int virt_api_load(struct ferry_error *err);

/*
 * Set ERR to "CONTEXT: message" from this thread's last libvirt error. Returns -ENOENT for
 * VIR_ERR_NO_DOMAIN, otherwise -EIO.
 */
int virt_api_error(struct ferry_error *err, const char *context);

/* The virErrorNumber of this thread's last error, or 0. */
int virt_api_errno(void);

static inline void virt_cleanup_volume(virStorageVolPtr *volume)
{
	if (*volume)
		libvirt.virStorageVolFree(*volume);
}

#define virt_autovol ferry_cleanup(virt_cleanup_volume)
