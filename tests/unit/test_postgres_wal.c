/* How a backup reads PostgreSQL's WAL: records, entries, histories. Real servers' records, and the tables'
 * names in them, are in tests/cluster/backup/test_postgresql.py. */
#include <CUnit/Basic.h>
#include <string.h>
#include <sys/param.h>

#include "backup/postgres/account.h"
#include "backup/postgres/history.h"
#include "backup/postgres/names.h"
#include "tests/unit/wal_stream.h"

#define SEGMENT 1024
#define YEAR_2000_US UINT64_C(946684800000000)
#define ADD_MAIN(type, xid, ...) \
    add_main(type, xid, (const uint32_t[]){__VA_ARGS__}, sizeof((const uint32_t[]){__VA_ARGS__}))

static uint8_t zeros[WAL_KEPT_BYTES + 5000];
static struct wal_stream stream;
static struct wal_walk walk;
static struct wal_entries entries;
static struct wal_entry seen[8];
static unsigned seen_count;
static struct error err;

static bool see(void *context, const struct wal_entry *entry)
{
    (void)context;
    seen[seen_count++ % 8] = *entry;
    return true;
}

static void start(void)
{
    text_free(&stream.bytes);
    stream = (struct wal_stream){.format = {15, 128, SEGMENT}};
}

static enum error_code read_part(uint64_t from, uint64_t to, size_t portion, const char *open)
{
    enum error_code code = wal_walk_begin(&walk, &stream.format, from, wal_entries_add, &entries, &err);

    entries = (struct wal_entries){.major = stream.format.major, .visit = see};
    wal_entries_load(&entries, open);
    for (seen_count = 0; from < to && code == ERR_OK; from += portion)
        code =
            wal_walk_add(&walk, stream.bytes.data + (from - WAL_STREAM_START), MIN(portion, to - from), &err);
    return code;
}

static enum error_code read_all(void)
{
    return read_part(WAL_STREAM_START, wal_stream_end(&stream), 4096, "");
}

static uint64_t add_main(unsigned type, uint32_t xid, const void *data, uint8_t size)
{
    uint8_t body[257] = {255, size};

    memcpy(body + 2, data, size);
    return wal_stream_add(&stream, type, xid, body, size + 2u);
}

static void test_every_alignment(void)
{
    for (size_t size = 0; size < SEGMENT + 200; size += 3) {
        uint64_t first, switched, second;

        start();
        wal_stream_add(&stream, WAL_DELETE, 5, zeros, size);
        first = ADD_MAIN(WAL_COMMIT, 5, 1, 0);
        wal_stream_add(&stream, WAL_SWITCH, 0, zeros, 0);
        switched = wal_stream_end(&stream);
        second = ADD_MAIN(WAL_COMMIT, 6, 2, 0);
        CU_ASSERT_EQUAL(read_part(WAL_STREAM_START, wal_stream_end(&stream), size % 50 + 1, ""), ERR_OK);
        CU_ASSERT(seen_count == 2 && seen[0].begin == first && seen[1].begin == second);
        CU_ASSERT(seen[1].before == switched && seen[1].end == wal_stream_end(&stream));
        CU_ASSERT_EQUAL(read_part(WAL_STREAM_START, switched - 1, 100, ""), ERR_OK);
        CU_ASSERT_EQUAL(walk.whole, seen[0].end);
    }
}

static void test_beginnings(void)
{
    uint64_t commit, end;

    start();
    wal_stream_add(&stream, WAL_DELETE, 5, zeros, 3 * SEGMENT);
    commit = ADD_MAIN(WAL_COMMIT, 5, 1, 0);
    end = wal_stream_end(&stream);
    CU_ASSERT_EQUAL(read_part(WAL_STREAM_START + SEGMENT, end, 7, ""), ERR_OK);
    CU_ASSERT(seen_count == 1 && seen[0].begin == commit);
    for (unsigned offset = 1; offset < 300; offset++)
        CU_ASSERT_EQUAL(read_part(WAL_STREAM_START + SEGMENT + offset, end, 7, ""), ERR_CORRUPT);
    stream.format.segment_bytes *= 2;
    CU_ASSERT_EQUAL(read_all(), ERR_CORRUPT);
    stream.format.page_bytes = 0;
    CU_ASSERT_EQUAL(read_all(), ERR_CORRUPT);
}

