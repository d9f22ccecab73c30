/* The steps carried out. */
#include <string.h>
#include <unistd.h>

#include "client/setup/encryption.h"
#include "client/setup/host/certificate.h"
#include "client/setup/mysql/settings.h"
#include "client/setup/plan.h"
#include "client/setup/server.h"
#include "common/base/run.h"

#define COMMAND_MS 120000 /* a first start of MySQL makes its data directory */
#define WORDS_MAX 16

/* Cuts the next word off, in place, and undoes QUOTED(SHELL). NULL: there is none. */
static const char *take_word(char **rest)
{
    char *word = *rest, *in = word, *out = word;

    if (!word)
        return NULL;
    for (bool quoted = false; *in && (quoted || *in != ' '); in++)
        if (*in == '\'')
            quoted = !quoted;
        else
            *out++ = !quoted && in[0] == '\\' && in[1] == '\'' ? *++in : *in;
    *rest = *in ? in + 1 : NULL;
    *out = '\0';
    return word;
}

static enum error_code run_words(const char *command, struct error *err)
{
    char line[1024];
    const char *words[WORDS_MAX + 1] = {NULL};
    char *rest = line;
    unsigned count = 0;

    snprintf(line, sizeof line, "%s", command);
    while (count < WORDS_MAX && (words[count] = take_word(&rest)))
        count++;
    words[WORDS_MAX] = NULL;
    return run_capture(words, NULL, COMMAND_MS, NULL, err);
}

/* PostgreSQL's level follows a prefix of any form, and ends at the line's first ":  ". Brackets around a word are
 * MySQL's level, and a tab continues a message. */
static const char *find_fatal(const char *line)
{
    const char *end = memmem(line, strcspn(line, "\n"), ":  ", 3), *bracket = line + strcspn(line, "[\n");

    if (!end || end - line < 5 || line[0] == '\t' || text_after(bracket, "[Warning] ") ||
        text_after(bracket, "[Note] "))
        return NULL;
    return text_after(end - 5, "FATAL:  ");
}

/* systemctl names only the unit: the reason is what the server logged last, where that went to the journal.
 */
void setup_name_reason(const char *unit, struct error *err)
{
    struct text said = {0};
    const char *reason = NULL;

    if (run_capture(ARGV("journalctl", "--unit", unit, "--lines", "50", "--output", "cat", "--no-pager"),
                    NULL, RUN_QUERY_MS, &said, NULL) == ERR_OK)
        for (const char *line = said.data; line && *line; line = text_next_line(line)) {
            const char *error = text_after(line + strcspn(line, "[\n"), "[ERROR] "); /* its first bracket */

            if (error && !memmem(error, strcspn(error, "\n"), "Aborting", 8))
                reason = error;
        }
    for (const char *line = said.data; line && *line; line = text_next_line(line))
        if (find_fatal(line))
            reason = find_fatal(line);
    if (reason)
        error_set(err, err->code, "%.*s", (int)strcspn(reason, "\n"), reason);
    text_free(&said);
}

static enum error_code put_back_file(void *options_file, const char *path, const char *copy,
                                     struct error *err)
{
    struct text old = {0};
    enum error_code code = ERR_OK;

    if (strcmp(path, options_file) != 0)
        return ERR_OK;
    if (!copy)
        foreign_remove(path, 0, NULL);
    else if ((code = file_read(copy, &old, err)) == ERR_OK)
        code = file_write(path, old.data, FILE_PUBLIC, err);
    text_free(&old);
    return code;
}

/* No agent will start the server at the next boot. */
static enum error_code enable_unit(void *context, const char *unit, struct error *err)
{
    (void)context;
    return run_capture(ARGV("systemctl", "enable", unit), NULL, RUN_QUERY_MS, NULL, err);
}

/* Plugins that INSTALL PLUGIN has left stand in no option file: only a running server shows them. One that is
 * refused is left as it was found: stopped, with its old options. */
static enum error_code check_started(const struct setup_host *host, const struct undo_log_visitor *put_back,
                                     struct error *err)
{
    struct server_facts facts = {0};
    struct error second;
    enum error_code code;

    if (host->server != &db_mysql)
        return ERR_OK;
    code = server_ask(host, "SHOW GLOBAL VARIABLES;", &facts.variables, err);
    if (code == ERR_OK && (code = settings_check_plugins(host->server, &facts, err)) != ERR_OK) {
        if (undo_log_visit(put_back, &second) == ERR_OK &&
            run_capture(ARGV("systemctl", "stop", host->unit), NULL, COMMAND_MS, NULL, &second) == ERR_OK)
            error_prefix(err, "the server is stopped again, and has its old options");
        else
            error_prefix(err, "the server still runs with the new options (%.100s)", second.text);
    }
    server_facts_free(&facts);
    return code;
}

