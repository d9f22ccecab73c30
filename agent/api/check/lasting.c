#include "agent/api/check/lasting.h"

#include <string.h>

#include "agent/cluster/verdict.h"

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

static void update_findings(struct lasting *lasting, const struct findings *found, bool begins,
                            uint64_t now_us)
{
    struct lasting next = {0};

    for (size_t i = 0; i < found->count && next.seen.count < LASTING_MAX; i++) {
        const Mha__Finding *finding = found->items[i];
        size_t before = index_of_finding(&lasting->seen, finding), at = next.seen.count;
        bool known = before < lasting->seen.count;
        if (!verdict_is_fault(finding) || !(known || begins) || index_of_finding(&next.seen, finding) < at)
            continue;
        findings_take(&next.seen, "", finding);
        if (next.seen.count == at)
            continue;
        next.since_us[at] = known ? lasting->since_us[before] : now_us;
        if (now_us - next.since_us[at] >= LASTING_US)
            next.shown[next.shown_count++] = next.seen.items[at];
    }
    if (found->incomplete || next.seen.incomplete) { /* what is missing may still be true */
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
    findings_free(&lasting->seen);
    lasting->shown_count = 0;
}
