/* commands.h - how to find out, without running them, whether the commands that start, stop and kill the server
 * would be allowed. Pure.
 *
 * A question takes the way of its command: through mha4rdb-server.socket, or polkit. Both decide before systemd
 * looks at the job, so each job is requested in a mode that is invalid for it, and the words of the refusal tell
 * how far the request came. Of any other program it can only be seen whether it may be run. */
#ifndef MHA_API_TRIES_COMMANDS_H
#define MHA_API_TRIES_COMMANDS_H

#include "common/base/remedy.h"
#include "db/settings.h"

#define COMMAND_QUESTIONS_MAX 16
#define COMMAND_ARGUMENTS_MAX 10

/* In the order in which they are asked. */
enum command_ask { ASK_PROGRAM, ASK_START, ASK_LOADED, ASK_STOP, ASK_KILL };

struct command_question {
    enum command_ask ask;
    const char *key; /* of the first setting that it comes from: "start" */
    char program[DB_PATH_BYTES];
    char unit[DB_TEXT_BYTES]; /* "" with ASK_PROGRAM */
    bool
        by_polkit; /* the command is none for agent/systemctl/request.h, so the question must be none either */
    bool of_user;  /* systemctl --user */
};

/* Returns how many. A line that needs a shell to be understood is left out. So is stopping and killing by
 * systemctl, unless an ASK_START comes first: only its answer shows that this systemctl heeds the mode.
 * `partly`: nothing is asked about some command. */
unsigned commands_list_questions(const struct db_settings *settings,
                                 struct command_question out[COMMAND_QUESTIONS_MAX], bool *partly);
/* Not for ASK_PROGRAM. It points into `question`. */
void commands_word_question(const struct command_question *question, const char *argv[COMMAND_ARGUMENTS_MAX]);

enum command_answer {
    ANSWER_ALLOWED,
    ANSWER_REFUSED,
    ANSWER_NOT_UNDERSTOOD, /* this is no systemd that can be asked in this way: ask it nothing more */
};

/* By the exit status and all that was printed. `question` is the first of `count` that are still open. Fills
 * `remedy`, with "" if the cause has no name. */
enum command_answer commands_judge_answer(const struct command_question *question, unsigned count, int status,
                                          const char *said, char remedy[REMEDY_BYTES]);

#endif
