#include "dbworker/view_note.h"

#include <string.h>

static const struct field note_fields[] = {
    FIELD_OF_CHARS(struct view_note, id),        FIELD_OF_CHARS(struct view_note, name),
    FIELD_OF_CHARS(struct view_note, view.uuid), FIELD(struct view_note, view.conf_id, U64),
    FIELD(struct view_note, view.seqno, U64),    FIELD(struct view_note, view.member_count, UNSIGNED),
    FIELD(struct view_note, by_hand, BOOL),      FIELD_END,
};

static const struct field member_fields[] = {
    FIELD_OF_CHARS(struct galera_member, id),
    FIELD_OF_CHARS(struct galera_member, name),
    FIELD(struct galera_member, garbd, BOOL),
    FIELD_END,
};

bool view_note_update(struct view_note *note, const struct galera_probe *probed)
{
    const struct galera_view *view = &probed->view;

    if (!view->uuid[0] || (strcmp(view->uuid, note->view.uuid) == 0 && view->conf_id == note->view.conf_id &&
                           view->seqno == note->view.seqno && strcmp(probed->id, note->id) == 0))
        return false;
    note->view = *view;
    memcpy(note->id, probed->id, sizeof note->id);
    memcpy(note->name, probed->name, sizeof note->name);
    return true;
}

void view_note_write(const struct view_note *note, struct text *out)
{
    text_add(out, "v1");
    fields_write(out, "", note_fields, note);
    for (unsigned i = 0; i < note->view.member_count; i++)
        fields_write(out, SPRINTF("%u.", i), member_fields, &note->view.members[i]);
    text_add(out, " end");
}

void view_note_read(const char *text, struct view_note *out)
{
    struct words words = {0};

    memset(out, 0, sizeof *out);
    if (words_read(&words, text) && words_find(&words, "end") &&
        words_number(&words, "view.member_count") <= GALERA_MEMBERS_MAX)
        fields_read(&words, "", note_fields, out);
    for (unsigned i = 0; i < out->view.member_count; i++)
        fields_read(&words, SPRINTF("%u.", i), member_fields, &out->view.members[i]);
    words_free(&words);
}
