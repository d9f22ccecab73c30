#include "rebuild/chunks.h"

#include <openssl/crypto.h>
#include <stdio.h>
#include <string.h>

#define HELLO "mha4rdb-rebuild 1 "
#define HELLO_BYTES (sizeof HELLO - 1 + REBUILD_TOKEN_BYTES) /* with a newline for the token's NUL */
#define FAILED 0xffffffffu

static void put_u32(uint8_t *at, uint32_t value)
{
    for (int i = 0; i < 4; i++)
        at[i] = (uint8_t)(value >> (24 - 8 * i));
}

static uint32_t get_u32(const uint8_t *at)
{
    return (uint32_t)at[0] << 24 | (uint32_t)at[1] << 16 | (uint32_t)at[2] << 8 | at[3];
}

/* All `size` bytes; an end before them is an error. */
static enum error_code read_exactly(struct net_stream *stream, void *data, size_t size, struct error *err)
{
    uint8_t *at = data;

    while (size > 0) {
        size_t got;
        TRY(net_stream_read(stream, at, size, &got, err));
        if (got == 0)
            return error_set(err, ERR_IO, "%s closed the connection midway", net_stream_peer(stream));
        at += got;
        size -= got;
    }
    return ERR_OK;
}

static void make_hello(const char *token, char out[HELLO_BYTES + 1])
{
    snprintf(out, HELLO_BYTES + 1, HELLO "%s\n", token);
}

static enum error_code read_why(struct net_stream *stream, char why[CHUNKS_WHY_BYTES], struct error *err)
{
    uint8_t header[4];
    uint32_t size;

    memset(why, 0, CHUNKS_WHY_BYTES);
    TRY(read_exactly(stream, header, sizeof header, err));
    size = get_u32(header);
    if (size >= CHUNKS_WHY_BYTES)
        return error_set(err, ERR_INVALID, "%s sent data that cannot be read", net_stream_peer(stream));
    return read_exactly(stream, why, size, err);
}

static enum error_code read_failure(struct net_stream *stream, struct error *err)
{
    char why[CHUNKS_WHY_BYTES];

    TRY(read_why(stream, why, err));
    return error_set(err, ERR_REFUSED, "the donor: %s", why);
}

enum error_code chunks_ask(struct net_stream *stream, const char *token, uint64_t *total_bytes,
                           struct error *err)
{
    char hello[HELLO_BYTES + 1];
    uint8_t total[8];

    make_hello(token, hello);
    TRY(net_stream_write(stream, hello, HELLO_BYTES, err));
    TRY(read_exactly(stream, total, sizeof total, err));
    if (get_u32(total) == FAILED && get_u32(total + 4) == FAILED) {
        TRY(read_exactly(stream, total, 4, err));
        return read_failure(stream, err);
    }
    *total_bytes = (uint64_t)get_u32(total) << 32 | get_u32(total + 4);
    return ERR_OK;
}

enum error_code chunks_go(struct net_stream *stream, struct error *err)
{
    return net_stream_write(stream, "g", 1, err);
}

enum error_code chunks_read(struct net_stream *stream, void *data, size_t size, size_t *got,
                            struct error *err)
{
    uint8_t header[4];
    uint32_t length;
    enum error_code code = read_exactly(stream, header, sizeof header, err);

    *got = 0;
    if (code != ERR_OK)
        return code;
    length = get_u32(header);
    if (length == FAILED)
        return read_failure(stream, err);
    if (length > size || length > CHUNK_BYTES_MAX)
        return error_set(err, ERR_INVALID, "%s sent data that cannot be read", net_stream_peer(stream));
    TRY(read_exactly(stream, data, length, err));
    *got = length;
    return ERR_OK;
}

void chunks_read_unchecked(struct net_stream *stream, char why[CHUNKS_WHY_BYTES])
{
    struct error ignored;

    read_why(stream, why, &ignored);
}

enum error_code chunks_hear(struct net_stream *stream, const char *token, struct error *err)
{
    char expected[HELLO_BYTES + 1], said[HELLO_BYTES];
    uint8_t refusal[8];

    TRY(read_exactly(stream, said, sizeof said, err));
    make_hello(token, expected);
    if (CRYPTO_memcmp(said, expected, HELLO_BYTES) == 0)
        return ERR_OK;
    memset(refusal, 0xff, sizeof refusal);
    if (net_stream_write(stream, refusal, sizeof refusal, err) == ERR_OK)
        chunks_end(stream, "the token does not match this offer", err);
    return error_set(err, ERR_REFUSED, "%s does not know the token", net_stream_peer(stream));
}

enum error_code chunks_begin(struct net_stream *stream, uint64_t total_bytes, struct error *err)
{
    uint8_t total[8];
    char go;

    put_u32(total, (uint32_t)(total_bytes >> 32));
    put_u32(total + 4, (uint32_t)total_bytes);
    TRY(net_stream_write(stream, total, sizeof total, err));
    TRY(read_exactly(stream, &go, 1, err));
    if (go != 'g')
        return error_set(err, ERR_INVALID, "%s sent data that cannot be read", net_stream_peer(stream));
    return ERR_OK;
}

enum error_code chunks_write(struct net_stream *stream, const void *data, size_t size, struct error *err)
{
    uint8_t header[4];

    put_u32(header, (uint32_t)size);
    TRY(net_stream_write(stream, header, sizeof header, err));
    return net_stream_write(stream, data, size, err);
}

/* In one write, so that the end does not arrive without its `why`, which may be NULL. */
static enum error_code write_end(struct net_stream *stream, uint32_t mark, const char *why, struct error *err)
{
    uint8_t end[8 + CHUNKS_WHY_BYTES];
    size_t length = why ? strnlen(why, 250) : 0;

    put_u32(end, mark);
    put_u32(end + 4, (uint32_t)length);
    if (why)
        memcpy(end + 8, why, length);
    TRY(net_stream_write(stream, end, why ? 8 + length : 4, err));
    return net_stream_finish(stream, err);
}

enum error_code chunks_end(struct net_stream *stream, const char *why, struct error *err)
{
    return write_end(stream, why ? FAILED : 0, why, err);
}

enum error_code chunks_end_unchecked(struct net_stream *stream, const char *why, struct error *err)
{
    return write_end(stream, 0, why, err);
}
