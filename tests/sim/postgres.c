#include "tests/sim/postgres.h"

#include <string.h>

#include "tests/sim/cluster_check.h"

#define SENDER_TIMEOUT_US 4000000u /* wal_sender_timeout */
#define PROMOTION_STATEMENTS 10    /* it takes as long as so many */

static struct postgres *postgres_of(const struct cluster *cluster, unsigned host)
{
    return &cluster->hosts[host].server->postgres;
}

/* What the rest of the simulator looks at. */
static void show(struct server *server)
{
    const struct postgres *postgres = &server->postgres;

    server->read_only = postgres->standby || postgres->setting.closed;
    server->acks = server->read_only ? 0 : postgres->setting.acks;
}

/* ---- life ---- */

void postgres_init(struct cluster *cluster, unsigned host)
{
    struct server *server = cluster->hosts[host].server;

    server->numbers_since_us = cluster->world->now_us + host + 1;
    server->postgres.newest = 1;
    server->postgres.skipped = 0;
}

void postgres_boot(struct cluster *cluster, unsigned host)
{
    struct server *server = cluster->hosts[host].server;

    server->postgres = (struct postgres){.standby = true,
                                         .starting = server->relay.count > 0,
                                         .setting = NAMED_RULE_CLOSED,
                                         .commits_wait = true,
                                         .newest = server->postgres.newest};
    server->configured = false;
    show(server);
    counts_add(&cluster->world->counts, COUNT_STARTED_BEHIND, server->postgres.starting);
    server_applier_start(cluster, host);
}

void postgres_runs_already(struct cluster *cluster, unsigned host, bool writable)
{
    struct server *server = cluster->hosts[host].server;

    server->postgres.standby = server->applier_on = !writable;
    server->postgres.setting = (struct named_rule){.acks = 0};
    server->postgres.commits_wait = false;
    show(server);
}

static void promoted(struct cluster *cluster, unsigned host, const void *data)
{
    struct server *server = cluster->hosts[host].server;
    struct postgres *postgres = &server->postgres;

    (void)data;
    server_receiver_stop(cluster, host);
    if (server->relay.count > 0 || server->disk_hangs) {
        cluster_after(cluster, host, PROCESS_SERVER, cluster->config.apply_max_us, promoted, NULL, 0);
        return;
    }
    server->timeline = (postgres->skipped > postgres->newest ? postgres->skipped : postgres->newest) + 1;
    cluster_trace(cluster, host, "server: promoted, timeline %u", server->timeline);
    cluster_check_timeline(cluster, host, postgres->newest + 1);
    postgres->newest = server->timeline;
    postgres->skipped = 0;
    postgres->standby = postgres->promoting = server->configured = server->applier_on = false;
    show(server);
    server_write_promotion(cluster, host);
    if (cluster->faults.after_promotion)
        cluster_after(cluster, host, PROCESS_KERNEL,
                      world_between(cluster->world, 0, 3 * cluster->config.op_max_us),
                      cluster->faults.after_promotion, NULL, 0);
    cluster->faults.after_promotion = NULL;
}

void postgres_promote(struct cluster *cluster, unsigned host)
{
    struct postgres *postgres = postgres_of(cluster, host);

    if (!postgres->standby || postgres->promoting)
        return;
    postgres->promoting = true;
    server_delay_applier(cluster, host, false);
    cluster_after(cluster, host, PROCESS_SERVER, PROMOTION_STATEMENTS * cluster_op_delay_us(cluster),
                  promoted, NULL, 0);
}

void postgres_replayed(struct cluster *cluster, unsigned host)
{
    struct server *server = cluster->hosts[host].server;

    server->postgres.starting = false;
    if (!server->configured && server->receiver_on)
        server_receiver_stop(cluster, host);
}

/* ---- walsenders ---- */

static bool lives(const struct cluster *cluster, const struct sender *sender)
{
    return sender->up && (!sender->lost || cluster->world->now_us < sender->heard_us + SENDER_TIMEOUT_US);
}

static bool has_priority(const struct sender *sender)
{
    return sender->rule.acks > 0 && (sender->rule.names & 1u << sender->replica);
}

static struct sender *find_sender(const struct cluster *cluster, unsigned source, unsigned replica,
                                  uint64_t connection)
{
    struct sender *senders = postgres_of(cluster, source)->senders;

    for (unsigned i = 0; i < SENDERS_MAX; i++)
        if (senders[i].up && senders[i].replica == replica && senders[i].connection == connection)
            return &senders[i];
    return NULL;
}

