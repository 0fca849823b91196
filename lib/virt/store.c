/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/virt/store.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/checkpoint/store_dir.h"
#include "lib/checkpoint/store_io.h"
#include "lib/owner/disk.h"
#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"
#include "lib/util/xml.h"
#include "lib/virt/virt_priv.h"

#define TRIES 10 /* to find a spelling of the path that nobody else uses now */
#define SPELLINGS 256
#define PIECE (256 * 1024) /* about as much as libvirt sends at once */

struct virt_store {
	const struct virt_api *api;
	virConnectPtr conn;
	virStoragePoolPtr pool;
	char dir[STORE_NAME_SIZE];
};

/*
 * libvirt refuses a second pool of the same path, but an administrator may have one, and other
 * nodes may ask at the same time. It compares the paths as text, so each caller adds a random
 * number of "/." to the path.
 */
static int describe(const char *dir, char **ret_xml, struct ferry_error *err)
{
	char id[NONCE_SIZE], name[NONCE_SIZE + 8], path[STORE_NAME_SIZE + 2 * SPELLINGS + 2];
	xml_autodoc xmlDoc *doc = xmlNewDoc((const xmlChar *)"1.0");
	xmlNode *pool = doc ? xmlNewDocNode(doc, NULL, (const xmlChar *)"pool", NULL) : NULL;
	unsigned int dots;
	int len, r = nonce_generate(id, err);

	if (r < 0)
		return r;
	snprintf(name, sizeof name, "ferry-%s", id);
	sscanf(id, "%2x", &dots);
	len = snprintf(path, sizeof path - 2 * SPELLINGS, "%s", dir);
	for (unsigned int i = 0; i <= dots; i++)
		len += sprintf(path + len, "/.");
	if (!pool)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "out of memory");
	xmlDocSetRootElement(doc, pool);
	xmlNewProp(pool, (const xmlChar *)"type", (const xmlChar *)"dir");
	xmlNewTextChild(pool, NULL, (const xmlChar *)"name", (const xmlChar *)name);
	xmlNewTextChild(xmlNewChild(pool, NULL, (const xmlChar *)"target", NULL), NULL,
			(const xmlChar *)"path", (const xmlChar *)path);
	return xml_print(doc, ret_xml, err);
}

static int open_failed(const struct virt_api *a, const char *dir, struct ferry_error *e)
{
	virErrorPtr err = a->virGetLastError();

	if (err && err->code == VIR_ERR_SYSTEM_ERROR && err->int1 == ENOENT)
		return -ENOENT;
	if (err && err->code == VIR_ERR_NO_SUPPORT)
		return error_set(e, OCF_ERR_GENERIC, EOPNOTSUPP,
				 "libvirt there has no storage driver, by which %s could be read",
				 dir);
	virt_api_error(a, e, "libvirt there cannot read the directory");
	error_context(e, "%s", dir);
	return -EIO;
}

int virt_store_open(struct virt_conn *conn, const char *dir, struct virt_store **ret_s,
		    struct ferry_error *err)
{
	struct virt_store *s = calloc(1, sizeof *s);
	int r = 0;

	if (!s)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "out of memory");
	s->api = conn->api;
	s->conn = conn->conn;
	snprintf(s->dir, sizeof s->dir, "%s", dir);
	for (int i = 0; r == 0 && !s->pool; i++) {
		ferry_autofree char *xml = NULL;

		r = describe(dir, &xml, err);
		if (r == 0)
			s->pool = s->api->virStoragePoolCreateXML(s->conn, xml, 0);
		if (r == 0 && !s->pool &&
		    (i == TRIES || virt_api_errno(s->api) != VIR_ERR_OPERATION_FAILED))
			r = open_failed(s->api, dir, err);
	}
	if (r < 0)
		free(s);
	else
		*ret_s = s;
	return r;
}

void virt_store_close(struct virt_store *s)
{
	if (!s)
		return;
	s->api->virStoragePoolDestroy(s->pool);
	s->api->virStoragePoolFree(s->pool);
	free(s);
}

/* ---- one file ---- */

typedef int (*piece_fn)(void *arg, const void *buf, size_t len, struct ferry_error *err);

