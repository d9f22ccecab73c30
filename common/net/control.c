#include "common/net/control.h"

#include <errno.h>
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/listener.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "common/base/loop.h"
#include "common/base/message.h"
#include "common/base/message_texts.h"
#include "common/base/private.h"
#include "common/base/repeat.h"
#include "common/net/frames.h"

#define LISTEN_BACKLOG 16
#define ACCEPT_AGAIN_MS 100
/* libevent accepts until nobody waits, and everybody on the host may come: after a few there is a rest. */
#define ACCEPT_IN_A_ROW 8
#define ACCEPT_REST_MS 5

struct control_client {
    LIST_ENTRY(control_client) entry;
    struct control *control;
    struct bufferevent *bev;
    struct control_request *request; /* the one that is being answered; NULL: none */
    uid_t user;
};

struct control_request {
    struct control_client *client; /* NULL: gone */
    char *note;                    /* NULL: none */
    bool revealed;
};

LIST_HEAD(control_client_list, control_client);

struct control {
    struct event_base *base;
    struct evconnlistener *listener;
    struct event *accept_again;
    control_handler handler;
    void *context;
    struct control_client_list clients;
    unsigned client_count;
    unsigned accepted;
    bool public;
    unsigned clients_max;
    struct repeat complaint; /* about clients, who may come again and again */
    struct sockaddr_un address;
};

static void log_complaint(struct control *control, const char *text)
{
    /* one text for all: clients choose what is wrong, and could fill the log with it */
    if (repeat_is_due(&control->complaint, clock_now_us(), ""))
        log_warning("control socket %s: %s", control->address.sun_path, text);
}

static void destroy_client(struct control_client *client)
{
    if (client->request)
        client->request->client = NULL;
    LIST_REMOVE(client, entry);
    client->control->client_count--;
    bufferevent_free(client->bev);
    free(client);
}

static void watch_idleness(struct control_client *client, bool on)
{
    static const struct timeval idle = {.tv_sec = CONTROL_IDLE_MS / 1000,
                                        .tv_usec = CONTROL_IDLE_MS % 1000 * 1000};

    bufferevent_set_timeouts(client->bev, on ? &idle : NULL, &idle);
}

/* One request at a time; on_written looks for the next. libevent calls again and again for an input that is
 * full, unless nothing is to be read. */
static void wait_for_reply(struct bufferevent *bev)
{
    size_t full;

    if (bufferevent_getwatermark(bev, EV_READ, NULL, &full) == 0 &&
        evbuffer_get_length(bufferevent_get_input(bev)) >= full)
        bufferevent_disable(bev, EV_READ);
}

static void on_readable(struct bufferevent *bev, void *context)
{
    struct control_client *client = context;
    struct control *control = client->control;
    struct control_request *request;
    const uint8_t *data;
    char text[128];
    size_t size;

    if (client->request || evbuffer_get_length(bufferevent_get_output(bev))) {
        wait_for_reply(bev);
        return;
    }
    switch (frames_next(bev, CONTROL_REQUEST_BYTES_MAX, &data, &size)) {
    case FRAMES_NONE:
        return;
    case FRAMES_BAD:
        snprintf(text, sizeof text, "a client sent a frame of %zu bytes, and 1 to %d are allowed; closed",
                 size, CONTROL_REQUEST_BYTES_MAX);
        log_complaint(control, text);
        destroy_client(client);
        return;
    case FRAMES_ONE:
        break;
    }
    request = calloc(1, sizeof *request);
    if (!request) {
        destroy_client(client);
        return;
    }
    request->client = client;
    client->request = request;
    watch_idleness(client, false);
    /* The handler may reply at once, which frees `request`; `client` lives at least until the next loop turn.
     */
    control->handler(control->context, request, data, size);
    frames_drain(bev, size);
}

/* The reply has left. A client that takes none has no more than that one waiting here. */
static void on_written(struct bufferevent *bev, void *context)
{
    (void)context;
    bufferevent_enable(bev, EV_READ);
    bufferevent_trigger(bev, EV_READ, 0);
}

