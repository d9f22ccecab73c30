#include "common/net/tls.h"

#include <ctype.h>
#include <endian.h>
#include <openssl/err.h>
#include <stdio.h>
#include <string.h>

#include "common/net/client_key.h"
#include "common/net/invitation.h"

#define TLS_CIPHERSUITE "TLS_AES_128_GCM_SHA256"
#define TLS_CIPHERSUITE_ID 0x1301  /* RFC 8446, B.4 */
#define PSK_LIFETIME_S 0x7fffffffL /* 68 years: never, and no overflow */
#define TLS_ALERT_REASON 1000      /* OpenSSL reports a received alert as this plus its number */
#define KEYS_EXTENSION 0xff4d      /* of those for private use: RFC 8446, 11 */

/* The extension is one byte, and then the fingerprints of the dialler's keys, big-endian. Release 0.3.0 ignores
 * it if more than the first of these bits is set. */
#define USES_SECOND 0x01
#define USES_ARBITER_KEY 0x02            /* of the one that it uses */
#define HAS_ARBITER_KEY(i) (0x10 << (i)) /* and no more, of that one */

/* The client's side. */
static int add_keys(SSL *ssl, unsigned type, unsigned context, const unsigned char **out, size_t *size,
                    X509 *certificate, size_t chain, int *alert, void *argument)
{
    struct tls_peer *peer = SSL_get_app_data(ssl);
    const struct tls_keys *keys = peer->group ? net_group_keys(peer->group) : NULL;

    (void)type, (void)context, (void)certificate, (void)chain, (void)alert, (void)argument;
    if (!keys)
        return 0;
    peer->extension[0] =
        (uint8_t)(peer->key % keys->own.count | (keys->all[peer->key].for_arbiter ? USES_ARBITER_KEY : 0));
    *out = peer->extension;
    *size = 1;
    for (unsigned i = 0; i < keys->own.count; i++, *size += sizeof(uint64_t)) {
        uint64_t fingerprint = htobe64(keys->own.fingerprints[i]);
        peer->extension[0] |= (uint8_t)(keys->own.for_arbiter[i] ? HAS_ARBITER_KEY(i) : 0);
        memcpy(peer->extension + *size, &fingerprint, sizeof fingerprint);
    }
    return 1;
}

/* The server's side. OpenSSL would parse an extension of ours only after it has asked for the key. */
static int read_keys(SSL *ssl, int *alert, void *argument)
{
    struct tls_peer *peer = SSL_get_app_data(ssl);
    const unsigned char *data;
    size_t size;

    (void)alert, (void)argument;
    peer->offered.count = 0;
    if (!SSL_client_hello_get0_ext(ssl, KEYS_EXTENSION, &data, &size) || size == 0 ||
        size > sizeof peer->extension || (data[0] & USES_SECOND) >= (size - 1) / sizeof(uint64_t))
        return SSL_CLIENT_HELLO_SUCCESS;
    peer->key = data[0] & USES_SECOND;
    peer->names_arbiter_key = data[0] & USES_ARBITER_KEY;
    for (size_t at = 1; at + sizeof(uint64_t) <= size; at += sizeof(uint64_t)) {
        uint64_t fingerprint;
        memcpy(&fingerprint, data + at, sizeof fingerprint);
        peer->offered.for_arbiter[peer->offered.count] = data[0] & HAS_ARBITER_KEY(peer->offered.count);
        peer->offered.fingerprints[peer->offered.count++] = be64toh(fingerprint);
    }
    return SSL_CLIENT_HELLO_SUCCESS;
}

/* Among the peer's keys, or those that it can derive. */
static bool shares_any_key(const struct net_keys *offered, const struct tls_keys *keys)
{
    for (unsigned i = 0; i < offered->count; i++)
        if (tls_keys_find(keys, offered->fingerprints[i], true) >= 0 ||
            tls_keys_find(keys, offered->fingerprints[i], offered->for_arbiter[i]) >= 0)
            return true;
    return false;
}

