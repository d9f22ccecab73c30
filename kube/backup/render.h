/* render.h - the configuration for a `section`, which is spec.backup or spec.restore. Pure. */
#ifndef MHA_KUBE_BACKUP_RENDER_H
#define MHA_KUBE_BACKUP_RENDER_H

#include <jansson.h>

#include "common/base/error.h"
#include "common/base/text.h"
#include "kube/backup/credentials.h"

/* As backup.conf names it. `mount`: where a claim would be. */
void render_repository(const json_t *section, const char *mount, char *out, size_t size);
/* rclone.conf. ERR_INVALID: a key is missing, a value is more than one word, or the endpoint takes no token. */
enum error_code render_remote(const json_t *section, const struct credentials *credentials, struct text *out,
                              struct error *err);
/* Adds what only the service needs to backup.conf. ERR_INVALID: the schedule is wrong and was left out. */
enum error_code render_backup_settings(const json_t *section, const char *engine, struct text *conf,
                                       struct error *err);

#endif
