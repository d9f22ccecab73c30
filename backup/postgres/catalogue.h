/* catalogue.h - which table a file's number stands for. Pure, and bounded: when it is full, it learns no more.
 *
 * It holds the beginnings of rows of pg_class, pg_namespace and pg_database. A copy supplies them (harvest.h), and
 * the WAL keeps them up to date (deeds.h). Database 0 has what all databases share. */
#ifndef MHA_BACKUP_POSTGRES_CATALOGUE_H
#define MHA_BACKUP_POSTGRES_CATALOGUE_H

#include "backup/postgres/page.h"
#include "common/base/text.h"

#define CATALOGUE_ENTRIES_MAX (1u << 20)
#define CATALOGUE_NAME_BYTES 64
#define FIRST_USER_OID 16384

enum { PG_CLASS = 1259, PG_DATABASE = 1262, PG_NAMESPACE = 2615 };

/* As the server stores it. Only rows of pg_class have more than the first two. */
struct catalogue_row {
    uint32_t oid;
    char name[CATALOGUE_NAME_BYTES]; /* may lack its NUL */
    uint32_t schema, unused[4], file, tablespace;
    char later[24]; /* differs by version */
};

/* What is known of an object is replaced only by something surer, or by a commit. */
enum certainty { CERTAINTY_GUESSED = 1, CERTAINTY_LIVE, CERTAINTY_COMMITTED };

/* Zeroed at first. `major` is set before it learns. */
struct catalogue {
    unsigned major;
    void *tree;
    size_t count;
    uint32_t run; /* of unbroken WAL: add 1 to forget the slots */
};

struct row_slot {
    uint32_t database, file, block, slot;
};

struct catalogue_row catalogue_row_of(struct span values);
/* pg_class.relkind; 0 for what is temporary or the server's own. */
char catalogue_kind(const struct catalogue *catalogue, const struct catalogue_row *row);
/* The table for which `row` stands in while that is rewritten; 0: none. */
uint32_t catalogue_rewritten(const struct catalogue_row *row);

/* `table` is PG_CLASS, PG_DATABASE or PG_NAMESPACE. */
void catalogue_learn(struct catalogue *catalogue, uint32_t database, uint32_t table,
                     const struct catalogue_row *row, enum certainty certainty);
/* The content of a pg_filenode.map, which has the files of pg_class and a few others. */
void catalogue_learn_map(struct catalogue *catalogue, uint32_t database, struct span map);
/* A relation's file, and with `dropped` the relation too. */
void catalogue_forget(struct catalogue *catalogue, uint32_t database, const struct catalogue_row *row,
                      bool dropped);

/* Each result lasts until the next change. NULL: it is not known. */
const struct catalogue_row *catalogue_find_object(const struct catalogue *catalogue, uint32_t database,
                                                  uint32_t table, uint32_t oid);
const struct catalogue_row *catalogue_find_file(const struct catalogue *catalogue, uint32_t database,
                                                uint32_t file);
/* Which of the three tables the file holds; 0: none. */
uint32_t catalogue_table_in(const struct catalogue *catalogue, uint32_t database, uint32_t file);

/* The WAL says which slot is updated or deleted, and only those bytes that change. */
void catalogue_put_slot(struct catalogue *catalogue, struct row_slot slot, const struct catalogue_row *row);
const struct catalogue_row *catalogue_find_slot(const struct catalogue *catalogue, struct row_slot slot);

/* All but the slots, in this host's byte order. What is not understood is not loaded. */
void catalogue_save(const struct catalogue *catalogue, struct text *out);
void catalogue_load(struct catalogue *catalogue, struct span saved);
void catalogue_free(struct catalogue *catalogue);

#endif
