/* adopt.h - the backup.conf that `backup init` writes, and the settings that it takes from elsewhere.
 *
 * Whichever host is the primary prunes by its own file. So a new host must not start with the default
 * retention: it would remove the copies that the cluster has been keeping. */
#ifndef MHA_BACKUP_ADOPT_H
#define MHA_BACKUP_ADOPT_H

#include "backup/repository/repository.h"
#include "control.pb-c.h"

struct keeping {
    unsigned days, monthly; /* days 0: unknown */
};

/* What the newest copy with a sound manifest records. */
enum error_code adopt_from_repository(struct repository *repository, struct keeping *out, struct error *err);
/* The longest that another host reports. `keeping` is left alone if none does. */
void adopt_from_cluster(const Mha__StatusReply *status, struct keeping *keeping);
/* Edits the text of backup.conf, which may be empty. Its own retention comes before `keeping`, and `settings`
 * gets the outcome. */
void adopt_settings(struct text *text, struct backup_settings *settings, struct keeping keeping);
/* For the second repository, as it becomes the first: its storage's certificates, and the longer retention. */
void adopt_from_second(struct text *text, struct backup_settings *settings,
                       const struct backup_settings *second);

#endif
