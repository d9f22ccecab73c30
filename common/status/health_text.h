/* health_text.h - NodeStatus.health, which says what is wrong with a member.
 *
 * It is written for people, and its words may change. Only the text for a member without a fault is fixed: older
 * programs, the status page and users' scripts know it. */
#ifndef MHA_STATUS_HEALTH_TEXT_H
#define MHA_STATUS_HEALTH_TEXT_H

#include <stdbool.h>
#include <string.h>

#define HEALTH_OK "ok"

static inline bool health_is_ok(const char *health)
{
    return strcmp(health, HEALTH_OK) == 0;
}

#endif
