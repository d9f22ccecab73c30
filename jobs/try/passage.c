#include "jobs/try/passage.h"

#include <errno.h>
#include <event2/buffer.h>
#include <event2/bufferevent_ssl.h>
#include <openssl/err.h>
#include <stdarg.h>
#include <string.h>

#include "common/base/text.h"
#include "jobs/queue/memory.h"

/* All at once, so that they take one entry of the log. A trial's first job is number 1. */
static const char commands[] =
    "use trial\r\nwatch trial\r\nput 0 0 60 1\r\nx\r\nreserve-with-timeout 0\r\ndelete 1\r\n";
static const struct {
    const char *verb, *reply;
} expected[] = {{"use", "USING trial"},      {"watch", "WATCHING 2"}, {"put", "INSERTED 1"},
                {"reserve", "RESERVED 1 1"}, {"reserve", "x"},        {"delete", "DELETED"}};
#define REPLIES (sizeof expected / sizeof expected[0])

static void finish_passage(struct passage *passage)
{
    if (passage->port) {
        passage->refusal = port_trial(passage->port).refusal;
        port_expect_trial(passage->port, -1);
    }
    if (passage->socket)
        bufferevent_free(passage->socket);
    passage->socket = NULL;
    passage->over = true;
    event_active(passage->work, EV_TIMEOUT, 0);
}

__attribute__((format(printf, 2, 3))) static void fail_passage(struct passage *passage, const char *format,
                                                               ...)
{
    va_list args;

    va_start(args, format);
    vsnprintf(passage->failure, sizeof passage->failure, format, args);
    va_end(args);
    finish_passage(passage);
}

static void on_readable(struct bufferevent *socket, void *context)
{
    struct passage *passage = context;
    char *line;

    while (!passage->over &&
           (line = evbuffer_readln(bufferevent_get_input(socket), NULL, EVBUFFER_EOL_CRLF))) {
        text_make_printable(line, '?');
        if (!passage->sent)
            fail_passage(passage, "a connection to %s got \"%.40s\"", passage->target, line);
        else if (strcmp(line, expected[passage->replies].reply) != 0)
            fail_passage(passage, "%s at %s got \"%.40s\"", expected[passage->replies].verb, passage->target,
                         line);
        else if (++passage->replies == REPLIES)
            finish_passage(passage);
        free(line);
    }
}

/* Whom clients trust is not known here, but all of them look at the dates. NULL: they are right. */
static const char *wrong_date_of(SSL *tls)
{
    const X509 *certificate = tls ? SSL_get0_peer_certificate(tls) : NULL;

    if (certificate && X509_cmp_current_time(X509_get0_notAfter(certificate)) < 0)
        return "has expired";
    return certificate && X509_cmp_current_time(X509_get0_notBefore(certificate)) > 0 ? "is not valid yet"
                                                                                      : NULL;
}

static void take_connection(struct passage *passage)
{
    const char *wrong = wrong_date_of(bufferevent_openssl_get_ssl(passage->socket));

    passage->connected = true;
    if (wrong)
        fail_passage(passage, "the certificate at %s %s", passage->target, wrong);
    else if (!passage->port)
        finish_passage(passage);
    else
        passage_step(passage);
}

static void on_event(struct bufferevent *socket, short what, void *context)
{
    struct passage *passage = context;
    int cause = what & BEV_EVENT_ERROR ? errno : 0;
    const char *why = ERR_reason_error_string(bufferevent_get_openssl_error(socket));

    if (what & BEV_EVENT_CONNECTED)
        take_connection(passage);
    else
        fail_passage(passage, "a connection to %s has failed: %s", passage->target,
                     why     ? why
                     : cause ? strerror(cause)
                             : "it was closed");
}

void passage_begin(struct passage *passage, struct event *work, const struct passage_order *order)
{
    struct event_base *base = event_get_base(work);
    struct sockaddr_storage address;
    socklen_t size = ip_address_to_socket(&order->address, order->number, &address);
    int fd = socket(order->address.family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), cause = errno;
    char host[IP_ADDRESS_TEXT_BYTES];

    *passage = (struct passage){.work = work, .port = order->port};
    ip_host_print_port(ip_address_print(&order->address, host), order->number, passage->target,
                       sizeof passage->target);
    if (passage->port)
        port_expect_trial(passage->port, fd);
    if (fd < 0) {
        fail_passage(passage, "no connection to %s can be made: %s", passage->target, strerror(cause));
        return;
    }
    cause = connect(fd, (struct sockaddr *)&address, size) == 0 || errno == EINPROGRESS ? 0 : errno;
    passage->socket = memory_or_exit(
        order->tls ? bufferevent_openssl_socket_new(base, fd, memory_or_exit(SSL_new(order->tls)),
                                                    BUFFEREVENT_SSL_CONNECTING, BEV_OPT_CLOSE_ON_FREE)
                   : bufferevent_socket_new(base, fd, BEV_OPT_CLOSE_ON_FREE));
    if (cause) {
        fail_passage(passage, "a connection to %s has failed: %s", passage->target, strerror(cause));
        return;
    }
    bufferevent_setcb(passage->socket, on_readable, NULL, on_event, passage);
    if (!order->tls)
        bufferevent_socket_connect(passage->socket, NULL, 0); /* only waits for it */
    bufferevent_enable(passage->socket, EV_READ | EV_WRITE);
}

/* Any other program at that address would take the job for a real one. */
void passage_step(struct passage *passage)
{
    if (!passage->socket || !passage->connected || passage->sent || !port_trial(passage->port).accepted)
        return;
    passage->sent = true;
    bufferevent_write(passage->socket, commands, sizeof commands - 1);
}

void passage_give_up(struct passage *passage, unsigned waited_s)
{
    if (passage->sent)
        fail_passage(passage, "%s at %s got no reply within %u s", expected[passage->replies].verb,
                     passage->target, waited_s);
    else if (passage->connected)
        fail_passage(passage, "a connection to %s does not arrive at this host's mha4rdb-jobs",
                     passage->target);
    else
        fail_passage(passage, "a connection to %s got no answer within %u s", passage->target, waited_s);
}

void passage_end(struct passage *passage)
{
    if (passage->socket)
        finish_passage(passage);
    *passage = (struct passage){0};
}
