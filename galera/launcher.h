/* launcher.h - mha4rdb-galera: finds a Galera server's position, and runs the server on the agent's order
 * (docs/design.md, section 14).
 *
 *     RECOVERING -> WAITING -> STARTING -> RUNNING -> STOPPING -> exit
 *
 * A server that ends by itself before it is synced leads back to RECOVERING, and so do files that change while
 * the launcher waits. It has one thread, and may block on the server's disk: no lease depends on it. */
#ifndef MHA_GALERA_LAUNCHER_H
#define MHA_GALERA_LAUNCHER_H

#include <time.h>

#include "common/base/private.h"
#include "galera/server_run.h"
#include "launcher.pb-c.h"

struct launcher {
    char *const *command; /* the server's; NULL at its end */
    struct server_options options;
    int datadir_fd;
    Mha__GaleraPhase phase; /* STOPPED: exit with `exit_status` */
    int exit_status;
    bool told_to_stop;
    uint64_t shutdown_us;  /* until then it waits for the dbworker to close the server; 0: it does not */
    struct server_run run; /* the recovery, or the server */

    /* what was found */
    struct datadir_facts facts;
    enum datadir_verdict verdict;
    struct wsrep_position position;
    enum datadir_standing standing;
    uint64_t fingerprint;
    bool unreadable;
    unsigned failed_recoveries;
    uint64_t retry_us;
    char trouble[ERROR_TEXT_BYTES]; /* why there is no position */

    /* the last start */
    time_t started;
    uint64_t aborting_us; /* when it gave up; 0: it has not */
    int greeting_fd;      /* a connection on which the starting server will speak first */
    bool awaits_transfer; /* it joins, and its engines have not started */
    bool full_transfer, copy_refused;
    bool synced, told_when_synced; /* the second: by the dbworker, unless that is of an older release */
    uint64_t transfer_bytes, data_bytes, measure_us;
    unsigned failed_starts;
    char start_error[ERROR_TEXT_BYTES], donor_error[PRIVATE_BYTES], donor[DB_NODE_BYTES];
};

/* Reads the options and locks the datadir. */
enum error_code launcher_open(struct launcher *launcher, char *const *command, struct error *err);
/* Does what is due. Call it after every event, and at the latest after the milliseconds that it returns. */
int launcher_turn(struct launcher *launcher);
/* ERR_OK: the server is starting. */
enum error_code launcher_order(struct launcher *launcher, const Mha__LauncherRequest *request,
                               struct error *err);
/* A server that is shutting down cannot be fenced, only killed. So a running one is left alone until
 * launcher_begin_shutdown, or for a few seconds. */
void launcher_stop(struct launcher *launcher);
void launcher_begin_shutdown(struct launcher *launcher);
/* The dbworker has seen the server synced. */
void launcher_see_synced(struct launcher *launcher);
/* `out` points into `launcher`. */
void launcher_state(struct launcher *launcher, Mha__GaleraState *out);

/* ---- recovery.c ---- */

/* Forgets the position. */
void launcher_recover(struct launcher *launcher);
/* A turn while it recovers or waits. */
void launcher_find_position(struct launcher *launcher);
/* Reads the options again. An error: Galera cannot start with them. */
enum error_code launcher_renew_options(struct launcher *launcher, struct error *err);

#endif
