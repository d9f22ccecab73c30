#include "dbworker/backlog/apply_rate.h"

#include <string.h>

/* Measurements fade, so that a new kind of load soon outweighs the old, and a hiccup is forgotten. */
#define FADE_S 3.0
#define MEASURED_S 0.4 /* less than this says nothing */
/* An applier that is slow partly owes that to other work on its host, some of which ends with the primary. */
#define RECOVERY (4.0 / 3)

void apply_rate_restart(struct apply_rate *rate, uint64_t end)
{
    rate->bulk_count = 0;
    apply_rate_note_bulk(rate, 0, end);
}

void apply_rate_note_bulk(struct apply_rate *rate, uint64_t begin, uint64_t end)
{
    if (rate->bulk_count == 0 ||
        (rate->bulk_count < APPLY_BULKS && rate->bulks[rate->bulk_count - 1].end < begin))
        rate->bulks[rate->bulk_count++].begin = begin;
    rate->bulks[rate->bulk_count - 1].end = end;
}

void apply_rate_forget(struct apply_rate *rate, uint64_t place)
{
    while (rate->bulk_count && rate->bulks[0].end <= place)
        memmove(&rate->bulks[0], &rate->bulks[1], --rate->bulk_count * sizeof rate->bulks[0]);
}

static uint64_t bulk_within(const struct apply_rate *rate, uint64_t begin, uint64_t end)
{
    uint64_t bytes = 0;

    for (const struct apply_bulk *bulk = rate->bulks; bulk < rate->bulks + rate->bulk_count; bulk++)
        if (bulk->begin < end && bulk->end > begin)
            bytes += (bulk->end < end ? bulk->end : end) - (bulk->begin > begin ? bulk->begin : begin);
    return bytes;
}

static void fade_measurement(struct apply_measured *measured, uint64_t for_us)
{
    double share = FADE_S / (FADE_S + (double)for_us / 1e6);

    measured->bytes *= share;
    measured->took_s *= share;
}

void apply_rate_pass_time(struct apply_rate *rate, uint64_t for_us)
{
    fade_measurement(&rate->small, for_us);
    fade_measurement(&rate->bulk, for_us);
}

void apply_rate_measure(struct apply_rate *rate, uint64_t begin, uint64_t end, uint64_t took_us)
{
    struct apply_measured *measured =
        bulk_within(rate, begin, end) > (end - begin) / 2 ? &rate->bulk : &rate->small;

    apply_rate_pass_time(rate, took_us);
    measured->bytes += (double)(end - begin);
    measured->took_s += (double)took_us / 1e6;
}

static double bytes_per_s(const struct apply_measured *measured, double assumed)
{
    return measured->took_s >= MEASURED_S ? measured->bytes / measured->took_s : assumed;
}

double apply_rate_expect(double measured, double assumed)
{
    if (measured >= assumed)
        return measured;
    return measured * RECOVERY < assumed ? measured * RECOVERY : assumed;
}

double apply_rate_needed_ms(const struct apply_rate *rate, struct apply_assumed assumed, uint64_t begin,
                            uint64_t end)
{
    uint64_t bulk = bulk_within(rate, begin, end);
    double bulk_per_s = apply_rate_expect(bytes_per_s(&rate->bulk, assumed.bulk), assumed.bulk);
    /* Small ones are not the faster kind. */
    double small_per_s = bytes_per_s(&rate->small, assumed.small < bulk_per_s ? assumed.small : bulk_per_s);

    return 1000 * ((double)bulk / bulk_per_s + (double)(end - begin - bulk) / small_per_s);
}
