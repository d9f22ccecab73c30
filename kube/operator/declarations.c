#include "kube/operator/declarations.h"

#include <ctype.h>
#include <string.h>

#include "common/base/text.h"
#include "kube/declared/dialect.h"
#include "kube/declared/state.h"
#include "kube/operator/volumes.h"
#include "kube/pod/engine.h"

static bool is_generated(const struct cluster *cluster, const json_t *account)
{
    return !object_at(account, "passwordSecretName") &&
           !object_is(cluster->spec, "application.user", object_text(account, "name"));
}

static json_t *name_secret(const struct cluster *cluster, const json_t *account)
{
    char *name = SPRINTF("%s-account-%s", cluster->name, object_text(account, "name"));
    size_t length = 0;

    for (size_t i = 0; name[i]; i++) {
        name[i] = isalnum((unsigned char)name[i]) ? (char)tolower((unsigned char)name[i]) : '-';
        length = name[i] == '-' ? length : i + 1;
    }
    return json_stringn(name, length);
}

/* Another account whose generated Secret would have the same name; NULL: none. Neither gets it, or it would change hands
 * with their order. */
static const json_t *find_namesake(const struct cluster *cluster, const json_t *account)
{
    json_auto_t *name = name_secret(cluster, account);
    json_t *other;
    size_t i;

    json_array_foreach (is_generated(cluster, account) ? object_at(cluster->spec, "accounts") : NULL, i,
                        other) {
        json_auto_t *theirs =
            other != account && is_generated(cluster, other) ? name_secret(cluster, other) : NULL;

        if (json_equal(theirs, name))
            return other;
    }
    return NULL;
}

static bool gets_secret(const struct cluster *cluster, const json_t *account)
{
    return is_generated(cluster, account) && !find_namesake(cluster, account);
}

static json_t *make_declared(const struct cluster *cluster)
{
    json_t *declared = json_object(), *accounts = json_deep_copy(object_at(cluster->spec, "accounts")),
           *account;
    size_t i;

    json_array_foreach (object_at(cluster->spec, "accounts"), i, account)
        if (gets_secret(cluster, account))
            object_put(json_array_get(accounts, i), "passwordSecretName", name_secret(cluster, account));
    if (json_array_size(object_at(cluster->spec, "databases")))
        json_object_set(declared, "databases", object_at(cluster->spec, "databases"));
    if (json_array_size(accounts))
        json_object_set(declared, "accounts", accounts);
    json_decref(accounts);
    return declared;
}

/* A volume that has been a member's makes the plan `formed`, once its pod has looked. */
static bool all_have_looked(const struct cluster *cluster, const json_t *plan)
{
    return object_number(cluster->plan, "size") == object_number(plan, "size") &&
           !volumes_find_untold(cluster);
}

void declarations_plan(const struct cluster *cluster, json_t *plan)
{
    object_put(plan, "declared", make_declared(cluster));
    if (!object_at(cluster->spec, "initSQL") || object_at(cluster->spec, "restore") ||
        object_flag(plan, "formed") || object_flag(plan, "kept") || object_number(plan, "formation") > 1)
        return;
    object_put(plan, "initSQL", json_deep_copy(object_at(cluster->spec, "initSQL")));
    object_put(plan, "initSQL.due", json_boolean(all_have_looked(cluster, plan)));
}

void declarations_keep_planned(const struct cluster *cluster, json_t *spec)
{
    if (!cluster->plan) /* an empty list would take the grants back */
        return;
    json_object_del(spec, "databases");
    json_object_del(spec, "accounts");
    json_object_update_new(spec, json_deep_copy(object_at(cluster->plan, "declared")));
}

enum error_code declarations_check(const struct cluster *cluster, const json_t *plan, struct error *err)
{
    const struct db_profile *engine = engine_of(cluster->spec);
    const char *uncounted = engine && object_at(plan, "initSQL") ? dialect_of(engine)->uncounted : NULL;

    if (!uncounted || strcasecmp(object_text(cluster->spec, "application.database"), uncounted) != 0)
        return ERR_OK;
    return error_set(
        err, ERR_INVALID,
        "a server with only the database %s counts as empty, so spec.initSQL would not reach the "
        "replicas; create the resource again with another application.database",
        uncounted);
}

json_t *declarations_secret_names(const json_t *plan)
{
    json_auto_t *names = json_array();
    json_t *account;
    size_t i;

    json_array_foreach (object_at(plan, "declared.accounts"), i, account)
        json_array_append(names, object_at(account, "passwordSecretName"));
    return json_array_size(names) ? json_incref(names) : NULL; /* to a Role, no names are all names */
}

json_t *declarations_generated(const struct cluster *cluster)
{
    json_t *all = json_array(), *account;
    size_t i;

    json_array_foreach (object_at(cluster->spec, "accounts"), i, account) {
        const char *name = object_text(account, "name");
        json_t *owned = object_find(object_at(cluster->spec, "databases"), "owner", name);

        if (gets_secret(cluster, account))
            json_array_append_new(
                all,
                json_pack("{s:o s:s s:O*}", "secret", name_secret(cluster, account), "username", name,
                          "database", object_at(owned, "name") ?: object_at(account, "grants.0.database")));
    }
    return all;
}

static struct verdict judge_names(const struct cluster *cluster)
{
    json_t *account;
    size_t i;

    json_array_foreach (object_at(cluster->spec, "accounts"), i, account)
        if (find_namesake(cluster, account))
            return verdict_for_user("DeclarationFailed",
                                    SPRINTF("the Secrets of the accounts %s and %s would have the same name; "
                                            "give one of them a passwordSecretName",
                                            object_text(account, "name"),
                                            object_text(find_namesake(cluster, account), "name")));
    return (struct verdict){0};
}

struct verdict declarations_judge(const struct cluster *cluster, bool settled)
{
    const struct instance *primary = cluster_primary(cluster);
    const json_t *result = primary ? object_at(primary->report, "declared") : NULL;
    const char *first = object_text(cluster->instances[0].report, "declared.initSQL");
    json_auto_t *declared = make_declared(cluster);
    char digest[DECLARED_DIGEST_BYTES];

    declared_digest(declared, digest);
    if (first[0])
        return verdict_for_user("InitSQLFailed", first);
    if (!settled)
        return (struct verdict){0};
    if (primary && !result && (digest[0] || object_at(cluster->spec, "initSQL")))
        return verdict_for_user(
            "ProgramsTooOld",
            SPRINTF("the pods' programs ignore spec.%s; set spec.programsImage to %s",
                    digest[0] ? "databases and spec.accounts" : "initSQL, which cannot run later",
                    cluster->programs_image));
    if (!object_is(result, "digest", digest))
        return verdict_of("False", "Declaring",
                          "waiting for the primary to apply spec.databases and spec.accounts");
    if (object_at(result, "trouble"))
        return verdict_for_user("DeclarationFailed", object_text(result, "trouble"));
    return judge_names(cluster);
}
