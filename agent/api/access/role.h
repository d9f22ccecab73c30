/* role.h - the roles. Each kind of request names the one that it needs (requests/kind.h). Pure.
 *
 * Each role may do all that the one before it may. A client's role is decided by the socket that it was able
 * to open (listeners.h). */
#ifndef MHA_API_ACCESS_ROLE_H
#define MHA_API_ACCESS_ROLE_H

#include <stdbool.h>
#include <stddef.h>

#include "control.pb-c.h"

enum role {
    ROLE_OBSERVER, /* sees: status, history, members, check */
    ROLE_OPERATOR, /* and does what loses nothing and can be undone */
    ROLE_ADMIN,    /* and all else */
};

static inline const char *role_name(enum role role)
{
    static const char *const names[] = {
        [ROLE_OBSERVER] = "observer", [ROLE_OPERATOR] = "operator", [ROLE_ADMIN] = "admin"};

    return names[role];
}

/* The least role that may ask for it. What this version does not know is the admin's. */
enum role role_needed(const Mha__ControlRequest *asked);
/* false: there is no such role. */
bool role_parse(const char *name, enum role *role);
/* Why `role` may not ask for it, and what to do. `remote`: the requester came with a key from another
 * machine. */
void role_explain(const Mha__ControlRequest *asked, enum role role, bool remote, char *text, size_t size);

#endif
