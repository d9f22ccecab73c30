/* command_line.h - reads the arguments of a command by its description (usage.h).
 *
 * An option is "--name", "--name VALUE", "--name=VALUE", "-l VALUE" or "-lVALUE". */
#ifndef MHA_USAGE_COMMAND_LINE_H
#define MHA_USAGE_COMMAND_LINE_H

#include "common/usage/usage.h"

#define COMMON_OPTIONS_MAX 8
#define OPTION_VALUES_MAX 32

/* What holds for all commands of a program. */
struct command_line_rules {
    /* Further options, ending with name NULL; NULL: none. A command's own one of the same name hides it. */
    const struct usage_option *common;
    /* All commands of a program whose users rely on the manners of getopt(3), ending with NULL; else NULL. A
     * name may then be cut short while no other option of theirs begins alike, only words follow "--",
     * and no value may be empty. */
    const struct usage *const *like_getopt;
};

/* What was given for one option: the last value, or all if it repeats. That of a flag is "". */
struct option_values {
    const struct usage_option *option;
    unsigned count;
    const char *values[OPTION_VALUES_MAX];
};

/* All texts point into the arguments. */
struct command_line {
    const struct usage *usage;
    char **words;
    int word_count;
    struct option_values options[USAGE_OPTIONS_MAX + COMMON_OPTIONS_MAX];
    unsigned option_count;
};

/* `argv` is what follows the command's name. Only WORDS_ANYWHERE changes it, by moving the words to its
 * beginning. ERR_INVALID: a mistake. */
enum error_code command_line_read(struct command_line *line, const struct usage *usage,
                                  const struct command_line_rules *rules, int argc, char **argv,
                                  struct error *err);

bool command_line_takes(const struct command_line *line, const char *name);
/* For these, the command must take the option. */
const struct option_values *option_values(const struct command_line *line, const char *name);
bool option_is_given(const struct command_line *line, const char *name);
char *option_value(const struct command_line *line, const char *name); /* NULL: not given */
char *option_text(const struct command_line *line, const char *name);  /* "": not given */

#endif
