/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Remote checkpoint directories, accessed as libvirt storage pools. */
#include "lib/vm/virt/store.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/checkpoint/store_dir.h"
#include "lib/checkpoint/store_io.h"
#include "lib/owner/disk.h"
#include "lib/util/cleanup.h"
#include "lib/vm/virt/virt_priv.h"

#define POOL_RETRIES 10 /* to find an unused variant of the path */
#define POOL_XML "<pool type=\"dir\"><name>ferry-%s</name><target><path>%s</path></target></pool>"
#define RECV_SIZE (256 * 1024) /* about as much as libvirt sends at once */

struct virt_store {
	virConnectPtr conn;
	virStoragePoolPtr pool;
	char dir[STORE_NAME_SIZE];
};

/*
 * libvirt rejects a second pool with the same path, and the administrator or another node may have
 * one. It compares paths as strings, so append a random number of "/." components.
 */
static int format_pool_xml(const char *dir, char **ret_xml, struct ferry_error *err)
{
	g_autoptr(GString) path = g_string_new(dir);
	char id[NONCE_SIZE];
	unsigned int dots;
	int r = nonce_generate(id, err);

	if (r < 0)
		return r;
	sscanf(id, "%2x", &dots);
	for (unsigned int i = 0; i <= dots; i++)
		g_string_append(path, "/.");
	*ret_xml = g_markup_printf_escaped(POOL_XML, id, path->str);
	return 0;
}

static int report_pool_error(const char *dir, struct ferry_error *err)
{
	virErrorPtr error = libvirt.virGetLastError();

	if (error && error->code == VIR_ERR_SYSTEM_ERROR && error->int1 == ENOENT)
		return -ENOENT;
	if (error && error->code == VIR_ERR_NO_SUPPORT)
		return error_fail(err, EOPNOTSUPP,
				  "cannot read %s: remote libvirt has no storage driver", dir);
	virt_api_error(err, "remote libvirt cannot read the directory");
	return error_wrap(err, -EIO, "%s", dir);
}

int virt_store_open(struct virt_conn *conn, const char *dir, struct virt_store **ret_store,
		    struct ferry_error *err)
{
	ferry_autofree struct virt_store *store = g_new0(struct virt_store, 1);

	store->conn = conn->conn;
	snprintf(store->dir, sizeof store->dir, "%s", dir);
	for (int i = 0;; i++) {
		ferry_autofree char *xml = NULL;
		int r = format_pool_xml(dir, &xml, err);

		if (r < 0)
			return r;
		store->pool = libvirt.virStoragePoolCreateXML(store->conn, xml, 0);
		if (store->pool)
			break;
		if (i == POOL_RETRIES || virt_api_errno() != VIR_ERR_OPERATION_FAILED)
			return report_pool_error(dir, err);
	}
	*ret_store = take_ptr(store);
	return 0;
}

void virt_store_close(struct virt_store *store)
{
	if (!store)
		return;
	libvirt.virStoragePoolDestroy(store->pool);
	libvirt.virStoragePoolFree(store->pool);
	free(store);
}

typedef int (*sink_fn)(void *arg, const void *buf, size_t len, struct ferry_error *err);

static int receive_stream(virStreamPtr stream, const char *name, sink_fn sink, void *arg,
			  struct ferry_error *err)
{
	ferry_autofree char *buf = g_malloc(RECV_SIZE);
	int n, r = 0;

	while (r == 0) {
		n = libvirt.virStreamRecv(stream, buf, RECV_SIZE);
		if (n == 0 && libvirt.virStreamFinish(stream) == 0)
			return 0;
		if (n > 0)
			r = sink(arg, buf, (size_t)n, err);
		else
			r = virt_api_error(err, name);
	}
	libvirt.virStreamAbort(stream);
	return r;
}

static int download(struct virt_store *store, const char *name, sink_fn sink, void *arg,
		    struct ferry_error *err)
{
	virt_autovol virStorageVolPtr vol = libvirt.virStorageVolLookupByName(store->pool, name);
	virStreamPtr stream = vol ? libvirt.virStreamNew(store->conn, 0) : NULL;
	int r;

	if (stream && libvirt.virStorageVolDownload(vol, stream, 0, 0, 0) == 0)
		r = receive_stream(stream, name, sink, arg, err);
	else
		r = virt_api_error(err, name);
	if (r < 0)
		error_context(err, "%s", store->dir);
	if (stream)
		libvirt.virStreamFree(stream);
	return r;
}

struct text_buffer {
	char *buf;
	size_t len, capacity;
};

