#include "agent/api/tries/commands.h"

#include <stdio.h>
#include <string.h>

#include "agent/systemctl/request.h"
#include "common/base/text.h"

#define FOR_A_SHELL "&|$`'\"\\(){}<>*?[#~\n"

static const struct {
    const char *verb, *options[2];
    const char *allowed; /* is in the answer then */
} asks[] = {
    [ASK_START] = {"start", {"--job-mode=triggering"}, "only valid for stop"},
    [ASK_LOADED] = {"show", {"--property=LoadState"}, "LoadState=loaded"},
    [ASK_STOP] = {"stop", {"--job-mode=isolate"}, "only valid for start"},
    /* A running server's unit has no control process. If it has, the signal does nothing to it. */
    [ASK_KILL] = {"kill", {"--kill-who=control", "--signal=CONT"}, "No control process"},
};

struct listing {
    struct command_question *items;
    unsigned count;
    enum command_ask ask; /* those that are listed in this pass */
    /* A bit for each command of all lines: the one that is read, those that exist, those that are asked about. */
    uint64_t read, given, covered;
};

static void add_question(struct listing *list, const struct command_question *question)
{
    list->covered |= list->read;
    for (unsigned i = 0; i < list->count; i++)
        if (list->items[i].ask == question->ask && strcmp(list->items[i].unit, question->unit) == 0 &&
            strcmp(list->items[i].program, question->program) == 0 &&
            list->items[i].by_polkit == question->by_polkit)
            return;
    if (list->count < COMMAND_QUESTIONS_MAX)
        list->items[list->count++] = *question;
}

static bool is_start_asked(const struct listing *list, const char *program)
{
    for (unsigned i = 0; i < list->count; i++)
        if (list->items[i].ask == ASK_START && strcmp(list->items[i].program, program) == 0)
            return true;
    return false;
}

static void list_command(struct listing *list, const char *key, char *command)
{
    const char *program = strtok_r(command, " \t", &command), *word, *last = "";
    const char *verb = asks[list->ask == ASK_LOADED ? ASK_START : list->ask].verb;
    struct command_question question = {.ask = list->ask, .key = key};
    struct systemctl_request request;
    bool has_verb = false;

    if (!program)
        return;
    question.by_polkit = strcmp(program, "systemctl") == 0 && !systemctl_read_request(command, &request);
    list->read = list->read ? list->read << 1 : 1;
    list->given |= list->read;
    snprintf(question.program, sizeof question.program, "%s", program);
    if (list->ask == ASK_PROGRAM) {
        if (program[0] == '/')
            add_question(list, &question);
        return;
    }
    if (strcmp(strrchr(program, '/') ? strrchr(program, '/') + 1 : program, "systemctl") != 0)
        return;
    while ((word = strtok_r(NULL, " \t", &command))) {
        /* Another host's, or a container's. */
        if (text_after(word, "-H") || text_after(word, "-M") || text_after(word, "--host") ||
            text_after(word, "--machine"))
            return;
        question.of_user |= strcmp(word, "--user") == 0;
        if (strcmp(word, verb) == 0)
            has_verb = true;
        else if (word[0] != '-' && has_verb && strcmp(last, "-s") != 0 && strcmp(last, "--signal") != 0)
            snprintf(question.unit, sizeof question.unit, "%s%s", word, strchr(word, '.') ? "" : ".service");
        last = word;
    }
    if (question.unit[0] && (list->ask == ASK_START || is_start_asked(list, program)))
        add_question(list, &question);
}

unsigned commands_list_questions(const struct db_settings *settings,
                                 struct command_question out[COMMAND_QUESTIONS_MAX], bool *partly)
{
    const struct {
        const char *key, *line;
    } lines[] = {{"start", settings->start},
                 {"start_to_follow", settings->start_to_follow},
                 {"promote", settings->promote},
                 {"stop", settings->stop},
                 {"kill", settings->kill}};
    struct listing list = {.items = out};

    *partly = false;
    for (list.ask = ASK_PROGRAM; list.ask <= ASK_KILL; list.ask++, list.read = 0)
        for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
            char line[DB_COMMAND_BYTES], *rest = line;
            bool needs_shell = strpbrk(lines[i].line, FOR_A_SHELL) != NULL;

            *partly |= needs_shell;
            snprintf(line, sizeof line, "%s", needs_shell ? "" : lines[i].line);
            while (rest)
                list_command(&list, lines[i].key, strsep(&rest, ";"));
        }
    *partly |= list.covered != list.given;
    return list.count;
}

void commands_word_question(const struct command_question *question, const char *argv[COMMAND_ARGUMENTS_MAX])
{
    const char *const words[] = {question->program,
                                 question->of_user     ? "--user"
                                 : question->by_polkit ? "--system"
                                                       : NULL,
                                 "--no-ask-password",
                                 asks[question->ask].options[0],
                                 asks[question->ask].options[1],
                                 asks[question->ask].verb,
                                 question->unit};
    unsigned count = 0;

    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (words[i])
            argv[count++] = words[i];
    argv[count] = NULL;
}

/* For the units that are still to be asked about, too: what is wrong with polkit is seldom so for one alone. */
static void word_polkit_rule(const struct command_question *open, unsigned count, char remedy[REMEDY_BYTES])
{
    char units[REMEDY_BYTES / 2] = "";

    for (unsigned i = 0; i < count; i++) {
        const char *unit = SPRINTF("\"%.70s\"", open[i].unit);
        if (!strstr(units, unit))
            text_append(units, sizeof units, "%s%s", units[0] ? ", " : "", unit);
    }
    snprintf(
        remedy, REMEDY_BYTES,
        "echo 'polkit.addRule(function(a, s) { if (a.id == \"org.freedesktop.systemd1.manage-units\" && "
        "s.user == \"mha4rdb\" && [%s].indexOf(a.lookup(\"unit\")) >= 0 && "
        "/^(start|stop|kill)$/.test(a.lookup(\"verb\"))) return polkit.Result.YES; });' "
        ">>/etc/polkit-1/rules.d/49-mha4rdb.rules   (or, in agent.conf, use `systemctl` without a path or "
        "further options: that needs no polkit)",
        units);
}

enum command_answer commands_judge_answer(const struct command_question *question, unsigned count, int status,
                                          const char *said, char remedy[REMEDY_BYTES])
{
    remedy[0] = '\0';
    if (strstr(said, asks[question->ask].allowed) || (question->ask == ASK_KILL && status == 0))
        return ANSWER_ALLOWED;
    if ((status == 0 && question->ask != ASK_LOADED) || strstr(said, "Job mode triggering invalid"))
        return ANSWER_NOT_UNDERSTOOD;
    if (strstr(said, "LoadState=masked"))
        snprintf(remedy, REMEDY_BYTES, "systemctl unmask %s", question->unit);
    else if (strstr(said, SYSTEMCTL_SILENT))
        snprintf(remedy, REMEDY_BYTES,
                 "systemctl unmask " SYSTEMCTL_SOCKET_UNIT " && systemctl restart " SYSTEMCTL_SOCKET_UNIT);
    else if (strstr(said, SYSTEMCTL_FORBIDDEN))
        snprintf(remedy, REMEDY_BYTES,
                 "echo '[Unit]' | install -D -m 644 /dev/stdin "
                 "/etc/systemd/system/%s.d/" SYSTEMCTL_ALLOWING_DROP_IN
                 " && systemctl daemon-reload   (if that is the server's unit)",
                 question->unit);
    else if (strcasestr(said, "authentication") || strstr(said, "Access denied"))
        word_polkit_rule(question, count, remedy);
    return ANSWER_REFUSED;
}
