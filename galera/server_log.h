/* server_log.h - what the log of one run of the server shows. Pure. */
#ifndef MHA_GALERA_SERVER_LOG_H
#define MHA_GALERA_SERVER_LOG_H

#include <stddef.h>

#include "galera/position.h"

#define SERVER_LOG_TEXT_BYTES 400

/* Zeroed before each run, but for `node`. */
struct server_log {
    char node[DB_NODE_BYTES]; /* its wsrep_node_name */
    bool recovered;
    struct wsrep_position position;
    bool engines_started, synced, shuts_down, aborts;
    char donor[DB_NODE_BYTES];
    char error[SERVER_LOG_TEXT_BYTES]; /* the first since it last advanced: later ones follow from it */
    char script_error[SERVER_LOG_TEXT_BYTES]; /* likewise, of the transfer that it is sending */
    char donor_error[SERVER_LOG_TEXT_BYTES];
};

/* The incomplete line of one source. A longer one is cut. */
struct server_log_line {
    char text[2048];
    size_t size;
};

void server_log_feed(struct server_log *log, struct server_log_line *line, const char *bytes, size_t size);

#endif
