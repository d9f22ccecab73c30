/* page.h - the rows in a page of a table, and pages from their images in the WAL. Pure.
 *
 * The formats are in the server's storage/bufpage.h and access/htup_details.h. */
#ifndef MHA_BACKUP_POSTGRES_PAGE_H
#define MHA_BACKUP_POSTGRES_PAGE_H

#include "backup/postgres/wal.h"

#define PAGE_BYTES 8192 /* a server that is built with another size has no rows here */
#define ROW_HEADER_BYTES 23

struct page_row {
    struct span values;
    unsigned columns;
    bool is_live; /* as far as the page shows */
};

/* false: the block has no image, or it is damaged. */
bool page_restore(const struct wal_block *block, uint8_t page[PAGE_BYTES]);
/* They are numbered from 1. 0 also for a page that is not a table's. */
unsigned page_count_slots(const uint8_t page[PAGE_BYTES]);
/* false: the slot has none. */
bool page_read_row(const uint8_t page[PAGE_BYTES], unsigned slot, struct page_row *out);

#endif
