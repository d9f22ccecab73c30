/* mhactl verify: walks through all tables, a range at a time. verify_tally.h says how a range is judged. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

#include "client/ctl/verbs.h"
#include "client/ctl/verify_nodes.h"
#include "common/base/clock.h"
#include "common/base/private.h"
#include "common/status/no_database.h"
#include "common/status/span.h"
#include "db/kind.h"
#include "db/tuple.h"

#define RATE_MB 50
#define RANGE_BYTES (8u << 20)
#define RANGE_ROWS_FIRST 256
#define RANGE_ROWS_MAX 65536
#define RESUME_MS (8 * 86400000u) /* older progress says too little about today */
#define SAVE_US 5000000u
#define MEMBERS_US 1000000u
#define PATIENCE_US 60000000u /* with a node's trouble; it outlasts a failover */
#define LINES_MAX 30          /* of each list */
#define LINE_BYTES 512
#define BOUNDS "; in the range "
#define STEP(name) MHA__VERIFY_STEP__VERIFY_##name

struct lines {
    size_t count;
    char *list[LINES_MAX], texts[LINES_MAX][LINE_BYTES];
};

struct run {
    struct verify_nodes nodes;
    uint64_t rate_mb;          /* 0: no limit */
    Mha__VerifyRecord *record; /* as it was before */
    bool has_begun;            /* all nodes have answered once; until then nothing is recorded */

    enum { AT_NEXT_TABLE, AT_ROWS, AT_INDEXES, AT_END } stage;
    struct text table, after;
    char name[200]; /* of the table, for a person */
    uint32_t shape, size;
    uint64_t tables, bytes;
    uint64_t members;        /* that the tables so far were compared on; see verify_nodes.members */
    uint64_t members_due_us; /* when they are next looked at, between two tables */
    struct lines failures, unchecked;
    bool partly;
};

static void sleep_us(uint64_t us)
{
    nanosleep(&(struct timespec){(time_t)(us / 1000000), (long)(us % 1000000 * 1000)}, NULL);
}

static void replace_text(struct text *text, const char *with)
{
    text_clear(text);
    text_add(text, "%s", with);
}

/* ---- what was found ---- */

/* Each only once. */
static void report_line(struct run *run, struct lines *lines, const char *line)
{
    char *text;

    if (lines->count == LINES_MAX)
        return;
    text = lines->texts[lines->count];
    snprintf(text, LINE_BYTES, "%s", line);
    text_make_printable(text, '?');
    for (size_t i = 0; i < lines->count; i++)
        if (strcmp(lines->list[i], text) == 0)
            return;
    lines->list[lines->count++] = text;
    if (lines->count == LINES_MAX)
        snprintf(text, LINE_BYTES, "more than can be listed");
    if (run->nodes.ctl->json)
        return;
    fprintf(run->nodes.ctl->out, "%s: %s\n", lines == &run->failures ? "Failed" : "Not checked", text);
    fflush(run->nodes.ctl->out);
}

static void leave_out_rows(void *context, const char *what, const char *why)
{
    struct run *run = context;

    run->partly = true;
    report_line(run, &run->unchecked, SPRINTF("%s: %s", what, why));
}

/* `what` goes into the status, so values of keys are only in `where`. */
static void report_failure(struct run *run, struct verify_node *node, const char *what, const char *where)
{
    report_line(run, &run->failures,
                SPRINTF("on %s, %s%s%s", node->name, what, where[0] ? BOUNDS : "", PRIVATE(where)));
    node->excused = true;
}

static Mha__VerifyOutcome mark_node(struct run *run, struct verify_node *node, const char *what,
                                    const char *where)
{
    if (verify_mark(&run->nodes, node, SPRINTF("mhactl verify found that %s", what)) != OUTCOME(DONE))
        return OUTCOME(TROUBLE);
    report_failure(run, node, what, where);
    return OUTCOME(DONE);
}

/* ---- the stages ---- */

static void enter_stage(struct run *run, int stage)
{
    run->stage = stage;
    replace_text(&run->after, "");
    run->size = RANGE_ROWS_FIRST;
    for (unsigned i = 0; i < run->nodes.count; i++)
        run->nodes.list[i].excused = false;
}

