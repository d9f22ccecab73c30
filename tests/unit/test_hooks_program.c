/* The programs that hooks are: what they get, what is heard of them, and their end at the deadline. */
#include <CUnit/Basic.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "hooks/process.h"
#include "tests/unit/capture.h"

static struct event_base *base;
static struct hook_process *program;
static const char *script;
static unsigned timeout_ms;
static bool well;
static char why[PROGRAM_LINE_BYTES + 256];

static void on_ended(void *context, bool ended_well, const char *ended_why)
{
    CU_ASSERT_PTR_EQUAL(context, &program);
    well = ended_well;
    snprintf(why, sizeof why, "%s", ended_why);
    hook_process_free(program);
    program = NULL;
    event_base_loopbreak(base);
}

static void run(void)
{
    const char *const argv[] = {"/bin/sh", "-c", script, NULL};
    const char *const env[] = {"PATH=/usr/bin:/bin", "WORD=two words", NULL};
    struct hook_process_spec order = {
        .name = "promoted", .argv = argv, .env = env, .input = "first\nsecond\n", .timeout_ms = timeout_ms};
    struct error err;

    CU_ASSERT_EQUAL_FATAL(hook_process_start(base, &order, on_ended, &program, &program, &err), ERR_OK);
    event_base_dispatch(base);
}

static void expect(const char *text, unsigned ms, bool is_well, const char *is_why, const char *logged)
{
    const char *log;

    script = text;
    timeout_ms = ms;
    log = capture(run);
    CU_ASSERT_PTR_NULL(program);
    CU_ASSERT_EQUAL(well, is_well);
    CU_ASSERT_STRING_EQUAL(why, is_why);
    if (!strstr(log, logged))
        fprintf(stderr, "%s: logged was: %s", text, log);
    CU_ASSERT_PTR_NOT_NULL(strstr(log, logged));
}

static void what_it_gets_and_says(void)
{
    expect("read a; read b; echo \"$WORD $a $b\"", 20000, true,
           "two words first second (ended with exit status 0)",
           "promoted: /bin/sh: two words first second\n");
    expect("echo one >&2; printf 'no\\033 more'; exit 3", 20000, false, "no  more (ended with exit status 3)",
           "promoted: /bin/sh: one\n");
    expect("kill -9 $$", 20000, false, "was ended by signal 9", "");
    expect("head -c 3000000 /dev/zero | tr '\\0' x; echo; echo end", 20000, true,
           "end (ended with exit status 0)", "promoted: /bin/sh: xxx");
}

/* What it has started stays behind, and is not waited for. */
static void what_it_leaves_running(void)
{
    expect("sleep 1000 & echo $!", 20000, true, why, "promoted: /bin/sh: ");
    CU_ASSERT_EQUAL(kill(atoi(why), SIGKILL), 0);
}

/* Its end may still be to be taken by whoever inherited it. */
static bool has_ended(pid_t pid)
{
    char path[64], state = 'Z';
    FILE *file;

    snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    file = fopen(path, "re");
    if (!file)
        return true;
    if (fscanf(file, "%*d %*s %c", &state) != 1)
        state = 'Z';
    fclose(file);
    return state == 'Z' || state == 'X';
}

static void its_deadline(void)
{
    expect("trap 'echo asked; exit 0' TERM; sleep 1000 & wait", 200, false, "asked (timed out after 200 ms)",
           "promoted: /bin/sh: asked\n");
    /* one that does not listen, with a child that does not, either */
    expect("trap '' TERM; sleep 1000 & echo $!; sleep 1000; sleep 1000", 200, false, why,
           "promoted: /bin/sh: ");
    CU_ASSERT_PTR_NOT_NULL(strstr(why, "(timed out after 200 ms)"));
    for (unsigned ms = 0; ms < 20000 && !has_ended(atoi(why)); ms++)
        usleep(1000);
    CU_ASSERT_TRUE(has_ended(atoi(why)));
}

static void one_that_cannot_start(void)
{
    const char *const argv[] = {"/nowhere", NULL};
    const char *const env[] = {NULL};
    struct hook_process_spec order = {
        .name = "fenced", .argv = argv, .env = env, .input = "", .timeout_ms = 20000};
    struct error err;

    CU_ASSERT_EQUAL_FATAL(hook_process_start(base, &order, on_ended, &program, &program, &err), ERR_OK);
    event_base_dispatch(base);
    CU_ASSERT_FALSE(well);
    CU_ASSERT_STRING_EQUAL(
        why, "/nowhere cannot be executed: No such file or directory (ended with exit status 127)");
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    base = event_base_new();
    if (!base || CU_initialize_registry() != CUE_SUCCESS)
        return 1;
    suite = CU_add_suite("hooks' programs", NULL, NULL);
    CU_add_test(suite, "what it gets and says", what_it_gets_and_says);
    CU_add_test(suite, "what it leaves running", what_it_leaves_running);
    CU_add_test(suite, "its deadline", its_deadline);
    CU_add_test(suite, "one that cannot start", one_that_cannot_start);
    CU_basic_set_mode(CU_BRM_NORMAL);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    event_base_free(base);
    return failures ? 1 : 0;
}
