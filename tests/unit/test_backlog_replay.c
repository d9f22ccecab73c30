/* The prediction against outages that really happened: one test for each recording in tests/unit/backlog_probes/,
 * or for each file on the command line. `make bench PARTS=busy RECORD=...` writes them, in lines of
 *
 *   # a comment
 *   election_ms MS
 *   misses_by FACTOR  added by hand where the prediction is known to miss: it must still do so, and by no more
 *   probe AT_US RECEIVED_LOG APPLIED_LOG RELAY_LOG_BYTES RELAY_LOG_APPLIED ROWS_CHANGED DELAY_S APPLYING DRAINED COMPRESSED
 *   source_rows AT_US ROWS
 *   outage_ms MS      the last line: the primary's host was lost at this point, and a client waited so long
 */
#include <CUnit/Basic.h>
#include <glob.h>
#include <inttypes.h>
#include <stdio.h>

#include "agent/cluster/takeover_time.h"
#include "dbworker/backlog/backlog.h"

#define RECORDINGS "tests/unit/backlog_probes/*.probes"
#define FACTOR 2
#define NUMBER " %" SCNu64

struct replay {
    struct backlog backlog;
    struct probe_result probed;
    uint64_t election_ms, outage_ms;
    double misses_by;
    unsigned probes;
};

static bool replay_probe(struct replay *replay, const char *line)
{
    struct probe_result *probed = &replay->probed;
    int applying, drained, compressed;
    uint64_t at_us;

    if (sscanf(line, "probe" NUMBER NUMBER NUMBER NUMBER NUMBER NUMBER NUMBER " %d %d %d", &at_us,
               &probed->received_log, &probed->applied_log, &probed->relay_log_bytes,
               &probed->relay_log_applied, &probed->rows_changed, &probed->applier_delay_s, &applying,
               &drained, &compressed) != 10)
        return false;
    probed->applying = applying;
    probed->drained = drained;
    probed->log_is_compressed = compressed;
    backlog_update(&replay->backlog, probed, at_us);
    replay->probes++;
    return true;
}

/* false: the line is not understood. */
static bool replay_line(struct replay *replay, const char *line)
{
    uint64_t at_us, rows;

    if (sscanf(line, "source_rows" NUMBER NUMBER, &at_us, &rows) == 2) {
        backlog_note_source_rows(&replay->backlog, rows, at_us);
        return true;
    }
    return line[0] == '#' || replay_probe(replay, line) ||
           sscanf(line, "election_ms" NUMBER, &replay->election_ms) == 1 ||
           sscanf(line, "misses_by %lf", &replay->misses_by) == 1 ||
           sscanf(line, "outage_ms" NUMBER, &replay->outage_ms) == 1;
}

/* As the status has it, with this replica as the only successor; 0: not known. */
static uint64_t predicted_outage_ms(const struct replay *replay)
{
    static const struct cluster_state state;
    static const struct policy_node replica = {.id = 1, .name = "replica", .self = true};
    Mha__DbObservation db = MHA__DB_OBSERVATION__INIT;
    const struct policy_input input = {.settings.election_us = 1000 * replay->election_ms,
                                       .state = &state,
                                       .nodes = &replica,
                                       .node_count = 1,
                                       .db = &db};
    struct takeover_time predicted;

    db.drained = replay->probed.drained;
    db.drain_ms = replay->backlog.drain_ms;
    takeover_time_predict(&input, 1, 0, &predicted);
    return predicted.ms;
}

static bool is_within(double ratio, double factor)
{
    return ratio <= factor && ratio * factor >= 1;
}

/* The test is named after its file. */
static void test_recording(void)
{
    FILE *file = fopen(CU_get_current_test()->pName, "r");
    struct replay replay = {0};
    uint64_t predicted_ms;
    double ratio;
    char line[512];

    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    while (fgets(line, sizeof line, file))
        CU_ASSERT_TRUE(!replay.outage_ms && replay_line(&replay, line));
    fclose(file);
    CU_ASSERT_TRUE_FATAL(replay.probes && replay.election_ms && replay.outage_ms);
    predicted_ms = predicted_outage_ms(&replay);
    printf("predicted %" PRIu64 " ms, happened %" PRIu64 " ms: ", predicted_ms, replay.outage_ms);
    ratio = (double)predicted_ms / (double)replay.outage_ms;
    CU_ASSERT_EQUAL(is_within(ratio, FACTOR), !replay.misses_by);
    CU_ASSERT_TRUE(!replay.misses_by || is_within(ratio, replay.misses_by));
}

int main(int argc, char **argv)
{
    glob_t kept = {0};
    CU_pSuite suite;
    unsigned failures;

    if (argc == 1 && glob(RECORDINGS, 0, NULL, &kept) != 0) {
        fprintf(stderr, "there is no recording in " RECORDINGS "\n");
        return 1;
    }
    CU_initialize_registry();
    suite = CU_add_suite("the prediction, on recorded probes", NULL, NULL);
    for (char **path = argc == 1 ? kept.gl_pathv : argv + 1; *path; path++)
        CU_add_test(suite, *path, test_recording);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    globfree(&kept);
    return failures != 0;
}
