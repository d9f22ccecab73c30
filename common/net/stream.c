#include "common/net/stream.h"

#include <errno.h>
#include <netdb.h>
#include <openssl/err.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/config.h"
#include "common/base/io.h"
#include "common/base/loop.h"
#include "common/net/dial.h"
#include "common/net/frames.h"
#include "common/net/internal.h"
#include "common/net/own_name.h"

/* The kernel's own timeout for bytes that nobody acknowledges: a limit of ours (TCP_USER_TIMEOUT) would
 * count a reader that is slow, its window closed, as one that is gone. For how long is the owner's to say, in
 * `wait`.
 */
#define STREAM_SILENCE_MS 0

#define HOST_BYTES 256

struct net_stream {
    struct event_base *base; /* `net` wants one; no event is ever added to it */
    struct net *net;
    struct net_group *group;
    struct tls_peer peer;
    const struct net_stream_waiter *waiter;
    SSL *ssl;
    int fd;
    char address[SOCKETS_ADDRESS_BYTES];
};

static enum error_code split_address(const char *address, char host[HOST_BYTES], unsigned *port,
                                     struct error *err)
{
    if (!config_parse_address(address, host, HOST_BYTES, port))
        return error_set(err, ERR_INVALID, "\"%s\" is not an address; write host:port", address);
    return ERR_OK;
}

static enum error_code resolve_address(const char *address, struct addrinfo **out, struct error *err)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    char host[HOST_BYTES], service[8];
    unsigned port;
    int result;

    if (split_address(address, host, &port, err) != ERR_OK)
        return ERR_INVALID;
    snprintf(service, sizeof service, "%u", port);
    result = getaddrinfo(host, service, &hints, out);
    if (result != 0)
        return error_set(err, ERR_INVALID, "%s: %s", address, gai_strerror(result));
    return ERR_OK;
}

enum error_code net_stream_listen(const char *address, int *fd, unsigned *port, struct error *err)
{
    char host[HOST_BYTES], number[OWN_NAME_BYTES];
    unsigned wanted;
    int failed;

    if (split_address(address, host, &wanted, err) != ERR_OK)
        return ERR_INVALID;
    if (own_name_resolve(host, number, err) != ERR_OK)
        return error_prefix(err, "%s", address);
    if ((failed = sockets_listen(number, wanted, 8, fd)))
        return error_set(err, failed == EADDRINUSE ? ERR_BUSY : ERR_IO, "cannot listen on %s: %s", address,
                         strerror(failed));
    *port = sockets_local_port(*fd);
    return ERR_OK;
}

/* Takes `fd`. */
static enum error_code stream_new(int fd, bool dialled, const char *cluster, const uint8_t *key,
                                  const struct net_stream_waiter *waiter, struct net_stream **out,
                                  struct error *err)
{
    static const struct net_callbacks none;
    struct net_stream *stream = calloc(1, sizeof *stream);
    enum error_code code;

    if (!stream) {
        close(fd);
        return error_set(err, ERR_NO_MEMORY, "no memory for a stream");
    }
    stream->fd = fd;
    stream->waiter = waiter;
    sockets_prepare(fd, STREAM_SILENCE_MS);
    stream->base = event_base_new();
    if (!stream->base)
        code = error_set(err, ERR_NO_MEMORY, "no memory for a stream");
    else if ((code = net_new(stream->base, &stream->net, err)) == ERR_OK)
        code = net_group_new(stream->net, cluster, key, &none, NULL, &stream->group, err);
    if (code == ERR_OK) {
        stream->peer = (struct tls_peer){
            .net = stream->net, .group = dialled ? stream->group : NULL, .dialled = dialled};
        stream->ssl = tls_ssl_new(stream->net->tls, &stream->peer);
        if (!stream->ssl || SSL_set_fd(stream->ssl, fd) != 1)
            code = error_set(err, ERR_NO_MEMORY, "no memory for TLS");
        else
            SSL_clear_options(stream->ssl, SSL_OP_IGNORE_UNEXPECTED_EOF);
    }
    if (code != ERR_OK) {
        net_stream_free(stream);
        return code;
    }
    *out = stream;
    return ERR_OK;
}

