#include "kube/pod/configure.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "common/base/edit.h"
#include "common/base/quote.h"
#include "kube/api/object.h"
#include "kube/pod/galera.h"
#include "kube/pod/tls_options.h"

#define NAME_BYTES 128
#define VALUE_BYTES_MAX 1900 /* escaped, it fits a line of an option file */
#define FIRST_SERVER_ID 11
#define BINLOG_SECONDS (3 * 86400) /* a replica or the archive may be down for a weekend */
#define LIBRARIES "shared_preload_libraries"

const char configure_gate[] = "listeners = ( { listen = \":8008\"; routes = \"all\"; } );\n"
                              "observe_socket = \"" KUBE_OBSERVE_SOCKET "\";\n";

/* Whoever reaches the socket is in the pod, and can read the passwords anyway. The agent must get in
 * whatever the volume's password is, since only a primary can change that. */
const char configure_hba[] = "local all postgres trust\n"
                             "local all mha4rdb trust\n"
                             "local all,replication all scram-sha-256\n"
                             "host all mha4rdb all reject\n"
                             "host replication mha4rdb_replication all scram-sha-256\n"
                             "host all all all scram-sha-256\n";

/* ---- what is refused ---- */

/* Beyond what the catalogue calls managed or required: our paths, and options that are not variables. */
static const char fixed_mysql[] =
    "aria_log_dir_path basedir bind_address binlog_do_db binlog_ignore_db bootstrap chroot daemonize datadir "
    "defaults_* grant_tables group_replication* help init_file init_rpl_role initialize* "
    "innodb_data_home_dir "
    "innodb_log_group_home_dir innodb_undo_directory log_basename log_bin_index log_error log_slave_updates "
    "name_resolve networking pid_file plugin_dir plugin_load port relay_log relay_log_index replica_start "
    "replicate_* rpl_semi_sync_* slave_exec_mode slave_net_timeout slave_preserve_commit_order "
    "slave_skip_errors slave_start socket tc_heuristic_recover user version wsrep_*";
static const char fixed_postgresql[] =
    "config_file data_directory external_pid_file hba_file ident_file include "
    "include_* mha4rdb_guard.* port recovery_target* unix_socket_*";
static const char fixed_galera[] = "default_storage_engine gtid_domain_id innodb_autoinc_lock_mode";
/* The catalogue requires something of these, but many values will do. `mhactl check` names the others. */
static const char tunable[] = "binlog_transaction_compression innodb_flush_method max_binlog_size "
                              "replica_transaction_retries slave_parallel_mode slave_transaction_retries "
                              "thread_handling wal_receiver_timeout wal_sender_timeout";

/* `shortened`: the beginning of a word will do. */
static bool is_listed(const char *patterns, const char *name, bool shortened)
{
    char pattern[NAME_BYTES];

    for (int used; sscanf(patterns, " %127[^ ,]%n", pattern, &used) == 1;
         patterns += used + (patterns[used] == ','))
        if (fnmatch(pattern, name, FNM_CASEFOLD) == 0 || (shortened && strstr(pattern, name) == pattern))
            return true;
    return false;
}

static bool is_fixed(const struct db_profile *engine, const char *name)
{
    enum catalogue_server id = engine->catalogue;
    const unsigned ours = CATALOGUE_MANAGED | CATALOGUE_REQUIRED | CATALOGUE_LISTENS;
    /* MariaDB takes any unambiguous beginning of an option's name. */
    bool shortened = id == CATALOGUE_MARIADB && !catalogue_classes(id, name);
    char names[CATALOGUE_NAMES_BYTES];

    if (is_listed(id == CATALOGUE_POSTGRESQL ? fixed_postgresql : fixed_mysql, name, shortened) ||
        (engine->galera && is_listed(fixed_galera, name, shortened)))
        return true;
    catalogue_names(id, ours, names);
    if (is_listed(names, name, shortened))
        return shortened ||
               (catalogue_carry(id, name, "") == CARRY_NEVER && !is_listed(tunable, name, false));
    return id != CATALOGUE_POSTGRESQL &&
           is_listed("loose_* skip_* enable_* disable_* maximum_* autoset_*", name, false) &&
           is_fixed(engine, strchr(name, '_') + 1);
}

/* As the server spells it. Returns how much of `key` can be a name. */
static size_t normalise_name(const char *key, char name[NAME_BYTES])
{
    size_t i = 0;

    for (; i < NAME_BYTES - 1 && key[i] && (isalnum((unsigned char)key[i]) || strchr("_-.", key[i])); i++)
        name[i] = key[i] == '-' ? '_' : (char)tolower((unsigned char)key[i]);
    name[i] = '\0';
    return i;
}

