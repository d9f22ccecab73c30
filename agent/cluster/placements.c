#include "agent/cluster/placements.h"

#include <stdio.h>

#include "common/base/digest.h"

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

unsigned placements_number(const struct placements *placements, const char *name)
{
    unsigned i = find_placement(placements, name);

    return i < placements->count ? placements->list[i].number : 0;
}

/* A new site begins its search at its name's digest. So its number seldom depends on which other sites are known,
 * and a node can tell it before the site is committed. */
static uint8_t choose_number(const struct placements *placements, const struct site *site)
{
    bool taken[UINT8_MAX + 1] = {false};
    unsigned number = 1 + digest_text(DIGEST_BEGIN, site->name) % UINT8_MAX;

    for (unsigned i = 0; i < placements->count; i++) {
        if (site_is_shared(&placements->list[i].site, site))
            return placements->list[i].number;
        taken[placements->list[i].number] = true;
    }
    while (taken[number])
        number = 1 + number % UINT8_MAX;
    return (uint8_t)number;
}

const char *placements_set(struct placements *placements, const struct placement *placement)
{
    unsigned i = find_placement(placements, placement->name);

    if (placement->site.name[0]) {
        uint8_t number = choose_number(placements, &placement->site);

        if (i == PLACEMENTS_MAX)
            return "too many nodes have a site";
        placements->list[i] = *placement;
        placements->list[i].number = number;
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
    out->number = placement->number;
}

bool placement_from_message(const Mha__Placement *message, struct placement *out)
{
    *out = (struct placement){.site.distant = message->distant, .number = (uint8_t)message->number};
    return message->base.n_unknown_fields == 0 && message->number <= UINT8_MAX &&
           snprintf(out->name, sizeof out->name, "%s", message->name) < (int)sizeof out->name &&
           snprintf(out->site.name, sizeof out->site.name, "%s", message->site) < (int)sizeof out->site.name;
}
