/* received_note.h - what the agent remembers of the log that its replica has received, and the text of that
 * note.
 *
 * The agent writes it (agent/cluster/received.h says why); the dbworker reads it too. Pure. */
#ifndef MHA_DB_RECEIVED_NOTE_H
#define MHA_DB_RECEIVED_NOTE_H

#include "common/base/data_dir.h"
#include "db/order.h"
#include "db/position/position.h"

#define RECEIVED_TEXT_BYTES 20480

struct received_note {
    uint64_t incarnation;       /* of the server that was seen last; 0: none */
    uint64_t receiver, applier; /* its threads that ran then; if it is stopped, before */
    bool stopped;               /* neither runs, and starting one drops what is not applied */
    uint64_t dropped;           /* so often, in this start of the server */
    bool lost_by_start;         /* and the node has not been taken into the sync set since */
    enum db_op op;              /* was under way then, and may have stopped and started threads since */
};

/* No part of the note's text. */
struct received_unsynced {
    bool wanted; /* sync_received = false */
    bool noted;  /* UNSYNCED_FILE exists: the server may have acknowledged what is not on its disk */
    bool ending; /* it syncs again, and had received `end` when that was first seen */
    struct position end;
};

struct received_memory {
    struct received_note note;
    struct position received; /* as a replica */
    struct received_unsynced unsynced;
    bool fetches_again; /* by the last order to follow; no part of the note's text */
};

void received_write(const struct received_memory *memory, char text[RECEIVED_TEXT_BYTES]);
/* What was not written so leaves an empty memory. */
void received_read(const char *text, struct received_memory *memory);

#endif
