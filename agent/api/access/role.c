#include "agent/api/access/role.h"

#include <stdio.h>
#include <string.h>

#include "agent/api/requests/table.h"

enum role role_needed(const Mha__ControlRequest *asked)
{
    const struct request_kind *kind = request_kind_of(asked);

    return kind->role_of ? kind->role_of(asked) : kind->role;
}

bool role_parse(const char *name, enum role *role)
{
    for (enum role each = ROLE_OBSERVER; each <= ROLE_ADMIN; each++)
        if (strcmp(name, role_name(each)) == 0) {
            *role = each;
            return true;
        }
    return false;
}

void role_explain(const Mha__ControlRequest *asked, enum role role, bool remote, char *text, size_t size)
{
    enum role needed = role_needed(asked);

    if (asked->body_case == MHA__CONTROL_REQUEST__BODY__NOT_SET)
        snprintf(text, size, "this version does not know the request; install the same version everywhere");
    else if (remote && needed == ROLE_ADMIN)
        snprintf(text, size,
                 "this needs the admin role, but your key has the %s role; run the command as root on a "
                 "database host",
                 role_name(role));
    else if (remote)
        snprintf(text, size,
                 "this needs the operator role, but your key has the observer role; to get another key, run "
                 "as root on a database host: `mhactl key derive --role operator --name NAME`");
    else if (needed == ROLE_ADMIN)
        snprintf(text, size,
                 "this needs the admin role, but you are an %s here; become root, or join the group mha4rdb",
                 role_name(role));
    else
        snprintf(text, size,
                 "this needs the operator role, but you are an observer here; join the group "
                 "mha4rdb-operator (`usermod -aG mha4rdb-operator USER`, then log in again) or become root");
}
