#include "client/ctl/join_exchange.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/ctl/endpoints.h"
#include "common/base/clock.h"
#include "common/base/config.h"
#include "common/base/io.h"
#include "common/base/message.h"
#include "common/net/dial.h"
#include "common/net/stream.h"

#define NAMESAKE_MS 2000

/* ---- where to ---- */

static enum error_code resolve(struct join_listener *listener, const char *host, struct error *err)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found;
    int result = getaddrinfo(host, NULL, &hints, &found);

    if (result != 0)
        return error_set(err, ERR_INVALID, "%s: %s; give the address of a member of the cluster", host,
                         gai_strerror(result));
    const struct addrinfo *best = found; /* setup finds this host's address by the route to an IPv4 one */
    while (best->ai_family != AF_INET && best->ai_next)
        best = best->ai_next;
    result = getnameinfo(best->ai_addr, best->ai_addrlen, listener->ip, sizeof listener->ip, NULL, 0,
                         NI_NUMERICHOST);
    freeaddrinfo(found);
    return result == 0 ? ERR_OK : error_set(err, ERR_INVALID, "%s: %s", host, gai_strerror(result));
}

enum error_code join_find_listener(const char *host, const char *code, struct join_listener *out,
                                   struct error *err)
{
    uint8_t secret[INVITATION_BYTES], binary[sizeof(struct in6_addr)];
    char name[256];
    unsigned port;
    enum error_code failed = invitation_read(code, secret, err);

    if (failed)
        return failed;
    invitation_derive(secret, out->identity, out->key);
    OPENSSL_cleanse(secret, sizeof secret);
    if (inet_pton(AF_INET6, host, binary) == 1)
        snprintf(out->address, sizeof out->address, "[%s]:%d", host, JOIN_PORT);
    else if (strchr(host, ':'))
        snprintf(out->address, sizeof out->address, "%s", host);
    else
        snprintf(out->address, sizeof out->address, "%s:%d", host, JOIN_PORT);
    if (strlen(host) >= sizeof name || !config_parse_address(out->address, name, sizeof name, &port) ||
        port == 0)
        return error_set(err, ERR_INVALID,
                         "\"%.200s\" is not a valid host; give a name, an address or host:port", host);
    return resolve(out, name, err);
}

/* ---- the question ---- */

static enum error_code send_request(struct net_stream *stream, const Mha__JoinRequest *request,
                                    struct error *err)
{
    size_t size;
    uint8_t *data = message_pack(&request->base, &size);
    enum error_code failed;

    if (!data)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    failed = net_stream_send_frame(stream, data, size, err);
    free(data);
    return failed;
}

static enum error_code receive_reply(struct net_stream *stream, Mha__JoinReply **reply, struct error *err)
{
    uint8_t *data;
    size_t size;
    enum error_code failed = net_stream_receive_frame(stream, NET_FRAME_BYTES_MAX, &data, &size, err);

    if (failed)
        return failed;
    *reply = mha__join_reply__unpack(NULL, size, data);
    if (!*reply)
        failed = error_set(err, ERR_INVALID,
                           "the response of %s cannot be read; install the same version on both hosts",
                           net_stream_peer(stream));
    OPENSSL_cleanse(data, size);
    free(data);
    return failed;
}

enum error_code join_ask(const struct join_listener *listener, const Mha__JoinRequest *request,
                         Mha__JoinReply **reply, struct error *err)
{
    struct endpoint_timeout timeout = {listener->address, "is its agent running, or ",
                                       clock_now_us() + MS_TO_US(JOIN_ANSWER_MS)};
    const struct net_stream_waiter waiter = {endpoint_wait, &timeout};
    struct net_stream *stream;
    enum error_code failed =
        net_stream_dial(listener->address, listener->identity, listener->key, &waiter, &stream, err);

    *reply = NULL;
    if (failed)
        return failed;
    failed = send_request(stream, request, err);
    if (!failed)
        failed = receive_reply(stream, reply, err);
    net_stream_free(stream);
    return failed;
}

bool join_namesake_runs(const Mha__JoinReply *reply)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found;
    struct error ignored;
    char port[16];
    int fd;

    snprintf(port, sizeof port, "%u", reply->namesake_port);
    if (!reply->namesake_host[0] || getaddrinfo(reply->namesake_host, port, &hints, &found) != 0)
        return false;
    struct endpoint_timeout timeout = {reply->namesake_host, "", clock_now_us() + MS_TO_US(NAMESAKE_MS)};
    const struct net_stream_waiter waiter = {endpoint_wait, &timeout};
    bool runs = dial_any(found, reply->namesake_host, &waiter, &fd, &ignored) == ERR_OK;
    io_close(&fd);
    freeaddrinfo(found);
    return runs;
}
