#include "gate/clients.h"

#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/loop.h"
#include "common/net/hello.h"
#include "common/net/memory_budget.h"
#include "gate/channel.h"
#include "gate/head.h"
#include "gate/request.h"
#include "gate/streams.h"

#define LINGER_MS 1000 /* for the client to take the end of the connection */
/* What 8 MB leave beside the libraries, the state, the making of one answer, and gaps in the heap. */
#define TLS_BYTES (672 * 1024)
#define TLS_SPARE_BYTES (64 * 1024)
#define PLAIN_BYTES (96 * 1024)

enum client_state {
    CLIENT_KNOCKS,  /* its handshake has not begun */
    CLIENT_SHAKES,  /* it has */
    CLIENT_ASKS,    /* its request is on the way, or will come */
    CLIENT_TAKES,   /* its answer is being sent */
    CLIENT_WATCHES, /* streams.h sends to it */
    CLIENT_LEAVES   /* all is sent; only its end is waited for */
};

struct client {
    TAILQ_ENTRY(client) entry;
    struct clients *all;
    const struct gate_listener_settings *listener;
    const struct certificate *certificate; /* NULL: plain */
    struct channel channel;
    size_t hello_seen;
    struct budget_slot slot;
    struct event *ready;
    struct event *deadline;
    enum client_state state;
    bool stays;
    bool has_asked;
    bool idle; /* it has asked before, and nothing of its next request has come */
};
TAILQ_HEAD(client_list, client);

struct clients {
    struct event_base *base;
    const struct gate_settings *settings;
    struct status_watch *watch;
    struct streams *streams;
    struct memory_budget *tls_budget, *plain_budget;
    struct client_list list; /* who was silent for longest first */
    unsigned count;
    unsigned silent_count; /* of them, those who have never asked */
};

static struct memory_budget *budget_of(const struct client *client)
{
    return client->certificate ? client->all->tls_budget : client->all->plain_budget;
}

static void destroy_client(void *context)
{
    struct client *client = context;
    struct clients *all = client->all;

    TAILQ_REMOVE(&all->list, client, entry);
    all->count--;
    all->silent_count -= !client->has_asked;
    if (client->state == CLIENT_WATCHES)
        streams_leave(all->streams, client);
    memory_budget_leave(budget_of(client), &client->slot);
    loop_free_event(&client->ready);
    loop_free_event(&client->deadline);
    channel_close(&client->channel);
    free(client);
}

static void on_deadline(evutil_socket_t fd, short what, void *context)
{
    (void)fd;
    (void)what;
    destroy_client(context);
}

static void view_for(const struct client *client, struct status_view *view)
{
    status_watch_view(client->all->watch, view);
    view->tags = client->all->settings->tags;
    view->codes_only = client->listener->codes_only;
    view->port = client->listener->port;
    view->is_https = client->certificate != NULL;
}

/* ---- the steps of a client; each returns what it waits for next ---- */

static enum channel_result send_answer(struct client *client)
{
    enum channel_result result = channel_flush(&client->channel);

    if (result != CHANNEL_DONE)
        return result;
    if (!client->stays) { /* closed with something unread, what was sent would not arrive */
        channel_finish(&client->channel);
        client->state = CLIENT_LEAVES;
        loop_add_after(client->deadline, MS_TO_US(LINGER_MS));
        return CHANNEL_READS;
    }
    client->state = CLIENT_ASKS;
    client->idle = !channel_has_input(&client->channel);
    loop_add_after(client->deadline, MS_TO_US(client->idle ? CLIENTS_IDLE_MS : CLIENTS_SEND_MS));
    /* If its next request is here already, that is for the next turn of the loop. */
    return client->idle ? CHANNEL_READS : CHANNEL_WRITES;
}

static enum channel_result send_event(struct client *client)
{
    enum channel_result result = channel_flush(&client->channel);

    if (result == CHANNEL_DONE) {
        event_del(client->deadline);
        return CHANNEL_READS;
    }
    if (!evtimer_pending(client->deadline, NULL))
        loop_add_after(client->deadline, MS_TO_US(CLIENTS_SEND_MS));
    return result == CHANNEL_WRITES ? result : CHANNEL_ENDED;
}

/* Whoever watches is no client to be waited for, and gets an answer without an end. */
static bool begin_stream(struct client *client, const struct request *request,
                         const struct gate_answer *answer)
{
    if (!answer->goes_on || request->head)
        return false;
    status_watch_want_findings(client->all->watch);
    return streams_join(client->all->streams, client);
}

