/* Runs, each both blocking and on a loop: what they get and say, and those that hang, flood or leave others
 * behind. */
#include <CUnit/Basic.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/io.h"
#include "common/base/run_watch.h"

#define PATIENCE_MS 20000
#define LINE_BYTES 1023

static struct event_base *base; /* NULL: blocking */
static struct run_watch watch;
static const struct run_result *const result = &watch.run.result;
static struct text heard; /* each line, followed by | */
static size_t longest;

static void hear(void *context, const char *line)
{
    CU_ASSERT_PTR_EQUAL(context, &heard);
    longest = strlen(line) > longest ? strlen(line) : longest;
    if (heard.size < 8 << 20)
        text_add(&heard, "%s|", line);
}

static void on_ended(void *context)
{
    CU_ASSERT_PTR_EQUAL(context, &heard);
    run_watch_stop(&watch);
}

static const struct run_order logged = {.out = RUN_PIPE,
                                        .err = RUN_PIPE,
                                        .on_line = hear,
                                        .for_log = true,
                                        .line_bytes_max = LINE_BYTES,
                                        .timeout_ms = PATIENCE_MS};

static void run_argv(const char *const *argv, struct run_order order)
{
    order.argv = argv;
    order.context = &heard;
    text_clear(&heard);
    text_add(&heard, "%s", "");
    longest = 0;
    if (base) {
        CU_ASSERT_EQUAL_FATAL(run_watch_start(&watch, base, &order, on_ended, NULL), ERR_OK);
        event_base_dispatch(base); /* until no event is left */
    } else {
        CU_ASSERT_EQUAL_FATAL(run_start(&watch.run, &order, NULL), ERR_OK);
        run_finish(&watch.run);
        run_stop(&watch.run);
    }
}

static void expect(int status, const char *how, const char *cause)
{
    CU_ASSERT_EQUAL(result->status, status);
    CU_ASSERT_STRING_EQUAL(result->how, how);
    CU_ASSERT_STRING_EQUAL(result->cause, cause);
}

static bool ends_within(pid_t pid, int ms)
{
    int pidfd = (int)syscall(SYS_pidfd_open, pid, 0);
    bool ended = pidfd < 0 || poll(&(struct pollfd){.fd = pidfd, .events = POLLIN}, 1, ms) == 1;

    CU_ASSERT_FATAL(pid > 1);
    io_close(&pidfd);
    return ended;
}

static void test_what_it_gets_and_says(void)
{
    struct run_order order = logged;

    order.env = ARGV("PATH=/usr/bin:/bin", "WORD=two words");
    order.input = "first\nsecond\n";
    run_argv(ARGV_SHELL("read a; read b; echo \"$WORD $a $b\""), order);
    expect(0, "ended with exit status 0", "two words first second");
    run_argv(ARGV_SHELL("printf 'one\\r\\n\\n' >&2; printf 'no\\033 m\\000re'; exit 3"), logged);
    expect(3, "ended with exit status 3", "no  m re");
    CU_ASSERT_STRING_EQUAL(heard.data, "one|no  m re|");
    run_argv(ARGV_SHELL("kill -9 $$"), logged);
    expect(-1, "was ended by signal 9", "");
    run_argv(ARGV("/nowhere"), logged);
    expect(127, "ended with exit status 127", "/nowhere cannot be executed: No such file or directory");
}

static void test_lines_for_a_program_are_whole(void)
{
    const struct run_order order = {.in = RUN_NULL, .out = RUN_PIPE, .on_line = hear};

    run_argv(ARGV_SHELL("cat; printf '\\na\\tb\\n\\nposition 0-1-'"), order);
    CU_ASSERT_STRING_EQUAL(heard.data, "|a\tb||");
    run_argv(ARGV_SHELL("head -c 300000 /dev/zero | tr '\\0' x; echo"), order);
    CU_ASSERT(longest == 300000 && heard.size == 300001);
}

static void expect_cause(const char *log, const char *cause)
{
    run_argv(ARGV_SHELL("cat >&2"), (struct run_order){.input = log, .err = RUN_KEPT});
    expect(0, "ended with exit status 0", cause);
}