/* The key that the peer names, or else the one in force: with that the handshake fails as it should. */
static SSL_SESSION *choose_key(struct tls_peer *peer)
{
    const struct tls_keys *keys = net_group_keys(peer->group);
    int named = peer->offered.count > 0
                    ? tls_keys_find(keys, peer->offered.fingerprints[peer->key], peer->names_arbiter_key)
                    : 0;
    const struct tls_key *chosen = &keys->all[named < 0 ? 0 : named];

    peer->tries_again = named < 0 && shares_any_key(&peer->offered, keys);
    peer->fingerprint = chosen->fingerprint;
    peer->by_arbiter_key = chosen->for_arbiter;
    return chosen->session;
}

/* The server's side: which key belongs to this identity? */
static int find_session(SSL *ssl, const unsigned char *identity, size_t size, SSL_SESSION **session)
{
    struct tls_peer *peer = SSL_get_app_data(ssl);
    size_t kept = size < sizeof peer->identity - 1 ? size : sizeof peer->identity - 1;

    *session = NULL;
    for (size_t i = 0; i < kept; i++)
        peer->identity[i] = isprint(identity[i]) ? (char)identity[i] : '?';
    peer->identity[kept] = '\0';
    peer->group = net_find_group(peer->net, (const char *)identity, size);
    if (peer->group) {
        *session = choose_key(peer);
        SSL_SESSION_up_ref(*session);
    } else if (size == strlen(peer->identity) && memcmp(peer->identity, identity, size) == 0) {
        peer->group = net_derive_key(peer->net, peer->identity, session);
    }
    peer->unknown_identity = peer->group == NULL;
    return 1; /* with no session: no PSK, so no handshake */
}

/* The client's side: which identity and key to offer? */
static int use_session(SSL *ssl, const EVP_MD *digest, const unsigned char **identity, size_t *size,
                       SSL_SESSION **session)
{
    const struct tls_peer *peer = SSL_get_app_data(ssl);
    const char *cluster;

    (void)digest; /* one ciphersuite, so SHA-256 or a handshake that fails */
    if (!peer->group)
        return 0;
    cluster = net_group_cluster(peer->group);
    *identity = (const unsigned char *)cluster;
    *size = strlen(cluster);
    *session = net_group_keys(peer->group)->all[peer->key].session;
    SSL_SESSION_up_ref(*session);
    return 1;
}

enum error_code tls_context_new(SSL_CTX **out, struct error *err)
{
    SSL_CTX *context;

    OPENSSL_init_ssl(OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_LOAD_SSL_STRINGS |
                         OPENSSL_INIT_NO_LOAD_CRYPTO_STRINGS | OPENSSL_INIT_NO_ADD_ALL_CIPHERS |
                         OPENSSL_INIT_NO_ADD_ALL_DIGESTS,
                     NULL);
    context = SSL_CTX_new(TLS_method());
    if (!context || SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) != 1 ||
        SSL_CTX_set_max_proto_version(context, TLS1_3_VERSION) != 1 ||
        SSL_CTX_set_ciphersuites(context, TLS_CIPHERSUITE) != 1 ||
        SSL_CTX_set1_groups_list(context, "X25519:P-256") != 1 || SSL_CTX_set_num_tickets(context, 0) != 1 ||
        SSL_CTX_add_custom_ext(context, KEYS_EXTENSION, SSL_EXT_CLIENT_HELLO, add_keys, NULL, NULL, NULL,
                               NULL) != 1) {
        SSL_CTX_free(context);
        return error_set(
            err, ERR_INTERNAL,
            "TLS 1.3 is not available in this OpenSSL (%s); its system-wide policy may forbid %s",
            ERR_reason_error_string(ERR_peek_last_error()), TLS_CIPHERSUITE);
    }
    SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
                                     SSL_OP_IGNORE_UNEXPECTED_EOF);
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
                                  SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_client_hello_cb(context, read_keys, NULL);
    SSL_CTX_set_psk_find_session_callback(context, find_session);
    SSL_CTX_set_psk_use_session_callback(context, use_session);
    *out = context;
    return ERR_OK;
}

