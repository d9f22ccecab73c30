#include "client/ctl/verbs.h"
#include "common/base/text.h"

/* It fits 24 lines. */
void help_print_overview(FILE *out)
{
    fprintf(out, "usage: mhactl [OPTIONS] VERB [ARGUMENTS]\n\n");
    for (const struct ctl_task *task = ctl_tasks; task->title; task++) {
        char names[USAGE_COLUMNS] = "";

        for (const struct ctl_verb *const *verb = task->verbs; *verb; verb++)
            text_append(names, sizeof names, "%s%s", (*verb)->usage->name, verb[1] ? ", " : "");
        usage_print_entry(out, task->title, names);
    }
    fputc('\n', out);
    for (const struct usage_option *option = ctl_common_options; option->name; option++)
        usage_print_option(out, option);
    usage_print_entry(out, "-h, --help", "this text");
    usage_print_entry(out, "-V, --version", "the version of mhactl only");
    fprintf(
        out,
        "\n"
        "`mhactl help` says what each verb does; `mhactl help VERB` explains its options, with examples.\n"
        "Exit status: 0 done; 1 refused, or the cluster cannot serve writes, or a finding is fatal;\n"
        "2 wrong usage; 3 the agent cannot be reached. See mhactl(1).\n");
}

static void print_purposes(FILE *out, const struct ctl_verb *const *verbs)
{
    for (; *verbs; verbs++)
        usage_print_entry(out, (*verbs)->usage->name, (*verbs)->usage->purpose);
}

void help_print_verb(FILE *out, const struct ctl_verb *verb)
{
    if (!verb->commands) {
        usage_print(out, verb->usage);
    } else {
        fprintf(out, "usage: mhactl %s COMMAND [ARGUMENTS]\n\n", verb->usage->name);
        print_purposes(out, verb->commands);
        for (const struct ctl_verb *const *command = verb->commands; *command; command++) {
            fputc('\n', out);
            usage_print(out, (*command)->usage);
        }
    }
    fprintf(out, "\n`mhactl --help` lists the common options; %s has the details.\n",
            verb->kind == VERB_HANDS_OVER ? "mha4rdb-backup(8)" : "mhactl(1)");
}

static enum ctl_exit show_help(struct ctl *ctl, const struct command_line *line)
{
    const struct ctl_verb *verb;
    int used;

    if (line->word_count == 0) {
        for (const struct ctl_task *task = ctl_tasks; task->title; task++) {
            fprintf(ctl->out, "%s\n", task->title);
            print_purposes(ctl->out, task->verbs);
        }
        fprintf(ctl->out, "\n`mhactl help VERB` explains its options, with examples.\n");
        return CTL_OK;
    }
    verb = ctl_find_verb(ctl, line->word_count, line->words, &used);
    if (!verb)
        return CTL_USAGE;
    if (used < line->word_count)
        return ctl_fail(ctl, CTL_USAGE, "mhactl help: %s has no command \"%s\"; see `mhactl help %s`\n",
                        verb->usage->name, line->words[used], verb->usage->name);
    help_print_verb(ctl->out, verb);
    return CTL_OK;
}

static const struct usage usage = {
    .name = "help",
    .purpose = "say what each verb does, or explain one",
    .words = {{.value = "[VERB [COMMAND]]"}},
    .place = WORDS_ANYWHERE,
    .examples = {"help switchover", "help job run"},
};
const struct ctl_verb ctl_help = {&usage, VERB_PRINTS, .run = show_help};
