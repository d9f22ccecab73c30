/* PostgreSQL's WAL, as a backup reads it (backup/postgres/wal.h, entries.h, names.h, account.h), and its copies
 * (secrets.h, harvest.h).
 * fuzz: runs=4000 max_len=600
 *
 * The input describes records, which get valid checksums and tiny pages. All of them are found, however the
 * stream is divided. After a byte is changed, none is found that was not written. */
#include <string.h>
#include <sys/param.h>

#include "backup/postgres/account.h"
#include "backup/postgres/harvest.h"
#include "backup/postgres/names.h"
#include "backup/postgres/secrets.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/wal_stream.h"

#define RECORDS_MAX 64

static struct wal_entries entries;
static struct account account;
static uint64_t begins[RECORDS_MAX], ends[RECORDS_MAX], last_entry;
static unsigned written, found;

static bool see_entry(void *context, const struct wal_entry *entry)
{
    struct log_entry shown = {0};
    char text[128];

    (void)context;
    FUZZ_CHECK(last_entry <= entry->before && entry->before <= entry->begin && entry->begin < entry->end,
               "entries come in order");
    last_entry = entry->end;
    wal_entry_describe(entry, text, sizeof text);
    wal_entry_may_redefine(entry, text);
    account_give(&account, entry, &shown);
    FUZZ_CHECK(shown.summary[0], "an entry has a summary");
    for (size_t i = 0; i < shown.change_count; i++)
        FUZZ_CHECK(shown.changes[i].rows && !strchr(shown.changes[i].table, '\n'),
                   "a change has rows and a name");
    return true;
}

static bool see_record(void *context, const struct wal_record *record)
{
    while (found < written && begins[found] < record->begin && *(bool *)context)
        found++;
    FUZZ_CHECK(found < written && record->begin == begins[found] && record->end == ends[found],
               "a record is found where it was written");
    found++;
    deeds_add(&account.deeds, record);
    return wal_entries_add(&entries, record);
}

static bool read_all(const struct wal_stream *stream, size_t portion, bool damaged)
{
    static struct wal_walk walk;
    enum error_code code =
        wal_walk_begin(&walk, &stream->format, WAL_STREAM_START, see_record, &damaged, NULL);

    entries = (struct wal_entries){.major = stream->format.major, .visit = see_entry};
    last_entry = found = 0;
    for (size_t at = 0; at < stream->bytes.size && code == ERR_OK; at += portion)
        code = wal_walk_add(&walk, stream->bytes.data + at, MIN(portion, stream->bytes.size - at), NULL);
    wal_entries_flush(&entries, 1);
    account_free(&account);
    account = (struct account){0};
    return code == ERR_OK && found == written && walk.whole == ends[written - 1];
}

static enum error_code collect(void *text, const void *data, size_t size, struct error *err)
{
    (void)err;
    text_add_bytes(text, data, size);
    return ERR_OK;
}

/* The input is a file's content, on either side of a password file, and then a header of its own. */
static void check_secrets(const uint8_t *data, size_t size, size_t portion)
{
    static const char *const names[] = {"first", "kept/mha4rdb.pgpass", "last"};
    static const char padding[TAR_BLOCK_BYTES];
    struct text archive = {0}, expected = {0}, out = {0};
    struct pg_secrets secrets = {0};

    for (unsigned i = 0; i < 3; i++) {
        char header[TAR_BLOCK_BYTES] = "";
        size_t before = archive.size;

        strcpy(header, names[i]);
        sprintf(header + 124, "%011zo", size);
        text_add_bytes(&archive, header, sizeof header);
        text_add_bytes(&archive, (const char *)data, size);
        text_add_bytes(&archive, padding, -size % sizeof padding);
        if (i != 1)
            text_add_bytes(&expected, archive.data + before, archive.size - before);
    }
    for (size_t at = 0; at < archive.size; at += portion)
        pg_secrets_filter(&secrets, archive.data + at, MIN(portion, archive.size - at), collect, &out, NULL);
    FUZZ_CHECK(out.size == expected.size && memcmp(out.data, expected.data, out.size) == 0,
               "only the password file is left out");
    pg_secrets_filter(&secrets, (const char *)data, size, collect, &out, NULL);
    text_free(&archive);
    text_free(&expected);
    text_free(&out);
}

