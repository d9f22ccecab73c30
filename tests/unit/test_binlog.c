/* Pieces of a binary log, from logs that a real server writes only after rare accidents; and what `find` picks. */
#include <CUnit/Basic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/mysql/cut.h"
#include "backup/mysql/gather.h"
#include "backup/mysql/gtid.h"
#include "backup/mysql/rows.h"
#include "backup/mysql/scan.h"
#include "backup/mysql/statement.h"
#include "backup/suspects.h"
#include "common/base/text.h"

#define UUID "3e11fa47-71ca-11e1-9e33-c80aa9429562"

static struct gather gather;
static struct piece_head head;
static struct position settled;
static struct error err;
static FILE *piece;
static char seen[512];
static bool rot; /* the next event gets a wrong checksum */

static struct position position(const char *text)
{
    struct position out;

    CU_ASSERT(position_parse(text, &out));
    return out;
}

static void feed(uint8_t type, uint32_t server, const void *body, size_t size)
{
    uint8_t event[256] = {1, [EVENT_AT_TYPE] = type};

    memcpy(event + EVENT_HEADER_BYTES, body, size);
    size += EVENT_HEADER_BYTES + EVENT_CHECKSUM_BYTES;
    event_put(event + EVENT_AT_SERVER, server);
    event_put(event + EVENT_AT_SIZE, (uint32_t)size);
    event_set_checksum(event);
    event[0] ^= rot;
    rot = false;
    if (!gather.done && !err.code)
        gather_event(&gather, event, size, &err);
}

static void new_file(const char *state)
{
    struct position logged = position(state);
    uint8_t format[58] = "\4\0-MariaDB", list[68] = {(uint8_t)logged.count};

    feed(EVENT_ROTATE, 1, "\4\0\0\0\0\0\0\0next", 12);
    format[sizeof format - 1] = 1;
    feed(EVENT_FORMAT, 1, format, sizeof format);
    for (unsigned i = 0; i < logged.count; i++) {
        event_put(list + 16 * i + 4, logged.items[i].domain);
        event_put(list + 16 * i + 8, logged.items[i].server);
        event_put(list + 16 * i + 12, (uint32_t)logged.items[i].sequence);
    }
    feed(EVENT_GTID_LIST, 1, list, sizeof list);
}

static void start(const char *from, const char *limit, const char *state)
{
    head.from = position(from);
    settled = position(limit);
    err.code = ERR_OK;
    gather_begin(&gather, &(struct log_place){.file = "first", .offset = 4}, &settled, &head, piece);
    new_file(state);
}

static void begin(const char *gtid, bool standalone)
{
    struct position_item item = position(gtid).items[0];
    uint8_t body[19] = {(uint8_t)item.sequence, [8] = (uint8_t)item.domain, [12] = standalone};

    feed(EVENT_MARIADB_GTID, item.server, body, sizeof body);
}

static void commit(const char *gtids)
{
    char gtid[32];

    for (int used; sscanf(gtids, "%31s%n", gtid, &used) == 1; gtids += used) {
        begin(gtid, false);
        feed(EVENT_XID, 1, "12345678", 8);
    }
}

static void run(const char *gtid, const char *statement)
{
    char body[128] = "";

    begin(gtid, true);
    feed(EVENT_QUERY, 1, body, (size_t)(stpcpy(body + 14, statement) - body));
}

static bool note(void *context, const struct log_entry *entry)
{
    struct position gtid = position(entry->id);

    CU_ASSERT(position_contains(entry->after, &gtid) && !position_contains(entry->before, &gtid));
    text_append(context, sizeof seen, "%s%s", seen[0] ? " " : "", entry->id);
    return true;
}

static bool has(FILE *file, const char *ids)
{
    seen[0] = '\0';
    fflush(file);
    return scan_binlog(&head, fileno(file), true, note, seen, &(struct error){0}) == ERR_OK &&
           strcmp(seen, ids) == 0;
}

static void test_ends_at_what_is_settled(void)
{
    start("0-1-2", "0-1-3,0-2-4,7-1-1", "0-1-1");
    commit("0-1-2 0-1-3 7-1-1 0-2-4 0-2-5");
    CU_ASSERT(gather.done && has(piece, "0-1-3 7-1-1 0-2-4"));
    CU_ASSERT_EQUAL(position_compare(&head.to, &settled), POSITION_EQUAL);

    start("0-1-2", "0-1-4", "0-1-2");
    commit("0-1-3 7-1-1 0-1-4");
    CU_ASSERT(gather.done && has(piece, "0-1-3"));

    start("0-1-2", "0-1-2", "");
    CU_ASSERT(gather.done && has(piece, ""));
}