static enum error_code check_setting(const struct db_profile *engine, const char *key, const json_t *value,
                                     struct error *err)
{
    char name[NAME_BYTES];

    if (key[normalise_name(key, name)] || !isalpha((unsigned char)key[0]))
        return error_set(err, ERR_INVALID, "spec.settings: \"%.128s\" is not the name of a setting", key);
    if (is_fixed(engine, name) && !(engine->galera && is_listed(GALERA_TUNABLE, name, false)))
        return error_set(err, ERR_INVALID,
                         "spec.settings.%s cannot be set, because mha4rdb depends on it; remove it", key);
    if (!json_is_integer(value) && (!json_is_string(value) || json_string_length(value) > VALUE_BYTES_MAX))
        return error_set(err, ERR_INVALID,
                         "spec.settings.%s must be an integer, or a string of up to %d bytes", key,
                         VALUE_BYTES_MAX);
    if (strcmp(name, GALERA_PROVIDER_OPTIONS) == 0)
        return galera_check_provider_options(json_string_value(value) ?: "it", err);
    return ERR_OK;
}

static enum error_code check_name(const json_t *spec, const char *path, const char *reserved, size_t longest,
                                  struct error *err)
{
    const char *name = object_text(spec, path);

    if (!name[0] || strlen(name) > longest || strpbrk(name, "\\\r\n"))
        return error_set(err, ERR_INVALID,
                         "spec.%s must have 1 to %zu characters, and no backslash or newline", path, longest);
    if (is_listed(reserved, name, false))
        return error_set(err, ERR_INVALID, "spec.%s: \"%s\" is reserved; choose another name", path, name);
    return ERR_OK;
}

/* A duration as Go writes it, such as "1.5s" or "1m30s". 0: it is none. */
static unsigned duration_ms(const char *text)
{
    static const struct {
        const char *name;
        double ms;
    } units[] = {{"ns", 1e-6}, {"us", 1e-3}, {"µs", 1e-3}, {"ms", 1},
                 {"s", 1e3},   {"m", 6e4},   {"h", 36e5},  {0}};
    double sum = 0;

    while (*text) {
        const char *unit = text + strspn(text, "0123456789.");
        unsigned i = 0;

        while (units[i].name && strncmp(unit, units[i].name, strlen(units[i].name)) != 0)
            i++;
        if (unit == text || !units[i].name)
            return 0;
        sum += atof(text) * units[i].ms;
        text = unit + strlen(units[i].name);
    }
    return sum < 1e9 ? (unsigned)(sum + 0.5) : 0;
}

static unsigned election_ms(const json_t *spec)
{
    return duration_ms(json_string_value(object_at(spec, "raftConfig.electionTimeout")) ?: "1s");
}

static unsigned heartbeat_ms(const json_t *spec)
{
    return duration_ms(json_string_value(object_at(spec, "raftConfig.heartbeatInterval")) ?: "100ms");
}

/* Where members are given long to respond, servers need as long; by default it is twice the time, too.
 * 0: the agent's default. */
static unsigned probe_ms(const json_t *spec)
{
    return duration_ms(object_text(spec, "raftConfig.probeTimeout"))
               ?: (election_ms(spec) > 1000 ? 2 * election_ms(spec) : 0);
}

enum error_code configure_check(const json_t *spec, struct error *err)
{
    const struct db_profile *engine = engine_of(spec);
    const char *key;
    json_t *value;

    if (election_ms(spec) < 30 || election_ms(spec) > 60000 || !heartbeat_ms(spec) ||
        heartbeat_ms(spec) > election_ms(spec) / 3)
        return error_set(
            err, ERR_INVALID,
            "spec.raftConfig: electionTimeout must be from 30ms to 1m, and heartbeatInterval from "
            "1ms to a third of it");
    if (!engine)
        return ERR_OK;
    json_object_foreach (object_at(spec, "settings"), key, value) {
        if (check_setting(engine, key, value, err) != ERR_OK)
            return ERR_INVALID;
    }
    if (engine == &db_postgresql) {
        TRY(check_name(spec, "application.user", "mha4rdb* postgres pg_* public none", 63, err));
        return check_name(spec, "application.database", "postgres template[01]", 63, err);
    }
    TRY(check_name(spec, "application.user", "mha4rdb* root mysql.* mariadb.sys public", 32, err));
    return check_name(spec, "application.database", "mha4rdb mysql sys information_schema performance_schema",
                      64, err);
}

/* ---- the member ---- */

