#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/ctl/jobs.h"
#include "common/base/cron.h"

#define SCRIPTS "/etc/mha4rdb/scripts"

/* $TZ and the link may each be a path. Where /etc/localtime is a copy, Debian has the name beside it. */
static const char *host_zone(char buffer[PATH_MAX])
{
    const char *name = getenv("TZ"), *below;
    FILE *file;

    name = !name ? "/etc/localtime" : name + (name[0] == ':');
    memset(buffer, 0, PATH_MAX);
    if (name[0] == '/' && !strstr(name, "zoneinfo/")) {
        if (readlink(name, buffer, PATH_MAX - 1) < 0 && (file = fopen("/etc/timezone", "re"))) {
            if (fgets(buffer, PATH_MAX, file))
                buffer[strcspn(buffer, " \r\n")] = '\0';
            fclose(file);
        }
        name = buffer;
    }
    below = strstr(name, "zoneinfo/");
    return below ? below + strlen("zoneinfo/") : name[0] ? name : "UTC";
}

/* From here on, times are printed in the schedule's zone. */
static void enter_zone(const Mha__Schedule *schedule)
{
    setenv("TZ", schedule->zone, 1);
}

static void print_next_run(const struct ctl *ctl, const Mha__Schedule *schedule)
{
    enter_zone(schedule);
    if (schedule->paused)
        job_print_field(ctl, "Next run", "none: it is paused");
    else
        job_print_field(ctl, "Next run", "%s (%s)", job_time(schedule->next_ms).text, schedule->zone);
}

static void print_drops(const struct ctl *ctl, const Mha__Schedule *schedule)
{
    static const char *const headings[] = {"DROPPED FROM", "UP TO, BUT NOT", "INSTANTS", "BECAUSE"};
    static struct table table;

    table_start(&table, 4, headings);
    for (size_t i = 0; i < schedule->n_drops; i++) {
        const Mha__ScheduleDrop *drop = schedule->drops[i];

        job_add_row(ctl, &table);
        table_set(&table, 0, CTL_PLAIN, "%s", job_time(drop->first_ms).text);
        table_set(&table, 1, CTL_PLAIN, "%s", job_time(drop->until_ms).text);
        table_set(&table, 2, CTL_PLAIN, "%" PRIu64 "%s", drop->count, drop->at_least ? " or more" : "");
        job_set_cell(&table, 3, 100, drop->why);
    }
    fputc('\n', ctl->out);
    table_print(&table, ctl);
}

/* Only an earlier release can have stored such times. */
static void warn_if_ambiguous(const struct ctl *ctl, const Mha__JobsReply *reply)
{
    struct error err;

    for (size_t i = 0; i < reply->n_schedules; i++)
        if (cron_check(reply->schedules[i]->cron, &err) != ERR_OK)
            job_print_line(ctl->err, "mhactl: warning: ",
                           SPRINTF("schedule %s: %s", reply->schedules[i]->name, err.text));
}

static void print_schedule(const struct ctl *ctl, const Mha__Schedule *schedule)
{
    job_print_field(ctl, "Name", "%s", schedule->name);
    job_print_field(ctl, "When", "%s", schedule->cron);
    print_next_run(ctl, schedule);
    job_print_field(ctl, "Last success", "%s", job_time(schedule->last_success_ms).text);
    job_print_field(ctl, "Trouble", "%s", schedule->trouble);
    if (schedule->dropped)
        job_print_field(ctl, "Dropped", "%" PRIu64 " instant%s", schedule->dropped,
                        schedule->dropped == 1 ? "" : "s");
    job_print_order(ctl, schedule->order);
    job_print_field(ctl, "Missed", "%s", schedule->missed);
    job_print_field(ctl, "Overlap", "%s", schedule->overlap);
    job_print_field(ctl, "By", "%s", schedule->by);
    if (schedule->order)
        job_print_block(ctl, "\nInput:\n", (const char *)schedule->order->payload.data,
                        schedule->order->payload.len);
    if (schedule->n_results > 0) {
        fputc('\n', ctl->out);
        job_print_list(ctl, schedule->results, schedule->n_results);
    }
    if (schedule->n_drops > 0)
        print_drops(ctl, schedule);
}

/* For the requests whose reply has one schedule. */
static enum ctl_exit ask_for_schedule(struct ctl *ctl, const Mha__JobsRequest *request)
{
    Mha__ControlReply *reply;
    enum ctl_exit result = job_ask(ctl, request, &reply);