/* Restores as much as it can of what the steps before `step` changed in the server's options. */
static bool restore_options(const struct setup_plan *plan, const struct step *step,
                            const struct undo_log_visitor *put_back, struct error *err)
{
    bool restored = true;

    while (step > plan->steps)
        if ((--step)->before && file_write_named(step->path, plan_named_by(plan, step->path), step->before,
                                                 FILE_PUBLIC, NULL, err) != ERR_OK)
            restored = false;
    return undo_log_visit(put_back, err) == ERR_OK && restored;
}

/* A server that does not start with the new options gets its old ones, so that the service is back. */
static enum error_code restart_with_new_options(const struct setup_plan *plan, const struct step *step,
                                                struct error *err)
{
    const struct undo_log_visitor visitor = {put_back_file, enable_unit, (char *)plan->host.options_file};
    const char *unit = plan->host.unit;
    struct error restoring, starting;
    bool restored, runs;

    if (run_words(step->text, err) == ERR_OK)
        return plan->host.runs ? ERR_OK : check_started(&plan->host, &visitor, err);
    setup_name_reason(unit, err);
    encryption_explain(&plan->host, err);
    if (access(SETUP_IDENTITY, F_OK) == 0) /* without our options a member would start writable */
        return error_prefix(err, "the server does not start");
    restored = restore_options(plan, step, &visitor, &restoring);
    /* The failed starts may have used up the unit's start limit. */
    run_capture(ARGV("systemctl", "reset-failed", unit), NULL, RUN_QUERY_MS, NULL, NULL);
    runs = run_capture(ARGV("systemctl", "restart", unit), NULL, COMMAND_MS, NULL, &starting) == ERR_OK;
    if (!restored)
        return error_prefix(
            err, "the server is %s, and setup could not undo all its changes (%.150s). The first failure",
            runs ? "running again" : "down", restoring.text);
    if (runs)
        return error_prefix(
            err, "the server does not start with the new options, and is running again with the old ones");
    setup_name_reason(unit, &starting);
    return error_prefix(
        err, "the server is down: removing the new options did not help (%.150s). The first failure",
        starting.text);
}

static enum error_code read_files_as(const char *user, const char *paths, struct error *err)
{
    for (const char *line = paths; line && *line; line = text_next_line(line)) {
        const char *path = SPRINTF("%.*s", (int)strcspn(line, "\n"), line);

        if (run_capture(ARGV("runuser", "-u", user, "--", "head", "-c", "0", path), NULL, RUN_QUERY_MS, NULL,
                        err) != ERR_OK)
            return error_prefix(err, "the user %s cannot read %s; correct its owner or mode, or its folder's",
                                user, path);
    }
    return ERR_OK;
}

static enum error_code do_step(const struct setup_plan *plan, const struct step *step, struct error *err)
{
    uid_t named_by = plan_named_by(plan, step->path);

    switch (step->kind) {
    case STEP_FILE:
        TRY(undo_log_file(step->path, named_by, err));
        return file_write_named(step->path, named_by, step->text, step->manner, step->reader, err);
    case STEP_CERTIFICATE:
        TRY(undo_log_file(step->path, named_by, err));
        return certificate_create(step->path, step->text, plan->host.node, err);
    case STEP_KEY:
        TRY(undo_log_file(step->path, named_by, err));
        return certificate_save(step->path, step->reader, step->text, err);
    case STEP_READ:
        return read_files_as(step->reader, step->text, err);
    case STEP_REMOVE:
        return foreign_remove(step->path, named_by, err);
    case STEP_STATEMENTS:
        return server_ask(&plan->host, step->text, NULL, err);
    case STEP_AT_PRIMARY:
        return server_ask_primary(&plan->host, &plan->primary, step->text, NULL, err);
    case STEP_COMMAND:
        return run_words(step->text, err);
    case STEP_RESTART:
        return restart_with_new_options(plan, step, err);
    case STEP_DISABLE:
        TRY(undo_log_unit(step->path, err));
        return run_words(step->text, err);
    }
    return ERR_OK;
}

static void print_progress(const struct setup_plan *plan, unsigned i, FILE *out)
{
    const struct step *step = &plan->steps[i];
    const char *verb = step->kind == STEP_REMOVE    ? "remove"
                       : step->kind == STEP_DISABLE ? "disable"
                                                    : "write";

    fprintf(out, "[%u/%u] ", i + 1, plan->count);
    if (step->path[0])
        fprintf(out, "%s %s (%s)\n", verb, step->path, step->why);
    else
        fprintf(out, "%s\n", step->why);
    fflush(out);
}

enum error_code setup_do(const struct setup_plan *plan, FILE *progress, struct error *err)
{
    for (unsigned i = 0; i < plan->count; i++) {
        const struct step *step = &plan->steps[i];
        if (progress)
            print_progress(plan, i, progress);
        step_note(step);
        TRY(do_step(plan, step, err));
    }
    return ERR_OK;
}