static int manifest_sink(void *arg, const void *buf, size_t len, struct ferry_error *err)
{
	struct text_buffer *text = arg;
	size_t capacity = text->capacity ? text->capacity : RECV_SIZE;

	if (len > MANIFEST_TEXT_MAX - text->len)
		return error_fail(err, EBADMSG, "manifest is larger than %d bytes",
				  MANIFEST_TEXT_MAX);
	while (capacity < text->len + len)
		capacity *= 2;
	if (capacity != text->capacity) {
		char *grown = realloc(text->buf, capacity);

		if (!grown)
			return error_fail(err, ENOMEM, "out of memory reading a manifest");
		text->buf = grown;
		text->capacity = capacity;
	}
	memcpy(text->buf + text->len, buf, len);
	text->len += len;
	return 0;
}

/*
 * Offer volume NAME to PICK if it is a manifest of DOMAIN. If libvirt cannot download it, the whole
 * search fails, because that manifest may be the newest.
 */
static int consider_volume(struct virt_store *store, const char *name, const char *domain,
			   struct store_pick *pick, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	char file_domain[NAME_SIZE], id[NONCE_SIZE];
	struct manifest manifest = { .chunks = NULL };
	struct text_buffer text = { NULL, 0, 0 };
	const char *suffix;
	int r;

	if (!store_dir_parse(name, file_domain, id, &suffix) ||
	    strcmp(suffix, STORE_SUFFIX_MANIFEST) != 0 || strcmp(file_domain, domain) != 0 ||
	    (pick->id && strcmp(pick->id, id) != 0))
		return 0;
	r = download(store, name, manifest_sink, &text, &cause);
	if (r == -EIO) {
		free(text.buf);
		return error_copy_as(err, EIO, &cause);
	}
	if (r == 0)
		r = store_dir_manifest(store->dir, domain, id, text.buf ? text.buf : "", text.len,
				       manifest_from_json, &manifest, &cause);
	store_pick_one(pick, id, r == 0 ? &manifest : NULL, &cause);
	manifest_clear(&manifest);
	free(text.buf);
	return 0;
}

static int find_manifest(struct virt_store *store, const char *domain, struct store_pick pick,
			 struct manifest *ret_manifest, struct ferry_error *err)
{
	virStorageVolPtr *vols = NULL;
	int n = libvirt.virStoragePoolListAllVolumes(store->pool, &vols, 0), r = 0;

	if (n < 0)
		r = virt_api_error(err, store->dir);
	for (int i = 0; i < n; i++) {
		const char *name = libvirt.virStorageVolGetName(vols[i]);

		if (name && r == 0)
			r = consider_volume(store, name, domain, &pick, err);
		libvirt.virStorageVolFree(vols[i]);
	}
	free(vols);
	return store_pick_end(&pick, r, store->dir, domain, ret_manifest, err);
}

int virt_store_find(struct virt_store *store, const char *domain, const char *id,
		    struct manifest *ret_manifest, struct ferry_error *err)
{
	return find_manifest(store, domain, (struct store_pick){ .id = id }, ret_manifest, err);
}

int virt_store_find_for(struct virt_store *store, const char *domain, const char *uuid,
			const struct store_filter *filter, struct manifest *ret_manifest,
			struct ferry_error *err)
{
	return find_manifest(store, domain, (struct store_pick){ .uuid = uuid, .filter = filter },
			     ret_manifest, err);
}

struct fetch_state {
	struct store_writer *writer;
	uint64_t left; /* bytes still expected */
	const struct manifest *manifest;
	struct chunk_codec *codec;
	size_t chunk; /* index of the chunk being received */
	unsigned char *buf; /* CHUNK_BYTES to receive it, and as many to unpack it */
	size_t buffered;
};

/*
 * Verify a chunk before storing it. libvirt follows symbolic links, so without this check any file
 * of the other node could be copied to where the store's users can read it.
 */
static int verify_and_store_chunk(struct fetch_state *fetch, struct ferry_error *err)
{
	const void *unpacked;
	int r = chunk_unpack(fetch->codec, fetch->buf, &fetch->manifest->chunks[fetch->chunk],
			     manifest_chunk_len(fetch->manifest, fetch->chunk),
			     fetch->buf + CHUNK_BYTES, &unpacked, err);

	if (r < 0)
		return error_wrap(err, r, "chunk %zu of checkpoint %s is damaged", fetch->chunk,
				  fetch->manifest->id);
	return store_put(fetch->writer, fetch->buf, fetch->buffered, err);
}

