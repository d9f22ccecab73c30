#include "common/net/control_client.h"

#include <errno.h>
#include <poll.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/remedy.h"

#define LENGTH_BYTES 4
#define AGENT_STATUS "systemctl status mha4rdb-agent"
#define AGENT_LOG "journalctl -u mha4rdb-agent"

struct control_client {
    int fd;
    char path[sizeof((struct sockaddr_un *)NULL)->sun_path]; /* for the error texts */
};

static uint64_t deadline_after(uint32_t timeout_ms)
{
    return clock_now_us() +
           MS_TO_US(timeout_ms > CONTROL_TIMEOUT_MS_MAX ? CONTROL_TIMEOUT_MS_MAX : timeout_ms);
}

/* What is left until the deadline, rounded up, so that a poll of 0 ms means that it has passed. */
static int left_ms(uint64_t deadline_us)
{
    uint64_t now = clock_now_us();
    return now >= deadline_us ? 0 : (int)((deadline_us - now + 999) / 1000);
}

static enum error_code connect_failed(const char *path, int number, struct error *err)
{
    switch (number) {
    case ENOENT:
        return error_set(err, ERR_IO,
                         "%s: no such socket. Is the agent running? See `%s`, or name another socket with -s",
                         path, REMEDY(REMEDY_READ_LOG, AGENT_STATUS));
    case ECONNREFUSED:
        return error_set(
            err, ERR_IO,
            "%s: nothing is listening on this socket: the agent was stopped or has crashed; see `%s`", path,
            REMEDY(REMEDY_READ_LOG, AGENT_STATUS "` and `" AGENT_LOG));
    case EACCES:
    case EPERM:
        return error_set(err, ERR_IO,
                         "%s: permission denied; join the group mha4rdb (`usermod -aG mha4rdb USER`, then "
                         "log in again) or run this as root",
                         path);
    case EAGAIN:
        return error_set(
            err, ERR_TIMEOUT,
            "%s: the connection was not accepted in time: the agent is stopped or overloaded; see `%s`", path,
            REMEDY(REMEDY_READ_LOG, AGENT_STATUS));
    case ENOTSOCK:
    case EPROTOTYPE:
        return error_set(err, ERR_IO, "%s: this is not a control socket; name the agent's socket with -s",
                         path);
    default:
        return error_set(err, ERR_IO, "%s: cannot connect: %s; name the agent's control socket with -s", path,
                         strerror(number));
    }
}

enum error_code control_client_connect(const char *socket_path, uint32_t timeout_ms,
                                       struct control_client **out, struct error *err)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    uint64_t deadline_us = deadline_after(timeout_ms);
    size_t length = strlen(socket_path);
    struct control_client *connection;
    int result;

    *out = NULL;
    if (length == 0 || length >= sizeof address.sun_path)
        return error_set(err, ERR_INVALID,
                         "\"%s\" is not a valid socket path: give a path of 1 to %zu characters", socket_path,
                         sizeof address.sun_path - 1);
    memcpy(address.sun_path, socket_path, length + 1);
    connection = calloc(1, sizeof *connection);
    if (!connection)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    memcpy(connection->path, socket_path, length + 1);
    connection->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (connection->fd < 0) {
        result = errno;
        free(connection);
        return error_set(err, ERR_IO, "cannot create a socket: %s", strerror(result));
    }
    do {
        /* unix(7) sockets wait in connect for room in the listener's queue, for as long as SO_SNDTIMEO says.
         */
        int ms = left_ms(deadline_us);
        struct timeval timeout = {.tv_sec = ms / 1000, .tv_usec = ms == 0 ? 1 : ms % 1000 * 1000};
        setsockopt(connection->fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
        result = connect(connection->fd, (const struct sockaddr *)&address, sizeof address);
    } while (result != 0 && errno == EINTR);
    if (result != 0) {
        result = errno;
        control_client_close(connection);
        return connect_failed(socket_path, result, err);
    }
    *out = connection;
    return ERR_OK;
}

void control_client_close(struct control_client *connection)
{
    if (!connection)
        return;
    close(connection->fd);
    free(connection);
}

static enum error_code wait_for_socket(const struct control_client *connection, short events,
                                       uint64_t deadline_us, struct error *err)
{
    struct pollfd poll_fd = {.fd = connection->fd, .events = events};

    for (;;) {
        int ms = left_ms(deadline_us);
        int count = poll(&poll_fd, 1, ms);
        if (count > 0)
            return ERR_OK;
        if (count == 0 && ms == 0)
            return error_set(err, ERR_TIMEOUT,
                             "%s: timeout: the agent is hung or the request needs more time; see `%s`, or "
                             "wait longer with --timeout",
                             connection->path, REMEDY(REMEDY_READ_LOG, AGENT_STATUS));
        if (count < 0 && errno != EINTR)
            return error_set(err, ERR_IO, "%s: cannot wait for the response: %s", connection->path,
                             strerror(errno));
    }
}

static enum error_code connection_error(const struct control_client *connection, const char *why,
                                        struct error *err)
{
    return error_set(err, ERR_IO,
                     "%s: the connection closed without a response (%s): the agent was stopped or refused "
                     "the request; see `%s`",
                     connection->path, why, REMEDY(REMEDY_READ_LOG, AGENT_LOG));
}