/* Any other code would end the line. */
static void test_a_full_disk(void)
{
    FILE *roomy = piece;

    CU_ASSERT_FATAL((piece = fopen("/dev/full", "w")) && setvbuf(piece, NULL, _IONBF, 0) == 0);
    start("0-1-2", "0-1-3", "0-1-2");
    commit("0-1-3");
    CU_ASSERT(err.code == ERR_IO && strstr(err.text, "cannot write a piece of the log: No space left"));
    CU_ASSERT(head.transactions == 0 && position_compare(&head.to, &head.from) == POSITION_EQUAL);
    fclose(piece);
    piece = roomy;
}

static void test_rotation_and_crash(void)
{
    start("0-1-2", "0-1-9", "0-1-2");
    begin("0-1-3", false);
    new_file("0-1-2");
    commit("0-2-3");
    new_file("0-1-2,0-2-3");
    commit("0-1-4");
    CU_ASSERT(gather.done && has(piece, "0-2-3"));
    CU_ASSERT(strcmp(gather.place.file, "next") == 0 && gather.place.offset == 4);
}

static void test_logs_of_other_nodes(void)
{
    /* A FLUSH on a replica took a number that the primary gave too. */
    start("0-1-2", "0-1-4,0-2-5", "0-1-2");
    run("0-2-3", "FLUSH TABLES");
    run("0-2-4", "FLUSH TABLES");
    commit("0-1-3 0-1-4 0-2-5");
    CU_ASSERT(has(piece, "0-2-3 0-2-4 0-1-3 0-1-4 0-2-5"));

    start("0-1-2", "0-1-3,0-2-4", "0-1-2");
    run("0-99-3", "ANALYZE TABLE t");
    commit("0-1-3 0-2-4");
    CU_ASSERT(has(piece, "0-1-3 0-2-4"));

    /* The line began on a rebuilt node, which understates server 3. */
    start("0-3-1,0-1-3", "0-3-2,0-1-4", "");
    commit("0-3-1 0-3-2 0-1-3 0-1-4");
    CU_ASSERT(has(piece, "0-1-4") && position_contains(&head.to, &settled));
}

static void test_gaps(void)
{
    start("0-1-2", "0-1-99", "0-1-2");
    commit("0-1-50");
    CU_ASSERT(!err.code && has(piece, "0-1-50"));

    start("0-1-2", "0-1-9", ""); /* RESET MASTER on a replica */
    commit("0-1-5");
    CU_ASSERT(err.code == ERR_CORRUPT && has(piece, ""));

    start("0-1-2", "0-1-9", "0-1-2");
    new_file("0-1-4");
    CU_ASSERT_EQUAL(err.code, ERR_CORRUPT);

    start("0-1-2", "0-1-9", "0-1-1");
    feed(EVENT_INCIDENT, 1, "", 0);
    commit("0-1-2 0-1-3");
    feed(EVENT_INCIDENT, 1, "", 0);
    commit("0-1-4");
    CU_ASSERT(err.code == ERR_CORRUPT && has(piece, "0-1-3"));

    start("0-1-2", "0-1-9", "0-1-2");
    begin("0-1-3", false);
    commit("0-1-4");
    CU_ASSERT(err.code == ERR_CORRUPT && has(piece, ""));

    start("0-1-2", "0-1-9", "0-1-2");
    rot = true;
    commit("0-1-3");
    CU_ASSERT(err.code == ERR_REFUSED && has(piece, ""));
}

static void test_cut(void)
{
    struct position from = position("0-1-3,7-1-1"), until = position("0-1-5,7-1-1");
    FILE *relay = tmpfile();
    struct cut cut = {.from = from, .until = &from};

    start("0-1-2", "0-1-9,7-1-9", "0-1-2");
    commit("0-1-3 0-1-4 7-1-1 0-1-5 0-1-6");
    fflush(piece);
    CU_ASSERT_EQUAL(cut_piece(&cut, &head, fileno(piece), fileno(relay), &err), ERR_OK);
    CU_ASSERT_EQUAL(lseek(fileno(relay), 0, SEEK_END), 0);
    cut.until = &until;
    CU_ASSERT_EQUAL(cut_piece(&cut, &head, fileno(piece), fileno(relay), &err), ERR_OK);
    head.bytes = (uint64_t)lseek(fileno(relay), 0, SEEK_END);
    CU_ASSERT(cut.transactions == 2 && has(relay, "0-1-4 0-1-5"));
    head.bytes--;
    CU_ASSERT_EQUAL(scan_binlog(&head, fileno(relay), false, note, seen, &err), ERR_CORRUPT);
    fclose(relay);
}