/* The input is an image in each compression, both ends of a page of pg_class, a map of files, and saved names. */
static void check_names(const uint8_t *data, size_t size, size_t portion)
{
    static struct harvest harvest;
    uint8_t page[PAGE_BYTES];
    size_t part = MIN(size, PAGE_BYTES / 2);
    struct text saved = {0};
    struct catalogue loaded = {0};

    for (unsigned flag = IMAGE_PGLZ; flag <= IMAGE_ZSTD; flag *= 2)
        page_restore(&(struct wal_block){.image_flags = flag | IMAGE_HAS_HOLE,
                                         .hole_at = (unsigned)portion,
                                         .image = {data, size, false}},
                     page);
    memset(page, 0, sizeof page);
    memcpy(page, data, part);
    memcpy(page + PAGE_BYTES - part, data, part);
    harvest = (struct harvest){0};
    harvest_begin_file(&harvest, "base/5/1259");
    for (size_t at = 0; at < PAGE_BYTES; at += portion)
        harvest_add(&harvest, page + at, MIN(portion, PAGE_BYTES - at));
    harvest_begin_file(&harvest, "base/5/pg_filenode.map");
    harvest_add(&harvest, page, sizeof page);
    harvest_finish(&harvest, 15, &saved);
    catalogue_load(&loaded, (struct span){(uint8_t *)saved.data, saved.size, false});
    FUZZ_CHECK(loaded.count == harvest.catalogue.count, "all names that are saved are loaded");
    text_add_bytes(&saved, (const char *)data, size);
    catalogue_load(&loaded, (struct span){(uint8_t *)saved.data, saved.size, false});
    catalogue_free(&loaded);
    text_free(&saved);
    harvest_free(&harvest);
}

static void load_open_transactions(const uint8_t *data, size_t size)
{
    char *text = fuzz_string(data, size);

    entries = (struct wal_entries){0};
    wal_entries_load(&entries, text);
    free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const unsigned types[] = {WAL_COMMIT | 0x80,
                                     WAL_COMMIT,
                                     WAL_PREPARE,
                                     WAL_ABORT | 0x80,
                                     WAL_COMMIT_PREPARED | 0x80,
                                     WAL_DELETE,
                                     WAL_UPDATE_IN_PLACE,
                                     WAL_SWITCH,
                                     WAL_INSERT,
                                     WAL_UPDATE,
                                     WAL_MULTI_INSERT,
                                     WAL_FILE_MAP,
                                     WAL_COMMIT | 0x80,
                                     WAL_DELETE,
                                     WAL_ABORT_PREPARED | 0x80,
                                     WAL_SHUTDOWN};
    struct fuzz_input input = {data, size};
    unsigned shape = fuzz_u8(&input), portion = fuzz_u8(&input) + 1u, place = fuzz_u16(&input),
             change = fuzz_u8(&input);
    struct wal_stream stream = {.format = {15 + shape % 4, 64u << shape / 4 % 2, 256}};

    check_secrets(data, size, portion);
    check_names(data, size, portion);
    load_open_transactions(data, size);
    for (written = 0; input.left > 0 && written < RECORDS_MAX; written++) {
        unsigned control = fuzz_u8(&input);
        size_t length;
        const uint8_t *body = fuzz_take(&input, fuzz_u8(&input), &length);

        if (control & 8)
            wal_stream_crash(&stream);
        begins[written] = wal_stream_add(&stream, types[control % 8 + control / 128 * 8],
                                         control / 16 % 8 * ENTRIES_OPEN_MAX, body, length);
        ends[written] = wal_stream_end(&stream);
    }
    if (written > 0) {
        FUZZ_CHECK(read_all(&stream, portion, false), "every record is found");
        stream.bytes.data[place % stream.bytes.size] ^= (char)change;
        read_all(&stream, portion, true);
    }
    text_free(&stream.bytes);
    return 0;
}