static enum channel_result answer_request(struct client *client, const struct request *request)
{
    struct gate_answer answer = {.code = request->refused};
    struct status_view view;
    char head[HEAD_BYTES_MAX];
    size_t size;
    bool added;

    if (!request->refused) {
        view_for(client, &view);
        view.wants_page = request->wants_page;
        gate_answer(&view, client->listener->route[0] ? client->listener->route : request->target, &answer);
    }
    /* Clients that keep asking never stall, and would keep the budget to themselves. */
    client->stays = request->stays && !answer.goes_on && !memory_budget_is_wanted(budget_of(client));
    client->state = begin_stream(client, request, &answer) ? CLIENT_WATCHES : CLIENT_TAKES;
    size = head_write(&answer, client->stays, time(NULL), head);
    added = size && channel_add(&client->channel, head, size) &&
            (!answer.body || request->head || channel_add(&client->channel, answer.body, answer.size));
    free(answer.body);
    if (!added)
        return CHANNEL_ENDED;
    loop_add_after(client->deadline, MS_TO_US(CLIENTS_SEND_MS));
    return client->state == CLIENT_WATCHES ? send_event(client) : send_answer(client);
}

static enum channel_result read_request(struct client *client)
{
    static struct request request; /* large, and of no use after this */
    struct clients *all = client->all;
    const char *data;
    size_t size, taken;
    enum channel_result result = channel_peek(&client->channel, &data, &size);

    if (size == 0)
        return result;
    if (client->idle)
        loop_add_after(client->deadline, MS_TO_US(CLIENTS_ASK_MS));
    client->idle = false;
    taken = request_read(data, size, &request);
    if (taken == 0)
        return result;
    channel_take(&client->channel, taken);
    all->silent_count -= !client->has_asked;
    client->has_asked = true;
    TAILQ_REMOVE(&all->list, client, entry);
    TAILQ_INSERT_TAIL(&all->list, client, entry);
    memory_budget_progress(budget_of(client), &client->slot);
    return answer_request(client, &request);
}

static enum channel_result continue_handshake(struct client *client)
{
    bool answered;
    enum channel_result result = channel_shake(&client->channel, &answered);

    if (answered || result == CHANNEL_DONE)
        memory_budget_progress(budget_of(client), &client->slot);
    if (result != CHANNEL_DONE)
        return result;
    client->state = CLIENT_ASKS;
    return read_request(client);
}

static enum channel_result begin_handshake(struct client *client)
{
    client->state = CLIENT_SHAKES;
    return channel_secure(&client->channel, client->certificate) ? continue_handshake(client) : CHANNEL_ENDED;
}

static enum channel_result check_agent(struct client *client)
{
    char text[256] = "";
    struct status_view view;

    view_for(client, &view);
    gate_agent_check(&view, client->listener->agent_check, text, sizeof text);
    client->state = CLIENT_TAKES;
    return channel_add(&client->channel, text, strlen(text)) ? send_answer(client) : CHANNEL_ENDED;
}

/* ---- between the steps ---- */

static void on_ready(evutil_socket_t fd, short what, void *context);

static bool wait_for_socket(struct client *client, short what)
{
    if (event_pending(client->ready, what, NULL))
        return true;
    event_del(client->ready);
    event_assign(client->ready, client->all->base, client->channel.fd, what | EV_PERSIST, on_ready, client);
    return event_add(client->ready, NULL) == 0;
}

static enum budget_use use_of(const struct client *client)
{
    if (client->state == CLIENT_WATCHES && !channel_has_output(&client->channel))
        return BUDGET_STAYS;
    return client->idle ? BUDGET_RESTS : BUDGET_STALLS;
}

/* After each step. It may end this client, or others. */
static void settle_client(struct client *client, enum channel_result next)
{
    struct memory_budget *budget = budget_of(client);
    size_t bytes = channel_bytes(&client->channel);

    if (next == CHANNEL_ENDED || !wait_for_socket(client, next == CHANNEL_WRITES ? EV_WRITE : EV_READ)) {
        destroy_client(client);
        return;
    }
    if (client->state == CLIENT_SHAKES && bytes < BUDGET_HANDSHAKE_BYTES)
        bytes = BUDGET_HANDSHAKE_BYTES;
    memory_budget_hold(budget, &client->slot, use_of(client), bytes);
    memory_budget_trim(budget);
}

