#include "agent/cluster/far_lag.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "agent/cluster/mode.h"
#include "agent/cluster/policy_internal.h"
#include "common/status/span.h"

#define TRACK_US 50000u

bool far_lag_concerns(const struct policy_input *input, const struct policy_node *node)
{
    return node && !node->arbiter && input->state->primary.node && policy_mode(input)->compares_positions &&
           policy_separation(input, node) == SEPARATION_FAR;
}

/* NULL: its server is not seen to be up. */
static const Mha__DbObservation *running_db(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__DbObservation *db = node ? policy_fresh_db(input, node) : NULL;

    return db && db->state == MHA__DB_STATE__DB_UP ? db : NULL;
}

/* ---- marks ---- */

static void drop_mark(struct far_lag *lag, unsigned index)
{
    free(lag->marks[index].end);
    lag->count--;
    memmove(&lag->marks[index], &lag->marks[index + 1], (lag->count - index) * sizeof lag->marks[0]);
}

/* The one whose loss leaves the smallest gap for its age; never the oldest or the newest. */
static unsigned find_spare_mark(const struct far_lag *lag, uint64_t now_us)
{
    unsigned spare = 1;
    double least = 1;

    for (unsigned i = 1; i + 1 < lag->count; i++) {
        double gap =
            (double)(lag->marks[i + 1].at_us - lag->marks[i - 1].at_us) / (now_us - lag->marks[i - 1].at_us);
        if (gap < least) {
            least = gap;
            spare = i;
        }
    }
    return spare;
}

static void mark_primary(struct far_lag *lag, const struct policy_input *input)
{
    const struct policy_node *primary = policy_find_node(input, input->state->primary.node);
    const Mha__DbObservation *db = running_db(input, primary);
    struct far_mark *last = lag->count ? &lag->marks[lag->count - 1] : NULL;
    uint64_t at_us, age_us;
    char *end;

    if (!db || !db->open || db->view_is_old)
        return;
    age_us = primary->self ? 0 : primary->report->observed_ms * 1000;
    at_us = primary->self ? db->observed_us : primary->reported_us;
    if (at_us <= age_us + (last ? last->at_us : 0))
        return;
    at_us -= age_us;
    if (last && strcmp(last->end, db->executed) == 0) {
        last->at_us = at_us;
    } else if ((end = strdup(db->executed))) {
        if (lag->count == FAR_LAG_MARKS)
            drop_mark(lag, find_spare_mark(lag, at_us));
        lag->marks[lag->count++] = (struct far_mark){at_us, end};
    }
}

/* ---- hosts ---- */

/* POLICY_NODES_MAX: it has none. */
static unsigned slot_of(const struct far_lag *lag, uint64_t id)
{
    unsigned slot = 0;

    while (slot < POLICY_NODES_MAX && lag->hosts[slot].id != id)
        slot++;
    return slot;
}

static void set_held(struct far_host *host, const struct far_mark *mark)
{
    free(host->held.end);
    host->held.end = mark ? strdup(mark->end) : NULL;
    host->held.at_us = host->held.end ? mark->at_us : 0;
}

/* One that is down is taken to hold what it held, which is all while nothing is written. */
static void track_host(const struct far_lag *lag, const struct policy_input *input, struct far_host *host)
{
    const Mha__DbObservation *db = running_db(input, policy_find_node(input, host->id));
    bool foreign = policy_gtid_resets_differ(input, db);
    uint64_t held_us = host->held.at_us;

    if (db && host->held.end && (foreign || !policy_holds(db->received, host->held.end)))
        set_held(host, NULL);
    for (unsigned i = 0; i < lag->count && !foreign && (db || host->held.end); i++) {
        if (lag->marks[i].at_us <= host->held.at_us)
            continue;
        if (!policy_holds(db ? db->received : host->held.end, lag->marks[i].end))
            break;
        set_held(host, &lag->marks[i]);
    }
    if (!db || !lag->count || host->held.at_us >= lag->marks[lag->count - 1].at_us)
        host->stalled_since_us = 0;
    else if (!host->stalled_since_us || host->held.at_us != held_us || db->received_log != host->received_log)
        host->stalled_since_us = input->now_us;
    host->received_log = db ? db->received_log : 0;
}

void far_lag_track(struct far_lag *lag, const struct policy_input *input)
{
    uint64_t all_hold_us = UINT64_MAX;

    if (input->now_us < lag->tracked_us + TRACK_US)
        return;
    lag->tracked_us = input->now_us;
    /* A lost primary's last marks may be of transactions that nobody ever gets. */
    while (lag->count && lag->epoch != input->state->primary.epoch)
        drop_mark(lag, 0);
    lag->epoch = input->state->primary.epoch;
    for (struct far_host *host = lag->hosts; host < lag->hosts + POLICY_NODES_MAX; host++)
        if (host->id && !far_lag_concerns(input, policy_find_node(input, host->id))) {
            set_held(host, NULL);
            *host = (struct far_host){0};
        }
    for (const struct policy_node *node = input->nodes; node < input->nodes + input->node_count; node++) {
        struct far_host *host;

        if (!node->id || !far_lag_concerns(input, node))
            continue;
        host = &lag->hosts[slot_of(lag, slot_of(lag, node->id) < POLICY_NODES_MAX ? node->id : 0)];
        host->id = node->id;
        mark_primary(lag, input);
        track_host(lag, input, host);
        if (host->held.at_us < all_hold_us)
            all_hold_us = host->held.at_us;
    }
    while (lag->count > 1 && lag->marks[0].at_us <= all_hold_us)
        drop_mark(lag, 0);
}

