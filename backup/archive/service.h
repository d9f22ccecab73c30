/* service.h - the backup service of a database host, and the commands that concern it.
 *
 * Its loop watches the agent and reports to it. next.h decides what is due; workers (worker.h) do it. */
#ifndef MHA_BACKUP_ARCHIVE_SERVICE_H
#define MHA_BACKUP_ARCHIVE_SERVICE_H

#include "backup/base/command.h"

command_run backup_serve;
/* mhactl backup now */
command_run backup_now;
/* mhactl backup off; may be repeated. */
command_run backup_off;

/* Makes this host's service, if it runs, read the repository again. */
void service_notify(const struct backup_settings *settings);
/* Ends the service, if it runs, and waits for that. For one that systemd did not start. */
enum error_code service_stop(const struct backup_settings *settings, struct error *err);

#endif
