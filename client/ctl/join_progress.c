/* How far a host that joins has come, by the status of its own agent or arbiter. Pure. */
#include "client/ctl/ctl.h"
#include "common/status/galera.h"
#include "common/status/node_site.h"
#include "common/status/priority.h"

#define GALERA_STARTS_TRIED 2

/* Its server is empty, and the primary's log does not go back to the beginning: nothing is lost with what it
 * has, so that no further question is needed. */
static bool wants_copy(const Mha__StatusReply *status, const Mha__DbObservation *db)
{
    const Mha__NodeStatus *primary = status_primary(status);

    return !status->rejoin_auto && db && db->state == MHA__DB_STATE__DB_UP && db->empty && !db->received[0] &&
           primary && primary->database &&
           (primary->database->older_data || primary->database->numbers_since_us ||
            db->trouble_kind == MHA__DB_TROUBLE__DB_TROUBLE_NOT_IN_LOG);
}

/* For good. The only replica stands by on its way into the sync set, and is not there yet. */
static bool is_settled_standby(const Mha__StatusReply *status, const Mha__NodeStatus *node)
{
    bool needed = !status->durability_available;

    for (size_t i = 0; i < status->n_nodes; i++)
        if (status->nodes[i]->in_sync && status->nodes[i] != status_primary(status))
            needed = false;
    return !needed && node->voter &&
           (node_stands_by(status, node) ||
            (node_priority(status, node) == PRIORITY_NEVER && node_follows(node)));
}

static enum join_progress galera_progress(const Mha__StatusReply *status, const Mha__NodeStatus *node,
                                          char *text, size_t size)
{
    const Mha__GaleraState *galera = node->database->galera;
    bool synced = galera->phase == MHA__GALERA_PHASE__GALERA_RUNNING && galera_state_is_ready(galera);
    bool has_role = status_primary(status) == node || galera->several_writers || node->database->read_only;

    if (synced && has_role && (node->voter || status->n_nodes == 2)) {
        snprintf(text, size, "%s %s, and its server is in sync", status->self,
                 node->voter ? "votes" : "is a member");
        return JOIN_DONE;
    }
    if (galera->phase == MHA__GALERA_PHASE__GALERA_STARTING && galera->full_transfer &&
        (galera->transfer_bytes || !galera->failed_starts)) {
        snprintf(text, size, "the server of %s is receiving a copy of the data: %llu MB", status->self,
                 (unsigned long long)galera->transfer_bytes >> 20);
        return JOIN_COPIES;
    }
    if (!synced && galera->failed_starts >= GALERA_STARTS_TRIED) {
        snprintf(text, size,
                 "%s. The hosts must reach each other on Galera's ports, by default 4444, 4567 and 4568",
                 galera->error);
        return JOIN_IS_REFUSED;
    }
    snprintf(text, size, "%s: %s", status->self,
             galera->phase == MHA__GALERA_PHASE__GALERA_WAITING ? node->health
                                                                : "its server is joining Galera");
    return JOIN_GOES_ON;
}

/* Because of its site, or until there is a third member. */
static bool stays_without_vote(const Mha__StatusReply *status, const Mha__NodeStatus *node)
{
    unsigned entitled = 0;

    for (size_t i = 0; i < status->n_nodes; i++)
        entitled += !status->nodes[i]->voteless;
    return node->voteless || (!node->voter && entitled == 2);
}

enum join_progress join_progress(const Mha__StatusReply *status, char *text, size_t size)
{
    const Mha__NodeStatus *node = status_find_name(status, status->self);
    const Mha__DbObservation *db = node ? node->database : NULL;
    bool gets_no_vote = node && stays_without_vote(status, node);

    if (!status->formed || !node || status->removed[0] || !status->leader[0]) {
        snprintf(text, size, "%s is waiting for the members", status->self);
        return JOIN_GOES_ON;
    }
    if (node->kind == MHA__MEMBER_KIND__MEMBER_ARBITER) {
        bool votes = node->voter && !status->changing[0];
        snprintf(text, size, "%s %s", status->self,
                 votes          ? "votes"
                 : gets_no_vote ? "is a member"
                                : "is a member and is catching up");
        return gets_no_vote || votes ? JOIN_DONE : JOIN_GOES_ON;
    }
    if (status->no_database) { /* its queue is switched on only after this */
        snprintf(text, size, "%s %s%s", status->self, node->voter ? "votes" : "is a member",
                 node->in_sync ? ", and has the job queue" : "; `mhactl status` shows when its queue serves");
        return node->voter || gets_no_vote ? JOIN_DONE : JOIN_GOES_ON;
    }
    if (db && db->galera)
        return galera_progress(status, node, text, size);
    rebuild_describe(node, text, size);
    if (text[0])
        return JOIN_COPIES;
    if (db && !wants_copy(status, db) &&
        (db->trouble_kind == MHA__DB_TROUBLE__DB_TROUBLE_REPLICATION_REFUSED ||
         db->trouble_kind == MHA__DB_TROUBLE__DB_TROUBLE_ACCOUNT_REFUSED)) {
        snprintf(text, size, "%s", db->trouble);
        return JOIN_IS_REFUSED;
    }
    if (status_primary(status) == node || node->in_sync || is_settled_standby(status, node)) {
        snprintf(text, size, "%s votes, and its server %s", status->self,
                 status_primary(status) == node ? "is the primary"
                 : node->in_sync                ? "is in sync"
                                                : "is a standby");
        return JOIN_DONE;
    }
    if (gets_no_vote && node_follows(node)) {
        snprintf(text, size, "%s is a member, and its server is replicating", status->self);
        return JOIN_DONE;
    }
    if (wants_copy(status, db)) {
        snprintf(text, size, "the server of %s is receiving a copy of the primary's data", status->self);
        return JOIN_WANTS_COPY;
    }
    snprintf(text, size, "%s: %s", status->self,
             node->waiting_for[0] ? node->waiting_for
             : node->health[0]    ? node->health
                                  : "its server is not replicating yet");
    if (node->rebuild && node->rebuild->failed[0])
        snprintf(text, size, "the last copy failed: %s", node->rebuild->failed);
    return JOIN_GOES_ON;
}
