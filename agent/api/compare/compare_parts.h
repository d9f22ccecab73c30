/* compare_parts.h - between the files behind compare.h. */
#ifndef MHA_API_COMPARE_COMPARE_PARTS_H
#define MHA_API_COMPARE_COMPARE_PARTS_H

#include <string.h>

#include "agent/api/compare/compare.h"

static inline const Mha__CheckFacts *facts_of(const struct compare_node *node)
{
    return node->reply ? node->reply->facts : NULL;
}

static inline bool is_postgresql(const Mha__CheckFacts *facts)
{
    return strcmp(facts->server_kind, "postgresql") == 0;
}

static inline const struct compare_node *node_named(const struct compare_input *input, const char *name)
{
    for (unsigned i = 0; i < input->count; i++)
        if (strcmp(input->nodes[i].name, name) == 0)
            return &input->nodes[i];
    return NULL;
}

/* Each site may have its own virtual IPs. A node without a site must have the primary's. */
static inline bool must_share_vips(const struct compare_input *input, const struct compare_node *one,
                                   const struct compare_node *other)
{
    const struct compare_node *primary = node_named(input, input->primary);

    return strcmp((one->site.name[0] || !primary ? one : primary)->site.name,
                  (other->site.name[0] || !primary ? other : primary)->site.name) == 0;
}

void compare_members(const struct compare_input *input, struct findings *out);
void compare_hosts(const struct compare_input *input, struct findings *out);
void compare_needs(const struct compare_input *input, struct findings *out);
void compare_sites(const struct compare_input *input, struct findings *out);
void compare_vip(const struct compare_input *input, struct findings *out);

#endif
