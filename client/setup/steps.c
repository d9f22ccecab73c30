/* The list of steps, and how it is shown. */
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/setup/changes.h"
#include "client/setup/host/units.h"
#include "client/setup/plan.h"
#include "client/setup/postgres/postgresql.h"
#include "common/base/quote.h"
#include "common/base/secret.h"

void plan_add(struct setup_plan *plan, enum step_kind kind, const char *why, const char *path,
              struct text *text)
{
    struct step *step = &plan->steps[plan->count];

    if (text->failed || plan->count == PLAN_STEPS_MAX) {
        plan->failed = true;
        text_free(text);
        return;
    }
    *step = (struct step){.kind = kind, .text = text->data};
    snprintf(step->why, sizeof step->why, "%s", why);
    snprintf(step->path, sizeof step->path, "%s", path);
    *text = (struct text){0};
    plan->count++;
}

void plan_add_command(struct setup_plan *plan, enum step_kind kind, const char *why, const char *format, ...)
{
    struct text text = {0};
    va_list arguments;

    va_start(arguments, format);
    if (vasprintf(&text.data, format, arguments) < 0)
        text = (struct text){.failed = true};
    va_end(arguments);
    plan_add(plan, kind, why, "", &text);
}

uid_t plan_named_by(const struct setup_plan *plan, const char *path)
{
    return postgresql_has_named(&plan->host, path) ? plan->host.postgresql.uid : 0;
}

enum error_code plan_check_files(const struct setup_plan *plan, struct error *err)
{
    for (const struct step *step = plan->steps; step < plan->steps + plan->count; step++)
        if (step->kind == STEP_FILE)
            TRY(foreign_check(step->path, plan_named_by(plan, step->path), err));
    return ERR_OK;
}

enum error_code plan_read(const struct setup_plan *plan, const char *path, struct text *text,
                          struct error *err)
{
    for (unsigned i = plan->count; i-- > 0;)
        if (plan->steps[i].kind == STEP_FILE && strcmp(plan->steps[i].path, path) == 0) {
            text_add(text, "%s", plan->steps[i].text);
            return ERR_OK;
        }
    return foreign_read(path, plan_named_by(plan, path), text, err);
}

void plan_write(struct setup_plan *plan, const char *why, const char *path, struct text *text)
{
    struct text before = {0};
    bool there = plan_read(plan, path, &before, NULL) == ERR_OK && !before.failed;

    if (!there || text->failed || strcmp(before.data, text->data) != 0) {
        plan_add(plan, STEP_FILE, why, path, text);
        if (there && !plan->failed)
            plan->steps[plan->count - 1].before = strdup(before.data);
    }
    text_free(&before);
    text_free(text);
}

void plan_persist(struct setup_plan *plan, const char *why, struct text *statements)
{
    char path[2 * SETUP_PATH_BYTES] = "";
    struct text before = {0};

    if (plan->host.server == &db_postgresql)
        snprintf(path, sizeof path, "%s/postgresql.auto.conf", plan->host.postgresql.data);
    plan_add(plan, STEP_STATEMENTS, why, path, statements);
    if (!plan->failed && path[0] && foreign_read(path, plan_named_by(plan, path), &before, NULL) == ERR_OK)
        plan->steps[plan->count - 1].before = before.data;
    else
        text_free(&before);
}

enum error_code plan_file(struct setup_plan *plan, const struct rendering *rendering, const char *path,
                          const char *sample, renderer render, const char *why, struct text *content,
                          struct error *err)
{
    bool there = access(path, F_OK) == 0;
    struct text text = {0}, old = {0};
    enum error_code code = there ? foreign_read(path, 0, &text, err) : file_read_sample(sample, &text, err);

    if (code == ERR_OK) {
        if (there)
            text_add(&old, "%s", text.data);
        render(rendering, !there, &text);
        if (content && !text.failed)
            text_add(content, "%s", text.data);
        if (text.failed || !there || strcmp(old.data, text.data) != 0)
            plan_add(plan, STEP_FILE, why, path, &text);
    }
    text_free(&text);
    text_free(&old);
    return code;
}

