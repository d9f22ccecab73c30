#include "agent/api/check/lasting.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/cluster/recurrence.h"
#include "agent/cluster/verdict.h"

#define PROBLEM_BYTES 2048

struct lasting_past {
    uint64_t since_us; /* every round has had it */
    bool dismissed;    /* an operator's check has not found it, nor has a round since */
    struct recurrence recurrence;
};

/* list->count: it is not there. */
static size_t index_of_finding(const struct findings *list, const Mha__Finding *wanted)
{
    for (size_t i = 0; i < list->count; i++) {
        const Mha__Finding *finding = list->items[i];
        if (strcmp(finding->node, wanted->node) == 0 && strcmp(finding->name, wanted->name) == 0 &&
            strcmp(finding->subject, wanted->subject) == 0)
            return i;
    }
    return list->count;
}

/* Unless it is there already, or there is no room. */
static void keep_finding(struct lasting *next, const Mha__Finding *finding, const struct lasting_past *past,
                         bool shown)
{
    size_t at = next->known.count;

    if (at == LASTING_MAX || index_of_finding(&next->known, finding) < at)
        return;
    findings_take(&next->known, "", finding);
    if (next->known.count == at)
        return;
    next->pasts[at] = *past;
    if (shown)
        next->shown[next->shown_count++] = next->known.items[at];
}

static void take_found(struct lasting *next, const struct lasting *lasting, const Mha__Finding *finding,
                       bool begins, uint64_t now_us)
{
    size_t before = index_of_finding(&lasting->known, finding);
    struct lasting_past past =
        before < lasting->known.count ? lasting->pasts[before] : (struct lasting_past){0};
    bool seen = before < lasting->seen_count, looks_back = finding_looks_back(finding->name), recurs;
    Mha__Finding worded = *finding;
    char often[RECURRENCE_WORDS_BYTES], problem[PROBLEM_BYTES];

    if (!verdict_is_fault(finding) || !(seen || begins))
        return;
    if (!seen)
        past.since_us = now_us;
    past.dismissed = false;
    recurrence_note_event(&past.recurrence, true, lasting->excused || looks_back, now_us);
    recurs = recurrence_is_fault(&past.recurrence, now_us);
    if (recurs) {
        recurrence_describe(&past.recurrence, often);
        snprintf(problem, sizeof problem, "%s (this comes and goes: %s)", finding->problem, often);
        worded.problem = problem;
    }
    keep_finding(next, &worded, &past, recurs || looks_back || now_us - past.since_us >= LASTING_US);
}

static void take_absent(struct lasting *next, const Mha__Finding *finding, struct lasting_past past,
                        bool dismissed, uint64_t now_us)
{
    past.dismissed = past.dismissed || dismissed;
    recurrence_note_event(&past.recurrence, false, false, now_us);
    if (!recurrence_is_forgotten(&past.recurrence, now_us))
        keep_finding(next, finding, &past, !past.dismissed && recurrence_is_fault(&past.recurrence, now_us));
}

static void update_findings(struct lasting *lasting, const struct findings *found, bool begins,
                            uint64_t now_us)
{
    struct lasting next = {.excused = lasting->excused,
                           .pasts = calloc(found->count + lasting->known.count + 1, sizeof *next.pasts)};

    if (!next.pasts)
        return;
    for (size_t i = 0; i < found->count; i++)
        take_found(&next, lasting, found->items[i], begins, now_us);
    next.seen_count = next.known.count;
    for (size_t i = 0; i < lasting->known.count; i++)
        take_absent(&next, lasting->known.items[i], lasting->pasts[i],
                    !begins && index_of_finding(found, lasting->known.items[i]) == found->count, now_us);
    if (found->incomplete || next.known.incomplete) { /* what is missing may still be true */
        lasting_free(&next);
        return;
    }
    lasting_free(lasting);
    *lasting = next;
}

void lasting_take(struct lasting *lasting, const struct findings *round, uint64_t now_us)
{
    update_findings(lasting, round, true, now_us);
}

void lasting_drop_others(struct lasting *lasting, const struct findings *found, uint64_t now_us)
{
    update_findings(lasting, found, false, now_us);
}

void lasting_free(struct lasting *lasting)
{
    findings_free(&lasting->known);
    free(lasting->pasts);
    *lasting = (struct lasting){0};
}