    if (result != CTL_OK)
        return result;
    if (reply->jobs->n_schedules != 1) {
        result = ctl_fail(ctl, CTL_REFUSED, "mhactl: the response has no such schedule\n");
    } else if (ctl->json) {
        result = ctl_print_json(ctl, job_schedule_to_json(reply->jobs->schedules[0]));
    } else if (jobs_request_only_reads(request)) {
        print_schedule(ctl, reply->jobs->schedules[0]);
    } else {
        job_print_line(ctl->out, "", reply->jobs->message);
        print_next_run(ctl, reply->jobs->schedules[0]);
    }
    warn_if_ambiguous(ctl, reply->jobs);
    control_client_reply_free(reply);
    return result;
}

static bool is_one_cron(const char *word)
{
    return word[0] == '@' || strpbrk(word, " \t");
}

/* Otherwise a misspelt name would only show at night. */
static void warn_if_missing(const struct ctl *ctl, const char *script)
{
    char path[PATH_MAX];

    snprintf(path, sizeof path, SCRIPTS "/%s", script);
    if (access(SCRIPTS, X_OK) == 0 && access(path, F_OK) != 0)
        fprintf(ctl->err,
                "mhactl: warning: %s does not exist on this host; copy it to each host that may run it\n",
                path);
}

static enum ctl_exit set_schedule(struct ctl *ctl, const struct command_line *line)
{
    const char *zone = option_value(line, "zone");
    char **words = line->words;
    Mha__JobsRequest request = MHA__JOBS_REQUEST__INIT;
    Mha__Schedule schedule = MHA__SCHEDULE__INIT;
    struct job_order typed = {0};
    enum ctl_exit result = CTL_USAGE;
    char buffer[PATH_MAX];
    int count = line->word_count;

    if (count < 2 || is_one_cron(words[0]) || !is_one_cron(words[1]))
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl schedule set: %s, as in: mhactl schedule set nightly \"30 2 * * *\" backup\n",
                        count >= 7 && !is_one_cron(words[0]) ? "put the five cron fields in quotes"
                                                             : "give a name, the time and the job");
    schedule.name = words[0];
    schedule.cron = words[1];
    schedule.zone = (char *)(zone ? zone : host_zone(buffer));
    schedule.missed = option_text(line, "missed");
    schedule.overlap = option_text(line, "overlap");
    schedule.order = &typed.order;
    request.action = MHA__JOBS_ACTION__JOBS_SET;
    request.schedule = &schedule;
    if (job_order_make(ctl, line, 2, &typed))
        result = ask_for_schedule(ctl, &request);
    if (result == CTL_OK && jobs_verb_of(typed.order.verb) == JOBS_SCRIPT && !ctl->endpoints)
        warn_if_missing(ctl, typed.order.args[0]);
    text_free(&typed.input);
    return result;
}

static void print_list(const struct ctl *ctl, const Mha__JobsReply *reply)
{
    static const char *const headings[] = {"NAME",         "WHEN", "ZONE",   "NEXT RUN",
                                           "LAST SUCCESS", "JOB",  "TROUBLE"};
    static struct table table;

    table_start(&table, 7, headings);
    for (size_t i = 0; i < reply->n_schedules; i++) {
        const Mha__Schedule *schedule = reply->schedules[i];

        enter_zone(schedule);
        job_add_row(ctl, &table);
        job_set_cell(&table, 0, JOBS_NAME_BYTES_MAX, schedule->name);
        job_set_cell(&table, 1, 40, schedule->cron);
        job_set_cell(&table, 2, 40, schedule->zone);
        table_set(&table, 3, schedule->paused ? CTL_YELLOW : CTL_PLAIN, "%s",
                  schedule->paused ? "paused" : job_time(schedule->next_ms).text);
        table_set(&table, 4, CTL_PLAIN, "%s", job_time(schedule->last_success_ms).text);
        job_set_cell(&table, 5, 40, job_title(schedule->order).text);
        job_set_cell(&table, 6, 100, schedule->trouble);
    }
    table_print(&table, ctl);
}

static enum ctl_exit list_schedules(struct ctl *ctl, const struct command_line *line)
{
    Mha__JobsRequest request = MHA__JOBS_REQUEST__INIT;
    Mha__ControlReply *reply;
    enum ctl_exit result;

    (void)line;
    request.action = MHA__JOBS_ACTION__JOBS_SCHEDULES;
    result = job_ask(ctl, &request, &reply);
    if (result != CTL_OK)
        return result;
    if (ctl->json) {
        json_t *json = json_array();

        for (size_t i = 0; i < reply->jobs->n_schedules; i++)
            json_array_append_new(json, job_schedule_to_json(reply->jobs->schedules[i]));
        result = ctl_print_json(ctl, json);
    } else if (reply->jobs->n_schedules == 0) {
        fprintf(ctl->out, "No schedules.\n");
    } else {
        print_list(ctl, reply->jobs);
    }
    warn_if_ambiguous(ctl, reply->jobs);
    control_client_reply_free(reply);
    return result;
}