static void add_node(const struct kube_pod *pod, const char *suffix, bool founds, struct text *out)
{
    char name[2 * KUBE_NAME_BYTES];

    snprintf(name, sizeof name, "%s%s", pod->cluster, suffix);
    text_add(out, "%s\n    { name = \"%s\"; address = \"" KUBE_MEMBER_HOST ":7420\";%s%s }",
             strcmp(suffix, "-0") == 0 ? "" : ",", name, name, pod->cluster, pod->namespace,
             strcmp(suffix, KUBE_ARBITER_SUFFIX) == 0 ? " arbiter = true;" : "",
             founds ? "" : " joins = true;");
}

/* The founders are an odd number. The list has this pod even if the plan does not, and seven nodes at most. */
static void add_nodes(const struct kube_pod *pod, bool is_member, struct text *out)
{
    unsigned size = (unsigned)MAX(1, MIN(object_number(pod->plan, "size"), KUBE_PODS_MAX));
    unsigned listed = pod->arbiter ? MIN(size, KUBE_PODS_MAX - 1) : MAX(size, pod->ordinal + 1);
    bool planned_arbiter = object_flag(pod->plan, "arbiter"),
         founding_arbiter = planned_arbiter && size % 2 == 0;
    unsigned founders = size - (size % 2 == 0 && !planned_arbiter);
    bool founds = !is_member && !object_flag(pod->plan, "formed") &&
                  (pod->arbiter ? founding_arbiter : pod->ordinal < founders);

    text_add(out, "nodes = (");
    for (unsigned i = 0; i < listed; i++) {
        char suffix[16];

        snprintf(suffix, sizeof suffix, "-%u", i);
        add_node(pod, suffix, founds && i < founders, out);
    }
    if ((pod->arbiter || planned_arbiter) && listed < KUBE_PODS_MAX)
        add_node(pod, KUBE_ARBITER_SUFFIX, founds && founding_arbiter, out);
    text_add(out, "\n);\n");
}

static void add_agent(const struct kube_pod *pod, const struct db_profile *engine, struct text *out)
{
    static const char *const rebuild[] = {
        [CATALOGUE_MARIADB] = "donate = \"" POD_COPY_ENV "mariadb-donate --user=" POD_COPY_USER "\"; "
                              "receive = \"mariadb-receive --datadir=" POD_SERVER_DATA "\";",
        [CATALOGUE_MYSQL] = "binlog_dir = \"" POD_SERVER_DATA "\";",
        [CATALOGUE_POSTGRESQL] = "receive = \"postgresql-receive --datadir=" POD_SERVER_DATA "\";",
    };

    text_add(out,
             "data_dir = \"" POD_AGENT_DATA "\";\n"
             "observe_socket = \"" KUBE_OBSERVE_SOCKET "\";\n"
             "operate_socket = \"\";\nremote_socket = \"\";\nhooks_socket = \"\";\n"
             "database = {\n"
             "    kind = \"%s\";\n"
             "    socket = \"%s\";\n",
             engine->name, engine_socket(engine));
    tls_options_for_agent(pod, out);
    text_add(out, "    user = \"mha4rdb\";\n"
                  "    password_file = \"" KUBE_ETC "/db.password\";\n"
                  "    start = \"" POD_SELF " server start\";\n"
                  "    stop = \"" POD_SELF " server stop\";\n"
                  "    kill = \"" POD_SELF " server kill\";\n");
    if (probe_ms(pod->spec))
        text_add(out, "    probe_timeout_ms = %u;\n", probe_ms(pod->spec));
    if (engine->galera) {
        text_add(out, "};\nrejoin = \"auto\";\n");
        return;
    }
    text_add(out,
             "    replication_user = \"%s\";\n"
             "    replication_password_file = \"" KUBE_ETC "/replication.password\";\n%s"
             "};\n"
             "rejoin = \"auto\";\n"
             "rebuild = { %s };\n",
             engine->replication_user,
             engine->catalogue == CATALOGUE_MARIADB ? "    start_to_follow = \"" POD_SELF
                                                      " server follow\";\n"
                                                    : "",
             rebuild[engine->catalogue]);
}

void configure_member(const struct kube_pod *pod, bool is_member, struct text *out)
{
    char listen[IP_ADDRESS_TEXT_BYTES + 8];

    text_add(out, "listen = \"%s\";\n", ip_host_print_port(pod->address, 7420, listen, sizeof listen));
    if (pod->arbiter)
        text_add(out, "data_dir = \"" POD_ARBITER_DATA "\";\nclusters = ( {\n");
    text_add(out,
             "cluster = \"%s\";\nnode = \"%s\";\nkey_file = \"" POD_KEY "\";\n"
             "heartbeat_ms = %u;\nelection_ms = %u;\n",
             pod->cluster, pod->name, heartbeat_ms(pod->spec), election_ms(pod->spec));
    if (pod->site[0])
        text_add(out, "site = \"%s\";\n", pod->site);
    add_nodes(pod, is_member, out);
    if (pod->arbiter)
        text_add(out, "} );\n");
    else
        add_agent(pod, engine_of(pod->spec), out);
}

