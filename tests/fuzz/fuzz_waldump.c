/* PostgreSQL's texts: the lines of pg_waldump (rebuild/postgres/tail.h), history files and the commit rule.
 * fuzz: runs=20000 max_len=1500
 *
 * The input is also the prefix of a logical message and the name of a prepared transaction, which any user can
 * write: it counts as nothing else, and hides no later record. */
#include <string.h>

#include "backup/postgres/history.h"
#include "db/postgres/rule.h"
#include "db/postgres/timeline.h"
#include "rebuild/postgres/tail.h"
#include "tests/fuzz/fuzz.h"

#define RECORD "rmgr: %s len (rec/tot): 0/%zu, tx: 735, lsn: 0/03000028, prev 0/02000100, desc: "
#define MESSAGE_HEAD_BYTES 51
#define ZONE "qzjxkvbwpfygmculdhrsnioa"

static void feed_lines(struct tail *tail, const char *text, void (*see)(struct tail *, const char *))
{
    char *copy = strdup(text);

    for (char *rest = copy, *line; (line = strsep(&rest, "\n"));)
        see(tail, line);
    free(copy);
}

static void read_dump(const char *text)
{
    struct tail tail = {.zone = ZONE};
    struct text out = {0};

    feed_lines(&tail, text, tail_see_end);
    tail_ends_seen(&tail);
    tail_forget_changes(&tail);
    feed_lines(&tail, text, tail_see_change);
    feed_lines(&tail, text, tail_see_name);
    tail_count(&tail);
    tail_write_xids(&tail, &out);
    tail_describe(&tail, "", &out);
    text_free(&out);
    tail_free(&tail);
}

static void check_message(const char *prefix)
{
    struct tail tail = {.zone = ZONE};
    struct text dump = {0};

    text_add(&dump, RECORD "MESSAGE transactional, prefix \"%s\"; payload (1 bytes): 78\n" RECORD "COMMIT",
             "LogicalMessage", MESSAGE_HEAD_BYTES + strlen(prefix) + 1, prefix, "Transaction", (size_t)34);
    feed_lines(&tail, dump.data, tail_see_end);
    FUZZ_CHECK(tail.xid_count == 1 && tail.xids[0].xid == 735 && !tail.loose_messages,
               "a prefix is no record");
    text_free(&dump);
    tail_free(&tail);
}

static void check_name(const char *name)
{
    struct tail tail = {.zone = ZONE};
    struct text dump = {0};

    text_add(&dump,
             RECORD "PREPARE gid %s: 2026-01-01 00:00:00.000000 " ZONE "; subxacts: 736\n" RECORD "COMMIT",
             "Transaction", (size_t)300, name, "Transaction", (size_t)34);
    feed_lines(&tail, dump.data, tail_see_end);
    FUZZ_CHECK(tail.xid_count == 3 && tail.xids[1].xid == 736 && !tail.loose_messages, "a name is no record");
    text_free(&dump);
    tail_free(&tail);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct position position;
    char *text = fuzz_string(data, size), out[2048];
    struct timeline_history history;
    struct pg_rule rule;

    read_dump(text);
    check_message(text);
    if (!strstr(text, ZONE)) /* a fuzzer learns it, unlike a user */
        check_name(text);
    if (timeline_parse_history(100, text, &history))
        timeline_position(&history, UINT32_MAX, out, sizeof out);
    if (history_parse(text, (struct position_timeline){.timeline = 100, .lsn = UINT32_MAX}, &position))
        FUZZ_CHECK(history_end(&position).timeline == 100, "a history leads to its timeline");
    pg_rule_parse(text, &rule);
    pg_rule_format(&rule, out, sizeof out);
    free(text);
    return 0;
}
