/* How PostgreSQL is given a certificate. */
#include "client/setup/host/certificate.h"
#include "client/setup/tls/server_kind.h"

static const char *user_of(const struct setup_host *host)
{
    return host->postgresql.owner;
}

static const char *folder_of(const struct setup_host *host)
{
    return host->postgresql.data;
}

static void reload_settings(const struct setup_host *host, const struct tls_paths *paths,
                            struct text *statements)
{
    (void)host, (void)paths;
    text_add(statements, "SELECT pg_reload_conf();\n");
}

const struct tls_kind tls_postgresql = {
    .question = "SELECT replace(name, '_file', ''), setting FROM pg_settings "
                "WHERE name ~ '^ssl_' AND current_setting('ssl')::boolean;\n",
    .protocol = STARTTLS_POSTGRESQL,
    .changes_files = true,
    .reloads_later = true,
    .heading = "ssl = 'on'",
    .certificate_option = "ssl_cert_file",
    .key_option = "ssl_key_file",
    .value = "'" CERTIFICATE_FILE "'",
    .user = user_of,
    .folder = folder_of,
    .render_reload = reload_settings,
};