/* Returns how many are asked. */
static unsigned choose_nodes(struct run *run)
{
    unsigned count = 0;

    for (unsigned i = 0; i < run->nodes.count; i++)
        count += run->nodes.list[i].asked = !run->nodes.list[i].excused;
    return count;
}

static Mha__VerifyQuestion question_for(const struct run *run, Mha__VerifyStep step)
{
    Mha__VerifyQuestion question = MHA__VERIFY_QUESTION__INIT;

    question.step = step;
    question.table = run->table.data;
    question.after = run->after.data;
    question.salt = (uint32_t)run->nodes.run;
    return question;
}

/* Any node's counts, so a table that only a replica has is found too. It ends only if `members_are_fresh`. */
static Mha__VerifyOutcome find_next_table(struct run *run, bool members_are_fresh)
{
    const char *next = "";
    Mha__VerifyOutcome outcome;

    choose_nodes(run);
    outcome = verify_ask(&run->nodes, question_for(run, STEP(NEXT_TABLE)));
    if (outcome != OUTCOME(DONE))
        return outcome;
    for (unsigned i = 0; i < run->nodes.count; i++) {
        const char *table = run->nodes.list[i].answer->table;
        if (table[0] && (!next[0] || strcmp(table, next) < 0))
            next = table;
    }
    if (!next[0] && !members_are_fresh) {
        run->members_due_us = 0;
        return OUTCOME(DONE);
    }
    replace_text(&run->table, next);
    tuple_describe(next, true, run->name, sizeof run->name);
    enter_stage(run, next[0] ? AT_ROWS : AT_END);
    return OUTCOME(DONE);
}

struct range {
    Mha__VerifyAnswer *first, *snapshot; /* of the first round, which has the bound; of a later one */
    char words[200];                     /* its bounds; "": it is the whole table */
    uint64_t bytes;
};

static void describe_range(const struct run *run, struct range *range)
{
    char after[48], upto[48];

    tuple_describe(run->after.data, false, after, sizeof after);
    tuple_describe(range->first->upto, false, upto, sizeof upto);
    range->words[0] = '\0';
    if (run->after.size || range->first->upto[0])
        text_append(range->words, sizeof range->words, "%.48s%s%s%s%s", range->first->key,
                    run->after.size ? " after " : "", after, range->first->upto[0] ? " up to " : "", upto);
}

static Mha__VerifyOutcome take_snapshot(struct run *run, struct range *range)
{
    Mha__VerifyQuestion question = question_for(run, STEP(SNAPSHOT));

    question.size = range->first ? 0 : run->size;
    return verify_ask_primary(&run->nodes, question, range->first ? &range->snapshot : &range->first);
}

static Mha__VerifyOutcome read_round(struct run *run, struct range *range, bool voting)
{
    Mha__VerifyQuestion question = question_for(run, STEP(DIGEST));
    uint64_t began_us = clock_now_us(), until_us;
    Mha__VerifyOutcome outcome = take_snapshot(run, range);

    if (outcome != OUTCOME(DONE))
        return outcome;
    if (!run->after.size)
        run->shape = range->first->shape;
    question.upto = range->first->upto;
    question.position = (range->snapshot ?: range->first)->position;
    question.pause_ms = voting ? (uint32_t)(random() % 100) : 0;
    outcome = verify_ask(&run->nodes, question);
    if (outcome != OUTCOME(DONE))
        return outcome;
    range->bytes = run->nodes.list[0].answer->bytes;
    until_us = began_us + (run->rate_mb ? range->bytes / run->rate_mb : 0);
    sleep_us(until_us > clock_now_us() ? until_us - clock_now_us() : 0);
    /* A vote must outlast any commit that one node shows and the other does not yet. */
    sleep_us(voting ? 100000 + (uint64_t)random() % 200000 : 0);
    return OUTCOME(DONE);
}

