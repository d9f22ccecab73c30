/* database.h - the model of one database server, of three kinds.
 *
 * A log of transactions, synced at each commit: it survives kill -9 and power (unless the test lets commits
 * be volatile). With acks = k a commit is in the log at once, visible and answered only when k replicas have
 * acknowledged it. A restart makes visible what was not acknowledged. What differs:
 *
 * one-wait (MariaDB): waits for one acknowledgement, whoever's. Its position is a list, 0-server-sequence,
 * one sequence for all servers. What was received and not applied is lost with a restart; a start to follow
 * cuts the unacknowledged tail. A replica that has diverged is refused (1236). Fenced: read_only waits for
 * the commits that wait.
 *
 * k-wait (MySQL): waits for k, whoever's. A set, uuid:1-sequence, each server with a sequence of its own.
 * What was received stays (sync_relay_log=1); the tail does not go away. A replica that has diverged follows,
 * and its applier fails. Fenced: its clients are ended first, then what waits is let go.
 *
 * named-wait (PostgreSQL): waits for k of the names that it has. timeline@position, a new timeline with each
 * promotion. What was received stays; the tail does not go away. A replica whose end is not in the source's
 * history is refused. Fenced: its process is ended. postgres.h has the rest.
 *
 * What is known of the real server stands in comments where it is modelled (MariaDB 10.11, MySQL 9.7 and
 * PostgreSQL 15 were tried). */
#ifndef MHA_SIM_DATABASE_H
#define MHA_SIM_DATABASE_H

#include "tests/sim/cluster.h"
#include "tests/sim/postgres.h"

#define INCARNATION_STEP 1000u /* between two starts: room for server_member_start */

struct txn {
    uint32_t server; /* or timeline */
    bool committed;  /* visible; else it waits for its acknowledgements */
    bool client;     /* its session is there and waits for the answer */
    bool promotion;  /* named-wait: no transaction, but the first WAL of a timeline */
    uint64_t sequence;
    uint64_t uid;   /* of this very transaction, whatever its GTID */
    uint64_t epoch; /* not 0: an epoch record */
    int64_t base;   /* of its timelines, db/postgres/timeline.h */
};

#define LOG_PARTS_MAX 32

struct log {
    struct txn *txns;
    unsigned count, capacity;
    unsigned uncommitted; /* the first that is not committed is at count - uncommitted */
    struct log_part {
        uint32_t server;
        uint64_t sequence; /* its highest */
    } parts[LOG_PARTS_MAX];
    unsigned part_count;
    uint64_t highest; /* sequence of all */
    uint64_t epoch;   /* of the newest record; 0: none */
    int64_t base;     /* of that one */
};

struct connection { /* of a receiver to its source */
    bool up;
    uint64_t life;
    uint64_t source_incarnation;
    unsigned next;              /* of the source's log */
    bool under_way;             /* a part of the log */
    bool diverged;              /* k-wait: it has what its source has not */
    struct cluster_timer stall; /* it is looked at again then */
    uint64_t contact_us;
    uint64_t acknowledged; /* the newest that was sent; an index + 1 of the source's log */
    uint64_t replied_us;
};

struct server {
    unsigned host;
    enum server_kind kind;
    uint64_t incarnation; /* of the last start; 0: never started */
    uint64_t begun_us;
    bool started_to_follow;
    bool read_only;
    uint64_t opening; /* counts: sessions of an earlier one are ended */
    bool closing;     /* SET GLOBAL read_only waits: new writers queue; named-wait: a smart shutdown */
    unsigned acks;
    bool disk_hangs; /* every write hangs */
    bool log_lost;   /* its log was removed from the disk: whoever connects gets nothing */
    struct log log;
    uint32_t timeline;         /* named-wait: of what it writes itself */
    uint64_t numbers_since_us; /* of a reset of its GTIDs, or of initdb; a copy has the same. 0: never */
    unsigned reset_at;         /* so much was in its log then */
    struct replica {
        bool barred; /* its own account is locked here */
        uint64_t incarnation;
        unsigned count; /* of the log, acknowledged in that incarnation of the replica to this one */
    } replicas[WORLD_NODES_MAX];

    /* as a replica */
    bool configured;
    unsigned source;
    bool receiver_on, applier_on, acknowledging;
    uint64_t receiver_thread, applier_thread, last_thread; /* as numbered by the server */
    uint64_t relay_log_resets;                             /* since it started */
    bool standing_by;   /* it connects by the account of those whose acknowledgements never count */
    bool unsynced;      /* k-wait: sync_relay_log is not 1; each start says 1 again */
    bool relay_at_risk; /* its relay log was written so: a power cut leaves any beginning of it */
    bool receiver_failed, applier_failed;
    bool not_in_log; /* the receiver failed at its source's log */
    struct connection connection;
    struct log relay; /* received, not applied */
    bool applying;    /* an apply is under way */
    uint64_t applier_held_until_us;
    bool skips;      /* one-wait: a statement here takes the number of the next transaction, which is lost */
    uint64_t passed; /* that number; 0: none */
    bool delayed;    /* its owner told the applier to stay behind, for longer than any story takes */

    struct postgres postgres; /* named-wait */
};

struct server *server_new(struct cluster *cluster, unsigned host);
void server_free(struct server *server);

