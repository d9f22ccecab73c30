#include "client/ctl/verbs.h"

#include <stdlib.h>
#include <string.h>

const struct ctl_task ctl_tasks[] = {
    {"Look at the cluster",
     {&ctl_status, &ctl_check, &ctl_history, &ctl_list, &ctl_client_config, &ctl_version}},
    {"Choose the primary",
     {&ctl_switchover, &ctl_failover, &ctl_priority, &ctl_pause, &ctl_resume, &ctl_init}},
    {"Maintain and repair",
     {&ctl_maintenance, &ctl_restart, &ctl_verify, &ctl_rebuild, &ctl_reinit, &ctl_trust}},
    {"Add and remove hosts", {&ctl_setup, &ctl_invite, &ctl_join, &ctl_leave, &ctl_member}},
    {"Change settings", {&ctl_config, &ctl_service, &ctl_vip, &ctl_key, &ctl_certificate}},
    {"Back up and restore", {&ctl_backup, &ctl_restore}},
    {"Run jobs", {&ctl_job, &ctl_schedule}},
    {"Get help", {&ctl_help, &ctl_completion}},
    {0},
};

const struct ctl_verb *ctl_verb_at(unsigned index)
{
    for (const struct ctl_task *task = ctl_tasks; task->title; task++)
        for (const struct ctl_verb *const *verb = task->verbs; *verb; verb++) {
            if (index-- == 0)
                return *verb;
            for (const struct ctl_verb *const *command = (*verb)->commands; command && *command; command++)
                if (index-- == 0)
                    return *command;
        }
    return NULL;
}

static const struct ctl_verb *find_among(const struct ctl_verb *const *verbs, const char *word)
{
    for (; verbs && *verbs; verbs++)
        if (strcmp(usage_last_word((*verbs)->usage), word) == 0)
            return *verbs;
    return NULL;
}

const struct ctl_verb *ctl_find_verb(const struct ctl *ctl, int argc, char **argv, int *used)
{
    const struct ctl_verb *verb = NULL, *command;

    for (const struct ctl_task *task = ctl_tasks; task->title && !verb; task++)
        verb = find_among(task->verbs, argv[0]);
    if (!verb)
        fprintf(ctl->err, "mhactl: there is no verb \"%s\"; `mhactl --help` lists them\n", argv[0]);
    command = verb && argc > 1 ? find_among(verb->commands, argv[1]) : NULL;
    *used = command ? 2 : 1;
    return command ? command : verb;
}

/* ---- the common options ---- */

enum { SOCKET, OUTPUT, TIMEOUT, REASON, ENDPOINTS, KEY, COMMON_COUNT };

const struct usage_option ctl_common_options[COMMON_COUNT + 1] = {
    [SOCKET] = {"socket", "SOCKET",
                .help = "the control socket; default: the most privileged one you may open", .letter = 's',
                .offers = OFFER_FILES},
    [OUTPUT] = {"output", "table|json", .help = "the output format; default: table", .letter = 'o',
                .choices = "table json"},
    [TIMEOUT] = {"timeout", "MS", .help = "how long to wait for a response", .check = ctl_check_ms},
    [REASON] = {"reason", "TEXT", .help = "why, for the journal and the history"},
    [ENDPOINTS] = {"endpoints", "LIST",
                   .help = "ask other hosts, as in db1:7422,db2:7422; default: $MHACTL_ENDPOINTS"},
    [KEY] = {"key", "FILE", .help = "the personal key for --endpoints; default: $MHACTL_KEY",
             .offers = OFFER_FILES},
};

static enum error_code read_ms(const char *name, const char *value, uint32_t *ms, struct error *err)
{
    if (ctl_parse_number(value, CONTROL_TIMEOUT_MS_MAX, ms))
        return ERR_OK;
    return error_set(err, ERR_INVALID, "--%s %s: give milliseconds, from 1 to %u", name, value,
                     CONTROL_TIMEOUT_MS_MAX);
}

enum error_code ctl_check_ms(const char *name, const char *value, struct error *err)
{
    uint32_t ms;

    return read_ms(name, value, &ms, err);
}