static void test_the_cause_in_what_is_kept(void)
{
    int file = io_memory_file("log", "");

    /* mariadb-binlog 10.11 */
    expect_cause("ERROR: File is not a binary log file.\n"
                 "WARNING: Did not reach stop position 999999999 before end of input\n",
                 "ERROR: File is not a binary log file.");
    expect_cause("reading\nno room is left\nWARNING: cut off\n\n", "no room is left");
    expect_cause("WARNING: all that there is \n \n", "WARNING: all that there is");
    expect_cause("", "");
    run_argv(ARGV_SHELL("echo full >&2; exit 1"), (struct run_order){.err = RUN_KEPT, .kept_file = file});
    expect(1, "ended with exit status 1", "full");
    CU_ASSERT_EQUAL(lseek(file, 0, SEEK_END), 5);
    close(file);
}

/* The shell's own start counts towards the deadline, so what it has to do first is awaited through a pipe. */
static void expire_when_ready(const char *script, unsigned grace_ms)
{
    struct run_order order = logged;
    int ready[2];
    char byte;

    CU_ASSERT_EQUAL_FATAL(pipe2(ready, O_CLOEXEC), 0);
    order.argv = ARGV_SHELL(script);
    order.context = &heard;
    order.third = ready[1];
    order.timeout_ms = 20;
    order.grace_ms = grace_ms;
    CU_ASSERT_EQUAL_FATAL(base ? run_watch_start(&watch, base, &order, on_ended, NULL)
                               : run_start(&watch.run, &order, NULL),
                          ERR_OK);
    close(ready[1]);
    CU_ASSERT_EQUAL(read(ready[0], &byte, 1), 1);
    close(ready[0]);
    if (base)
        event_base_dispatch(base);
    run_finish(&watch.run);
    run_stop(&watch.run);
    CU_ASSERT(result->timed_out && result->status == -1);
    CU_ASSERT_STRING_EQUAL(result->how, "timed out after 20 ms");
}

static void test_one_that_hangs(void)
{
    expire_when_ready("sleep 1000 & echo $!; echo >&3; wait", 0);
    CU_ASSERT(ends_within(atoi(result->cause), PATIENCE_MS));
    expire_when_ready("exec >&- 2>&-; echo >&3; sleep 1000", 0);
    /* It listens, and exits with 0. */
    expire_when_ready("trap 'echo asked; exit 0' TERM; sleep 1000 & echo >&3; wait", PATIENCE_MS);
    CU_ASSERT_STRING_EQUAL(result->cause, "asked");
    /* It listens, but its child does not. */
    expire_when_ready("sh -c 'trap \"\" TERM; echo $$; echo >&3; exec sleep 1000' & wait", PATIENCE_MS);
    CU_ASSERT(ends_within(atoi(result->cause), PATIENCE_MS));
    /* Neither does. */
    expire_when_ready("trap '' TERM; sleep 1000 & echo $!; echo >&3; sleep 1000; sleep 1000", 20);
    CU_ASSERT(ends_within(atoi(result->cause), PATIENCE_MS));
}

static void test_one_that_floods(void)
{
    run_argv(ARGV_SHELL("head -c 3000000 /dev/zero | tr '\\0' x; echo; echo end"), logged);
    expect(0, "ended with exit status 0", "end");
    CU_ASSERT_EQUAL(longest, LINE_BYTES);
    CU_ASSERT_EQUAL(heard.size, 3000000 + 3000000 / LINE_BYTES + 1 + strlen("end|"));
    expire_when_ready("echo >&3; exec yes", 0);
}

static void test_a_grandchild_holds_the_pipe(void)
{
    run_argv(ARGV_SHELL("sleep 1000 & printf $!"), logged);
    CU_ASSERT_EQUAL(result->status, 0);
    CU_ASSERT_FALSE(ends_within(atoi(result->cause), 0));
    kill(atoi(result->cause), SIGKILL);
    run_argv(ARGV_SHELL("yes & exit 4"), logged); /* SIGPIPE ends that one */
    CU_ASSERT_EQUAL(result->status, 4);
}

