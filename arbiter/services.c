/* `mhactl service on`, from a database host: its offer goes to root, in the name of the cluster that it came from. */
#include <stdlib.h>
#include <string.h>

#include "arbiter/arbiter.h"
#include "common/base/log.h"

/* A reload may remove the cluster meanwhile. */
struct asker {
    struct arbiter *arbiter;
    char cluster[GROUP_NAME_BYTES];
    uint64_t member, id;
};

static void on_taken(void *context, Mha__ServicesReply *taken)
{
    struct asker *asker = context;
    const struct arbiter_cluster *cluster = clusters_find(asker->arbiter, asker->cluster);
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;

    reply.error = taken->error;
    reply.message = taken->message;
    if (cluster && cluster->group)
        arbiter_send_answer(cluster, asker->member, asker->id, &reply);
    free(asker);
}

void arbiter_take_offer(const struct arbiter_cluster *cluster, uint64_t from, uint64_t id,
                        Mha__ServiceOffer *offer)
{
    Mha__ServicesRequest request = MHA__SERVICES_REQUEST__INIT;
    struct asker *asker = offer ? malloc(sizeof *asker) : NULL;

    if (!asker)
        return;
    *asker = (struct asker){.arbiter = cluster->arbiter, .member = from, .id = id};
    memcpy(asker->cluster, cluster->settings.cluster, sizeof asker->cluster);
    request.offer = offer;
    request.cluster = asker->cluster;
    log_notice("a database host of \"%s\" asks for a service to be switched on", asker->cluster);
    service_call(&cluster->arbiter->service_calls, cluster->arbiter->base, &request, on_taken, asker);
}
