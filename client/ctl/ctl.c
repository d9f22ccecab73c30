#include "client/ctl/ctl.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/ctl/arbiter_host.h"
#include "client/ctl/endpoints.h"
#include "client/setup/setup.h"
#include "common/base/foreign.h"
#include "common/base/io.h"
#include "common/base/message.h"
#include "common/base/message_texts.h"
#include "common/base/text.h"

enum ctl_exit ctl_fail(const struct ctl *ctl, enum ctl_exit status, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vfprintf(ctl->err, format, args);
    va_end(args);
    return status;
}

bool ctl_parse_number(const char *text, uint32_t most, uint32_t *out)
{
    uint64_t value;

    if (!text_parse_number(text, most, &value) || value < 1)
        return false;
    *out = (uint32_t)value;
    return true;
}

static void make_text_printable(char *text)
{
    for (; *text; text++)
        if (((unsigned char)*text < ' ' && *text != '\n') || *text == 0x7f)
            *text = ' ';
}

void ctl_make_printable(ProtobufCMessage *message)
{
    message_change_texts(message, make_text_printable);
}

/* The agent has a socket for each role; the widest that this user may open. On an arbiter's host the arbiter
 * is asked, without being named. */
static const char *choose_socket(const struct ctl *ctl)
{
    static const char *const sockets[] = {CONTROL_SOCKET, CTL_OPERATE_SOCKET, CTL_OBSERVE_SOCKET};

    if (strcmp(ctl->socket, CONTROL_SOCKET) != 0)
        return ctl->socket;
    for (unsigned i = 0; i < sizeof sockets / sizeof sockets[0]; i++)
        if (access(sockets[i], W_OK) == 0)
            return sockets[i];
    if (access(SETUP_AGENT_FILE, F_OK) != 0 && access(CONTROL_ARBITER_SOCKET, F_OK) == 0)
        return CONTROL_ARBITER_SOCKET;
    /* No agent runs: a user who may not look into the agent's own folder is told so all the same. */
    return access(CONTROL_SOCKET, F_OK) != 0 && errno == EACCES && access(CTL_OBSERVE_FOLDER, F_OK) == 0
               ? CTL_OBSERVE_SOCKET
               : CONTROL_SOCKET;
}

static Mha__ControlRequest request_with_body(const ProtobufCMessage *body)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;

    message_set_body(&request.base, body);
    return request;
}

/* -s is for this host, whatever the environment says. */
static bool asks_others(const struct ctl *ctl)
{
    return ctl->endpoints && strcmp(ctl->socket, CONTROL_SOCKET) == 0;
}

static uint32_t timeout_or(const struct ctl *ctl, uint32_t default_ms)
{
    return ctl->timeout_ms ? ctl->timeout_ms : default_ms;
}

enum ctl_exit ctl_ask_whole(struct ctl *ctl, const ProtobufCMessage *body, uint32_t default_ms,
                            Mha__ControlReply **reply)
{
    Mha__ControlRequest request = request_with_body(body);
    uint32_t timeout_ms = timeout_or(ctl, default_ms);
    struct error err;
    enum error_code code;

    *reply = NULL;
    request.by = (char *)control_client_user();
    if (ctl->reason)
        request.reason = (char *)ctl->reason;
    if (asks_others(ctl) && !ctl->key)
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl: remote access needs a key: --key FILE, or MHACTL_KEY; to create one, run "
                        "`mhactl key derive` on a database host\n");
    code = asks_others(ctl) ? endpoints_ask(ctl->endpoints, ctl->key, &request, timeout_ms, reply, &err)
                            : control_client_ask_once(choose_socket(ctl), &request, timeout_ms, reply, &err);
    if (code != ERR_OK)
        return ctl_fail(ctl, CTL_UNREACHABLE, "mhactl: %s\n", err.text);
    if (!ctl->json)
        ctl_make_printable(&(*reply)->base);
    return (*reply)->error[0] ? CTL_REFUSED : CTL_OK;
}

enum ctl_exit ctl_ask(struct ctl *ctl, const ProtobufCMessage *body, uint32_t default_ms,
                      Mha__ControlReply **reply)
{
    enum ctl_exit result = ctl_ask_whole(ctl, body, default_ms, reply);

    if (result == CTL_REFUSED) {
        fprintf(ctl->err, "mhactl: %s\n", (*reply)->error);
        control_client_reply_free(*reply);
        *reply = NULL;
    }
    return result;
}

