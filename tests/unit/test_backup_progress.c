/* The progress display, on a pseudo-terminal to which another process prints too. */
#include <CUnit/Basic.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "common/base/text.h"

#define MB 1000000

static char screen[4096];

/* Fills `screen` with what stays visible: moving up and erasing removes a line. */
static void watch(void (*work)(void))
{
    int terminal = posix_openpt(O_RDWR | O_NOCTTY), side;
    pid_t child;
    char c;

    CU_ASSERT_FATAL(terminal >= 0 && grantpt(terminal) == 0 && unlockpt(terminal) == 0);
    side = open(ptsname(terminal), O_RDWR | O_NOCTTY);
    fflush(NULL);
    if ((child = fork()) == 0) {
        dup2(side, STDOUT_FILENO);
        dup2(side, STDERR_FILENO);
        task_show_progress(task_print_progress);
        work();
        _exit(0);
    }
    CU_ASSERT_FATAL(side >= 0 && child > 0);
    close(side);
    screen[0] = '\0';
    while (read(terminal, &c, 1) == 1) {
        text_append(screen, sizeof screen, "%c", c);
        if (text_ends_with(screen, "\n\033[A\033[K")) {
            *strrchr(screen, '\n') = '\0';
            *(strrchr(screen, '\n') ? strrchr(screen, '\n') + 1 : screen) = '\0';
        }
    }
    waitpid(child, NULL, 0);
    close(terminal);
}

static void advance_after(unsigned ms, uint64_t bytes)
{
    usleep(ms * 1000);
    task_advance(bytes);
}

static void print_between_updates(void)
{
    task_phase("switching", 0);
    if (fork() == 0)
        _exit(dprintf(STDOUT_FILENO, "Restored.\n") < 0);
    wait(NULL);
    advance_after(2100, 0);
}

static void test_a_result_stays_and_is_the_last_line(void)
{
    watch(print_between_updates);
    CU_ASSERT_STRING_EQUAL(screen, "switching\r\nRestored.\r\n");
}

static void begin_slowly(void)
{
    task_phase("fetching", 400000);
    advance_after(0, 50);
    advance_after(3100, 50);
    task_phase("replaying", 1000 * MB);
    advance_after(3100, 20 * MB);
}

static void test_no_estimate_without_a_basis(void)
{
    watch(begin_slowly);
    CU_ASSERT_STRING_EQUAL(screen, "fetching\r\nreplaying\r\nreplaying: 20 of 1000 MB\r\n");
}

static void keep_a_pace(void)
{
    task_phase("copying", 1000 * MB);
    advance_after(0, 1);
    advance_after(3100, 100 * MB);
}

static void test_an_estimate_once_there_is_a_pace(void)
{
    watch(keep_a_pace);
    CU_ASSERT(strstr(screen, "copying: 100 of 1000 MB, about ") && text_ends_with(screen, " s left\r\n"));
    CU_ASSERT(!strchr(screen, '\033'));
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("backup: progress", NULL, NULL);
    CU_ADD_TEST(suite, test_a_result_stays_and_is_the_last_line);
    CU_ADD_TEST(suite, test_no_estimate_without_a_basis);
    CU_ADD_TEST(suite, test_an_estimate_once_there_is_a_pace);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
