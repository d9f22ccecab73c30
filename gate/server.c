#include "gate/server.h"

#include <event2/listener.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/base/loop.h"
#include "common/net/certificate.h"
#include "gate/clients.h"
#include "gate/listen.h"

/* libevent accepts until nobody waits: then those who are connected have their turn. */
#define ACCEPT_IN_A_ROW 32
#define ACCEPT_AGAIN_MS 100
#define REFRESH_S 10

struct listener {
    struct server *server;
    const struct gate_listener_settings *settings;
    struct evconnlistener *socket;
    struct certificate *certificate; /* NULL: plain */
};

struct server {
    struct event_base *base;
    const struct gate_settings *settings;
    struct clients *clients;
    struct listener listeners[GATE_LISTENERS_MAX];
    struct event *refresh;
    struct event *accept_again;
    unsigned accepted;
};

static void on_accept(struct evconnlistener *socket, evutil_socket_t fd, struct sockaddr *address, int size,
                      void *context)
{
    struct listener *listener = context;
    struct server *server = listener->server;

    (void)address;
    (void)size;
    if (++server->accepted % ACCEPT_IN_A_ROW == 0) {
        evconnlistener_disable(socket);
        loop_add_after(server->accept_again, 1000);
    }
    gate_clients_accept(server->clients, listener->settings, listener->certificate, fd);
}

static void resume_accepting(evutil_socket_t fd, short what, void *context)
{
    struct server *server = context;

    (void)fd;
    (void)what;
    for (unsigned i = 0; i < server->settings->listener_count; i++)
        evconnlistener_enable(server->listeners[i].socket);
}

/* No more descriptors, say. */
static void on_accept_error(struct evconnlistener *socket, void *context)
{
    struct listener *listener = context;

    evconnlistener_disable(socket);
    loop_add_after(listener->server->accept_again, ACCEPT_AGAIN_MS * 1000);
}

static void on_refresh(evutil_socket_t fd, short what, void *context)
{
    struct server *server = context;

    (void)fd;
    (void)what;
    for (unsigned i = 0; i < server->settings->listener_count; i++)
        if (server->listeners[i].certificate)
            certificate_refresh(server->listeners[i].certificate);
}

static enum error_code open_listener(struct server *server, unsigned index, struct error *err)
{
    struct listener *listener = &server->listeners[index];
    int fd;

    listener->server = server;
    listener->settings = &server->settings->listeners[index];
    if (listener->settings->tls.certificate[0])
        TRY(certificate_open(&listener->settings->tls, GATE_USER, &listener->certificate, err));
    TRY(gate_listen_open(listener->settings, &fd, err));
    listener->socket = evconnlistener_new(server->base, on_accept, listener,
                                          LEV_OPT_CLOSE_ON_FREE | LEV_OPT_CLOSE_ON_EXEC, 0, fd);
    if (!listener->socket) {
        close(fd);
        return error_set(err, ERR_NO_MEMORY, "no memory for a listener");
    }
    evconnlistener_set_error_cb(listener->socket, on_accept_error);
    return ERR_OK;
}

enum error_code gate_server_open(struct event_base *base, const struct gate_settings *settings,
                                 struct status_watch *watch, struct server **out, struct error *err)
{
    static const struct timeval pace = {.tv_sec = REFRESH_S};
    struct server *server = calloc(1, sizeof *server);
    enum error_code code = ERR_OK;

    if (!server)
        return error_set(err, ERR_NO_MEMORY, "no memory for the listeners");
    server->base = base;
    server->settings = settings;
    server->accept_again = evtimer_new(base, resume_accepting, server);
    server->refresh = event_new(base, -1, EV_PERSIST, on_refresh, server);
    server->clients = clients_new(base, settings, watch);
    if (!server->accept_again || !server->refresh || !server->clients ||
        event_add(server->refresh, &pace) != 0)
        code = error_set(err, ERR_NO_MEMORY, "no memory for the listeners");
    for (unsigned i = 0; code == ERR_OK && i < settings->listener_count; i++)
        code = open_listener(server, i, err);
    if (code != ERR_OK)
        gate_server_free(server);
    else
        *out = server;
    return code;
}

void gate_server_free(struct server *server)
{
    if (!server)
        return;
    clients_free(server->clients);
    for (unsigned i = 0; i < GATE_LISTENERS_MAX; i++) {
        if (server->listeners[i].socket)
            evconnlistener_free(server->listeners[i].socket);
        certificate_free(server->listeners[i].certificate);
    }
    loop_free_event(&server->accept_again);
    loop_free_event(&server->refresh);
    free(server);
}
