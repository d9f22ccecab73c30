/* server_log.h - what the log of one run of the server shows. Pure.
 *
 * The server logs its clients' texts as they are, line feeds included: the name in a failed login is enough to forge
 * any line. So a line is taken as a fact only until the server says that it accepts connections. Later ones are
 * hints, which need another witness, or texts for people. */
#ifndef MHA_GALERA_SERVER_LOG_H
#define MHA_GALERA_SERVER_LOG_H

#include <stddef.h>

#include "galera/position.h"

#define SERVER_LOG_TEXT_BYTES 400

/* Zeroed before each run, but for `node`. */
struct server_log {
    char node[DB_NODE_BYTES]; /* its wsrep_node_name */

    /* facts */
    bool recovered;
    struct wsrep_position position;
    bool engines_started, synced_early, aborts;
    bool copy_barred; /* an SST has ended at datadir_bar_copies' file */
    bool has_clients;
    char donor[DB_NODE_BYTES];

    /* hints and texts */
    bool synced, shuts_down;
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
