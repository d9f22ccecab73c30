#include "agent/cluster/takeover_time.h"

#include "agent/cluster/policy_internal.h"
#include "common/base/text.h"

/* From the election to the opening, without a backlog: docs/figures.md. */
#define PROMOTION_MS 100
/* Less may be only a position that the server updates late. */
#define OVERRUN_MS 500

static const struct policy_node *primary_of(const struct policy_input *input)
{
    return policy_find_node(input, input->state->primary.node);
}

/* NULL: no primary is known to be open. */
static const Mha__DbObservation *open_source(const struct policy_input *input)
{
    const struct policy_node *primary = primary_of(input);
    const Mha__DbObservation *db = primary ? policy_fresh_db(input, primary) : NULL;

    return db && db->open ? db : NULL;
}

uint64_t takeover_time_source_rows(const struct policy_input *input)
{
    const Mha__DbObservation *source = open_source(input);

    return source ? source->open_rows : 0;
}

bool takeover_time_probe_is_older(const struct policy_input *input, const struct policy_node *node,
                                  uint64_t at_us)
{
    const Mha__DbObservation *db = policy_fresh_db(input, node);

    if (input->settings.kind->galera || !open_source(input) || !db || db->state != MHA__DB_STATE__DB_UP ||
        db->view_is_old || !db->receiving)
        return false;
    return node->self ? db->observed_us < at_us
                      : node->reported_us < at_us + node->report->observed_ms * 1000;
}

bool takeover_time_is_being_measured(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__DbObservation *db = policy_fresh_db(input, node);

    return open_source(input) && db && db->drain_unmeasured && db->applying && !db->applier_delay_s &&
           db->drain_overrun_ms < OVERRUN_MS && !policy_never_promoted(input, node);
}

/* Of one successor. The primary's troubles come first, because they can cause an overrun. */
static void describe_uncertainty(const struct policy_input *input, const struct policy_node *node,
                                 const Mha__DbObservation *db, uint64_t asked_us, char *text, size_t size)
{
    const Mha__DbObservation *source = open_source(input);

    if (source && source->open_rows_trouble[0])
        text_append(text, size, "%s cannot count the rows of large transactions: %.350s",
                    primary_of(input)->name, source->open_rows_trouble);
    else if (source && db->counts_rows && !source->counts_rows)
        text_append(text, size, "the agent of %s is too old to report large transactions",
                    primary_of(input)->name);
    else if (db->drain_overrun_ms >= OVERRUN_MS)
        text_append(text, size, "%s has spent %.1f s longer on one transaction than its size explains",
                    node->name, (double)db->drain_overrun_ms / 1000);
    else if (db->drain_unmeasured)
        text_append(text, size, "%s has not yet measured how fast it applies a large transaction",
                    node->name);
    else if (asked_us && takeover_time_probe_is_older(input, node, asked_us))
        text_append(text, size, "%s did not report its current backlog within %llu ms", node->name,
                    (unsigned long long)((input->now_us - asked_us) / 1000));
}

/* The successor goes on applying while the others wait for the election timeout. Which one it will be is not
 * known, so the slowest counts. */
void takeover_time_predict(const struct policy_input *input, node_set successors, uint64_t asked_us,
                           struct takeover_time *out)
{
    uint64_t longest_ms = input->settings.election_us / 1000;

    *out = (struct takeover_time){0};
    for (unsigned i = 0; i < input->node_count; i++) {
        const Mha__DbObservation *db = policy_fresh_db(input, &input->nodes[i]);

        if (!node_set_has(successors, i))
            continue;
        if (!db || (!db->drained && !db->drain_ms)) { /* an older agent, or a server that does not tell */
            out->why_uncertain[0] = '\0';
            return;
        }
        if (db->drain_ms > longest_ms)
            longest_ms = db->drain_ms;
        if (!out->why_uncertain[0])
            describe_uncertainty(input, &input->nodes[i], db, asked_us, out->why_uncertain,
                                 sizeof out->why_uncertain);
    }
    out->ms = longest_ms + PROMOTION_MS;
}