static void test_ids(void)
{
    static const char *const wrong[] = {"", "12", "0-1-2,0-1-3", "1@0/10", UUID, UUID ":1-2", UUID ":1:3"};
    struct position set = position(UUID ":1-5:tag:1");
    bool held = false;

    CU_ASSERT(gtid_holds_mysql(&set, UUID ":TAG:1", &held, &err) == ERR_OK && held);
    CU_ASSERT(gtid_holds_mysql(&set, UUID ":tag:2", &held, &err) == ERR_OK && !held);
    for (unsigned i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        CU_ASSERT_EQUAL(gtid_holds_mysql(&set, wrong[i], &held, &err), ERR_INVALID);
        CU_ASSERT_EQUAL(gtid_holds_mariadb(&set, wrong[i], &held, &err), ERR_INVALID);
    }
}

static void note_table(void *context, const char *database, const char *table)
{
    text_append(context, sizeof seen, "%s.%s;", database, table);
}

static bool does(const char *text, enum statement_effect effect, const char *tables)
{
    seen[0] = '\0';
    return statement_read((struct span){(const uint8_t *)text, strlen(text), false}, note_table, seen) ==
               effect &&
           strcmp(seen, tables) == 0;
}

static bool obstructs(const char *text)
{
    return statement_why_no_replay((struct span){(const uint8_t *)text, strlen(text), false}) != NULL;
}

static void test_statements(void)
{
    CU_ASSERT(obstructs("/* tool */ alter table `s`.import import\ntablespace"));
    CU_ASSERT(obstructs("SET STATEMENT a = 1 FOR ALTER TABLE t IMPORT PARTITION p1, p2 TABLESPACE"));
    CU_ASSERT(obstructs("CREATE TABLESPACE s ADD DATAFILE '/disk/s.ibd'"));
    CU_ASSERT(obstructs("CREATE TABLE t (i INT) /*!80016 ENCRYPTION='y' */"));
    CU_ASSERT(obstructs("ALTER INSTANCE ROTATE INNODB MASTER KEY"));
    CU_ASSERT(!obstructs("CREATE TABLESPACE s ADD DATAFILE './s.ibd' ENCRYPTION 'N'"));
    CU_ASSERT(
        !obstructs("CREATE TABLE import (encryption INT, datafile TEXT COMMENT 'IMPORT TABLESPACE /')"));
    CU_ASSERT(!obstructs("ALTER TABLE t DISCARD TABLESPACE") &&
              !obstructs("ALTER TABLE import TABLESPACE s"));
    CU_ASSERT(does("DROP TABLE IF EXISTS `a``b`,`s`.`if` /* generated by server */", EFFECT_DESTROYS,
                   ".a`b;s.if;"));
    CU_ASSERT(does("/* app */ -- why\n truncate s . \"t\"", EFFECT_DESTROYS, "s.t;"));
    CU_ASSERT(does("/*!40000 DROP DATABASE IF EXISTS `s`*/", EFFECT_DESTROYS, "s.*;"));
    CU_ASSERT(does("DROP /*!40005 TEMPORARY */ TABLE t", EFFECT_OTHER, ""));
    CU_ASSERT(does("SET STATEMENT a = 1 FOR ALTER TABLE t DROP PARTITION p", EFFECT_DESTROYS, ".t;"));
    CU_ASSERT(does("ALTER TABLE t ADD `drop` INT COMMENT 'don\\'t drop'", EFFECT_REWRITES, ".t;"));
    CU_ASSERT(does("CREATE OR REPLACE TABLE t (i INT)", EFFECT_DESTROYS, ".t;"));
    CU_ASSERT(does("CREATE OR REPLACE USER u IDENTIFIED BY 'secret'", EFFECT_OTHER, ""));
    CU_ASSERT(does("RENAME TABLE a TO b, c TO a", EFFECT_REWRITES, ".a;.b;.c;.a;"));
    CU_ASSERT(does("DELETE QUICK FROM s.t WHERE 1", EFFECT_REWRITES, "s.t;"));
    CU_ASSERT(does("DELETE FROM s.t", EFFECT_DELETES_ALL, "s.t;"));
    CU_ASSERT(does("UPDATE t SET v = (SELECT 1 FROM u WHERE k), w = 'WHERE'", EFFECT_UPDATES_ALL, ".t;"));
    CU_ASSERT(does("UPDATE t SET v = f(')') WHERE k", EFFECT_REWRITES, ".t;"));
    CU_ASSERT(
        does("ALTER TABLE t ALTER v DROP DEFAULT, DROP FOREIGN KEY f, DROP INDEX i", EFFECT_REWRITES, ".t;"));
    CU_ASSERT(does("ALTER TABLE t ADD discard INT AS (TRUNCATE(v, 0))", EFFECT_REWRITES, ".t;"));
    CU_ASSERT(does("DROP INDEX i ON t", EFFECT_REWRITES, ".t;"));
    CU_ASSERT(does("ALTER TABLE t DROP KEY k, DROP `key`", EFFECT_DESTROYS, ".t;"));
    CU_ASSERT(does("ALTER TABLE t DROP period", EFFECT_DESTROYS, ".t;"));
    CU_ASSERT(does("ALTER TABLE t TRUNCATE PARTITION p", EFFECT_DESTROYS, ".t;"));
}