static void test_overwritten_record(void)
{
    for (size_t size = 0; size < 200; size += 8) {
        uint64_t whole, commit;

        start();
        wal_stream_add(&stream, WAL_DELETE, 5, zeros, size);
        whole = wal_stream_end(&stream);
        wal_stream_crash(&stream);
        CU_ASSERT(read_all() == ERR_OK && walk.whole == whole);
        commit = ADD_MAIN(WAL_COMMIT, 6, 1, 0);
        CU_ASSERT(read_all() == ERR_OK && seen_count == 1 && seen[0].before == whole &&
                  seen[0].begin == commit);
    }
}

static void test_damage(void)
{
    start();
    wal_stream_add(&stream, WAL_DELETE, 5, zeros, sizeof zeros);
    CU_ASSERT(read_all() == ERR_OK && walk.whole == wal_stream_end(&stream));
    stream.bytes.data[stream.bytes.size / 128 * 128 - 1] ^= 1; /* beyond what is kept */
    CU_ASSERT_EQUAL(read_all(), ERR_CORRUPT);
    CU_ASSERT_STRING_EQUAL(err.text, "the WAL is invalid at 7/28: wrong checksum");
    stream.bytes.data[128 + 12] ^= 1;
    CU_ASSERT_EQUAL(read_all(), ERR_CORRUPT);
    CU_ASSERT_STRING_EQUAL(err.text, "the WAL is invalid at 7/80: the page belongs elsewhere");
    start();
    stream.last = ADD_MAIN(WAL_COMMIT, 5, 1, 0) + 8;
    ADD_MAIN(WAL_COMMIT, 6, 1, 0);
    CU_ASSERT(read_all() == ERR_CORRUPT && strstr(err.text, "does not follow"));
}

static void test_size_across_pieces(void)
{
    char text[ENTRIES_OPEN_TEXT_BYTES];
    uint64_t cut;

    start();
    wal_stream_add(&stream, WAL_DELETE, 5, zeros, 100000);
    for (uint32_t xid = 7; xid < 3 * ENTRIES_OPEN_MAX; xid++) /* these never end */
        wal_stream_add(&stream, WAL_DELETE, xid, zeros, 0);
    CU_ASSERT_EQUAL(read_all(), ERR_OK);
    wal_entries_save(&entries, text);
    cut = wal_stream_end(&stream);
    wal_stream_add(&stream, WAL_HOT_UPDATE | 0x80, 6, zeros, 0);
    ADD_MAIN(WAL_ABORT, 7, 8, 0);
    ADD_MAIN(WAL_COMMIT | 0x80, 5, 9, 0, 2, 1, 6); /* with one child */
    CU_ASSERT_EQUAL(read_part(cut, wal_stream_end(&stream), 100, text), ERR_OK);
    CU_ASSERT(seen_count == 1 && seen[0].time_us == YEAR_2000_US + 9 &&
              seen[0].work.bytes == 100024 + 24 + 46);
    wal_entry_describe(seen, text, sizeof text);
    CU_ASSERT_STRING_EQUAL(text, "COMMIT: 1 updated, 1 deleted");
    CU_ASSERT(!wal_entry_destroys(seen) && !wal_entry_may_redefine(seen, "item"));
}

static void test_commit_that_is_not_all_kept(void)
{
    start();
    ADD_MAIN(WAL_COMMIT | 0x80, 5, 9, 0, 4 | 8, 100000, 1663, 5, 16384);
    CU_ASSERT(read_all() == ERR_OK && seen[0].removed == 100000 && wal_entry_may_redefine(seen, "item"));
}

static uint64_t update_database(int32_t limit)
{
    uint8_t body[20 + 84] = {0, 0x20, 84, 0, 1664 % 256, 1664 / 256, [24] = 'a', '\n', 'b'};

    memcpy(body + 100, &limit, sizeof limit);
    return wal_stream_add(&stream, WAL_UPDATE_IN_PLACE, 0, body, sizeof body);
}