uint32_t ctl_option_ms(const struct command_line *line, const char *name)
{
    uint32_t ms = 0;

    read_ms(name, option_text(line, name), &ms, NULL);
    return ms;
}

bool ctl_take_common(struct ctl *ctl, const struct usage_option *option, const char *value)
{
    enum error_code code = ERR_OK;
    struct error err;

    switch (option - ctl_common_options) {
    case SOCKET:
        ctl->socket = value;
        break;
    case OUTPUT:
        ctl->json = strcmp(value, "json") == 0;
        if (!ctl->json && strcmp(value, "table") != 0)
            code =
                error_set(&err, ERR_INVALID, "-o %s: the output format must be \"table\" or \"json\"", value);
        break;
    case TIMEOUT:
        code = read_ms(option->name, value, &ctl->timeout_ms, &err);
        break;
    case REASON:
        ctl->reason = value;
        break;
    case ENDPOINTS:
        ctl->endpoints = value;
        break;
    case KEY:
        ctl->key = value;
    }
    if (code != ERR_OK)
        fprintf(ctl->err, "mhactl: %s\n", err.text);
    return code == ERR_OK;
}

/* ---- running ---- */

bool ctl_read_line(struct ctl *ctl, const struct ctl_verb *verb, int argc, char **argv,
                   struct command_line *line)
{
    const struct command_line_rules rules = {.common = verb->kind == VERB_PRINTS ? NULL : ctl_common_options};
    const char *name = verb->usage->name;
    struct error err;

    if (command_line_read(line, verb->usage, &rules, argc, argv, &err) != ERR_OK) {
        fprintf(ctl->err, "mhactl %s: %s\n`mhactl help %s` shows the usage\n", name, err.text, name);
        return false;
    }
    for (unsigned i = 0; rules.common && i < COMMON_COUNT; i++) {
        const struct option_values *given = option_values(line, rules.common[i].name);

        if (given->option == &rules.common[i] && given->count > 0 &&
            !ctl_take_common(ctl, given->option, given->values[0]))
            return false;
    }
    if (verb->kind == VERB_LOCAL && ctl->endpoints) {
        fprintf(ctl->err, "mhactl %s: this command works only on the local host; omit --endpoints\n", name);
        return false;
    }
    return true;
}

enum ctl_exit ctl_refuse_words(const struct ctl *ctl, const struct command_line *line)
{
    return ctl_fail(ctl, CTL_USAGE, "mhactl %s: %s\n", line->usage->name, line->usage->lacking);
}

static enum ctl_exit ask_for_command(const struct ctl *ctl, const struct ctl_verb *verb)
{
    fprintf(ctl->err, "mhactl %s: one of these must come first:", verb->usage->name);
    for (const struct ctl_verb *const *command = verb->commands; *command; command++)
        fprintf(ctl->err, " %s%c", usage_last_word((*command)->usage), command[1] ? ',' : '\n');
    return CTL_USAGE;
}

static const char *from_environment(const char *name)
{
    const char *value = getenv(name);

    return value && value[0] ? value : NULL;
}

enum ctl_exit ctl_run(struct ctl *ctl, int argc, char **argv)
{
    struct command_line line = {.words = argv + 1, .word_count = argc - 1};
    int used;
    const struct ctl_verb *verb = ctl_find_verb(ctl, argc, argv, &used);

    if (!verb)
        return CTL_USAGE;
    /* Only here: further on, it may be a value or a script's, and success would pass for that of the command. */
    if (used < argc && (strcmp(argv[used], "--help") == 0 || strcmp(argv[used], "-h") == 0)) {
        help_print_verb(ctl->out, verb);
        return CTL_OK;
    }
    if (verb->kind == VERB_HANDS_OVER)
        return ctl_find_verb(ctl, 1, argv, &used)->run(ctl, &line);
    if (!verb->run)
        return ask_for_command(ctl, verb);
    if (!ctl_read_line(ctl, verb, argc - used, argv + used, &line))
        return CTL_USAGE;
    if (!ctl->endpoints && verb->kind == VERB_ASKS)
        ctl->endpoints = from_environment("MHACTL_ENDPOINTS");
    if (!ctl->key)
        ctl->key = from_environment("MHACTL_KEY");
    return verb->run(ctl, &line);
}
