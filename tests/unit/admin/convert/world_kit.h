/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A simulated libvirt, DRBD, LVM and cluster, with one guest that has two disks. The content of a
 * disk is the number of its last write, and a running guest writes before and after every change.
 */
#pragma once

#include <stdio.h>

#include "lib/admin/cib/manage.h"
#include "lib/admin/cib/remove.h"
#include "lib/admin/convert/convert_priv.h"
#include "lib/admin/convert/image.h"
#include "lib/admin/definition/definition.h"
#include "lib/admin/replica/lvm.h"
#include "lib/admin/replica/ops.h"
#include "lib/cluster/cluster.h"
#include "lib/drbd_agent/actions.h"
#include "lib/gate/firmware.h"
#include "lib/gate/gate.h"
#include "lib/owner/disk.h"
#include "lib/util/blockdev.h"
#include "lib/util/io.h"
#include "lib/util/run.h"
#include "lib/vm/guest/firmware.h"
#include "lib/vm/guest/guest.h"
#include "lib/vm/virt/block.h"
#include "lib/vm/virt/save.h"
#include "tests/unit/admin/job/files_kit.h"

#define DISKS 2
#define DISK_BYTES (4 << 20)
#define VG "ferry-test-vg"

enum place { NOWHERE, ORIGINAL, GATE, IMAGE, PLACES };

static const char *const paths[PLACES][DISKS] = {
	{ "", "" },
	{ "/dev/" VG "/lv0", "/dev/" VG "/lv1" },
	{ "/dev/mapper/ferry-r0-0", "/dev/mapper/ferry-r0-1" },
	{ "/images/0", "/images/1" },
};

enum fault { FAIL, KILL, CRASH };

static struct world {
	unsigned int latest, data[PLACES][DISKS];
	enum place live[DISKS], defined[DISKS], mirror[DISKS];
	bool paused, has_run;
	bool config_moved; /* the resource names another XML file */
	unsigned int saved_at; /* LATEST when the memory was saved */
	bool in_place, grown, renamed[DISKS];
	bool replica[2], config[2]; /* on this node, and on the peer */
	bool gate_open, synchronized, has_resources, managed, disowned, image[DISKS];

	enum fault fault;
	int countdown; /* to the fault */
	bool cib_silent;
	bool dead; /* a killed command changes nothing any more */
} world;

static unsigned int *content(enum place place, int disk)
{
	return &world.data[world.in_place && place == GATE ? ORIGINAL : place][disk];
}

/* Whatever runs, or could be booted, must have every write. */
static void check_data(void)
{
	for (int i = 0; i < DISKS; i++) {
		if (world.live[i])
			assert_int_equal(*content(world.live[i], i), world.latest);
		if (world.live[i] == GATE)
			assert_true(world.gate_open && world.replica[0]);
		if (world.defined[i])
			assert_int_equal(*content(world.defined[i], i), world.latest);
		if (world.has_resources && world.managed && world.config[0]) {
			assert_int_equal(*content(GATE, i), world.latest);
			assert_true(world.synchronized && !world.disowned);
		}
	}
}

static void let_guest_write(void)
{
	check_data();
	if (!world.live[0] || world.paused)
		return;
	world.has_run = true;
	world.latest++;
	for (int i = 0; i < DISKS; i++)
		*content(world.live[i], i) = *content(world.mirror[i], i) = world.latest;
	if (world.live[0] == ORIGINAL)
		world.synchronized = false;
}

static int fault(void)
{
	let_guest_write();
	if (world.dead)
		return -EIO;
	if (--world.countdown != 0)
		return 0;
	world.dead = world.fault != FAIL;
	return -EIO;
}

/* A call that can fail either before or after it has its EFFECT. */
#define CHANGES(name, effect, ...) \
	WRAP(int, name, __VA_ARGS__, struct ferry_error *err) \
	{ \
		if (fault() < 0) \
			return -EIO; \
		effect; \
		return fault(); \
	}
#define RETURNS(type, name, value, ...) \
	WRAP(type, name, __VA_ARGS__) \
	{ \
		return value; \
	}
#define SUCCEEDS(name, ...) RETURNS(int, name, 0, __VA_ARGS__, struct ferry_error *err)

/* libvirt */

