/* transport_remote.c - mha4rdb-remote on another machine, with a personal key.
 *
 * OpenSSL reads and writes memory, and the socket is served here: its own writes would raise SIGPIPE in the
 * application. The thread's queue of errors is left empty, as the application's own calls need it. */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "client/lib/key.h"
#include "client/lib/transport.h"

#define PIECE_BYTES 4096
/* For one call, so that a host that sends without an end cannot keep the application here. */
#define PIECES_MAX 64

struct remote {
    struct transport transport;
    const char *name;
    SSL *ssl;
    uint8_t leaving[PIECE_BYTES]; /* taken from OpenSSL, and not by the socket yet */
    size_t leaving_size;
};

/* `number`: errno; 0: it has closed the connection. */
static ssize_t connection_error(const struct remote *remote, int number, struct why *why)
{
    if (number == ECONNREFUSED)
        why_set(why, MHA4RDB_EIO,
                "%s: nothing is listening there; is `remote` set in gate.conf on that host, and is "
                "mha4rdb-remote running?",
                remote->name);
    else if (number == 0 || number == ECONNRESET || number == EPIPE)
        why_set(why, MHA4RDB_EIO, "%s closed the connection; see `journalctl -u mha4rdb-remote` there",
                remote->name);
    else
        why_set(why, MHA4RDB_EIO, "%s cannot be reached: %s", remote->name, strerror(number));
    return -1;
}

static ssize_t not_understood(const struct remote *remote, struct why *why)
{
    int reason = ERR_GET_REASON(ERR_peek_error());

    ERR_clear_error();
    if (reason == SSL_AD_REASON_OFFSET + SSL_AD_ILLEGAL_PARAMETER ||
        reason == SSL_AD_REASON_OFFSET + SSL_AD_DECRYPT_ERROR)
        why_set(why, MHA4RDB_EAUTH,
                "%s does not accept this key, which was derived from a different client key; `mhactl key "
                "derive` there creates a new one",
                remote->name);
    else
        why_set(why, MHA4RDB_EIO,
                "%s: the service there does not support personal keys; mha4rdb-remote listens on port %d: is "
                "the address right?",
                remote->name, CLIENT_KEY_PORT);
    return -1;
}

/* What OpenSSL has to send, as far as the socket takes it; it takes nothing while it connects. */
static ssize_t flush_output(struct remote *remote, struct why *why)
{
    for (;;) {
        ssize_t sent;

        if (remote->leaving_size == 0)
            BIO_read_ex(SSL_get_wbio(remote->ssl), remote->leaving, sizeof remote->leaving,
                        &remote->leaving_size);
        remote->transport.events = EPOLLIN | (remote->leaving_size ? EPOLLOUT : 0);
        if (remote->leaving_size == 0)
            return 0;
        sent = send(remote->transport.fd, remote->leaving, remote->leaving_size, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (sent < 0)
            return errno == EAGAIN || errno == EINTR ? 0 : connection_error(remote, errno, why);
        remote->leaving_size -= (size_t)sent;
        memmove(remote->leaving, remote->leaving + sent, remote->leaving_size);
    }
}

/* What has come is given to OpenSSL; as transport_kind's. */
static ssize_t fill_input(struct remote *remote, struct why *why)
{
    uint8_t piece[PIECE_BYTES];
    ssize_t got = recv(remote->transport.fd, piece, sizeof piece, MSG_DONTWAIT);

    if (got < 0 && (errno == EAGAIN || errno == EINTR))
        return 0;
    if (got <= 0)
        return connection_error(remote, got < 0 ? errno : 0, why);
    if (BIO_write(SSL_get_rbio(remote->ssl), piece, (int)got) == got)
        return got;
    ERR_clear_error();
    why_set(why, MHA4RDB_ENOMEM, "out of memory");
    return -1;
}

/* Writes `from`, or else reads `into`; the handshake comes first. */
static ssize_t read_or_write_tls(struct remote *remote, const void *from, void *into, size_t size,
                                 struct why *why)
{
    for (unsigned i = 0; i < PIECES_MAX; i++) {
        size_t done = 0;
        ssize_t more;
        int result, kind;

        ERR_clear_error();
        result =
            from ? SSL_write_ex(remote->ssl, from, size, &done) : SSL_read_ex(remote->ssl, into, size, &done);
        kind = SSL_get_error(remote->ssl, result);
        if (kind == SSL_ERROR_ZERO_RETURN)
            return connection_error(remote, 0, why);
        if (kind != SSL_ERROR_NONE && kind != SSL_ERROR_WANT_READ)
            return not_understood(remote, why);
        if (done && !SSL_session_reused(remote->ssl)) /* OpenSSL's word for a handshake by the key */
            return not_understood(remote, why);
        if (flush_output(remote, why) < 0)
            return -1;
        if (done)
            return (ssize_t)done;
        more = fill_input(remote, why);
        if (more <= 0)
            return more;
    }
    return 0;
}

static ssize_t remote_receive(struct transport *transport, void *data, size_t size, struct why *why)
{
    return read_or_write_tls((struct remote *)transport, NULL, data, size, why);
}

static ssize_t remote_send(struct transport *transport, const void *data, size_t size, struct why *why)
{
    return read_or_write_tls((struct remote *)transport, data, NULL, size, why);
}

static void remote_close(struct transport *transport)
{
    struct remote *remote = (struct remote *)transport;

    SSL_free(remote->ssl);
    if (transport->fd >= 0)
        close(transport->fd);
    free(remote);
}

static const struct transport_kind kind = {remote_receive, remote_send, remote_close};

static bool begin_tls(struct remote *remote, const struct key *key)
{
    remote->ssl = key_ssl_new(key);
    if (!remote->ssl)
        return false;
    SSL_set_bio(remote->ssl, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    SSL_set_connect_state(remote->ssl);
    return SSL_get_rbio(remote->ssl) && SSL_get_wbio(remote->ssl);
}

static bool begin_to_connect(struct remote *remote, const struct endpoint *endpoint)
{
    int one = 1, fd = socket(endpoint->address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    remote->transport.fd = fd;
    if (fd < 0)
        return false;
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    return connect(fd, (const struct sockaddr *)&endpoint->address, endpoint->address_size) == 0 ||
           errno == EINPROGRESS;
}

struct transport *transport_dial_remote(const struct endpoint *endpoint, struct why *why)
{
    struct remote *remote;

    if (!endpoint->address_size) {
        why_set(why, MHA4RDB_EIO,
                "%s could not be resolved when the handle was opened; correct the name and open it again",
                endpoint->name);
        return NULL;
    }
    remote = calloc(1, sizeof *remote);
    if (!remote) {
        why_set(why, MHA4RDB_ENOMEM, "out of memory");
        return NULL;
    }
    remote->transport = (struct transport){.kind = &kind, .fd = -1, .events = EPOLLIN | EPOLLOUT};
    remote->name = endpoint->name;
    if (!begin_tls(remote, endpoint->key)) {
        ERR_clear_error();
        why_set(why, MHA4RDB_ENOMEM, "out of memory");
    } else if (!begin_to_connect(remote, endpoint)) {
        connection_error(remote, errno, why);
    } else {
        return &remote->transport;
    }
    remote_close(&remote->transport);
    return NULL;
}
