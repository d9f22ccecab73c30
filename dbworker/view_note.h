/* view_note.h - the last Primary view that this host saw its Galera server in, as the text of a note. Pure. */
#ifndef MHA_DBWORKER_VIEW_NOTE_H
#define MHA_DBWORKER_VIEW_NOTE_H

#include "db/adapter.h"

#define VIEW_NOTE_BYTES 8192

struct view_note {
    bool by_hand; /* see GaleraState */
    struct galera_view view;
    char id[GALERA_UUID_BYTES], name[DB_NODE_BYTES]; /* the server's own in that view */
};

/* true: the probe shows another view, which the note now has. */
bool view_note_update(struct view_note *note, const struct galera_probe *probed);
void view_note_write(const struct view_note *note, struct text *out);
/* A text that is cut short gives no view. */
void view_note_read(const char *text, struct view_note *out);

#endif
