/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The keys that sign checkpoints. */
#include "lib/checkpoint/keyring.h"

#include <errno.h>
#include <string.h>

#include "lib/cluster/pacemaker.h"
#include "lib/owner/disk.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/secret.h"
#include "lib/util/xml.h"

#define AUTHKEY "/etc/corosync/authkey"
#define OLD_AUTHKEY "/etc/ferry/authkey.old"

/* Values of the manifest's "key". */
#define KEY_COROSYNC "corosync"
#define KEY_CIB "cib"

/*
 * The secret is kept in a resource template, for the reasons in lib/owner/cib.h. Its attribute is
 * called "password" because crm_report(8) masks those named passw*.
 */
#define TEMPLATE "ferry-checkpoint-key"
#define TEMPLATE_XML \
	"<template id='" TEMPLATE "' class='ocf' provider='ferry' type='vm'>" \
	"<meta_attributes id='" TEMPLATE "-meta'>" \
	"<nvpair id='" TEMPLATE "-meta-password' name='password' value='%s'/>" \
	"</meta_attributes></template>"
#define SECRET_XPATH \
	"/cib/configuration/resources/template[@id='" TEMPLATE "']//nvpair[@name='password']"

/*
 * The loaders return 1 with the key, 0 if there is none, or -errno. A key that cannot be read gives
 * -ENOKEY, because callers would blame the checkpoint for codes such as -EINVAL or -EPERM.
 */
static int load_file(const char *path, struct signing_key *ret_key, struct ferry_error *err)
{
	ferry_cleanup(secret_clear) struct secret secret = { NULL, 0 };
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = secret_read(path, &secret, &cause);

	if (r == -ENOENT)
		return 0;
	if (r < 0)
		return error_copy_as(err, ENOKEY, &cause);
	r = signature_derive(secret.bytes, secret.len, ret_key, err);
	return r < 0 ? r : 1;
}

static int load_cib(struct ferry_deadline deadline, struct signing_key *ret_key,
		    struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	xml_autodoc xmlDoc *doc = NULL;
	char secret[NONCE_SIZE] = "";
	int r;

	if (pacemaker_query(NULL, SECRET_XPATH, deadline, &doc, &cause) < 0)
		return error_set(err, cause.code, ENOKEY, "template " TEMPLATE ": %s", cause.text);
	if (!doc)
		return 0;
	if (xml_attr(xmlDocGetRootElement(doc), "value", secret, sizeof secret, NULL) < 0 ||
	    !nonce_valid(secret))
		return error_fail(err, ENOKEY,
				  "template " TEMPLATE " has no valid key; restore or delete it");
	r = signature_derive(secret, NONCE_LEN, ret_key, err);
	return r < 0 ? r : 1;
}

/* If two nodes race, one succeeds, and both use its secret. */
static int create_in_cib(struct ferry_deadline deadline, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	char secret[NONCE_SIZE], xml[sizeof TEMPLATE_XML + NONCE_LEN];
	int r = nonce_generate(secret, err);

	if (r < 0)
		return r;
	snprintf(xml, sizeof xml, TEMPLATE_XML, secret);
	r = pacemaker_create("resources", xml, deadline, &cause);
	if (r < 0 && r != -ESTALE)
		return error_set(err, cause.code, ENOKEY, "template " TEMPLATE ": %s", cause.text);
	return 0;
}

static int load_or_create_cib(struct ferry_deadline deadline, struct signing_key *ret_key,
			      struct ferry_error *err)
{
	int r = load_cib(deadline, ret_key, err);

	if (r != 0)
		return r;
	r = create_in_cib(deadline, err);
	if (r < 0)
		return r;
	return load_cib(deadline, ret_key, err);
}

int keyring_check(struct ferry_error *err)
{
	struct signing_key key;
	int r = load_file(AUTHKEY, &key, err);

	return r < 0 ? r : 0;
}

void keyring_prepare(struct ferry_deadline deadline)
{
	struct signing_key key;

	if (load_file(AUTHKEY, &key, NULL) == 0)
		call_or_warn(load_or_create_cib, deadline, &key);
}

int keyring_choose(struct manifest *manifest, struct ferry_deadline deadline,
		   struct signing_key *ret_key, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = load_file(AUTHKEY, ret_key, &cause);

	strcpy(manifest->key, r > 0 ? KEY_COROSYNC : KEY_CIB);
	if (r > 0)
		return 0;
	if (r < 0)
		log_warning("%s; signing the checkpoint with the key in the CIB", cause.text);
	if (load_or_create_cib(deadline, ret_key, err) > 0)
		return 0;
	/* If the call has failed, ERR keeps that cause. Otherwise the new secret is gone again. */
	r = error_fail(err, ENOKEY, TEMPLATE " was removed from the CIB");
	return error_wrap(err, r,
			  "no key to sign a checkpoint (corosync-keygen creates " AUTHKEY ")");
}

static int matches_file(const char *path, const struct manifest *manifest,
			struct signing_key *ret_key, struct ferry_error *err)
{
	int r = load_file(path, ret_key, err);

	if (r <= 0)
		return r;
	return signature_matches(ret_key, manifest, err);
}

int keyring_verify(const struct manifest *manifest, struct ferry_deadline deadline,
		   struct signing_key *ret_key, struct ferry_error *err)
{
	const bool in_cib = strcmp(manifest->key, KEY_CIB) == 0;
	int r;

	if (!manifest->signature[0])
		return error_fail(err, EBADMSG,
				  "checkpoint %s has no signature: forged, or from an older Ferry",
				  manifest->id);
	if (in_cib) {
		r = load_cib(deadline, ret_key, err);
		if (r > 0)
			r = signature_matches(ret_key, manifest, err);
	} else {
		r = matches_file(AUTHKEY, manifest, ret_key, err);
		if (r == 0)
			r = matches_file(OLD_AUTHKEY, manifest, ret_key, err);
	}
	if (r == 0)
		return error_fail(err, EBADMSG,
				  "checkpoint %s has a bad signature: modified, or saved with "
				  "another %s",
				  manifest->id, in_cib ? TEMPLATE " in the CIB" : AUTHKEY);
	return r < 0 ? r : 0;
}

int keyring_accepts(const void *deadline, const struct manifest *manifest, struct ferry_error *err)
{
	struct signing_key key;
	int r = keyring_verify(manifest, *(const struct ferry_deadline *)deadline, &key, err);

	if (r == -EBADMSG)
		return r;
	return error_ignore(err);
}
