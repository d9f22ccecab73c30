/* The job queue's entries, and its snapshots with one byte changed.
 *
 * Properties: every state that entries lead to can be saved and loaded again, and no damaged snapshot crashes.
 * fuzz: runs=30000 max_len=2048 */
#include "jobs/queue/queue.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/queue_pack.h"

static void on_reply(void *context, const struct reply *reply)
{
    (void)context;
    (void)reply;
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed)
{
    static const char *const words[] = {"default", "a",      "b",    "admin", "script",
                                        "restart", "backup", "each", NULL};

    return fuzz_mutate_steps(&mha__job_entry__descriptor, words, data, size, max_size, seed);
}

/* `damage` 0: none. */
static void reload(struct queue **queue, uint8_t damage, size_t where)
{
    struct queue *loaded;
    uint8_t *state;
    size_t size;
    enum error_code code;

    FUZZ_CHECK(queue_pack(*queue, &state, &size), "it packs");
    state[where % size] ^= damage;
    code = queue_unpack(state, size, on_reply, NULL, &loaded, NULL);
    free(state);
    FUZZ_CHECK(damage || (code == ERR_OK && loaded->job_count == (*queue)->job_count &&
                          loaded->tube_count == (*queue)->tube_count),
               "its own snapshot loads");
    if (code == ERR_OK && !damage) {
        queue_free(*queue);
        *queue = loaded;
    } else if (code == ERR_OK) {
        queue_free(loaded);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input input = {data, size};
    struct queue *queue = queue_new(on_reply, NULL);
    struct fuzz_step step;

    while (fuzz_next_step(&input, &step)) {
        queue_apply(queue, step.data, step.size, NULL);
        reload(&queue, step.control & 1 ? step.control : 0, step.size * step.control + input.left);
    }
    queue_free(queue);
    return 0;
}