/* ---- the server ---- */

static bool has_setting(const json_t *spec, const char *pattern)
{
    const char *key;
    json_t *value;

    json_object_foreach (object_at(spec, "settings"), key, value)
        if (is_listed(pattern, key, false))
            return true;
    return false;
}

static void add_settings(const json_t *spec, const struct pod_server *server, struct text *out)
{
    const char *key;
    json_t *value;

    text_add(out, "\n# spec.settings\n");
    json_object_foreach (object_at(spec, "settings"), key, value) {
        char text[VALUE_BYTES_MAX + sizeof server->guard + 256];

        if (json_is_integer(value))
            snprintf(text, sizeof text, "%lld", json_integer_value(value));
        else
            snprintf(text, sizeof text, "%s", json_string_value(value));
        if (server->guard[0] && strcasecmp(key, LIBRARIES) == 0)
            text_append(text, sizeof text, "%s%s", text[strspn(text, " ")] ? ", " : "", server->guard);
        if (is_listed("wsrep?provider?options", key, false))
            snprintf(text, sizeof text, GALERA_DEFAULT_OPTIONS "%s;%s", tls_options_for_provider(spec),
                     json_string_value(value));
        configure_quoted(key, text, server->engine->setting_quotes, out);
    }
}

/* initdb's own file is not used, so that restored and new servers agree. A pod's /dev/shm has only 64 MB,
 * which parallel queries would exhaust. */
static void add_postgresql(const json_t *spec, const struct pod_server *server, struct text *out)
{
    double connections = object_quantity(spec, "settings.max_connections");

    text_add(out, "unix_socket_directories = '" KUBE_RUN "'\n"
                  "hba_file = '" KUBE_ETC "/pg_hba.conf'\n"
                  "ident_file = '" KUBE_ETC "/pg_ident.conf'\n"
                  "dynamic_shared_memory_type = sysv\n"
                  "timezone = 'UTC'\nlog_timezone = 'UTC'\n"
                  "default_text_search_config = 'pg_catalog.english'\n");
    if (!object_flag(spec, "hugePages")) /* see initdb.h */
        text_add(out, "huge_pages = off\n");
    configure_quoted(LIBRARIES, server->guard, QUOTE_PG_SETTING, out);
    if (server->version >= 160000 && (connections == 0 || connections >= 50))
        text_add(out, "reserved_connections = 10\n");
    if (election_ms(spec) > 3000)
        text_add(out, "wal_sender_timeout = %u\n", MIN(2 * election_ms(spec), 30000));
}

void configure_server(const struct kube_pod *pod, const struct pod_server *server, const char *sample,
                      struct text *out)
{
    char id[16];

    text_add(out, "%s\n# In a pod\n", sample);
    if (server->engine == &db_postgresql) {
        add_postgresql(pod->spec, server, out);
        add_settings(pod->spec, server, out);
        tls_options_include(pod->spec, out);
        return;
    }
    snprintf(id, sizeof id, "%u", FIRST_SERVER_ID + pod->ordinal);
    if (server->engine->galera)
        galera_fill_sample(pod, server, out);
    else
        option_set(out, "server_id", id);
    text_add(out, "[mysqld]\ndatadir = " POD_SERVER_DATA "\nsocket = " POD_MYSQL_SOCKET "\nport = 3306\n"
                  "pid_file = " KUBE_RUN "/mysqld.pid\nrelay_log = relay\nskip_log_error\n");
    if (server->engine == &db_mysql) /* the image's folder is read-only, if it exists */
        text_add(out, "secure_file_priv = NULL\n");
    if (server->has_plugins)
        text_add(out, "plugin_dir = " POD_PLUGINS "\n");
    /* Without this the application cannot create triggers or functions. Rows are logged, so replicas never run
     * them. It is loose because MySQL has deprecated it. */
    text_add(out, "loose_log_bin_trust_function_creators = 1\n");
    if (!has_setting(pod->spec, "*expire[-_]logs[-_]days")) /* MySQL 8.0 would ignore that */
        text_add(out, "binlog_expire_logs_seconds = %d\n", BINLOG_SECONDS);
    add_settings(pod->spec, server, out);
    text_add(out, "\n[client]\nsocket = " POD_MYSQL_SOCKET "\n");
    if (server->engine->catalogue == CATALOGUE_MARIADB) {
        text_add(out, MARIADB_TRUST_SOCKET "\n[mariadb-backup]\n");
        configure_option("password", server->passwords.agent, out);
    }
    tls_options_include(pod->spec, out);
}

