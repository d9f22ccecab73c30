#include "common/status/hook_state.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/base/note.h"
#include "common/base/text.h"

#define LINE_BYTES 2048

const char *const hook_names[HOOK_KINDS] = {
    "", "before_switchover", "failover_begun", "promoted", "demoted", "fenced", "failover_failed",
};

static const struct field fields[] = {
    FIELD(struct hook_told, member, U64),
    FIELD_OF_ENUM(struct hook_told, role, hook_names),
    FIELD(struct hook_told, epoch, U64),
    FIELD(struct hook_told, begun, U64),
    FIELD(struct hook_told, failed, U64),
    FIELD(struct hook_told, count, U64),
    FIELD_END,
};

bool hook_state_write(const char *path, const struct hook_state *state)
{
    struct text line = {0};
    bool written;

    text_add(&line, "hooks");
    fields_write(&line, "", fields, &state->told);
    for (enum hook_kind kind = HOOK_NONE + 1; kind < HOOK_KINDS; kind++)
        text_add(&line, " %s.runs=%llu %s.failures=%llu", hook_names[kind],
                 (unsigned long long)state->counts.runs[kind], hook_names[kind],
                 (unsigned long long)state->counts.failures[kind]);
    text_add(&line, "\n");
    if (line.failed)
        errno = ENOMEM;
    written = !line.failed && note_write_public(path, line.data);
    text_free(&line);
    return written;
}

static uint64_t number_of(const struct words *words, enum hook_kind kind, const char *what)
{
    char name[64];

    snprintf(name, sizeof name, "%s.%s", hook_names[kind], what);
    return words_number(words, name);
}

bool hook_state_read(const char *path, struct hook_state *out)
{
    char line[LINE_BYTES];
    struct words words;
    bool found;

    memset(out, 0, sizeof *out);
    note_read(path, line, sizeof line);
    line[strcspn(line, "\n")] = '\0';
    found = words_read(&words, line) && words_find(&words, "hooks");
    if (found) {
        fields_read(&words, "", fields, &out->told);
        for (enum hook_kind kind = HOOK_NONE + 1; kind < HOOK_KINDS; kind++) {
            out->counts.runs[kind] = number_of(&words, kind, "runs");
            out->counts.failures[kind] = number_of(&words, kind, "failures");
        }
    }
    words_free(&words);
    return found;
}