static void test_drop_database(void)
{
    uint64_t drop;
    char text[128];

    start();
    update_database(-1);
    drop = update_database(-2);
    CU_ASSERT(read_all() == ERR_OK && seen_count == 0);
    CU_ASSERT(wal_entries_flush(&entries, 77) && seen_count == 1 && seen[0].time_us == 77);
    ADD_MAIN(WAL_COMMIT, 5, 9, 0);
    CU_ASSERT(read_all() == ERR_OK && seen_count == 2 && seen[0].begin == drop &&
              seen[0].time_us == YEAR_2000_US + 9);
    wal_entry_describe(seen, text, sizeof text);
    CU_ASSERT_STRING_EQUAL(text, "DROP DATABASE a?b");
}

/* ---- names ---- */

static struct account account;
static char told[1024];

static bool tell(void *context, const struct wal_entry *entry)
{
    struct log_entry shown = {0};

    (void)context;
    account_give(&account, entry, &shown);
    text_append(told, sizeof told, "%s%s\n", shown.destroys ? "! " : "", shown.summary);
    return true;
}

static bool follow(void *context, const struct wal_record *record)
{
    deeds_add(&account.deeds, record);
    return wal_entries_add(context, record);
}

/* A record for block 0 of that file in database 5. Every slot in it is 1. */
static void change_row(unsigned type, uint32_t xid, uint32_t file, uint8_t flags, const void *data,
                       uint8_t size)
{
    const uint16_t main[7] = {1, [2] = 1, [6] = 1}, length = size;
    uint8_t body[22 + UINT8_MAX + sizeof main] = {0, 0x20, [20] = 255, sizeof main};

    memcpy(body + 2, &length, 2);
    memcpy(body + 4, (uint32_t[]){1663, 5, file}, 12);
    memcpy(body + 22, data, size);
    memcpy(body + 22 + size, main, sizeof main);
    body[22 + size + 7] = flags;
    wal_stream_add(&stream, type, xid, body, 22 + size + sizeof main);
}

/* As an update within a page logs it: without the bytes at either end. */
static void update_class(uint32_t xid, uint16_t at, const void *bytes, uint8_t size)
{
    uint8_t data[32] = {[8] = ROW_HEADER_BYTES};

    memcpy(data, &at, 2);
    memcpy(data + 9, bytes, size);
    change_row(WAL_HOT_UPDATE, xid, PG_CLASS, 0x60, data, 9 + size);
}

static void check_names(unsigned major)
{
    struct catalogue_row row = {20000, "item", 2200, .file = 20000};
    uint8_t inserted[5 + sizeof row] = {[4] = ROW_HEADER_BYTES};

    start();
    memcpy(row.later + (major >= 18 ? 22 : 18), "pr", 2);
    memcpy(inserted + 5, &row, sizeof row);
    change_row(WAL_INSERT, 5, PG_CLASS, 0, inserted, sizeof inserted);
    ADD_MAIN(WAL_COMMIT, 5, 1, 0);
    for (uint32_t xid = 6; xid <= 8; xid++)
        change_row(WAL_DELETE, xid, 20000, 0, zeros, 0);
    change_row(WAL_UPDATE, 6, 30000, 0, zeros, 0);
    ADD_MAIN(WAL_ABORT, 7, 1, 0);
    ADD_MAIN(WAL_COMMIT | 0x80, 6, 1, 0, 2, 1, 8); /* with one child */
    update_class(9, offsetof(struct catalogue_row, name), "cart", 4);
    ADD_MAIN(WAL_COMMIT, 9, 1, 0);
    update_class(10, offsetof(struct catalogue_row, file), &(uint32_t){20001}, 4);
    ADD_MAIN(WAL_COMMIT | 0x80, 10, 1, 0, 4, 1, 1663, 5, 20000);
    change_row(WAL_UPDATE, 11, 20001, 0, zeros, 0);
    change_row(WAL_DELETE, 11, PG_CLASS, 0, zeros, 0);
    ADD_MAIN(WAL_PREPARE, 11, 0, 0, 0, 0, 1, 0);
    ADD_MAIN(WAL_COMMIT_PREPARED | 0x80, 0, 1, 0, 4 | 16, 1, 1663, 5, 20001, 11);
    ADD_MAIN(WAL_COMMIT | 0x80, 12, 1, 0, 4, 1, 1663, 5, 30000);

    account = (struct account){.deeds.catalogue.major = major};
    catalogue_learn(&account.deeds.catalogue, 0, PG_DATABASE,
                    &(struct catalogue_row){.oid = 5, .name = "shop"}, CERTAINTY_LIVE);
    entries = (struct wal_entries){.major = major, .visit = tell};
    told[0] = '\0';
    CU_ASSERT_EQUAL(wal_walk_begin(&walk, &stream.format, WAL_STREAM_START, follow, &entries, &err), ERR_OK);
    CU_ASSERT_EQUAL(wal_walk_add(&walk, stream.bytes.data, stream.bytes.size, &err), ERR_OK);
    CU_ASSERT_STRING_EQUAL(told, "CREATE TABLE shop.item\n"
                                 "deletes from shop.item (2 rows), updates file 5/30000 (1 row)\n"
                                 "renames shop.item to shop.cart\n"
                                 "! TRUNCATE shop.cart\n"
                                 "PREPARE TRANSACTION: updates shop.cart (1 row)\n"
                                 "! COMMIT PREPARED: DROP TABLE shop.cart\n"
                                 "! COMMIT: drops, truncates or rewrites 1 relation\n");
    CU_ASSERT_EQUAL(account.deeds.open_bytes, 0);
    account_free(&account);
}

