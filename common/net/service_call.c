#include "common/net/service_call.h"

#include <errno.h>
#include <string.h>

#include "common/base/io.h"
#include "common/base/loop.h"
#include "common/base/text.h"

bool service_send(int fd, const ProtobufCMessage *message)
{
    uint8_t packet[SERVICE_PACKET_BYTES_MAX];
    bool sent = protobuf_c_message_get_packed_size(message) <= sizeof packet &&
                send(fd, packet, protobuf_c_message_pack(message, packet), MSG_NOSIGNAL) >= 0;

    explicit_bzero(packet, sizeof packet);
    return sent;
}

void *service_receive(int fd, const ProtobufCMessageDescriptor *descriptor)
{
    uint8_t packet[SERVICE_PACKET_BYTES_MAX];
    ssize_t size = recv(fd, packet, sizeof packet, MSG_DONTWAIT | MSG_TRUNC);
    void *message = size > 0 && (size_t)size <= sizeof packet
                        ? protobuf_c_message_unpack(descriptor, NULL, (size_t)size, packet)
                        : NULL;

    explicit_bzero(packet, sizeof packet);
    return message;
}

static void answer_error(service_answered answered, void *context, const char *error)
{
    Mha__ServicesReply reply = MHA__SERVICES_REPLY__INIT;

    reply.error = (char *)error;
    answered(context, &reply);
}

/* `reply` NULL: `error` is the answer. */
static void end_call(struct service_call *call, Mha__ServicesReply *reply, const char *error)
{
    int fd = event_get_fd(call->readable);

    loop_free_event(&call->readable);
    io_close(&fd);
    if (reply)
        call->answered(call->context, reply);
    else
        answer_error(call->answered, call->context, error);
}

static void on_readable(evutil_socket_t fd, short what, void *context)
{
    Mha__ServicesReply *reply = what & EV_READ ? service_receive(fd, &mha__services_reply__descriptor) : NULL;

    end_call(context, reply,
             "mha4rdb-services@.service gave no response; see journalctl -u 'mha4rdb-services@*' there");
    mha__services_reply__free_unpacked(reply, NULL);
}

void service_call(struct service_calls *calls, struct event_base *base, const Mha__ServicesRequest *request,
                  service_answered answered, void *context)
{
    struct service_call *call = calls->list;
    int fd;

    while (call < calls->list + SERVICE_CALLS_MAX && call->readable)
        call++;
    if (call == calls->list + SERVICE_CALLS_MAX) {
        answer_error(answered, context, "too many requests are under way there; try again");
        return;
    }
    if ((fd = io_connect(SERVICES_SOCKET, SOCK_SEQPACKET)) < 0) {
        answer_error(
            answered, context,
            errno == ENOENT || errno == ECONNREFUSED
                ? "that host does not share its services; root there allows it with: systemctl enable "
                  "--now " SERVICES_UNIT
                : SPRINTF(SERVICES_SOCKET " cannot be reached there: %s", strerror(errno)));
        return;
    }
    *call = (struct service_call){event_new(base, fd, EV_READ, on_readable, call), answered, context};
    if (!call->readable) {
        io_close(&fd);
        answer_error(answered, context, "out of memory");
    } else if (!service_send(fd, &request->base) ||
               event_add(call->readable, &(struct timeval){.tv_sec = SERVICE_CALL_S}) != 0) {
        end_call(call, NULL, "the request cannot be passed to mha4rdb-services@.service there");
    }
}

void service_calls_stop(struct service_calls *calls)
{
    for (struct service_call *call = calls->list; call < calls->list + SERVICE_CALLS_MAX; call++)
        if (call->readable)
            end_call(call, NULL, "its program is being stopped");
}
