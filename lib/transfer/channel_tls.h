/* SPDX-License-Identifier: GPL-2.0-or-later */
/* TLS for a channel: only version 1.3, with a pre-shared key and a Diffie-Hellman exchange, so that
 * whoever learns the key later cannot decrypt earlier transfers. */
#pragma once

#include <gnutls/gnutls.h>
#include <stdbool.h>

#include "lib/transfer/key.h"
#include "lib/util/error.h"

#define LOOK_S 1 /* no call blocks for longer, whatever comes meanwhile */

struct tls;

/* FD must be blocking, with a receive and a send time-out of LOOK_S: each time that one expires,
 * AGAIN is called with ARG, and may end the handshake with -errno. */
int tls_open(int fd, const struct transfer_key *key, bool server,
	     int (*again)(void *arg, struct ferry_error *err), void *arg, struct tls **ret_t,
	     struct ferry_error *err);
void tls_close(struct tls *t); /* accepts NULL; does not tell the peer, see tls_bye() */
/* Like send(2) and recv(2), errno included; EPROTO for what is no TLS. */
ssize_t tls_send(struct tls *t, const void *buf, size_t len);
ssize_t tls_recv(struct tls *t, void *buf, size_t len);
bool tls_pending(struct tls *t);
void tls_bye(struct tls *t);
