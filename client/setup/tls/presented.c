#include "client/setup/tls/presented.h"

#include <errno.h>
#include <netdb.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <string.h>

#include "client/setup/tls/x509.h"
#include "common/base/io.h"
#include "common/base/ip_address.h"

#define TIMEOUT_S 5

/* -1: errno says why. */
static int dial_server(const char *host, unsigned port)
{
    const struct timeval timeout = {.tv_sec = TIMEOUT_S};
    struct addrinfo *all;
    int fd = -1;

    if (getaddrinfo(host, SPRINTF("%u", port), &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &all) != 0) {
        errno = EHOSTUNREACH;
        return -1;
    }
    for (const struct addrinfo *at = all; at && fd < 0; at = at->ai_next) {
        fd = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (fd >= 0 && (setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) != 0 ||
                        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) != 0 ||
                        connect(fd, at->ai_addr, at->ai_addrlen) != 0))
            io_close(&fd);
    }
    freeaddrinfo(all);
    if (fd < 0 && errno == EINPROGRESS)
        errno = ETIMEDOUT;
    return fd;
}

/* The greeting is skipped. The SSLRequest has CLIENT_PROTOCOL_41, CLIENT_SSL and CLIENT_SECURE_CONNECTION. */
static bool ask_mysql(int fd)
{
    static const uint8_t request[36] = {32, 0, 0, 1, 0x01, 0x8a, 0, 0, 0, 0, 0, 1, 33};
    uint8_t head[4], greeting[UINT8_MAX];

    return recv(fd, head, sizeof head, MSG_WAITALL) == sizeof head && !head[1] && !head[2] &&
           recv(fd, greeting, head[0], MSG_WAITALL) == head[0] &&
           send(fd, request, sizeof request, 0) == sizeof request;
}

static bool ask_postgresql(int fd)
{
    static const uint8_t request[] = {0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f};
    char answer;

    return send(fd, request, sizeof request, 0) == sizeof request && recv(fd, &answer, 1, 0) == 1 &&
           answer == 'S';
}

/* Galera ends the handshake for lack of a certificate of ours, but has shown its own by then. */
static void shake_hands(int fd, struct text *pem)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *connection = context ? SSL_new(context) : NULL;

    if (connection && SSL_set_fd(connection, fd)) {
        if (SSL_connect(connection) == 1)
            SSL_shutdown(connection);
        x509_add_chain(connection, pem);
    }
    SSL_free(connection);
    SSL_CTX_free(context);
    ERR_clear_error();
}

enum error_code presented_fetch(enum presented_protocol protocol, const char *host, unsigned port,
                                struct text *pem, struct error *err)
{
    int fd = dial_server(host, port);
    size_t size = pem->size;
    void (*before)(int);

    if (fd < 0)
        return error_set(err, ERR_IO, "cannot connect to %s: %s", IP_HOST_PORT(host, port), strerror(errno));
    before = signal(SIGPIPE, SIG_IGN);
    if (protocol == PRESENTED_GALERA || (protocol == PRESENTED_MYSQL ? ask_mysql(fd) : ask_postgresql(fd)))
        shake_hands(fd, pem);
    signal(SIGPIPE, before);
    io_close(&fd);
    if (pem->size == size || pem->failed)
        return error_set(err, ERR_REFUSED, "%s offers no TLS", IP_HOST_PORT(host, port));
    return ERR_OK;
}
