#include "agent/api/check/rebuild_check.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "common/base/distribution.h"
#include "common/base/program_path.h"
#include "common/base/text.h"

#define CONNECT "mha4rdb-rebuild connect "

/* 0 or an errno. A connection would start the script. A socket of the wrong type gets none, and yet learns
 * whether somebody is there: the file alone does not say, for it stays when its unit is stopped. */
static int try_socket(const struct sockaddr_un *address)
{
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0), problem = 0;

    if (fd < 0)
        return 0;
    if (connect(fd, (const struct sockaddr *)address, sizeof *address) != 0 && errno != EPROTOTYPE)
        problem = errno;
    close(fd);
    return problem;
}

static void check_socket(const char *command, const char *consequence, struct findings *out)
{
    const char *connect = strstr(command, CONNECT), *name;
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    char remedy[REMEDY_BYTES];
    int problem;

    if (!connect || sscanf(connect, CONNECT "%107[^ ;&|]", address.sun_path) != 1 ||
        address.sun_path[0] != '/' || !(problem = try_socket(&address)))
        return;
    name = strrchr(address.sun_path, '/') + 1;
    snprintf(remedy, sizeof remedy, "systemctl enable --now %.*s.socket   (the unit that listens there)",
             (int)strcspn(name, "."), name);
    finding_add(out, FOUND(FINDING_REBUILD_SOCKET), remedy, "%s: %s: %s", consequence, address.sun_path,
                strerror(problem));
}

static void check_log_reader(const struct rebuild_settings *rebuild, bool mariadb, struct findings *out)
{
    const char *program = rebuild->mysqlbinlog[0] ? rebuild->mysqlbinlog
                          : mariadb               ? "mariadb-binlog"
                                                  : "mysqlbinlog";

    if (!program_path_find(NULL, program, NULL) && (mariadb || !rebuild_reads_log_files(rebuild)))
        finding_add(out, FOUND(FINDING_REBUILD_PROGRAM),
                    "install it from the server's packages, or name it in rebuild.mysqlbinlog of agent.conf",
                    "%s is not installed: a rebuild cannot save this node's errant transactions", program);
}

/* Red Hat spreads them over three packages. Of a server that is installed elsewhere nothing is known. */
static void check_postgresql(unsigned major, struct findings *out)
{
    static const char *const tools[] = {"psql", "pg_basebackup", "pg_controldata", "pg_rewind", "pg_waldump"};
    char folders[128], folder[PATH_MAX];

    snprintf(folders, sizeof folders, "/usr/lib/postgresql/%u/bin:/usr/pgsql-%u/bin:/usr/bin", major, major);
    if (!program_path_find(folders, "postgres", folder))
        return;
    *strrchr(folder, '/') = '\0';
    for (size_t i = 0; i < sizeof tools / sizeof tools[0]; i++) {
        char remedy[REMEDY_BYTES] = "install the package that has it";
        const char *search;

        if (program_path_find(folder, tools[i], NULL))
            continue;
        if ((search = distribution_word_search(distribution_own())))
            text_append(remedy, sizeof remedy, "   (%s %s/%s says which)", search, folder, tools[i]);
        finding_add(out, FOUND(FINDING_REBUILD_PROGRAM), remedy,
                    "%s/%s is not installed: this node cannot be rebuilt", folder, tools[i]);
    }
}

void rebuild_check(const struct agent_settings *settings, const char *version, struct findings *out)
{
    const struct rebuild_settings *rebuild = &settings->rebuild;
    const struct db_kind *kind = settings->database.kind;
    unsigned major;

    check_socket(rebuild->donate, "this node cannot give a copy of its database for a rebuild", out);
    check_socket(rebuild->receive, "this node cannot be rebuilt", out);
    if (!version[0] || (!kind->copies_itself && !rebuild->receive[0]))
        return;
    if (kind->copies_itself || kind->streams_copy)
        check_log_reader(rebuild, strstr(version, "MariaDB") != NULL, out);
    else if (sscanf(version, "PostgreSQL %u", &major) == 1 && !strstr(rebuild->receive, "--bindir"))
        check_postgresql(major, out);
}