static char *format_xml(const enum place *disks)
{
	return g_strdup_printf("<domain type='kvm'><name>vm1</name><memory>1024</memory>"
			       "<uuid>11111111-2222-3333-4444-555555555555</uuid><devices>"
			       "<disk type='block'><source dev='%s'/><target dev='vda'/></disk>"
			       "<disk type='block'><source dev='%s'/><target dev='vdb'/></disk>"
			       "</devices></domain>",
			       paths[disks[0]][0], paths[disks[1]][1]);
}

static void parse_xml(const char *xml, enum place *disks)
{
	for (int i = 0; i < DISKS; i++) {
		disks[i] = NOWHERE;
		for (enum place place = ORIGINAL; place < PLACES; place++)
			if (strstr(xml, paths[place][i]))
				disks[i] = place;
	}
}

WRAP(int, local_domain_load, struct local_domain *guest, const char *domain,
     struct ferry_error *err)
{
	static struct domxml *parsed[PLACES][PLACES];
	const enum place *disks = world.live[0] ? world.live : world.defined;
	struct domxml **def = &parsed[disks[0]][disks[1]];
	g_autofree char *xml = format_xml(disks);

	*guest = (struct local_domain){ .info = { VIRT_OFF, .persistent = world.defined[0] } };
	if (!disks[0])
		return 0;
	if (!*def)
		assert_int_equal(domxml_new(xml, strlen(xml), def, NULL), 0);
	guest->def = *def;
	guest->dom = (struct virt_dom *)&world;
	if (world.live[0])
		guest->info.state = world.paused ? VIRT_PAUSED_USER : VIRT_RUNNING;
	for (int i = 0; i < DISKS; i++) {
		guest->def->disks[i].mirror = guest->def->disks[i].mirror_ready = world.mirror[i];
		strcpy(guest->def->disks[i].mirror_dest, paths[world.mirror[i]][i]);
	}
	return 0;
}

WRAP(void, local_domain_clear, struct local_domain *guest)
{
}

WRAP(int, virt_get_xml, struct virt_dom *dom, char **ret_xml, struct ferry_error *err)
{
	*ret_xml = format_xml(world.live);
	return 0;
}

WRAP(int, virt_get_definition, struct virt_dom *dom, char **ret_xml, struct ferry_error *err)
{
	*ret_xml = format_xml(world.defined[0] ? world.defined : world.live);
	return 0;
}

static void start_qemu(const char *xml)
{
	assert_false(world.live[0]);
	parse_xml(xml, world.live);
	world.paused = true;
	world.has_run = false;
}

static void end_qemu(void)
{
	parse_xml("", world.live);
	parse_xml("", world.mirror);
}

static void save_memory(const char *path)
{
	g_hash_table_insert(files, g_strdup(path), g_strdup("memory"));
	world.saved_at = world.latest;
	end_qemu();
}

static void restore_memory(const char *xml)
{
	assert_int_equal(world.saved_at, world.latest);
	start_qemu(xml);
}

static void begin_mirror(int disk, const struct virt_block_copy *copy)
{
	assert_true(copy->is_device ? world.gate_open : world.image[disk]);
	world.mirror[disk] = copy->is_device ? GATE : IMAGE;
	*content(world.mirror[disk], disk) = *content(world.live[disk], disk);
}

static void end_mirror(int disk, bool pivot)
{
	if (pivot)
		world.live[disk] = world.mirror[disk];
	if (pivot && world.defined[disk])
		world.defined[disk] = world.mirror[disk];
	world.mirror[disk] = NOWHERE;
}

CHANGES(virt_define, parse_xml(xml, world.defined), struct virt_conn *conn, const char *xml)
CHANGES(virt_undefine, parse_xml("", world.defined), struct virt_dom *dom)
CHANGES(virt_suspend, world.paused = true, struct virt_dom *dom)
CHANGES(virt_resume, world.paused = false, struct virt_dom *dom)
CHANGES(virt_create_paused, start_qemu(xml), struct virt_conn *conn, const char *xml,
	struct virt_dom **ret_dom)
CHANGES(guest_destroy, end_qemu(), struct virt_dom *dom, const struct virt_info *info,
	struct ferry_deadline deadline)
CHANGES(virt_save_file, save_memory(path), struct virt_dom *dom, const char *path)
CHANGES(virt_restore_file, restore_memory(xml), struct virt_conn *conn, const char *path,
	const char *xml)
CHANGES(virt_block_copy, begin_mirror(target[2] - 'a', copy), struct virt_dom *dom,
	const char *target, const struct virt_block_copy *copy)
