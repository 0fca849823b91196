/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/transfer/channel_tls.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/util/deadline.h"
#include "lib/util/ocf.h"

#define IDENTITY "ferry"
/* AES-128 first: it is the fastest with hardware support, and ChaCha20 without. */
#define PRIORITY \
	"NONE:+VERS-TLS1.3:+ECDHE-PSK:+DHE-PSK:+AES-128-GCM:+CHACHA20-POLY1305:+AES-256-GCM:+" \
	"AEAD:+SIGN-ALL:" \
	"+GROUP-X25519:+GROUP-SECP256R1"
#define RECORD 16384

struct tls {
	gnutls_session_t session;
	gnutls_psk_server_credentials_t server;
	gnutls_psk_client_credentials_t client;
	struct transfer_key key;
	int fd;
	struct ferry_deadline look; /* by when a reading call must return */
	bool more; /* another record follows at once: let the kernel put them together */
};

static int give_key(gnutls_session_t session, const char *user, gnutls_datum_t *ret_key)
{
	const struct tls *t = gnutls_session_get_ptr(session);

	if (strcmp(user, IDENTITY) != 0)
		return -1;
	ret_key->data = gnutls_malloc(KEY_BYTES);
	if (!ret_key->data)
		return -1;
	memcpy(ret_key->data, t->key.bytes, KEY_BYTES);
	ret_key->size = KEY_BYTES;
	return 0;
}

static ssize_t push(gnutls_transport_ptr_t arg, const giovec_t *iov, int n)
{
	const struct tls *t = arg;
	const struct msghdr m = { .msg_iov = (struct iovec *)iov, .msg_iovlen = (size_t)n };

	return sendmsg(t->fd, &m, MSG_NOSIGNAL | (t->more ? MSG_MORE : 0));
}

/* GnuTLS reads until a record is complete, and each byte restarts the socket's time-out: so the
 * time is limited here. */
static ssize_t pull(gnutls_transport_ptr_t arg, void *buf, size_t len)
{
	const struct tls *t = arg;

	if (deadline_passed(t->look)) {
		errno = EAGAIN;
		return -1;
	}
	return recv(t->fd, buf, len, 0);
}

static int set_key(struct tls *t, bool server)
{
	const gnutls_datum_t key = { t->key.bytes, KEY_BYTES };
	int r;

	if (!server) {
		r = gnutls_psk_allocate_client_credentials(&t->client);
		if (r >= 0)
			r = gnutls_psk_set_client_credentials(t->client, IDENTITY, &key,
							      GNUTLS_PSK_KEY_RAW);
		return r < 0 ? r : gnutls_credentials_set(t->session, GNUTLS_CRD_PSK, t->client);
	}
	r = gnutls_psk_allocate_server_credentials(&t->server);
	if (r < 0)
		return r;
	gnutls_psk_set_server_credentials_function(t->server, give_key);
	return gnutls_credentials_set(t->session, GNUTLS_CRD_PSK, t->server);
}

static int set_up(struct tls *t, bool server)
{
	int r = gnutls_init(&t->session, server ? GNUTLS_SERVER | GNUTLS_NO_TICKETS
						: GNUTLS_CLIENT | GNUTLS_NO_TICKETS);

	if (r < 0)
		return r;
	gnutls_session_set_ptr(t->session, t);
	gnutls_transport_set_ptr(t->session, t);
	gnutls_transport_set_vec_push_function(t->session, push);
	gnutls_transport_set_pull_function(t->session, pull);
	gnutls_handshake_set_timeout(t->session, 0); /* the caller's AGAIN bounds it */
	r = gnutls_priority_set_direct(t->session, PRIORITY, NULL);
	return r < 0 ? r : set_key(t, server);
}

