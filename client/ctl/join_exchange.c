#include "client/ctl/join_exchange.h"

#include <netdb.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/ctl/endpoints.h"
#include "common/base/clock.h"
#include "common/base/config.h"
#include "common/base/io.h"
#include "common/base/ip_address.h"
#include "common/base/message.h"
#include "common/net/dial.h"
#include "common/net/stream.h"

#define KNOCK_MS 2000

/* ---- where to ---- */

static bool accepts_connections(const char *host, unsigned port, int family)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_family = family}, *found;
    struct error ignored;
    int fd;

    if (getaddrinfo(host, SPRINTF("%u", port), &hints, &found) != 0)
        return false;
    struct endpoint_timeout timeout = {host, "", clock_now_us() + MS_TO_US(KNOCK_MS)};
    const struct net_stream_waiter waiter = {endpoint_wait, &timeout};
    bool accepted = dial_any(found, host, &waiter, &fd, &ignored) == ERR_OK;
    io_close(&fd);
    freeaddrinfo(found);
    return accepted;
}

/* This host's own address will be of the same family, so it must be the one that the members use. */
static enum error_code resolve_member(struct join_listener *listener, const char *host, unsigned port,
                                      struct error *err)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found;
    struct ip_address ipv4 = {0}, ipv6 = {0};
    int result = getaddrinfo(host, NULL, &hints, &found);

    if (result != 0)
        return error_set(err, ERR_INVALID, "%s: %s; give the address of a member of the cluster", host,
                         gai_strerror(result));
    for (const struct addrinfo *at = found; at; at = at->ai_next) {
        struct ip_address address = ip_address_from_socket(at->ai_addr);
        struct ip_address *first = address.family == AF_INET ? &ipv4 : &ipv6;
        if (!first->family && !ip_address_needs_zone(&address))
            *first = address;
    }
    freeaddrinfo(found);
    if (!ipv4.family && !ipv6.family)
        return error_set(err, ERR_INVALID, "%s is link-local; give the address that `mhactl invite` prints",
                         host);
    bool only_ipv6 = !ipv4.family || (ipv6.family && !accepts_connections(host, port, AF_INET) &&
                                      accepts_connections(host, port, AF_INET6));
    ip_address_print(only_ipv6 ? &ipv6 : &ipv4, listener->ip);
    return ERR_OK;
}

void join_add_port(const char *host, unsigned port, char *out, size_t size)
{
    char name[256];
    struct ip_address address;

    if (!config_parse_address(host, name, sizeof name, &port))
        snprintf(name, sizeof name, "%s", host);
    if (ip_address_parse(name, &address))
        ip_address_print(&address, name);
    else if (strchr(host, ':')) { /* a name with its port, or a mistake that the caller finds */
        snprintf(out, size, "%s", host);
        return;
    }
    ip_host_print_port(name, port, out, size);
}

enum error_code join_find_listener(const char *host, const char *code, struct join_listener *out,
                                   struct error *err)
{
    uint8_t secret[INVITATION_BYTES];
    char name[256];
    unsigned port;

    if (code[0]) {
        TRY(invitation_read(code, secret, err));
        invitation_derive(secret, out->identity, out->key);
        OPENSSL_cleanse(secret, sizeof secret);
    }
    join_add_port(host, JOIN_PORT, out->address, sizeof out->address);
    if (strlen(host) >= sizeof name || !config_parse_address(out->address, name, sizeof name, &port) ||
        port == 0)
        return error_set(err, ERR_INVALID,
                         "\"%.200s\" is not a valid host; give a name, an address or host:port", host);
    return resolve_member(out, name, port, err);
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
    enum error_code failed = ERR_OK;

    TRY(net_stream_receive_frame(stream, NET_FRAME_BYTES_MAX, &data, &size, err));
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
    if (failed != ERR_OK)
        return failed;
    failed = send_request(stream, request, err);
    if (failed == ERR_OK)
        failed = receive_reply(stream, reply, err);
    net_stream_free(stream);
    return failed;
}

bool join_namesake_runs(const Mha__JoinReply *reply)
{
    return reply->namesake_host[0] &&
           accepts_connections(reply->namesake_host, reply->namesake_port, AF_UNSPEC);
}
