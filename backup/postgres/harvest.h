/* harvest.h - takes the names of tables from a copy's files as they stream by. Pure, and bounded.
 *
 * The agent's account may enter no other database than its own, so the server cannot be asked. */
#ifndef MHA_BACKUP_POSTGRES_HARVEST_H
#define MHA_BACKUP_POSTGRES_HARVEST_H

#include "backup/postgres/catalogue.h"

/* Zeroed at first. */
struct harvest {
    struct catalogue catalogue;
    struct text rows; /* of files that look like catalogues; only the end shows which are */
    enum { HARVEST_NOTHING, HARVEST_MAP, HARVEST_PAGES } reading;
    uint32_t database, file;
    size_t have;
    uint8_t page[PAGE_BYTES];
};

/* `path` is that of an entry in the archive of the data directory or of a tablespace. */
void harvest_begin_file(struct harvest *harvest, const char *path);
/* Its content, in portions of any size. */
void harvest_add(struct harvest *harvest, const void *data, size_t size);
/* As catalogue_save. */
void harvest_finish(struct harvest *harvest, unsigned major, struct text *out);
void harvest_free(struct harvest *harvest);

#endif