/* A replica that differs from a primary in doubt, or from a damaged table, may be the only good copy. */
static Mha__VerifyOutcome mark_difference(struct run *run, struct verify_node *replica, const char *what,
                                          const char *where)
{
    Mha__VerifyAnswer *answer = NULL;
    Mha__VerifyOutcome checked = verify_ask_primary(&run->nodes, question_for(run, STEP(INDEXES)), &answer);
    bool in_doubt;

    mha__verify_answer__free_unpacked(answer, NULL);
    if (checked == OUTCOME(TROUBLE) || verify_is_primary_in_doubt(&run->nodes, &in_doubt) != OUTCOME(DONE))
        return OUTCOME(TROUBLE);
    if (checked == OUTCOME(DAMAGED) || checked == OUTCOME(FAILED))
        report_failure(run, replica, SPRINTF("%s, where that table fails its check", what), where);
    else if (in_doubt)
        report_failure(run, replica, SPRINTF("%s, whose own data is in doubt", what), where);
    else
        return mark_node(run, replica, what, where);
    return OUTCOME(DONE);
}

static Mha__VerifyOutcome judge_replica(struct run *run, struct verify_node *node, const struct range *range)
{
    const struct verify_node *primary = run->nodes.list;
    enum tally_verdict verdict = tally_add(&node->tally, primary->answer, node->answer);

    node->asked = verdict == TALLY_OPEN;
    if (verdict == TALLY_RESTLESS)
        leave_out_rows(run, SPRINTF("a few rows of %s", run->name), "they change too quickly");
    if (verdict == TALLY_OTHER_ROWS)
        return mark_difference(
            run, node, SPRINTF("rows of %s differ from those on %s", run->name, primary->name), range->words);
    if (verdict == TALLY_OTHER_SHAPE)
        return mark_difference(run, node,
                               SPRINTF("%s %s %s", run->name,
                                       !node->answer->shape      ? "is missing, though it is on"
                                       : !primary->answer->shape ? "exists, though it is not on"
                                                                 : "is not defined as it is on",
                                       primary->name),
                               "");
    return OUTCOME(DONE);
}

static Mha__VerifyOutcome judge_range(struct run *run, struct range *range)
{
    struct verify_node *primary = run->nodes.list, *end = primary + run->nodes.count;

    for (struct verify_node *node = primary; node < end; node++)
        node->tally = (struct tally){0};
    for (unsigned round = 1, open = 1; open; round++) {
        Mha__VerifyOutcome outcome = read_round(run, range, round > TALLY_QUICK_ROUNDS);

        if (outcome != OUTCOME(DONE))
            return outcome;
        if (primary->answer->shape != run->shape) { /* the bounds may mean something else now */
            run->nodes.culprit = primary;
            snprintf(run->nodes.why, sizeof run->nodes.why, "it was altered or dropped meanwhile");
            return run->after.size ? OUTCOME(SKIPPED) : OUTCOME(BUSY);
        }
        describe_range(run, range);
        open = 0;
        for (struct verify_node *node = primary + 1; node < end; node++) {
            if (node->asked && judge_replica(run, node, range) != OUTCOME(DONE))
                return OUTCOME(TROUBLE);
            open += node->asked;
        }
    }
    return OUTCOME(DONE);
}

static Mha__VerifyOutcome compare_range(struct run *run)
{
    struct range range = {0};
    Mha__VerifyOutcome outcome = choose_nodes(run) > 1 ? judge_range(run, &range) : OUTCOME(DONE);

    if (outcome == OUTCOME(BUSY) || range.bytes > 2 * RANGE_BYTES)
        run->size = (run->size + 1) / 2;
    else if (outcome == OUTCOME(DONE) && range.bytes < RANGE_BYTES / 2 && run->size < RANGE_ROWS_MAX)
        run->size *= 2;
    if (outcome == OUTCOME(DONE)) {
        run->bytes += range.bytes;
        if (range.first && range.first->upto[0]) {
            replace_text(&run->after, range.first->upto);
        } else {
            run->tables++;
            enter_stage(run, AT_INDEXES);
        }
    }
    mha__verify_answer__free_unpacked(range.first, NULL);
    mha__verify_answer__free_unpacked(range.snapshot, NULL);
    return outcome;
}

