#include "kube/declared/steps.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <string.h>

#include "common/base/digest.h"
#include "common/base/quote.h"
#include "common/base/run.h"
#include "kube/api/object.h"
#include "kube/declared/dialect.h"
#include "kube/pod/configure.h"

#define ROLE_BYTES_MAX 63
#define PRIVILEGES_BYTES 512
#define MARK_ROUNDS 4096 /* as PostgreSQL's own hash has */
#define MARK_HASH_BYTES 16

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

enum match { MATCH_NONE, MATCH_PATTERN, MATCH_NAME };

/* How a row of the survey bears on a declared grant. The server may ignore the case of a database's name. */
static enum match match_held(const json_t *row, const json_t *grant)
{
    enum match match = MATCH_NAME;
    char glob[512] = "";

    if (!agree_in(row, grant, ARGV("account")) || !object_is(row, "kind", "held"))
        return MATCH_NONE;
    for (const char *at = object_text(row, "database"); *at; at++) {
        if (strchr("%_", *at)) {
            text_append(glob, sizeof glob, "%c", *at == '%' ? '*' : '?');
            match = MATCH_PATTERN;
        } else {
            at += at[0] == '\\' && at[1];
            text_append(glob, sizeof glob, "\\%c", *at);
        }
    }
    return fnmatch(glob, object_text(grant, "database"), FNM_CASEFOLD) == 0 ? match : MATCH_NONE;
}

/* Of an account's grants the server uses only the closest match, which is ours. Returns a grant on a pattern whose
 * privileges in `hidden` would be lost; NULL: there is none. */
static const json_t *find_hidden(const struct work *work, const json_t *grant, char hidden[PRIVILEGES_BYTES])
{
    json_t *row, *other;
    size_t i, j;

    json_array_foreach (work->rows, i, row) {
        if (match_held(row, grant) != MATCH_PATTERN)
            continue;
        snprintf(hidden, PRIVILEGES_BYTES, "%s", object_text(row, "found"));
        json_array_foreach (work->items, j, other)
            if (agree_in(other, grant, ARGV("account", "database")))
                filter_privileges(hidden, privileges_of(work->dialect, other), false);
        json_array_foreach (work->rows, j, other)
            if (match_held(other, grant) == MATCH_NAME)
                filter_privileges(hidden, object_text(other, "found"), false);
        if (hidden[0])
            return row;
    }
    return NULL;
}

/* ---- steps ---- */

static bool is_ownership(const struct work *work, const json_t *grant)
{
    return work->dialect->give && object_is(grant, "access", "owner");
}

/* NULL among the statements ends them. */
static json_t *add_step(struct work *work, const char *what, const json_t *item,
                        const char *const *statements)
{
    json_auto_t *fields = json_deep_copy(item);
    struct text sql = {0};
    json_t *step;

    if (object_is(item, "kind", "grant"))
        object_put(fields, "role",
                   is_ownership(work, item) ? json_string(work->dialect->owner_role)
                                            : name_role(item, object_text(item, "access")));
    object_put(fields, "creators", name_role(item, "all"));
    object_put(fields, "unknown", json_string(work->input->unknown));
    for (; *statements; statements++)
        configure_fill(&sql, engine_of(work->input->spec), *statements, NULL, fields);
    step = json_pack("{s:s s:s*}", "what", what, "sql", sql.failed ? NULL : sql.data);
    text_free(&sql);
    json_array_append_new(work->steps, step);
    return step;
}

/* New: what the ledger keeps of a password, with the salt that `salted` begins with. It depends on no key that could be
 * rotated or lost, because a server may refuse to set the same password again. */
static json_t *mark_password(const char *password, const char *salted)
{
    int salt_bytes = (int)strnlen(salted, KUBE_PROOF_BYTES - 1);
    uint8_t hash[MARK_HASH_BYTES] = {0};
    char text[2 * MARK_HASH_BYTES + 1] = "";

    PKCS5_PBKDF2_HMAC(password, -1, (const uint8_t *)salted, salt_bytes, MARK_ROUNDS, EVP_sha256(),
                      sizeof hash, hash);
    text_to_hex(text, hash, sizeof hash);
    return json_sprintf("%.*s%s", salt_bytes, salted, text);
}

static void make_account(struct work *work, const json_t *item, const json_t *found)
{
    const char *name = object_text(item, "account");
    json_auto_t *login = json_deep_copy(json_object_get(work->input->passwords, name));
    const char *password = object_text(login, "password");
    json_auto_t *same = login ? mark_password(password, object_text(found, "")) : NULL;
    char salt[KUBE_PROOF_BYTES];

    if (!found)
        add_step(work, SPRINTF("create the account %s", name), item,
                 ARGV(work->dialect->add_row, work->dialect->create_account));
    if (!login || json_equal(found, same))
        return;
    kube_password_proof(work->input->unknown, name, salt);
    object_put(login, "proof", mark_password(password, salt));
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

/* An owner has no rights of its own on what others have created, and the application owns its database. */
static void fill_roles(struct work *work, const json_t *grant)
{
    json_auto_t *owner = json_deep_copy(grant);

    fill_role(work, grant);
    object_put(owner, "access", json_string("owner"));
    if (object_is(grant, "access", "all") &&
        object_is(work->input->spec, "application.database", object_text(grant, "database")))
        fill_role(work, owner);
}

static void make_grant(struct work *work, json_t *item, const json_t *found)
{
    const struct dialect *dialect = work->dialect;
    const char *account = object_text(item, "account"), *database = object_text(item, "database");
    const char *what =
        SPRINTF("give %s %s access to the database %s", account, object_text(item, "access"), database);
    char missing[PRIVILEGES_BYTES], hidden[PRIVILEGES_BYTES];
    const json_t *other = find_hidden(work, item, hidden);

    snprintf(missing, sizeof missing, "%s", privileges_of(dialect, item));
    filter_privileges(missing, object_text(found, ""), false);
    object_put(item, "privileges", json_string(missing));
    if (other)
        json_array_append_new(
            work->steps, json_pack("{s:s s:o}", "what", what, "refusal",
                                   json_sprintf("the server would ignore its grant on the pattern %s there; "
                                                "revoke that, or run: GRANT %s ON %s.* TO %s@%s",
                                                PASTED(MYSQL_NAME, object_text(other, "database")), hidden,
                                                PASTED(MYSQL_GRANTED, database),
                                                PASTED(MYSQL_ACCOUNT, account), PASTED(MYSQL_ACCOUNT, "%"))));
    else if (!found || missing[0])
        add_step(work, what, item,
                 ARGV(dialect->add_row, is_ownership(work, item) ? dialect->give : dialect->grant));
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
    for (size_t i = 0; i < json_array_size(work->rows); i++)
        if (!object_is(json_array_get(work->rows, i), "kind", "held"))
            return false;
    for (size_t i = 0; i < json_array_size(work->items); i++) {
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
        if (work.dialect->fill_role && object_is(each, "kind", "grant"))
            fill_roles(&work, each);
    if (work.dialect->create_extension)
        make_extensions(&work);
    json_array_foreach (rows, i, each)
        if (!find_item(items, each))
            take_back(&work, each);
    return work.steps;
}