CHANGES(virt_block_end, end_mirror(target[2] - 'a', pivot), struct virt_dom *dom,
	const char *target, bool pivot)
RETURNS(int, virt_block_progress, 1, struct virt_dom *dom, const char *target, uint64_t *ret_done,
	uint64_t *ret_total, struct ferry_error *err)
RETURNS(bool, virt_has_never_run, !world.has_run, struct virt_dom *dom)
RETURNS(pid_t, virt_find_instance, world.live[0] ? 1 : 0, const char *domain, const char *uuid)
RETURNS(int, virt_sync_definitions, 0, struct ferry_error *err)
RETURNS(bool, hypervisor_has, true, enum hypervisor_feature feature)
SUCCEEDS(virt_block_flush, struct virt_dom *dom)
SUCCEEDS(virt_check_no_snapshots, struct virt_dom *dom)
SUCCEEDS(virt_check_same_disks, struct virt_dom *dom, const char *xml)
SUCCEEDS(virt_clear_metadata, struct virt_dom *dom)
SUCCEEDS(virt_job_active, struct virt_dom *dom)
SUCCEEDS(guest_register, struct virt_dom *dom, const struct guest_ctx *ctx)
SUCCEEDS(firmware_start_replicator, const char *resource, const char *domain,
	 struct ferry_deadline deadline)

WRAP(void, gate_replicator_stop, const char *resource, struct ferry_deadline deadline)
{
}

/* Images and logical volumes */

static void reset_image(const char *path, bool exists)
{
	const int disk = g_str_has_suffix(path, "1");

	assert_false(world.mirror[disk]);
	world.image[disk] = exists;
	world.data[IMAGE][disk] = 0;
}

static void run_lvm(const char *const *argv)
{
	if (g_str_equal(argv[0], "lvextend"))
		world.grown = true;
	else if (g_str_equal(argv[0], "lvrename"))
		world.renamed[g_str_has_suffix(argv[2], "1")] = strstr(argv[2], "drbd");
}

CHANGES(image_create, reset_image(path, true), const char *path, const char *id)
CHANGES(image_delete, reset_image(path, false), const char *path, const char *id)
CHANGES(run_checked, run_lvm(argv), const char *const *argv, struct ferry_deadline deadline,
	char **ret_out)
RETURNS(bool, image_is_intact, world.image[g_str_has_suffix(path, "1")], const char *path,
	const char *id)
RETURNS(int, io_sync, 0, const char *path)
RETURNS(int, io_make_dirs, 0, const char *path, mode_t mode)
RETURNS(int, io_set_aside, 0, const char *path)
RETURNS(int, symlink, 0, const char *target, const char *path)

WRAP(int, convert_plan_images, struct conversion *conv, const uint64_t *bytes,
     const struct convert_opts *opts, struct ferry_error *err)
{
	for (unsigned int i = 0; i < conv->ndisks; i++)
		strcpy(conv->disks[i].dest, paths[IMAGE][conv->disks[i].target[2] - 'a']);
	return 0;
}

WRAP(int, lvm_report, const char *program, const char *fields, const char *selection,
     struct ferry_deadline deadline, char ***ret_rows, struct ferry_error *err)
{
	const int disk = g_str_has_suffix(selection, "1\"");
	const int extents = disk == 0 && world.grown ? 2 : 1;

	*ret_rows = g_new0(char *, 2);
	if (world.renamed[disk] == (strstr(selection, "drbd") != NULL))
		**ret_rows =
			g_strdup_printf("vg lv -wi-ao %d %d", extents * DISK_BYTES, DISK_BYTES);
	return 0;
}

WRAP(int, blockdev_written, unsigned int major, unsigned int minor, uint64_t *ret_sectors)
{
	*ret_sectors = world.latest;
	return 0;
}

/* DRBD */

static void erase_drbd(void)
{
	assert_true(world.mirror[0] != GATE && world.mirror[1] != GATE);
	memset(world.data[GATE], 0, sizeof world.data[GATE]);
}

static void attach(const struct conversion *conv)
{
	assert_true(world.replica[0]);
	if (conv->step == CONVERT_PREPARE && !conv->instance[0])
		erase_drbd();
	world.gate_open = true;
}

