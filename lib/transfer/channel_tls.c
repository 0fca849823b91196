/* SPDX-License-Identifier: GPL-2.0-or-later */
/* TLS with a pre-shared key, using GnuTLS. */
#include "lib/transfer/channel_tls.h"

#include <errno.h>
#include <glib.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/util/deadline.h"

#define IDENTITY "ferry"
/* AES-128 is the fastest with hardware support, ChaCha20 without. */
#define PRIORITY \
	"NONE:+VERS-TLS1.3:+ECDHE-PSK:+DHE-PSK:+AES-128-GCM:+CHACHA20-POLY1305:+AES-256-GCM:" \
	"+AEAD:+SIGN-ALL:+GROUP-X25519:+GROUP-SECP256R1"
#define RECORD_SIZE 16384

struct tls {
	gnutls_session_t session;
	gnutls_psk_server_credentials_t server;
	gnutls_psk_client_credentials_t client;
	struct transfer_key key;
	int fd;
	struct ferry_deadline read_deadline;
	bool more; /* another record follows: let the kernel coalesce them */
};

static int lookup_psk(gnutls_session_t session, const char *identity, gnutls_datum_t *ret_key)
{
	const struct tls *tls = gnutls_session_get_ptr(session);

	if (strcmp(identity, IDENTITY) != 0)
		return -1;
	ret_key->data = gnutls_malloc(KEY_BYTES);
	if (!ret_key->data)
		return -1;
	memcpy(ret_key->data, tls->key.bytes, KEY_BYTES);
	ret_key->size = KEY_BYTES;
	return 0;
}

static ssize_t push(gnutls_transport_ptr_t arg, const giovec_t *iov, int n)
{
	const struct tls *tls = arg;
	const struct msghdr msg = { .msg_iov = (struct iovec *)iov, .msg_iovlen = (size_t)n };

	return sendmsg(tls->fd, &msg, MSG_NOSIGNAL | (tls->more ? MSG_MORE : 0));
}

/*
 * GnuTLS reads until a record is complete, and every byte restarts the socket timeout, so the
 * deadline must be enforced here.
 */
static ssize_t pull(gnutls_transport_ptr_t arg, void *buf, size_t len)
{
	const struct tls *tls = arg;

	if (deadline_passed(tls->read_deadline)) {
		errno = EAGAIN;
		return -1;
	}
	return recv(tls->fd, buf, len, 0);
}

static int set_credentials(struct tls *tls, bool server)
{
	const gnutls_datum_t key = { tls->key.bytes, KEY_BYTES };
	int r;

	if (!server) {
		r = gnutls_psk_allocate_client_credentials(&tls->client);
		if (r < 0)
			return r;
		r = gnutls_psk_set_client_credentials(tls->client, IDENTITY, &key,
						      GNUTLS_PSK_KEY_RAW);
		if (r < 0)
			return r;
		return gnutls_credentials_set(tls->session, GNUTLS_CRD_PSK, tls->client);
	}
	r = gnutls_psk_allocate_server_credentials(&tls->server);
	if (r < 0)
		return r;
	gnutls_psk_set_server_credentials_function(tls->server, lookup_psk);
	return gnutls_credentials_set(tls->session, GNUTLS_CRD_PSK, tls->server);
}

/* Returns 0 or a GnuTLS error code, which is not an errno. */
static int init_session(struct tls *tls, bool server)
{
	int r = gnutls_init(&tls->session, server ? GNUTLS_SERVER | GNUTLS_NO_TICKETS
						  : GNUTLS_CLIENT | GNUTLS_NO_TICKETS);

	if (r < 0)
		return r;
	gnutls_session_set_ptr(tls->session, tls);
	gnutls_transport_set_ptr(tls->session, tls);
	gnutls_transport_set_vec_push_function(tls->session, push);
	gnutls_transport_set_pull_function(tls->session, pull);
	gnutls_handshake_set_timeout(tls->session, 0); /* on_timeout() enforces the limit */
	r = gnutls_priority_set_direct(tls->session, PRIORITY, NULL);
	if (r < 0)
		return r;
	return set_credentials(tls, server);
}

