#include "agent/cluster/placements.h"

#include <stdio.h>

/* placements->count: it is not listed. */
static unsigned find_placement(const struct placements *placements, const char *name)
{
    unsigned i = 0;

    while (i < placements->count && strcmp(placements->list[i].name, name) != 0)
        i++;
    return i;
}

const struct site *placements_find(const struct placements *placements, const char *name)
{
    static const struct site none;
    unsigned i = find_placement(placements, name);

    return i < placements->count ? &placements->list[i].site : &none;
}

const char *placements_set(struct placements *placements, const struct placement *placement)
{
    unsigned i = find_placement(placements, placement->name);

    if (placement->site.name[0]) {
        if (i == PLACEMENTS_MAX)
            return "too many nodes have a site";
        placements->list[i] = *placement;
        placements->count += i == placements->count;
    } else if (i < placements->count) {
        placements->list[i] = placements->list[--placements->count];
        memset(&placements->list[placements->count], 0, sizeof placements->list[0]);
    }
    return NULL;
}

void placement_to_message(const struct placement *placement, Mha__Placement *out)
{
    mha__placement__init(out);
    out->name = (char *)placement->name;
    out->site = (char *)placement->site.name;
    out->distant = placement->site.distant;
}

bool placement_from_message(const Mha__Placement *message, struct placement *out)
{
    *out = (struct placement){.site.distant = message->distant};
    return message->base.n_unknown_fields == 0 &&
           snprintf(out->name, sizeof out->name, "%s", message->name) < (int)sizeof out->name &&
           snprintf(out->site.name, sizeof out->site.name, "%s", message->site) < (int)sizeof out->site.name;
}
