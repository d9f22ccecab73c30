/* An arbiter's stores: small on disk, and as safe as the others on a full disk and in a crash. */
#include <CUnit/Basic.h>
#include <stdlib.h>
#include <string.h>

#include "common/store/store.h"
#include "log.pb-c.h"
#include "memory_files.h"

#define KIB 1024u

static struct memory_disk *disk;
static struct store *store;
static uint64_t term, last; /* as acknowledged */
static const uint8_t data[RAFT_ENTRY_BYTES_MAX];
static struct error err;

static void reopen(bool small)
{
    const struct store_recovered *found;

    store_close(store);
    CU_ASSERT_EQUAL_FATAL(
        (small ? store_open_small : store_open)(memory_files(disk), "d", "shop", "arb", &store, &err),
        ERR_OK);
    found = store_recovered(store);
    CU_ASSERT(found->hard_state.term >= term);
    CU_ASSERT(found->snapshot.last_index + found->entry_count >= last);
    term = found->hard_state.term;
    last = found->snapshot.last_index + found->entry_count;
}

static bool vote(void)
{
    if (store_append(store, &(struct raft_hard_state){.term = term + 1, .vote = 7}, NULL, 0, &err) ||
        store_sync(store, &err))
        return false;
    term++;
    return true;
}

static bool add(size_t size)
{
    struct raft_entry entry = {
        .index = last + 1, .term = 1, .kind = RAFT_ENTRY_COMMAND, .data = data, .size = size};

    if (store_reserve(store, 1, size, &err) || store_append(store, NULL, &entry, 1, &err) ||
        store_sync(store, &err))
        return false;
    last++;
    return true;
}

static void begin(bool small, unsigned entries)
{
    disk = memory_new();
    term = last = 0;
    reopen(small);
    CU_ASSERT(vote());
    while (last < entries)
        CU_ASSERT_FATAL(add(100));
}

static void end(void)
{
    store_close(store);
    store = NULL;
    memory_free(disk);
}

static void fill_disk(void)
{
    memory_set_capacity(disk, memory_used(disk));
}

static void grows_and_shrinks(void)
{
    Mha__Snapshot message = MHA__SNAPSHOT__INIT;
    uint8_t packed[64];
    size_t size;

    begin(true, 20);
    CU_ASSERT(memory_used(disk) < 65 * KIB);
    while (last < 3 * RAFT_ARBITER_BEHIND)
        CU_ASSERT_FATAL(add(100));
    CU_ASSERT(memory_used(disk) < 330 * KIB);
    while (memory_used(disk) < 2000 * KIB) /* beyond one segment */
        CU_ASSERT_FATAL(add(sizeof data));
    reopen(true);
    message.last_index = last;
    message.last_term = 1;
    size = mha__snapshot__pack(&message, packed);
    CU_ASSERT_EQUAL(store_save_snapshot(store, &(struct store_snapshot){last, 1, packed, size}, &err),
                    ERR_OK);
    CU_ASSERT(memory_used(disk) < 65 * KIB);
    reopen(true);
    end();
}

static void either_opens_the_other(void)
{
    begin(false, 20);
    fill_disk();
    reopen(true);
    CU_ASSERT(vote() && add(100));
    memory_set_capacity(disk, UINT32_MAX);
    reopen(true);
    CU_ASSERT(memory_used(disk) < 65 * KIB);
    reopen(false);
    CU_ASSERT_EQUAL(last, 21);
    end();
}

static void a_full_disk_stops_no_vote(void)
{
    for (unsigned entries = 0; entries < 500; entries += 47) {
        begin(true, entries);
        fill_disk();
        while (add(100))
            continue;
        CU_ASSERT_EQUAL(err.code, ERR_BUSY);
        CU_ASSERT(last >= entries + 40);
        for (unsigned i = 1; i <= 1500; i++) {
            CU_ASSERT_FATAL(vote());
            if (i % 750 == 0)
                reopen(true);
        }
        memory_set_capacity(disk, UINT32_MAX);
        CU_ASSERT(add(sizeof data));
        end();
    }
}

/* The power fails at each operation of a growth, and of a restart in the spare. */
static void a_crash_loses_nothing(void)
{
    for (unsigned full = 0; full < 2; full++) {
        bool stopped = true;

        for (unsigned at = 0; stopped; at++) {
            uint64_t before;

            begin(true, 0);
            if (full)
                fill_disk();
            while (store_log_bytes(store) < (full ? 32 : 15) * KIB - 200)
                CU_ASSERT_FATAL(vote());
            before = store_log_bytes(store);
            memory_stop_at(disk, memory_operations(disk) + at);
            while ((full ? vote() : add(10 * KIB)) && store_log_bytes(store) > before)
                continue;
            stopped = memory_has_stopped(disk);
            CU_ASSERT(stopped || at > 8);
            store_close(store);
            store = NULL;
            memory_cut_power(disk, &(struct memory_crash){.survival = MEMORY_RANDOM, .seed = at});
            if (full)
                fill_disk();
            reopen(true);
            CU_ASSERT(vote());
            end();
        }
    }
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("small stores", NULL, NULL);
    CU_ADD_TEST(suite, grows_and_shrinks);
    CU_ADD_TEST(suite, either_opens_the_other);
    CU_ADD_TEST(suite, a_full_disk_stops_no_vote);
    CU_ADD_TEST(suite, a_crash_loses_nothing);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
