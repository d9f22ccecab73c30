#include "client/setup/site.h"

#include <strings.h>

#include "client/setup/host/files.h"
#include "common/base/edit.h"
#include "common/group/membership.h"

enum error_code setup_site_read(const char *name, bool distant, struct site *out, struct error *err)
{
    *out = (struct site){.distant = distant};
    if (!name)
        return distant ? error_set(err, ERR_INVALID, "--distant describes a site; name it with --site")
                       : ERR_OK;
    if (strlen(name) >= sizeof out->name || !group_name_valid(name) || name[0] == '-')
        return error_set(
            err, ERR_INVALID,
            "\"%.80s\" cannot be a site's name: use letters, digits, \"_\", \".\" and \"-\", %d at "
            "most, and no \"-\" at the beginning",
            name, SITE_NAME_BYTES - 1);
    if (strcmp(name, SITE_PLACEHOLDER) == 0)
        return error_set(err, ERR_INVALID,
                         "replace " SITE_PLACEHOLDER
                         " with the site where this host stands, as in --site west");
    strcpy(out->name, name);
    return ERR_OK;
}

enum error_code setup_site_take_own(struct site *site, const char *conf, bool arbiter, struct error *err)
{
    struct site own = {0};
    char value[16];

    conf_get(conf, "site", own.name, sizeof own.name);
    own.distant = conf_get(conf, "distant", value, sizeof value) && strcasecmp(value, "true") == 0;
    if (site->name[0] && (!site_is_shared(site, &own) || site->distant > own.distant))
        return error_set(
            err, ERR_REFUSED,
            "this host is already set up, %s%s%s: to change that, set site = \"%s\";%s in %s, then "
            "run: systemctl restart mha4rdb-%s",
            own.name[0] ? "in the site " : "without a site", own.name,
            site_is_shared(site, &own) ? ", and not as distant" : "", site->name,
            site->distant ? " distant = true;" : "", arbiter ? FILES_ARBITER : FILES_AGENT,
            arbiter ? "arbiter" : "agent");
    *site = own;
    return ERR_OK;
}