/* The servers' tools have no throttle, so they are followed by as long a pause. */
static Mha__VerifyOutcome check_indexes(struct run *run)
{
    uint64_t began_us = clock_now_us();
    Mha__VerifyOutcome outcome;

    if (!choose_nodes(run)) {
        enter_stage(run, AT_NEXT_TABLE);
        return OUTCOME(DONE);
    }
    outcome = verify_ask(&run->nodes, question_for(run, STEP(INDEXES)));
    for (struct verify_node *node = run->nodes.list; node < run->nodes.list + run->nodes.count; node++) {
        if (!node->answer || node->answer->outcome > OUTCOME(SKIPPED))
            continue;
        node->excused = true;
        if (node->answer->outcome == OUTCOME(SKIPPED))
            report_line(run, &run->unchecked, SPRINTF("indexes on %s: %s", node->name, node->answer->why));
    }
    sleep_us(run->rate_mb ? clock_now_us() - began_us : 0);
    return outcome == OUTCOME(SKIPPED) ? OUTCOME(DONE) : outcome;
}

/* The culprit cannot do this stage of this table. Damage that the primary has too is no reason to doubt a replica. */
static Mha__VerifyOutcome give_up_stage(struct run *run, Mha__VerifyOutcome outcome)
{
    struct verify_node *node = run->nodes.culprit;
    const char *why = run->nodes.why;
    bool is_primary = node == run->nodes.list;

    if (outcome == OUTCOME(DAMAGED) && !is_primary)
        return mark_node(run, node, SPRINTF("%s is damaged: %s", run->name, why), "");
    if (outcome == OUTCOME(SKIPPED))
        leave_out_rows(run, run->name, why);
    else if (outcome == OUTCOME(BUSY) && run->stage == AT_INDEXES)
        report_line(run, &run->unchecked, SPRINTF("indexes of %s on %s: %s", run->name, node->name, why));
    else
        report_line(run, &run->failures,
                    SPRINTF("on %s, %s %s: %s", node->name, run->name,
                            outcome == OUTCOME(DAMAGED) ? "is damaged" : "cannot be read", why));
    node->excused = true;
    if (is_primary && (run->stage == AT_ROWS || outcome != OUTCOME(BUSY)))
        enter_stage(run, AT_NEXT_TABLE);
    return OUTCOME(DONE);
}

/* ---- the record ---- */

static void resume_run(struct run *run, const Mha__VerifyProgress *progress)
{
    replace_text(&run->table, progress->table);
    tuple_describe(progress->table, true, run->name, sizeof run->name);
    enter_stage(run, progress->at_indexes ? AT_INDEXES : AT_ROWS);
    replace_text(&run->after, progress->after);
    run->shape = progress->shape;
    run->tables = progress->tables;
    run->bytes = progress->bytes;
    run->partly = progress->partly;
    run->members = progress->members;
    if (!run->nodes.ctl->json)
        fprintf(run->nodes.ctl->out, "Resuming at %s, after %" PRIu64 " MB.\n", run->name,
                run->bytes / 1000000);
    for (size_t i = 0; i < progress->n_failures; i++)
        report_line(run, &run->failures, progress->failures[i]);
    for (size_t i = 0; i < progress->n_unchecked; i++)
        report_line(run, &run->unchecked, progress->unchecked[i]);
}

/* `ended`: the run has a result. Progress is kept unless it has reached the end. */
static bool save_record(struct run *run, bool ended, const char *stopped)
{
    Mha__VerifyRecord record = *run->record, *kept;
    Mha__VerifyProgress progress = MHA__VERIFY_PROGRESS__INIT;
    char failure[LINE_BYTES];
    uint64_t now_ms = clock_wall_us() / 1000;

    progress.table = run->table.data;
    progress.after = run->after.data;
    progress.shape = run->shape;
    progress.at_indexes = run->stage != AT_ROWS;
    progress.tables = run->tables;
    progress.bytes = run->bytes;
    progress.failures = run->failures.list;
    progress.n_failures = run->failures.count;
    progress.unchecked = run->unchecked.list;
    progress.n_unchecked = run->unchecked.count;
    progress.partly = run->partly;
    progress.members = run->members;
    record.progress = run->stage == AT_END || !run->table.size ? NULL : &progress;
    record.serial = run->record->serial = now_ms > record.serial ? now_ms : record.serial + 1;
    if (run->failures.count || stopped) {
        record.failing_ms = record.failure[0] ? record.failing_ms : now_ms;
        snprintf(failure, sizeof failure, "%s", run->failures.count ? run->failures.list[0] : stopped);
        if (strstr(failure, BOUNDS))
            *strstr(failure, BOUNDS) = '\0';
        record.failure = failure;
    } else if (ended) {
        record.failure = (char *)"";
        record.passed_ms = now_ms;
        record.partly = run->partly;
    }
    kept = verify_exchange_record(&run->nodes, &record);
    mha__verify_record__free_unpacked(kept, NULL);
    return kept != NULL;
}

