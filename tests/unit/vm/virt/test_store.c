/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Remote checkpoint directories, against a fake of libvirt's storage API. */
#include "lib/vm/virt/store.h"
#include "lib/vm/virt/virt_priv.h"
#include "tests/unit/checkpoint/store_kit.h"

#define FILES 8

static struct file {
	char name[200];
	char *data;
	size_t len;
} files[FILES];
static struct file *read_from;
static size_t read_offset;
static int conflicts; /* number of pool creations that fail because the path is in use */
static virError last_error;
static int streams; /* open streams */

static virErrorPtr get_last_error(void)
{
	return &last_error;
}

static virStoragePoolPtr create_pool(virConnectPtr conn, const char *xml, unsigned int flags)
{
	(void)conn;
	assert_int_equal(flags, 0);
	last_error = (virError){ .code = VIR_ERR_OPERATION_FAILED };
	if (conflicts && conflicts-- > 0)
		return NULL;
	last_error = (virError){ .code = VIR_ERR_SYSTEM_ERROR, .int1 = ENOENT };
	if (strstr(xml, "<path>/missing/."))
		return NULL;
	last_error = (virError){ .code = VIR_ERR_NO_SUPPORT };
	if (strstr(xml, "<path>/no-driver/."))
		return NULL;
	assert_non_null(strstr(xml, "<pool type=\"dir\"><name>ferry-"));
	assert_non_null(strstr(xml, "<target><path>/srv/a &lt;b&gt; &amp; c/."));
	return (virStoragePoolPtr)&files;
}

static int release_pool(virStoragePoolPtr pool)
{
	assert_ptr_equal(pool, &files);
	return 0;
}

static int list_vols(virStoragePoolPtr pool, virStorageVolPtr **ret, unsigned int flags)
{
	int n = 0;

	(void)pool;
	(void)flags;
	*ret = calloc(FILES + 1, sizeof **ret);
	for (int i = 0; i < FILES; i++)
		if (files[i].name[0])
			(*ret)[n++] = (virStorageVolPtr)&files[i];
	return n;
}

static virStorageVolPtr lookup_vol(virStoragePoolPtr pool, const char *name)
{
	(void)pool;
	last_error = (virError){ .code = VIR_ERR_NO_STORAGE_VOL };
	for (int i = 0; i < FILES; i++)
		if (strcmp(files[i].name, name) == 0)
			return (virStorageVolPtr)&files[i];
	return NULL;
}

static const char *get_vol_name(virStorageVolPtr vol)
{
	return ((struct file *)vol)->name;
}

static int delete_vol(virStorageVolPtr vol, unsigned int flags)
{
	struct file *f = (struct file *)vol;

	(void)flags;
	free(f->data);
	memset(f, 0, sizeof *f);
	return 0;
}

static int free_vol(virStorageVolPtr vol)
{
	(void)vol;
	return 0;
}

static virStreamPtr new_stream(virConnectPtr conn, unsigned int flags)
{
	(void)conn;
	assert_int_equal(flags, 0);
	streams++;
	return (virStreamPtr)&read_from;
}

static int begin_download(virStorageVolPtr vol, virStreamPtr stream, unsigned long long off,
			  unsigned long long len, unsigned int flags)
{
	(void)stream;
	assert_true(off == 0 && len == 0 && flags == 0);
	read_from = (struct file *)vol;
	read_offset = 0;
	return 0;
}

/* Like libvirt, return unaligned lengths. */
static int stream_recv(virStreamPtr stream, char *buf, size_t size)
{
	size_t left = read_from->len - read_offset, n = left < 65499 ? left : 65499;

	(void)stream;
	assert_true(size >= n);
	memcpy(buf, read_from->data + read_offset, n);
	read_offset += n;
	return (int)n;
}

static int finish_stream(virStreamPtr stream)
{
	(void)stream;
	return 0;
}

static int free_stream(virStreamPtr stream)
{
	(void)stream;
	streams--;
	return 0;
}

static const struct virt_api api = {
	.virGetLastError = get_last_error,
	.virStoragePoolCreateXML = create_pool,
	.virStoragePoolDestroy = release_pool,
	.virStoragePoolFree = release_pool,
	.virStoragePoolListAllVolumes = list_vols,
	.virStorageVolLookupByName = lookup_vol,
	.virStorageVolGetName = get_vol_name,
	.virStorageVolDelete = delete_vol,
	.virStorageVolFree = free_vol,
	.virStorageVolDownload = begin_download,
	.virStreamNew = new_stream,
	.virStreamRecv = stream_recv,
	.virStreamFinish = finish_stream,
	.virStreamAbort = finish_stream,
	.virStreamFree = free_stream,
};
static struct virt_conn conn = { NULL };

static struct virt_store *open_store(void)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct virt_store *store;

	if (virt_store_open(&conn, "/srv/a <b> & c", &store, &err) < 0)
		fail_msg("%s", err.text);
	return store;
}

static void put_file(const char *domain, const char *id, const char *suffix, const void *data,
		     size_t len)
{
	struct file *f = files;

	while (f->name[0])
		f++;
	snprintf(f->name, sizeof f->name, "%s.%s.%s", domain, id, suffix);
	f->data = malloc(len + 1);
	memcpy(f->data, data, len);
	f->len = len;
}

/* Add a remote checkpoint with DATA_LEN bytes of data. */
static void put_checkpoint(const char *domain, const char *id, unsigned int epoch, size_t data_len)
{
	struct manifest manifest = write_chunks(NULL, domain, id, epoch);
	char *text;
	size_t len;

	assert_int_equal(manifest_to_json(&manifest, &text, &len, NULL), 0);
	put_file(domain, id, "json", text, len);
	put_file(domain, id, "ram", block, data_len);
	free(text);
	manifest_clear(&manifest);
}