/* Sends all of `data` (POLLOUT), or fills it (POLLIN). */
static enum error_code move_bytes(const struct control_client *connection, short direction, uint8_t *data,
                                  size_t size, uint64_t deadline_us, struct error *err)
{
    while (size > 0) {
        ssize_t moved = direction == POLLIN ? recv(connection->fd, data, size, MSG_DONTWAIT)
                                            : send(connection->fd, data, size, MSG_NOSIGNAL | MSG_DONTWAIT);
        if (moved > 0) {
            data += moved;
            size -= (size_t)moved;
        } else if (moved == 0) {
            return connection_error(connection, "end of file", err);
        } else if (errno == EAGAIN) {
            TRY(wait_for_socket(connection, direction, deadline_us, err));
        } else if (errno != EINTR) {
            return connection_error(connection, strerror(errno), err);
        }
    }
    return ERR_OK;
}

static enum error_code send_request(const struct control_client *connection, const ProtobufCMessage *request,
                                    uint64_t deadline_us, struct error *err)
{
    size_t size = protobuf_c_message_get_packed_size(request);
    enum error_code code;
    uint8_t *frame;

    if (size == 0 || size > CONTROL_FRAME_BYTES_MAX)
        return error_set(err, ERR_INVALID, "cannot send a request of %zu bytes: the size must be 1 to %d",
                         size, CONTROL_FRAME_BYTES_MAX);
    frame = malloc(LENGTH_BYTES + size);
    if (!frame)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    for (unsigned i = 0; i < LENGTH_BYTES; i++)
        frame[i] = (uint8_t)(size >> (8 * (LENGTH_BYTES - 1 - i)));
    protobuf_c_message_pack(request, frame + LENGTH_BYTES);
    code = move_bytes(connection, POLLOUT, frame, LENGTH_BYTES + size, deadline_us, err);
    free(frame);
    return code;
}

static enum error_code receive_reply(const struct control_client *connection, uint64_t deadline_us,
                                     const ProtobufCMessageDescriptor *type, ProtobufCMessage **reply,
                                     struct error *err)
{
    uint8_t length[LENGTH_BYTES];
    enum error_code code;
    size_t size = 0;
    uint8_t *data;

    TRY(move_bytes(connection, POLLIN, length, sizeof length, deadline_us, err));
    for (unsigned i = 0; i < LENGTH_BYTES; i++)
        size = size << 8 | length[i];
    /* An empty frame is an empty message: done, nothing to say. */
    if (size > CONTROL_FRAME_BYTES_MAX)
        return error_set(err, ERR_INVALID,
                         "%s: the response claims %zu bytes, more than %d: this is not an mha4rdb control "
                         "socket; name the agent's socket with -s",
                         connection->path, size, CONTROL_FRAME_BYTES_MAX);
    data = malloc(size ? size : 1);
    if (!data)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    code = move_bytes(connection, POLLIN, data, size, deadline_us, err);
    if (code == ERR_OK) {
        *reply = protobuf_c_message_unpack(type, NULL, size, data);
        if (!*reply)
            code = error_set(err, ERR_INVALID,
                             "%s: the response is not from mha4rdb: is the agent a different version "
                             "(`mhactl version`), or is this another program's socket?",
                             connection->path);
    }
    free(data);
    return code;
}

enum error_code control_client_exchange(struct control_client *connection, const ProtobufCMessage *request,
                                        const ProtobufCMessageDescriptor *type, uint32_t timeout_ms,
                                        ProtobufCMessage **reply, struct error *err)
{
    uint64_t deadline_us = deadline_after(timeout_ms);

    *reply = NULL;
    TRY(send_request(connection, request, deadline_us, err));
    return receive_reply(connection, deadline_us, type, reply, err);
}

enum error_code control_client_ask(struct control_client *connection, const Mha__ControlRequest *request,
                                   uint32_t timeout_ms, Mha__ControlReply **reply, struct error *err)
{
    ProtobufCMessage *message;
    enum error_code code = control_client_exchange(
        connection, &request->base, &mha__control_reply__descriptor, timeout_ms, &message, err);

    *reply = (Mha__ControlReply *)message;
    return code;
}

void control_client_reply_free(Mha__ControlReply *reply)
{
    mha__control_reply__free_unpacked(reply, NULL);
}

enum error_code control_client_ask_once(const char *socket_path, const Mha__ControlRequest *request,
                                        uint32_t timeout_ms, Mha__ControlReply **reply, struct error *err)
{
    struct control_client *connection = NULL;
    enum error_code code;

    TRY(control_client_connect(socket_path, timeout_ms, &connection, err));
    code = control_client_ask(connection, request, timeout_ms, reply, err);
    control_client_close(connection);
    return code;
}

const char *control_client_user(void)
{
    const char *person = getuid() == 0 ? getenv("SUDO_USER") : NULL;
    const struct passwd *user = person && person[0] ? NULL : getpwuid(getuid());

    return person && person[0] ? person : user ? user->pw_name : "";
}