/* ---- the run ---- */

/* Most failures are a moment's DDL. Checks of indexes are too long to repeat often. */
static unsigned attempts_for(const struct run *run, Mha__VerifyOutcome outcome)
{
    return outcome == OUTCOME(SKIPPED) || !run->has_begun         ? 1
           : run->stage == AT_ROWS && outcome != OUTCOME(DAMAGED) ? 7
                                                                  : 3;
}

/* What was compared says nothing of a host that has joined since. */
static void follow_members(struct run *run)
{
    if (run->members != run->nodes.members && run->table.size) {
        if (!run->nodes.ctl->json)
            fprintf(run->nodes.ctl->out, "The members have changed, so it starts from the first table.\n");
        fflush(run->nodes.ctl->out);
        replace_text(&run->table, "");
        run->tables = run->bytes = 0;
        enter_stage(run, AT_NEXT_TABLE);
    }
    run->members = run->nodes.members;
}

static Mha__VerifyOutcome take_stage(struct run *run)
{
    /* A host that joins causes no trouble, so the members are looked at between tables, and after the last one. */
    bool looks = !run->nodes.count || (run->stage == AT_NEXT_TABLE && clock_now_us() >= run->members_due_us);
    Mha__VerifyOutcome outcome = looks ? verify_find_nodes(&run->nodes, leave_out_rows, run) : OUTCOME(DONE);

    if (looks)
        run->members_due_us = clock_now_us() + MEMBERS_US;
    if (outcome == OUTCOME(DONE) && !run->has_begun) { /* shows at once what an account lacks */
        choose_nodes(run);
        outcome = verify_ask(&run->nodes, question_for(run, STEP(NEXT_TABLE)));
        run->has_begun = outcome == OUTCOME(DONE);
    }
    if (outcome != OUTCOME(DONE))
        return outcome;
    follow_members(run);
    return run->stage == AT_ROWS      ? compare_range(run)
           : run->stage == AT_INDEXES ? check_indexes(run)
                                      : find_next_table(run, looks);
}

/* `stopped` gets the reason if it does not reach the end. */
static void walk_tables(struct run *run, char stopped[LINE_BYTES])
{
    struct verify_nodes *nodes = &run->nodes;
    uint64_t trouble_since_us = 0, saved_us = clock_now_us();
    Mha__VerifyOutcome before = OUTCOME(DONE);
    const struct verify_node *culprit = NULL;
    unsigned attempts = 0;

    while (run->stage != AT_END) {
        Mha__VerifyOutcome outcome = take_stage(run);
        bool of_table = outcome != OUTCOME(DONE) && outcome != OUTCOME(TROUBLE);

        /* damage counts only if one node reports it each time */
        attempts = !of_table ? 0
                   : outcome != OUTCOME(DAMAGED) || (before == outcome && culprit == nodes->culprit)
                       ? attempts + 1
                       : 1;
        before = outcome;
        culprit = nodes->culprit;
        if (of_table && attempts < attempts_for(run, outcome)) {
            sleep_us(125000u << attempts);
            continue;
        }
        attempts = 0;
        if (of_table && run->has_begun && run->stage != AT_NEXT_TABLE && nodes->culprit)
            outcome = give_up_stage(run, outcome);
        if (outcome == OUTCOME(DONE)) {
            trouble_since_us = 0;
            if (clock_now_us() > saved_us + SAVE_US && save_record(run, false, NULL))
                saved_us = clock_now_us();
            continue;
        }
        snprintf(stopped, LINE_BYTES, "%s%s%s", nodes->culprit ? nodes->culprit->name : "",
                 nodes->culprit ? " cannot be compared: " : "", nodes->why);
        text_make_printable(stopped, '?');
        if (outcome != OUTCOME(TROUBLE) ||
            (trouble_since_us && clock_now_us() > trouble_since_us + PATIENCE_US))
            return;
        if (!trouble_since_us) {
            trouble_since_us = clock_now_us();
            fprintf(nodes->ctl->err, "mhactl verify: waiting: %s\n", stopped);
        }
        verify_free_nodes(nodes);
        sleep_us(500000);
    }
    stopped[0] = '\0';
}

