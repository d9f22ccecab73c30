#include "backup/repository/age.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/text.h"

#define IDENTITY_PREFIX "AGE-SECRET-KEY-1"
#define BECH32 "QPZRY9X8GF2TVDW0S3JN54KHCE6MUA7L"
#define VERSION_LINE "age-encryption.org/v1\n"
#define STANZA "\n-> X25519 "
#define STANZA_LABEL "age-encryption.org/v1/X25519"
#define HEADER_END "\n---"
#define HEADER_BYTES_MAX 4096
#define DIGITS 43 /* of 32 bytes in base64 without padding */
#define FILE_KEY_BYTES 16
#define SALT_BYTES 16
#define NONCE_BYTES 12
#define TAG_BYTES 16
#define CHUNK_BYTES 65536
#define ANY_PROVIDER "-fips" /* on a host in FIPS mode the program age works too */

struct age_reader {
    int file;
    uint64_t offset, size, chunks;
    uint8_t key[AGE_KEY_BYTES];
    EVP_CIPHER *cipher;
    EVP_CIPHER_CTX *context;
    uint8_t chunk[CHUNK_BYTES + TAG_BYTES];
};

bool age_parse_identity(const char *text, struct age_identity *out)
{
    unsigned bits = 0, held = 0;

    if (!(text = text_after(text, IDENTITY_PREFIX)))
        return false;
    for (size_t filled = 0; filled < sizeof out->secret; text++) {
        const char *digit = *text ? strchr(BECH32, *text) : NULL;

        if (!digit)
            return false;
        bits = (bits << 5 | (unsigned)(strlen(BECH32) - strlen(digit))) & 0xffff;
        if ((held += 5) >= 8)
            out->secret[filled++] = (uint8_t)(bits >> (held -= 8));
    }
    return true;
}

/* 32 bytes, in their only spelling, and the end of the line. */
static bool decode_line(const char *text, uint8_t out[AGE_KEY_BYTES])
{
    unsigned char padded[DIGITS + 2] = "", bytes[AGE_KEY_BYTES + 1], again[sizeof padded];

    if (strcspn(text, "\n") != DIGITS || text[DIGITS] != '\n')
        return false;
    memcpy(padded, text, DIGITS);
    padded[DIGITS] = '=';
    if (EVP_DecodeBlock(bytes, padded, DIGITS + 1) != (int)sizeof bytes)
        return false;
    memcpy(out, bytes, AGE_KEY_BYTES);
    EVP_EncodeBlock(again, bytes, AGE_KEY_BYTES);
    return memcmp(again, padded, DIGITS) == 0;
}

/* HKDF-SHA256 (RFC 5869) for one block. */
static bool derive_key(struct span input, struct span salt, const char *label, uint8_t out[AGE_KEY_BYTES])
{
    const char *info = SPRINTF("%s\1", label);
    uint8_t extracted[AGE_KEY_BYTES];

    return HMAC(EVP_sha256(), salt.data, (int)salt.size, input.data, input.size, extracted, NULL) &&
           HMAC(EVP_sha256(), extracted, sizeof extracted, (const uint8_t *)info, strlen(info), out, NULL);
}

/* In place; the tag follows the `size` bytes. */
static bool decrypt_bytes(const struct age_reader *reader, const uint8_t nonce[NONCE_BYTES], uint8_t *bytes,
                          size_t size)
{
    int done;

    return EVP_DecryptInit_ex(reader->context, reader->cipher, NULL, reader->key, nonce) &&
           EVP_CIPHER_CTX_ctrl(reader->context, EVP_CTRL_AEAD_SET_TAG, TAG_BYTES, bytes + size) &&
           EVP_DecryptUpdate(reader->context, bytes, &done, bytes, (int)size) &&
           EVP_DecryptFinal_ex(reader->context, bytes + size, &done);
}

/* `shares` has the sender's public key, and gets ours after it. */
static bool agree_on_secret(const struct age_identity *identity, uint8_t shares[2 * AGE_KEY_BYTES],
                            uint8_t secret[AGE_KEY_BYTES])
{
    EVP_PKEY *ours =
        EVP_PKEY_new_raw_private_key_ex(NULL, "X25519", ANY_PROVIDER, identity->secret, AGE_KEY_BYTES);
    EVP_PKEY *theirs = EVP_PKEY_new_raw_public_key_ex(NULL, "X25519", ANY_PROVIDER, shares, AGE_KEY_BYTES);
    EVP_PKEY_CTX *context = ours && theirs ? EVP_PKEY_CTX_new_from_pkey(NULL, ours, ANY_PROVIDER) : NULL;
    size_t size = AGE_KEY_BYTES;
    bool agreed = context && EVP_PKEY_get_raw_public_key(ours, shares + AGE_KEY_BYTES, &size) > 0 &&
                  EVP_PKEY_derive_init(context) > 0 && EVP_PKEY_derive_set_peer(context, theirs) > 0 &&
                  EVP_PKEY_derive(context, secret, &size) > 0;

    EVP_PKEY_CTX_free(context);
    EVP_PKEY_free(theirs);
    EVP_PKEY_free(ours);
    return agreed;
}