/* ---- blocking alone ---- */

static void test_stopping(void)
{
    struct run_order order = {
        .argv = ARGV_SHELL("echo busy >&2; echo; exec sleep 1000"), .out = RUN_PIPE, .err = RUN_KEPT};
    struct run run = {0};

    run_stop(&run);
    CU_ASSERT(run_poll(&run, -1) && fcntl(STDIN_FILENO, F_GETFD) >= 0);
    for (int outlives = 0; outlives <= 1; outlives++) {
        pid_t pid;

        order.outlives = outlives;
        CU_ASSERT_EQUAL_FATAL(run_start(&run, &order, NULL), ERR_OK);
        pid = run.child.pid;
        poll(&(struct pollfd){.fd = run.out, .events = POLLIN}, 1, PATIENCE_MS);
        CU_ASSERT_FALSE(run_poll(&run, 0));
        run_stop(&run);
        run_stop(&run);
        CU_ASSERT(run.result.status == -1 && strcmp(run.result.cause, "busy") == 0);
        CU_ASSERT_EQUAL(waitpid(pid, NULL, WNOHANG), outlives ? 0 : -1);
        if (outlives && kill(pid, SIGKILL) == 0)
            waitpid(pid, NULL, 0);
    }
}

static void test_capture(void)
{
    struct text out = {0};
    struct error err;

    CU_ASSERT_EQUAL(run_capture(ARGV("true"), NULL, PATIENCE_MS, &out, &err), ERR_OK);
    CU_ASSERT(out.data && !out.size);
    CU_ASSERT_EQUAL(run_capture(ARGV_SHELL("cat; echo note >&2"), "a\nb", PATIENCE_MS, &out, &err), ERR_OK);
    CU_ASSERT_STRING_EQUAL(out.data, "a\nb");
    CU_ASSERT_EQUAL(run_capture(ARGV("head", "-c", "3000000", "/dev/zero"), NULL, PATIENCE_MS, &out, &err),
                    ERR_OK);
    CU_ASSERT_EQUAL(out.size, 3000003);
    text_free(&out);
    CU_ASSERT_EQUAL(run_capture(ARGV_SHELL("cat >&2; exit 1"), "a\nb\n\n", PATIENCE_MS, NULL, &err),
                    ERR_REFUSED);
    CU_ASSERT_STRING_EQUAL(err.text, "/bin/sh: a\nb");
    CU_ASSERT_EQUAL(run_capture(ARGV("false"), NULL, PATIENCE_MS, NULL, &err), ERR_REFUSED);
    CU_ASSERT_STRING_EQUAL(err.text, "false: ended with exit status 1");
    CU_ASSERT_EQUAL(run_capture(ARGV("sleep", "1000"), NULL, 20, NULL, &err), ERR_TIMEOUT);
    CU_ASSERT_STRING_EQUAL(err.text, "sleep: timed out after 0 s");
}

static int open_loop(void)
{
    base = event_base_new();
    return !base;
}

static int close_loop(void)
{
    event_base_free(base);
    text_free(&heard);
    return 0;
}

int main(void)
{
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS)
        return 1;
    for (int on_loop = 0; on_loop <= 1; on_loop++) {
        CU_pSuite suite = on_loop ? CU_add_suite("runs on a loop", open_loop, close_loop)
                                  : CU_add_suite("blocking runs", NULL, NULL);

        CU_ADD_TEST(suite, test_what_it_gets_and_says);
        CU_ADD_TEST(suite, test_lines_for_a_program_are_whole);
        CU_ADD_TEST(suite, test_the_cause_in_what_is_kept);
        CU_ADD_TEST(suite, test_one_that_hangs);
        CU_ADD_TEST(suite, test_one_that_floods);
        CU_ADD_TEST(suite, test_a_grandchild_holds_the_pipe);
        if (!on_loop) {
            CU_ADD_TEST(suite, test_stopping);
            CU_ADD_TEST(suite, test_capture);
        }
    }
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
