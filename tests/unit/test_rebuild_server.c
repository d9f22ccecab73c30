/* How mha4rdb-rebuild stops a server that this test plays. */
#include <CUnit/Basic.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "rebuild/server.h"

static char dir[] = "/tmp/mha4rdb-test-XXXXXX";
static struct rebuild_run_settings settings = {.database.command_timeout_ms = 20000, .rebuild.timeout_s = 60};

/* SIGUSR1 makes it close its socket and stay, as MariaDB does while it flushes. SIGTERM ends it. */
static void play_server(int ready)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int listener = socket(AF_UNIX, SOCK_STREAM, 0);
    sigset_t closing;

    prctl(PR_SET_PDEATHSIG, SIGKILL);
    sigemptyset(&closing);
    sigaddset(&closing, SIGUSR1);
    sigprocmask(SIG_BLOCK, &closing, NULL);
    snprintf(address.sun_path, sizeof address.sun_path, "%s/socket", dir);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) != 0 || listen(listener, 16) != 0 ||
        write(ready, "", 1) != 1)
        _exit(1);
    sigwaitinfo(&closing, NULL);
    close(listener);
    for (;;)
        pause();
}

static void close_nothing(struct query *session)
{
    (void)session;
}

/* The signal that has ended the server by the time that server_stop returns; 0: it is still there. */
static int signal_that_ends_server(const char *stop_signal)
{
    static const struct rebuild_kind kind = {.close = close_nothing};
    struct rebuild_run run = {.settings = &settings, .kind = &kind, .cleaning = true}; /* it has no agent */
    struct db_settings *database = &settings.database;
    struct error err;
    int ready[2], status = 0;
    char byte;
    pid_t pid;

    CU_ASSERT_EQUAL_FATAL(pipe(ready), 0);
    if ((pid = fork()) == 0)
        play_server(ready[1]);
    close(ready[1]);
    CU_ASSERT_EQUAL_FATAL(read(ready[0], &byte, 1), 1);
    close(ready[0]);
    snprintf(database->socket, sizeof database->socket, "%s/socket", dir);
    snprintf(database->stop, sizeof database->stop, "kill -%s %d", stop_signal, (int)pid);
    snprintf(database->kill, sizeof database->kill, "kill -KILL %d", (int)pid);
    CU_ASSERT_EQUAL(server_stop(&run, NULL, &err), ERR_OK);
    if (waitpid(pid, &status, WNOHANG) == 0) {
        kill(pid, SIGKILL);
        waitpid(pid, NULL, 0);
    }
    unlink(database->socket);
    return WTERMSIG(status);
}

static void test_one_that_stops_is_not_killed(void)
{
    CU_ASSERT_EQUAL(signal_that_ends_server("TERM"), SIGTERM);
}

static void test_one_that_only_closes_its_socket_is_killed(void)
{
    CU_ASSERT_EQUAL(signal_that_ends_server("USR1"), SIGKILL);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (!mkdtemp(dir))
        return 1;
    CU_initialize_registry();
    suite = CU_add_suite("rebuild_server", NULL, NULL);
    CU_ADD_TEST(suite, test_one_that_stops_is_not_killed);
    CU_ADD_TEST(suite, test_one_that_only_closes_its_socket_is_killed);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    rmdir(dir);
    return failures != 0;
}