/* Name the likely cause. */
static int handshake_failed(struct tls *t, int r, struct ferry_error *err)
{
	int alert = r == GNUTLS_E_FATAL_ALERT_RECEIVED ? (int)gnutls_alert_get(t->session) : -1;

	if (r == GNUTLS_E_PREMATURE_TERMINATION || r == GNUTLS_E_PUSH_ERROR ||
	    r == GNUTLS_E_PULL_ERROR)
		return error_set(err, OCF_ERR_GENERIC, ECONNRESET,
				 "the connection ended before the peer had proved who it is");
	if (r == GNUTLS_E_UNEXPECTED_PACKET_LENGTH || r == GNUTLS_E_UNEXPECTED_PACKET ||
	    r == GNUTLS_E_UNSUPPORTED_VERSION_PACKET || r == GNUTLS_E_RECORD_OVERFLOW)
		return error_set(err, OCF_ERR_GENERIC, EPROTO,
				 "the peer does not speak TLS: give --plain at both ends or at "
				 "none");
	if (r == GNUTLS_E_DECRYPTION_FAILED || r == GNUTLS_E_RECEIVED_ILLEGAL_PARAMETER ||
	    alert == GNUTLS_A_DECRYPT_ERROR || alert == GNUTLS_A_UNKNOWN_PSK_IDENTITY ||
	    alert == GNUTLS_A_ILLEGAL_PARAMETER || alert == GNUTLS_A_BAD_RECORD_MAC ||
	    alert == GNUTLS_A_ACCESS_DENIED || alert == GNUTLS_A_HANDSHAKE_FAILURE)
		return error_set(err, OCF_ERR_GENERIC, EACCES,
				 "the peer has another key: copy the same one to every node");
	return error_set(err, OCF_ERR_GENERIC, EPROTO, "no TLS with the peer: %s%s%s",
			 gnutls_strerror(r), alert >= 0 ? ": " : "",
			 alert >= 0 ? gnutls_alert_get_name((gnutls_alert_description_t)alert)
				    : "");
}

int tls_open(int fd, const struct transfer_key *key, bool server,
	     int (*again)(void *arg, struct ferry_error *err), void *arg, struct tls **ret_t,
	     struct ferry_error *err)
{
	struct tls *t = calloc(1, sizeof *t);
	int r = 0;

	if (!t)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory for TLS");
	t->fd = fd;
	t->key = *key;
	if (set_up(t, server) < 0)
		r = error_set(err, OCF_ERR_GENERIC, EIO, "TLS cannot be set up");
	while (r == 0) {
		int said;

		t->look = deadline_in(LOOK_S * 1000);
		said = gnutls_handshake(t->session);
		if (said >= 0) {
			*ret_t = t;
			return 0;
		}
		if (said == GNUTLS_E_AGAIN || said == GNUTLS_E_INTERRUPTED) {
			r = again(arg, err);
		} else if (gnutls_error_is_fatal(said)) {
			r = handshake_failed(t, said, err);
			gnutls_alert_send_appropriate(t->session, said);
		}
	}
	tls_close(t);
	return r;
}

void tls_close(struct tls *t)
{
	if (!t)
		return;
	if (t->session)
		gnutls_deinit(t->session);
	if (t->server)
		gnutls_psk_free_server_credentials(t->server);
	if (t->client)
		gnutls_psk_free_client_credentials(t->client);
	gnutls_memset(&t->key, 0, sizeof t->key);
	free(t);
}

static ssize_t said(ssize_t r)
{
	if (r >= 0)
		return r;
	switch (r) {
	case GNUTLS_E_AGAIN:
		errno = EAGAIN;
		break;
	case GNUTLS_E_INTERRUPTED:
		errno = EINTR;
		break;
	case GNUTLS_E_PREMATURE_TERMINATION:
	case GNUTLS_E_PUSH_ERROR:
	case GNUTLS_E_PULL_ERROR:
	case GNUTLS_E_INVALID_SESSION:
		errno = ECONNRESET;
		break;
	default:
		errno = EPROTO;
	}
	return -1;
}

ssize_t tls_send(struct tls *t, const void *buf, size_t len)
{
	t->more = len > RECORD;
	return said(gnutls_record_send(t->session, buf, len > RECORD ? RECORD : len));
}

ssize_t tls_recv(struct tls *t, void *buf, size_t len)
{
	t->look = deadline_in(LOOK_S * 1000);
	return said(gnutls_record_recv(t->session, buf, len));
}

bool tls_pending(struct tls *t)
{
	return gnutls_record_check_pending(t->session) > 0;
}

void tls_bye(struct tls *t)
{
	gnutls_bye(t->session, GNUTLS_SHUT_WR);
}
