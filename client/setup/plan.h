/* plan.h - the steps of a plan. Each is whole by itself: a plan that was interrupted is made again, and has
 * what is left. */
#ifndef MHA_CLIENT_SETUP_PLAN_H
#define MHA_CLIENT_SETUP_PLAN_H

#include "client/setup/host/files.h"
#include "client/setup/server.h"
#include "client/setup/setup.h"
#include "common/base/data_dir.h"

enum step_kind {
    STEP_FILE,        /* `text` into `path` */
    STEP_REMOVE,      /* the file `path` */
    STEP_STATEMENTS,  /* `text` to the server */
    STEP_AT_PRIMARY,  /* `text` to the plan's `primary` */
    STEP_COMMAND,     /* `text`: words with single blanks between them, each plain or QUOTED(SHELL) */
    STEP_RESTART,     /* likewise, for the server; if it does not start, its option file is put back first */
    STEP_DISABLE,     /* of the unit `path`: its start at boot, which is kept for setup_undo */
    STEP_CERTIFICATE, /* a new one in `path`, for the user `text` (certificate.h) */
    STEP_KEY,         /* `text` into `path`, which then belongs to `reader` alone */
    STEP_READ,        /* `reader` opens the files that the lines of `text` name */
};

struct step {
    enum step_kind kind;
    char why[512]; /* a line for people */
    char path[SETUP_PATH_BYTES];
    char *text;
    char *before; /* what `path` holds now, to be put back if the server does not restart; NULL: not kept */
    enum file_manner manner;
    const char
        *reader; /* not NULL: the file may hold secrets, is not shown, and if new is for this user only */
};

#define PLAN_STEPS_MAX 48

struct setup_plan {
    struct setup_host host;
    struct server_login primary;
    const struct db_profile *profile; /* as setup_profile; NULL in a plan for leaving */
    unsigned count;
    struct step steps[PLAN_STEPS_MAX];
    bool failed; /* no memory */

    struct text notices;   /* one on each line (notice.h) */
    unsigned carried_port; /* the server's port afterwards; 0: host.port */
    bool carries;          /* it gets settings of the primary's, which takes a restart */
    bool holds_data;       /* the server has a user's data, or could not be asked */
};

/* Takes the text over, and leaves `text` empty. */
void plan_add(struct setup_plan *plan, enum step_kind kind, const char *why, const char *path,
              struct text *text);
void plan_add_command(struct setup_plan *plan, enum step_kind kind, const char *why, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* Among the changes (changes.h), if it is one. */
void step_note(const struct step *step);

/* The server's user if its settings have named `path`, else 0: `named_by` of foreign.h. */
uid_t plan_named_by(const struct setup_plan *plan, const char *path);
/* Before the first step: whether each file may be written. ERR_REFUSED, ERR_IO. */
enum error_code plan_check_files(const struct setup_plan *plan, struct error *err);
/* What `path` will hold after the steps so far. ERR_IO, ERR_REFUSED. */
enum error_code plan_read(const struct setup_plan *plan, const char *path, struct text *text,
                          struct error *err);
/* As plan_add with STEP_FILE, for an edit of the operator's file: no step if nothing changes, and a dry run
 * shows only the lines that do. */
void plan_write(struct setup_plan *plan, const char *why, const char *path, struct text *text);
/* As plan_add, for ALTER SYSTEM or RESET PERSIST. A failed restart undoes only the former. */
void plan_persist(struct setup_plan *plan, const char *why, struct text *statements);

struct rendering; /* render.h */
typedef void (*renderer)(const struct rendering *rendering, bool sample, struct text *text);
/* The file that is there with the spec's values, or the sample with them. *content: what it will be. */
enum error_code plan_file(struct setup_plan *plan, const struct rendering *rendering, const char *path,
                          const char *sample, renderer render, const char *why, struct text *content,
                          struct error *err);
/* Enables and starts those of `units` (ends with NULL) that need it. */
void plan_enable(struct setup_plan *plan, const char *const *units, const char *why);

/* After `unit` failed to start: puts the server's own last error into `err`, if the journal has one. */
void setup_name_reason(const char *unit, struct error *err);

#define SETUP_IDENTITY AGENT_DATA_DIR "/" IDENTITY_FILE /* it exists once the agent has run */

/* ---- what was there before (undo_log.c) ---- */

/* Before `path` is written: a copy of what stands there, or a note that there was nothing. Once: a later call
 * keeps the first. */
enum error_code undo_log_file(const char *path, uid_t named_by, struct error *err);
/* Whether there was nothing at `path` before. */
bool undo_log_made(const char *path);
/* That systemd started `unit` at boot. */
enum error_code undo_log_unit(const char *unit, struct error *err);
/* Calls back for each, the newest first. `copy`: where the old content is; NULL: there was no such file. */
struct undo_log_visitor {
    enum error_code (*file)(void *context, const char *path, const char *copy, struct error *err);
    enum error_code (*unit)(void *context, const char *unit, struct error *err);
    void *context;
};
enum error_code undo_log_visit(const struct undo_log_visitor *visitor, struct error *err);
void undo_log_forget(void);

#endif
