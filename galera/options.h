/* options.h - the server's options that matter to the launcher. Pure. */
#ifndef MHA_GALERA_OPTIONS_H
#define MHA_GALERA_OPTIONS_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/error.h"

#define OPTION_BYTES 4096

/* "": not set. */
struct server_options {
    char datadir[OPTION_BYTES], socket[OPTION_BYTES], log_error[OPTION_BYTES];
    char log_basename[OPTION_BYTES], pid_file[OPTION_BYTES];
    char innodb_data_dir[OPTION_BYTES], innodb_log_dir[OPTION_BYTES];
    char innodb_undo_dir[OPTION_BYTES], aria_log_dir[OPTION_BYTES];
    char galera_dir[OPTION_BYTES], gcache[OPTION_BYTES];
    char provider[OPTION_BYTES], provider_options[OPTION_BYTES];
    char cluster_address[OPTION_BYTES], node_address[OPTION_BYTES], sst_method[OPTION_BYTES];
    bool wsrep_on, logs_to_file;
    bool saves_view; /* pc.recovery */
};

/* One argument, such as "--loose-log_error=x". The last one counts. */
void server_options_take(struct server_options *options, const char *argument);
/* The output of --print-defaults, which is cut up in place. false: it is something else. */
bool server_options_take_printed(struct server_options *options, char *printed);
/* The datadir and the socket, unless they are set, from the output of --verbose --help. */
void server_options_take_built_in(struct server_options *options, const char *help);
/* Makes all paths absolute, and derives the missing ones as the server does. ERR_INVALID. */
enum error_code server_options_complete(struct server_options *options, const char *host_name,
                                        struct error *err);
/* The wsrep_cluster_address for a join; `peers` as in GaleraOrder. ERR_INVALID: it would name no host, which
 * Galera takes for a bootstrap. */
enum error_code server_options_join_address(const struct server_options *options, const char *peers,
                                            char out[OPTION_BYTES], struct error *err);
/* The server's wsrep_provider_options, and what they leave open: `segment` unless it is 0, and where to listen if
 * its address, or else `host`, is of IPv6, since Galera would listen on IPv4 only. false: they need no change. */
bool server_options_for_provider(const struct server_options *options, const char *host, unsigned segment,
                                 char out[OPTION_BYTES]);
/* Appends `host`, in brackets if it is an IPv6 address. */
void server_options_append_host(char out[OPTION_BYTES], const char *host);

#endif