static json_t *lines_to_json(const struct lines *lines)
{
    json_t *json = json_array();

    for (size_t i = 0; i < lines->count; i++)
        json_array_append_new(json, text_to_json(lines->list[i]));
    return json;
}

static enum ctl_exit print_result(struct run *run, const char *stopped, uint64_t took_us)
{
    struct ctl *ctl = run->nodes.ctl;
    bool passed = !stopped[0] && !run->failures.count;

    if (ctl->json)
        ctl_print_json(ctl, json_pack("{s:b, s:b, s:I, s:I, s:o, s:o}", "passed", passed, "finished",
                                      !stopped[0], "tables", (json_int_t)run->tables, "bytes",
                                      (json_int_t)run->bytes, "failures", lines_to_json(&run->failures),
                                      "not_checked", lines_to_json(&run->unchecked)));
    else if (!stopped[0])
        fprintf(ctl->out, "Compared %" PRIu64 " table%s (%" PRIu64 " MB) in %s. %s\n", run->tables,
                run->tables == 1 ? "" : "s", run->bytes / 1000000, span(took_us / 1000000).text,
                !passed       ? "The copies are not shown to be equal; see mhactl status."
                : run->partly ? "The rows that were checked are equal."
                              : "The copies are equal.");
    if (stopped[0])
        fprintf(ctl->err, "mhactl verify: %s\n%s", stopped,
                run->has_begun ? "Run it again to continue from here.\n" : "");
    return passed ? CTL_OK : CTL_REFUSED;
}

static enum ctl_exit verify_copies(struct ctl *ctl, const struct command_line *line)
{
    static struct run run;
    const char *rate = option_value(line, "rate");
    uint64_t began_us = clock_now_us();
    char stopped[LINE_BYTES] = "";
    enum ctl_exit result;

    run = (struct run){.nodes.ctl = ctl, .nodes.run = began_us, .rate_mb = RATE_MB};
    if (rate && !text_parse_number(rate, 1000000, &run.rate_mb))
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl verify: --rate takes megabytes a second, or 0 for no limit\n");
    if (getrandom(&run.nodes.run, sizeof run.nodes.run, 0) > 0)
        srandom((unsigned)run.nodes.run);
    run.record = verify_exchange_record(&run.nodes, NULL);
    if (!run.record && strstr(run.nodes.why, NO_DATABASE))
        return ctl_fail(ctl, CTL_REFUSED, "mhactl verify: %s\n", strstr(run.nodes.why, NO_DATABASE));
    if (!run.record)
        return ctl_fail(ctl, CTL_UNREACHABLE, "mhactl verify: %s; run it as root on a database host\n",
                        run.nodes.why);
    replace_text(&run.table, "");
    enter_stage(&run, AT_NEXT_TABLE);
    if (run.record->progress && !option_is_given(line, "restart") &&
        clock_wall_us() / 1000 < run.record->serial + RESUME_MS)
        resume_run(&run, run.record->progress);
    walk_tables(&run, stopped);
    if (run.has_begun && !save_record(&run, true, stopped[0] ? stopped : NULL) && !stopped[0])
        snprintf(stopped, sizeof stopped, "the result was not recorded: %s", run.nodes.why);
    result = print_result(&run, stopped, clock_now_us() - began_us);
    mha__verify_record__free_unpacked(run.record, NULL);
    verify_free_nodes(&run.nodes);
    text_free(&run.table);
    text_free(&run.after);
    return result;
}

static const struct usage_option options[] = {
    {"rate", "MB",
     .help = "read at most this many megabytes a second on each host; default: 50; 0: no limit"},
    {"restart", .help = "start from the first table, even if the last run did not finish"},
    {0}};

static const struct usage usage = {
    .name = "verify",
    .purpose = "compare each replica's rows with the primary's, and check indexes",
    .options = options,
    .examples = {"verify", "verify --rate 0 --restart"},
};
const struct ctl_verb ctl_verify = {&usage, VERB_LOCAL, .run = verify_copies};
