/* Are the programs there that packaging's mariadb-donate and mariadb-receive run? */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/base/distribution.h"
#include "common/base/program_path.h"
#include "db/mysql/mariadb.h"

/* What the scripts search, and by which names; the package mariadb-backup has both. */
static const char *const programs[][2] = {{"mariadb-backup", "mariabackup"}, {"mbstream", NULL}};

const char *mariadb_missing_program(const char *folders)
{
    for (size_t i = 0; i < sizeof programs / sizeof programs[0]; i++)
        if (!program_path_find(folders, programs[i][0], NULL) &&
            !(programs[i][1] && program_path_find(folders, programs[i][1], NULL)))
            return programs[i][0];
    return NULL;
}

/* Whoever gave the scripts' services a PATH of their own did so for a server that is installed elsewhere: its
 * programs lie beside it. */
enum error_code mariadb_check_programs(struct session *session, struct findings *out, struct error *err)
{
    char beside[DB_PATH_BYTES], folders[8 * DB_PATH_BYTES];
    const char *own = getenv("PATH"), *missing;

    TRY(session_ask_text(session, STATEMENT_PROGRAM_FOLDER, NO_ARGUMENTS, beside, sizeof beside, err));
    if (access(beside, X_OK) != 0 && errno == EACCES)
        return ERR_OK; /* for the server's user alone to see */
    /* The scripts search by the PATH of services: the agent's may be another one. */
    snprintf(folders, sizeof folders, PROGRAM_PATH_SERVICES ":%s:%s", beside, own ? own : "");
    missing = mariadb_missing_program(folders);
    if (missing)
        finding_add(out, FOUND(FINDING_REBUILD_PROGRAM), INSTALL_COMMAND("mariadb-backup"),
                    "%s is not installed: this node can neither be rebuilt nor be a donor", missing);
    return ERR_OK;
}
