#include "common/net/keyring.h"

#include <ctype.h>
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

#include "common/base/quote.h"
#include "common/base/text.h"
#include "common/net/client_key.h"

#define KEY_TEXT_BYTES (2 * NET_KEY_BYTES)
#define AROUND_BYTES 16 /* a byte-order mark, blanks, line ends: what editors leave */

#define FINGERPRINT_PURPOSE "mha4rdb key: fingerprint"
#define ARBITER_SALT "mha4rdb arbiter key"
#define ARBITER_WORD "mha4rdb-arbiter-key "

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

/* ---- a key of either kind ---- */

void key_derive_for_arbiter(const uint8_t key[NET_KEY_BYTES], const char *cluster, struct key_line *out)
{
    *out = (struct key_line){.derived_from = key_fingerprint(key)};
    snprintf(out->cluster, sizeof out->cluster, "%s", cluster);
    client_key_hkdf(key, NET_KEY_BYTES, ARBITER_SALT, sizeof ARBITER_SALT - 1, cluster, strlen(cluster),
                    out->key);
}

/* What follows ARBITER_WORD. */
static bool parse_arbiter_key(const char *text, const char *end, struct key_line *out)
{
    const char *blank = memchr(text, ' ', (size_t)(end - text));

    if (!blank || blank == text || blank - text >= NET_CLUSTER_BYTES ||
        end - blank < KEY_FINGERPRINT_TEXT_BYTES + 1 + KEY_TEXT_BYTES)
        return false;
    for (char *name = out->cluster; text < blank; *name++ = *text++)
        if (!isgraph((unsigned char)*text))
            return false;
    for (text++; text < blank + KEY_FINGERPRINT_TEXT_BYTES; text++) {
        int digit = text_hex_digit(*text);
        if (digit < 0)
            return false;
        out->derived_from = out->derived_from << 4 | (unsigned)digit;
    }
    return *text++ == ' ' && out->derived_from && key_parse(text, (size_t)(end - text), out->key);
}

bool key_line_parse(const char *text, size_t size, struct key_line *out)
{
    size_t mark = size > KEY_TEXT_BYTES ? text_mark_size(text) : 0;

    *out = (struct key_line){0};
    if (size > KEY_TEXT_BYTES && memcmp(text + mark, ARBITER_WORD, strlen(ARBITER_WORD)) == 0)
        return parse_arbiter_key(text + mark + strlen(ARBITER_WORD), text + size, out);
    return key_parse(text, size, out->key);
}

void key_line_write(const struct key_line *line, char text[KEY_LINE_BYTES])
{
    text[0] = '\0';
    if (line->derived_from)
        snprintf(text, KEY_LINE_BYTES, ARBITER_WORD "%s %016" PRIx64 " ", line->cluster, line->derived_from);
    text += strlen(text);
    text_to_hex(text, line->key, NET_KEY_BYTES);
    strcpy(text + KEY_TEXT_BYTES, "\n");
}

uint64_t key_line_fingerprint(const struct key_line *line)
{
    return line->derived_from ?: key_fingerprint(line->key);
}

enum error_code key_line_check(const struct key_line *line, const char *arbiter_of, const char *source,
                               struct error *err)
{
    if (line->derived_from && !arbiter_of)
        return error_set(err, ERR_INVALID,
                         "%s holds an arbiter's key, which is good only for voting; copy the cluster's key "
                         "from a database host",
                         source);
    if (line->derived_from && strcmp(line->cluster, arbiter_of) != 0)
        return error_set(err, ERR_INVALID,
                         "%s holds the arbiter's key of cluster \"%s\", not of \"%s\"; `mhactl key arbiter` "
                         "on a database host of \"%s\" prints the right one",
                         source, line->cluster, arbiter_of, arbiter_of);
    return ERR_OK;
}

/* ---- files ---- */

static enum error_code read_key_file(int fd, const char *path, struct key_line *out, struct error *err)
{
    char text[KEY_LINE_BYTES + AROUND_BYTES];
    struct stat facts;
    ssize_t got;
    bool sound;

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
            path, (unsigned)facts.st_mode & 07777u, PASTED(SHELL, path));
    }
    got = read(fd, text, sizeof text);
    close(fd);
    sound = got >= 0 && key_line_parse(text, (size_t)got, out);
    OPENSSL_cleanse(text, sizeof text);
    if (!sound)
        return error_set(
            err, ERR_INVALID,
            "key file %s does not hold 64 hexadecimal digits and a newline; copy it again from another "
            "member (for an arbiter: `mhactl key arbiter` there), or make a new one for all members with "
            "`mhactl key generate`",
            path);
    return ERR_OK;
}

enum error_code keyring_read_open(int fd, const char *path, const char *arbiter_of, struct keyring *keyring,
                                  struct error *err)
{
    struct key_line line;
    enum error_code code = read_key_file(fd, path, &line, err);

    if (code == ERR_OK)
        code = key_line_check(&line, arbiter_of, path, err);
    if (code == ERR_OK && keyring_find(keyring, key_line_fingerprint(&line)) < 0)
        keyring_put(keyring, keyring->count, &line);
    OPENSSL_cleanse(&line, sizeof line);
    return code;
}

static enum error_code read_for_holder(const char *path, const char *arbiter_of, struct keyring *keyring,
                                       struct error *err)
{
    return keyring_read_open(open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK), path, arbiter_of, keyring, err);
}

enum error_code net_key_read(const char *path, uint8_t key[NET_KEY_BYTES], struct error *err)
{
    struct keyring keyring = {0};

    TRY(read_for_holder(path, NULL, &keyring, err));
    memcpy(key, keyring.keys[0], NET_KEY_BYTES);
    OPENSSL_cleanse(&keyring, sizeof keyring);
    return ERR_OK;
}

enum error_code keyring_read(const char *key_file, const char *arbiter_of, struct keyring *out,
                             struct error *err)
{
    char next_file[PATH_MAX];

    *out = (struct keyring){0};
    TRY(read_for_holder(key_file, arbiter_of, out, err));
    snprintf(next_file, sizeof next_file, "%s" KEYRING_NEXT_SUFFIX, key_file);
    return access(next_file, F_OK) == 0 ? read_for_holder(next_file, arbiter_of, out, err) : ERR_OK;
}

/* ---- a keyring ---- */

void keyring_put(struct keyring *keyring, unsigned i, const struct key_line *line)
{
    memcpy(keyring->keys[i], line->key, NET_KEY_BYTES);
    keyring->derived_from[i] = line->derived_from;
    keyring->count = i + 1;
}

uint64_t keyring_fingerprint(const struct keyring *keyring, unsigned i)
{
    return keyring->derived_from[i] ?: key_fingerprint(keyring->keys[i]);
}

int keyring_find(const struct keyring *keyring, uint64_t fingerprint)
{
    for (unsigned i = 0; i < keyring->count; i++)
        if (keyring_fingerprint(keyring, i) == fingerprint)
            return (int)i;
    return -1;
}

bool keyring_equal(const struct keyring *a, const struct keyring *b)
{
    return a->count == b->count && memcmp(a->keys, b->keys, a->count * sizeof a->keys[0]) == 0;
}

bool keyring_has_arbiter_key(const struct keyring *keyring)
{
    return keyring->derived_from[0] || (keyring->count > 1 && keyring->derived_from[1]);
}