static void test_names(void)
{
    check_names(15);
    check_names(18);
}

static void test_history(void)
{
    struct position whole, cut;
    struct text file = {0};
    char text[128];

    CU_ASSERT(history_parse("1\t0/500\tx\n\n# y\n3\t0/600\tx\n7\t0/C00", (struct position_timeline){9, 0xD00},
                            &whole));
    history_cut(&whole, 0x600, &cut);
    CU_ASSERT(position_format(&cut, text, sizeof text) && strcmp(text, "1@0/500,3@0/600") == 0);
    CU_ASSERT(history_file_at(&whole, 0x3F8, SEGMENT).timeline == 1 &&
              history_file_at(&whole, 0, SEGMENT).lsn == 0x400);
    CU_ASSERT(history_file_at(&whole, 0x400, SEGMENT).timeline == 7 &&
              history_file_at(&cut, 0x400, SEGMENT).timeline == 3);
    CU_ASSERT(history_file_at(&whole, 0xBF8, SEGMENT).timeline == 7 &&
              history_file_at(&whole, 0xC00, SEGMENT).lsn == 0xD00);
    history_write(&whole, 2, &file);
    history_write(&whole, 3, &file);
    CU_ASSERT_STRING_EQUAL(file.data, "# mha4rdb: skipped\n1\t0/500\tno recovery target specified\n");
    CU_ASSERT_FALSE(history_parse(file.data, (struct position_timeline){3, 0x400}, &whole));
    /* Timeline 3 was never reached. */
    CU_ASSERT(history_parse("1\t0/100\n2\t0/500\n3\t0/300\n", (struct position_timeline){7, 0x600}, &whole));
    CU_ASSERT(position_format(&whole, text, sizeof text) && strcmp(text, "1@0/100,2@0/300,7@0/600") == 0);
    CU_ASSERT_FALSE(history_parse("1 nonsense", (struct position_timeline){3, 0x400}, &whole));
    for (unsigned i = 2; i < 1000; i++)
        text_add(&file, "%u\t%X/0\tx\n", i, i);
    CU_ASSERT(history_parse(file.data, (struct position_timeline){1000, UINT64_MAX}, &whole));
    CU_ASSERT(whole.count == POSITION_ITEMS_MAX && whole.timelines[0].timeline == 1001 - POSITION_ITEMS_MAX);
    text_free(&file);
}

int main(void)
{
    CU_initialize_registry();
    CU_pSuite suite = CU_add_suite("PostgreSQL's WAL", NULL, NULL);
    CU_add_test(suite, "records and switches at every alignment", test_every_alignment);
    CU_add_test(suite, "where a walk may begin", test_beginnings);
    CU_add_test(suite, "a record that a crash cut short", test_overwritten_record);
    CU_add_test(suite, "damage", test_damage);
    CU_add_test(suite, "a transaction's size across pieces", test_size_across_pieces);
    CU_add_test(suite, "a commit that is not all kept", test_commit_that_is_not_all_kept);
    CU_add_test(suite, "DROP DATABASE", test_drop_database);
    CU_add_test(suite, "the names of tables", test_names);
    CU_add_test(suite, "histories", test_history);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    unsigned failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