static enum ctl_exit by_name(struct ctl *ctl, const struct command_line *line, Mha__JobsAction action)
{
    Mha__JobsRequest request = MHA__JOBS_REQUEST__INIT;

    if (line->word_count != 1 || !line->words[0][0])
        return ctl_fail(ctl, CTL_USAGE, "mhactl %s: give one name; `mhactl schedule list` shows them\n",
                        line->usage->name);
    request.action = action;
    request.name = line->words[0];
    if (action == MHA__JOBS_ACTION__JOBS_PAUSE || action == MHA__JOBS_ACTION__JOBS_REMOVE)
        return job_command(ctl, &request);
    return ask_for_schedule(ctl, &request);
}

static enum ctl_exit show_schedule(struct ctl *ctl, const struct command_line *line)
{
    return by_name(ctl, line, MHA__JOBS_ACTION__JOBS_SCHEDULES);
}

static enum ctl_exit pause_schedule(struct ctl *ctl, const struct command_line *line)
{
    return by_name(ctl, line, MHA__JOBS_ACTION__JOBS_PAUSE);
}

static enum ctl_exit resume_schedule(struct ctl *ctl, const struct command_line *line)
{
    return by_name(ctl, line, MHA__JOBS_ACTION__JOBS_RESUME);
}

static enum ctl_exit remove_schedule(struct ctl *ctl, const struct command_line *line)
{
    return by_name(ctl, line, MHA__JOBS_ACTION__JOBS_REMOVE);
}

static const struct usage_option set_options[] = {
    {"zone", "ZONE", .help = "such as Europe/Berlin; default: this machine's"},
    {"missed", "once|skip",
     .help = "whether runs that fell in an outage are made up for; default: once, but skip for a switchover "
             "or a restart",
     .choices = "once skip"},
    {"overlap", "skip|queue", .help = "what becomes of a run while the last is still open; default: skip",
     .choices = "skip queue"},
    {0}};

static const struct usage set_usage = {
    .name = "schedule set",
    .purpose = "create or replace a schedule",
    .words = {{.value = "NAME"},
              {.value = "CRON", .help = "the five fields of crontab(5) in quotes, or a word such as @daily"},
              {.value = "JOB",
               .help =
                   "script NAME [[--] ARGUMENT...], switchover, restart, compare, backup, verify or prune",
               .choices = "script switchover restart compare backup verify prune"}},
    .place = WORDS_ANYWHERE,
    .options = set_options,
    .shared = job_order_options,
    .examples = {"schedule set nightly \"30 2 * * *\" script tidy -- --days 30"},
};
static const struct ctl_verb set_command = {&set_usage, VERB_ASKS, .run = set_schedule};

static const struct usage list_usage = {
    .name = "schedule list",
    .purpose = "list the schedules",
    .examples = {"schedule list"},
};
static const struct ctl_verb list_command = {&list_usage, VERB_ASKS, .run = list_schedules};

static const struct usage show_usage = {
    .name = "schedule show",
    .purpose = "show a schedule with its last results",
    .words = {{.value = "NAME"}},
    .place = WORDS_ANYWHERE,
    .examples = {"schedule show nightly"},
};
static const struct ctl_verb show_command = {&show_usage, VERB_ASKS, .run = show_schedule};

static const struct usage pause_usage = {
    .name = "schedule pause",
    .purpose = "start no more runs of a schedule for now",
    .words = {{.value = "NAME"}},
    .place = WORDS_ANYWHERE,
    .examples = {"schedule pause nightly"},
};
static const struct ctl_verb pause_command = {&pause_usage, VERB_ASKS, .run = pause_schedule};

static const struct usage resume_usage = {
    .name = "schedule resume",
    .purpose = "end the pause of a schedule",
    .words = {{.value = "NAME"}},
    .place = WORDS_ANYWHERE,
    .examples = {"schedule resume nightly"},
};
static const struct ctl_verb resume_command = {&resume_usage, VERB_ASKS, .run = resume_schedule};

static const struct usage remove_usage = {
    .name = "schedule remove",
    .purpose = "remove a schedule",
    .words = {{.value = "NAME"}},
    .place = WORDS_ANYWHERE,
    .examples = {"schedule remove nightly"},
};
static const struct ctl_verb remove_command = {&remove_usage, VERB_ASKS, .run = remove_schedule};

static const struct ctl_verb *const commands[] = {
    &set_command, &list_command, &show_command, &pause_command, &resume_command, &remove_command, NULL};
static const struct usage usage = {.name = "schedule", .purpose = "run a job regularly"};
const struct ctl_verb ctl_schedule = {&usage, VERB_ASKS, .commands = commands};