static int receive(struct virt_store *s, virStreamPtr st, const char *name, piece_fn take,
		   void *arg, struct ferry_error *err)
{
	ferry_autofree char *buf = malloc(PIECE);
	int n, r = buf ? 0 : error_set(err, OCF_ERR_GENERIC, ENOMEM, "out of memory");

	while (r == 0) {
		n = s->api->virStreamRecv(st, buf, PIECE);
		if (n == 0 && s->api->virStreamFinish(st) == 0)
			return 0;
		r = n > 0 ? take(arg, buf, (size_t)n, err) : virt_api_error(s->api, err, name);
	}
	s->api->virStreamAbort(st);
	return r;
}

static int download(struct virt_store *s, const char *name, piece_fn take, void *arg,
		    struct ferry_error *err)
{
	virStorageVolPtr vol = s->api->virStorageVolLookupByName(s->pool, name);
	virStreamPtr st = vol ? s->api->virStreamNew(s->conn, 0) : NULL;
	int r;

	if (st && s->api->virStorageVolDownload(vol, st, 0, 0, 0) == 0)
		r = receive(s, st, name, take, arg, err);
	else
		r = virt_api_error(s->api, err, name);
	if (r < 0)
		error_context(err, "%s", s->dir);
	if (st)
		s->api->virStreamFree(st);
	if (vol)
		s->api->virStorageVolFree(vol);
	return r;
}

/* ---- manifests ---- */

struct text {
	char *buf;
	size_t len, room;
};

static int take_text(void *arg, const void *buf, size_t len, struct ferry_error *err)
{
	struct text *t = arg;
	size_t room = t->room ? t->room : PIECE;

	if (len > MANIFEST_TEXT_MAX - t->len)
		return error_set(err, OCF_ERR_GENERIC, EBADMSG,
				 "it is no manifest: it has more than %d bytes", MANIFEST_TEXT_MAX);
	while (room < t->len + len)
		room *= 2;
	if (room != t->room) {
		char *more = realloc(t->buf, room);

		if (!more)
			return error_set(err, OCF_ERR_GENERIC, ENOMEM,
					 "no memory to read a manifest");
		t->buf = more;
		t->room = room;
	}
	memcpy(t->buf + t->len, buf, len);
	t->len += len;
	return 0;
}

/* Let P consider the file NAME of the pool, if it is a manifest of DOMAIN. */
static void look_at(struct virt_store *s, const char *name, const char *domain,
		    struct store_pick *p)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	char of[NAME_SIZE], id[NONCE_SIZE];
	struct manifest manifest = { .chunks = NULL };
	struct text t = { NULL, 0, 0 };
	const char *kind;
	int r;

	if (!store_dir_parse(name, of, id, &kind) || strcmp(kind, STORE_SUFFIX_MANIFEST) != 0 ||
	    strcmp(of, domain) != 0 || (p->id && strcmp(p->id, id) != 0))
		return;
	r = download(s, name, take_text, &t, &why);
	if (r == 0)
		r = store_dir_manifest(s->dir, domain, id, t.buf ? t.buf : "", t.len,
				       manifest_from_json, &manifest, &why);
	store_pick_one(p, id, r == 0 ? &manifest : NULL, &why);
	manifest_clear(&manifest);
	free(t.buf);
}

static int find(struct virt_store *s, const char *domain, struct store_pick p,
		struct manifest *ret_m, struct ferry_error *err)
{
	virStorageVolPtr *vols = NULL;
	int n = s->api->virStoragePoolListAllVolumes(s->pool, &vols, 0), r = 0;

	if (n < 0)
		r = virt_api_error(s->api, err, s->dir);
	for (int i = 0; i < n; i++) {
		const char *name = s->api->virStorageVolGetName(vols[i]);

		if (name)
			look_at(s, name, domain, &p);
		s->api->virStorageVolFree(vols[i]);
	}
	free(vols);
	return store_pick_end(&p, r, s->dir, domain, ret_m, err);
}

int virt_store_find(struct virt_store *s, const char *domain, const char *id,
		    struct manifest *ret_m, struct ferry_error *err)
{
	return find(s, domain, (struct store_pick){ .id = id }, ret_m, err);
}

int virt_store_find_for(struct virt_store *s, const char *domain, const char *uuid,
			const struct store_filter *filter, struct manifest *ret_m,
			struct ferry_error *err)
{
	return find(s, domain, (struct store_pick){ .uuid = uuid, .filter = filter }, ret_m, err);
}

