#include "common/net/keyring.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <openssl/crypto.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/text.h"

#define KEY_TEXT_BYTES (2 * NET_KEY_BYTES)
#define AROUND_BYTES 16 /* a byte-order mark, blanks, line ends: what editors leave */

#define FINGERPRINT_PURPOSE "mha4rdb key: fingerprint"

uint64_t key_fingerprint(const uint8_t key[NET_KEY_BYTES])
{
    uint8_t text[sizeof FINGERPRINT_PURPOSE + NET_KEY_BYTES], digest[SHA256_DIGEST_LENGTH];
    uint64_t fingerprint = 0;

    memcpy(text, FINGERPRINT_PURPOSE, sizeof FINGERPRINT_PURPOSE);
    memcpy(text + sizeof FINGERPRINT_PURPOSE, key, NET_KEY_BYTES);
    SHA256(text, sizeof text, digest);
    OPENSSL_cleanse(text, sizeof text);
    for (unsigned i = 0; i < sizeof fingerprint; i++)
        fingerprint = fingerprint << 8 | digest[i];
    return fingerprint ? fingerprint : 1;
}

void key_fingerprint_text(uint64_t fingerprint, char text[KEY_FINGERPRINT_TEXT_BYTES])
{
    snprintf(text, KEY_FINGERPRINT_TEXT_BYTES, "%016" PRIx64, fingerprint);
}

bool key_parse(const char *text, size_t size, uint8_t key[NET_KEY_BYTES])
{
    if (size > KEY_TEXT_BYTES) {
        size_t mark = text_mark_size(text);
        text += mark;
        size -= mark;
    }
    while (size > KEY_TEXT_BYTES && text[size - 1] != '\0' && strchr(" \t\r\n", text[size - 1]))
        size--;
    if (size != KEY_TEXT_BYTES)
        return false;
    for (unsigned i = 0; i < NET_KEY_BYTES; i++) {
        int high = text_hex_digit(text[2 * i]);
        int low = text_hex_digit(text[2 * i + 1]);
        if (high < 0 || low < 0)
            return false;
        key[i] = (uint8_t)(high << 4 | low);
    }
    return true;
}

enum error_code net_key_read(const char *path, uint8_t key[NET_KEY_BYTES], struct error *err)
{
    char text[KEY_TEXT_BYTES + AROUND_BYTES];
    struct stat facts;
    ssize_t got;
    bool sound;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

    if (fd < 0)
        return error_set(
            err, ERR_IO,
            "key file %s cannot be read: %s; copy the cluster's key there (the first one is made by "
            "`mhactl key generate`), owner root, group mha4rdb, mode 0640",
            path, strerror(errno));
    if (fstat(fd, &facts) != 0 || !S_ISREG(facts.st_mode)) {
        close(fd);
        return error_set(err, ERR_INVALID,
                         "key file %s is not a regular file; name the file that `mhactl key generate` made",
                         path);
    }
    if (facts.st_mode & S_IRWXO) {
        close(fd);
        return error_set(
            err, ERR_INVALID,
            "key file %s has mode %04o: users other than its owner and group have access; run: chmod 0640 %s",
            path, (unsigned)facts.st_mode & 07777u, path);
    }
    got = read(fd, text, sizeof text);
    close(fd);
    sound = got >= 0 && key_parse(text, (size_t)got, key);
    OPENSSL_cleanse(text, sizeof text);
    if (!sound)
        return error_set(
            err, ERR_INVALID,
            "key file %s does not hold 64 hexadecimal digits and a newline; copy it again from another "
            "member, or make a new one for all members with `mhactl key generate`",
            path);
    return ERR_OK;
}

enum error_code keyring_read(const char *key_file, struct keyring *out, struct error *err)
{
    char next_file[PATH_MAX];
    enum error_code code = net_key_read(key_file, out->keys[0], err);

    out->count = code == ERR_OK;
    snprintf(next_file, sizeof next_file, "%s" KEYRING_NEXT_SUFFIX, key_file);
    if (code != ERR_OK || access(next_file, F_OK) != 0)
        return code;
    TRY(net_key_read(next_file, out->keys[1], err));
    if (memcmp(out->keys[0], out->keys[1], NET_KEY_BYTES) != 0)
        out->count = 2;
    return ERR_OK;
}

int keyring_find(const struct keyring *keyring, uint64_t fingerprint)
{
    for (unsigned i = 0; i < keyring->count; i++)
        if (key_fingerprint(keyring->keys[i]) == fingerprint)
            return (int)i;
    return -1;
}
