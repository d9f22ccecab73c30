/* Short texts that programs leave for each other: notes, needs, verify's tuples and answers, personal keys, the
 * details of backups, the rows of a repository's listing, addresses and settings. fuzz: runs=20000 max_len=700 */
#include <string.h>

#include "agent/cluster/dynamic.h"
#include "agent/cluster/evidence.h"
#include "backup/base/sightings.h"
#include "backup/mysql/needs.h"
#include "backup/repository/storage.h"
#include "client/ctl/verify_tally.h"
#include "common/base/ip_address.h"
#include "common/net/client_key.h"
#include "common/status/hook_state.h"
#include "db/mysql/mysqld.h"
#include "db/needs.h"
#include "db/received_note.h"
#include "db/tuple.h"
#include "dbworker/view_note.h"
#include "tests/fuzz/fuzz.h"

static void read_notes(const char *text)
{
    static struct received_memory memory;
    static struct evidence evidence;
    static struct verify_note note;
    static struct view_note view;
    struct needs needs;

    received_read(text, &memory);
    evidence_read(text, &evidence);
    verify_read(text, &note);
    view_note_read(text, &view);
    hook_state_read(fuzz_file(text, strlen(text)), &(struct hook_state){0});
    needs_read(&needs, text);
    needs_find(&needs, NEED_GUARD, NEED_GUARD_NAME);
    needs_free(&needs);
}

static void read_values(const char *text)
{
    static struct position owned;
    struct text options = {0};
    struct ip_address address;
    unsigned length;
    char error[200];

    needs_write_options(text, &options, NULL);
    text_free(&options);
    sightings_committed_us(text, 7);
    sightings_watched_us(text);
    mysqld_parse_owned(text, &owned);
    FUZZ_CHECK(!ip_address_parse_prefix(text, &address, &length) || length <= 128,
               "a prefix fits its address");
    for (enum dynamic_setting which = 0; which < DYNAMIC_COUNT; which++)
        dynamic_parse(&(struct dynamic_change){0}, dynamic_name(which), text, error, sizeof error);
}

static void check_tuple(const uint8_t *data, size_t size, const char *text)
{
    struct text tuple = {0}, value = {0};
    const char *at;
    char shown[40];

    tuple_describe(text, size % 2, shown, sizeof shown);
    FUZZ_CHECK(!strpbrk(shown, "\n\r\033"), "a name is shown as plain text");
    tuple_add(&tuple, data, size);
    at = tuple.data;
    FUZZ_CHECK(tuple_take(&at, &value) && !*at && value.size == size && memcmp(value.data, data, size) == 0,
               "a value arrives as it is");
    text_free(&tuple);
    text_free(&value);
}

static void check_answer(const uint8_t *data, size_t size)
{
    static const Mha__VerifyAnswer empty = MHA__VERIFY_ANSWER__INIT;
    Mha__VerifyAnswer *answer = mha__verify_answer__unpack(NULL, size, data);

    if (!answer)
        return;
    FUZZ_CHECK(tally_add(&(struct tally){0}, answer, answer) == TALLY_EQUAL, "the same rows are equal");
    tally_add(&(struct tally){0}, answer, &empty);
    mha__verify_answer__free_unpacked(answer, NULL);
}

static void check_key(char *text)
{
    char identity[NET_IDENTITY_BYTES], line[CLIENT_KEY_LINE_BYTES];
    uint8_t key[NET_KEY_BYTES], again[NET_KEY_BYTES];

    client_identity_parse(text, &(struct client_identity){0});
    if (!client_key_parse(text, identity, key))
        return;
    client_key_write(identity, key, line);
    FUZZ_CHECK(client_key_parse(line, identity, again) && memcmp(key, again, sizeof key) == 0,
               "a key is written as it is read");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = fuzz_string(data, size), *row = fuzz_string(data, size);
    uint64_t bytes;
    const char *name = storage_read_row(row, &bytes);

    FUZZ_CHECK(!name || (name[0] && !strstr(name, "../")), "a listed file is in its folder");
    read_notes(text);
    read_values(text);
    check_tuple(data, size, text);
    check_answer(data, size);
    check_key(text);
    free(text);
    free(row);
    return 0;
}