/* ---- life ---- */
/* false: it ends at once. A one-wait server does not cut off a tail in which tables are changed. */
bool server_may_start(const struct cluster *cluster, unsigned host, bool to_follow);
void server_boot(struct cluster *cluster, unsigned host, bool to_follow);
void server_died(struct cluster *cluster, unsigned host); /* its process is gone, whatever the reason */
void server_lost_power(struct cluster *cluster,
                       unsigned host);                     /* after it died: where commits are volatile */
void server_wiped(struct cluster *cluster, unsigned host); /* its data are gone, while it is down */
/* A copy of another's committed log takes the place of its own: rebuilt by an operator, while it is down. */
void server_rebuild(struct cluster *cluster, unsigned host, unsigned from);

/* ---- statements; the caller made sure that it runs ---- */
unsigned server_waiting(const struct server *server);
/* A client's transaction; 0: refused, or not answered ever. Acknowledgement is told to the checkers. */
uint64_t server_write(struct cluster *cluster, unsigned host);
void server_set_rule(struct cluster *cluster, unsigned host, unsigned acks);
/* The replica's own account is locked and its sender ended: then nothing counts that it sent before either.
 * Or unlocked. */
void server_bar(struct cluster *cluster, unsigned host, unsigned replica, bool barred);
/* An epoch record; `base` counts on a named-wait server. */
void server_write_record(struct cluster *cluster, unsigned host, uint64_t epoch, int64_t base);
void server_write_promotion(struct cluster *cluster, unsigned host);
uint64_t server_epoch(const struct server *server); /* the newest record in its log; 0: none */
/* The GTID of that record, or of the log's end with index = count - 1. */
void server_gtid_text(const struct server *server, unsigned index, char *text, size_t size);
void server_executed_text(const struct server *server, char *text, size_t size);
void server_received_text(const struct server *server, char *text, size_t size);
/* All clients' sessions are ended: none that waits is told. One-wait: only under read_only, when none waits.
 */
void server_kill_sessions(struct server *server);
void server_commit_first(struct cluster *cluster, unsigned host);    /* of those that wait */
void server_release_waiting(struct cluster *cluster, unsigned host); /* they become visible */
void server_acknowledged(struct cluster *cluster, unsigned host, unsigned replica, uint64_t incarnation,
                         unsigned count);
/* Acknowledgements that the transaction at `index` of its log has, of those that count. */
unsigned server_acknowledgements(const struct server *server, unsigned index);
/* Before the cluster was: `count` transactions of its own, which count as told to clients. */
void server_had_data(struct cluster *cluster, unsigned host, unsigned count);
/* It runs, before any agent has started it: writable, or replicating from another one as somebody set it up.
 */
void server_runs_already(struct cluster *cluster, unsigned host, bool writable, unsigned source);
/* A transaction of the server's own that no client asked the cluster for. */
void server_write_errant(struct cluster *cluster, unsigned host);

/* RESET MASTER: its transactions get the numbers of older ones. A replica that holds those is sent nothing
 * until the new ones have passed them, then what comes after; its position says that it has all. (In the
 * model the numbers stay as they are, and that replica has others in the place of those that it was not
 * sent.) */
void server_reset_numbers(struct cluster *cluster, unsigned host);

/* Its last `count` transactions are gone, and so is what it had only received: a recovery target, say. */
void server_lose_tail(struct server *server, unsigned count);

void log_append(struct log *log, const struct txn *txn);
void log_cut(struct log *log, unsigned count);
bool log_has_gtid(const struct log *log, uint32_t server, uint64_t sequence, unsigned *index);
uint64_t log_sequence(const struct log *log, uint32_t server); /* its highest; 0: none */

/* ---- replication.c ---- */
void server_receiver_start(struct cluster *cluster, unsigned host);
void server_receiver_stop(struct cluster *cluster, unsigned host);
void server_applier_start(struct cluster *cluster, unsigned host);
/* CHANGE MASTER TO MASTER_DELAY, and back. */
void server_delay_applier(struct cluster *cluster, unsigned host, bool delayed);
/* STOP SLAVE by hand. */
void server_replication_stop(struct cluster *cluster, unsigned host);
/* With both threads stopped: the applier goes on where it was. */
void server_apply_relay_log(struct cluster *cluster, unsigned host);
/* CHANGE MASTER and START SLAVE: with both threads stopped before, the relay log is discarded. */
void server_follow(struct cluster *cluster, unsigned host, unsigned source, bool standing_by);
void server_forget_source(struct cluster *cluster, unsigned host); /* RESET SLAVE ALL */
/* STOP SLAVE; START SLAVE: somebody else's. */
void server_restart_replication(struct cluster *cluster, unsigned host);
/* As which start of it a replica acknowledges, and counts as a member: another one once it has thrown away
 * what it had received. */
uint64_t server_member_start(const struct server *server);
/* The sender to this replica is ended: it connects anew. */
void server_end_sender(struct cluster *cluster, unsigned source, unsigned replica);
/* The receiver's connection breaks, and it connects again; its source notices nothing. */
void server_lose_connection(struct cluster *cluster, unsigned host);
/* Its replicas say again what they have acknowledged before. */
void server_ask_for_replies(struct cluster *cluster, unsigned source);
/* The source's log has grown. */
void server_kick_replicas(struct cluster *cluster, unsigned source);
/* Those that are connected and acknowledge, by whatever account. */
unsigned server_acknowledging_clients(const struct cluster *cluster, unsigned source);
/* Enough replicas acknowledge to it now: connected, and packets pass both ways. */
bool server_has_acknowledgers(const struct cluster *cluster, unsigned source);

#endif
