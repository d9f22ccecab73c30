/* tls.h - TLS 1.3 with an external PSK and nothing else: no certificate, no ticket, no earlier version.
 *
 * A server without a certificate can finish no handshake but one with a PSK. A client must insist on it too:
 * a server that answers with a certificate instead is refused, twice (SSL_VERIFY_PEER with no trusted root,
 * and tls_authenticated). */
#ifndef MHA_NET_TLS_H
#define MHA_NET_TLS_H

#include <openssl/ssl.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/error.h"
#include "common/net/net.h"

#define TLS_WHY_BYTES 256

struct tls_key {
    SSL_SESSION *session;
    uint64_t fingerprint;
    bool for_arbiter;
};

/* A keyring as OpenSSL wants it. */
struct tls_keys {
    struct net_keys own;
    unsigned count;
    struct tls_key all[2 * KEYRING_KEYS_MAX]; /* its own, then any that it derives for an arbiter */
};

/* What the PSK callbacks need and find out about one connection: the SSL's app data. */
struct tls_peer {
    struct net *net;
    struct net_group *group; /* dialled: whose key is used; accepted: found by the identity, NULL before */
    bool dialled;
    unsigned key;                                               /* which of the dialler's keys is tried */
    uint8_t extension[1 + KEYRING_KEYS_MAX * sizeof(uint64_t)]; /* dialled: what names them */
    uint64_t fingerprint;              /* accepted: of the key that was used; 0: a derived one */
    bool by_arbiter_key;               /* accepted: that one was an arbiter's */
    struct net_keys offered;           /* accepted: the keys that it says it has */
    bool names_arbiter_key;            /* accepted: it says that it uses an arbiter's */
    bool tries_again;                  /* accepted: it uses a key that we lack, and has one of ours, too */
    bool unknown_identity;             /* accepted: it asked for a cluster that nobody here serves */
    char identity[NET_IDENTITY_BYTES]; /* accepted: what it asked for, made printable, cut to fit */
};

/* Implemented by net.c: the group with that name; NULL if there is none. `identity` is not NUL-terminated. */
struct net_group *net_find_group(struct net *net, const char *identity, size_t size);
const struct tls_keys *net_group_keys(const struct net_group *group);
/* The group of derived keys, with the key of `identity` in a session that is the caller's; NULL: none. */
struct net_group *net_derive_key(struct net *net, const char *identity, SSL_SESSION **session);
const char *net_group_cluster(const struct net_group *group);

enum error_code tls_context_new(SSL_CTX **out, struct error *err);
/* NULL: no memory. */
SSL_SESSION *tls_psk_new(SSL_CTX *context, const uint8_t key[NET_KEY_BYTES]);
/* With the keys of the arbiter of `cluster`, unless that is "". false: no memory, and `out` is empty. */
bool tls_keys_new(SSL_CTX *context, const struct keyring *keyring, const char *cluster, struct tls_keys *out);
void tls_keys_free(struct tls_keys *keys);
/* Which of them that is; -1: none. */
int tls_keys_find(const struct tls_keys *keys, uint64_t fingerprint, bool for_arbiter);
/* An SSL with `peer` as its app data; `peer` outlives it. NULL: no memory. */
SSL *tls_ssl_new(SSL_CTX *context, struct tls_peer *peer);
/* After the handshake: the peer has proved that it knows the key of peer->group. */
bool tls_authenticated(const SSL *ssl, const struct tls_peer *peer);
/* Whether the dialled side has another key, by OpenSSL's reason code for the failed handshake. */
bool tls_key_rejected(int reason);
/* Why a handshake failed, with the remedy. `error` is OpenSSL's code. */
void tls_explain(const struct tls_peer *peer, unsigned long error, char why[TLS_WHY_BYTES]);

#endif