SSL_SESSION *tls_psk_new(SSL_CTX *context, const uint8_t key[NET_KEY_BYTES])
{
    STACK_OF(SSL_CIPHER) *ciphers = SSL_CTX_get_ciphers(context);
    SSL_SESSION *session = SSL_SESSION_new();

    for (int i = 0; session && i < sk_SSL_CIPHER_num(ciphers); i++) {
        const SSL_CIPHER *cipher = sk_SSL_CIPHER_value(ciphers, i);
        if (SSL_CIPHER_get_protocol_id(cipher) == TLS_CIPHERSUITE_ID &&
            SSL_SESSION_set1_master_key(session, key, NET_KEY_BYTES) == 1 &&
            SSL_SESSION_set_cipher(session, cipher) == 1 &&
            SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) == 1 &&
            /* OpenSSL takes an external key for a session, and lets it end after 304 s of the wall clock */
            SSL_SESSION_set_timeout(session, PSK_LIFETIME_S) == 1)
            return session;
    }
    SSL_SESSION_free(session);
    return NULL;
}

static bool add_key(SSL_CTX *context, const uint8_t key[NET_KEY_BYTES], uint64_t fingerprint,
                    bool for_arbiter, struct tls_keys *keys)
{
    SSL_SESSION *session = tls_psk_new(context, key);

    if (session)
        keys->all[keys->count++] = (struct tls_key){session, fingerprint, for_arbiter};
    return session != NULL;
}

bool tls_keys_new(SSL_CTX *context, const struct keyring *keyring, const char *cluster, struct tls_keys *out)
{
    struct key_line derived;
    bool made = true;

    *out = (struct tls_keys){.own.count = keyring->count};
    for (unsigned i = 0; made && i < keyring->count; i++) {
        out->own.fingerprints[i] = keyring_fingerprint(keyring, i);
        out->own.for_arbiter[i] = keyring->derived_from[i] != 0;
        made = add_key(context, keyring->keys[i], out->own.fingerprints[i], out->own.for_arbiter[i], out);
    }
    for (unsigned i = 0; made && cluster[0] && i < keyring->count; i++) {
        key_derive_for_arbiter(keyring->keys[i], cluster, &derived);
        made = add_key(context, derived.key, derived.derived_from, true, out);
    }
    OPENSSL_cleanse(&derived, sizeof derived);
    if (!made)
        tls_keys_free(out);
    return made;
}

void tls_keys_free(struct tls_keys *keys)
{
    while (keys->count > 0)
        SSL_SESSION_free(keys->all[--keys->count].session);
}

int tls_keys_find(const struct tls_keys *keys, uint64_t fingerprint, bool for_arbiter)
{
    for (unsigned i = 0; i < keys->count; i++)
        if (keys->all[i].fingerprint == fingerprint && keys->all[i].for_arbiter == for_arbiter)
            return (int)i;
    return -1;
}

SSL *tls_ssl_new(SSL_CTX *context, struct tls_peer *peer)
{
    SSL *ssl = SSL_new(context);

    if (!ssl)
        return NULL;
    SSL_set_app_data(ssl, peer);
    if (peer->dialled)
        SSL_set_verify(ssl, SSL_VERIFY_PEER, NULL); /* with no root trusted: no certificate will do */
    return ssl;
}

bool tls_authenticated(const SSL *ssl, const struct tls_peer *peer)
{
    /* A PSK handshake is what OpenSSL calls a resumption; with neither tickets nor a cache there is no other
     * kind. */
    return peer->group && SSL_session_reused(ssl) == 1 && SSL_version(ssl) == TLS1_3_VERSION;
}

