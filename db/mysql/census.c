#include "db/mysql/census.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "common/base/digest.h"
#include "common/base/span.h"

#define CHUNK_MAGIC "XBSTCK01"
#define CHUNK_HAS_DATA 'P'
#define CHUNK_ENDS_FILE 'E'
#define PATH_BYTES 1024
/* Enough for a chunk's header, and for data that is a path. */
#define CHUNK_HEAD_BYTES (3 * PATH_BYTES)
#define FRM_ENGINE_AT 3
#define FRM_INNODB 12
/* Those of a running ALTER TABLE are nobody's yet. */
#define TABLESPACES                                                                                    \
    "SELECT NAME, SPACE FROM information_schema.INNODB_SYS_TABLESPACES WHERE NAME NOT LIKE '%/#sql%' " \
    "ORDER BY SPACE"

/* What is known of a tablespace, which is a table's or a partition's. The stream has NAME.ibd as it was at first, and for
 * DDL since then NAME.del, NAME.ren with the new name in it, and NAME.new. */
enum tablespace_mark {
    COPIED = CENSUS_MARKS,
    REMOVED,
    ADDED,
    NEEDED, /* by its definition, which is that of an InnoDB table without partitions */
};

/* `path` ends with DATABASE/TABLE, and perhaps a partition and an extension. The server adds "@@@" to a name that
 * Windows reserves. */
static uint64_t digest_of_mark(const char *path, uint64_t mark)
{
    const char *table = strrchr(path, '/') ?: path, *database = memrchr(path, '/', (size_t)(table - path));
    const char *end = table + strcspn(table, mark < CENSUS_MARKS ? ".#" : ".");
    uint64_t digest = digest_number(DIGEST_BEGIN, mark);

    for (const char *at = database ? database + 1 : path; at < end; at++)
        if (strncmp(at, "@@@", 3) == 0)
            at += 2;
        else
            digest = digest_bytes(digest, at, 1);
    return digest;
}

static void add_mark(struct census *census, const char *path, uint64_t mark)
{
    uint64_t digest = digest_of_mark(path, mark);

    text_add_bytes(&census->marks, (const char *)&digest, sizeof digest);
}

static int compare_digests(const void *left, const void *right)
{
    uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;

    return (a > b) - (a < b);
}

static void sort_marks(struct census *census)
{
    census->sorted = census->marks.size / sizeof(uint64_t);
    if (census->sorted)
        qsort(census->marks.data, census->sorted, sizeof(uint64_t), compare_digests);
}

static bool has_mark(const struct census *census, const char *path, uint64_t mark)
{
    uint64_t digest = digest_of_mark(path, mark);

    return census->sorted &&
           bsearch(&digest, census->marks.data, census->sorted, sizeof digest, compare_digests);
}

bool census_has(const struct census *census, const char *table, enum census_mark mark)
{
    return has_mark(census, table, mark);
}

/* `question` selects a path. */
static void mark_rows(struct census *census, struct query *own, const char *question, uint64_t mark)
{
    MYSQL_RES *result;
    MYSQL_ROW row;

    if (census->error.code != ERR_OK ||
        query_ask(own, false, &result, &census->error, "%s", question) != ERR_OK)
        return;
    while ((row = mysql_fetch_row(result)))
        add_mark(census, row[0] ?: "", mark);
    mysql_free_result(result);
}

void census_list(struct census *census, struct query *own, const char *question)
{
    mark_rows(census, own, question, CENSUS_LISTED);
}

void census_begin(struct census *census, struct query *own)
{
    if (census->error.code == ERR_OK)
        query_ask(own, false, &census->before, &census->error, "%s", TABLESPACES);
    /* What is in the system tablespace comes with that. */
    mark_rows(census, own, "SELECT NAME FROM information_schema.INNODB_SYS_TABLES WHERE SPACE = 0", ADDED);
}

static void mark_file(struct census *census, const char *path, const char *extension)
{
    static const struct {
        const char *extensions;
        unsigned mark;
    } marks[] = {
        {" .frm ", CENSUS_DEFINITION}, {" .ibd ", COPIED}, {" .del .ren ", REMOVED}, {" .new ", ADDED}};
    static const char without_rows[] = " .frm .par .isl .TRG .TRN .opt .del .MYI .MAI .ARM .CSM .dnx ";
    char word[16];

    snprintf(word, sizeof word, " %s ", extension);
    for (size_t i = 0; i < sizeof marks / sizeof *marks; i++)
        if (strstr(marks[i].extensions, word))
            add_mark(census, path, marks[i].mark);
    if (!strstr(without_rows, word))
        add_mark(census, path, CENSUS_ROWS);
}