static void on_admitted(void *context)
{
    settle_client(context, begin_handshake(context));
}

/* Half a ClientHello is not worth the memory of a handshake. One of another form than usual is for OpenSSL
 * to judge. */
static void on_hello(struct client *client)
{
    enum hello_result hello = hello_peek(client->channel.fd, &client->hello_seen);

    if (hello == HELLO_COMING)
        return;
    if (hello == HELLO_ENDED)
        destroy_client(client);
    else if (memory_budget_enter(budget_of(client), &client->slot))
        on_admitted(client);
    else
        event_del(client->ready);
}

static void on_ready(evutil_socket_t fd, short what, void *context)
{
    struct client *client = context;

    (void)fd;
    switch (client->state) {
    case CLIENT_KNOCKS:
        on_hello(client);
        break;
    case CLIENT_SHAKES:
        settle_client(client, continue_handshake(client));
        break;
    case CLIENT_ASKS:
        settle_client(client, read_request(client));
        break;
    case CLIENT_TAKES:
        settle_client(client, send_answer(client));
        break;
    case CLIENT_WATCHES:
        settle_client(client, what & EV_WRITE ? send_event(client) : channel_discard(&client->channel));
        break;
    case CLIENT_LEAVES:
        settle_client(client, channel_discard(&client->channel));
        break;
    }
}

static bool on_event_due(void *context, const char *data, size_t size)
{
    struct client *client = context;

    if (channel_has_output(&client->channel))
        return false;
    settle_client(client, channel_add(&client->channel, data, size) ? send_event(client) : CHANNEL_ENDED);
    return true;
}

/* ---- all of them ---- */

/* Those who have never asked displace each other once they have half of the places. Not sooner: a new client
 * must outlast the next few, or it could never ask. */
static void displace_client(struct clients *all)
{
    struct client *client = TAILQ_FIRST(&all->list);

    while (all->silent_count >= CLIENTS_MAX / 2 && client->has_asked)
        client = TAILQ_NEXT(client, entry);
    destroy_client(client);
}

void gate_clients_accept(struct clients *clients, const struct gate_listener_settings *listener,
                         const struct certificate *certificate, int fd)
{
    struct client *client = malloc(sizeof *client);

    if (!client) {
        close(fd);
        return;
    }
    if (clients->count == CLIENTS_MAX)
        displace_client(clients);
    *client = (struct client){.all = clients,
                              .listener = listener,
                              .certificate = certificate,
                              .channel = {.fd = fd},
                              .slot = {.owner = client},
                              .ready = event_new(clients->base, fd, EV_READ, on_ready, client),
                              .deadline = evtimer_new(clients->base, on_deadline, client),
                              .state = certificate ? CLIENT_KNOCKS : CLIENT_ASKS};
    TAILQ_INSERT_TAIL(&clients->list, client, entry);
    clients->count++;
    clients->silent_count++;
    if (!client->ready || !client->deadline) {
        destroy_client(client);
        return;
    }
    loop_add_after(client->deadline, MS_TO_US(CLIENTS_ASK_MS));
    settle_client(client, listener->agent_check[0] ? check_agent(client) : CHANNEL_READS);
}

struct clients *clients_new(struct event_base *base, const struct gate_settings *settings,
                            struct status_watch *watch)
{
    static const struct budget_rules tls = {TLS_BYTES, TLS_SPARE_BYTES, on_admitted, destroy_client};
    static const struct budget_rules plain = {PLAIN_BYTES, 0, NULL, destroy_client};
    struct clients *clients = calloc(1, sizeof *clients);

    if (!clients)
        return NULL;
    clients->base = base;
    clients->settings = settings;
    clients->watch = watch;
    TAILQ_INIT(&clients->list);
    clients->streams = streams_new(base, watch, on_event_due);
    clients->tls_budget = memory_budget_new(base, &tls);
    clients->plain_budget = memory_budget_new(base, &plain);
    if (!clients->streams || !clients->tls_budget || !clients->plain_budget) {
        clients_free(clients);
        return NULL;
    }
    return clients;
}

void clients_free(struct clients *clients)
{
    if (!clients)
        return;
    while (!TAILQ_EMPTY(&clients->list))
        destroy_client(TAILQ_FIRST(&clients->list));
    streams_free(clients->streams);
    memory_budget_free(clients->tls_budget);
    memory_budget_free(clients->plain_budget);
    free(clients);
}
