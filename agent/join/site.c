#include "agent/join/site.h"

#include <stdio.h>
#include <strings.h>

#include "common/base/text.h"
#include "common/group/membership.h"

static const struct site *site_of(const struct group_member *member)
{
    static const struct site none;

    return member && member->site ? member->site : &none;
}

void join_list_sites(const struct admission_cluster *cluster, char out[JOIN_SITES_BYTES])
{
    out[0] = '\0';
    for (unsigned i = 0; i < cluster->count; i++) {
        const char *name = site_of(&cluster->members[i])->name;
        if (name[0] && !text_has_word(out, name))
            text_append(out, JOIN_SITES_BYTES, "%s%s", out[0] ? ", " : "", name);
    }
}

const struct site *join_inherited_site(const struct group_member *predecessor, bool arbiter)
{
    return site_of(predecessor && predecessor->arbiter == arbiter ? predecessor : NULL);
}

/* One of that very name if there is one, else one that differs in case; NULL: neither. */
static const struct site *find_namesake(const struct admission_cluster *cluster, const char *name)
{
    const struct site *found = NULL;

    for (unsigned i = 0; i < cluster->count; i++) {
        const struct site *site = site_of(&cluster->members[i]);
        if (strcmp(site->name, name) == 0)
            return site;
        if (strcasecmp(site->name, name) == 0)
            found = site;
    }
    return found;
}

static bool judge_site(const struct admission_cluster *cluster, bool arbiter, struct site *site, char *error)
{
    const struct site *known = find_namesake(cluster, site->name);

    if (known && !site_is_shared(known, site))
        return text_refuse(error, ADMISSION_TEXT_BYTES,
                           "the cluster has the site %s, and %s would be another one; write --site %s",
                           known->name, site->name, known->name);
    if (known && site->distant && !known->distant)
        return text_refuse(
            error, ADMISSION_TEXT_BYTES,
            "the site %s is not distant, and its hosts must agree on that; leave out --distant", site->name);
    site->distant |= known && known->distant;
    if (site->distant && arbiter)
        return text_refuse(error, ADMISSION_TEXT_BYTES,
                           "the site %s is distant, so an arbiter could not vote there; put it in another",
                           site->name);
    if (site->distant && (cluster->galera || cluster->queue_only))
        return text_refuse(
            error, ADMISSION_TEXT_BYTES,
            "%s waits for other hosts wherever they are, so none can be distant; leave out --distant",
            cluster->galera ? "Galera" : "the job queue");
    return true;
}

bool join_choose_site(const struct admission_cluster *cluster, const struct admission_place *place,
                      const Mha__JoinRequest *asked, struct site *out, char error[ADMISSION_TEXT_BYTES])
{
    char sites[JOIN_SITES_BYTES];

    *out = *join_inherited_site(place->itself ?: place->predecessor, asked->arbiter);
    if (asked->site[0]) {
        if (strlen(asked->site) >= sizeof out->name || !group_name_valid(asked->site))
            return text_refuse(error, ADMISSION_TEXT_BYTES, "\"%.80s\" cannot be a site's name", asked->site);
        strcpy(out->name, asked->site);
        out->distant = asked->distant;
        return judge_site(cluster, asked->arbiter, out, error);
    }
    join_list_sites(cluster, sites);
    if (sites[0] && !asked->knows_arbiter_key) /* both came with 0.4.0 */
        return text_refuse(
            error, ADMISSION_TEXT_BYTES,
            "mha4rdb %.20s knows no sites, and this cluster has some; install the version that "
            "%s runs",
            asked->program_version, cluster->self);
    if (sites[0] && !out->name[0] && !place->itself)
        return text_refuse(error, ADMISSION_TEXT_BYTES,
                           "the cluster has sites (%.300s); add --site with the one where this host stands, "
                           "which may be a new one",
                           sites);
    return true;
}

bool join_is_far(const struct admission_cluster *cluster, const struct group_member *member)
{
    const struct group_member *primary = NULL;

    for (unsigned i = 0; i < cluster->count; i++)
        if (cluster->members[i].id == cluster->primary)
            primary = &cluster->members[i];
    return !member->arbiter && site_is_far(site_of(primary), site_of(member));
}

unsigned join_count_near(const struct admission_cluster *cluster)
{
    unsigned count = 0;

    for (unsigned i = 0; i < cluster->count; i++)
        count += !join_is_far(cluster, &cluster->members[i]);
    return count;
}