Mha__ControlReply *ctl_try_status(const struct ctl *ctl, const char *cluster)
{
    Mha__StatusRequest status = MHA__STATUS_REQUEST__INIT;
    Mha__ControlRequest request = request_with_body(&status.base);
    uint32_t timeout_ms = timeout_or(ctl, CTL_TIMEOUT_MS);
    Mha__ControlReply *reply = NULL;

    status.cluster = (char *)cluster;
    control_client_ask_once(ctl->socket, &request, timeout_ms, &reply, NULL);
    if (reply && !reply->status) {
        control_client_reply_free(reply);
        return NULL;
    }
    if (reply && !ctl->json)
        ctl_make_printable(&reply->base);
    return reply;
}

enum ctl_exit ctl_ask_status(struct ctl *ctl, const char *cluster, enum ctl_status_kind kind,
                             Mha__ControlReply **reply)
{
    Mha__StatusRequest status = MHA__STATUS_REQUEST__INIT;
    enum ctl_exit result;

    status.cluster = (char *)cluster;
    status.confirmed = kind == STATUS_CONFIRMED;
    if (kind == STATUS_FRESH) /* the rest is for the answer */
        status.fresh_ms = timeout_or(ctl, CTL_TIMEOUT_MS) / 4 * 3;
    if (cluster[0] && !ctl->endpoints && strcmp(ctl->socket, CONTROL_SOCKET) == 0 &&
        access(SETUP_AGENT_FILE, F_OK) == 0 && arbiter_host_lists(cluster))
        ctl->socket = arbiter_host_socket();
    result = ctl_ask(ctl, &status.base, CTL_TIMEOUT_MS, reply);
    if (result == CTL_OK && !(*reply)->status) {
        fprintf(ctl->err,
                "mhactl: %s: the response has no status: is the agent a different version? See `mhactl "
                "version`\n",
                ctl->socket);
        control_client_reply_free(*reply);
        *reply = NULL;
        return CTL_UNREACHABLE;
    }
    /* An agent has one cluster, and tells of that whatever it is asked for. */
    if (result == CTL_OK && cluster[0] && strcmp((*reply)->status->cluster, cluster) != 0) {
        fprintf(ctl->err, "mhactl: there is no cluster \"%s\" here; there is \"%s\"\n", cluster,
                (*reply)->status->cluster);
        control_client_reply_free(*reply);
        *reply = NULL;
        return CTL_REFUSED;
    }
    return result;
}

enum ctl_exit ctl_command(struct ctl *ctl, const ProtobufCMessage *body, uint32_t default_ms)
{
    Mha__ControlReply *reply;
    enum ctl_exit result = ctl_ask(ctl, body, default_ms, &reply);

    if (result != CTL_OK)
        return result;
    if (ctl->json)
        result = ctl_print_json(ctl, json_pack("{s:o}", "message", text_to_json(reply->message)));
    else
        fprintf(ctl->out, "%s\n", reply->message[0] ? reply->message : "done");
    control_client_reply_free(reply);
    return result;
}

FILE *ctl_open_input(const char *path)
{
    int fd = foreign_open_typed(path, O_RDONLY);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "r");

    if (!file)
        io_close(&fd);
    return file;
}

enum ctl_exit ctl_print_json(struct ctl *ctl, json_t *json)
{
    int result = json ? json_dumpf(json, ctl->out, STATUS_JSON_FLAGS) : -1;

    json_decref(json);
    if (result != 0)
        return ctl_fail(
            ctl, CTL_REFUSED,
            "mhactl: cannot write the response as JSON: out of memory, or it contains invalid text\n");
    fputc('\n', ctl->out);
    return CTL_OK;
}

static const char *const sequences[] = {
    [CTL_PLAIN] = "",          [CTL_BOLD] = "\033[1m", [CTL_GREEN] = "\033[32m",
    [CTL_YELLOW] = "\033[33m", [CTL_RED] = "\033[31m",
};

const char *ctl_colour_on(const struct ctl *ctl, enum ctl_colour colour)
{
    return ctl->colour ? sequences[colour] : "";
}

const char *ctl_colour_off(const struct ctl *ctl, enum ctl_colour colour)
{
    return ctl->colour && colour != CTL_PLAIN ? "\033[0m" : "";
}
