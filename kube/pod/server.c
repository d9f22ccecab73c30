/* `server start` leaves a keeper behind, which stands in for a systemd unit. It runs the server, passes its log
 * on, and inherits its orphans. So all of the server's processes can be found without a control group, and none
 * is left once the keeper has gone. */
#include "kube/pod/server.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/io.h"
#include "common/base/log.h"
#include "common/base/note.h"
#include "common/base/program.h"
#include "common/base/program_path.h"
#include "db/launcher_socket.h"
#include "db/server_process.h"
#include "kube/pod/configure.h"
#include "kube/pod/output.h"

#define KEEPER_LOCK KUBE_RUN "/server.lock"
#define LAUNCHER KUBE_PROGRAMS "/libexec/mha4rdb-galera"
#define START_POLL_US 10000
#define KILL_AGAIN_MS 5
#define STOP_AGAIN_MS 1000 /* a server that is still starting may miss the signal */

bool pod_server_accepts(const struct db_profile *engine)
{
    struct pollfd greeting = {.fd = io_connect(engine_socket(engine), SOCK_STREAM), .events = POLLIN};
    char byte;
    bool accepts = greeting.fd >= 0 && (engine == &db_postgresql ||
                                        (poll(&greeting, 1, 5000) > 0 && read(greeting.fd, &byte, 1) == 1));

    io_close(&greeting.fd);
    return accepts;
}

enum error_code pod_server_before_start(const struct db_profile *engine, struct error *err)
{
    struct pod_job job = {0};
    enum error_code code;

    if (engine == &db_postgresql)
        return pod_job_run(&job, ARGV("postgresql-before-start", POD_SERVER_DATA), err);
    /* As on hosts, this one's failure is no reason not to try. */
    code = pod_job_run(
        &job, ARGV("mysqld-before-start", "--datadir=" POD_SERVER_DATA, "--socket=" POD_MYSQL_SOCKET), err);
    return job.run.result.status > 0 ? ERR_OK : code;
}

void pod_server_login(const char *user, const char *password, struct text *out)
{
    text_add(out, "[client-mariadb]\n" MARIADB_TRUST_SOCKET "\n");
    text_add(out, "[client]\nsocket = " POD_MYSQL_SOCKET "\ndefault-character-set = utf8mb4\n");
    configure_option("user", user, out);
    configure_option("password", password, out);
}

/* ---- the keeper ---- */

/* 0: there is none. */
static pid_t find_keeper(int lock)
{
    struct flock holder = {.l_type = F_WRLCK};

    return fcntl(lock, F_GETLK, &holder) == 0 && holder.l_type != F_UNLCK ? holder.l_pid : 0;
}

static void reap_orphans(pid_t server)
{
    siginfo_t info = {0};

    while (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0 && info.si_pid && info.si_pid != server)
        waitpid(info.si_pid, NULL, 0);
}

static enum error_code run_server(const struct db_profile *engine, bool follow, struct error *err)
{
    char program[PATH_MAX], user[16];
    const char *argv[] = {program, SERVER_OPTIONS, INIT_OPTION, NULL, NULL, NULL};
    const char *launcher[] = {LAUNCHER, "--agent-user", user,        "--",
                              program,  SERVER_OPTIONS, INIT_OPTION, NULL};
    struct pod_job job = {0};

    if (!program_path_find(NULL, engine->server, program))
        return error_set(err, ERR_IO, "the image has no %s", engine->server);
    if (engine == &db_postgresql) {
        argv[1] = "-D";
        argv[2] = POD_SERVER_DATA;
    } else if (follow) { /* see packaging/systemd/mariadb-follow */
        argv[3] = "--init-rpl-role=SLAVE";
        argv[4] = "--rpl-semi-sync-slave-enabled=1";
    }
    TRY(pod_server_before_start(engine, err));
    unsetenv("MYSQL_HOME");
    snprintf(user, sizeof user, "%u", geteuid());
    TRY(pod_job_start(&job, engine->galera ? launcher : argv, err));
    job.serves = true;
    setpriority(PRIO_PROCESS, (id_t)job.run.child.pid, KUBE_SERVER_NICE);
    while (!pod_job_has_ended(&job, 10000))
        reap_orphans(job.run.child.pid);
    return pod_job_finish(&job, err);
}

