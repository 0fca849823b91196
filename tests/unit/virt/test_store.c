/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Another node's directory of checkpoints, whatever its libvirt may say; libvirt's storage API is
 * played here. */
#include "lib/virt/store.h"
#include "lib/virt/virt_priv.h"
#include "tests/unit/checkpoint/store_kit.h"

#define FILES 8

static struct file {
	char name[200];
	char *data;
	size_t len;
} files[FILES];
static struct file *read_from;
static size_t read_at;
static int conflicts; /* pools that are refused because another has their path */
static virError last;
static int streams; /* that are open */

static virErrorPtr get_last_error(void)
{
	return &last;
}

static virStoragePoolPtr create_pool(virConnectPtr conn, const char *xml, unsigned int flags)
{
	(void)conn;
	assert_int_equal(flags, 0);
	last = (virError){ .code = VIR_ERR_OPERATION_FAILED };
	if (conflicts && conflicts-- > 0)
		return NULL;
	last = (virError){ .code = VIR_ERR_SYSTEM_ERROR, .int1 = ENOENT };
	if (strstr(xml, "<path>/missing/."))
		return NULL;
	last = (virError){ .code = VIR_ERR_NO_SUPPORT };
	if (strstr(xml, "<path>/no-driver/."))
		return NULL;
	assert_non_null(strstr(xml, "<pool type=\"dir\"><name>ferry-"));
	assert_non_null(strstr(xml, "<target><path>/srv/a &lt;b&gt; &amp; c/."));
	return (virStoragePoolPtr)&files;
}

static int pool_done(virStoragePoolPtr pool)
{
	assert_ptr_equal(pool, &files);
	return 0;
}

static int list(virStoragePoolPtr pool, virStorageVolPtr **ret, unsigned int flags)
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

static virStorageVolPtr look_up(virStoragePoolPtr pool, const char *name)
{
	(void)pool;
	last = (virError){ .code = VIR_ERR_NO_STORAGE_VOL };
	for (int i = 0; i < FILES; i++)
		if (strcmp(files[i].name, name) == 0)
			return (virStorageVolPtr)&files[i];
	return NULL;
}

static const char *name_of(virStorageVolPtr vol)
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

static int vol_done(virStorageVolPtr vol)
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

static int begin_download(virStorageVolPtr vol, virStreamPtr st, unsigned long long off,
			  unsigned long long len, unsigned int flags)
{
	(void)st;
	assert_true(off == 0 && len == 0 && flags == 0);
	read_from = (struct file *)vol;
	read_at = 0;
	return 0;
}

/* In pieces of no round length, as libvirt's. */
static int receive_some(virStreamPtr st, char *buf, size_t size)
{
	size_t left = read_from->len - read_at, n = left < 65499 ? left : 65499;

	(void)st;
	assert_true(size >= n);
	memcpy(buf, read_from->data + read_at, n);
	read_at += n;
	return (int)n;
}

static int stream_ends(virStreamPtr st)
{
	(void)st;
	return 0;
}

static int stream_done(virStreamPtr st)
{
	(void)st;
	streams--;
	return 0;
}

static const struct virt_api api = {
	.virGetLastError = get_last_error,
	.virStoragePoolCreateXML = create_pool,
	.virStoragePoolDestroy = pool_done,
	.virStoragePoolFree = pool_done,
	.virStoragePoolListAllVolumes = list,
	.virStorageVolLookupByName = look_up,
	.virStorageVolGetName = name_of,
	.virStorageVolDelete = delete_vol,
	.virStorageVolFree = vol_done,
	.virStorageVolDownload = begin_download,
	.virStreamNew = new_stream,
	.virStreamRecv = receive_some,
	.virStreamFinish = stream_ends,
	.virStreamAbort = stream_ends,
	.virStreamFree = stream_done,
};
static struct virt_conn conn = { &api, NULL };

static struct virt_store *opened(void)
{
	struct ferry_error e = FERRY_ERROR_INIT;
	struct virt_store *s;

	if (virt_store_open(&conn, "/srv/a <b> & c", &s, &e) < 0)
		fail_msg("%s", e.text);
	return s;
}

static void put_file(const char *domain, const char *id, const char *kind, const void *data,
		     size_t len)
{
	struct file *f = files;

	while (f->name[0])
		f++;
	snprintf(f->name, sizeof f->name, "%s.%s.%s", domain, id, kind);
	f->data = malloc(len + 1);
	memcpy(f->data, data, len);
	f->len = len;
}

/* A whole checkpoint there; DATA_LEN of its data. */
static void put_checkpoint(const char *domain, const char *id, unsigned int epoch, size_t data_len)
{
	struct manifest m = write_chunks(NULL, domain, id, epoch);
	char *text;
	size_t len;

	assert_int_equal(manifest_to_json(&m, &text, &len, NULL), 0);
	put_file(domain, id, "json", text, len);
	put_file(domain, id, "ram", block, data_len);
	free(text);
	manifest_clear(&m);
}

static void clear_files(void)
{
	for (int i = 0; i < FILES; i++)
		delete_vol((virStorageVolPtr)&files[i], 0);
	assert_int_equal(streams, 0);
}

