/* site.h - where a host stands: a room, a data centre or a zone, which can be lost as a whole (docs/sites.md). */
#ifndef MHA_BASE_SITE_H
#define MHA_BASE_SITE_H

#include <stdbool.h>
#include <string.h>

#define SITE_NAME_BYTES 64
/* Before a site's name, where a request names a node. No node is called so, and an older agent says just that. */
#define SITE_AS_TARGET "site "

struct site {
    char name[SITE_NAME_BYTES]; /* "": not known */
    bool distant;               /* too far from the other sites for commits or elections to wait */
};

static inline bool site_equals(const struct site *one, const struct site *other)
{
    return strcmp(one->name, other->name) == 0 && one->distant == other->distant;
}

/* A host without a site is neither together with another nor apart from it. */
static inline bool site_is_shared(const struct site *one, const struct site *other)
{
    return one->name[0] && strcmp(one->name, other->name) == 0;
}

static inline bool site_is_apart(const struct site *one, const struct site *other)
{
    return one->name[0] && other->name[0] && !site_is_shared(one, other);
}

/* It works both ways: once the primary is in a distant site, all others are far. */
static inline bool site_is_far(const struct site *one, const struct site *other)
{
    return (one->distant || other->distant) && !site_is_shared(one, other);
}

#endif
