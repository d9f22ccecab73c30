#include "agent/cluster/additional.h"

#include <string.h>

bool policy_vip_any_held(const Mha__VipState *vip)
{
    bool held = vip && vip->held;

    for (size_t i = 0; vip && i < vip->n_additional; i++)
        held = held || vip->additional[i]->held;
    return held;
}

uint64_t policy_vip_leased_until_us(const Mha__VipState *vip)
{
    uint64_t until_us = vip ? vip->deadline_us : 0;

    for (size_t i = 0; vip && i < vip->n_additional; i++)
        if (vip->additional[i]->deadline_us > until_us)
            until_us = vip->additional[i]->deadline_us;
    return until_us;
}

const Mha__VipState *policy_vip_without_link(const Mha__VipState *vip)
{
    for (size_t i = 0; vip && i < vip->n_additional; i++)
        if (!vip->additional[i]->link_up)
            return vip->additional[i];
    return NULL;
}

bool policy_vip_is_usable(const Mha__VipState *vip)
{
    return vip && vip->link_up && !vip->trouble[0] && !policy_vip_without_link(vip);
}

const char *policy_vip_lacking(const Mha__VipState *vip, const Mha__VipState *wanted)
{
    for (size_t i = 0; wanted && i < wanted->n_additional; i++) {
        bool named = false;

        for (size_t k = 0; vip && k < vip->n_additional; k++)
            named = named || strcmp(vip->additional[k]->address, wanted->additional[i]->address) == 0;
        if (!named)
            return wanted->additional[i]->address;
    }
    return NULL;
}