void control_reply(struct control_request *request, const void *data, size_t size)
{
    struct control_client *client = request->client;

    free(request->note);
    free(request);
    if (!client)
        return;
    client->request = NULL;
    watch_idleness(client, true);
    if (size > CONTROL_REPLY_BYTES_MAX ||
        !frames_send(client->bev, data, size, CONTROL_REPLY_BYTES_MAX * 2)) {
        log_error("control socket: a reply of %zu bytes cannot be sent; the client is closed", size);
        shutdown(bufferevent_getfd(client->bev), SHUT_RDWR); /* and on_event frees it */
    }
}

void control_reply_packed(struct control_request *request, const ProtobufCMessageDescriptor *type,
                          const uint8_t *bytes, size_t size)
{
    uint8_t *copy;

    if (request->revealed || !private_is_in(bytes, size)) {
        control_reply(request, bytes, size);
        return;
    }
    copy = malloc(size);
    control_reply(request, copy, copy ? message_hide_private(type, memcpy(copy, bytes, size), size) : 0);
    free(copy);
}

void control_request_reveal(struct control_request *request)
{
    request->revealed = true;
}

void control_reply_message(struct control_request *request, const ProtobufCMessage *message)
{
    size_t size;
    uint8_t *bytes = message_pack(message, &size);

    control_reply_packed(request, message->descriptor, bytes, size);
    free(bytes);
}

static uid_t user_of(int fd)
{
    struct ucred peer;
    socklen_t size = sizeof peer;

    return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 ? peer.uid : (uid_t)-1;
}

uid_t control_request_uid(const struct control_request *request)
{
    return request->client ? request->client->user : (uid_t)-1;
}

bool control_request_set_note(struct control_request *request, const char *note)
{
    char *copy = strdup(note);

    if (!copy)
        return false;
    free(request->note);
    request->note = copy;
    return true;
}

const char *control_request_note(const struct control_request *request)
{
    return request->note ? request->note : "";
}

static void on_event(struct bufferevent *bev, short what, void *context)
{
    (void)bev;
    (void)what;
    destroy_client(context);
}

/* NULL: there is; else why not. */
static const char *lacks_room(const struct control *control, uid_t user)
{
    const struct control_client *client;
    unsigned of_user = 0;

    if (control->client_count >= control->clients_max)
        return "too many clients; the newest is refused";
    if (!control->public)
        return NULL;
    LIST_FOREACH(client, &control->clients, entry)
    of_user += client->user == user;
    return of_user < CONTROL_CLIENTS_OF_USER_MAX ? NULL
                                                 : "too many clients of one user; the newest is refused";
}

static void on_accept(struct evconnlistener *listener, evutil_socket_t fd, struct sockaddr *address, int size,
                      void *context)
{
    struct control *control = context;
    struct control_client *client = NULL;
    uid_t user = user_of(fd);
    const char *why = lacks_room(control, user);

    (void)address;
    (void)size;
    if (++control->accepted % ACCEPT_IN_A_ROW == 0) {
        evconnlistener_disable(listener);
        loop_add_after(control->accept_again, MS_TO_US(ACCEPT_REST_MS));
    }
    if (!why)
        client = calloc(1, sizeof *client);
    if (client)
        client->bev =
            bufferevent_socket_new(control->base, fd, BEV_OPT_CLOSE_ON_FREE | BEV_OPT_DEFER_CALLBACKS);
    if (!client || !client->bev) {
        log_complaint(control, why ? why : "no memory for a client");
        free(client);
        close(fd);
        return;
    }
    client->control = control;
    client->user = user;
    LIST_INSERT_HEAD(&control->clients, client, entry);
    control->client_count++;
    frames_open(client->bev);
    bufferevent_setcb(client->bev, on_readable, on_written, on_event, client);
    watch_idleness(client, true);
    bufferevent_enable(client->bev, EV_READ | EV_WRITE);
}

static void resume_accepting(evutil_socket_t fd, short what, void *context)
{
    struct control *control = context;

    (void)fd;
    (void)what;
    evconnlistener_enable(control->listener);
}

static void on_accept_error(struct evconnlistener *listener, void *context)
{
    struct control *control = context;

    evconnlistener_disable(listener);
    loop_add_after(control->accept_again, MS_TO_US(ACCEPT_AGAIN_MS));
}

/* Takes a dead socket out of the way, and nothing else. */
static enum error_code make_room(const struct sockaddr_un *address, struct error *err)
{
    struct stat facts;
    int fd;
    int failed;

