/* server.h - what the pod's commands share about reaching and starting the server. */
#ifndef MHA_KUBE_POD_SERVER_H
#define MHA_KUBE_POD_SERVER_H

#include "common/base/text.h"
#include "kube/pod/engine.h"

/* A server's first argument, from which `mhactl check` learns of the file. MYSQL_HOME must not be set as well. */
#define SERVER_OPTIONS "--defaults-extra-file=" POD_MYSQL_OPTIONS
/* It sets the passwords. A start of its own for that would recover a crashed server before its log is cut. */
#define INIT_OPTION "--init-file=" POD_INIT_FILE
/* A new data directory, until it is complete. */
#define NEW_DATA KUBE_DATA "/server.new"
/* An interrupted attempt begins again, so nothing has to survive a crash. */
#define BUILDING                                                                                      \
    "--datadir=" NEW_DATA, "--skip-log-bin", "--read-only=OFF", "--innodb-flush-log-at-trx-commit=0", \
        "--innodb-doublewrite=0"
#define NO_GALERA "--loose-wsrep-on=OFF"
#define PRIVATE_SERVER \
    "--skip-networking", "--event-scheduler=OFF", "--innodb-buffer-pool-load-at-startup=OFF"

/* Whether it has finished starting, as far as its socket shows. May wait for a moment. */
bool pod_server_accepts(const struct db_profile *engine);
/* Runs the script that must precede every start. */
enum error_code pod_server_before_start(const struct db_profile *engine, struct error *err);
/* An option file for a MySQL or MariaDB client. */
void pod_server_login(const char *user, const char *password, struct text *out);

#endif
