#include "client/lib/key.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define CIPHERSUITE "TLS_AES_128_GCM_SHA256"

struct key {
    char identity[NET_IDENTITY_BYTES];
    uint8_t secret[NET_KEY_BYTES];
    SSL_CTX *context;
};

static int use_session(SSL *ssl, const EVP_MD *digest, const unsigned char **identity, size_t *size,
                       SSL_SESSION **session)
{
    static const unsigned char suite[] = {0x13, 0x01}; /* RFC 8446, B.4 */
    const struct key *key = SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl));
    const SSL_CIPHER *cipher = SSL_CIPHER_find(ssl, suite);
    SSL_SESSION *psk = SSL_SESSION_new();

    (void)digest; /* one cipher suite, so SHA-256 or a handshake that fails */
    if (!cipher || !psk || SSL_SESSION_set1_master_key(psk, key->secret, sizeof key->secret) != 1 ||
        SSL_SESSION_set_cipher(psk, cipher) != 1 ||
        SSL_SESSION_set_protocol_version(psk, TLS1_3_VERSION) != 1) {
        SSL_SESSION_free(psk);
        return 0;
    }
    *identity = (const unsigned char *)key->identity;
    *size = strlen(key->identity);
    *session = psk;
    return 1;
}

static int make_context(struct key *key, struct why *why)
{
    SSL_CTX *context = key->context = SSL_CTX_new(TLS_client_method());

    if (!context || SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) != 1 ||
        SSL_CTX_set_max_proto_version(context, TLS1_3_VERSION) != 1 ||
        SSL_CTX_set_ciphersuites(context, CIPHERSUITE) != 1 || SSL_CTX_set_app_data(context, key) != 1) {
        ERR_clear_error();
        return why_set(why, MHA4RDB_EINVAL,
                       "this OpenSSL has no TLS 1.3 with " CIPHERSUITE
                       "; its system-wide policy may forbid it");
    }
    SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL); /* with no root trusted: no certificate will do */
    SSL_CTX_set_psk_use_session_callback(context, use_session);
    return 0;
}

static int read_file(const char *path, struct key *key, struct why *why)
{
    char text[CLIENT_KEY_FILE_BYTES];
    struct stat facts;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    ssize_t got;
    bool sound;

    if (fd < 0)
        return why_set(why, MHA4RDB_EINVAL, "key %s cannot be read: %s; %s", path, strerror(errno),
                       errno == EACCES ? "make it readable by the user of this program"
                                       : "`mhactl key derive` on a database host creates one");
    if (fstat(fd, &facts) == 0 && facts.st_mode & S_IRWXO) {
        close(fd);
        return why_set(why, MHA4RDB_EINVAL,
                       "key %s is accessible to every user on this machine; run: chmod 0600 %s", path, path);
    }
    got = read(fd, text, sizeof text - 1);
    close(fd);
    text[got > 0 ? got : 0] = '\0';
    sound = client_key_parse(text, key->identity, key->secret);
    OPENSSL_cleanse(text, sizeof text);
    if (sound)
        return 0;
    return why_set(why, MHA4RDB_EINVAL,
                   "%s is not a personal key, which is the single line that `mhactl key derive` prints on a "
                   "database host",
                   path);
}

int key_read(const char *path, struct key **out, struct why *why)
{
    struct key *key = calloc(1, sizeof *key);
    int code;

    if (!key)
        return why_set(why, MHA4RDB_ENOMEM, "out of memory");
    code = read_file(path, key, why);
    if (code == 0)
        code = make_context(key, why);
    if (code == 0)
        *out = key;
    else
        key_free(key);
    return code;
}

void key_free(struct key *key)
{
    if (!key)
        return;
    SSL_CTX_free(key->context);
    OPENSSL_cleanse(key, sizeof *key);
    free(key);
}

SSL *key_ssl_new(const struct key *key)
{
    return SSL_new(key->context);
}
