#include "jobs/agreement.h"

#include <sys/param.h>

/* What a clock may show now. */
struct span {
    uint64_t low_us, high_us;
};

struct readings {
    unsigned count;
    struct span clocks[RAFT_MEMBERS_MAX + 1]; /* this host's first */
    struct span majority; /* most clocks are not before its beginning, and most are not after its end */
    uint64_t agreed_us;   /* by another member; 0: none has the time */
};

static uint64_t clamp_to_span(uint64_t us, struct span span)
{
    return MIN(MAX(us, span.low_us), span.high_us);
}

static uint64_t distance_us(uint64_t a_us, uint64_t b_us)
{
    return MAX(a_us, b_us) - MIN(a_us, b_us);
}

static struct span span_of_majority(const struct readings *readings)
{
    const struct span *end = readings->clocks + readings->count;
    struct span majority = {0, UINT64_MAX};

    for (const struct span *clock = readings->clocks; clock < end; clock++) {
        unsigned later = 0, earlier = 0;

        for (const struct span *other = readings->clocks; other < end; other++) {
            later += other->low_us >= clock->low_us;
            earlier += other->high_us <= clock->high_us;
        }
        if (later > readings->count / 2)
            majority.low_us = MAX(majority.low_us, clock->low_us);
        if (earlier > readings->count / 2)
            majority.high_us = MIN(majority.high_us, clock->high_us);
    }
    return majority;
}

static void gather_readings(const struct gauges *gauges, struct member_time time, struct readings *out)
{
    *out = (struct readings){.count = 1, .clocks = {{time.wall_us, time.wall_us}}};
    for (const struct gauge *gauge = gauges->others; gauge < gauges->others + gauges->count; gauge++) {
        if (!gauges_are_valid(gauges, gauge->read_us, time.now_us))
            continue;
        out->clocks[out->count++] = (struct span){gauge->wall_us + (time.now_us - gauge->read_us),
                                                  gauge->wall_us + (time.now_us - gauge->asked_us)};
        if (gauge->agreed_us)
            out->agreed_us = gauge->agreed_us + (time.now_us - gauge->read_us);
    }
    out->majority = span_of_majority(out);
}

/* So that the time does not drift while only one clock is right. */
static uint64_t follow_nearest(const struct readings *readings, uint64_t us, uint64_t within_us)
{
    uint64_t best_us = us;

    for (unsigned i = 0; i < readings->count; i++) {
        uint64_t shown_us = clamp_to_span(us, readings->clocks[i]);

        if (distance_us(shown_us, us) <= within_us) {
            within_us = distance_us(shown_us, us);
            best_us = shown_us;
        }
    }
    return best_us;
}

static uint64_t guess_time_us(const struct readings *readings, uint64_t not_before_us)
{
    uint64_t best_us = readings->majority.high_us;

    for (unsigned i = 0; i < readings->count; i++)
        if (readings->clocks[i].high_us >= not_before_us)
            best_us = MIN(best_us, readings->clocks[i].low_us);
    return best_us;
}

/* An old reading of a clock that has since been corrected would be a second wrong one. true: none is left. */
static bool await_readings(const struct agreement *agreement, struct gauges *gauges,
                           struct agreement_input input)
{
    for (struct gauge *gauge = gauges->others; gauge < gauges->others + gauges->count; gauge++) {
        if (!gauges_are_valid(gauges, gauge->read_us, input.time.now_us) ||
            gauge->asked_us >= agreement->jumped_us)
            continue;
        if (input.time.now_us < agreement->jumped_us + input.wait_us)
            return false;
        gauge->read_us = 0;
    }
    return true;
}

void agreement_follow(struct agreement *agreement, struct gauges *gauges, struct agreement_input input)
{
    const struct member_time time = input.time;
    const uint64_t within_us = gauges->prompt_us, passed_us = time.now_us - agreement->at.now_us;
    bool confirmed = agreement->jumped_us && await_readings(agreement, gauges, input);
    bool jumped = agreement->own_us && distance_us(agreement->own_us + passed_us, time.wall_us) > within_us;
    uint64_t us = agreement->at.wall_us ? agreement->at.wall_us + passed_us : 0, target_us;
    struct readings readings;
    bool agree;

    gather_readings(gauges, time, &readings);
    agree = gauges->count == 0 ||
            (readings.count > 1 && readings.majority.high_us <= readings.majority.low_us + within_us);
    if (!agreement->anchored && (agree || readings.agreed_us)) {
        agreement->anchored = true;
        us = readings.agreed_us ?: clamp_to_span(time.wall_us, readings.majority);
    }
    if (!agreement->anchored)
        target_us = readings.count > 1 || input.alone
                        ? guess_time_us(&readings, input.logged_us - MIN(input.logged_us, within_us))
                        : 0;
    else if (agree && clamp_to_span(time.wall_us, readings.majority) == time.wall_us)
        target_us = time.wall_us;
    else if (readings.count > 1)
        target_us = clamp_to_span(follow_nearest(&readings, us, within_us), readings.majority);
    else
        target_us = follow_nearest(&readings, us, within_us);
    if (confirmed)
        agreement->jumped_us = 0;
    if (gauges->count == 0 || !agreement->anchored || (confirmed && !jumped) ||
        distance_us(target_us, us) <= within_us)
        us = target_us;
    else
        jumped = true;
    if (jumped && !agreement->jumped_us && readings.count > 1)
        agreement->jumped_us = time.now_us;
    agreement->disputed = us && !agree && (readings.count > 1 || distance_us(us, time.wall_us) > within_us);
    agreement->at = (struct member_time){time.now_us, us};
    agreement->own_us = time.wall_us;
}

int64_t agreement_error_us(const struct agreement *agreement, const struct gauges *gauges, uint64_t id)
{
    const struct member_time at = agreement->at;
    uint64_t shown_us = id == gauges->id ? agreement->own_us : at.wall_us;

    for (const struct gauge *gauge = gauges->others; gauge < gauges->others + gauges->count; gauge++)
        if (gauge->id == id && gauges_are_valid(gauges, gauge->read_us, at.now_us))
            shown_us = gauge->wall_us + at.now_us - gauge->read_us;
    return at.wall_us && distance_us(shown_us, at.wall_us) > gauges->prompt_us
               ? (int64_t)(shown_us - at.wall_us)
               : 0;
}