/* Of the standby's present connection; NULL: it has none, or its source has restarted. */
static struct sender *sender_to(const struct cluster *cluster, unsigned host)
{
    const struct server *server = cluster->hosts[host].server;

    return server->connection.up ? find_sender(cluster, server->source, host, server->connection.life) : NULL;
}

bool postgres_connects(struct cluster *cluster, unsigned host)
{
    struct server *server = cluster->hosts[host].server;
    struct postgres *source = postgres_of(cluster, server->source);
    struct sender *free_one = NULL;

    if (server->postgres.promoting) /* it looks for that request before it starts a receiver */
        return false;
    if (source->starting || cluster->hosts[server->source].server->closing ||
        cluster->hosts[server->source].server->numbers_since_us != server->numbers_since_us)
        return false;
    for (unsigned i = 0; i < SENDERS_MAX; i++) {
        struct sender *sender = &source->senders[i];
        if (!lives(cluster, sender)) {
            free_one = sender;
        } else if (sender->replica == host && server->postgres.has_slot) {
            counts_add(&cluster->world->counts, COUNT_SLOT_IN_USE, 1);
            return false;
        }
    }
    if (!free_one)
        return false;
    *free_one = (struct sender){.up = true,
                                .replica = host,
                                .connection = server->connection.life,
                                .rule = source->setting,
                                .heard_us = cluster->world->now_us};
    return true;
}

void postgres_in_contact(struct cluster *cluster, unsigned host)
{
    struct server *server = cluster->hosts[host].server;
    struct sender *sender = sender_to(cluster, host);
    const struct log *log = &cluster->hosts[server->source].server->log;
    uint32_t timeline = log->count ? log->txns[log->count - 1].server : 1;

    if (sender && cluster_linked(cluster, host, server->source))
        sender->heard_us = cluster->world->now_us;
    if (server->postgres.newest < timeline) /* it fetches the history files before it gets there */
        server->postgres.newest = timeline;
}

void postgres_hangs_up(struct cluster *cluster, unsigned host, bool noticed)
{
    struct sender *sender = sender_to(cluster, host);

    if (!sender)
        return;
    sender->lost = true;
    sender->up = !noticed || !cluster_linked(cluster, host, cluster->hosts[host].server->source);
}

bool postgres_priorities_within(const struct cluster *cluster, unsigned host, unsigned names)
{
    const struct sender *senders = postgres_of(cluster, host)->senders;

    for (unsigned i = 0; i < SENDERS_MAX; i++)
        if (lives(cluster, &senders[i]) && has_priority(&senders[i]) && !(names & 1u << senders[i].replica))
            return false;
    return true;
}

unsigned postgres_flushed(const struct cluster *cluster, unsigned host, unsigned replica)
{
    const struct sender *senders = postgres_of(cluster, host)->senders;
    unsigned flushed = 0;

    for (unsigned i = 0; i < SENDERS_MAX; i++)
        if (lives(cluster, &senders[i]) && senders[i].replica == replica && senders[i].flushed > flushed)
            flushed = senders[i].flushed;
    return flushed;
}

/* ---- commits ---- */

/* Walsenders that count, and whose standbys have flushed the transaction at `index`. */
static unsigned acknowledgements(const struct cluster *cluster, unsigned host, unsigned index)
{
    const struct sender *senders = postgres_of(cluster, host)->senders;
    unsigned count = 0;

    for (unsigned i = 0; i < SENDERS_MAX; i++)
        count += lives(cluster, &senders[i]) && has_priority(&senders[i]) && senders[i].flushed > index;
    return count;
}

/* SyncRepReleaseWaiters, src/backend/replication/syncrep.c */
void postgres_reply_arrives(struct cluster *cluster, unsigned host, unsigned replica, uint64_t connection,
                            unsigned flushed)
{
    struct server *server = cluster->hosts[host].server;
    struct sender *sender = find_sender(cluster, host, replica, connection);
    const struct log *log = &server->log;

    if (!sender || !lives(cluster, sender))
        return;
    if (sender->flushed < flushed)
        sender->flushed = flushed;
    while (has_priority(sender) && log->uncommitted > 0 &&
           acknowledgements(cluster, host, log->count - log->uncommitted) >= sender->rule.acks) {
        counts_add(&cluster->world->counts, COUNT_SENDER_BEHIND_RULE,
                   !named_rule_equals(&sender->rule, &server->postgres.setting));
        server->postgres.answered_under = sender->rule.acks;
        server_commit_first(cluster, host);
    }
}

