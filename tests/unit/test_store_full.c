/* A member whose disk is full starts, and votes. Nothing can be had from such a disk: whatever one file gives
 * back, somebody else takes at once. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/group/internal.h"
#include "store_model.h"

static void fill(struct memory_disk *disk)
{
    memory_set_capacity(disk, 0);
}

static struct store *open_again(struct memory_disk *disk)
{
    struct store *store = NULL;
    struct error err = {0};

    if (model_open(disk, &store, &err) != ERR_OK)
        printf("\n    %s\n", err.text);
    CU_ASSERT_PTR_NOT_NULL_FATAL(store);
    store_release_recovered(store);
    return store;
}

/* A member with a vote and some entries, stopped. */
static struct memory_disk *make_member(struct model *model)
{
    struct memory_disk *disk = memory_new();
    struct store *store = open_again(disk);

    memset(model, 0, sizeof *model);
    model->states[0].first_index = 1;
    model->id = store_recovered(store)->id;
    CU_ASSERT_EQUAL(model_append(model, store, 1, 3, 1, 2), ERR_OK);
    CU_ASSERT_EQUAL(model_sync(model, store), ERR_OK);
    store_close(store);
    return disk;
}

static void vote(struct model *model, struct store *store, uint64_t term)
{
    CU_ASSERT_EQUAL(model_append(model, store, term, 4, 0, 0), ERR_OK);
    CU_ASSERT_EQUAL(model_sync(model, store), ERR_OK);
}

static void test_starts_again_and_again(void)
{
    static struct model model;
    struct memory_disk *disk = make_member(&model);
    uint64_t used = memory_used(disk);
    struct error err = {0};
    unsigned k;

    fill(disk);
    for (uint64_t term = 2; term < 12; term++) {
        struct store *store = open_again(disk);
        vote(&model, store, term);
        store_close(store);
        CU_ASSERT_EQUAL(memory_used(disk), used);
    }
    CU_ASSERT_EQUAL(model_check(&model, disk, &k, &err), ERR_OK);
    CU_ASSERT_EQUAL(k, model.tried);
    memory_free(disk);
}

/* The log took all that it could get before the member stopped: entries, votes, and new leaders' first
 * entries. */
static void test_starts_with_a_full_log(void)
{
    static struct model model;
    struct memory_disk *disk = make_member(&model);
    struct store *store = open_again(disk);
    struct raft_entry noop = {.index = 3, .kind = RAFT_ENTRY_NOOP};
    struct error err = {0};

    fill(disk);
    while (model_append(&model, store, 1, 3, noop.index, 1) == ERR_OK)
        noop.index++;
    CU_ASSERT(noop.index > 4);
    for (noop.term = 2; noop.term < 12; noop.term++) {
        struct raft_hard_state hard_state = {.term = noop.term, .vote = 3};
        CU_ASSERT_EQUAL(store_append(store, &hard_state, &noop, 1, &err), ERR_OK);
        CU_ASSERT_EQUAL(store_sync(store, &err), ERR_OK);
        store_close(store);
        CU_ASSERT_EQUAL_FATAL(model_open(disk, &store, &err), ERR_OK);
        CU_ASSERT_EQUAL(store_recovered(store)->hard_state.term, noop.term);
        CU_ASSERT_EQUAL(store_recovered(store)->entry_count, noop.index);
        CU_ASSERT_FALSE(store_recovered(store)->torn_tail_cut);
        store_release_recovered(store);
        noop.index++;
    }
    store_close(store);
    memory_free(disk);
}

/* It needs more than a segment, and finds that only with the room of the spare. */
static void test_starts_with_a_large_log(void)
{
    static struct model model;
    struct memory_disk *disk = make_member(&model);
    struct store *store = open_again(disk);
    uint64_t index = 3;

    while (store_log_bytes(store) < 2 * MODEL_SEGMENT_BYTES)
        CU_ASSERT_EQUAL_FATAL(model_append(&model, store, 1, 3, index++, 1), ERR_OK);
    CU_ASSERT_EQUAL(model_sync(&model, store), ERR_OK);
    memory_set_capacity(disk, memory_used(disk) + store_log_bytes(store));
    store_close(store);
    store_close(open_again(disk));
    memory_free(disk);
}

