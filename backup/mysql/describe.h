/* describe.h - what a transaction did, from its events. Pure. What cannot be read is left out. */
#ifndef MHA_BACKUP_MYSQL_DESCRIBE_H
#define MHA_BACKUP_MYSQL_DESCRIBE_H

#include "backup/kind.h"
#include "backup/mysql/event.h"

struct description;

struct description *describe_new(void);              /* NULL: no memory */
void describe_free(struct description *description); /* NULL is allowed */
void describe_event(struct description *description, const struct event *event);
/* After an EVENT_PAYLOAD, MySQL's compressed transaction: the rest of its body, in any parts. */
void describe_more_payload(struct description *description, struct span part);
/* Ends the transaction. The entry's texts last until the next event. */
void describe_finish(struct description *description, struct log_entry *entry);

/* It is a statement that changes no data. */
bool describe_is_maintenance(const struct event *event);
/* As log_entry's `why_no_replay`. */
const char *describe_why_no_replay(const struct event *event);

#endif
