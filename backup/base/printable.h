/* printable.h - names and statements from a database, made fit for a terminal and for JSON. Pure. */
#ifndef MHA_BACKUP_BASE_PRINTABLE_H
#define MHA_BACKUP_BASE_PRINTABLE_H

/* In place: one line of UTF-8, without control characters. */
void printable_make(char *text);

#endif