static int run_keeper(const struct db_profile *engine, bool follow, int lock)
{
    /* The caller's own output ends with the command, which may be a `kubectl exec`. */
    int log = open("/proc/1/fd/2", O_WRONLY | O_APPEND | O_CLOEXEC);
    struct error err;
    enum error_code code;

    if (fcntl(lock, F_SETLK, &(struct flock){.l_type = F_WRLCK}) != 0)
        return 0; /* another start was quicker */
    setsid();
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    if (log >= 0)
        dup2(log, STDOUT_FILENO);
    dup2(STDOUT_FILENO, STDERR_FILENO);
    code = run_server(engine, follow, &err);
    /* A backend that outlives its postmaster could still tell a client "committed". */
    while (server_process_signal_children(getpid(), SIGKILL))
        for (int flags = 0; waitpid(-1, NULL, flags) > 0;)
            flags = WNOHANG;
    note_write(POD_SERVER_FAILURE, code == ERR_OK ? "" : err.text);
    return PROGRAM_EXIT_FATAL;
}

/* ---- the commands ---- */

/* Galera's server starts only when the agent tells the launcher to. */
static bool has_started(const struct db_profile *engine)
{
    int fd;

    if (!engine->galera)
        return pod_server_accepts(engine);
    fd = io_connect(POD_MYSQL_SOCKET LAUNCHER_SOCKET_SUFFIX, SOCK_SEQPACKET);
    return fd >= 0 && close(fd) == 0;
}

static enum error_code start_server(const struct db_profile *engine, bool follow, int lock, struct error *err)
{
    char why[ERROR_TEXT_BYTES];
    pid_t own = 0;
    int status;

    for (;; usleep(START_POLL_US)) {
        if (!own && !find_keeper(lock) && (own = fork()) == 0)
            _exit(run_keeper(engine, follow, lock));
        if (own < 0)
            return error_set(err, ERR_IO, "cannot start a process: %s", strerror(errno));
        if (has_started(engine))
            return own || !follow ? ERR_OK
                                  : error_set(err, ERR_BUSY,
                                              "the log of a running server is not truncated; stop it first");
        if (own && waitpid(own, &status, WNOHANG) == own) {
            if (status != 0)
                break;
            own = 0;
        }
    }
    note_read(POD_SERVER_FAILURE, why, sizeof why);
    return error_set(err, ERR_IO, "%s", why[0] ? why : "the server was stopped while it started");
}

/* A MySQL server that shuts down while it is open tells waiting clients "committed". */
static bool close_mysql(pid_t keeper)
{
    pid_t server = server_process_signal_children(keeper, 0);
    char number[16];

    snprintf(number, sizeof number, "%d", (int)server);
    setenv("MAINPID", number, 1);
    return server && pod_job_run(&(struct pod_job){0}, ARGV("mysqld-stop"), NULL) == ERR_OK;
}

static void end_server(const struct db_profile *engine, int number, int lock)
{
    struct server_process keeper;

    server_process_init(&keeper);
    if (!server_process_attach(&keeper, find_keeper(lock)))
        return;
    if (number != SIGKILL && engine == &db_mysql && !close_mysql(keeper.pid))
        number = SIGKILL;
    do
        server_process_signal_children(keeper.pid, number);
    while (poll(&(struct pollfd){.fd = keeper.pidfd, .events = POLLIN}, 1,
                number == SIGKILL ? KILL_AGAIN_MS : STOP_AGAIN_MS) <= 0);
    server_process_detach(&keeper);
    unlink(POD_SERVER_FAILURE);
}

int server_main(int argc, char **argv)
{
    static struct kube_pod pod;
    const struct db_profile *engine = engine_enter(&pod);
    const char *verb = argc == 2 ? argv[1] : "";
    struct error err = {0};
    int lock;

    if (!engine)
        return PROGRAM_EXIT_USAGE;
    if ((lock = open(KEEPER_LOCK, O_RDWR | O_CREAT | O_CLOEXEC, 0600)) < 0)
        error_set(&err, ERR_IO, "cannot open " KEEPER_LOCK ": %s", strerror(errno));
    else if (strcmp(verb, "start") == 0 || strcmp(verb, "follow") == 0)
        start_server(engine, strcmp(verb, "follow") == 0 && engine->catalogue == CATALOGUE_MARIADB, lock,
                     &err);
    else if (strcmp(verb, "stop") == 0)
        end_server(engine, engine->stop_signal, lock);
    else if (strcmp(verb, "kill") == 0)
        end_server(engine, SIGKILL, lock);
    else
        error_set(&err, ERR_INVALID, "usage: mha4rdb-kube server start|follow|stop|kill");
    io_close(&lock);
    if (err.code == ERR_OK)
        return 0;
    fprintf(stderr, "%s\n", err.text);
    return err.code == ERR_INVALID ? PROGRAM_EXIT_USAGE : PROGRAM_EXIT_FATAL;
}
