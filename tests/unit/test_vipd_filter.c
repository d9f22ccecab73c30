/* What each of vipd's processes can still do under its filter of system calls (vipd/privileges.h). */
#include <CUnit/Basic.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "vipd/diag.h"
#include "vipd/privileges.h"

enum { OPEN = 1, EXEC = 2, CONNECT = 4, INET = 8, SIGNAL = 16, DIAG = 32, ROUTE = 64, NO_FILTER = 128 };

static int got_through(long result, int what)
{
    return result >= 0 || errno != EPERM ? what : 0;
}

/* Nothing of it does anything where it gets through. */
static int try_all(void)
{
    char *const nothing[] = {(char *)"", NULL};

    return got_through(open("/", O_RDONLY), OPEN) | got_through(execve("/", nothing, nothing + 1), EXEC) |
           got_through(connect(-1, NULL, 0), CONNECT) | got_through(socket(AF_INET, SOCK_DGRAM, 0), INET) |
           got_through(kill(getpid(), 0), SIGNAL) |
           got_through(socket(AF_NETLINK, SOCK_RAW, NETLINK_SOCK_DIAG), DIAG) |
           got_through(socket(AF_NETLINK, SOCK_RAW, NETLINK_ROUTE), ROUTE);
}

/* `role` < 0: without a filter. */
static int possible_for(int role)
{
    pid_t child = fork();
    int status = -1;

    if (child == 0)
        _exit(role >= 0 && privileges_filter((enum role)role) != 0 ? NO_FILTER : try_all());
    waitpid(child, &status, 0);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static void test_what_is_left(void)
{
    CU_ASSERT_EQUAL(possible_for(-1), NO_FILTER - 1);
    CU_ASSERT_EQUAL(possible_for(ROLE_KEEPER), 0);
    CU_ASSERT_EQUAL(possible_for(ROLE_AGENT), 0);
    CU_ASSERT_EQUAL(possible_for(ROLE_RESET), DIAG);
    CU_ASSERT_EQUAL(possible_for(ROLE_CLIENTS), DIAG);
}

int main(void)
{
    unsigned failures;

    CU_initialize_registry();
    CU_add_test(CU_add_suite("vipd's filters", NULL, NULL), "what is left", test_what_is_left);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
