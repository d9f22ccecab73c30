/* A Galera server's log, options and grastate.dat (galera/). fuzz: runs=20000 max_len=1500
 *
 * Once the server has clients, no line changes a fact: they can write any. */
#include <string.h>

#include "galera/options.h"
#include "galera/server_log.h"
#include "tests/fuzz/fuzz.h"

static void check_log(const char *bytes, size_t size)
{
    static const char ready[] = "2026-12-29  3:00:00 0 [Note] mariadbd: ready for connections.\n";
    struct server_log early = {.node = "db2"}, late = early;
    struct server_log_line line = {0};

    server_log_feed(&early, &line, bytes, size);
    line.size = 0;
    server_log_feed(&late, &line, ready, sizeof ready - 1);
    server_log_feed(&late, &line, bytes, size);
    FUZZ_CHECK(late.has_clients && !late.recovered && !late.engines_started && !late.synced_early &&
                   !late.aborts && !late.copy_barred && !late.donor[0],
               "a client's line is no fact");
    FUZZ_CHECK(!strpbrk(early.error, "\n\r\033") && !strpbrk(early.donor_error, "\n\r\033"),
               "an error is plain text");
}

static void check_options(char *text)
{
    static struct server_options options;
    char out[OPTION_BYTES];
    struct error err;

    memset(&options, 0, sizeof options);
    server_options_take_built_in(&options, text);
    if (server_options_join_address(&options, text, out, &err) == ERR_OK)
        FUZZ_CHECK(strcmp(out, "gcomm://") != 0, "a join is no bootstrap");
    server_options_take_printed(&options, text);
    if (server_options_complete(&options, "db2", &err) == ERR_OK)
        FUZZ_CHECK(options.datadir[0] == '/', "the data directory is absolute");
    server_options_for_provider(&options, "2001:db8::1", 2, out);
    if (server_options_join_address(&options, "", out, &err) == ERR_OK)
        FUZZ_CHECK(strcmp(out, "gcomm://") != 0, "a join is no bootstrap");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = fuzz_string(data, size);
    struct wsrep_position position = wsrep_position_saved(text);

    FUZZ_CHECK(position.seqno >= -1 && (position.uuid[0] || position.seqno == -1), "a seqno has its history");
    wsrep_position_parse(text, &position);
    datadir_is_own_table(text, size);
    check_log((const char *)data, size);
    check_options(text);
    free(text);
    return 0;
}
