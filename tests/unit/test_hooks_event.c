/* An event in the words of each tool; hooks.conf; whose files are run. */
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/trust.h"
#include "hooks/settings.h"
#include "tests/unit/gate_fixture.h"

static struct hook_event event;
static const struct hook_told told = {.member = DB1, .role = HOOK_PROMOTED, .epoch = 7, .count = 4};

/* db2 was lost, and db1 has taken over: what add_history says. */
static void make(unsigned on, enum hook_kind kind, uint64_t epoch)
{
    struct next next = {.kind = kind, .epoch = epoch};

    stand_beside(on);
    add_history(&it);
    it.state.n_history = 2;
    CU_ASSERT_TRUE_FATAL(hook_event_make(&event, &next, &told, &view));
}

static void print_texts(FILE *out, char **texts)
{
    CU_ASSERT_PTR_NOT_NULL_FATAL(texts);
    for (char **text = texts; *text; text++)
        fprintf(out, "%s\n", *text);
    hook_event_free_texts(texts);
}

/* All that programs get of `event`, in every style that has a word for it. */
static void compare_event(const char *file)
{
    static const char *const inherited[] = {"PATH=/usr/bin", "NOTIFY_SOCKET=/run/systemd/notify",
                                            "MHA4RDB_EVENT=old", NULL};
    char *printed = NULL;
    size_t size;
    FILE *out = open_memstream(&printed, &size);

    CU_ASSERT_PTR_NOT_NULL_FATAL(out);
    for (enum hook_style style = STYLE_PLAIN; style < HOOK_STYLES; style++)
        if (hook_event_has_words(event.kind, style) && hook_event_concerns(&event, style)) {
            fprintf(out, "== %s\n", style ? hook_style_names[style] : "arguments");
            print_texts(out, hook_event_arguments(&event, style, "/hook"));
        }
    fprintf(out, "== environment\n");
    print_texts(out, hook_event_environment(&event, inherited));
    fprintf(out, "== standard input\n%s\n", event.json);
    fclose(out);
    compare(file, printed);
    free(printed);
    hook_event_free(&event);
}

static void promoted(void)
{
    make(0, HOOK_PROMOTED, 7);
    compare_event("hooks_promoted.txt");
}

static void demoted(void)
{
    make(1, HOOK_DEMOTED, 7);
    compare_event("hooks_demoted.txt");
}

static void fenced(void)
{
    make(0, HOOK_FENCED, 7);
    compare_event("hooks_fenced.txt");
}

static void failover_failed(void)
{
    make(1, HOOK_FAILOVER_FAILED, 7);
    compare_event("hooks_failover_failed.txt");
}

static void before_switchover(void)
{
    stand_beside(0);
    CU_ASSERT_TRUE_FATAL(hook_event_make_before(&event, &told, &view, "db2", "ada@db1 (new kernel (6.1))"));
    compare_event("hooks_before_switchover.txt");
}

/* One event: the same id, also after a restart; another one: another id. */
static void ids(void)
{
    struct hook_told later = told;
    struct next next = {.kind = HOOK_PROMOTED, .epoch = 7};
    char id[sizeof event.id];

    make(0, HOOK_PROMOTED, 7);
    snprintf(id, sizeof id, "%s", event.id);
    hook_event_free(&event);
    make(0, HOOK_PROMOTED, 7);
    CU_ASSERT_STRING_EQUAL(event.id, id);
    hook_event_free(&event);
    next_done(&later, &next);
    CU_ASSERT_TRUE_FATAL(hook_event_make(&event, &next, &later, &view));
    CU_ASSERT_STRING_NOT_EQUAL(event.id, id);
    hook_event_free(&event);
}

/* ---- hooks.conf ---- */

static struct hooks_settings settings;
static struct error err;

static enum error_code take(const char *text)
{
    char path[] = "/tmp/mha-test-hooks-XXXXXX";
    int fd = mkstemp(path);
    enum error_code code;

