/* program.h - the main of mha4rdb-dbworker, which the agent starts; worker.h says what it does.
 *
 * There is one program for each client library, so that no host needs both: mysql/ and postgres/. */
#ifndef MHA_DBWORKER_PROGRAM_H
#define MHA_DBWORKER_PROGRAM_H

#include "db/adapter.h"

struct dbworker_adapter {
    const char *kind; /* database.kind of agent.conf; NULL ends a list */
    const struct adapter_kind *adapter;
};

/* Returns the exit status. A kind that is not among `adapters` is handed to its own program (db_kind_exec).
 */
int dbworker_main(int argc, char **argv, const struct dbworker_adapter *adapters);

#endif
