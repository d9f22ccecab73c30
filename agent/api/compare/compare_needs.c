/* Whether each server has what the data and the applications need: see db/needs.h. */
#include <stdio.h>

#include "agent/api/compare/compare_parts.h"
#include "db/needs.h"

#define UNMET_MAX 6 /* of one node: the others' findings need room as well */

struct comparison {
    const struct compare_input *input;
    const struct needs *primary; /* empty: there is none, or it has not told */
    const char *node;
    bool is_primary;
    unsigned unmet;
    struct findings *out;
};

/* Leaving a primary may be the cure, and a switchover may be urgent: little stands in its way. */
static void report_unmet(struct comparison *comparison, const char *name, const struct need *answer)
{
    bool fatal = !comparison->input->switchover || (answer->bars_switchover && !comparison->is_primary);
    char subject[160];

    snprintf(subject, sizeof subject, "%s %s", answer->kind, name);
    if (comparison->unmet++ < UNMET_MAX)
        finding_add(comparison->out,
                    FOUND(FINDING_NEED_UNMET, .node = comparison->node, .subject = subject, .fatal = fatal),
                    answer->remedy, "%s", answer->trouble);
}

/* A trouble that the primary has too is named once, there. */
static void judge_troubles(struct comparison *comparison, const struct needs *mine)
{
    for (size_t i = 0; i < mine->count; i++) {
        const struct need *need = &mine->items[i], *theirs;

        if (!need->name[0] || !need->trouble[0] || needs_find(mine, need->kind, need->name) != need)
            continue;
        theirs = comparison->is_primary ? NULL : needs_find(comparison->primary, need->kind, need->name);
        if (theirs && theirs->wanted ? strcmp(theirs->trouble, need->trouble) != 0 : need->wanted)
            report_unmet(comparison, need->name, need);
    }
}

static void judge_absences(struct comparison *comparison, const struct needs *mine)
{
    for (size_t i = 0; i < comparison->primary->count; i++) {
        const struct need *need = &comparison->primary->items[i], *others;

        if (need->wanted && !needs_find(mine, need->kind, need->name) &&
            (others = needs_find(mine, need->kind, "")))
            report_unmet(comparison, need->name, others);
    }
}

/* A cluster may do without the guard. One that has it must not lose it in a failover. */
static void demand_guard(struct findings *out)
{
    for (size_t i = 0; i < out->count; i++)
        if (finding_is(out->items[i]->name, FINDING_GUARD_MISSING))
            out->items[i]->fatal = true;
}

void compare_needs(const struct compare_input *input, struct findings *out)
{
    const struct compare_node *primary = node_named(input, input->primary);
    struct needs wanted, mine;

    out->incomplete |= !needs_read(&wanted, primary && facts_of(primary) ? facts_of(primary)->needs : "");
    for (unsigned i = 0; i < input->count; i++) {
        const struct compare_node *node = &input->nodes[i];
        struct comparison comparison = {.input = input,
                                        .primary = &wanted,
                                        .node = node->name,
                                        .is_primary = node == primary,
                                        .out = out};

        out->incomplete |= !needs_read(&mine, facts_of(node) ? facts_of(node)->needs : "");
        judge_troubles(&comparison, &mine);
        judge_absences(&comparison, &mine);
        needs_free(&mine);
    }
    if (!input->switchover && needs_find(&wanted, NEED_GUARD, NEED_GUARD_NAME))
        demand_guard(out);
    needs_free(&wanted);
}
