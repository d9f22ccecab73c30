/* datadir.h - the server's files: who uses them, what they show, and what a start needs of them. */
#ifndef MHA_GALERA_DATADIR_H
#define MHA_GALERA_DATADIR_H

#include <time.h>

#include "galera/options.h"
#include "galera/position.h"

/* Creates the datadir if it is missing, and locks it in *fd (-1 at first); again if it has been replaced.
 * ERR_BUSY: another launcher has it. ERR_IO, ERR_REFUSED. */
enum error_code datadir_lock(const struct server_options *options, int *fd, struct error *err);
/* ERR_BUSY: a server, if only a dying one, has locked a file in it. */
enum error_code datadir_check_unused(const struct server_options *options, struct error *err);
/* Changes when a server runs on the files, or an SST begins to replace them. */
uint64_t datadir_fingerprint(const struct server_options *options);
enum error_code datadir_examine(const struct server_options *options, struct datadir_facts *out,
                                struct error *err);
/* The size of the tables and of InnoDB's files, as far as they were changed at `since` or later. */
uint64_t datadir_bytes(const struct server_options *options, time_t since);

/* These are durable. ERR_IO. `seqno` matters only with RUN_JOINING_CLEAN. */
enum error_code datadir_note(const struct server_options *options, enum run_stage stage, int64_t seqno,
                             enum datadir_standing standing, struct error *err);
/* While it is barred, an SST by mariabackup fails before it removes anything, and an IST works. The other methods
 * have no such point, so nothing is done for them. */
enum error_code datadir_bar_copies(const struct server_options *options, bool barred, struct error *err);
/* Syncs the file systems that an SST has written to, which its scripts do not. */
enum error_code datadir_flush(const struct server_options *options, struct error *err);
/* Ends datadir_facts.disowned. */
enum error_code datadir_own_history(const struct server_options *options, struct error *err);
/* Makes Galera's files say `position`, which may be none, and removes what would mislead the next start. */
enum error_code datadir_prepare(const struct server_options *options, const struct wsrep_position *position,
                                bool bootstrap, struct error *err);

#endif