/* A first start has promised nothing: it says what is wrong, and leaves the next one its chance. */
static void test_first_start(void)
{
    struct memory_disk *disk = memory_new();
    struct store *store;
    struct error err;

    fill(disk);
    CU_ASSERT_EQUAL(model_open(disk, &store, &err), ERR_IO);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "free some disk space"));
    memory_set_capacity(disk, MODEL_SEGMENT_BYTES + 200); /* for the log and the identity */
    store_close(open_again(disk));
    memory_set_capacity(disk, UINT64_MAX);
    store_close(open_again(disk));
    fill(disk);
    store_close(open_again(disk));
    memory_free(disk);
}

/* The room is found later: when the log starts anew. */
static void test_provides_while_running(void)
{
    static struct model model;
    struct memory_disk *disk = memory_new();
    struct store *store;

    memory_set_capacity(disk, MODEL_SEGMENT_BYTES + 200);
    store = open_again(disk);
    memory_set_capacity(disk, UINT64_MAX);
    memset(&model, 0, sizeof model);
    model.states[0].first_index = 1;
    CU_ASSERT_EQUAL(model_append(&model, store, 1, 3, 1, 2), ERR_OK);
    CU_ASSERT_EQUAL(model_snapshot(&model, store, 1, 1), ERR_OK);
    fill(disk);
    store_close(store);
    store_close(open_again(disk));
    memory_free(disk);
}

/* ---- the power fails while a member starts on a full disk ---- */

static const struct memory_crash hows[] = {{.survival = MEMORY_NONE},
                                           {.survival = MEMORY_ALL},
                                           {.survival = MEMORY_PREFIX, .count = 1},
                                           {.survival = MEMORY_PREFIX, .count = 2},
                                           {.survival = MEMORY_SUFFIX, .count = 1},
                                           {.survival = MEMORY_SUFFIX, .count = 3},
                                           {.survival = MEMORY_RANDOM, .seed = 1},
                                           {.survival = MEMORY_RANDOM, .seed = 2},
                                           {.survival = MEMORY_RANDOM, .seed = 3}};
#define HOWS (sizeof hows / sizeof hows[0])
#define OPERATIONS_MAX 100 /* of a start */

/* Stops a start of `disk` before its operation `number`; false: it gets through. */
static bool cut_short(struct memory_disk *disk, unsigned number)
{
    struct store *store;
    struct error err;
    bool through;

    fill(disk);
    memory_stop_at(disk, memory_operations(disk) + number);
    through = model_open(disk, &store, &err) == ERR_OK && !memory_has_stopped(disk);
    store_close(store);
    memory_stop_at(disk, (unsigned)-1);
    return !through;
}

static void check_start(const struct model *model, struct memory_disk *disk, const char *what,
                        unsigned operation, size_t how)
{
    struct error err = {0};
    unsigned k;
    enum error_code code;

    fill(disk);
    code = model_check(model, disk, &k, &err);
    if (code)
        printf("\n    %s before operation %u, survival %zu: code %d %s\n", what, operation, how, code,
               err.text);
    CU_ASSERT_EQUAL(code, ERR_OK);
}

/* The process was killed before one operation, and the power fails before one of the next start's. */
static void cut_twice(const struct model *model, const struct memory_disk *killed, unsigned first)
{
    bool cut = true;

    for (unsigned second = 0; cut && second < OPERATIONS_MAX; second++) {
        struct memory_disk *disk = memory_copy(killed);
        cut = cut_short(disk, second);
        for (size_t how = 0; how < HOWS; how++) {
            struct memory_disk *after = memory_crash(disk, &hows[how]);
            check_start(model, after, "killed, then a power failure", first * 1000 + second, how);
            memory_free(after);
        }
        memory_free(disk);
    }
    CU_ASSERT_FALSE(cut);
}

