#include "client/ctl/endpoints.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/ip_address.h"
#include "common/base/message.h"
#include "common/base/text.h"
#include "common/net/client_key.h"
#include "common/net/stream.h"
#include "common/status/status.h"

/* For the last hope, which no other host waits behind. */
#define LAST_TIMEOUT_MS 10000

/* A database host whose agent has just answered. */
struct host {
    char endpoint[ENDPOINT_BYTES];
    unsigned position;               /* in the list */
    struct endpoint_timeout timeout; /* of what is waited for now */
    struct net_stream_waiter waiter;
    struct net_stream *stream;
    bool knows; /* it is in touch with the cluster, or the key opens nothing: no other host would do better */
};

/* One question on its way. */
struct question {
    const Mha__ControlRequest *request;
    char identity[NET_IDENTITY_BYTES];
    uint8_t key[NET_KEY_BYTES];
    uint64_t deadline_us;
    struct host *spare; /* the first in the list that answers, and does not know; NULL: none */
    bool over;          /* answered, or a command has left */
    Mha__ControlReply *reply;
    enum error_code code; /* of the last host that failed */
    char troubles[ERROR_TEXT_BYTES];
};

/* The last one that knew is asked first: verbs that ask again and again wait once for a host that is down. */
static char preferred[ENDPOINT_BYTES];

/* ---- the list ---- */

bool endpoints_next(const char **list, char endpoint[ENDPOINT_BYTES])
{
    const char *at = *list + strspn(*list, ", "), *colon;
    size_t length = strcspn(at, ", ");
    char text[IP_ADDRESS_TEXT_BYTES];
    struct ip_address address;

    *list = at + length;
    if (length == 0)
        return false;
    if (length > ENDPOINT_BYTES - 16)
        length = ENDPOINT_BYTES - 16; /* no name is that long: it will not be found */
    snprintf(endpoint, ENDPOINT_BYTES, "%.*s", (int)length, at);
    colon = strrchr(endpoint, ':');
    if (ip_address_parse(endpoint, &address))
        ip_host_print_port(ip_address_print(&address, text), CLIENT_KEY_PORT, endpoint, ENDPOINT_BYTES);
    else if (!colon || strchr(colon, ']'))
        snprintf(endpoint + length, 16, ":%d", CLIENT_KEY_PORT);
    return true;
}

/* ---- one of them ---- */

enum error_code endpoint_wait(void *context, int fd, short events, struct error *err)
{
    const struct endpoint_timeout *timeout = context;
    const char *colon = strrchr(timeout->address, ':');
    struct pollfd poll_fd = {.fd = fd, .events = events};

    for (;;) {
        uint64_t now_us = clock_now_us();
        int count = now_us >= timeout->deadline_us
                        ? 0
                        : poll(&poll_fd, 1, (int)((timeout->deadline_us - now_us) / 1000 + 1));
        if (count > 0)
            return ERR_OK;
        if (count == 0)
            return error_set(err, ERR_TIMEOUT, "%s does not respond; %sis a firewall blocking %s%s?",
                             timeout->address, timeout->hint, colon ? "TCP port " : "it",
                             colon ? colon + 1 : "");
        if (errno != EINTR)
            return error_set(err, ERR_IO, "waiting for %s: %s", timeout->address, strerror(errno));
    }
}

static enum error_code receive_reply(struct net_stream *stream, Mha__ControlReply **reply, struct error *err)
{
    uint8_t *data;
    size_t size;

    TRY(net_stream_receive_frame(stream, NET_FRAME_BYTES_MAX, &data, &size, err));
    *reply = mha__control_reply__unpack(NULL, size, data);
    free(data);
    return *reply
               ? ERR_OK
               : error_set(err, ERR_INVALID,
                           "the response of %s cannot be read; is it a different version? (`mhactl version`)",
                           net_stream_peer(stream));
}

/* *reply, which may hold an error, only with ERR_OK. *unheard: no agent has got the request. */
static enum error_code exchange_request(struct host *host, const Mha__ControlRequest *request,
                                        Mha__ControlReply **reply, bool *unheard, struct error *err)
{
    size_t size;
    uint8_t *data = message_pack(&request->base, &size);
    enum error_code code;

    *unheard = !data;
    if (!data)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    code = net_stream_send_frame(host->stream, data, size, err);
    free(data);
    if (code == ERR_OK)
        code = receive_reply(host->stream, reply, err);
    if (code == ERR_TIMEOUT)
        return error_set(err, code, "%s: its agent does not respond; see `journalctl -u mha4rdb-agent` there",
                         host->endpoint);
    if (code != ERR_OK || !(*reply)->unheard)
        return code;
    *unheard = true;
    code = error_set(err, ERR_IO, "%s: %s", host->endpoint, (*reply)->error);
    mha__control_reply__free_unpacked(*reply, NULL);
    *reply = NULL;
    return code;
}

static bool can_answer_request(const Mha__ControlRequest *request, const Mha__StatusReply *status)
{
    if (request->body_case == MHA__CONTROL_REQUEST__BODY_STATUS && request->status->confirmed)
        return strcmp(status->leader, status->self) == 0;
    return status->has_quorum;
}

/* Its status first, whatever is to be asked: a command that lay in the socket of an agent that hangs would be
 * carried out whenever that woke up. */