static void test_open(void **state)
{
	struct ferry_error e = FERRY_ERROR_INIT;
	struct virt_store *s;

	(void)state;
	assert_int_equal(virt_store_open(&conn, "/missing", &s, &e), -ENOENT);
	assert_int_equal(e.code, 0);
	assert_int_equal(virt_store_open(&conn, "/no-driver", &s, &e), -EOPNOTSUPP);
	assert_non_null(strstr(e.text, "no storage driver"));
	conflicts = 3; /* others ask at the same time */
	virt_store_close(opened());
	conflicts = 1000;
	error_clear(&e);
	assert_int_equal(virt_store_open(&conn, "/srv/a <b> & c", &s, &e), -EIO);
	assert_true(conflicts > 900);
	conflicts = 0;
}

static void test_find(void **state)
{
	struct ferry_error e = FERRY_ERROR_INIT;
	struct virt_store *s = opened();
	struct manifest m;

	(void)state;
	assert_int_equal(virt_store_find(s, "vm1", NULL, &m, &e), -ENOENT);
	put_checkpoint("vm1", ID_A, 3, 0);
	put_checkpoint("vm1", ID_B, 2, 0);
	put_checkpoint("vm1.x", ID_C, 9, 0);
	put_file("vm1", ID_C, "json", "{\"format\":1}", 12);
	assert_int_equal(virt_store_find(s, "vm1", NULL, &m, NULL), 0);
	assert_string_equal(m.id, ID_A);
	manifest_clear(&m);
	assert_int_equal(virt_store_find(s, "vm1", ID_B, &m, NULL), 0);
	assert_string_equal(m.id, ID_B);
	manifest_clear(&m);
	error_clear(&e);
	assert_int_equal(virt_store_find(s, "vm1", ID_C, &m, &e), -EINVAL);
	clear_files();
	/* Under another's name it is none. */
	put_checkpoint("vm2", ID_A, 3, 0);
	strcpy(files[0].name, "vm1." ID_A ".json");
	error_clear(&e);
	assert_int_equal(virt_store_find(s, "vm1", NULL, &m, &e), -EBADMSG);
	assert_non_null(strstr(e.text, "renamed or copied"));
	clear_files();
	virt_store_close(s);
}

static int fetch(size_t data_len, struct ferry_error *e)
{
	const struct store here = ck_directory();
	struct virt_store *s = opened();
	struct manifest m;
	int r;

	put_checkpoint("vm1", ID_A, 3, data_len);
	assert_int_equal(virt_store_find(s, "vm1", NULL, &m, NULL), 0);
	r = virt_store_fetch(s, &m, NULL, ID_B, &here, e);
	manifest_clear(&m);
	virt_store_close(s);
	clear_files();
	return r;
}

static void test_fetch(void **state)
{
	const size_t whole = CHUNK_BYTES + STORE_BLOCK;
	struct ferry_error e = FERRY_ERROR_INIT;
	struct store here = ck_directory();

	(void)state;
	ck_empty_directory();
	assert_int_equal(fetch(whole - 1, &e), -EBADMSG);
	assert_non_null(strstr(e.text, "ends 1 bytes too early"));
	error_clear(&e);
	assert_int_equal(fetch(whole + 1, &e), -EBADMSG);
	assert_non_null(strstr(e.text, "more bytes than its manifest names"));
	assert_int_equal(ck_files(), 0);
	error_clear(&e);
	if (fetch(whole, &e) < 0)
		fail_msg("%s", e.text);
	assert_found(&here, "vm1", NULL, ID_B); /* and every chunk is as it was */
	assert_int_equal(ck_files(), 2);
	ck_empty_directory();
}

/* The data file there is a symbolic link to some other file of the same size. */
static void test_fetch_other_file(void **state)
{
	const struct store here = ck_directory();
	struct virt_store *s = opened();
	struct manifest m;

	(void)state;
	put_checkpoint("vm1", ID_A, 3, CHUNK_BYTES + STORE_BLOCK);
	memcpy(files[1].data, "secret", 6);
	assert_int_equal(virt_store_find(s, "vm1", NULL, &m, NULL), 0);
	assert_int_equal(virt_store_fetch(s, &m, NULL, ID_B, &here, NULL), -EBADMSG);
	assert_int_equal(ck_files(), 0);
	manifest_clear(&m);
	virt_store_close(s);
	clear_files();
}

static void test_remove(void **state)
{
	struct virt_store *s = opened();
	struct manifest m;

	(void)state;
	put_checkpoint("vm1", ID_A, 3, 10);
	put_checkpoint("vm1", ID_B, 2, 10);
	assert_int_equal(virt_store_remove(s, "vm1", ID_A, NULL), 0);
	assert_int_equal(virt_store_remove(s, "vm1", ID_A, NULL), 0);
	assert_int_equal(virt_store_find(s, "vm1", NULL, &m, NULL), 0);
	assert_string_equal(m.id, ID_B);
	manifest_clear(&m);
	assert_null(look_up(NULL, "vm1." ID_A ".ram"));
	virt_store_close(s);
	clear_files();
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_open),   cmocka_unit_test(test_find),
		cmocka_unit_test(test_fetch),  cmocka_unit_test(test_fetch_other_file),
		cmocka_unit_test(test_remove),
	};

	return cmocka_run_group_tests_name("virt_store", tests, ck_setup, ck_teardown);
}
