#include "client/ctl/outcome.h"

#include <string.h>

#include "client/setup/changes.h"
#include "common/base/text.h"

/* Standard error, and a copy of what went there. */
struct complaints {
    FILE *stream;
    struct text said;
};

static ssize_t pass_complaint(void *context, const char *bytes, size_t size)
{
    struct complaints *complaints = context;

    text_add_bytes(&complaints->said, bytes, size);
    fwrite(bytes, 1, size, complaints->stream);
    return (ssize_t)size;
}

/* Each begins with the program's name; progress does not. */
static json_t *last_complaint(struct text *said)
{
    const char *last = said->data ? said->data : "";

    while (said->size && said->data[said->size - 1] == '\n')
        said->data[--said->size] = '\0';
    for (const char *line = last; *line; line = text_next_line(line))
        if (text_after(line, "mhactl"))
            last = line;
    return text_to_json(last);
}

static json_t *list_steps(void)
{
    json_t *steps = json_array();

    for (const char *line = changes_lines(); *line; line = text_next_line(line))
        json_array_append_new(steps, text_to_json(SPRINTF("%.*s", (int)strcspn(line, "\n"), line)));
    return steps;
}

void outcome_add(const struct ctl *ctl, json_t *fields)
{
    json_object_update(ctl->outcome, fields);
    json_decref(fields);
}

enum ctl_exit outcome_run(struct ctl *ctl, const struct command_line *line,
                          enum ctl_exit (*run)(struct ctl *ctl, const struct command_line *line))
{
    struct complaints complaints = {.stream = ctl->err};
    struct ctl inner = *ctl;
    enum ctl_exit result, printed;

    if (!ctl->json)
        return run(ctl, line);
    inner.err = fopencookie(&complaints, "w", (cookie_io_functions_t){.write = pass_complaint});
    if (!inner.err)
        return ctl_fail(ctl, CTL_REFUSED, "mhactl %s: out of memory\n", line->usage->name);
    setvbuf(inner.err, NULL, _IONBF, 0);
    inner.out = ctl->err;
    inner.colour = false;
    inner.outcome = json_object();
    result = run(&inner, line);
    fclose(inner.err);
    outcome_add(&inner, json_pack("{s:b s:b s:o s:o}", "changed", changes_exist(), "dry_run",
                                  option_is_given(line, "dry-run"), "steps", list_steps(), "error",
                                  result == CTL_OK ? json_null() : last_complaint(&complaints.said)));
    text_free(&complaints.said);
    printed = ctl_print_json(ctl, inner.outcome);
    return result == CTL_OK ? printed : result;
}