static enum error_code greet_host(struct host *host, const struct question *question, struct error *err)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    Mha__StatusRequest status = MHA__STATUS_REQUEST__INIT;
    Mha__ControlReply *reply = NULL;
    bool unheard;
    enum error_code code =
        net_stream_dial(host->endpoint, question->identity, question->key, &host->waiter, &host->stream, err);

    if (code == ERR_IO && strstr(err->text, strerror(ECONNREFUSED)))
        error_set(err, code,
                  "%s: nothing is listening there; is `remote` set in gate.conf on that host, and is "
                  "mha4rdb-remote running?",
                  host->endpoint);
    if (code != ERR_OK)
        return code;
    request.body_case = MHA__CONTROL_REQUEST__BODY_STATUS;
    request.status = &status;
    TRY(exchange_request(host, &request, &reply, &unheard, err));
    host->knows = reply->status ? can_answer_request(question->request, reply->status) : reply->denied;
    mha__control_reply__free_unpacked(reply, NULL);
    return ERR_OK;
}

static void host_free(struct host *host)
{
    if (host)
        net_stream_free(host->stream);
    free(host);
}

/* ---- all of them ---- */

static void note_trouble(struct question *question, enum error_code code, const char *text)
{
    question->code = code;
    text_append(question->troubles, sizeof question->troubles, "%s%s", question->troubles[0] ? "; " : "",
                text);
}

static uint64_t deadline_within(const struct question *question, unsigned ms)
{
    uint64_t until_us = clock_now_us() + MS_TO_US(ms);

    return until_us < question->deadline_us ? until_us : question->deadline_us;
}

static void ask_host(struct host *host, struct question *question, bool last)
{
    /* An agent answers a watch within a second, though there is no news. */
    bool watches = question->request->body_case == MHA__CONTROL_REQUEST__BODY_WATCH;
    struct error err;
    enum error_code code;
    bool unheard;

    host->timeout.deadline_us =
        watches && !last ? deadline_within(question, ENDPOINT_TIMEOUT_MS) : question->deadline_us;
    code = exchange_request(host, question->request, &question->reply, &unheard, &err);
    question->over = code == ERR_OK || (!unheard && !request_is_read_only(question->request));
    if (code == ERR_OK && host->knows)
        memcpy(preferred, host->endpoint, sizeof preferred);
    if (code != ERR_OK)
        note_trouble(question, code, err.text);
    if (code != ERR_OK && question->over)
        note_trouble(question, code, "it may still have been carried out: see mhactl status");
}

static void try_host(const char *endpoint, unsigned position, bool last, struct question *question)
{
    struct host *host = calloc(1, sizeof *host), *other;
    struct error err;
    enum error_code code;

    if (!host) {
        note_trouble(question, ERR_NO_MEMORY, "out of memory");
        return;
    }
    memcpy(host->endpoint, endpoint, sizeof host->endpoint);
    host->position = position;
    host->timeout = (struct endpoint_timeout){.address = host->endpoint, .hint = ""};
    host->waiter = (struct net_stream_waiter){endpoint_wait, &host->timeout};
    host->timeout.deadline_us =
        deadline_within(question, last && !question->spare ? LAST_TIMEOUT_MS : ENDPOINT_TIMEOUT_MS);
    if (question->spare) { /* which must have time left to answer */
        uint64_t half_us = clock_now_us() / 2 + question->deadline_us / 2;
        host->timeout.deadline_us = half_us < host->timeout.deadline_us ? half_us : host->timeout.deadline_us;
    }
    code = greet_host(host, question, &err);
    if (code != ERR_OK) {
        note_trouble(question, code, err.text);
    } else if (host->knows) {
        ask_host(host, question, last);
    } else if (!question->spare || position < question->spare->position) {
        other = question->spare;
        question->spare = host;
        host = other;
    }
    host_free(host);
}

static void ask_endpoints(const char *list, struct question *question)
{
    char endpoint[ENDPOINT_BYTES], first[ENDPOINT_BYTES];
    unsigned left = 0;

    memcpy(first, preferred, sizeof first);
    for (const char *rest = list; endpoints_next(&rest, endpoint);)
        left++;
    for (int others = 0; others <= 1; others++) {
        const char *rest = list;

        for (unsigned position = 0; endpoints_next(&rest, endpoint); position++)
            if ((strcmp(endpoint, first) != 0) == others && !question->over &&
                clock_now_us() < question->deadline_us)
                try_host(endpoint, position, --left == 0, question);
    }
    if (question->spare && !question->over)
        ask_host(question->spare, question, true);
    host_free(question->spare);
}

enum error_code endpoints_ask(const char *list, const char *key_path, const Mha__ControlRequest *request,
                              uint32_t timeout_ms, Mha__ControlReply **reply, struct error *err)
{
    struct question question = {.request = request, .deadline_us = clock_now_us() + MS_TO_US(timeout_ms)};
    enum error_code code = client_key_read(key_path, question.identity, question.key, err);

    *reply = NULL;
    if (code != ERR_OK)
        return code;
    ask_endpoints(list, &question);
    OPENSSL_cleanse(question.key, sizeof question.key);
    *reply = question.reply;
    if (*reply)
        return ERR_OK;
    if (question.troubles[0])
        return error_set(err, question.code, "%s", question.troubles);
    if (clock_now_us() >= question.deadline_us)
        return error_set(err, ERR_TIMEOUT,
                         "timed out before any host was contacted; give a longer --timeout");
    return error_set(err, ERR_INVALID, "no endpoint given; use --endpoints db1:%d,db2:%d", CLIENT_KEY_PORT,
                     CLIENT_KEY_PORT);
}
