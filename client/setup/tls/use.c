/* Which certificate the server uses, and how it gets another. */
#include <pwd.h>
#include <string.h>

#include "client/setup/host/certificate.h"
#include "client/setup/tls/tls.h"
#include "common/base/edit.h"
#include "common/net/x509.h"

#define DEBIANS_CERTIFICATE "ssl-cert-snakeoil"
#define MYSQLS_SUBJECT "_Auto_Generated_"

const struct tls_kind *tls_kind_of(const struct setup_host *host)
{
    static const struct tls_kind *const kinds[] = {[CATALOGUE_MARIADB] = &tls_mariadb,
                                                   [CATALOGUE_MYSQL] = &tls_mysql,
                                                   [CATALOGUE_POSTGRESQL] = &tls_postgresql};

    return kinds[host->server->catalogue];
}

const char *tls_server_user(const struct setup_host *host)
{
    return tls_kind_of(host)->user(host);
}

static void make_absolute(char path[SETUP_PATH_BYTES], const char *folder)
{
    if (path[0] && path[0] != '/') {
        const char *whole = SPRINTF("%s/%s", folder, path);
        path[0] = '\0';
        text_append(path, SETUP_PATH_BYTES, "%s", whole);
    }
}

static enum error_code ask_for_paths(const struct setup_host *host, struct tls_paths *paths,
                                     struct error *err)
{
    struct server_facts facts = {0};
    enum error_code code = server_ask(host, tls_kind_of(host)->question, &facts.variables, err);

    server_variable(&facts, "ssl_cert", paths->certificate, sizeof paths->certificate);
    server_variable(&facts, "ssl_key", paths->key, sizeof paths->key);
    server_variable(&facts, "ssl_ca", paths->ca, sizeof paths->ca);
    if (server_variable_is(&facts, "have_ssl", "DISABLED"))
        *paths = (struct tls_paths){0};
    server_facts_free(&facts);
    return code;
}

enum error_code tls_find_use(const struct setup_host *host, struct tls_use *use, struct error *err)
{
    const char *folder = tls_kind_of(host)->folder(host);
    struct tls_paths *paths = &use->paths;
    struct x509_facts facts = {0};
    struct text file = {0};
    const struct passwd *user;

    *use = (struct tls_use){0};
    if (host->runs)
        TRY(ask_for_paths(host, paths, err));
    use->loaded = paths->certificate[0];
    if (!use->loaded)
        *paths = host->tls.paths;
    if (!paths->certificate[0])
        return ERR_OK;
    if (!paths->key[0])
        memcpy(paths->key, paths->certificate, sizeof paths->key);
    make_absolute(paths->certificate, folder);
    make_absolute(paths->key, folder);
    if ((user = getpwnam(tls_server_user(host))) &&
        foreign_read(paths->certificate, user->pw_uid, &file, NULL) == ERR_OK)
        x509_add_certificates(file.data, X509_ALL, &use->pem, NULL);
    x509_forget(&file);
    x509_describe(use->pem.data, 0, &facts);
    use->own = strcmp(paths->certificate, CERTIFICATE_FILE) != 0 &&
               !strstr(paths->certificate, DEBIANS_CERTIFICATE) && !strstr(facts.subject, MYSQLS_SUBJECT);
    return ERR_OK;
}

/* ---- options ---- */

static bool has_option(const struct text *options, const char *name, const char *expected)
{
    char value[SETUP_PATH_BYTES];

    return option_get(options->data, name, value, sizeof value) && strcmp(value, expected) == 0;
}

struct tls_paths tls_with_ca(const struct setup_host *host, const struct tls_paths *paths,
                             const char *ca_file)
{
    struct tls_paths all = *paths;

    snprintf(all.ca, sizeof all.ca, "%s", host->tls.paths.ca[0] ? host->tls.paths.ca : ca_file);
    return all;
}

/* The last line of a name counts, so what stands there already is left alone. */
void tls_render_options(const struct setup_host *host, const char *ca_file, struct text *options)
{
    const struct tls_kind *kind = tls_kind_of(host);

    if (!options->data || (has_option(options, kind->certificate_option, kind->value) &&
                           has_option(options, kind->key_option, kind->value)))
        return;
    text_add(options, "\n%s\n%s = %s\n%s = %s\n", kind->heading, kind->certificate_option, kind->value,
             kind->key_option, kind->value);
    if (kind->verifies_itself &&
        !host->tls.paths.ca[0]) /* the operator's is for their clients' certificates */
        text_add(options, "ssl_ca = %s\n", ca_file);
}

/* ---- files ---- */

/* `reader`: as in struct step. */
static void plan_content(struct setup_plan *plan, enum step_kind kind, const char *path, const char *content,
                         const char *reader, const char *why)
{
    struct text text = {0};
    bool needed = content[0] && (file_read(path, &text, NULL) != ERR_OK || strcmp(text.data, content) != 0);

    x509_forget(&text);
    if (!needed)
        return;
    text_add(&text, "%s", content);
    plan_add(plan, kind, why, path, &text);
    if (!plan->failed)
        plan->steps[plan->count - 1].reader = reader;
}

/* The key comes first: without it, the CA of an interrupted setup would pass for the operator's. */
void tls_plan_ca(struct setup_plan *plan, const struct setup_tls *tls, const char *ca_file)
{
    plan_content(plan, STEP_FILE, TLS_CA_KEY_FILE, tls->ca_key, "mha4rdb",
                 "the CA's key, the same on all database hosts");
    plan_content(plan, STEP_FILE, ca_file, tls->ca, NULL, "the CAs that members and applications trust");
}

void tls_plan_names(struct setup_plan *plan, const struct setup_tls *tls)
{
    plan_content(plan, STEP_FILE, TLS_NAMES_FILE, tls->names, NULL, "further names for the certificates");
}

void tls_plan_certificate(struct setup_plan *plan, const struct setup_tls *tls)
{
    plan_content(plan, STEP_KEY, CERTIFICATE_FILE, tls->server, tls_server_user(&plan->host),
                 "the server's key and certificate");
}

void tls_plan_reading(struct setup_plan *plan, const char *ca_file, const struct tls_paths *paths)
{
    struct text files = {0};

    text_add(&files, "%s\n", ca_file);
    if (paths)
        text_add(&files, "%s\n", paths->certificate);
    if (paths && strcmp(paths->key, paths->certificate) != 0)
        text_add(&files, "%s\n", paths->key);
    plan_add(plan, STEP_READ, "check that the server can read the certificates", "", &files);
    if (!plan->failed)
        plan->steps[plan->count - 1].reader = tls_server_user(&plan->host);
}
