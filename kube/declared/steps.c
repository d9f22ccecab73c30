#include "kube/declared/steps.h"

#include <inttypes.h>
#include <string.h>

#include "common/base/digest.h"
#include "common/base/run.h"
#include "kube/api/object.h"
#include "kube/declared/dialect.h"
#include "kube/pod/engine.h"

#define ROLE_BYTES_MAX 63
#define PRIVILEGES_BYTES 512

struct work {
    const struct declarations *input;
    const struct dialect *dialect;
    const json_t *rows;
    json_t *items, *steps;
};

/* ---- items ---- */

static json_t *name_role(const json_t *item, const char *access)
{
    const char *name = SPRINTF("mha4rdb_%s_%s", access, object_text(item, "database"));

    if (strlen(name) <= ROLE_BYTES_MAX)
        return json_string(name);
    return json_sprintf("%.46s_%016" PRIx64, name, digest_text(DIGEST_BEGIN, name));
}

static void add_item(json_t *items, const char *kind, const char *account, const char *database,
                     const char *access)
{
    json_array_append_new(items, json_pack("{s:s s:s s:s s:s}", "kind", kind, "account", account, "database",
                                           database, "access", access));
}

/* The application's account and database are looked after elsewhere, but may get grants and extensions. */
static bool is_applications(const json_t *spec, const json_t *item)
{
    const char *account = object_text(item, "account"), *database = object_text(item, "database");

    return (!account[0] || object_is(spec, "application.user", account)) &&
           (!database[0] || object_is(spec, "application.database", database));
}

/* In the order of their making. */
static json_t *list_items(const json_t *declared)
{
    json_t *items = json_array(), *account, *database, *grant;
    size_t i, j;

    json_array_foreach (object_at(declared, "accounts"), i, account)
        add_item(items, "account", object_text(account, "name"), "", "");
    json_array_foreach (object_at(declared, "databases"), i, database) {
        add_item(items, "database", "", object_text(database, "name"), "");
        if (object_at(database, "owner"))
            add_item(items, "grant", object_text(database, "owner"), object_text(database, "name"), "owner");
    }
    json_array_foreach (object_at(declared, "accounts"), i, account)
        json_array_foreach (object_at(account, "grants"), j, grant)
            add_item(items, "grant", object_text(account, "name"), object_text(grant, "database"),
                     object_text(grant, "access"));
    return items;
}

static bool agree_in(const json_t *one, const json_t *other, const char *const *fields)
{
    while (*fields && json_equal(json_object_get(one, *fields), json_object_get(other, *fields)))
        fields++;
    return !*fields;
}

static const json_t *find_item(const json_t *items, const json_t *item)
{
    for (size_t i = 0; i < json_array_size(items); i++)
        if (agree_in(json_array_get(items, i), item, ARGV("account", "database", "access", "kind")))
            return json_array_get(items, i);
    return NULL;
}

/* ---- privileges ---- */

static const char *privileges_of(const struct dialect *dialect, const json_t *grant)
{
    return (object_is(grant, "access", "read")    ? dialect->read
            : object_is(grant, "access", "write") ? dialect->write
                                                  : dialect->all)
               ?: "";
}

/* Leaves in `list` those that `other` has, or those that it lacks. */
static void filter_privileges(char list[PRIVILEGES_BYTES], const char *other, bool shared)
{
    char *rest = SPRINTF("%s", list);

    list[0] = '\0';
    for (const char *name; (name = strsep(&rest, ",")) && name[0];)
        if ((strstr(SPRINTF(",%s,", other), SPRINTF(",%s,", name)) != NULL) == shared)
            text_append(list, PRIVILEGES_BYTES, "%s%s", list[0] ? "," : "", name);
}

/* ---- steps ---- */

/* NULL among the statements ends them. */
static json_t *add_step(struct work *work, const char *what, const json_t *item,
                        const char *const *statements)
{
    json_auto_t *fields = json_deep_copy(item);
    struct text sql = {0};
    json_t *step;

    object_put(fields, "role",
               object_is(item, "kind", "grant") ? name_role(item, object_text(item, "access")) : NULL);
    object_put(fields, "creators", name_role(item, "all"));
    object_put(fields, "unknown", json_string(work->input->unknown));
    for (; *statements; statements++)
        dialect_add(work->dialect, *statements, fields, &sql);
    step = json_pack("{s:s s:s*}", "what", what, "sql", sql.failed ? NULL : sql.data);
    text_free(&sql);
    json_array_append_new(work->steps, step);
    return step;
}

static bool is_ownership(const struct work *work, const json_t *grant)
{
    return work->dialect->give && object_is(grant, "access", "owner");
}

static void make_account(struct work *work, const json_t *item, const json_t *found)
{
    const char *name = object_text(item, "account");
    json_auto_t *login = json_deep_copy(json_object_get(work->input->passwords, name));

    if (!found)
        add_step(work, SPRINTF("create the account %s", name), item,
                 ARGV(work->dialect->add_row, work->dialect->create_account));
    if (!login || json_equal(found, object_at(login, "proof")))
        return;
    object_put(login, "account", json_string(name));
    object_put(
        add_step(work, SPRINTF("set the password of %s", name), login, ARGV(work->dialect->set_password)),
        "secret", json_incref(object_at(login, "password")));
}