/* Report the likely cause of the GnuTLS error R. */
static int handshake_error(struct tls *tls, int r, struct ferry_error *err)
{
	int alert = r == GNUTLS_E_FATAL_ALERT_RECEIVED ? (int)gnutls_alert_get(tls->session) : -1;

	if (r == GNUTLS_E_PREMATURE_TERMINATION || r == GNUTLS_E_PUSH_ERROR ||
	    r == GNUTLS_E_PULL_ERROR)
		return error_fail(err, ECONNRESET, "connection closed before authentication");
	if (r == GNUTLS_E_UNEXPECTED_PACKET_LENGTH || r == GNUTLS_E_UNEXPECTED_PACKET ||
	    r == GNUTLS_E_UNSUPPORTED_VERSION_PACKET || r == GNUTLS_E_RECORD_OVERFLOW)
		return error_fail(err, EPROTO,
				  "peer does not use TLS; use --plain on both ends or neither");
	if (r == GNUTLS_E_DECRYPTION_FAILED || r == GNUTLS_E_RECEIVED_ILLEGAL_PARAMETER ||
	    alert == GNUTLS_A_DECRYPT_ERROR || alert == GNUTLS_A_UNKNOWN_PSK_IDENTITY ||
	    alert == GNUTLS_A_ILLEGAL_PARAMETER || alert == GNUTLS_A_BAD_RECORD_MAC ||
	    alert == GNUTLS_A_ACCESS_DENIED || alert == GNUTLS_A_HANDSHAKE_FAILURE)
		return error_fail(err, EACCES,
				  "peer has a different key; copy the same key to every node");
	return error_fail(err, EPROTO, "TLS handshake failed: %s%s%s", gnutls_strerror(r),
			  alert >= 0 ? ": " : "",
			  alert >= 0 ? gnutls_alert_get_name((gnutls_alert_description_t)alert)
				     : "");
}

static int handshake(struct tls *tls, int (*on_timeout)(void *arg, struct ferry_error *err),
		     void *arg, struct ferry_error *err)
{
	for (;;) {
		int status, r;

		tls->read_deadline = deadline_in(TLS_POLL_INTERVAL_S * 1000);
		status = gnutls_handshake(tls->session);
		if (status >= 0)
			return 0;
		if (status == GNUTLS_E_AGAIN || status == GNUTLS_E_INTERRUPTED) {
			r = on_timeout(arg, err);
			if (r < 0)
				return r;
		} else if (gnutls_error_is_fatal(status)) {
			r = handshake_error(tls, status, err);
			gnutls_alert_send_appropriate(tls->session, status);
			return r;
		}
	}
}

int tls_open(int fd, const struct transfer_key *key, bool server,
	     int (*on_timeout)(void *arg, struct ferry_error *err), void *arg, struct tls **ret_tls,
	     struct ferry_error *err)
{
	struct tls *tls = g_new0(struct tls, 1);
	int r;

	tls->fd = fd;
	tls->key = *key;
	if (init_session(tls, server) < 0)
		r = error_fail(err, EIO, "cannot initialize TLS");
	else
		r = handshake(tls, on_timeout, arg, err);
	if (r < 0) {
		tls_close(tls);
		return r;
	}
	*ret_tls = tls;
	return 0;
}

void tls_close(struct tls *tls)
{
	if (!tls)
		return;
	if (tls->session)
		gnutls_deinit(tls->session);
	if (tls->server)
		gnutls_psk_free_server_credentials(tls->server);
	if (tls->client)
		gnutls_psk_free_client_credentials(tls->client);
	gnutls_memset(&tls->key, 0, sizeof tls->key);
	g_free(tls);
}

/* Convert the result R of a GnuTLS call to that of send(2) or recv(2). */
static ssize_t map_result(ssize_t r)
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

ssize_t tls_send(struct tls *tls, const void *buf, size_t len)
{
	tls->more = len > RECORD_SIZE;
	return map_result(gnutls_record_send(tls->session, buf, MIN(len, RECORD_SIZE)));
}

ssize_t tls_recv(struct tls *tls, void *buf, size_t len)
{
	tls->read_deadline = deadline_in(TLS_POLL_INTERVAL_S * 1000);
	return map_result(gnutls_record_recv(tls->session, buf, len));
}

bool tls_pending(struct tls *tls)
{
	return gnutls_record_check_pending(tls->session) > 0;
}

void tls_bye(struct tls *tls)
{
	gnutls_bye(tls->session, GNUTLS_SHUT_WR);
}
