/* channel.h - the bytes of one HTTP client, plain or in TLS, and how much memory they take. Nothing blocks.
 *
 * A plain request stays in the kernel until it is whole, and an answer is kept only while the kernel does not
 * take it, so a plain channel mostly holds nothing. */
#ifndef MHA_GATE_CHANNEL_H
#define MHA_GATE_CHANNEL_H

#include <openssl/ssl.h>
#include <stdbool.h>
#include <stddef.h>

#include "common/net/certificate.h"

#define CHANNEL_HANDSHAKE_BYTES_MAX 16384 /* of what a client sends in it, its certificates included */

enum channel_result {
    CHANNEL_DONE,
    CHANNEL_READS,  /* call again when the socket is readable */
    CHANNEL_WRITES, /* or writable */
    CHANNEL_ENDED   /* by the client, by an error, or for want of memory */
};

/* It begins as zeros with `fd` set, a socket that does not block. The other fields are private. */
struct channel {
    int fd;
    SSL *ssl;
    size_t tls_bytes;
    char *in;       /* decrypted and not taken; a plain channel has none */
    size_t in_size; /* of a plain channel: what was seen in the kernel */
    char *out;
    size_t out_size, out_sent;
};

/* Makes it a TLS channel, whose handshake is next. false: no memory. */
bool channel_secure(struct channel *channel, const struct certificate *certificate);
/* `answered`: a flight of the client's was complete, and ours has been sent. */
enum channel_result channel_shake(struct channel *channel, bool *answered);

/* All that has come and was not taken, up to REQUEST_HEAD_BYTES_MAX, valid until the next call for any
 * channel. The result says how more will come, and is never CHANNEL_DONE; there may be bytes with any result.
 * After a call without a channel_take, call again only when the socket is ready. */
enum channel_result channel_peek(struct channel *channel, const char **data, size_t *size);
void channel_take(struct channel *channel, size_t size);
/* Bytes have come that the socket will not announce. */
bool channel_has_input(const struct channel *channel);
/* Throws away some of what comes, undecrypted: no request may follow. */
enum channel_result channel_discard(struct channel *channel);

/* Adds to what channel_flush sends. false: no memory. */
bool channel_add(struct channel *channel, const void *data, size_t size);
enum channel_result channel_flush(struct channel *channel);
bool channel_has_output(const struct channel *channel);

size_t channel_bytes(const struct channel *channel);
/* Tells the client that no more will come, and frees all but the socket. */
void channel_finish(struct channel *channel);
void channel_close(struct channel *channel);

#endif
