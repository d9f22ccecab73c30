/* What the dbworker reports of a Galera server and does to it, after db/galera. */
#include "common/status/galera.h"
#include "tests/sim/galera.h"

static bool is_donor(const struct cluster *cluster, unsigned host)
{
    for (unsigned i = 0; i < cluster->data_count; i++)
        if (galera_node_of(cluster, i)->run.transfer == TRANSFER_SST &&
            galera_node_of(cluster, i)->run.donor == host)
            return true;
    return false;
}

void worker_galera_sample(struct cluster *cluster, unsigned host, struct worker_view *view)
{
    struct galera_node *node = galera_node_of(cluster, host);
    struct galera_run *run = &node->run;
    bool synced = run->transfer == TRANSFER_NONE;
    /* read_only waits while commits stand still, so the fence makes it reject queries */
    bool rejects = run->unordered && view->read_only && !cluster->config.several_writers;

    view->galera.history = node->history;
    view->galera.seqno = galera_log_of(cluster, host)->count;
    view->galera.primary = galera_is_member(cluster, host) || cluster->world->now_us < run->primary_until_us;
    view->galera.ready = view->galera.primary && synced && !rejects;
    view->galera.local_state = !synced ? WSREP_JOINING : is_donor(cluster, host) ? WSREP_DONOR : WSREP_SYNCED;
    view->galera.receive_queue =
        synced && run->received > view->galera.seqno ? run->received - view->galera.seqno : 0;
    view->galera.holding_ms = run->still_us ? (cluster->world->now_us - run->still_us) / 1000 : 0;
    if (view->galera.primary && synced && view->galera.seqno >= run->view.seqno)
        node->kept = run->view;
    if (cluster->config.several_writers && view->galera.ready && !view->foreign)
        run->writable = true;
}

static char *uuid_text(unsigned history, char text[GALERA_ID_BYTES])
{
    snprintf(text, GALERA_ID_BYTES, "%.0u", history);
    return text;
}

static void fill_view(const struct cluster *cluster, const struct primary_view *kept,
                      struct galera_room *room)
{
    mha__galera_view__init(&room->view);
    room->view.uuid = uuid_text(kept->history, room->view_uuid);
    room->view.conf_id = kept->conf_id;
    room->view.seqno = kept->seqno;
    room->view.members = room->pointers;
    for (unsigned i = 0; i < cluster->world->node_count; i++) {
        if (!kept->starts[i])
            continue;
        mha__galera_member__init(&room->members[i]);
        room->members[i].name = (char *)cluster_host_name(cluster, i);
        room->members[i].id = uuid_text(kept->starts[i], room->ids[i]);
        room->members[i].garbd = i >= cluster->data_count;
        room->pointers[room->view.n_members++] = &room->members[i];
    }
    room->state.view = kept->history ? &room->view : NULL;
}

/* The worker's own sight of the server goes before the launcher's word. */
static Mha__GaleraPhase phase_of(const struct worker_model *worker, const struct galera_node *node)
{
    if (node->phase == MHA__GALERA_PHASE__GALERA_STOPPING)
        return node->phase;
    if (worker->state != MHA__DB_STATE__DB_DOWN && worker->state != MHA__DB_STATE__DB_UNKNOWN)
        return MHA__GALERA_PHASE__GALERA_RUNNING;
    return node->phase == MHA__GALERA_PHASE__GALERA_RUNNING ? MHA__GALERA_PHASE__GALERA_STARTING
                                                            : node->phase;
}

void worker_galera_report(struct cluster *cluster, unsigned host, struct galera_room *room,
                          Mha__DbObservation *out)
{
    const struct galera_node *node = galera_node_of(cluster, host);
    const struct worker_model *worker = cluster->hosts[host].worker;
    Mha__GaleraState *state = out->galera = &room->state;

    mha__galera_state__init(state);
    state->phase = phase_of(worker, node);
    state->name = (char *)cluster_host_name(cluster, host);
    state->several_writers = cluster->config.several_writers;
    state->failed_starts = node->failed_starts;
    state->full_transfer = node->run.full_transfer;
    if (node->run.full_transfer)
        state->donor = (char *)cluster_host_name(cluster, node->run.donor);
    fill_view(cluster, &node->kept, room);
    state->id = uuid_text(node->kept.starts[host], room->ids[host]);
    state->by_hand = node->by_hand;
    state->ended = state->phase < MHA__GALERA_PHASE__GALERA_STARTING;
    out->n_acknowledgers = 0;
    if (worker->has_view) {
        state->uuid = uuid_text(worker->view.galera.history, room->uuid);
        state->seqno = worker->view.galera.seqno;
        state->primary = worker->view.galera.primary;
        state->id = uuid_text(node->run.start, room->id);
        state->can_evict = true;
        state->receive_queue = worker->view.galera.receive_queue;
        state->holding_ms = worker->view.galera.holding_ms;
        state->cached_from = node->cached_from;
        state->ready = out->receiving = out->applying = worker->view.galera.ready;
        state->local_state = worker->view.galera.local_state;
        state->cluster_size =
            state->primary ? (uint32_t)room->view.n_members : galera_component_size(cluster, host);
        out->source = (char *)(state->ready ? "galera" : "");
        out->source_epoch = state->ready ? out->written_epoch : 0;
    } else if (state->phase == MHA__GALERA_PHASE__GALERA_WAITING ||
               state->phase == MHA__GALERA_PHASE__GALERA_STARTING) {
        state->uuid = uuid_text(node->history, room->uuid);
        state->seqno = node->history ? galera_log_of(cluster, host)->count : 0;
        state->has_data = galera_log_of(cluster, host)->count > 0 &&
                          (server_epoch(cluster->hosts[host].server) || !node->history);
        state->clean = node->clean;
    }
    if (state->phase == MHA__GALERA_PHASE__GALERA_WAITING) {
        state->unsafe = node->unsafe;
        state->inconsistent = node->inconsistent;
        out->doubt = (char *)(node->inconsistent ? GALERA_INCONSISTENT : "");
        out->holds_unsent = node->inconsistent;
        state->own_table = (char *)(node->own_rows ? "shop/legacy.MYD" : "");
        state->copy_refused = node->copy_refused;
    }
}

enum worker_outcome worker_galera_promote(struct cluster *cluster, unsigned host)
{
    struct worker_model *worker = cluster->hosts[host].worker;
    struct galera_run *run = &galera_node_of(cluster, host)->run;
    const struct server *server = cluster->hosts[host].server;
    uint64_t epoch = worker->running.epoch;

    if (!galera_is_member(cluster, host) || run->transfer != TRANSFER_NONE)
        return worker_fail(worker, "it is not synced with a Primary component");
    if (run->group->order.epoch > epoch)
        return worker_fail(worker, "the database holds a newer epoch record");
    if (run->group->order.epoch < epoch && galera_can_commit(cluster, host) &&
        !galera_is_paused(cluster, host))
        galera_replicate(cluster, run->group, epoch);
    galera_apply(cluster, host);
    if (server_epoch(server) != epoch)
        return OUTCOME_WAIT;
    server_gtid_text(server, server->log.count - 1, worker->position, sizeof worker->position);
    return OUTCOME_DONE;
}