void far_lag_free(struct far_lag *lag)
{
    while (lag->count)
        drop_mark(lag, 0);
    for (unsigned i = 0; i < POLICY_NODES_MAX; i++)
        set_held(&lag->hosts[i], NULL);
    memset(lag, 0, sizeof *lag);
}

/* ---- what is lacking ---- */

static void count_missing(const char *received, const char *end, struct far_loss *out)
{
    struct position has, all;
    struct position_missing missing;

    if (!position_parse(received, &has) || !position_parse(end, &all) ||
        !position_missing(&has, &all, &missing))
        return;
    out->transactions = missing.counted ? missing.count : 0;
    if (has.count && has.kind == POSITION_TIMELINE && position_contains(&all, &has))
        out->bytes = all.timelines[all.count - 1].lsn - has.timelines[has.count - 1].lsn;
}

static struct far_loss judge_host(const struct far_lag *lag, const struct policy_input *input,
                                  const struct policy_node *node)
{
    const Mha__DbObservation *db = running_db(input, node);
    unsigned slot = lag && node->id ? slot_of(lag, node->id) : POLICY_NODES_MAX;
    struct far_loss loss = {.down = !db};
    const struct far_mark *held, *last;

    if (slot == POLICY_NODES_MAX || !lag->count)
        return loss;
    held = &lag->hosts[slot].held;
    last = &lag->marks[lag->count - 1];
    loss.bound = held->end ? FAR_LOSS_AT_MOST : FAR_LOSS_AT_LEAST;
    if (last->at_us > held->at_us)
        loss.lag_us = last->at_us - (held->end ? held->at_us : lag->marks[0].at_us);
    if (!running_db(input, policy_find_node(input, input->state->primary.node)))
        loss.unseen_us = input->now_us - last->at_us;
    if (held->end && loss.lag_us)
        count_missing(db ? db->received : held->end, last->end, &loss);
    return loss;
}

static bool is_smaller_loss(const struct far_loss *one, const struct far_loss *other)
{
    if (one->down != other->down)
        return other->down;
    return one->bound != other->bound ? one->bound > other->bound : one->lag_us < other->lag_us;
}

struct far_loss far_lag_judge(const struct far_lag *lag, const struct policy_input *input, node_set hosts)
{
    struct far_loss best = {.down = true};

    for (unsigned i = 0; i < input->node_count; i++) {
        struct far_loss loss;

        if (!node_set_has(hosts, i))
            continue;
        loss = judge_host(lag, input, &input->nodes[i]);
        if (is_smaller_loss(&loss, &best))
            best = loss;
    }
    return best;
}

bool far_lag_has_stalled(const struct far_lag *lag, const struct policy_node *node)
{
    unsigned slot = lag && node->id ? slot_of(lag, node->id) : POLICY_NODES_MAX;
    uint64_t since_us = slot < POLICY_NODES_MAX && lag->count ? lag->hosts[slot].stalled_since_us : 0;

    return since_us && lag->marks[lag->count - 1].at_us > since_us + FAR_LAG_STALL_S * 1000000ull;
}

/* Short times are rounded up. */
static struct span describe_time(uint64_t us)
{
    unsigned tenths = (unsigned)((us + 99999) / 100000);
    struct span out = span((us + 999999) / 1000000);

    if (us < 9900000)
        snprintf(out.text, sizeof out.text, "%u.%u s", tenths / 10, tenths % 10);
    return out;
}

void far_lag_describe(const struct far_loss *loss, const char *primary, char *text, size_t size)
{
    if (loss->bound != FAR_LOSS_AT_MOST)
        snprintf(text, size, "lacks an unknown amount");
    else if (loss->lag_us)
        snprintf(text, size, "lacks up to %s of writes", describe_time(loss->lag_us).text);
    else
        snprintf(text, size, "lacks nothing");
    if (loss->bound == FAR_LOSS_AT_LEAST && loss->lag_us >= 1000000 && !loss->down)
        snprintf(text, size, "lacks more than %s of writes", span(loss->lag_us / 1000000).text);
    if (loss->transactions)
        text_append(text, size, " (%" PRIu64 " transaction%s)", loss->transactions,
                    loss->transactions == 1 ? "" : "s");
    else if (loss->bytes)
        text_append(text, size, " (%" PRIu64 " kB of WAL)", (loss->bytes + 999) / 1000);
    if (loss->unseen_us)
        text_append(text, size, ", apart from what %s wrote after it was last seen, %s ago", primary,
                    describe_time(loss->unseen_us).text);
    if (loss->down)
        text_append(text, size, ", and none of its databases is seen to be up");
}
