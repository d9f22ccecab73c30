/* survey.h - a worker's look at the repository and at the agent. Calls block. */
#ifndef MHA_BACKUP_ARCHIVE_SURVEY_H
#define MHA_BACKUP_ARCHIVE_SURVEY_H

#include "backup/archive/next.h"
#include "backup/base/command.h"

/* Checks the owner, and reads the end of the newest line; its number is 0 if there is none. Free it in every
 * case. */
enum error_code survey_newest_line(struct repository *repository, struct line *out, struct error *err);
/* Also fails if this host could not pack a piece or write to the directory, so that a replica finds out before it
 * is promoted. Records a missing file as a failed verification. `out` holds the previous survey, or is zeroed. */
enum error_code survey_repository(const struct backup_settings *settings, struct survey *out,
                                  struct error *err);
/* *reply, which `view` points into, replaces the one that was there, and is the caller's. The view has a self with
 * a database. */
enum error_code survey_agent(const struct command *command, Mha__ControlReply **reply,
                             struct status_view *view, struct error *err);

#endif