    if (lstat(address->sun_path, &facts) != 0)
        return ERR_OK; /* nothing there, or bind(2) will say */
    if (!S_ISSOCK(facts.st_mode))
        return error_set(err, ERR_INVALID,
                         "control socket %s: something else has that name; remove it or name another path",
                         address->sun_path);
    fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return error_set(err, ERR_IO, "control socket %s: %s", address->sun_path, strerror(errno));
    failed = connect(fd, (const struct sockaddr *)address, sizeof *address) == 0 ? 0 : errno;
    close(fd);
    if (failed != ECONNREFUSED)
        return error_set(err, ERR_BUSY,
                         "control socket %s is served by another process; stop it or name another path",
                         address->sun_path);
    if (unlink(address->sun_path) != 0 && errno != ENOENT)
        return error_set(err, ERR_IO, "control socket %s: a stale one cannot be removed: %s",
                         address->sun_path, strerror(errno));
    return ERR_OK;
}

static enum error_code make_socket(const struct sockaddr_un *address, bool public, int *out,
                                   struct error *err)
{
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    mode_t mask = umask(public ? 0111 : 0117); /* its mode from the first moment */
    int failed = fd < 0 || bind(fd, (const struct sockaddr *)address, sizeof *address) != 0 ? errno : 0;

    umask(mask);
    if (!failed && listen(fd, LISTEN_BACKLOG) != 0)
        failed = errno;
    if (!failed) {
        *out = fd;
        return ERR_OK;
    }
    io_close(&fd);
    return error_set(
        err, ERR_IO,
        "control socket %s cannot be created: %s; its directory must exist and be writable by this user",
        address->sun_path, strerror(failed));
}

static enum error_code open_control(struct event_base *base, const char *path, bool public,
                                    unsigned clients_max, control_handler handler, void *context,
                                    struct control **out, struct error *err)
{
    struct control *control;
    enum error_code failed;
    int fd = -1;

    if (path[0] == '\0' || strlen(path) >= sizeof control->address.sun_path)
        return error_set(err, ERR_INVALID, "control socket %s: its path must have 1 to %zu characters", path,
                         sizeof control->address.sun_path - 1);
    control = calloc(1, sizeof *control);
    if (!control)
        return error_set(err, ERR_NO_MEMORY, "no memory for the control socket");
    control->base = base;
    control->handler = handler;
    control->context = context;
    control->public = public;
    control->clients_max = clients_max;
    LIST_INIT(&control->clients);
    control->address.sun_family = AF_UNIX;
    memcpy(control->address.sun_path, path, strlen(path) + 1);
    failed = make_room(&control->address, err);
    if (failed == ERR_OK)
        failed = make_socket(&control->address, public, &fd, err);
    if (failed != ERR_OK) {
        free(control);
        return failed;
    }
    signal(SIGPIPE, SIG_IGN);
    control->accept_again = evtimer_new(base, resume_accepting, control);
    control->listener = evconnlistener_new(base, on_accept, control, LEV_OPT_CLOSE_ON_FREE, 0, fd);
    if (!control->listener)
        close(fd);
    if (!control->listener || !control->accept_again) {
        control_free(control);
        return error_set(err, ERR_NO_MEMORY, "no memory for the control socket");
    }
    evconnlistener_set_error_cb(control->listener, on_accept_error);
    *out = control;
    return ERR_OK;
}

enum error_code control_new(struct event_base *base, const char *path, control_handler handler, void *context,
                            struct control **out, struct error *err)
{
    return open_control(base, path, false, CONTROL_CLIENTS_MAX, handler, context, out, err);
}

enum error_code control_new_public(struct event_base *base, const char *path, control_handler handler,
                                   void *context, struct control **out, struct error *err)
{
    return open_control(base, path, true, CONTROL_PUBLIC_CLIENTS_MAX, handler, context, out, err);
}

enum error_code control_new_shared(struct event_base *base, const char *path, control_handler handler,
                                   void *context, struct control **out, struct error *err)
{
    return open_control(base, path, false, CONTROL_SHARED_CLIENTS_MAX, handler, context, out, err);
}

void control_free(struct control *control)
{
    if (!control)
        return;
    unlink(control->address.sun_path);
    while (!LIST_EMPTY(&control->clients))
        destroy_client(LIST_FIRST(&control->clients));
    if (control->listener)
        evconnlistener_free(control->listener);
    loop_free_event(&control->accept_again);
    free(control);
}
