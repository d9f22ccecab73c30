#include "backup/repository/signature.h"

#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PURPOSE "mha4rdb backup signature 1"
#define BEFORE "  \"signature\": \""
#define AFTER "\",\n"
#define DIGITS (2 * SHA256_DIGEST_LENGTH)

static struct hash_text format_hash(const unsigned char *bytes)
{
    struct hash_text hash = {""};

    for (unsigned i = 0; bytes && i < SHA256_DIGEST_LENGTH; i++)
        snprintf(hash.text + 2 * i, 3, "%02x", bytes[i]);
    return hash;
}

static struct hash_text hash_with_key(const char *key, const char *text)
{
    unsigned char bytes[SHA256_DIGEST_LENGTH];

    return format_hash(
        HMAC(EVP_sha256(), key, (int)strlen(key), (const unsigned char *)text, strlen(text), bytes, NULL));
}

struct hash_text signature_hash(const void *data, size_t size)
{
    unsigned char bytes[SHA256_DIGEST_LENGTH];

    return format_hash(SHA256(data, size, bytes));
}

bool signature_derive(const char *identity, const char *cluster, struct signer *out)
{
    out->key = hash_with_key(PURPOSE, identity);
    snprintf(out->cluster, sizeof out->cluster, "%s", cluster);
    return out->key.text[0];
}

struct hash_text signature_of(const struct signer *signer, const char *place, const char *text)
{
    struct hash_text hash = {""};
    char *message;

    if (asprintf(&message, "%s\n%s\n%s", signer->cluster, place, text) >= 0) {
        hash = hash_with_key(signer->key.text, message);
        free(message);
    }
    return hash;
}

char *signature_add(const struct signer *signer, const char *place, const char *text)
{
    struct hash_text hash = signature_of(signer, place, text);
    const char *end = strchr(text, '\n');
    char *whole;

    if (!end || !hash.text[0] ||
        asprintf(&whole, "%.*s\n" BEFORE "%s" AFTER "%s", (int)(end - text), text, hash.text, end + 1) < 0)
        return NULL;
    return whole;
}

enum signature signature_take(const struct signer *signer, const char *place, char *text)
{
    char *line = strchr(text, '\n'), *digits, *rest, given[DIGITS];
    struct hash_text hash;

    if (!line || strncmp(++line, BEFORE, strlen(BEFORE)) != 0)
        return SIGNATURE_MISSING;
    digits = line + strlen(BEFORE);
    if (strnlen(digits, DIGITS) < DIGITS || strncmp(digits + DIGITS, AFTER, strlen(AFTER)) != 0)
        return SIGNATURE_WRONG;
    memcpy(given, digits, DIGITS);
    rest = digits + DIGITS + strlen(AFTER);
    memmove(line, rest, strlen(rest) + 1);
    hash = signature_of(signer, place, text);
    if (!hash.text[0])
        return SIGNATURE_UNCHECKED;
    return CRYPTO_memcmp(given, hash.text, DIGITS) == 0 ? SIGNATURE_GOOD : SIGNATURE_WRONG;
}