/* `stanza` follows its type. The file's key is the first half of `out`. */
static bool unwrap_key(struct age_reader *reader, const struct age_identity *identity, const char *stanza,
                       uint8_t out[FILE_KEY_BYTES + TAG_BYTES])
{
    uint8_t shares[2 * AGE_KEY_BYTES], secret[AGE_KEY_BYTES];

    return decode_line(stanza, shares) && decode_line(stanza + DIGITS + 1, out) &&
           agree_on_secret(identity, shares, secret) &&
           derive_key((struct span){secret, sizeof secret, false},
                      (struct span){shares, sizeof shares, false}, STANZA_LABEL, reader->key) &&
           decrypt_bytes(reader, (uint8_t[NONCE_BYTES]){0}, out, FILE_KEY_BYTES);
}

/* `end` is where HEADER_END begins. */
static bool take_file_key(struct age_reader *reader, const uint8_t *file_key, const char *header,
                          const char *end)
{
    const struct span input = {file_key, FILE_KEY_BYTES, false};
    const char *mac = end + strlen(HEADER_END), *salt = mac + 1 + DIGITS + 1;
    uint8_t given[AGE_KEY_BYTES], expected[AGE_KEY_BYTES];

    reader->offset = (uint64_t)(salt + SALT_BYTES - header);
    return *mac == ' ' && reader->offset <= MIN(reader->size, HEADER_BYTES_MAX) &&
           decode_line(mac + 1, given) &&
           derive_key(input, (struct span){file_key, 0, false}, "header", reader->key) &&
           HMAC(EVP_sha256(), reader->key, AGE_KEY_BYTES, (const uint8_t *)header, (size_t)(mac - header),
                expected, NULL) &&
           CRYPTO_memcmp(given, expected, sizeof given) == 0 &&
           derive_key(input, (struct span){(const uint8_t *)salt, SALT_BYTES, false}, "payload", reader->key);
}

static enum error_code read_header(struct age_reader *reader, const struct age_identity *identities,
                                   unsigned count, struct error *err)
{
    char header[HEADER_BYTES_MAX + 2 * DIGITS] = "";
    uint8_t file_key[FILE_KEY_BYTES + TAG_BYTES];
    const char *end;

    if (pread(reader->file, header, HEADER_BYTES_MAX, 0) < 0)
        return error_set(err, ERR_IO, "%s", strerror(errno));
    if (!text_after(header, VERSION_LINE) || !(end = strstr(header, HEADER_END)))
        return error_set(err, ERR_CORRUPT, "damaged: it has no header of age");
    for (const char *at = header; (at = strstr(at, STANZA)) && at < end; at++)
        for (unsigned i = 0; i < count; i++)
            if (unwrap_key(reader, &identities[i], at + strlen(STANZA), file_key))
                return take_file_key(reader, file_key, header, end)
                           ? ERR_OK
                           : error_set(err, ERR_CORRUPT, "damaged: its header was changed or cut short");
    return error_set(err, ERR_REFUSED, "it was encrypted with another key");
}

enum error_code age_open(const struct age_identity *identities, unsigned count, int file,
                         struct age_reader **out, struct error *err)
{
    struct age_reader *reader = *out = calloc(1, sizeof *reader);
    struct stat about;

    if (!reader || !(reader->context = EVP_CIPHER_CTX_new()))
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    if (!(reader->cipher = EVP_CIPHER_fetch(NULL, "ChaCha20-Poly1305", ANY_PROVIDER)))
        return error_set(err, ERR_IO, "this host's OpenSSL has no ChaCha20-Poly1305");
    if (fstat(file, &about) != 0)
        return error_set(err, ERR_IO, "%s", strerror(errno));
    reader->file = file;
    reader->size = (uint64_t)about.st_size;
    return read_header(reader, identities, count, err);
}

enum error_code age_read(struct age_reader *reader, struct span *out, struct error *err)
{
    size_t size = (size_t)MIN(reader->size - reader->offset, sizeof reader->chunk);
    uint8_t nonce[NONCE_BYTES] = {0};
    ssize_t got;

    *out = (struct span){reader->chunk, 0, false};
    if (size == 0 && reader->chunks)
        return ERR_OK;
    if ((got = pread(reader->file, reader->chunk, size, (off_t)reader->offset)) != (ssize_t)size)
        return error_set(err, ERR_IO, "%s", strerror(got < 0 ? errno : EIO));
    /* The chunk's number, big-endian, and whether it is the last. */
    for (unsigned i = 0; i < sizeof reader->chunks; i++)
        nonce[NONCE_BYTES - 2 - i] = (uint8_t)(reader->chunks >> 8 * i);
    nonce[NONCE_BYTES - 1] = reader->offset + size == reader->size;
    if (size < TAG_BYTES || !decrypt_bytes(reader, nonce, reader->chunk, size - TAG_BYTES))
        return error_set(err, ERR_CORRUPT, "damaged: it was changed or cut short");
    reader->offset += size;
    reader->chunks++;
    out->size = size - TAG_BYTES;
    return ERR_OK;
}

void age_free(struct age_reader *reader)
{
    if (!reader)
        return;
    EVP_CIPHER_CTX_free(reader->context);
    EVP_CIPHER_free(reader->cipher);
    explicit_bzero(reader->key, sizeof reader->key);
    free(reader);
}
