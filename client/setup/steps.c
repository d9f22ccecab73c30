/* The list of steps, and how it is shown. */
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "client/setup/plan.h"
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
    char command[1024];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(command, sizeof command, format, arguments);
    va_end(arguments);
    text_add(&text, "%s", command);
    plan_add(plan, kind, why, "", &text);
}

void setup_plan_free(struct setup_plan *plan)
{
    if (!plan)
        return;
    for (unsigned i = 0; i < plan->count; i++) {
        if (plan->steps[i].text)
            explicit_bzero(plan->steps[i].text, strlen(plan->steps[i].text));
        free(plan->steps[i].text);
    }
    text_free(&plan->notices);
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

void setup_print(const struct setup_plan *plan, FILE *out)
{
    for (unsigned i = 0; i < plan->count; i++) {
        const struct step *step = &plan->steps[i];
        fprintf(out, "%s# %s\n", i ? "\n" : "", step->why);
        switch (step->kind) {
        case STEP_FILE:
            fprintf(out, "%s, %s:\n", step->path,
                    step->manner == FILE_SECRET ? "mode 0640, group mha4rdb" : "mode 0644");
            print_text(step->text, "    ", out);
            break;
        case STEP_STATEMENTS:
            fprintf(out, "%s, as root:\n", plan->host.server == SETUP_MARIADB ? "mariadb" : "mysql");
            print_text(step->text, "    ", out);
            break;
        case STEP_CERTIFICATE:
            fprintf(out, "%s, mode 0600, owner %s\n", step->path, step->text);
            break;
        case STEP_REMOVE:
            fprintf(out, "rm %s\n", step->path);
            break;
        case STEP_COMMAND:
        case STEP_RESTART:
        case STEP_DISABLE:
            print_text(step->text, "", out);
            break;
        }
    }
}
