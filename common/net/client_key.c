#include "common/net/client_key.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/quote.h"

#define SALT "mha4rdb client key"
#define INFO_BYTES_MAX 512

/* ---- keys ---- */

static void hmac(const void *key, size_t key_size, const void *data, size_t size, uint8_t out[NET_KEY_BYTES])
{
    unsigned length = NET_KEY_BYTES;

    HMAC(EVP_sha256(), key, (int)key_size, data, size, out, &length);
}

void client_key_hkdf(const void *secret, size_t secret_size, const void *salt, size_t salt_size,
                     const void *info, size_t info_size, uint8_t out[NET_KEY_BYTES])
{
    uint8_t extracted[NET_KEY_BYTES], block[INFO_BYTES_MAX + 1];

    if (info_size > INFO_BYTES_MAX)
        info_size = INFO_BYTES_MAX;
    memcpy(block, info, info_size);
    block[info_size] = 1; /* one block of output is all */
    hmac(salt, salt_size, secret, secret_size, extracted);
    hmac(extracted, sizeof extracted, block, info_size + 1, out);
    OPENSSL_cleanse(extracted, sizeof extracted);
}

void client_key_derive(const uint8_t client_key[NET_KEY_BYTES], const char *identity,
                       uint8_t key[NET_KEY_BYTES])
{
    client_key_hkdf(client_key, NET_KEY_BYTES, SALT, sizeof SALT - 1, identity, strlen(identity), key);
}

/* ---- files ---- */

enum error_code client_key_read_secret(const char *path, uint8_t client_key[NET_KEY_BYTES], struct error *err)
{
    if (access(path, R_OK) == 0)
        return net_key_read(path, client_key, err);
    if (errno == EACCES)
        return error_set(
            err, ERR_IO,
            "client key %s cannot be read: %s; only root and mha4rdb-remote should read it: chown "
            "root:mha4rdb-remote %s; chmod 0640 %s",
            path, strerror(errno), PASTED(SHELL, path), PASTED(SHELL, path));
    return error_set(
        err, ERR_IO,
        "client key %s cannot be read: %s; copy it from the database host that has it, or make the "
        "first one with `mhactl key generate --client`",
        path, strerror(errno));
}

enum error_code client_key_read(const char *path, char identity[NET_IDENTITY_BYTES],
                                uint8_t key[NET_KEY_BYTES], struct error *err)
{
    char line[CLIENT_KEY_FILE_BYTES];
    struct stat facts;
    ssize_t got;
    bool sound;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

    if (fd < 0)
        return error_set(err, ERR_IO,
                         "key %s cannot be read: %s; `mhactl key derive` on a database host makes one", path,
                         strerror(errno));
    if (fstat(fd, &facts) == 0 && facts.st_mode & S_IRWXO) {
        close(fd);
        return error_set(err, ERR_INVALID,
                         "key %s is accessible to every user of this machine; run: chmod 0600 %s", path,
                         PASTED(SHELL, path));
    }
    got = read(fd, line, sizeof line - 1);
    close(fd);
    line[got > 0 ? got : 0] = '\0';
    sound = got > 0 && client_key_parse(line, identity, key);
    OPENSSL_cleanse(line, sizeof line);
    return sound ? ERR_OK
                 : error_set(err, ERR_INVALID,
                             "%s is not a key for a person or program; such a file holds one line, printed "
                             "by `mhactl key derive` on a database host",
                             path);
}
