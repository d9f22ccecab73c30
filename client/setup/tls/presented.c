#include "client/setup/tls/presented.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <signal.h>

#include "common/base/io.h"
#include "common/base/ip_address.h"
#include "common/net/dial.h"
#include "common/net/x509.h"

#define TIMEOUT_MS 5000

/* Galera ends the handshake for lack of a certificate of ours, but has shown its own by then. */
static void shake_hands(enum starttls_protocol protocol, int fd, struct text *pem)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *connection = context ? SSL_new(context) : NULL;

    if (connection && SSL_set_fd(connection, fd)) {
        bool whole = SSL_connect(connection) == 1;

        x509_add_chain(connection, pem);
        if (whole)
            starttls_end(protocol, connection);
    }
    SSL_free(connection);
    SSL_CTX_free(context);
    ERR_clear_error();
}

enum error_code presented_fetch(enum starttls_protocol protocol, const char *host, unsigned port,
                                struct text *pem, struct error *err)
{
    size_t size = pem->size;
    void (*before)(int);
    int fd;

    TRY(dial_blocking(host, port, TIMEOUT_MS, &fd, err));
    before = signal(SIGPIPE, SIG_IGN);
    if (starttls_begin(protocol, fd) == STARTTLS_GO_ON)
        shake_hands(protocol, fd, pem);
    signal(SIGPIPE, before);
    io_close(&fd);
    if (pem->size == size || pem->failed)
        return error_set(err, ERR_REFUSED, "%s offers no TLS", IP_HOST_PORT(host, port));
    return ERR_OK;
}