static void mark_contents(struct census *census, const char *path, const char *extension, struct span start)
{
    char renamed[PATH_BYTES];

    if (strcmp(extension, ".frm") == 0 && start.size > FRM_ENGINE_AT &&
        start.data[FRM_ENGINE_AT] == FRM_INNODB)
        add_mark(census, path, NEEDED);
    if (strcmp(extension, ".ren") == 0) {
        snprintf(renamed, sizeof renamed, "%.*s", (int)start.size, start.data);
        add_mark(census, renamed, ADDED);
    }
}

/* After the magic word come flags, a type, and the length and text of a path; for data also its size, its offset in the
 * file and a checksum. Returns the size of the chunk, or of its start if it is of another type. */
static uint64_t read_chunk(struct census *census, struct span chunk)
{
    const uint8_t *start = chunk.data;
    char path[PATH_BYTES];
    struct span name;
    uint64_t type, size = 0;

    span_take(&chunk, strlen(CHUNK_MAGIC) + 1);
    type = span_number(&chunk, 1);
    name = span_take(&chunk, span_number(&chunk, 4));
    snprintf(path, sizeof path, "%.*s", (int)name.size, name.data);
    if (type == CHUNK_ENDS_FILE)
        mark_file(census, path, strrchr(path, '.') ?: "");
    if (type == CHUNK_HAS_DATA) {
        struct span data;
        uint64_t offset;

        size = span_number(&chunk, 8);
        offset = span_number(&chunk, 8);
        span_take(&chunk, 4);
        data = (struct span){chunk.data, MIN(size, chunk.size), false};
        if (offset == 0)
            mark_contents(census, path, strrchr(path, '.') ?: "", data);
    }
    return (uint64_t)(chunk.data - start) + size;
}

/* Leaves less than `least` bytes unread. Other types of chunk differ between releases, so the next one is searched for. */
static void read_chunks(struct census *census, size_t least)
{
    struct span rest = {(const uint8_t *)census->unread.data, census->unread.size, false};

    for (;;) {
        census->skip_bytes -= span_take(&rest, census->skip_bytes).size;
        if (rest.size < least)
            break;
        if (memcmp(rest.data, CHUNK_MAGIC, strlen(CHUNK_MAGIC)) == 0)
            census->skip_bytes = MAX(read_chunk(census, rest), 1);
        else if (census->begun)
            census->skip_bytes = 1;
        else {
            error_set(&census->error, ERR_INVALID, "the copy is not a plain xbstream");
            break;
        }
        census->begun = true;
    }
    if (rest.size)
        memmove(census->unread.data, rest.data, rest.size);
    census->unread.size = rest.size;
}

void census_see(struct census *census, const char *bytes, size_t size)
{
    if (census->error.code != ERR_OK)
        return;
    text_add_bytes(&census->unread, bytes, size);
    read_chunks(census, CHUNK_HEAD_BYTES);
}

/* The server has this tablespace after the copy. A definition does not show its partitions, so one of those counts only
 * if it had this name before. */
static bool is_tablespace_lost(const struct census *census, const char *name, const char *name_before)
{
    bool copied = has_mark(census, name, COPIED);

    if (has_mark(census, name, ADDED))
        return false;
    if (has_mark(census, name, NEEDED))
        return !copied || has_mark(census, name, REMOVED);
    return !copied && strchr(name, '#') && has_mark(census, name, CENSUS_DEFINITION) &&
           strcmp(name, name_before) == 0;
}

enum error_code census_finish(struct census *census, struct query *own)
{
    MYSQL_RES *result;
    MYSQL_ROW row, before;

    TRY(census->error.code);
    read_chunks(census, strlen(CHUNK_MAGIC));
    sort_marks(census);
    TRY(query_ask(own, false, &result, &census->error, "%s", TABLESPACES));
    before = census->before ? mysql_fetch_row(census->before) : NULL;
    while ((row = mysql_fetch_row(result))) {
        const char *name_before, *name;

        while (before && strtoull(before[1], NULL, 10) < strtoull(row[1], NULL, 10))
            before = mysql_fetch_row(census->before);
        name_before = before && strcmp(before[1], row[1]) == 0 ? before[0] : "";
        /* A RENAME that waited for the copy's lock has run by now, so the stream may have the old name. */
        name = is_tablespace_lost(census, name_before, name_before) ? name_before : row[0];
        if (is_tablespace_lost(census, name, name_before)) {
            snprintf(census->lost, sizeof census->lost, "%s", name);
            add_mark(census, row[0], CENSUS_LOST);
        }
    }
    mysql_free_result(result);
    sort_marks(census);
    if (census->marks.failed || census->unread.failed)
        error_set(&census->error, ERR_NO_MEMORY, "out of memory");
    return census->error.code;
}

void census_free(struct census *census)
{
    text_free(&census->marks);
    text_free(&census->unread);
    mysql_free_result(census->before);
    census->before = NULL;
}
