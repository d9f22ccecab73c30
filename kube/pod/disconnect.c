/* The command `disconnect`; kube/reporter/strays.h says what it is for. */
#include <unistd.h>

#include "common/base/io.h"
#include "common/base/log.h"
#include "common/base/program.h"
#include "common/base/run.h"
#include "kube/pod/server.h"

#define TIMEOUT_S 10

/* Each prints the statements that end the sessions. */
static const char list_mysql[] =
    "SELECT CONCAT('KILL ', ID, ';') FROM information_schema.PROCESSLIST WHERE HOST LIKE '%:%' AND "
    "USER NOT LIKE 'mha4rdb%' AND USER NOT IN ('system user', 'unauthenticated user') AND "
    "COMMAND NOT LIKE 'Binlog Dump%' AND CONCAT(@@global.read_only) NOT IN ('0', 'OFF')";
static const char list_postgresql[] =
    "SELECT format('SELECT FROM pg_terminate_backend(%s);', pid) FROM pg_stat_activity WHERE client_addr IS "
    "NOT NULL AND backend_type = 'client backend' AND usename NOT LIKE 'mha4rdb%' AND pg_is_in_recovery()";

/* Its complaints go to the pod's log. */
static bool run_client(const char *const *argv, int in, int out)
{
    const struct run_order order = {.argv = argv, .in = in, .out = out, .dies_with_parent = true};
    struct run client;
    struct error err;

    if (run_start(&client, &order, &err) != ERR_OK)
        log_error("%s", err.text);
    run_finish(&client);
    run_stop(&client);
    return client.result.status == 0;
}

int disconnect_main(void)
{
    static struct kube_pod pod;
    const struct db_profile *engine = engine_enter(&pod);
    int statements;
    bool postgresql, well;

    if (!engine)
        return PROGRAM_EXIT_USAGE;
    alarm(TIMEOUT_S);
    if (!pod_server_accepts(engine))
        return 0;
    postgresql = engine == &db_postgresql;
    statements = io_memory_file("statements", "");
    well =
        statements >= 0 && run_client(postgresql ? ARGV(POD_SELF, "sql", "-Atc", list_postgresql, "postgres")
                                                 : ARGV(POD_SELF, "sql", "-NBe", list_mysql),
                                      -1, statements);
    if (well && lseek(statements, 0, SEEK_END) > 0 && lseek(statements, 0, SEEK_SET) == 0) {
        log_info("disconnecting the clients, since this server is no longer the primary");
        well = run_client(postgresql ? ARGV(POD_SELF, "sql", "-At", "postgres")
                                     : ARGV(POD_SELF, "sql", "--force"),
                          statements, -1);
    }
    io_close(&statements);
    return well ? 0 : PROGRAM_EXIT_FATAL;
}
