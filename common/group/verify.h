/* verify.h - `--verify-store DIR` of the agent and the arbiter: what a stopped member's directory holds. */
#ifndef MHA_GROUP_VERIFY_H
#define MHA_GROUP_VERIFY_H

#include <stdio.h>

#include "common/base/error.h"

enum group_verify_result {
    GROUP_VERIFY_SOUND = 0,
    GROUP_VERIFY_DAMAGED = 1,
    GROUP_VERIFY_NOT_CHECKED = 2, /* in use, not there, not a member's, not readable */
};

/* Prints the contents, or on `errors` why not: file, byte, what and remedy. Changes nothing. Returns an enum
 * group_verify_result, which is the program's exit status. */
int group_verify_store(const char *dir, FILE *out, FILE *errors);

/* ERR_REFUSED: `dir` belongs to another cluster or node; the text names both. What else may be wrong there,
 * or that it is not there yet or cannot be read, is ERR_OK: start-up reports it. */
enum error_code group_check_owner(const char *dir, const char *cluster, const char *node, struct error *err);

#endif
