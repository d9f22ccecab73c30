/* The first packet of whoever answers on a MariaDB or MySQL port (db/starttls.h).
 * fuzz: runs=50000 max_len=200
 *
 * One that is cut short says nothing, or the same as the whole. */
#include "db/starttls.h"
#include "tests/fuzz/fuzz.h"

#define SHORTEST_BYTES 17

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    enum starttls_answer whole = starttls_read_greeting(data, size);

    for (size_t cut = 0; cut <= size; cut++) {
        enum starttls_answer part = starttls_read_greeting(data, cut);

        FUZZ_CHECK(part == STARTTLS_NO_ANSWER || (part == whole && cut >= SHORTEST_BYTES),
                   "a part says no more");
    }
    return 0;
}