    CU_ASSERT_FATAL(fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text));
    close(fd);
    err.text[0] = '\0';
    code = hooks_settings_read(path, &settings, &err);
    unlink(path);
    return code;
}

static void what_is_in_force(void)
{
    CU_ASSERT_EQUAL_FATAL(take(""), ERR_OK);
    CU_ASSERT_EQUAL(settings.count, 0);
    CU_ASSERT_STRING_EQUAL(settings.hooks_state, HOOK_STATE_FILE);
    CU_ASSERT_EQUAL_FATAL(take("hooks = ( { on = \"promoted\"; run = \"/a\"; style = \"mha\"; },\n"
                               "  { on = \"before_switchover\"; run = \"/b\"; timeout_ms = 20000; },\n"
                               "  { on = \"before_switchover\"; run = \"/c\"; } );\n"),
                          ERR_OK);
    CU_ASSERT_EQUAL(settings.count, 3);
    CU_ASSERT_EQUAL(settings.list[0].on, HOOK_PROMOTED);
    CU_ASSERT_EQUAL(settings.list[0].style, STYLE_MHA);
    CU_ASSERT_EQUAL(settings.list[0].timeout_ms, 10000);
    CU_ASSERT_EQUAL(settings.list[1].style, STYLE_PLAIN);
    CU_ASSERT_EQUAL(hooks_settings_time(&settings, HOOK_BEFORE_SWITCHOVER), 30000);
    CU_ASSERT_EQUAL(hooks_settings_time(&settings, HOOK_FENCED), 0);
}

static void mistakes(void)
{
    static const struct {
        const char *text, *said;
    } cases[] = {
        {"hooks = ( \"/a\" );", "must be a group"},
        {"hooks = ( { run = \"/a\"; } );", "\"on\""},
        {"hooks = ( { on = \"promotion\"; run = \"/a\"; } );", "\"promotion\" is not an event"},
        {"hooks = ( { on = \"promoted\"; run = \"a\"; } );", "not an absolute path"},
        {"hooks = ( { on = \"promoted\"; run = \"/a\"; style = \"bash\"; } );", "\"bash\" is not a style"},
        {"hooks = ( { on = \"fenced\"; run = \"/a\"; style = \"mha\"; } );", "does not support \"fenced\""},
        {"hooks = ( { on = \"fenced\"; run = \"/a\"; timeout_ms = 1; } );", "timeout_ms"},
        {"hooks = ( { on = \"before_switchover\"; run = \"/a\"; timeout_ms = 30001; } );",
         "the limit is 30000"},
        {"hooks_socket = \"hooks.sock\";", "is not a valid socket path"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        CU_ASSERT_EQUAL(take(cases[i].text), ERR_INVALID);
        if (!strstr(err.text, cases[i].said))
            fprintf(stderr, "%s: %s\n", cases[i].text, err.text);
        CU_ASSERT_PTR_NOT_NULL(strstr(err.text, cases[i].said));
    }
}

/* ---- whose files are run ---- */

static bool for_all;

static void expect_trust(const char *path, enum error_code code, const char *said)
{
    err.text[0] = '\0';
    CU_ASSERT_EQUAL(trust_program(path, &for_all, &err), code);
    if (!strstr(err.text, said))
        fprintf(stderr, "%s: %s\n", path, err.text);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, said));
}

static void write_script(const char *path, const char *text)
{
    FILE *file = fopen(path, "we");

    CU_ASSERT_FATAL(file != NULL && fputs(text, file) >= 0 && fclose(file) == 0 && chmod(path, 0755) == 0);
}

