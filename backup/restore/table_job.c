#include "backup/restore/table_job.h"

#include <stdio.h>
#include <string.h>

#include "backup/base/printable.h"
#include "backup/repository/room.h"
#include "db/space.h"

#define ITEMS_MAX 20

static const char *last_part(const struct table_name *name)
{
    return name->table[0] ? name->table : name->database;
}

void table_choose_names(struct table_job *job, const struct name_list *taken)
{
    struct table_outcome *outcome = job->outcome;
    const char *wanted = job->wish.as[0] ? job->wish.as : last_part(&outcome->from);
    char *name = outcome->from.table[0] ? outcome->to.table : outcome->to.database;

    outcome->to = outcome->from;
    snprintf(name, TABLE_NAME_BYTES, "%s", wanted);
    if (!name_list_has(taken, wanted))
        return;
    outcome->was_taken = !job->command->options.replace;
    if (outcome->was_taken)
        table_name_derive(job->naming, wanted, TABLE_RESTORED, taken, name);
    else
        table_name_derive(job->naming, wanted, TABLE_REPLACED, taken, outcome->kept);
}

bool table_is_back(const struct table_job *job)
{
    return strcmp(last_part(&job->outcome->from), last_part(&job->outcome->to)) == 0;
}

enum error_code table_check_room(struct table_job *job, uint64_t bytes, struct error *err)
{
    uint64_t needed = TABLE_ROOM_FACTOR * bytes + room_reserve_bytes(job->datadir),
             free_bytes = space_free_bytes(job->datadir);

    job->outcome->bytes = bytes;
    if (free_bytes >= needed)
        return ERR_OK;
    return error_set(
        err, ERR_REFUSED,
        "with its log and a reserve, %.200s needs about %.0f MB in %s, but only %.0f MB are free; "
        "make room first",
        table_name_show(job->naming, &job->outcome->from).text, needed / 1e6, job->datadir, free_bytes / 1e6);
}

enum error_code table_refuse_replacing(const struct table_job *job, const struct table_name *name,
                                       const char *dependants, struct error *err)
{
    char *shown = SPRINTF("%.230s", dependants);

    printable_make(shown);
    return error_set(err, ERR_REFUSED,
                     "%.140s cannot be replaced, as this would stay with the present table: %s; leave out "
                     "--replace, and copy the rows that you need",
                     table_name_show(job->naming, name).text, shown);
}

void table_note(struct table_job *job, enum table_topic topic, const char *heading, const char *item)
{
    name_list_add(&job->notes[topic], heading);
    name_list_add(&job->notes[topic], item);
}

/* Takes the items with the heading at `first`, and empties their headings. */
static void print_line(const char *label, struct name_list *notes, size_t first)
{
    char *heading = SPRINTF("%s", notes->names[first]), *line = SPRINTF("%s", heading);
    unsigned count = 0;

    for (size_t i = first; i + 1 < notes->count; i += 2)
        if (strcmp(notes->names[i], heading) == 0) {
            notes->names[i][0] = '\0';
            if (notes->names[i + 1][0] && count++ < ITEMS_MAX)
                text_append(line, SPRINTF_BYTES, "%s %s", count > 1 ? "," : ":", notes->names[i + 1]);
        }
    if (count > ITEMS_MAX)
        text_append(line, SPRINTF_BYTES, " and %u more", count - ITEMS_MAX);
    printable_make(line);
    printf("%-13s %s\n", label, line);
}

void table_report(struct table_job *job)
{
    static const char *const labels[TOPIC_COUNT] = {"foreign keys", "triggers", "sequences", "grants",
                                                    "also"};
    const struct table_outcome *outcome = job->outcome;
    struct table_name kept = outcome->to;

    printf("Restored %s", table_name_show(job->naming, &outcome->from).text);
    if (!table_is_back(job))
        printf(" as %s", table_name_show(job->naming, &outcome->to).text);
    printf(" (%.1f MB)%s.\n", outcome->bytes / 1e6, outcome->was_taken ? ", because the name is taken" : "");
    strcpy(kept.table, outcome->kept);
    if (kept.table[0])
        printf("The table that it replaces is kept as %s.\n", table_name_show(job->naming, &kept).text);
    for (unsigned topic = 0; topic < TOPIC_COUNT; topic++) {
        struct name_list *notes = &job->notes[topic];

        if (!notes->count && topic != TOPIC_OTHER)
            printf("%-13s none\n", labels[topic]);
        for (size_t i = 0; i + 1 < notes->count; i += 2)
            if (notes->names[i][0])
                print_line(i ? "" : labels[topic], notes, i);
        name_list_free(notes);
    }
}
