/* How MariaDB and MySQL are given a certificate. Nothing is logged: no server may have a transaction that another
 * one lacks. */
#include "client/setup/galera/galera.h"
#include "client/setup/host/certificate.h"
#include "client/setup/tls/server_kind.h"
#include "common/base/quote.h"

#define QUESTION "SHOW GLOBAL VARIABLES LIKE '%ssl%';\n"
#define COMMENT "# See `mhactl certificate`. These lines override earlier files.\n"

static const char *user_of(const struct setup_host *host)
{
    return host->tls.user;
}

static const char *folder_of(const struct setup_host *host)
{
    return host->tls.datadir;
}

static void reload_mariadb(const struct setup_host *host, const struct tls_paths *paths,
                           struct text *statements)
{
    (void)paths;
    if (host->galera.runs)
        text_add(statements, "SET SESSION wsrep_on = OFF;\n");
    text_add(statements, "FLUSH LOCAL SSL;\n");
    if (host->galera.runs && host->galera.encrypted)
        text_add(statements, GALERA_RELOAD_TLS);
}

static void reload_mysql(const struct setup_host *host, const struct tls_paths *paths,
                         struct text *statements)
{
    const char *const settings[][2] = {
        {"ssl_cert", paths->certificate}, {"ssl_key", paths->key}, {"ssl_ca", paths->ca}};

    (void)host;
    for (unsigned i = 0; i < sizeof settings / sizeof settings[0]; i++) {
        text_add(statements, "SET GLOBAL %s = %s", settings[i][0], settings[i][1][0] ? "" : "DEFAULT");
        if (settings[i][1][0])
            quote_add(statements, QUOTE_MYSQL_STRING, settings[i][1]);
        text_add(statements, ";\n");
    }
    text_add(statements, "ALTER INSTANCE RELOAD TLS;\n");
}

const struct tls_kind tls_mariadb = {
    .question = QUESTION,
    .protocol = STARTTLS_MYSQL,
    .heading = COMMENT "[mariadb]",
    .certificate_option = "ssl_cert",
    .key_option = "ssl_key",
    .value = CERTIFICATE_FILE,
    .user = user_of,
    .folder = folder_of,
    .render_reload = reload_mariadb,
};

const struct tls_kind tls_mysql = {
    .question = QUESTION,
    .protocol = STARTTLS_MYSQL,
    .changes_files = true,
    .verifies_itself = true,
    .heading = COMMENT "[mysqld]",
    .certificate_option = "ssl_cert",
    .key_option = "ssl_key",
    .value = CERTIFICATE_FILE,
    .user = user_of,
    .folder = folder_of,
    .render_reload = reload_mysql,
};