static void test_rows(void)
{
    static const uint8_t map[] = {2, 1, 15, 2, 9, 0}, unknown[] = {1, 99, 2, 0, 0}; /* TINYINT, VARCHAR(9) */
    static const uint8_t body[] = {[8] = 2, 3, 0, 7, 2, 'a', 'b', 2, 7, 3};
    struct event event = {.size = 50, .type = EVENT_DELETE_V1, .body = {body, sizeof body, false}};
    struct row_column columns[2];
    bool exact = true;

    CU_ASSERT_EQUAL(rows_read_columns((struct span){unknown, sizeof unknown, false}, columns, 2), 0);
    CU_ASSERT_EQUAL(rows_read_columns((struct span){map, sizeof map, false}, columns, 1), 0);
    CU_ASSERT_EQUAL(rows_read_columns((struct span){map, sizeof map, false}, columns, 2), 2);
    CU_ASSERT(rows_count(&event, false, columns, 2, &exact) == 3 && exact);
    event.body.size -= 2;
    CU_ASSERT(rows_count(&event, false, columns, 2, &exact) == 2 && !exact);
    exact = true;
    CU_ASSERT(rows_count(&event, false, columns, 0, &exact) == 1 && !exact);
}

static void test_suspects(void)
{
    static struct suspects found;
    struct log_entry drop = {.id = "drop",
                             .destroys = true,
                             .tables = "shop.*\n",
                             .rewritten = "",
                             .summary = "a\r\n  \033[2J\xc2\x9b\xed\xa0\x80 \xc3\xa4\xc3"};
    struct log_entry update = {
        .id = "update", .tables = "shop.item\nshop.items\n", .rewritten = "shop.items\nmyshop.item\n"};

    found.table = "Shop.Item";
    suspects_consider(&found, 1, &update);
    CU_ASSERT_EQUAL(found.count, 0);
    suspects_consider(&found, 1, &drop);
    CU_ASSERT_STRING_EQUAL(found.list[0].summary, "a ?[2J????? \xc3\xa4?");
    update.rewritten = update.tables;
    for (update.time_us = 1; update.time_us <= 1000; update.time_us++) {
        update.bytes = update.time_us == 7 ? 9000 : 200;
        suspects_consider(&found, 1, &update);
    }
    suspects_finish(&found);
    CU_ASSERT(found.count == 1 + SUSPECT_CHANGES_MAX && found.changes == 1000 && found.list[0].destroys);
    CU_ASSERT(found.list[1].time_us == 7 && found.list[2].time_us == 1002 - SUSPECT_CHANGES_MAX);
}

static void consider_rows(struct suspects *found, const char *table, uint64_t rows)
{
    struct log_change change = {.table = table, .rows = rows};

    suspects_consider(found, 1, &(struct log_entry){.id = table, .changes = &change, .change_count = 1});
}

static void test_routine_does_not_hide_a_mistake(void)
{
    static struct suspects found;

    consider_rows(&found, "one.row", 1);
    consider_rows(&found, "routine.7", 20);
    for (unsigned i = 0; i < 10000; i++)
        consider_rows(&found, SPRINTF("routine.%u", i % 500), 300 + i % 700);
    consider_rows(&found, "late", 50);
    suspects_finish(&found);
    CU_ASSERT(found.count == SUSPECT_CHANGES_MAX && found.changes == 10002);
    CU_ASSERT(found.list[0].rows == 20 && found.list[found.count - 1].rows == 50);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    piece = tmpfile();
    CU_initialize_registry();
    suite = CU_add_suite("backup: the binary log", NULL, NULL);
    CU_ADD_TEST(suite, test_ends_at_what_is_settled);
    CU_ADD_TEST(suite, test_a_full_disk);
    CU_ADD_TEST(suite, test_rotation_and_crash);
    CU_ADD_TEST(suite, test_logs_of_other_nodes);
    CU_ADD_TEST(suite, test_gaps);
    CU_ADD_TEST(suite, test_cut);
    CU_ADD_TEST(suite, test_ids);
    CU_ADD_TEST(suite, test_statements);
    CU_ADD_TEST(suite, test_rows);
    CU_ADD_TEST(suite, test_suspects);
    CU_ADD_TEST(suite, test_routine_does_not_hide_a_mistake);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    fclose(piece);
    return failures != 0;
}
