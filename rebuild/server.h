/* server.h - the own server: reached, stopped, started. */
#ifndef MHA_REBUILD_SERVER_H
#define MHA_REBUILD_SERVER_H

#include "db/server_process.h"
#include "rebuild/kind.h"
#include "rebuild/rebuild_run.h"

/* Connected, if it listens; else ERR_IO. */
enum error_code server_probe(struct rebuild_run *run, struct query *own, struct error *err);
/* Connected, after a start (settings.start) if nothing listens. */
enum error_code server_reach(struct rebuild_run *run, struct query *own, struct error *err);
/* Down for certain: settings.stop, then settings.kill. `own` is closed. */
enum error_code server_stop(struct rebuild_run *run, struct query *own, struct error *err);
/* The process that listens now, so that its end is seen whatever comes after it. */
enum error_code server_watch(struct rebuild_run *run, struct server_process *process, struct error *err);
/* Waits for its end, and detaches. */
enum error_code server_wait_end(struct rebuild_run *run, struct server_process *process, struct error *err);
/* After a step that took it down: settings.start, unless it comes up by itself. */
enum error_code server_start(struct rebuild_run *run, struct query *own, struct error *err);
/* ERR_REFUSED if a server whose data directory is `runs_in` does not use `filled`, where its new files go.
 * Its old data would be given their position. Either may be "": not known. */
enum error_code server_check_directory(const char *runs_in, const char *filled, struct error *err);

#endif
