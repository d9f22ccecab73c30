/* jobs.h - what `mhactl job`, `schedule` and `restart` share. mha4rdb-jobs checks all orders and fills in
 * their defaults (proto/jobs_control.proto). */
#ifndef MHA_CLIENT_CTL_JOBS_H
#define MHA_CLIENT_CTL_JOBS_H

#include "client/ctl/table.h"
#include "client/ctl/verbs.h"
#include "common/base/text.h"
#include "common/status/jobs.h"

/* ---- asking (job_ask.c) ---- */

/* As ctl_ask_whole, but the texts are as they came: print them by job_text.c. With CTL_OK (*reply)->jobs is
 * set. */
enum ctl_exit job_ask_whole(struct ctl *ctl, const Mha__JobsRequest *request, Mha__ControlReply **reply);
/* As ctl_ask; it also prints the reply's warning. */
enum ctl_exit job_ask(struct ctl *ctl, const Mha__JobsRequest *request, Mha__ControlReply **reply);
enum ctl_exit job_ask_add(struct ctl *ctl, Mha__JobOrder *order, Mha__ControlReply **reply);
/* The time by the queue's clock, since this host's may be wrong; by this host's if the queue does not answer. */
uint64_t job_ask_time_us(const struct ctl *ctl);
/* Asks, and prints the reply's message. */
enum ctl_exit job_command(struct ctl *ctl, const Mha__JobsRequest *request);

/* ---- orders from arguments (ctl_job_order.c); false: a mistake, explained on ctl->err ---- */

struct job_order {
    Mha__JobOrder order;  /* points into argv and `input` */
    const char *at, *key; /* set by the caller; NULL: none */
    struct text input;    /* the caller frees it */
};
extern const struct usage_option job_order_options[];
/* `line` takes those. Its words from `first` on are the verb and its arguments; they are changed. */
bool job_order_make(struct ctl *ctl, const struct command_line *line, int first, struct job_order *out);
/* `line` is that of `job put`. */
bool job_order_make_for_worker(struct ctl *ctl, const struct command_line *line, struct job_order *out);
bool job_read_time(const struct ctl *ctl, const char *command, const char *text, uint64_t *at_ms);
/* "-" is ctl->in. */
bool job_read_file(const struct ctl *ctl, const char *path, size_t most, struct text *out);

/* ---- waiting (job_watch.c) ---- */

/* Follows the jobs of `reply` until none can go on by itself, and prints their changes and ends. CTL_OK: all
 * are done. As JSON it prints the reply with their last states, or if `bare` that of its one job. */
enum ctl_exit job_watch(struct ctl *ctl, const Mha__JobsReply *reply, bool bare);
bool job_is_dead_letter(const Mha__JobInfo *job);
void job_print_choices(FILE *out, const Mha__JobInfo *job); /* what can be done with a dead letter */

/* ---- users' text (job_text.c) ---- */

enum job_text_use { JOB_TEXT_LINE, JOB_TEXT_LINES, JOB_TEXT_JSON };
/* Appends valid UTF-8: what is not becomes U+FFFD, and so do control characters, unless it is for JSON.
 * false: something was replaced. */
bool job_text_add(struct text *out, const char *bytes, size_t size, enum job_text_use use);
void job_text_print(FILE *out, const char *bytes, size_t size, enum job_text_use use);
/* `before`, `text` as one line, and a newline. */
void job_print_line(FILE *out, const char *before, const char *text);
/* As table_set, for at most `most` characters of a user's text. */
void job_set_cell(struct table *table, unsigned column, unsigned most, const char *text);

/* ---- tables and details (job_print.c) ---- */

struct job_time {
    char text[40];
};
struct job_time job_time(uint64_t ms); /* "2027-01-03 02:00:00 +01:00", in this process's zone; "-" for 0 */
struct job_title {
    char text[JOBS_ARGS_BYTES_MAX + 256];
};
struct job_title job_title(const Mha__JobOrder *order); /* "script vacuum --all", "tube mail" */
/* As table_add_row, but a full table is printed and begun again. */
void job_add_row(const struct ctl *ctl, struct table *table);
/* A line of details; nothing if the value is empty. */
void job_print_field(const struct ctl *ctl, const char *name, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void job_print_order(const struct ctl *ctl, const Mha__JobOrder *order);
void job_print_block(const struct ctl *ctl, const char *heading, const char *bytes, size_t size);
void job_print(const struct ctl *ctl, const Mha__JobInfo *job);
void job_print_list(const struct ctl *ctl, Mha__JobInfo *const *jobs, size_t count);
void job_print_added(const struct ctl *ctl, const Mha__JobsReply *reply);

/* ---- ctl_job_switch.c ---- */

struct jobs_host;
/* What `job on` prints once it has succeeded. `allow`: its option; NULL: none. */
void job_say_what_is_next(const struct jobs_host *host, const char *allow, struct text *said);
/* With the values of `job on`'s options, each of which may be NULL. ERR_INVALID, and as in jobs_host.h. */
enum error_code job_switch_on(const char *cluster, const char *networks, const char *port,
                              struct jobs_host *host, struct error *err);

/* ---- JSON (job_json.c); new references ---- */

json_t *job_to_json(const Mha__JobInfo *job);
json_t *job_list_to_json(Mha__JobInfo *const *jobs, size_t count);
json_t *job_added_to_json(const Mha__JobsReply *reply);
json_t *job_schedule_to_json(const Mha__Schedule *schedule);

#endif
