/* table_scripts.h - what the servers themselves do for table.h, as scripts for psql.
 *
 * They read these settings, as restore.NAME:
 *
 *     schema, table   the original
 *     name, kept      the table's final name, and the new name of the one that it replaces or ''
 *     back            whether it gets its own name again
 *     bytes           its size
 *     roles, objects  what the live server has, as the two scripts of those names print it
 *     keys            the foreign keys that lead out of the table
 *
 * Those that change something print rows of three values. The first is a topic (keys, triggers, sequences, grants or
 * other), followed by a heading and an item as for table_note. Or it is one of
 *
 *     set NAME VALUE      a setting for later scripts
 *     first STATEMENT ''  to be run before the dump
 *     stage WORD ''       placing, or placed */
#ifndef MHA_BACKUP_POSTGRES_TABLE_SCRIPTS_H
#define MHA_BACKUP_POSTGRES_TABLE_SCRIPTS_H

/* ---- on either server ---- */

/* A catalogue for table_name_find; and pairs of a schema and a table. */
extern const char pg_script_databases[], pg_script_tables[];

/* ---- on the live one ---- */

extern const char pg_script_roles[], pg_script_objects[];
/* The names that are taken in the table's schema. */
extern const char pg_script_neighbours[];
/* One value for people: what --replace cannot carry over, or "". */
extern const char pg_script_dependants[];
/* Begins the transaction in which a table is loaded. */
extern const char pg_script_begin[];
/* After the dump of the work schemas, in its transaction, which they commit. NULL at the end. */
extern const char *const pg_scripts_place[];

/* ---- on the restored one ---- */

/* Ends the prepared transactions, and frees the database of the roles that the live server lacks. */
extern const char pg_script_release[];
extern const char pg_script_table_bytes[];
extern const char pg_script_prepare_database[];
/* The first cuts the table's ties, and the second moves it and what it needs into the work schemas. */
extern const char pg_script_detach[], pg_script_gather[];
/* Those that are for all tables of the original's schema. */
extern const char pg_script_schema_publications[];

#endif
