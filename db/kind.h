/* kind.h - what differs between the servers, as far as anybody but an adapter has to know. One row per
 * server; docs/design.md lists what else a new one needs. */
#ifndef MHA_DB_KIND_H
#define MHA_DB_KIND_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/error.h"

/* What a commit can wait for, and so what the commit rule (M, k) is made of. N is the number of voting data
 * nodes. */
enum db_waits {
    DB_WAITS_ONE,   /* one acknowledgement from any allowed replica: k <= 1, M = {primary, one replica} */
    DB_WAITS_COUNT, /* k acknowledgements from any allowed replicas: k <= N/2, M = all healthy data nodes */
    DB_WAITS_NAMED, /* "ANY k (names)": k <= N/2, M = all healthy data nodes, the names are M */
};

/* For sentences that a person reads: statements to paste, and what they are about. */
struct db_words {
    const char *product;
    const char *list_databases;
    const char *throw_received_away; /* and what it replicates from is forgotten */
    const char *close_by_hand;       /* a server that we never managed */
    const char *acknowledging;       /* what a replica has switched on that acknowledges */
    const char *copying;             /* by which one that copies itself does so */
    const char *rebuild_by_hand;     /* NULL: the agent can rebuild it */
};

struct db_kind {
    const char *name;     /* database.kind */
    const char *programs; /* the kind whose programs and package it shares; NULL: its own */
    enum db_waits waits;
    bool mariadb;    /* its server and tools are MariaDB's */
    bool galera;     /* Galera replicates: there is no commit rule, and agent/galera decides */
    bool queue_only; /* there is no database: mha4rdb-jobs is watched instead, and agent/queue decides */
    unsigned data_nodes_max;         /* 0: as many as a group can have */
    bool promotes_by_command;        /* database.promote */
    bool replicates_without_account; /* replicas are admitted by their address */
    /* Planned, too, it is closed by its end: that its process is gone is then no failure. */
    bool closes_by_stopping;
    bool holds_commits; /* promoted and still closed, it lets commits wait until it opens, and refuses none */
    bool slow_after_promotion; /* near its end a promotion empties all caches, and each session's next query
                                  takes long */
    bool has_children; /* a process for each session, which outlives the server's own if that is killed */
    /* Servers are of one cluster only if one is a copy of the other, so an empty one cannot follow as it is.
     */
    bool begins_as_copy;
    const char *socket_prefix; /* of its socket's file, before the port; NULL: any name */
    /* It can be started so that what nobody acknowledged is cut off (database.start_to_follow). */
    bool cuts_unacknowledged;
    bool syncs_each_event; /* as a replica that acknowledges, unless database.sync_received is false */
    bool keeps_password;   /* its receiver retries with the password that it was started with, if any */
    unsigned port;
    unsigned user_bytes_max; /* of a name of an account */
    /* A longer one is refused, and nothing replicates. The agent starts all the same: a lone primary serves
     * without it. */
    unsigned replication_password_bytes_max;
    bool copies_itself;   /* a replica fetches a copy from its donor; else commands of agent.conf do */
    bool streams_copy;    /* ... and one of them runs at the donor (rebuild.donate) */
    const char *no_brake; /* why takeover_most_ms is refused; NULL: its writers can be slowed */
    struct db_words words;
};

/* Where the kind is `queue_only`, refusals begin as common/status/no_database.h says. */

/* NULL: none of that name. */
const struct db_kind *db_kind_find(const char *name);
/* "mariadb, mysql, ..." */
void db_kind_names(char *out, size_t size);
/* A kind with a client library of its own has programs of its own, in a package of its own: this process
 * becomes argv[0]-KIND. Returns only where that fails: ERR_IO, with the remedy. */
enum error_code db_kind_exec(const struct db_kind *kind, char **argv, struct error *err);

#endif