static void clear_files(void)
{
	for (int i = 0; i < FILES; i++)
		delete_vol((virStorageVolPtr)&files[i], 0);
	assert_int_equal(streams, 0);
}

static void test_open(void **state)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct virt_store *store;

	(void)state;
	assert_int_equal(virt_store_open(&conn, "/missing", &store, &err), -ENOENT);
	assert_int_equal(err.code, 0);
	assert_int_equal(virt_store_open(&conn, "/no-driver", &store, &err), -EOPNOTSUPP);
	assert_non_null(strstr(err.text, "no storage driver"));
	conflicts = 3; /* concurrent access by other nodes */
	virt_store_close(open_store());
	conflicts = 1000;
	error_clear(&err);
	assert_int_equal(virt_store_open(&conn, "/srv/a <b> & c", &store, &err), -EIO);
	assert_true(conflicts > 900);
	conflicts = 0;
}

static void test_find(void **state)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct virt_store *store = open_store();
	struct manifest manifest;

	(void)state;
	assert_int_equal(virt_store_find(store, "vm1", NULL, &manifest, &err), -ENOENT);
	put_checkpoint("vm1", ID_A, 3, 0);
	put_checkpoint("vm1", ID_B, 2, 0);
	put_checkpoint("vm1.x", ID_C, 9, 0);
	put_file("vm1", ID_C, "json", "{\"format\":1}", 12);
	assert_int_equal(virt_store_find(store, "vm1", NULL, &manifest, NULL), 0);
	assert_string_equal(manifest.id, ID_A);
	manifest_clear(&manifest);
	assert_int_equal(virt_store_find(store, "vm1", ID_B, &manifest, NULL), 0);
	assert_string_equal(manifest.id, ID_B);
	manifest_clear(&manifest);
	error_clear(&err);
	assert_int_equal(virt_store_find(store, "vm1", ID_C, &manifest, &err), -EINVAL);
	clear_files();
	/* A manifest under another domain's name is rejected. */
	put_checkpoint("vm2", ID_A, 3, 0);
	strcpy(files[0].name, "vm1." ID_A ".json");
	error_clear(&err);
	assert_int_equal(virt_store_find(store, "vm1", NULL, &manifest, &err), -EBADMSG);
	assert_non_null(strstr(err.text, "renamed or copied"));
	clear_files();
	virt_store_close(store);
}

static int fetch(size_t data_len, struct ferry_error *err)
{
	const struct store local = ck_directory();
	struct virt_store *store = open_store();
	struct manifest manifest;
	int r;

	put_checkpoint("vm1", ID_A, 3, data_len);
	assert_int_equal(virt_store_find(store, "vm1", NULL, &manifest, NULL), 0);
	r = virt_store_fetch(store, &manifest, NULL, ID_B, &local, err);
	manifest_clear(&manifest);
	virt_store_close(store);
	clear_files();
	return r;
}

static void test_fetch(void **state)
{
	const size_t full_size = CHUNK_BYTES + STORE_BLOCK;
	struct ferry_error err = FERRY_ERROR_INIT;
	struct store local = ck_directory();

	(void)state;
	ck_empty_directory();
	assert_int_equal(fetch(full_size - 1, &err), -EBADMSG);
	assert_non_null(strstr(err.text, "is truncated by 1 bytes"));
	error_clear(&err);
	assert_int_equal(fetch(full_size + 1, &err), -EBADMSG);
	assert_non_null(strstr(err.text, "larger than its manifest specifies"));
	assert_int_equal(ck_files(), 0);
	error_clear(&err);
	if (fetch(full_size, &err) < 0)
		fail_msg("%s", err.text);
	assert_found(&local, "vm1", NULL, ID_B); /* also verifies every chunk */
	assert_int_equal(ck_files(), 2);
	ck_empty_directory();
}

/* The remote data file is a symbolic link to some other file of the same size. */
static void test_fetch_other_file(void **state)
{
	const struct store local = ck_directory();
	struct virt_store *store = open_store();
	struct manifest manifest;

	(void)state;
	put_checkpoint("vm1", ID_A, 3, CHUNK_BYTES + STORE_BLOCK);
	memcpy(files[1].data, "secret", 6);
	assert_int_equal(virt_store_find(store, "vm1", NULL, &manifest, NULL), 0);
	assert_int_equal(virt_store_fetch(store, &manifest, NULL, ID_B, &local, NULL), -EBADMSG);
	assert_int_equal(ck_files(), 0);
	manifest_clear(&manifest);
	virt_store_close(store);
	clear_files();
}

static void test_remove(void **state)
{
	struct virt_store *store = open_store();
	struct manifest manifest;

	(void)state;
	put_checkpoint("vm1", ID_A, 3, 10);
	put_checkpoint("vm1", ID_B, 2, 10);
	assert_int_equal(virt_store_remove(store, "vm1", ID_A, NULL), 0);
	assert_int_equal(virt_store_remove(store, "vm1", ID_A, NULL), 0);
	assert_int_equal(virt_store_find(store, "vm1", NULL, &manifest, NULL), 0);
	assert_string_equal(manifest.id, ID_B);
	manifest_clear(&manifest);
	assert_null(lookup_vol(NULL, "vm1." ID_A ".ram"));
	virt_store_close(store);
	clear_files();
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_open),   cmocka_unit_test(test_find),
		cmocka_unit_test(test_fetch),  cmocka_unit_test(test_fetch_other_file),
		cmocka_unit_test(test_remove),
	};

	libvirt = api;
	return cmocka_run_group_tests_name("virt_store", tests, ck_setup, ck_teardown);
}
