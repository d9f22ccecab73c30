/* jobs_host.h - switches one cluster's jobs on or off on this host: the file, the unit and the data. For root.
 * The same call finishes what an interrupted one began. */
#ifndef MHA_CLIENT_SETUP_JOBS_HOST_H
#define MHA_CLIENT_SETUP_JOBS_HOST_H

#include "client/setup/host/daemon.h"
#include "client/setup/setup.h"
#include "common/base/text.h"

#define JOBS_HOST_LOOPBACK "127.0.0.1" /* where `mhactl job work` connects */

struct jobs_host {
    char cluster[SETUP_NAME_BYTES];
    bool arbiter;
    bool no_database; /* false on an arbiter */
    char file[SETUP_PATH_BYTES];
    char aside[SETUP_PATH_BYTES]; /* the file while jobs are off */
    char unit[SETUP_PATH_BYTES];
    char others[SETUP_NODES_MAX * (SETUP_NAME_BYTES + 2)]; /* "db2, arb" */
};

/* By agent.conf and arbiter.conf. `cluster` NULL: the only one. ERR_INVALID: there are several, or none of
 * that name; ERR_REFUSED: there is none at all. */
enum error_code jobs_host_find(const char *cluster, struct jobs_host *host, struct error *err);

/* "a, b" becomes ["a", "b"], in place of what `list` has. On a host with `no_database` the list always begins with
 * the loopback, and each network is judged here; otherwise mha4rdb-jobs does that. ERR_INVALID, ERR_NO_MEMORY. */
enum error_code jobs_host_list_networks(const char *networks, bool no_database, struct text *list,
                                        struct error *err);
/* Opens the applications' port to such a list, in the text of a jobs.conf. */
void jobs_host_open_port(struct text *text, const char *allow);

/* It points into `host`. */
struct daemon jobs_host_daemon(const struct jobs_host *host);

/* `allow` is a list as the file has it. NULL, and `port` 0, keep that setting. A service that already runs
 * with this file is not restarted. After an error the file and the unit are as they were. */
enum error_code jobs_host_switch_on(const struct jobs_host *host, const char *allow, unsigned port,
                                    struct error *err);
enum error_code jobs_host_switch_off(const struct jobs_host *host, bool delete_data, struct error *err);

/* For `mhactl leave`: off, without the data. `cluster` is an arbiter's, or NULL for the agent's. With `last`,
 * no other host has the data, so it is moved aside. It prints one line, or nothing if jobs were never on. */
enum error_code jobs_host_leave(const char *cluster, bool last, bool dry_run, FILE *out, struct error *err);

/* From the file, or else from the one set aside. false: it is not set, or does not fit. */
bool jobs_host_get(const struct jobs_host *host, const char *name, char *value, size_t size);
void jobs_host_data_dir(const struct jobs_host *host, char *path, size_t size);

#endif
