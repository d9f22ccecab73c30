#include "common/status/json.h"
#include "common/status/node_site.h"

void site_add_to_json(const Mha__StatusReply *status, const Mha__NodeStatus *node, json_t *object)
{
    struct site site = node_site(status, node);

    if (!status_has_sites(status))
        return;
    json_object_set_new(object, "site", text_or_null(site.name));
    json_object_set_new(object, "distant", json_boolean(site.distant));
    json_object_set_new(object, "far", json_boolean(node_is_far(status, node)));
}

static json_t *lag_to_json(const Mha__SiteVerdict *site)
{
    if (!site->lacks[0])
        return json_null();
    return json_pack("{s:o s:o s:I s:o s:o}", "summary", text_to_json(site->lacks), "ms",
                     site->lag_is_known ? json_integer((json_int_t)site->lag_ms) : json_null(), "unseen_ms",
                     (json_int_t)site->unseen_ms, "transactions", number_or_null(site->missing_transactions),
                     "bytes", number_or_null(site->missing_bytes));
}

void sites_add_to_json(const Mha__StatusReply *status, json_t *object)
{
    const Mha__Verdict *verdict = status->verdict;
    json_t *sites;

    if (!verdict || !verdict->n_sites)
        return;
    sites = json_array();
    for (size_t i = 0; i < verdict->n_sites; i++)
        json_array_append_new(sites, json_pack("{s:o s:b s:o}", "name", text_to_json(verdict->sites[i]->name),
                                               "survivable", verdict->sites[i]->survivable, "lag",
                                               lag_to_json(verdict->sites[i])));
    json_object_set_new(object, "sites", sites);
    json_object_set_new(object, "commits_in_two_sites",
                        verdict->in_two_sites || verdict->in_one_site ? json_boolean(verdict->in_two_sites)
                                                                      : json_null());
}
