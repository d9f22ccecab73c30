#include "gate/channel.h"

#include <errno.h>
#include <openssl/err.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/net/sockets.h"
#include "gate/memory.h"
#include "gate/request.h"

static char scratch[REQUEST_HEAD_BYTES_MAX];

static enum channel_result socket_result(enum channel_result again)
{
    return errno == EAGAIN || errno == EINTR ? again : CHANNEL_ENDED;
}

/* ---- TLS ---- */

/* `before`: memory_of_tls() before a call for this channel. */
static void charge_tls_memory(struct channel *channel, size_t before)
{
    size_t sum = channel->tls_bytes + memory_of_tls();

    channel->tls_bytes = sum > before ? sum - before : 0;
}

static enum channel_result tls_result(struct channel *channel, int result, size_t before)
{
    int kind = result == 1 ? SSL_ERROR_NONE : SSL_get_error(channel->ssl, result);

    ERR_clear_error();
    charge_tls_memory(channel, before);
    switch (kind) {
    case SSL_ERROR_NONE:
        return CHANNEL_DONE;
    case SSL_ERROR_WANT_READ:
        return CHANNEL_READS;
    case SSL_ERROR_WANT_WRITE:
        return CHANNEL_WRITES;
    default:
        return CHANNEL_ENDED;
    }
}

/* OpenSSL would take a ClientHello of 128 KB, and make several times as much of it. */
static long limit_handshake(BIO *bio, int operation, const char *data, size_t size, int number, long argument,
                            int result, size_t *done)
{
    (void)data;
    (void)number;
    (void)argument;
    (void)done;
    if (operation != BIO_CB_READ || BIO_number_read(bio) + size <= CHANNEL_HANDSHAKE_BYTES_MAX)
        return result;
    BIO_clear_retry_flags(bio);
    return -1;
}

bool channel_secure(struct channel *channel, const struct certificate *certificate)
{
    size_t before = memory_of_tls();

    channel->ssl = certificate_new_connection(certificate);
    if (!channel->ssl || SSL_set_fd(channel->ssl, channel->fd) != 1) {
        ERR_clear_error();
        return false;
    }
    BIO_set_callback_ex(SSL_get_rbio(channel->ssl), limit_handshake);
    charge_tls_memory(channel, before);
    return true;
}

enum channel_result channel_shake(struct channel *channel, bool *answered)
{
    BIO *socket = SSL_get_rbio(channel->ssl);
    uint64_t written = BIO_number_written(socket);
    size_t before = memory_of_tls();
    enum channel_result result = tls_result(channel, SSL_accept(channel->ssl), before);

    if (result == CHANNEL_DONE)
        BIO_set_callback_ex(socket, NULL);
    *answered = result != CHANNEL_WRITES && BIO_number_written(socket) != written;
    return result;
}

/* ---- input ---- */

static enum channel_result peek_tls(struct channel *channel)
{
    enum channel_result result = CHANNEL_DONE;

    while (result == CHANNEL_DONE && channel->in_size < sizeof scratch) {
        size_t before = memory_of_tls(), got = 0;
        char *in;

        result = tls_result(
            channel, SSL_read_ex(channel->ssl, scratch, sizeof scratch - channel->in_size, &got), before);
        if (got == 0)
            break;
        in = realloc(channel->in, channel->in_size + got);
        if (!in)
            return CHANNEL_ENDED;
        memcpy(in + channel->in_size, scratch, got);
        channel->in = in;
        channel->in_size += got;
    }
    return result == CHANNEL_DONE ? CHANNEL_READS : result;
}

static enum channel_result peek_plain(struct channel *channel, size_t *size)
{
    ssize_t got = recv(channel->fd, scratch, sizeof scratch, MSG_PEEK);

    *size = got < 0 ? 0 : (size_t)got;
    if (got < 0)
        return socket_result(CHANNEL_READS);
    if (*size <= channel->in_size) /* ready with nothing new: that is its end */
        return CHANNEL_ENDED;
    channel->in_size = *size;
    sockets_wake_at(channel->fd, *size + 1);
    return CHANNEL_READS;
}

enum channel_result channel_peek(struct channel *channel, const char **data, size_t *size)
{
    enum channel_result result;

    if (!channel->ssl) {
        *data = scratch;
        return peek_plain(channel, size);
    }
    result = peek_tls(channel);
    *data = channel->in;
    *size = channel->in_size;
    return result;
}

static void forget_input(struct channel *channel)
{
    free(channel->in);
    channel->in = NULL;
    channel->in_size = 0;
}

void channel_take(struct channel *channel, size_t size)
{
    if (!channel->ssl) {
        sockets_wake_at(channel->fd, 1);
        (void)recv(channel->fd, scratch, size, 0);
        forget_input(channel);
    } else if (size == channel->in_size) {
        forget_input(channel);
    } else {
        channel->in_size -= size;
        memmove(channel->in, channel->in + size, channel->in_size);
    }
}

bool channel_has_input(const struct channel *channel)
{
    return channel->ssl && (channel->in || SSL_has_pending(channel->ssl));
}

enum channel_result channel_discard(struct channel *channel)
{
    ssize_t got = recv(channel->fd, scratch, sizeof scratch, 0);

    if (got < 0)
        return socket_result(CHANNEL_READS);
    return got == 0 ? CHANNEL_ENDED : CHANNEL_READS;
}

/* ---- output ---- */

bool channel_add(struct channel *channel, const void *data, size_t size)
{
    char *out;

    if (size == 0)
        return true;
    out = realloc(channel->out, channel->out_size + size);
    if (!out)
        return false;
    memcpy(out + channel->out_size, data, size);
    channel->out = out;
    channel->out_size += size;
    return true;
}

static enum channel_result send_some(struct channel *channel)
{
    const char *data = channel->out + channel->out_sent;
    size_t size = channel->out_size - channel->out_sent, before = memory_of_tls(), done = 0;
    enum channel_result result;

    if (channel->ssl) {
        result = tls_result(channel, SSL_write_ex(channel->ssl, data, size, &done), before);
    } else {
        ssize_t sent = send(channel->fd, data, size, MSG_NOSIGNAL);

        result = sent < 0 ? socket_result(CHANNEL_WRITES) : CHANNEL_DONE;
        done = sent < 0 ? 0 : (size_t)sent;
    }
    channel->out_sent += done;
    return result;
}

static void forget_output(struct channel *channel)
{
    free(channel->out);
    channel->out = NULL;
    channel->out_size = channel->out_sent = 0;
}

enum channel_result channel_flush(struct channel *channel)
{
    while (channel->out_sent < channel->out_size) {
        enum channel_result result = send_some(channel);

        if (result != CHANNEL_DONE)
            return result;
    }
    forget_output(channel);
    return CHANNEL_DONE;
}

bool channel_has_output(const struct channel *channel)
{
    return channel->out != NULL;
}

/* ---- all of it ---- */

size_t channel_bytes(const struct channel *channel)
{
    return channel->tls_bytes + (channel->in ? REQUEST_HEAD_BYTES_MAX : 0) + channel->out_size;
}

static void free_tls_and_buffers(struct channel *channel)
{
    SSL_free(channel->ssl);
    channel->ssl = NULL;
    channel->tls_bytes = 0;
    forget_input(channel);
    forget_output(channel);
}

void channel_finish(struct channel *channel)
{
    if (channel->ssl) {
        SSL_shutdown(channel->ssl);
        ERR_clear_error();
    }
    free_tls_and_buffers(channel);
    shutdown(channel->fd, SHUT_WR);
}

void channel_close(struct channel *channel)
{
    free_tls_and_buffers(channel);
    close(channel->fd);
}
