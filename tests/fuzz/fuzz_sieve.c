/* A Galera node's binary log on its way into a piece (backup/galera/sieve.h). fuzz: runs=10000 max_len=1500
 *
 * Each step is an event's type and body; it gets a valid header and checksum. What is kept can be read. */
#include <string.h>
#include <sys/mman.h>

#include "backup/galera/sieve.h"
#include "backup/mysql/scan.h"
#include "tests/fuzz/fuzz.h"

static bool count_entry(void *count, const struct log_entry *entry)
{
    (void)entry;
    ++*(uint64_t *)count;
    return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct sieve_server server = {.history = 9, .local_server = 1};
    struct sieve sieve = {.server = &server};
    struct piece_head head = {.from = sieve_position(&server, SIEVE_STEP)};
    struct fuzz_input input = {data, size};
    FILE *piece = fdopen(memfd_create("piece", 0), "w");
    enum error_code code = ERR_OK;
    struct fuzz_step step;
    struct error err;
    uint64_t count = 0;

    sieve_begin_piece(&sieve, &head, 0, UINT64_MAX, piece);
    while (code == ERR_OK && !sieve.done && fuzz_next_step(&input, &step)) {
        size_t length = EVENT_HEADER_BYTES + step.size + EVENT_CHECKSUM_BYTES;
        uint8_t *event = calloc(1, length);

        event[EVENT_AT_TYPE] = step.control;
        event[EVENT_AT_SERVER] = 1;
        event_put(event + EVENT_AT_SIZE, (uint32_t)length);
        memcpy(event + EVENT_HEADER_BYTES, step.data, step.size);
        event_set_checksum(event);
        code = sieve_event(&sieve, event, length, &err);
        free(event);
    }
    fflush(piece);
    if (code == ERR_OK && head.transactions)
        FUZZ_CHECK(scan_binlog(&head, fileno(piece), false, count_entry, &count, &err) == ERR_OK &&
                       count == head.transactions,
                   "a piece has what its head says");
    fclose(piece);
    return 0;
}
