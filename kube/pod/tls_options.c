#include "kube/pod/tls_options.h"

#include <string.h>

#include "kube/pod/engine.h"

#define PROVIDER_FILES                                                                  \
    ";socket.ssl=yes;socket.ssl_cert=" POD_TLS_SERVER ";socket.ssl_key=" POD_TLS_SERVER \
    ";socket.ssl_ca=" POD_TLS_TRUSTED

#define MYSQL_FILES "[mysqld]\nssl_cert = " POD_TLS_SERVER "\nssl_key = " POD_TLS_SERVER "\n"
#define MARIADB_LOGINS                                              \
    {                                                               \
        "skip-ssl\n", "ssl\nloose-disable-ssl-verify-server-cert\n" \
    }

static const struct tls_engine engines[] = {
    {.engine = &db_postgresql,
     .include = "include '" POD_TLS_OPTIONS "'\n",
     .files = "ssl_cert_file = '" POD_TLS_SERVER "'\nssl_key_file = '" POD_TLS_SERVER "'\n",
     .switches = {"ssl = off\n", "ssl = on\n"},
     .reload = {"-c", "SELECT pg_reload_conf()"},
     .ssl_modes = {"disable", "prefer"},
     .unready = {"the database system is ", "DETAIL:  "}, /* output.h gives a detail of no other error */
     .binds_logins = true},
    /* Without TLS, caching_sha2_password needs the server's public key. */
    {.engine = &db_mysql,
     .include = "!include " POD_TLS_OPTIONS "\n",
     .files = MYSQL_FILES "ssl_ca = " POD_TLS_TRUSTED "\n",
     .reload = {"-e", "ALTER INSTANCE RELOAD TLS"},
     .logins = {"ssl-mode = DISABLED\nget-server-public-key\n", "ssl-mode = REQUIRED\n"}},
    {.engine = &db_galera,
     .include = "!include " POD_TLS_OPTIONS "\n",
     .files = MYSQL_FILES,
     .transfers = "[sst]\nencrypt = 4\ntca = " POD_TLS_TRUSTED "\ntcert = " POD_TLS_SERVER
                  "\ntkey = " POD_TLS_SERVER "\n",
     .reload = {"-e", "SET SESSION wsrep_on = OFF; FLUSH LOCAL SSL; SET GLOBAL wsrep_provider_options = "
                      "'socket.ssl_reload=1'"},
     .logins = MARIADB_LOGINS,
     .has_provider = true},
    {.engine = &db_mariadb,
     .include = "!include " POD_TLS_OPTIONS "\n",
     .files = MYSQL_FILES,
     .reload = {"-e", "FLUSH LOCAL SSL"},
     .logins = MARIADB_LOGINS},
};

const struct tls_engine *tls_options_of(const json_t *spec)
{
    size_t i = 0;

    while (i + 1 < sizeof engines / sizeof engines[0] && engines[i].engine != engine_of(spec))
        i++;
    return &engines[i];
}

bool tls_options_is_unready(const json_t *spec, const char *error)
{
    const char *const *words = tls_options_of(spec)->unready;

    return words[0] && (strstr(error, words[0]) || strstr(error, words[1]));
}

/* A certificate cannot name a pod's address, and MariaDB's receiver falls back to plain text unless it verifies the
 * name that it dials. Galera checks no names, and has no login. */
void tls_options_for_agent(const struct kube_pod *pod, struct text *out)
{
    enum tls_stage stage = tls_options_of(pod->spec)->has_provider ? TLS_OFF : kube_tls_stage_in(pod->spec);

    if (stage == TLS_OFF)
        text_add(out, "    host = \"%s\";\n", pod->address);
    else
        text_add(out, "    host = \"" KUBE_MEMBER_HOST "\";\n", pod->name, pod->cluster, pod->namespace);
    if (stage >= TLS_VERIFIED)
        text_add(out, "    replication_tls = true;\n    replication_ca_file = \"" POD_TLS_TRUSTED "\";\n");
}

void tls_options_include(const json_t *spec, struct text *out)
{
    if (kube_tls_stage_in(spec) != TLS_OFF)
        text_add(out, "%s", tls_options_of(spec)->include);
}

void tls_options_for_server(const json_t *spec, enum tls_stage planned, struct text *out)
{
    const struct tls_engine *row = tls_options_of(spec);
    enum tls_stage stage = kube_tls_stage_in(spec);

    text_add(out, "%s", row->files);
    /* The agents move the primary to no server that lacks `ssl` while the primary has it. */
    if (row->switches[0]) {
        text_add(out, "%s", row->switches[stage != TLS_OFFERED || planned != TLS_OFF]);
        return;
    }
    /* The user's own setting has to wait until all replicas use TLS. */
    if (stage == TLS_REQUIRED || kube_tls_is_required_by_settings(spec))
        text_add(out, "require_secure_transport = %s\n", stage == TLS_REQUIRED ? "ON" : "OFF");
    /* The donor and the joiner must agree, and each reads this when the transfer begins. */
    if (row->transfers && planned >= TLS_VERIFIED)
        text_add(out, "%s", row->transfers);
}

/* socket.dynamic takes peers with TLS and without. */
const char *tls_options_for_provider(const json_t *spec)
{
    enum tls_stage stage = kube_tls_stage_in(spec);

    return stage == TLS_OFF       ? ""
           : stage == TLS_OFFERED ? PROVIDER_FILES ";socket.dynamic=true"
                                  : PROVIDER_FILES;
}

const char *tls_options_for_hba(const json_t *spec)
{
    return kube_tls_stage_in(spec) == TLS_REQUIRED ? "hostnossl all,replication all all reject\n" : "";
}
