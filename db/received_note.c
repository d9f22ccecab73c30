#include "db/received_note.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

void received_write(const struct received_memory *memory, char text[RECEIVED_TEXT_BYTES])
{
    const struct received_note *note = &memory->note;
    int length =
        snprintf(text, RECEIVED_TEXT_BYTES, "%" PRIu64 " %" PRIu64 " %" PRIu64 " %d %" PRIu64 " %d %u\n",
                 note->incarnation, note->receiver, note->applier, note->stopped, note->dropped,
                 note->lost_by_start, (unsigned)note->op);

    if (!position_format(&memory->received, text + length, RECEIVED_TEXT_BYTES - (size_t)length))
        text[length] = '\0';
}

void received_read(const char *text, struct received_memory *memory)
{
    struct received_note *note = &memory->note;
    unsigned stopped, lost, op;
    int length = 0;

    memset(memory, 0, sizeof *memory);
    if (sscanf(text, "%" SCNu64 " %" SCNu64 " %" SCNu64 " %u %" SCNu64 " %u %u%n", &note->incarnation,
               &note->receiver, &note->applier, &stopped, &note->dropped, &lost, &op, &length) != 7 ||
        text[length] != '\n' || stopped > 1 || lost > 1 || op >= DB_OPS ||
        !position_parse(text + length + 1, &memory->received)) {
        memset(memory, 0, sizeof *memory);
        return;
    }
    note->stopped = stopped;
    note->lost_by_start = lost;
    note->op = (enum db_op)op;
}
