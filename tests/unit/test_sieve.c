/* Galera's pieces, from logs that a real server writes only after rare accidents. */
#include <CUnit/Basic.h>
#include <stdlib.h>
#include <string.h>

#include "backup/galera/sieve.h"
#include "backup/mysql/scan.h"
#include "common/base/text.h"

#define STAMP 77
enum { LOCAL, GALERA };

static struct sieve_server server = {.history = 9, .local_domain = LOCAL, .local_server = 1};
static struct sieve sieve;
static struct error err;
static uint32_t counts[2];
static bool rot;

static void feed(uint8_t type, uint8_t flags, const void *body, size_t size)
{
    uint8_t event[256] = {STAMP, [EVENT_AT_TYPE] = type, [EVENT_AT_SERVER] = 1, [EVENT_AT_FLAGS] = flags};

    memcpy(event + EVENT_HEADER_BYTES, body, size);
    size += EVENT_HEADER_BYTES + EVENT_CHECKSUM_BYTES;
    event_put(event + EVENT_AT_SIZE, (uint32_t)size);
    event_set_checksum(event);
    event[size - 1] ^= rot;
    rot = false;
    if (!sieve.done && !err.code)
        sieve_event(&sieve, event, size, &err);
}

static void new_file(void)
{
    uint8_t format[58] = "\4\0-MariaDB",
            list[20] = {1, [4] = GALERA, [8] = 1, [12] = (uint8_t)counts[GALERA]};

    feed(EVENT_ROTATE, 0x20, "\4\0\0\0\0\0\0\0next", 12);
    format[sizeof format - 1] = 1;
    feed(EVENT_FORMAT, 0, format, sizeof format);
    feed(EVENT_GTID_LIST, 0, list, sizeof list);
}

static void gtid(uint8_t domain, uint8_t flags)
{
    feed(EVENT_MARIADB_GTID, 0, (uint8_t[19]){(uint8_t)++counts[domain], [8] = domain, [12] = flags}, 19);
}

static void statement(uint8_t domain, const char *text)
{
    char body[64] = "";

    strcpy(body + 14, text);
    gtid(domain, 0x21);
    feed(EVENT_QUERY, 0, body, 14 + strlen(text));
}

static void rows(uint8_t domain, uint8_t xid)
{
    gtid(domain, 0);
    feed(EVENT_TABLE_MAP, 0, "", 0);
    feed(EVENT_XID, 0, (uint8_t[8]){xid}, 8);
}

/* A digit: rows with that seqno. D: DDL. Local: r rows, d DDL, f FLUSH. +: a GTID that is not logged.
 * (: an unfinished transaction. !: an incident. ~: a wrong checksum. |: the next file, after R a rotation,
 * S a shutdown, or else a crash. i: an ignorable event. */
static void play(const char *log)
{
    err.code = ERR_OK;
    counts[GALERA] = 1;
    new_file();
    for (; *log; log++)
        switch (*log) {
        case 'D':
            statement(GALERA, "DROP TABLE t");
            break;
        case 'd':
            statement(LOCAL, "ALTER TABLE t ADD c INT");
            break;
        case 'f':
            statement(LOCAL, "FLUSH TABLES");
            break;
        case 'r':
            rows(LOCAL, 200);
            break;
        case '+':
            counts[GALERA]++;
            break;
        case '(':
            gtid(GALERA, 0);
            counts[GALERA]--;
            break;
        case '!':
            feed(EVENT_INCIDENT, 0, "", 0);
            break;
        case 'i':
            sieve_event(&sieve, (uint8_t[19]){[EVENT_AT_TYPE] = 28, [EVENT_AT_SIZE] = 19}, 19, &err);
            break;
        case '~':
            rot = true;
            break;
        case 'R':
            feed(EVENT_ROTATE, 0, "\4\0\0\0\0\0\0\0next", 12);
            break;
        case 'S':
            feed(EVENT_STOP, 0, "", 0);
            break;
        case '|':
            new_file();
            break;
        default:
            rows(GALERA, (uint8_t)(*log - '0'));
        }
}

static void reset(void)
{
    sieve = (struct sieve){.server = &server, .cursor.place = {.file = "first", .offset = 4}};
}