static void test_every_crash(void)
{
    static struct model model;
    struct memory_disk *before = make_member(&model);
    bool cut = true;
    unsigned operation;

    fill(before);
    for (unsigned i = 0; i < 2; i++) /* the spare has been a segment */
        store_close(open_again(before));
    for (operation = 0; cut && operation < OPERATIONS_MAX; operation++) {
        struct memory_disk *disk = memory_copy(before);
        cut = cut_short(disk, operation);
        for (size_t how = 0; how < HOWS; how++) {
            struct memory_disk *after = memory_crash(disk, &hows[how]);
            check_start(&model, after, "power failure", operation, how);
            memory_free(after);
        }
        cut_twice(&model, disk, operation);
        memory_free(disk);
    }
    CU_ASSERT_FALSE(cut);
    CU_ASSERT(operation > 10);
    memory_free(before);
}

/* Appends until the log has no more room, and returns the next index. */
static uint64_t use_up(struct model *model, struct store *store, uint64_t index)
{
    while (model_append(model, store, 1, 3, index, 1) == ERR_OK)
        index++;
    CU_ASSERT_EQUAL(model->stopped_by, ERR_BUSY);
    CU_ASSERT_EQUAL(model_sync(model, store), ERR_OK);
    model->stopped_by = ERR_OK;
    model->states[0] = model->states[model->tried];
    model->tried = model->acknowledged = 0;
    return index;
}

static void test_a_large_store_goes_on_for_ever(void)
{
    static struct model model;
    struct memory_disk *disk;
    struct store *store;
    struct error err = {0};
    uint64_t index = 3, used;
    unsigned k;

    model_large = true;
    store = open_again(disk = make_member(&model));
    CU_ASSERT_EQUAL(model_draft(&model, store, 1, 1), ERR_OK);
    store_hold(store, 1000);
    used = memory_used(disk);
    fill(disk);
    for (unsigned round = 0; round < 12; round++) {
        uint64_t first = index;

        index = use_up(&model, store, index);
        CU_ASSERT(index > first + 5);
        if (round % 2) { /* after a start nothing is known to be committed */
            store_close(store);
            store = open_again(disk);
            store_set_last_resort(store, true);
            first = index;
            index = use_up(&model, store, index);
            CU_ASSERT(index > first);
            store_set_last_resort(store, false);
        }
        if (round % 3 == 0) /* with more behind it than a spare holds */
            CU_ASSERT_EQUAL(model_draft(&model, store, model.states[0].first_index, 1), ERR_OK);
        CU_ASSERT_EQUAL_FATAL(model_draft(&model, store, index - 2, 1), ERR_OK);
        CU_ASSERT_EQUAL(memory_used(disk), used);
    }
    store_close(store);
    CU_ASSERT_EQUAL(model_check(&model, disk, &k, &err), ERR_OK);
    memory_free(disk);
    model_large = false;
}

/* The owner asks for room by an estimate, which for many small jobs is far above what it then writes. */
static void test_a_small_snapshot_gives_no_room_away(void)
{
    static struct model model;
    const size_t estimate = STORE_SLACK_BYTES + 1000;
    struct memory_disk *disk;
    struct store *store;
    struct error err = {0};
    unsigned k;
    int handle;

    model_large = true;
    store = open_again(disk = make_member(&model));
    CU_ASSERT_EQUAL(model_draft(&model, store, 1, 1), ERR_OK);
    store_hold(store, estimate);
    fill(disk);
    for (uint64_t index = 3; index < 6; index++) { /* the two files take turns */
        CU_ASSERT_EQUAL(model_append(&model, store, 1, 3, index, 1), ERR_OK);
        CU_ASSERT_EQUAL(store_draft_begin(store, estimate, &handle, &err), ERR_OK);
        store_draft_discard(store);
        CU_ASSERT_EQUAL(model_draft(&model, store, index, 1), ERR_OK);
    }
    store_close(store);
    CU_ASSERT_EQUAL(model_check(&model, disk, &k, &err), ERR_OK);
    memory_free(disk);
    model_large = false;
}

