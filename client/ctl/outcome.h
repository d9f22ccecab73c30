/* outcome.h - the one JSON object with which a verb that changes this host ends, whether or not it fails. */
#ifndef MHA_CLIENT_CTL_OUTCOME_H
#define MHA_CLIENT_CTL_OUTCOME_H

#include "client/ctl/verbs.h"

/* Calls `run`. With -o json, all that it prints goes to standard error, and the object follows: "changed" and
 * "steps" (changes.h), "dry_run", "error" and what outcome_add has added. The verb must have --dry-run. */
enum ctl_exit outcome_run(struct ctl *ctl, const struct command_line *line,
                          enum ctl_exit (*run)(struct ctl *ctl, const struct command_line *line));
/* Takes `fields`, an object, over. Without -o json they are dropped. */
void outcome_add(const struct ctl *ctl, json_t *fields);

#endif