static bool note(void *seen, const struct log_entry *entry)
{
    CU_ASSERT_NSTRING_EQUAL(entry->id, "0-9-", 4);
    text_append(seen, 128, " %s", entry->id + 4);
    return true;
}

/* The piece from `from` to at most 8000 has `numbers`, and then meets `fault`, or none. */
static bool gives(const char *log, uint64_t from, uint32_t stamp, const char *numbers, const char *fault)
{
    struct piece_head head = {.from = sieve_position(&server, from)};
    char seen[128] = "";
    struct error unread;
    FILE *piece = tmpfile();

    reset();
    sieve_begin_piece(&sieve, &head, stamp, 8000, piece);
    play(log);
    fflush(piece);
    CU_ASSERT_EQUAL(scan_binlog(&head, fileno(piece), false, note, seen, &unread), ERR_OK);
    CU_ASSERT_EQUAL(head.to.items[0].sequence, seen[0] ? strtoull(strrchr(seen, ' '), NULL, 10) : from);
    fclose(piece);
    return strcmp(seen + 1, numbers) == 0 && (fault ? err.code && strstr(err.text, fault) : !err.code);
}

static void test_numbers_come_from_seqnos(void)
{
    CU_ASSERT(gives("D12D+D689", 1000, STAMP, "2000 2001 2002 6000 8000", NULL));
    CU_ASSERT(gives("+++2DD6", 2001, STAMP, "2002 6000", NULL));
    CU_ASSERT(gives("i1i3", 1000, STAMP, "3000", NULL));
    CU_ASSERT(gives("r1rfD3", 1000, STAMP, "1001 3000", NULL) && sieve.left_out == 1);
}

static void test_the_log_must_have_the_archives_end(void)
{
    CU_ASSERT(gives("D34", 2000, STAMP, "", NULL) && !sieve.joined && !sieve.began_before);
    CU_ASSERT(gives("24", 2001, STAMP, "", NULL) && !sieve.joined && sieve.began_before);
    CU_ASSERT(gives("123", 2000, STAMP + 1, "", "another transaction"));
}

static void test_files(void)
{
    CU_ASSERT(gives("1R|+2R|3", 1000, STAMP, "2000", NULL));
    CU_ASSERT(gives("1(||S|D4", 1000, STAMP, "1001 4000", NULL));
    server.lazy = true;
    CU_ASSERT(gives("1|2R|S|3", 2000, STAMP, "3000", NULL));
    CU_ASSERT(gives("1|S|3", 1000, STAMP, "", "a crash"));
    server.lazy = false;
}

static void test_breaks(void)
{
    CU_ASSERT(gives("12|23", 2000, STAMP, "", "order"));
    CU_ASSERT(gives("1+R|3", 1000, STAMP, "", "a gap"));
    CU_ASSERT(gives("1S|R|+3", 1000, STAMP, "", "skips GTIDs"));
    CU_ASSERT(gives("d12d3", 1000, STAMP, "2000", "DDL"));
    CU_ASSERT(gives("!12!r3", 1000, STAMP, "2000", "incident"));
    CU_ASSERT(gives("12(3", 1000, STAMP, "2000", "incomplete"));
    CU_ASSERT(gives("12~3", 1000, STAMP, "2000", "checksum"));
}

static uint64_t search(const char *log, const struct log_place *stop)
{
    reset();
    sieve_begin_search(&sieve, stop);
    play(log);
    CU_ASSERT_EQUAL(err.code, ERR_OK);
    return sieve.cursor.number;
}

static void test_search(void)
{
    struct log_place stop = {.file = "first", .offset = 100000};

    CU_ASSERT_EQUAL(search("DrD", &stop), 0);
    CU_ASSERT_EQUAL(search("1!d3DR|5", &stop), 3001);
    stop = sieve.cursor.place;
    CU_ASSERT_EQUAL(search("1!d3DD6", &stop), 3001);
    CU_ASSERT_EQUAL(search("12R|3", &(struct log_place){.file = "next", .offset = 4}), 2000);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS)
        return 1;
    suite = CU_add_suite("sieve", NULL, NULL);
    CU_ADD_TEST(suite, test_numbers_come_from_seqnos);
    CU_ADD_TEST(suite, test_the_log_must_have_the_archives_end);
    CU_ADD_TEST(suite, test_files);
    CU_ADD_TEST(suite, test_breaks);
    CU_ADD_TEST(suite, test_search);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
