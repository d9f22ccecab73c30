/* verbs.h - the table of mhactl's verbs. Each row stands beside its code, in ctl_<verb>.c. */
#ifndef MHA_CLIENT_CTL_VERBS_H
#define MHA_CLIENT_CTL_VERBS_H

#include "client/ctl/ctl.h"
#include "common/usage/command_line.h"

enum ctl_verb_kind {
    VERB_ASKS,       /* an agent, on this host or through --endpoints */
    VERB_LOCAL,      /* it acts on this host, and refuses --endpoints */
    VERB_PRINTS,     /* a fixed text; no common option may follow it */
    VERB_HANDS_OVER, /* another program reads its arguments: `run` gets them all as words */
};

struct ctl_verb {
    const struct usage *usage;
    enum ctl_verb_kind kind;
    /* NULL: one of `commands` must follow or, for a command, its verb hands it over. */
    enum ctl_exit (*run)(struct ctl *ctl, const struct command_line *line);
    const struct ctl_verb *const *commands; /* as "job run" is of "job"; ends with NULL; NULL: none */
};

extern const struct ctl_verb ctl_backup, ctl_certificate, ctl_check, ctl_completion, ctl_config, ctl_failover,
    ctl_help, ctl_history, ctl_init, ctl_invite, ctl_job, ctl_join, ctl_key, ctl_leave, ctl_list,
    ctl_maintenance, ctl_member, ctl_pause, ctl_priority, ctl_rebuild, ctl_reinit, ctl_restart, ctl_restore,
    ctl_resume, ctl_schedule, ctl_service, ctl_setup, ctl_status, ctl_switchover, ctl_trust, ctl_verify,
    ctl_version, ctl_vip;
extern const struct ctl_verb ctl_client_config;
/* Commands that are in another file than their verb. */
extern const struct ctl_verb ctl_job_enqueue, ctl_job_work, ctl_job_on, ctl_job_off, ctl_key_status,
    ctl_key_rotate, ctl_key_add, ctl_key_finish, ctl_key_cancel, ctl_key_arbiter, ctl_service_serve;

struct ctl_task {
    const char *title;
    const struct ctl_verb *verbs[8]; /* ends with NULL */
};
extern const struct ctl_task ctl_tasks[]; /* ends with title NULL */

/* Counts through the verbs, each followed by its commands; NULL after the last. */
const struct ctl_verb *ctl_verb_at(unsigned index);
/* The verb or command that the first one or two words name; *used says how many. NULL: there is none,
 * as already explained on ctl->err. */
const struct ctl_verb *ctl_find_verb(const struct ctl *ctl, int argc, char **argv, int *used);

/* They may stand before the verb and behind it. The list ends with name NULL. */
extern const struct usage_option ctl_common_options[];
/* Puts one of those into *ctl. false: a mistake, already explained on ctl->err. */
bool ctl_take_common(struct ctl *ctl, const struct usage_option *option, const char *value);
/* The `check` of an option that takes milliseconds. */
enum error_code ctl_check_ms(const char *name, const char *value, struct error *err);
/* The value of such an option; 0: not given. */
uint32_t ctl_option_ms(const struct command_line *line, const char *name);

/* Reads what follows the name of `verb` into *line and *ctl. false: a mistake, already explained. */
bool ctl_read_line(struct ctl *ctl, const struct ctl_verb *verb, int argc, char **argv,
                   struct command_line *line);
/* Reads and runs a command line from its verb on. `argv` may be changed. */
enum ctl_exit ctl_run(struct ctl *ctl, int argc, char **argv);
/* For a word that the verb cannot use: complains as if it were missing. */
enum ctl_exit ctl_refuse_words(const struct ctl *ctl, const struct command_line *line);

void help_print_overview(FILE *out); /* ctl_help.c */
void help_print_verb(FILE *out, const struct ctl_verb *verb);
/* Becomes mha4rdb-backup with that command and these arguments; returns only if it cannot. ctl_backup.c */
enum ctl_exit ctl_hand_over(const struct ctl *ctl, const char *command, int argc, char *const *argv);

#endif