static size_t no_state(void *context)
{
    (void)context;
    return 0;
}

/* The disk filled up while there were only the spares that the log must leave. So it ends within its first
 * segment, and only a snapshot gives it room again. */
static void test_a_snapshot_is_due_before_the_log_is_full(void)
{
    static const uint8_t data[60000];
    static struct raft_group group = {.callbacks.state_bytes = no_state};
    struct raft_entry entry = {1, 1, RAFT_ENTRY_COMMAND, data, sizeof data};
    struct memory_disk *disk = memory_new();
    struct error err = {0};
    enum error_code code;

    memory_set_capacity(disk, 3 * STORE_LARGE_SEGMENT_BYTES + 2 * MODEL_FLOOR_BYTES);
    CU_ASSERT_EQUAL_FATAL(
        store_open_large(memory_files(disk), "/disk", "shop", "db1", MODEL_FLOOR_BYTES, &group.store, &err),
        ERR_OK);
    store_release_recovered(group.store);
    fill(disk);
    CU_ASSERT_FALSE(room_wants_snapshot(&group, false));
    while ((code = store_append(group.store, &(struct raft_hard_state){.term = 1}, &entry, 1, &err)) ==
           ERR_OK)
        entry.index++;
    CU_ASSERT_EQUAL(code, ERR_BUSY);
    CU_ASSERT(store_log_bytes(group.store) < STORE_LARGE_SEGMENT_BYTES);
    CU_ASSERT(room_wants_snapshot(&group, false));
    store_close(group.store);
    memory_free(disk);
}

static void test_a_large_store_leaves_room(void)
{
    static struct model model;
    struct memory_disk *disk;
    struct store *store;

    model_large = true;
    store = open_again(disk = make_member(&model));
    CU_ASSERT_EQUAL(model_draft(&model, store, 1, 1), ERR_OK);
    memory_set_capacity(disk, memory_used(disk) + 2 * MODEL_FLOOR_BYTES);
    store_hold(store, 2 * MODEL_FLOOR_BYTES - 100);
    CU_ASSERT(store_room(store).reserved_bytes < 1000);
    use_up(&model, store, 3);
    CU_ASSERT(store_room(store).free_bytes >= MODEL_FLOOR_BYTES / 2 &&
              store_room(store).free_bytes < MODEL_FLOOR_BYTES);
    store_close(store);
    memory_free(disk);
    model_large = false;
}

int main(void)
{
    unsigned failures;
    CU_pSuite suite;

    CU_initialize_registry();
    suite = CU_add_suite("store on a full disk", NULL, NULL);
    CU_add_test(suite, "a member starts again and again", test_starts_again_and_again);
    CU_add_test(suite, "a member with a full log starts", test_starts_with_a_full_log);
    CU_add_test(suite, "a member with a large log starts", test_starts_with_a_large_log);
    CU_add_test(suite, "a first start", test_first_start);
    CU_add_test(suite, "room that is found later", test_provides_while_running);
    CU_add_test(suite, "a crash after every operation of a start", test_every_crash);
    CU_add_test(suite, "a large store goes on for ever", test_a_large_store_goes_on_for_ever);
    CU_add_test(suite, "a small snapshot gives no room away", test_a_small_snapshot_gives_no_room_away);
    CU_add_test(suite, "a snapshot is due before the log is full",
                test_a_snapshot_is_due_before_the_log_is_full);
    CU_add_test(suite, "a large store leaves room for others", test_a_large_store_leaves_room);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
