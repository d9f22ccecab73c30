#include "arbiter/ask.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/io.h"
#include "common/base/log.h"
#include "common/base/message.h"
#include "common/net/control.h"
#include "control.pb-c.h"

static bool send_request(int fd)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    Mha__ReloadRequest reload = MHA__RELOAD_REQUEST__INIT;
    uint8_t bytes[16]; /* a tag and a length */
    uint32_t length;

    message_set_body(&request.base, &reload.base);
    length = htonl((uint32_t)mha__control_request__pack(&request, bytes));
    return send(fd, &length, sizeof length, MSG_NOSIGNAL) > 0 &&
           send(fd, bytes, ntohl(length), MSG_NOSIGNAL) > 0;
}

static Mha__ControlReply *receive_reply(int fd)
{
    Mha__ControlReply *reply = NULL;
    uint32_t length;
    uint8_t *bytes;

    if (recv(fd, &length, sizeof length, MSG_WAITALL) != sizeof length ||
        (length = ntohl(length)) > CONTROL_REPLY_BYTES_MAX)
        return NULL;
    bytes = malloc(length);
    if (bytes && recv(fd, bytes, length, MSG_WAITALL) == (ssize_t)length)
        reply = mha__control_reply__unpack(NULL, length, bytes);
    free(bytes);
    return reply;
}

static bool report_reload(const Mha__ControlReply *reply)
{
    bool good = true;

    if (reply->error[0]) {
        log_error("not reloaded: %s",
                  reply->version[0]
                      ? reply->error
                      : "the running arbiter is too old for that; run: systemctl restart mha4rdb-arbiter");
        return false;
    }
    for (size_t i = 0; i < reply->n_findings; i++) {
        (reply->findings[i]->fatal ? log_error : log_warning)("%s", reply->findings[i]->problem);
        good = good && !reply->findings[i]->fatal;
    }
    log_info("%s", reply->message);
    return good;
}

bool arbiter_ask_to_reload(const char *control_socket)
{
    int fd = io_connect(control_socket, SOCK_STREAM);
    Mha__ControlReply *reply;
    bool good;

    if (fd < 0) {
        log_error("cannot connect to %s: %s; start the arbiter, or restart it if control_socket has changed",
                  control_socket, strerror(errno));
        return false;
    }
    reply = fcntl(fd, F_SETFL, 0) == 0 && send_request(fd) ? receive_reply(fd) : NULL;
    if (!reply)
        log_error("the arbiter closed the connection without a reply; see its log");
    good = reply && report_reload(reply);
    mha__control_reply__free_unpacked(reply, NULL);
    io_close(&fd);
    return good;
}