static void operate(bool on_peer, const struct node_op *op)
{
	if (op == &replica_op_create || op == &replica_op_remove)
		world.replica[on_peer] = op == &replica_op_create;
	if (op == &definition_op_create || op == &definition_op_release)
		world.config[on_peer] = op == &definition_op_create;
	if (op == &replica_op_remove)
		erase_drbd();
}

static void update_owner(owner_update_fn update, void *arg, struct owner_record *owner)
{
	assert_true(world.replica[0]);
	*owner = (struct owner_record){ .seq = 1 };
	world.disowned = update(arg, owner, NULL) > 0;
}

CHANGES(node_call, operate(node, op), const char *node, const struct node_op *op,
	struct json_object *args, struct ferry_deadline deadline, struct json_object **ret_reply)
CHANGES(attach_drbd, attach(conv), const struct conversion *conv, const struct convert_opts *opts)
CHANGES(await_replica, world.synchronized = true, const struct conversion *conv,
	const struct convert_opts *opts)
CHANGES(forget_replica, world.synchronized = false, const struct conversion *conv,
	const struct convert_opts *opts)
CHANGES(gate_close, world.gate_open = false, const struct gate_opts *opts)
CHANGES(owner_disk_update, update_owner(update, arg, ret_owner), int minor, owner_update_fn update,
	void *arg, struct ferry_deadline deadline, struct owner_record *ret_owner)
CHANGES(owner_disk_read, ret_record->state = OWNER_ABSENT, int minor,
	struct ferry_deadline deadline, struct owner_reading *ret_record)
SUCCEEDS(await_connection, const struct conversion *conv, struct ferry_deadline deadline,
	 struct drbd_state *ret_state)
SUCCEEDS(init_owner, const struct conversion *conv, struct ferry_deadline deadline)
SUCCEEDS(check_replica_complete, const struct conversion *conv, const struct convert_opts *opts)
SUCCEEDS(drbd_load_module, struct ferry_deadline deadline)
SUCCEEDS(drbd_up, const char *resource, struct ferry_deadline deadline)

WRAP(int, drbd_get_state, const char *resource, struct ferry_deadline deadline,
     struct drbd_state *ret_state, struct ferry_error *err)
{
	*ret_state = (struct drbd_state){ .exists = true, .role = DRBD_PRIMARY, .nvolumes = DISKS };
	ret_state->volumes[0].disk = ret_state->volumes[1].disk = DRBD_UPTODATE;
	return world.replica[0] ? 0 : -ENODEV;
}

/* The cluster */

WRAP(int, resources_read_configuration, struct ferry_deadline deadline, xmlDoc **ret_doc,
     struct ferry_error *err)
{
	g_autofree char *xml = g_strdup_printf(
		"<configuration><resources>"
		"<primitive id='%s' class='ocf' provider='ferry' type='vm'>"
		"<instance_attributes><nvpair name='gate' value='r0'/>"
		"<nvpair name='config' value='/nonexistent/%s.xml'/></instance_attributes>"
		"<meta_attributes><nvpair name='is-managed' value='%s'/></meta_attributes>"
		"</primitive></resources></configuration>",
		world.has_resources ? "vm1" : "other", world.config_moved ? "moved" : "vm1",
		world.managed ? "true" : "false");

	if (world.cib_silent)
		return -ETIMEDOUT;
	return xml_read_doc(xml, strlen(xml), 4096, "CIB", ret_doc, err);
}

/* The agent stops a guest that it can still identify. */
static void remove_resources(void)
{
	if (world.config[0])
		end_qemu();
	world.has_resources = false;
}

CHANGES(resources_hold, world.managed = false, const xmlNode *cib, const struct removal *resources,
	struct ferry_deadline deadline)
CHANGES(resources_release, world.managed = true, const struct removal *resources,
	struct ferry_deadline deadline)
CHANGES(resources_manage, world.managed = true, const struct removal *resources,
	struct ferry_deadline deadline)
CHANGES(removal_run, remove_resources(), const struct removal *removal, bool data_has_left,
	struct ferry_deadline deadline)
SUCCEEDS(resources_disable, const char *id, struct ferry_deadline deadline)
SUCCEEDS(resources_await_idle, struct ferry_deadline deadline)
SUCCEEDS(resources_await_idle_with, resources_condition *condition, const void *arg,
	 struct ferry_deadline deadline)
SUCCEEDS(cluster_get_overlay_note, const char *rsc, struct ferry_deadline deadline, char **ret_note)
