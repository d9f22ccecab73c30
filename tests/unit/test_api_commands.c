/* What is asked in place of the commands that start, stop and kill a server, and what the answers mean. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <string.h>

#include "agent/api/tries/commands.h"
#include "agent/systemctl/request.h"
#include "common/base/text.h"

static struct command_question questions[COMMAND_QUESTIONS_MAX];
static bool partly;

static void expect_questions(const char *start, const char *stop, const char *kill, const char *expected)
{
    static struct db_settings settings;
    char all[2048] = "";
    unsigned count;

    snprintf(settings.start, sizeof settings.start, "%s", start);
    snprintf(settings.stop, sizeof settings.stop, "%s", stop);
    snprintf(settings.kill, sizeof settings.kill, "%s", kill);
    count = commands_list_questions(&settings, questions, &partly);
    for (unsigned i = 0; i < count; i++) {
        const char *argv[COMMAND_ARGUMENTS_MAX] = {questions[i].program};

        if (questions[i].ask != ASK_PROGRAM)
            commands_word_question(&questions[i], argv);
        for (const char **word = argv; *word; word++)
            text_append(all, sizeof all, "%s%s", *word, word[1] ? " " : "\n");
    }
    if (strcmp(all, expected) != 0)
        printf("\nit would ask:\n%s", all);
    CU_ASSERT_STRING_EQUAL(all, expected);
}

static void test_the_samples(void)
{
    expect_questions("systemctl start mariadb.service", "systemctl stop mariadb",
                     "systemctl kill --signal=KILL mariadb.service; systemctl stop mariadb.service",
                     "systemctl --no-ask-password --job-mode=triggering start mariadb.service\n"
                     "systemctl --no-ask-password --property=LoadState show mariadb.service\n"
                     "systemctl --no-ask-password --job-mode=isolate stop mariadb.service\n"
                     "systemctl --no-ask-password --kill-who=control --signal=CONT kill mariadb.service\n");
    CU_ASSERT_FALSE(partly);
}

static void test_other_commands(void)
{
    expect_questions("/opt/db start", "/opt/db stop", "kill -9 1; /opt/other", "/opt/db\n/opt/other\n");
    CU_ASSERT(partly);
    expect_questions("test -x /opt/db && /opt/db start", "/opt/$KIND stop", "", "");
    CU_ASSERT(partly);
    expect_questions("systemctl -M other start db", "", "", "");
    expect_questions("/opt/db start", "systemctl stop db", "systemctl kill db", "/opt/db\n");
    CU_ASSERT(partly);
    expect_questions(
        "/bin/systemctl --user start db", "", "/bin/systemctl --user kill db -s KILL",
        "/bin/systemctl\n"
        "/bin/systemctl --user --no-ask-password --job-mode=triggering start db.service\n"
        "/bin/systemctl --user --no-ask-password --property=LoadState show db.service\n"
        "/bin/systemctl --user --no-ask-password --kill-who=control --signal=CONT kill db.service\n");
}

/* The socket would allow the usual question, and the command would then be refused in the emergency. */
static void test_a_command_that_is_left_to_polkit(void)
{
    expect_questions("systemctl start db", "systemctl stop db", "systemctl stop --wait db",
                     "systemctl --no-ask-password --job-mode=triggering start db.service\n"
                     "systemctl --no-ask-password --property=LoadState show db.service\n"
                     "systemctl --no-ask-password --job-mode=isolate stop db.service\n"
                     "systemctl --system --no-ask-password --job-mode=isolate stop db.service\n");
}

static void test_answers(void)
{
    static const struct {
        enum command_ask ask;
        int status;
        const char *said;
        enum command_answer means;
        const char *remedy;
    } answers[] = {
        {ASK_START, 1, "Failed to start db.service: --job-mode=triggering is only valid for stop.\n",
         ANSWER_ALLOWED, ""},
        {ASK_STOP, 1, "Failed to stop db.service: Isolate is only valid for start.\n", ANSWER_ALLOWED, ""},
        {ASK_KILL, 1, "Failed to kill unit db.service: No control process to kill\n", ANSWER_ALLOWED, ""},
        {ASK_KILL, 0, "", ANSWER_ALLOWED, ""},
        {ASK_LOADED, 0, "LoadState=loaded\n", ANSWER_ALLOWED, ""},
        {ASK_LOADED, 0, "LoadState=masked\n", ANSWER_REFUSED, "systemctl unmask db.service"},
        {ASK_LOADED, 0, "LoadState=not-found\n", ANSWER_REFUSED, ""},
        {ASK_START, 1, "Failed to start db.service: Interactive authentication required.\n", ANSWER_REFUSED,
         " && [\"db.service\", \"follow.service\"].indexOf("},
        {ASK_START, 1,
         SYSTEMCTL_SILENT "\nFailed to start db.service: Interactive authentication required.\n",
         ANSWER_REFUSED, "systemctl restart mha4rdb-server.socket"},
        {ASK_START, 1, SYSTEMCTL_FORBIDDEN "\nFailed to start db.service: Access denied\n", ANSWER_REFUSED,
         "/etc/systemd/system/db.service.d/60-mha4rdb-allow.conf"},
        {ASK_STOP, 1, SYSTEMCTL_FORBIDDEN "\nFailed to stop db.service: Isolate is only valid for start.\n",
         ANSWER_ALLOWED, ""}, /* by the operator's own rule */
        {ASK_START, 1, "Failed to connect to bus: No such file or directory\n", ANSWER_REFUSED, ""},
        {ASK_START, 0, "", ANSWER_NOT_UNDERSTOOD,
         ""}, /* a script of that name, which would really stop the server */
    };
    char remedy[REMEDY_BYTES];

    for (size_t i = 0; i < sizeof answers / sizeof answers[0]; i++) {
        const struct command_question open[] = {{.ask = answers[i].ask, .unit = "db.service"},
                                                {.unit = "follow.service"},
                                                {.unit = "db.service"}};

        CU_ASSERT_EQUAL(commands_judge_answer(open, 3, answers[i].status, answers[i].said, remedy),
                        answers[i].means);
        CU_ASSERT(answers[i].remedy[0] ? strstr(remedy, answers[i].remedy) != NULL : !remedy[0]);
    }
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS)
        return 1;
    suite = CU_add_suite("trying the server's commands", NULL, NULL);
    CU_ADD_TEST(suite, test_the_samples);
    CU_ADD_TEST(suite, test_other_commands);
    CU_ADD_TEST(suite, test_a_command_that_is_left_to_polkit);
    CU_ADD_TEST(suite, test_answers);
    CU_basic_set_mode(CU_BRM_NORMAL);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
