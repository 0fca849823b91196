/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * TLS 1.3 for a channel, with a pre-shared key and a Diffie-Hellman exchange for forward secrecy.
 */
#pragma once

#include <gnutls/gnutls.h>
#include <stdbool.h>

#include "lib/transfer/key.h"
#include "lib/util/error.h"

/* Blocking calls return at this interval, even if data keeps trickling in. */
#define TLS_POLL_INTERVAL_S 1

struct tls;

/*
 * Perform the handshake. FD stays the caller's; it must be blocking, with send and receive timeouts
 * of TLS_POLL_INTERVAL_S. ON_TIMEOUT is called whenever one expires, and may abort with -errno.
 * Fails with -EACCES if the keys differ, and -EPROTO if the peer does not use TLS.
 */
int tls_open(int fd, const struct transfer_key *key, bool server,
	     int (*on_timeout)(void *arg, struct ferry_error *err), void *arg, struct tls **ret_tls,
	     struct ferry_error *err);

/* Accepts NULL. Does not notify the peer: see tls_bye(). */
void tls_close(struct tls *tls);

/* Like send(2) and recv(2), including errno, which is EPROTO for an invalid record. */
ssize_t tls_send(struct tls *tls, const void *buf, size_t len);
ssize_t tls_recv(struct tls *tls, void *buf, size_t len);

/* Whether decrypted input is buffered. */
bool tls_pending(struct tls *tls);

/* Send close_notify. */
void tls_bye(struct tls *tls);
