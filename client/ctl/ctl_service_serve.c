/* `mhactl service serve`: root's end of mha4rdb-services.socket, on standard input. */
#include <poll.h>
#include <unistd.h>

#include "client/ctl/verbs.h"
#include "client/setup/services/service.h"
#include "common/net/service_call.h"

#define REQUEST_MS 5000

/* An empty reply would be an empty packet, which reads as the end. */
static void send_reply(const struct ctl *ctl, Mha__ServicesReply *reply)
{
    reply->answered = true;
    if (reply->error[0])
        fprintf(ctl->err, "%s\n", reply->error);
    if (!service_send(STDIN_FILENO, &reply->base))
        fprintf(ctl->err, "the response is too large, or nobody waits for it any more\n");
}

static void give_offers(const struct ctl *ctl, const struct service_host *host, bool for_arbiter)
{
    Mha__ServicesReply reply = MHA__SERVICES_REPLY__INIT;
    struct service_offer offers[SERVICES_MAX];
    Mha__ServiceOffer *messages[SERVICES_MAX];
    struct error errors[SERVICES_MAX];

    reply.offers = messages;
    for (const struct service *service = services; service->name; service++) {
        size_t i = reply.n_offers;

        if ((for_arbiter && !service->on_arbiter) || !service_is_on(service, host))
            continue;
        if (service_make_offer(service, host, &offers[i], &errors[i]) != ERR_OK)
            offers[i].message.why_not = errors[i].text;
        messages[reply.n_offers++] = &offers[i].message;
    }
    send_reply(ctl, &reply);
    for (size_t i = 0; i < reply.n_offers; i++)
        service_offer_free(&offers[i]);
}

static enum ctl_exit serve_request(struct ctl *ctl, const struct command_line *line)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    Mha__ServicesRequest *request = poll(&input, 1, REQUEST_MS) == 1
                                        ? service_receive(input.fd, &mha__services_request__descriptor)
                                        : NULL;
    Mha__ServicesReply reply = MHA__SERVICES_REPLY__INIT;
    struct service_host host;
    struct error err;
    bool changed = false;

    (void)line;
    if (!request)
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl service serve: no request received; only " SERVICES_UNIT " runs this\n");
    if (service_host_find(request->cluster, &host, &err) != ERR_OK ||
        (request->offer && service_take(request->offer, &host, &changed, &err) != ERR_OK))
        reply.error = err.text;
    else
        reply.message = (char *)(changed ? SERVICE_CHANGED : SERVICE_UNCHANGED);
    if (changed)
        fprintf(ctl->err, "%s: switched on, at the request of another member\n", request->offer->name);
    if (request->offer || reply.error[0])
        send_reply(ctl, &reply);
    else
        give_offers(ctl, &host, request->for_arbiter);
    mha__services_request__free_unpacked(request, NULL);
    return CTL_OK;
}

static const struct usage usage = {
    .name = "service serve",
    .purpose = "offer or take a service; only " SERVICES_UNIT " runs this",
    .examples = {"service serve"},
};
const struct ctl_verb ctl_service_serve = {&usage, VERB_LOCAL, .run = serve_request};