/* After a call of OpenSSL's returned `result`. ERR_OK: try again. */
static enum error_code wait_for_tls(struct net_stream *stream, int result, const char *what,
                                    struct error *err)
{
    int os_error = errno;
    unsigned long tls_error;

    switch (SSL_get_error(stream->ssl, result)) {
    case SSL_ERROR_WANT_READ:
        return stream->waiter->wait(stream->waiter->context, stream->fd, POLLIN, err);
    case SSL_ERROR_WANT_WRITE:
        return stream->waiter->wait(stream->waiter->context, stream->fd, POLLOUT, err);
    case SSL_ERROR_SYSCALL:
        return error_set(err, ERR_IO, "%s %s: %s", what, stream->address,
                         os_error ? strerror(os_error) : "it closed the connection");
    default:
        tls_error = ERR_peek_error();
        if (ERR_GET_REASON(tls_error) == SSL_R_UNEXPECTED_EOF_WHILE_READING)
            return error_set(err, ERR_IO, "%s %s: it closed the connection prematurely", what,
                             stream->address);
        return error_set(err, ERR_IO, "%s %s: TLS error: %s", what, stream->address,
                         ERR_reason_error_string(tls_error) ? ERR_reason_error_string(tls_error) : "unknown");
    }
}

static enum error_code complete_handshake(struct net_stream *stream, struct error *err)
{
    for (;;) {
        char why[TLS_WHY_BYTES];
        int result, kind;

        ERR_clear_error();
        errno = 0;
        result = stream->peer.dialled ? SSL_connect(stream->ssl) : SSL_accept(stream->ssl);
        if (result == 1)
            break;
        kind = SSL_get_error(stream->ssl, result);
        if (kind == SSL_ERROR_SSL && ERR_GET_REASON(ERR_peek_error()) != SSL_R_UNEXPECTED_EOF_WHILE_READING) {
            tls_explain(&stream->peer, ERR_peek_error(), why);
            return error_set(err, ERR_REFUSED, "%s: %s", stream->address, why);
        }
        TRY(wait_for_tls(stream, result, "the handshake with", err));
    }
    if (tls_authenticated(stream->ssl, &stream->peer))
        return ERR_OK;
    return error_set(err, ERR_REFUSED, "%s does not prove that it knows the cluster's key", stream->address);
}

enum error_code net_stream_accept(int listener, const char *cluster, const struct keyring *keyring,
                                  const struct net_stream_waiter *waiter, struct net_stream **out,
                                  struct error *err)
{
    struct sockaddr_storage address;
    socklen_t size;
    enum error_code code;
    int fd;

    do {
        TRY(waiter->wait(waiter->context, listener, POLLIN, err));
        size = sizeof address;
        fd = accept4(listener, (struct sockaddr *)&address, &size, SOCK_CLOEXEC | SOCK_NONBLOCK);
    } while (fd < 0 && (errno == EAGAIN || errno == EINTR || errno == ECONNABORTED));
    if (fd < 0)
        return error_set(err, ERR_IO, "no connection can be accepted: %s", strerror(errno));
    TRY(stream_new(fd, false, cluster, keyring->keys[0], waiter, out, err));
    sockets_address_text((struct sockaddr *)&address, size, (*out)->address);
    code = net_group_set_keys((*out)->group, keyring, err);
    if (code == ERR_OK)
        code = complete_handshake(*out, err);
    if (code != ERR_OK) {
        net_stream_free(*out);
        *out = NULL;
    }
    return code;
}

enum error_code net_stream_dial(const char *address, const char *cluster, const uint8_t key[NET_KEY_BYTES],
                                const struct net_stream_waiter *waiter, struct net_stream **out,
                                struct error *err)
{
    struct addrinfo *found;
    int fd = -1;
    enum error_code code;