/* They are found when the file is checked, not when the primary has failed. */
static void scripts_that_cannot_start(void)
{
    char folder[] = "/tmp/mha-test-hooks-XXXXXX", path[64];

    if (getuid() != 0)
        return;
    CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
    snprintf(path, sizeof path, "%s/hook", folder);
    write_script(path, "#!/bin/sh\r\ntrue\r\n");
    expect_trust(path, ERR_REFUSED, "Windows line endings");
    write_script(path, "#!/usr/bin/env bash\r\ntrue\r\n");
    expect_trust(path, ERR_REFUSED, "Windows line endings");
    write_script(path, "\xef\xbb\xbf#!/usr/bin/perl\n");
    expect_trust(path, ERR_REFUSED, "byte-order mark");
    write_script(path, "#! /nowhere/python2 -u\n");
    expect_trust(path, ERR_REFUSED, "needs the interpreter /nowhere/python2,");
    write_script(path, "#!/bin/sh -e\n");
    expect_trust(path, ERR_OK, "");
    CU_ASSERT_FALSE(for_all); /* the folder */
    chmod(folder, 0711);
    expect_trust(path, ERR_OK, "");
    CU_ASSERT_TRUE(for_all);
    chmod(path, 0711);
    expect_trust(path, ERR_OK, "");
    CU_ASSERT_FALSE(for_all);
    unlink(path);
    rmdir(folder);
}

static void roots_files_alone(void)
{
    char folder[] = "/tmp/mha-test-hooks-XXXXXX", path[64], link[64];
    FILE *file;

    expect_trust("/bin/sh", ERR_OK, "");
    expect_trust("/nowhere", ERR_IO, "No such file");
    expect_trust("/etc/passwd", ERR_REFUSED, "cannot be executed");
    expect_trust("/etc", ERR_REFUSED, "cannot be executed");
    if (getuid() != 0)
        return;
    CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
    snprintf(path, sizeof path, "%s/hook", folder);
    snprintf(link, sizeof link, "%s/link", folder);
    file = fopen(path, "we");
    CU_ASSERT_FATAL(file != NULL && fclose(file) == 0 && chmod(path, 0755) == 0);
    CU_ASSERT_EQUAL_FATAL(symlink("hook", link), 0);
    expect_trust(path, ERR_OK, "");
    expect_trust(link, ERR_OK, "");
    chmod(path, 0775);
    expect_trust(link, ERR_REFUSED, "writable by users other than root");
    chmod(path, 0755);
    chmod(folder, 0777);
    expect_trust(path, ERR_REFUSED, "writable by users other than root");
    chmod(folder, 0755);
    CU_ASSERT_EQUAL(chown(folder, 1, 1), 0);
    expect_trust(path, ERR_REFUSED, "is not owned by root");
    CU_ASSERT_EQUAL(chown(folder, 0, 0), 0);
    CU_ASSERT_EQUAL(chown(path, 1, 1), 0);
    expect_trust(path, ERR_REFUSED, "is not owned by root");
    CU_ASSERT_EQUAL(chown(path, 0, 0), 0);
    /* where everybody may make a link, its owner chooses what is run */
    chmod(folder, 01777);
    expect_trust(link, ERR_OK, "");
    CU_ASSERT_EQUAL(lchown(link, 1, 1), 0);
    expect_trust(link, ERR_REFUSED, "is not owned by root");
    unlink(link);
    CU_ASSERT_EQUAL(symlink("link", link), 0);
    expect_trust(link, ERR_IO, "Too many levels");
    unlink(link);
    unlink(path);
    rmdir(folder);
}

static void add(CU_pSuite suite)
{
    CU_add_test(suite, "scripts that cannot start", scripts_that_cannot_start);
    CU_add_test(suite, "promoted", promoted);
    CU_add_test(suite, "demoted", demoted);
    CU_add_test(suite, "fenced", fenced);
    CU_add_test(suite, "failover_failed", failover_failed);
    CU_add_test(suite, "before_switchover", before_switchover);
    CU_add_test(suite, "ids", ids);
    CU_add_test(suite, "what is in force", what_is_in_force);
    CU_add_test(suite, "mistakes", mistakes);
    CU_add_test(suite, "root's files alone are run", roots_files_alone);
}

int main(void)
{
    return run_tests("hooks' words", add);
}