/* ---- data ---- */

struct data {
	struct store_writer *n;
	uint64_t left; /* bytes still to come, by the manifest */
	const struct manifest *m;
	struct chunk_codec *codec;
	size_t chunk; /* the one that is arriving */
	unsigned char *buf; /* CHUNK_BYTES for it, then as many to unpack it */
	size_t held;
};

/*
 * libvirt follows symbolic links. Unverified, any file of the other node could be copied to where
 * the store's users can read it.
 */
static int put_chunk(struct data *d, struct ferry_error *err)
{
	const void *unpacked;
	int r = chunk_unpack(d->codec, d->buf, &d->m->chunks[d->chunk],
			     manifest_chunk_len(d->m, d->chunk), d->buf + CHUNK_BYTES, &unpacked,
			     err);

	if (r < 0) {
		error_context(err, "chunk %zu of checkpoint %s is damaged", d->chunk, d->m->id);
		return r;
	}
	return store_put(d->n, d->buf, d->held, err);
}

static int take_data(void *arg, const void *buf, size_t len, struct ferry_error *err)
{
	struct data *d = arg;
	const char *p = buf;
	int r = 0;

	if (len > d->left)
		return error_set(err, OCF_ERR_GENERIC, EBADMSG,
				 "it has more bytes than its manifest names");
	d->left -= len;
	while (r == 0 && len > 0) {
		size_t missing = manifest_padded(d->m->chunks[d->chunk].stored) - d->held;
		size_t some = len < missing ? len : missing;

		memcpy(d->buf + d->held, p, some);
		d->held += some;
		p += some;
		len -= some;
		if (some < missing)
			break;
		if (d->held > 0) /* nothing is stored for a chunk of zeros */
			r = put_chunk(d, err);
		d->chunk++;
		d->held = 0;
	}
	return r;
}

int virt_store_fetch(struct virt_store *s, const struct manifest *manifest,
		     const struct chunk_mac *mac, const char *id, const struct store *to,
		     struct ferry_error *err)
{
	struct data d = { .m = manifest, .left = manifest->stored_bytes };
	struct manifest as = *manifest; /* shares MANIFEST's chunks */
	char name[STORE_FILENAME_SIZE];
	int r = store_begin(to, manifest->domain, id, manifest->stored_bytes, &d.n, err);

	if (r < 0)
		return r;
	snprintf(as.id, sizeof as.id, "%s", id);
	d.buf = store_io_alloc(2 * CHUNK_BYTES);
	d.codec = chunk_codec_new(mac);
	store_dir_name(name, manifest->domain, manifest->id, STORE_SUFFIX_DATA);
	r = d.buf && d.codec
		    ? download(s, name, take_data, &d, err)
		    : error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory to fetch a checkpoint");
	if (r == 0 && d.left > 0)
		r = error_set(err, OCF_ERR_GENERIC, EBADMSG,
			      "%s/%s ends %" PRIu64 " bytes too early", s->dir, name, d.left);
	chunk_codec_free(d.codec);
	free(d.buf);
	if (r == 0)
		return store_commit(d.n, &as, err);
	store_abort(d.n);
	return r;
}

static int delete(struct virt_store *s, const char *domain, const char *id, const char *kind,
		  struct ferry_error *err)
{
	char name[STORE_FILENAME_SIZE];
	virStorageVolPtr vol;
	int r = 0;

	store_dir_name(name, domain, id, kind);
	vol = s->api->virStorageVolLookupByName(s->pool, name);
	if (vol ? s->api->virStorageVolDelete(vol, 0) < 0
		: virt_api_errno(s->api) != VIR_ERR_NO_STORAGE_VOL) {
		r = virt_api_error(s->api, err, name);
		error_context(err, "%s", s->dir);
	}
	if (vol)
		s->api->virStorageVolFree(vol);
	return r;
}

int virt_store_remove(struct virt_store *s, const char *domain, const char *id,
		      struct ferry_error *err)
{
	int r = delete (s, domain, id, STORE_SUFFIX_MANIFEST, err);

	return r < 0 ? r : delete (s, domain, id, STORE_SUFFIX_DATA, err);
}
