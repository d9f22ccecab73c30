/* additional.h - the primary's addresses on one host, the first and the additional ones, taken together. Pure.
 *
 * Any argument may be NULL: no addresses. */
#ifndef MHA_CLUSTER_ADDITIONAL_H
#define MHA_CLUSTER_ADDITIONAL_H

#include <stdbool.h>

#include "vipd.pb-c.h"

bool policy_vip_any_held(const Mha__VipState *vip);
uint64_t policy_vip_leased_until_us(const Mha__VipState *vip); /* the latest; 0: none is leased */
/* The first additional one whose link is down, or which vipd does not know; NULL: none. */
const Mha__VipState *policy_vip_without_link(const Mha__VipState *vip);
/* Each has a link, and vipd reports no trouble with the first. */
bool policy_vip_is_usable(const Mha__VipState *vip);
/* The first additional address of `wanted` that `vip` does not name; NULL: none. */
const char *policy_vip_lacking(const Mha__VipState *vip, const Mha__VipState *wanted);

#endif