/* Explains a failed handshake on a listener for people and programs on other machines. */
static void explain_client(int reason, char why[TLS_WHY_BYTES])
{
    if (reason == TLS_ALERT_REASON + SSL_AD_ILLEGAL_PARAMETER ||
        reason == TLS_ALERT_REASON + SSL_AD_DECRYPT_ERROR)
        snprintf(why, TLS_WHY_BYTES,
                 "it does not accept this key, as the cluster has another client key now; ask for a new one, "
                 "which `mhactl key derive` makes on a database host");
    else
        snprintf(why, TLS_WHY_BYTES,
                 "the service there does not accept client keys (TLS error %d); mha4rdb-remote listens on "
                 "port %d: is the address right?",
                 reason, CLIENT_KEY_PORT);
}

bool tls_key_rejected(int reason)
{
    return reason == TLS_ALERT_REASON + SSL_AD_ILLEGAL_PARAMETER ||
           reason == TLS_ALERT_REASON + SSL_AD_DECRYPT_ERROR;
}

static void explain_dialled(int reason, bool invited, char why[TLS_WHY_BYTES])
{
    if (tls_key_rejected(reason)) {
        snprintf(why, TLS_WHY_BYTES,
                 "it has another key for our cluster; mhactl check says which one to replace");
        return;
    }
    switch (reason) {
    case TLS_ALERT_REASON + SSL_AD_HANDSHAKE_FAILURE:
    case TLS_ALERT_REASON + SSL_AD_UNKNOWN_PSK_IDENTITY:
        if (invited) {
            snprintf(why, TLS_WHY_BYTES,
                     "it does not know this code: another member made it, or it is too old, or the agent "
                     "there has been restarted; run `mhactl invite` there for a new one");
            return;
        }
        snprintf(why, TLS_WHY_BYTES,
                 "it does not serve our cluster; make `cluster` the same in both files, and look at its log");
        return;
    case SSL_R_CERTIFICATE_VERIFY_FAILED:
        snprintf(why, TLS_WHY_BYTES,
                 "it responds with a certificate instead of the cluster's key; is the address right?");
        return;
    default:
        snprintf(why, TLS_WHY_BYTES,
                 "the service there is not a member (TLS error %d); is the address right?", reason);
    }
}

void tls_explain(const struct tls_peer *peer, unsigned long error, char why[TLS_WHY_BYTES])
{
    int reason = ERR_GET_REASON(error);
    struct client_identity client;

    if (peer->dialled && client_identity_parse(net_group_cluster(peer->group), &client)) {
        explain_client(reason, why);
    } else if (peer->dialled) {
        explain_dialled(reason, invitation_is_identity(net_group_cluster(peer->group)), why);
    } else if (peer->unknown_identity && invitation_is_identity(peer->identity)) {
        snprintf(why, TLS_WHY_BYTES,
                 "it presented an invitation code that is unknown here or has expired; `mhactl invite` "
                 "creates a new one");
    } else if (peer->unknown_identity) {
        snprintf(why, TLS_WHY_BYTES,
                 "it asks for cluster \"%s\", which is not served here; make `cluster` the same in both "
                 "files, or correct the address there",
                 peer->identity);
    } else if (reason == SSL_R_BINDER_DOES_NOT_VERIFY && client_identity_parse(peer->identity, &client)) {
        snprintf(why, TLS_WHY_BYTES,
                 "its key is not that of \"%s\" here: it was derived from another client key",
                 peer->identity);
    } else if (reason == SSL_R_BINDER_DOES_NOT_VERIFY) {
        snprintf(why, TLS_WHY_BYTES,
                 "it has another key for cluster \"%s\"; mhactl check says which one to replace",
                 peer->identity);
    } else {
        const char *text = ERR_reason_error_string(error);
        snprintf(why, TLS_WHY_BYTES,
                 "it is not a member: only TLS 1.3 with a cluster's key is accepted here (%s)",
                 text ? text : "no reason given");
    }
}