void plan_enable(struct setup_plan *plan, const char *const *units, const char *why)
{
    char list[512] = "";

    for (; *units; units++)
        if (!unit_is(*units, "UnitFileState", "enabled") || !unit_is(*units, "ActiveState", "active"))
            text_append(list, sizeof list, " %s", *units);
    if (list[0])
        plan_add_command(plan, STEP_COMMAND, why, "systemctl enable --now%s", list);
}

void setup_plan_free(struct setup_plan *plan)
{
    if (!plan)
        return;
    for (unsigned i = 0; i < plan->count; i++) {
        if (plan->steps[i].text)
            explicit_bzero(plan->steps[i].text, strlen(plan->steps[i].text));
        free(plan->steps[i].text);
        free(plan->steps[i].before);
    }
    text_free(&plan->notices);
    explicit_bzero(&plan->primary, sizeof plan->primary);
    free(plan);
}

unsigned setup_plan_steps(const struct setup_plan *plan)
{
    return plan->count;
}

static void print_text(const char *text, const char *indent, FILE *out)
{
    char *shown = strdup(text);

    if (!shown)
        return;
    secret_hide(shown, false);
    for (const char *line = shown; *line;) {
        size_t length = strcspn(line, "\n");
        fprintf(out, "%s%.*s\n", length ? indent : "", (int)length, line);
        line += length + (line[length] == '\n');
    }
    free(shown);
}

static bool has_line(const char *text, const char *line)
{
    for (const char *at = text; (at = strstr(at, line)); at++)
        if ((at == text || at[-1] == '\n') && strchr("\n", at[strlen(line)]))
            return true;
    return false;
}

/* The lines of `text` that `other` lacks. Rules for LDAP and RADIUS hold secrets that we do not know. */
static void print_difference(const char *text, const char *other, const char *indent, FILE *out)
{
    char *copy = strdup(text);

    for (char *rest = copy, *line; (line = strsep(&rest, "\n"));)
        if (line[0] && !has_line(other, line))
            print_text(strcasestr(line, "passw") || strcasestr(line, "secret")
                           ? "(a line that may hold a secret)"
                           : line,
                       indent, out);
    free(copy);
}

void step_note(const struct step *step)
{
    if (step->kind != STEP_READ)
        changes_note("%s%s%s", step->path, step->path[0] ? ": " : "", step->why);
}

void setup_print(const struct setup_plan *plan, FILE *out)
{
    for (unsigned i = 0; i < plan->count; i++) {
        const struct step *step = &plan->steps[i];
        step_note(step);
        fprintf(out, "%s# %s\n", i ? "\n" : "", step->why);
        switch (step->kind) {
        case STEP_FILE:
            if (step->reader) {
                fprintf(out, "%s (not shown, as it may hold passwords)\n", step->path);
                break;
            }
            if (step->before) {
                fprintf(out, "%s:\n", step->path);
                print_difference(step->before, step->text, "  - ", out);
                print_difference(step->text, step->before, "  + ", out);
                break;
            }
            fprintf(out, "%s, %s:\n", step->path,
                    step->manner == FILE_SECRET ? "mode 0640, group mha4rdb" : "mode 0644");
            print_text(step->text, "    ", out);
            break;
        case STEP_AT_PRIMARY:
            fprintf(out, "psql, at %s as %s:\n", plan->primary.address, plan->primary.user);
            print_text(step->text, "    ", out);
            break;
        case STEP_STATEMENTS:
            fprintf(out, "%s, as %s:\n", plan->host.server->client,
                    plan->host.server == &db_postgresql ? plan->host.postgresql.owner : "root");
            print_text(step->text, "    ", out);
            break;
        case STEP_CERTIFICATE:
        case STEP_KEY:
            fprintf(out, "%s, mode 0600, owner %s\n", step->path,
                    step->kind == STEP_KEY ? step->reader : step->text);
            break;
        case STEP_READ:
            fprintf(out, "as %s:\n", step->reader);
            print_text(step->text, "    ", out);
            break;
        case STEP_REMOVE:
            fprintf(out, "rm %s\n", PASTED(SHELL, step->path));
            break;
        case STEP_COMMAND:
        case STEP_RESTART:
        case STEP_DISABLE:
            print_text(step->text, "", out);
            break;
        }
    }
}
