/* Where a joining host stands, and the virtual IPs that it has there. */
#include <string.h>

#include "client/ctl/joining.h"
#include "client/setup/arbiter.h"
#include "client/setup/host/files.h"
#include "client/setup/site.h"
#include "client/setup/vip/vips.h"

/* ---- the command line ---- */

enum error_code join_read_site(struct joining *joining, const struct command_line *line, struct error *err)
{
    const struct option_values *vips = option_values(line, "vip"),
                               *readers = option_values(line, "reader-vip");
    struct setup_spec *spec = &joining->spec;

    TRY(setup_site_read(option_value(line, "site"), option_is_given(line, "distant"), &spec->site, err));
    if (joining->arbiter && spec->site.distant)
        return error_set(err, ERR_INVALID,
                         "an arbiter is there to vote, which a distant host does not; leave out --distant");
    if (!vips->count)
        return readers->count ? error_set(err, ERR_INVALID, "--reader-vip needs the site's --vip too")
                              : ERR_OK;
    if (joining->arbiter)
        return error_set(err, ERR_INVALID, "an arbiter holds no address; leave out --vip");
    if (joining->no_vip)
        return error_set(err, ERR_INVALID, "--no-vip contradicts --vip; give only one of them");
    if (!spec->site.name[0])
        return error_set(err, ERR_INVALID, "--vip gives a site an address of its own; name that with --site");
    TRY(vips_add_all(spec, vips->values, vips->count, false, err));
    return vips_add_all(spec, readers->values, readers->count, true, err);
}

/* ---- the inviting agent's answer ---- */

static enum error_code heed_older_agents(const struct joining *joining, struct error *err)
{
    const struct setup_spec *spec = &joining->spec;

    if (spec->site.distant || spec->vip_count)
        return error_set(err, ERR_REFUSED,
                         "some of the cluster's agents are too old to know sites, so %s; upgrade them first",
                         spec->site.distant ? "this host would vote and acknowledge like any other"
                                            : "all hosts need the same virtual IP");
    fprintf(
        joining->ctl->err,
        "Some of the cluster's agents are too old to know sites. This host's is saved, but counts only once "
        "all are upgraded and have a site too.\n");
    return ERR_OK;
}

static enum error_code take_site(struct joining *joining, const Mha__JoinReply *reply, struct error *err)
{
    struct site *site = &joining->spec.site;

    if (reply->site[0])
        TRY(setup_site_read(reply->site, reply->distant, site, err));
    if (!site->name[0])
        return ERR_OK;
    if (!reply->heeds_sites)
        return heed_older_agents(joining, err);
    if (reply->without_site[0])
        fprintf(
            joining->ctl->err,
            "These members have no site, so nothing is promised about the loss of theirs: %s. To give them "
            "one, see \"Giving a cluster sites\" in addresses.md.\n",
            reply->without_site);
    return ERR_OK;
}

/* Interfaces have other names on other hosts, except the loopback. */
static enum error_code inherit_vip(struct setup_spec *spec, const char *address, bool reader, bool routed,
                                   struct error *err)
{
    TRY(vips_add(spec, address, reader, err));
    spec->vips[spec->vip_count - 1].inherited = true;
    spec->vips[spec->vip_count - 1].inherited_routed = routed;
    return ERR_OK;
}

static enum error_code inherit_vips(struct setup_spec *spec, const Mha__JoinReply *reply, struct error *err)
{
    spec->vip_count = 0;
    TRY(inherit_vip(spec, reply->vip, false, reply->vip_routed, err));
    for (Mha__JoinVip **vip = reply->other_vips; vip < reply->other_vips + reply->n_other_vips; vip++)
        TRY(inherit_vip(spec, (*vip)->address, (*vip)->reader, (*vip)->routed, err));
    return ERR_OK;
}

/* What was typed counts only for a site's first host. An address may be another site's too, on a stretched network. */
static enum error_code choose_vips(struct setup_spec *spec, const Mha__JoinReply *reply, struct error *err)
{
    struct setup_vip typed[SETUP_VIPS_MAX];
    unsigned count = spec->vip_count;

    memcpy(typed, spec->vips, sizeof typed);
    TRY(inherit_vips(spec, reply, err));
    for (unsigned i = 0; i < count; i++) {
        const struct setup_vip *known = vips_find(spec, typed[i].address);

        if (known && known->reader == typed[i].reader)
            typed[i] = *known;
        else if (known)
            return error_set(err, ERR_INVALID, "%s is %s already; each virtual IP has one purpose",
                             known->address,
                             known->reader ? "a reader address" : "an address of the primary");
        else if (reply->vips_of_site)
            return error_set(
                err, ERR_REFUSED,
                "the site %s has the virtual IP %s, and its hosts all have the same addresses; leave "
                "out --%svip %s",
                spec->site.name, spec->vips[0].address, typed[i].reader ? "reader-" : "", typed[i].address);
    }
    if (count && !reply->vips_of_site) {
        memcpy(spec->vips, typed, sizeof typed);
        spec->vip_count = count;
    }
    return ERR_OK;
}

static enum error_code take_vips(struct joining *joining, const Mha__JoinReply *reply, struct error *err)
{
    struct setup_spec *spec = &joining->spec;

    spec->no_vip = !reply->vip[0];
    if (joining->no_vip && !spec->no_vip)
        return error_set(
            err, ERR_INVALID,
            "the cluster has the virtual IP %.*s, which every host but the arbiter must be able to take; "
            "leave out --no-vip",
            (int)strcspn(reply->vip, "/"), reply->vip);
    if (spec->no_vip && spec->vip_count)
        return error_set(err, ERR_INVALID, "the cluster has no virtual IP in any site; leave out --vip");
    if (!spec->no_vip)
        TRY(choose_vips(spec, reply, err));
    TRY(vips_name_interfaces(spec, joining->interfaces.values, joining->interfaces.count, err));
    for (struct setup_vip *vip = spec->vips; vip < spec->vips + spec->vip_count; vip++)
        if (!vip->interface[0] && vip->inherited_routed)
            strcpy(vip->interface, NETWORK_LOOPBACK);
    return ERR_OK;
}

enum error_code join_take_site(struct joining *joining, const Mha__JoinReply *reply, struct error *err)
{
    TRY(take_site(joining, reply, err));
    return joining->arbiter ? ERR_OK : take_vips(joining, reply, err);
}

/* ---- this host's files ---- */

static enum error_code compare_agent(struct setup_spec *spec, const char *conf, struct error *err)
{
    TRY(setup_site_take_own(&spec->site, conf, false, err));
    return spec->vip_count ? setup_read_vips(conf, spec, err) : ERR_OK;
}

enum error_code join_compare_site(struct joining *joining, struct error *err)
{
    struct setup_spec *spec = &joining->spec;
    struct arbiter_entry entry;
    struct text conf = {0};
    enum error_code code = ERR_OK;

    /* setup_complete compares the agent.conf of a host that has a valid code. */
    if (!joining->arbiter && joining->is_member && file_read(FILES_AGENT, &conf, NULL) == ERR_OK)
        code = compare_agent(spec, conf.data, err);
    if (joining->arbiter && file_read(FILES_ARBITER, &conf, NULL) == ERR_OK &&
        arbiter_conf_find(conf.data, spec->cluster, &entry))
        code = setup_site_take_own(&spec->site, conf.data + entry.element.begin + 1, true, err);
    text_free(&conf);
    return code;
}