static int data_sink(void *arg, const void *buf, size_t len, struct ferry_error *err)
{
	struct fetch_state *fetch = arg;
	const char *pos = buf;
	int r = 0;

	if (len > fetch->left)
		return error_fail(err, EBADMSG, "data is larger than its manifest specifies");
	fetch->left -= len;
	while (r == 0 && len > 0) {
		size_t missing = manifest_padded(fetch->manifest->chunks[fetch->chunk].stored) -
				 fetch->buffered;
		size_t count = MIN(len, missing);

		memcpy(fetch->buf + fetch->buffered, pos, count);
		fetch->buffered += count;
		pos += count;
		len -= count;
		if (count < missing)
			break;
		if (fetch->buffered > 0) /* nothing is stored for a chunk of zeros */
			r = verify_and_store_chunk(fetch, err);
		fetch->chunk++;
		fetch->buffered = 0;
	}
	return r;
}

int virt_store_fetch(struct virt_store *store, const struct manifest *manifest,
		     const struct chunk_mac *mac, const char *id, const struct store *dest,
		     struct ferry_error *err)
{
	struct fetch_state fetch = { .manifest = manifest, .left = manifest->stored_bytes };
	struct manifest copy = *manifest; /* shares MANIFEST's chunks */
	char name[STORE_FILENAME_SIZE];
	int r = store_begin(dest, manifest->domain, id, manifest->stored_bytes, &fetch.writer, err);

	if (r < 0)
		return r;
	snprintf(copy.id, sizeof copy.id, "%s", id);
	fetch.buf = store_io_alloc(2 * CHUNK_BYTES);
	fetch.codec = chunk_codec_new(mac);
	store_dir_name(name, manifest->domain, manifest->id, STORE_SUFFIX_DATA);
	if (fetch.buf && fetch.codec)
		r = download(store, name, data_sink, &fetch, err);
	else
		r = error_fail(err, ENOMEM, "out of memory fetching a checkpoint");
	if (r == 0 && fetch.left > 0)
		r = error_fail(err, EBADMSG, "%s/%s is truncated by %" PRIu64 " bytes", store->dir,
			       name, fetch.left);
	chunk_codec_free(fetch.codec);
	free(fetch.buf);
	if (r == 0)
		return store_commit(fetch.writer, &copy, err);
	store_abort(fetch.writer);
	return r;
}

static int delete_volume(struct virt_store *store, const char *domain, const char *id,
			 const char *suffix, struct ferry_error *err)
{
	char name[STORE_FILENAME_SIZE];
	virt_autovol virStorageVolPtr vol = NULL;

	store_dir_name(name, domain, id, suffix);
	vol = libvirt.virStorageVolLookupByName(store->pool, name);
	if (!vol && virt_api_errno() == VIR_ERR_NO_STORAGE_VOL)
		return 0;
	if (!vol || libvirt.virStorageVolDelete(vol, 0) < 0)
		return error_wrap(err, virt_api_error(err, name), "%s", store->dir);
	return 0;
}

int virt_store_remove(struct virt_store *store, const char *domain, const char *id,
		      struct ferry_error *err)
{
	int r = delete_volume(store, domain, id, STORE_SUFFIX_MANIFEST, err);

	if (r < 0)
		return r;
	return delete_volume(store, domain, id, STORE_SUFFIX_DATA, err);
}

struct file_buffer {
	GByteArray *bytes;
	size_t max;
};

static int file_sink(void *arg, const void *buf, size_t len, struct ferry_error *err)
{
	const struct file_buffer *file = arg;

	if (len > file->max - file->bytes->len)
		return error_fail(err, EFBIG, "a file is larger than %zu bytes", file->max);
	g_byte_array_append(file->bytes, buf, (unsigned int)len);
	return 0;
}

int virt_read_file(struct virt_conn *conn, const char *path, size_t max, GBytes **ret_bytes,
		   struct ferry_error *err)
{
	g_autofree char *dir = g_path_get_dirname(path), *name = g_path_get_basename(path);
	g_autoptr(GByteArray) bytes = g_byte_array_new();
	virt_autostore struct virt_store *store = NULL;
	virt_autovol virStorageVolPtr vol = NULL;
	int r = virt_store_open(conn, dir, &store, err);

	*ret_bytes = NULL;
	if (r < 0)
		return r == -ENOENT ? 0 : r;
	vol = libvirt.virStorageVolLookupByName(store->pool, name);
	if (!vol && virt_api_errno() == VIR_ERR_NO_STORAGE_VOL)
		return 0;
	r = download(store, name, file_sink, &(struct file_buffer){ bytes, max }, err);
	if (r == 0)
		*ret_bytes = g_byte_array_free_to_bytes(take_ptr(bytes));
	return r;
}