    TRY(resolve_address(address, &found, err));
    code = dial_any(found, address, waiter, &fd, err);
    freeaddrinfo(found);
    if (code == ERR_OK)
        code = stream_new(fd, true, cluster, key, waiter, out, err);
    if (code != ERR_OK)
        return code;
    snprintf((*out)->address, sizeof(*out)->address, "%s", address);
    code = complete_handshake(*out, err);
    if (code != ERR_OK) {
        net_stream_free(*out);
        *out = NULL;
    }
    return code;
}

enum error_code net_stream_write(struct net_stream *stream, const void *data, size_t size, struct error *err)
{
    const char *at = data;

    while (size > 0) {
        size_t done = 0;
        int result;

        ERR_clear_error();
        errno = 0;
        result = SSL_write_ex(stream->ssl, at, size, &done);
        if (result == 1) {
            at += done;
            size -= done;
            continue;
        }
        TRY(wait_for_tls(stream, result, "sending to", err));
    }
    return ERR_OK;
}

enum error_code net_stream_read(struct net_stream *stream, void *data, size_t size, size_t *got,
                                struct error *err)
{
    for (;;) {
        int result;

        *got = 0;
        ERR_clear_error();
        errno = 0;
        result = SSL_read_ex(stream->ssl, data, size, got);
        if (result == 1 || SSL_get_error(stream->ssl, result) == SSL_ERROR_ZERO_RETURN)
            return ERR_OK;
        TRY(wait_for_tls(stream, result, "receiving from", err));
    }
}

enum error_code net_stream_send_frame(struct net_stream *stream, const void *data, size_t size,
                                      struct error *err)
{
    uint8_t *frame = malloc(FRAMES_HEADER_BYTES + size);
    enum error_code code;

    if (!frame)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    for (unsigned i = 0; i < FRAMES_HEADER_BYTES; i++)
        frame[i] = (uint8_t)(size >> (8 * (FRAMES_HEADER_BYTES - 1 - i)));
    memcpy(frame + FRAMES_HEADER_BYTES, data, size);
    code = net_stream_write(stream, frame, FRAMES_HEADER_BYTES + size, err);
    OPENSSL_cleanse(frame, FRAMES_HEADER_BYTES + size);
    free(frame);
    return code;
}

static enum error_code read_exactly(struct net_stream *stream, uint8_t *data, size_t size, struct error *err)
{
    while (size > 0) {
        size_t got;
        TRY(net_stream_read(stream, data, size, &got, err));
        if (got == 0)
            return error_set(err, ERR_IO, "%s closed the connection without responding; see its log",
                             stream->address);
        data += got;
        size -= got;
    }
    return ERR_OK;
}

enum error_code net_stream_receive_frame(struct net_stream *stream, size_t size_max, uint8_t **data,
                                         size_t *size, struct error *err)
{
    uint8_t header[FRAMES_HEADER_BYTES];
    enum error_code code;

    TRY(read_exactly(stream, header, sizeof header, err));
    *size = 0;
    for (unsigned i = 0; i < sizeof header; i++)
        *size = *size << 8 | header[i];
    if (*size == 0 || *size > size_max)
        return error_set(err, ERR_INVALID, "%s sent an invalid response of %zu bytes", stream->address,
                         *size);
    *data = malloc(*size);
    if (!*data)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    code = read_exactly(stream, *data, *size, err);
    if (code != ERR_OK)
        free(*data);
    return code;
}

enum error_code net_stream_finish(struct net_stream *stream, struct error *err)
{
    char byte;
    size_t got;
    enum error_code code;

    ERR_clear_error();
    if (SSL_shutdown(stream->ssl) < 0)
        return error_set(err, ERR_IO, "cannot signal the end of the stream to %s", stream->address);
    code = net_stream_read(stream, &byte, 1, &got, err);
    return code == ERR_IO ? ERR_OK : code; /* however it hangs up, it has read all before */
}

const char *net_stream_peer(const struct net_stream *stream)
{
    return stream->address;
}

void net_stream_free(struct net_stream *stream)
{
    if (!stream)
        return;
    SSL_free(stream->ssl);
    net_group_free(stream->group);
    net_free(stream->net);
    loop_free_base(stream->base);
    close(stream->fd);
    free(stream);
}