static void fill_role(struct work *work, const json_t *grant)
{
    const char *database = object_text(grant, "database");
    const char *what =
        SPRINTF("prepare %s access to the database %s", object_text(grant, "access"), database);

    if (!object_find(work->steps, "what", what))
        object_put(add_step(work, what, grant, ARGV(work->dialect->fill_role)), "database",
                   json_string(database));
}

static void make_grant(struct work *work, json_t *item, const json_t *found)
{
    const struct dialect *dialect = work->dialect;
    char missing[PRIVILEGES_BYTES];

    snprintf(missing, sizeof missing, "%s", privileges_of(dialect, item));
    filter_privileges(missing, object_text(found, ""), false);
    object_put(item, "privileges", json_string(missing));
    if (!found || missing[0])
        add_step(work,
                 SPRINTF("give %s %s access to the database %s", object_text(item, "account"),
                         object_text(item, "access"), object_text(item, "database")),
                 item, ARGV(dialect->add_row, is_ownership(work, item) ? dialect->give : dialect->grant));
}

static void make_item(struct work *work, json_t *item)
{
    const json_t *found = object_at(find_item(work->rows, item), "found");

    if (object_is(item, "kind", "grant"))
        make_grant(work, item, found);
    else if (is_applications(work->input->spec, item))
        return;
    else if (object_is(item, "kind", "account"))
        make_account(work, item, found);
    else if (!found)
        add_step(work, SPRINTF("create the database %s", object_text(item, "database")), item,
                 ARGV(work->dialect->add_row, work->dialect->create_database));
}

static void make_extensions(struct work *work)
{
    json_t *database, *name;
    size_t i, j;

    json_array_foreach (object_at(work->input->declared, "databases"), i, database)
        json_array_foreach (object_at(database, "extensions"), j, name) {
            json_auto_t *item = json_pack("{s:O}", "extension", name);
            const char *what = SPRINTF("create the extension %s in the database %s", object_text(name, ""),
                                       object_text(database, "name"));

            object_put(add_step(work, what, item, ARGV(work->dialect->create_extension)), "database",
                       json_incref(object_at(database, "name")));
        }
}

/* What another grant gives too is never revoked, not even for a moment. "": nothing is left to do. */
static const char *choose_revocation(const struct work *work, json_t *row)
{
    char list[PRIVILEGES_BYTES];
    json_t *item;
    size_t i;

    if (!work->dialect->all)
        return is_ownership(work, row) ? work->dialect->take_back : work->dialect->revoke;
    snprintf(list, sizeof list, "%s", privileges_of(work->dialect, row));
    filter_privileges(list, object_text(row, "found"), true);
    json_array_foreach (work->items, i, item)
        if (agree_in(item, row, ARGV("account", "database")))
            filter_privileges(list, privileges_of(work->dialect, item), false);
    object_put(row, "privileges", json_string(list));
    return list[0] ? work->dialect->revoke : "";
}

static void take_back(struct work *work, const json_t *stored)
{
    json_auto_t *row = json_deep_copy(stored);
    const char *account = object_text(row, "account"), *database = object_text(row, "database");
    const char *remove_row = work->dialect->remove_row;
    /* A cluster that is restored or created again may have another application, and roles are never its own rights. */
    bool spared = is_applications(work->input->spec, row) &&
                  (!object_is(row, "kind", "grant") || work->dialect->all || is_ownership(work, row));
    bool exists = object_at(row, "found") && !spared;

    if (object_is(row, "kind", "account"))
        add_step(work, SPRINTF("%s the account %s", exists ? "lock" : "forget", account), row,
                 ARGV(exists ? work->dialect->lock_account : "", remove_row));
    else if (object_is(row, "kind", "grant"))
        add_step(work,
                 SPRINTF("take %s access to the database %s from %s", object_text(row, "access"), database,
                         account),
                 row, ARGV(exists ? choose_revocation(work, row) : "", remove_row));
    else if (object_is(row, "kind", "database"))
        add_step(work, SPRINTF("forget the database %s, which keeps its data", database), row,
                 ARGV(remove_row));
}

static bool needs_ledger(const struct work *work)
{
    for (size_t i = 0; i < json_array_size(work->items) && json_array_size(work->rows) == 0; i++) {
        const json_t *item = json_array_get(work->items, i);

        if (object_is(item, "kind", "grant") || !is_applications(work->input->spec, item))
            return true;
    }
    return false;
}

json_t *declared_steps(const struct declarations *input, const json_t *rows)
{
    json_auto_t *items = list_items(input->declared);
    struct work work = {input, dialect_of(engine_of(input->spec)), rows, items, json_array()};
    json_t *each;
    size_t i;

    if (needs_ledger(&work))
        add_step(&work, "create the ledger of declarations", json_array_get(items, 0),
                 ARGV(work.dialect->create_ledger));
    json_array_foreach (items, i, each)
        make_item(&work, each);
    json_array_foreach (items, i, each) /* only now is it known who can create tables */
        if (work.dialect->fill_role && object_is(each, "kind", "grant") && !is_ownership(&work, each))
            fill_role(&work, each);
    if (work.dialect->create_extension)
        make_extensions(&work);
    json_array_foreach (rows, i, each)
        if (!find_item(items, each))
            take_back(&work, each);
    return work.steps;
}
