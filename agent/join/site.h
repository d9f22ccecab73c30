/* site.h - the site of a host that joins. Pure.
 *
 * A wrong site would have the cluster promise what it cannot keep, so none is guessed: a host names its own, unless it is a
 * member already or takes a member's place. */
#ifndef MHA_JOIN_SITE_H
#define MHA_JOIN_SITE_H

#include "agent/join/admission.h"

#define JOIN_SITES_BYTES (GROUP_TOLD_MAX * (SITE_NAME_BYTES + 2))

/* "east, west"; "": no member has a site. */
void join_list_sites(const struct admission_cluster *cluster, char out[JOIN_SITES_BYTES]);
/* The site that a host of that kind has from `predecessor`, which may be NULL. Never NULL. */
const struct site *join_inherited_site(const struct group_member *predecessor, bool arbiter);
/* false: `error` says why it cannot be, and what to do. */
bool join_choose_site(const struct admission_cluster *cluster, const struct admission_place *place,
                      const Mha__JoinRequest *asked, struct site *out, char error[ADMISSION_TEXT_BYTES]);
/* It is a host that is far from the primary. An arbiter never is, wherever it stands. */
bool join_is_far(const struct admission_cluster *cluster, const struct group_member *member);
/* The members that are not. */
unsigned join_count_near(const struct admission_cluster *cluster);

#endif