/* The script marks them with a plus sign. Lowering them stops writes, so the user chooses the moment. */
void configure_kept_limits(const struct kube_pod *pod, const char *overrides, bool primary, struct text *out)
{
    char limits[256] = "", name[32], value[16];

    for (const char *line = overrides; *line; line += strspn(line, "\n")) {
        if (sscanf(line, "max_%31[a-z_] = '+%15[0-9]", name, value) == 2)
            text_append(limits, sizeof limits, "max_%s = %s, ", name, value);
        line += strcspn(line, "\n");
    }
    if (!limits[0])
        return;
    text_add(out, "%s still runs with %swhich is more than the spec says. ", pod->name, limits);
    if (primary)
        text_add(
            out,
            "Lowering that stops writes while the primary restarts: run `kubectl mha4rdb pause %s -n %s`, "
            "then `kubectl -n %s exec %s -c database -- sh -c 'touch " POD_SERVER_DATA
            "/lower-limits.signal && " POD_SELF " server stop'`, "
            "and once it accepts writes again, `kubectl mha4rdb resume %s -n %s`",
            pod->cluster, pod->namespace, pod->namespace, pod->name, pod->cluster, pod->namespace);
    else
        text_add(out, "Once the primary has the lower limits, run `kubectl -n %s delete pod %s`",
                 pod->namespace, pod->name);
}

/* The last line counts. A plus sign is the script's: see above. */
static bool find_altered(const char *overrides, const char *name, char value[VALUE_BYTES_MAX])
{
    bool found = false;

    for (const char *line = overrides; *line; line += strspn(line, "\n")) {
        size_t length = strcspn(line, "\n"), skipped = strlen(name) + strlen(" = '");

        if (length > skipped && strncasecmp(line, SPRINTF("%s = '", name), skipped) == 0) {
            snprintf(value, VALUE_BYTES_MAX, "%.*s", (int)(length - skipped - 1), line + skipped);
            found = value[0] != '+';
        }
        line += length;
    }
    return found;
}

static bool find_persisted(json_t *persisted, const char *name, char value[VALUE_BYTES_MAX])
{
    const char *kind;
    json_t *variables;

    json_object_foreach (persisted, kind, variables) {
        if (json_object_get(variables, name)) {
            snprintf(value, VALUE_BYTES_MAX, "%s", object_text(json_object_get(variables, name), "Value"));
            return true;
        }
    }
    return false;
}

void configure_hidden_setting(const struct kube_pod *pod, const char *overrides, json_t *persisted,
                              struct text *out)
{
    char name[NAME_BYTES], value[VALUE_BYTES_MAX];
    const char *key;
    json_t *wanted;

    json_object_foreach (object_at(pod->spec, "settings"), key, wanted) {
        bool altered;

        normalise_name(key, name);
        altered = find_altered(overrides, name, value);
        if ((!altered && !find_persisted(persisted, name, value)) ||
            strcasecmp(value, json_string_value(wanted) ?: SPRINTF("%lld", json_integer_value(wanted))) == 0)
            continue;
        text_add(out,
                 "on %s, a value from %s hides spec.settings.%s. To remove it, which restarts that pod, run "
                 "`kubectl -n %s exec %s -c database -- " POD_SELF
                 " sql %s %s' && kubectl -n %s delete pod %s`",
                 pod->name, altered ? "ALTER SYSTEM" : "SET PERSIST", key, pod->namespace, pod->name,
                 altered ? "-c 'ALTER SYSTEM RESET" : "-e 'RESET PERSIST", name, pod->namespace, pod->name);
        return;
    }
}

void configure_blame_setting(const json_t *spec, char *failure, size_t size)
{
    const char *key;
    json_t *setting;

    json_object_foreach (object_at(spec, "settings"), key, setting) {
        const char *value = json_string_value(setting) ?: "";

        if (!value[0] ||
            (!strstr(failure, QUOTED(MYSQL_STRING, value)) && !strstr(failure, QUOTED(PG_NAME, value))))
            continue;
        text_append(failure, size, "; its error quotes the value of spec.settings.%s, so %s", key,
                    is_listed("default?time?zone", key, false)
                        ? "give an offset such as +01:00, or remove it and set TZ in spec.podTemplate"
                        : "correct or remove that");
        return;
    }
}