void postgres_committed(struct cluster *cluster, unsigned host)
{
    struct postgres *postgres = postgres_of(cluster, host);

    if (postgres->commits_wait) {
        counts_add(&cluster->world->counts, COUNT_COMMIT_WHILE_CLOSED, postgres->setting.closed);
        return;
    }
    counts_add(&cluster->world->counts, COUNT_CHECKPOINTER_BEHIND_RULE, postgres->setting.acks > 0);
    postgres->answered_under = 0;
    server_release_waiting(cluster, host);
}

bool postgres_can_answer(const struct cluster *cluster, unsigned host)
{
    const struct postgres *postgres = postgres_of(cluster, host);
    unsigned count = 0, least = WORLD_NODES_MAX;

    for (unsigned i = 0; i < SENDERS_MAX && postgres->commits_wait; i++) {
        const struct sender *sender = &postgres->senders[i];
        if (!sender->up || sender->lost || !has_priority(sender) ||
            !cluster_runs(cluster, sender->replica, PROCESS_SERVER) ||
            !cluster_linked(cluster, host, sender->replica) ||
            !cluster_linked(cluster, sender->replica, host))
            continue;
        count++;
        least = sender->rule.acks < least ? sender->rule.acks : least;
    }
    return !postgres->commits_wait || count >= least;
}

/* ---- reloading ---- */

/* Mostly at once; one that is busy reads what stands there when it is done. */
static uint64_t reload_delay_us(struct cluster *cluster, uint64_t busy_until_us)
{
    uint64_t now_us = cluster->world->now_us, delay_us = cluster_op_delay_us(cluster) / 2;

    if (!cluster->calm && cluster->config.reload_max_us && world_chance(cluster->world, 200))
        delay_us = world_between(cluster->world, 1, cluster->config.reload_max_us);
    return busy_until_us > now_us + delay_us ? busy_until_us - now_us : delay_us;
}

/* SyncRepUpdateSyncStandbysDefined */
static void checkpointer_reloads(struct cluster *cluster, unsigned host, const void *data)
{
    struct postgres *postgres = postgres_of(cluster, host);

    (void)data;
    postgres->commits_wait = postgres->setting.acks > 0;
    if (postgres->commits_wait)
        return;
    postgres->answered_under = 0;
    server_release_waiting(cluster, host);
}

void postgres_checkpointer_is_done(struct cluster *cluster, unsigned host)
{
    uint64_t *until_us = &cluster->faults.checkpointer_busy_until_us[host];

    if (*until_us > cluster->world->now_us && cluster_up(cluster, host, PROCESS_SERVER))
        cluster_after(cluster, host, PROCESS_SERVER, 1, checkpointer_reloads, NULL, 0);
    *until_us = 0;
}

/* It lets nothing go before its standby's next reply. */
static void sender_reloads(struct cluster *cluster, unsigned host, const void *data)
{
    struct postgres *postgres = postgres_of(cluster, host);

    postgres->senders[*(const unsigned *)data].rule = postgres->setting;
}

void postgres_set_rule(struct cluster *cluster, unsigned host, struct named_rule rule)
{
    struct server *server = cluster->hosts[host].server;
    const struct cluster_faults *faults = &cluster->faults;

    if (named_rule_equals(&rule, &server->postgres.setting))
        return;
    cluster_trace(cluster, host, "server: acks %u of hosts %#x%s", rule.acks, rule.names,
                  rule.closed ? ", closed" : "");
    server->postgres.setting = rule;
    show(server);
    cluster_after(cluster, host, PROCESS_SERVER,
                  reload_delay_us(cluster, faults->checkpointer_busy_until_us[host]), checkpointer_reloads,
                  NULL, 0);
    for (unsigned i = 0; i < SENDERS_MAX; i++) {
        const struct sender *sender = &server->postgres.senders[i];
        if (lives(cluster, sender))
            cluster_after(cluster, host, PROCESS_SERVER,
                          reload_delay_us(cluster, faults->sender_busy_until_us[sender->replica]),
                          sender_reloads, &i, sizeof i);
    }
}
