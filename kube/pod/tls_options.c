#include "kube/pod/tls_options.h"

#include "kube/pod/engine.h"

#define PROVIDER_FILES                                                                  \
    ";socket.ssl=yes;socket.ssl_cert=" POD_TLS_SERVER ";socket.ssl_key=" POD_TLS_SERVER \
    ";socket.ssl_ca=" POD_TLS_TRUSTED

/* A certificate cannot name a pod's address, and MariaDB's receiver falls back to plain text unless it verifies the
 * name that it dials. Galera checks no names, and has no login. */
void tls_options_for_agent(const struct kube_pod *pod, struct text *out)
{
    enum tls_stage stage = engine_of(pod->spec)->galera ? TLS_OFF : kube_tls_stage_in(pod->spec);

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
        text_add(out, "%s",
                 engine_of(spec) == &db_postgresql ? "include '" POD_TLS_OPTIONS "'\n"
                                                   : "!include " POD_TLS_OPTIONS "\n");
}

void tls_options_for_server(const json_t *spec, enum tls_stage planned, struct text *out)
{
    const struct db_profile *engine = engine_of(spec);
    enum tls_stage stage = kube_tls_stage_in(spec);

    /* The agents move the primary to no server that lacks `ssl` while the primary has it. */
    if (engine == &db_postgresql) {
        text_add(out, "ssl = %s\nssl_cert_file = '" POD_TLS_SERVER "'\nssl_key_file = '" POD_TLS_SERVER "'\n",
                 stage == TLS_OFFERED && planned == TLS_OFF ? "off" : "on");
        return;
    }
    text_add(out, "[mysqld]\nssl_cert = " POD_TLS_SERVER "\nssl_key = " POD_TLS_SERVER "\n");
    if (engine == &db_mysql)
        text_add(out, "ssl_ca = " POD_TLS_TRUSTED "\n");
    /* The user's own setting has to wait until all replicas use TLS. */
    if (stage == TLS_REQUIRED || kube_tls_is_required_by_settings(spec))
        text_add(out, "require_secure_transport = %s\n", stage == TLS_REQUIRED ? "ON" : "OFF");
    /* The donor and the joiner must agree, and each reads this when the transfer begins. */
    if (engine->galera && planned >= TLS_VERIFIED)
        text_add(out, "[sst]\nencrypt = 4\ntca = " POD_TLS_TRUSTED "\ntcert = " POD_TLS_SERVER
                      "\ntkey = " POD_TLS_SERVER "\n");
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

const char *tls_options_reload(const json_t *spec)
{
    const struct db_profile *engine = engine_of(spec);

    if (engine->galera)
        return "SET SESSION wsrep_on = OFF; FLUSH LOCAL SSL; SET GLOBAL wsrep_provider_options = "
               "'socket.ssl_reload=1'";
    return engine == &db_postgresql ? "SELECT pg_reload_conf()"
           : engine == &db_mysql    ? "ALTER INSTANCE RELOAD TLS"
                                    : "FLUSH LOCAL SSL";
}
