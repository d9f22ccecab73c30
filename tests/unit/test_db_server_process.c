/* Whose process a server is, found by its socket. */
#include <CUnit/Basic.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "db/server_process.h"

static char folder[] = "/tmp/test_db_server_process.XXXXXX", path[sizeof folder + 8];

static int set_up(void)
{
    if (!mkdtemp(folder))
        return 1;
    snprintf(path, sizeof path, "%s/sock", folder);
    return 0;
}

static int tear_down(void)
{
    unlink(path);
    return rmdir(folder);
}

static int listen_there(void)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM, 0);

    snprintf(address.sun_path, sizeof address.sun_path, "%s", path);
    unlink(path);
    return bind(fd, (struct sockaddr *)&address, sizeof address) == 0 && listen(fd, 8) == 0 ? fd : -1;
}

/* Speaks first, as MariaDB and MySQL do. */
static pid_t begin_server(int fd)
{
    pid_t server = fork();

    while (server == 0) {
        int client = accept(fd, NULL, NULL);
        if (client < 0 || send(client, "hello", 5, MSG_NOSIGNAL) < 0)
            continue; /* who asked has hung up */
        close(client);
    }
    return server;
}

static void test_own_socket(void)
{
    pid_t pid;
    int fd = listen_there();

    CU_ASSERT_FATAL(fd >= 0);
    CU_ASSERT_EQUAL(server_process_locate(path, &pid), SERVER_LISTENS);
    CU_ASSERT_EQUAL(pid, getpid());
    close(fd);
    CU_ASSERT_EQUAL(server_process_locate(path, &pid), SERVER_SILENT);
    CU_ASSERT_EQUAL(pid, 0);
}

static void test_removed_socket_file(void)
{
    pid_t pid;
    int fd = listen_there();

    unlink(path);
    CU_ASSERT_EQUAL(server_process_locate(path, &pid), SERVER_UNREACHABLE);
    close(fd);
}

static void test_server_that_begins_to_listen_meanwhile(void)
{
    for (int round = 0; round < 100; round++) {
        enum server_listening listening;
        pid_t server = fork(), pid;

        CU_ASSERT_FATAL(server >= 0);
        if (server == 0) {
            if (listen_there() >= 0)
                pause();
            _exit(1);
        }
        do
            listening = server_process_locate(path, &pid);
        while (listening == SERVER_SILENT && waitpid(server, NULL, WNOHANG) == 0);
        kill(server, SIGKILL);
        waitpid(server, NULL, 0);
        CU_ASSERT_EQUAL_FATAL(listening, SERVER_LISTENS);
    }
}

/* As the first process of its namespace, which systemd is on a host. The number of what failed. */
static int be_init(void)
{
    int fd = listen_there(), failed = 0, status;
    pid_t server = begin_server(fd), pid = 0;

    if (getpid() != 1 || fd < 0 || server < 0)
        return 1;
    for (int tries = 0; pid == 0 && tries < 100; tries++) /* on a busy machine it may answer late */
        if (server_process_locate(path, &pid) != SERVER_LISTENS)
            return 2;
    if (pid != server)
        failed = 3;
    kill(server, SIGSTOP);
    if (waitpid(server, &status, WUNTRACED) != server ||
        server_process_locate(path, &pid) != SERVER_LISTENS || pid != 0)
        failed = 4;
    kill(server, SIGKILL);
    return failed;
}

static void test_socket_that_init_opened(void)
{
    pid_t child;
    int status;

    fflush(stdout);
    child = fork();
    if (child == 0) {
        if (unshare(CLONE_NEWPID | (geteuid() ? CLONE_NEWUSER : 0)) != 0)
            _exit(77);
        pid_t init = fork();
        if (init == 0)
            _exit(be_init());
        _exit(waitpid(init, &status, 0) == init && WIFEXITED(status) ? WEXITSTATUS(status) : 5);
    }
    CU_ASSERT_EQUAL_FATAL(waitpid(child, &status, 0), child);
    CU_ASSERT_FATAL(WIFEXITED(status));
    if (WEXITSTATUS(status) == 77)
        printf("(skipped: no PID namespace to be had) ");
    else
        CU_ASSERT_EQUAL(WEXITSTATUS(status), 0);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS)
        return 1;
    suite = CU_add_suite("server's process", set_up, tear_down);
    CU_ADD_TEST(suite, test_own_socket);
    CU_ADD_TEST(suite, test_removed_socket_file);
    CU_ADD_TEST(suite, test_server_that_begins_to_listen_meanwhile);
    CU_ADD_TEST(suite, test_socket_that_init_opened);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
