#include "client/setup/server.h"

#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/setup/tls/presented.h"
#include "common/base/clock.h"
#include "common/base/config.h"
#include "common/base/io.h"
#include "common/base/quote.h"
#include "common/base/run.h"
#include "common/net/x509.h"

#define ASK_MS 60000
#define READY_POLL_MS 200

/* pg_isready then exits with 1. So does runuser if it fails itself, but that has no answer. */
static bool rejects_connections(const struct setup_host *host, const char *folder, const char *port)
{
    char program[SETUP_PATH_BYTES + 16];
    const struct run_order order = {.argv = ARGV("runuser", "-u", host->postgresql.owner, "--", "env", "-i",
                                                 "--chdir=/", program, "-h", folder, "-p", port, "-d",
                                                 "postgres"),
                                    .in = RUN_NULL,
                                    .out = RUN_KEPT,
                                    .err = RUN_NULL,
                                    .shares_session = true,
                                    .without_terminal = true,
                                    .timeout_ms = RUN_QUERY_MS};
    struct run run;

    snprintf(program, sizeof program, "%s/pg_isready", host->postgresql.programs);
    if (run_start(&run, &order, NULL) == ERR_OK)
        run_finish(&run);
    run_stop(&run);
    return run.result.status == 1 && run.result.cause[0];
}

/* Whatever root's environment and the role's own settings say. Statements may hold passwords, so they are not
 * logged. */
static enum error_code ask_postgresql(const struct setup_host *host, const char *statements,
                                      struct text *rows, struct error *err)
{
    static const char options[] =
        "PGOPTIONS=-c search_path=pg_catalog -c statement_timeout=0 -c default_transaction_read_only=off "
        "-c default_transaction_isolation=read\\ committed -c standard_conforming_strings=on "
        "-c client_min_messages=error -c log_statement=none -c log_min_duration_statement=-1 "
        "-c log_min_error_statement=panic";
    const char *name = strrchr(host->socket, '/');
    char psql[SETUP_PATH_BYTES + 8], folder[SETUP_PATH_BYTES], port[16];

    snprintf(psql, sizeof psql, "%s/psql", host->postgresql.programs);
    snprintf(folder, sizeof folder, "%.*s", name ? (int)(name - host->socket) : 0, host->socket);
    snprintf(port, sizeof port, "%u", host->port);
    /* Its unit is active before a server that replays WAL lets anybody in. */
    for (unsigned ms = 0; ms < ASK_MS && rejects_connections(host, folder, port); ms += READY_POLL_MS)
        usleep(READY_POLL_MS * 1000);
    return run_capture(ARGV("runuser", "-u", host->postgresql.owner, "--", "env", "-i", "--chdir=/", options,
                            "PGCONNECT_TIMEOUT=5", psql, "-XAtqw", "-F", "\t", "-v", "ON_ERROR_STOP=1", "-v",
                            "VERBOSITY=terse", "-h", folder, "-p", port, "-d", "postgres"),
                       statements, ASK_MS, rows, err);
}

static bool is_issued_for(const char *pem, const char *ca, const char *name)
{
    return x509_check(pem, ca, name, false, time(NULL), NULL) == ERR_OK;
}

void server_name_primary(const struct setup_spec *spec, struct server_login *login)
{
    struct text pem = {0};
    char name[sizeof login->name];
    unsigned port;

    if (login->ca[0] &&
        presented_fetch(STARTTLS_POSTGRESQL, login->address, login->port, &pem, NULL) == ERR_OK &&
        !is_issued_for(pem.data, login->ca, login->address))
        for (unsigned i = 0; i < spec->node_count; i++)
            if (!spec->nodes[i].arbiter &&
                config_parse_address(spec->nodes[i].address, name, sizeof name, &port) &&
                is_issued_for(pem.data, login->ca, name))
                strcpy(login->name, name);
    text_free(&pem);
}

enum error_code server_ask_primary(const struct setup_host *host, const struct server_login *login,
                                   const char *statements, struct text *rows, struct error *err)
{
    /* In memory, since nothing is written before all has been checked. */
    int ca = login->ca[0] ? io_memory_file("ca", login->ca) : -1;
    const char *connection =
        SPRINTF("dbname=postgres replication=database connect_timeout=5 gssencmode=disable "
                "options=-csearch_path=pg_catalog %s %s",
                login->name[0] ? SPRINTF("hostaddr=%s", login->address) : "",
                login->ca[0] ? SPRINTF("sslmode=verify-full sslrootcert=/proc/%d/fd/%d", (int)getpid(), ca)
                             : "sslmode=prefer sslrootcert=/nonexistent");
    char psql[SETUP_PATH_BYTES + 8], port[16];
    enum error_code code;

    snprintf(psql, sizeof psql, "%s/psql", host->postgresql.programs);
    snprintf(port, sizeof port, "%u", login->port);
    setenv("PGPASSWORD", login->password, 1); /* other users can read arguments, but not this */
    code = run_capture(ARGV(psql, "-XAtqw", "-F", "\t", "-v", "ON_ERROR_STOP=1", "-h",
                            login->name[0] ? login->name : login->address, "-p", port, "-U", login->user,
                            "-d", connection),
                       statements, ASK_MS, rows, err);
    unsetenv("PGPASSWORD");
    io_close(&ca);
    return code;
}

/* `said` gets why it is not. */
static bool is_primary_at(const struct setup_host *host, const struct setup_node *node,
                          struct server_login *login, bool *answers, struct text *said)
{
    struct text row = {0};
    struct error why;
    unsigned port;
    bool in, primary;

    config_parse_address(node->address, login->address, sizeof login->address, &port);
    in = server_ask_primary(host, login, "SELECT pg_is_in_recovery();\n", &row, &why) == ERR_OK;
    primary = in && row.size && row.data[0] == 'f';
    *answers |= in;
    text_add(said, "%s%s: %s", said->size ? "; " : "", node->name, in ? "it is a standby" : why.text);
    text_free(&row);
    return primary;
}

enum error_code server_find_primary(const struct setup_host *host, const struct setup_spec *spec,
                                    unsigned retry_ms, struct server_login *login, struct error *err)
{
    for (uint64_t deadline_us = clock_now_us() + retry_ms * 1000ull;; usleep(READY_POLL_MS * 1000)) {
        struct text said = {0};
        bool answers = false, found = false;

        for (const struct setup_node *node = spec->nodes; node < spec->nodes + spec->node_count && !found;
             node++)
            if (!node->arbiter && strcmp(node->name, spec->node) != 0)
                found = is_primary_at(host, node, login, &answers, &said);
        if (!found)
            error_set(err, ERR_REFUSED, "%s", said.data ?: "there is no other database host");
        text_free(&said);
        if (found || !answers || clock_now_us() >= deadline_us)
            return found ? ERR_OK : ERR_REFUSED;
    }
}

enum error_code server_ask(const struct setup_host *host, const char *statements, struct text *rows,
                           struct error *err)
{
    char socket[SETUP_PATH_BYTES + 16];
    enum error_code code;

    if (host->server == &db_postgresql)
        return ask_postgresql(host, statements, rows, err);
    snprintf(socket, sizeof socket, "--socket=%s", host->socket);
    /* Whoever answers there could otherwise ask for one of root's files. */
    code = run_capture(ARGV(host->server->client, socket, "--batch", "--skip-column-names",
                            "--connect-timeout=5", "--local-infile=0", host->server->socket_option),
                       statements, ASK_MS, rows, err);
    if (code == ERR_REFUSED && (strstr(err->text, "ERROR 1045") || strstr(err->text, "ERROR 1698")))
        return error_prefix(err,
                            "the server denies access to root: run this as root; if the server's root has a "
                            "password, put it into ~/.my.cnf, as \"[client]\" and \"password = ...\"");
    return code;
}

/* Whether it is a replica, one that is stopped or fails to connect, too: each row of the answer is a source.
 */
static const char *const source_questions[] = {
    [CATALOGUE_MARIADB] = "SHOW ALL SLAVES STATUS;\n",
    [CATALOGUE_MYSQL] = "SELECT Host FROM mysql.slave_master_info WHERE Host <> '';\n",
};

static const char questions[] =
    "SELECT 'replica' FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%';\n"
    "SELECT 'unguarded' FROM information_schema.PLUGINS WHERE PLUGIN_NAME = 'rpl_semi_sync_guard' "
    "HAVING COUNT(*) = 0;\n"
    "SELECT 'account', User, Host FROM " SERVER_OUR_ACCOUNTS ";\n"
    "SELECT 'named', User, Host FROM mysql.user WHERE @@skip_name_resolve = 0 AND Host REGEXP '[a-zA-Z]' "
    "AND Host NOT LIKE '%:%' AND User NOT LIKE 'mha4rdb%' "
    /* A login from 127.0.0.1 matches localhost only while names are resolved. */
    "AND NOT (Host = 'localhost' AND (plugin LIKE '%socket' OR User LIKE 'mysql.%' "
    "OR User IN ('', 'root', 'mysql', 'mariadb.sys', 'debian-sys-maint')));\n"
    "SELECT 'database' FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'test' LIMIT 1;\n"
    "SELECT 'database' FROM information_schema.SCHEMATA WHERE SCHEMA_NAME NOT IN ('mysql', 'sys', 'test', "
    "'mha4rdb', "
    "'information_schema', 'performance_schema', '#mysql50#lost+found')"
    " AND SCHEMA_NAME NOT LIKE '#mysql50#.%';\n";

/* The client prints a tab, a newline and a backslash in a value with a backslash. Returns the next value. */
static const char *add_account_part(struct text *out, const char *at)
{
    char part[1024];
    size_t used = 0;

    for (; !strchr("\t\n", *at) && used + 1 < sizeof part; at++) {
        bool escaped = *at == '\\' && at[1];

        at += escaped;
        part[used++] = escaped && *at == 'n' ? '\n' : escaped && *at == 't' ? '\t' : *at;
    }
    part[used] = '\0';
    quote_add(out, QUOTE_MYSQL_ACCOUNT, part);
    return at + (*at == '\t');
}

void server_add_account(struct text *out, const char *line)
{
    line = add_account_part(out, line);
    text_add(out, "@");
    add_account_part(out, line);
}

static void note_fact(struct server_facts *facts, const char *line, size_t length)
{
    size_t word = strcspn(line, "\t\n");
    struct text *list = NULL;

    if (strncmp(line, "account\t", 8) == 0)
        list = &facts->accounts;
    else if (strncmp(line, "named\t", 6) == 0)
        list = &facts->named;
    else if (word == 8 && strncmp(line, "database", word) == 0)
        facts->databases++;
    else if (word == 7 && strncmp(line, "replica", word) == 0)
        facts->replicas++;
    else if (word == 9 && strncmp(line, "unguarded", word) == 0)
        facts->lacks_guard = true;
    if (list)
        text_add(list, "%.*s\n", (int)(length - word - 1), line + word + 1);
}

static bool has_wildcard(const char *path, unsigned port)
{
    FILE *table = fopen(path, "re");
    char line[512], address[40];
    unsigned at, state;
    bool found = false;

    while (table && !found && fgets(line, sizeof line, table))
        found = sscanf(line, " %*u: %39[0-9A-F]:%x %*[0-9A-F]:%*x %x", address, &at, &state) == 3 &&
                at == port && state == TCP_LISTEN && address[strspn(address, "0")] == '\0';
    if (table)
        fclose(table);
    return found;
}

enum error_code setup_server_probe(const struct setup_host *host, struct server_facts *facts,
                                   struct error *err)
{
    struct text rows = {0}, sources = {0};
    enum error_code code = server_ask(host, "SHOW GLOBAL VARIABLES;", &facts->variables, err);

    if (code == ERR_OK)
        code = server_ask(host, source_questions[host->server->catalogue], &sources, err);
    facts->replicates = sources.size > 0;
    if (code == ERR_OK)
        code = server_ask(host, questions, &rows, err);
    for (const char *line = rows.data; code == ERR_OK && line && *line;) {
        size_t length = strcspn(line, "\n");
        note_fact(facts, line, length);
        line += length + (line[length] == '\n');
    }
    if (code == ERR_OK && (facts->variables.failed || facts->accounts.failed || facts->named.failed))
        code = error_set(err, ERR_NO_MEMORY, "no memory for the server's variables");
    facts->asked = code == ERR_OK;
    facts->wildcard_ipv4 = has_wildcard("/proc/net/tcp", host->port);
    facts->wildcard_ipv6 = has_wildcard("/proc/net/tcp6", host->port);
    facts->listens_everywhere = facts->wildcard_ipv4 || facts->wildcard_ipv6;
    text_free(&rows);
    text_free(&sources);
    return code;
}

void server_facts_free(struct server_facts *facts)
{
    text_free(&facts->variables);
    text_free(&facts->accounts);
    text_free(&facts->named);
}

bool server_variable(const struct server_facts *facts, const char *name, char *value, size_t size)
{
    value[0] = '\0';
    return text_find_value(facts->variables.data, name, '\t', value, size);
}

bool server_variable_is(const struct server_facts *facts, const char *name, const char *expected)
{
    char value[64];

    server_variable(facts, name, value, sizeof value);
    return strcasecmp(strcmp(value, "1") == 0 ? "ON" : value, expected) == 0;
}

bool server_has_value(const struct server_facts *facts, const char *name)
{
    return !server_variable_is(facts, name, "");
}

bool server_has_account(const struct server_facts *facts, const char *user)
{
    size_t length = strlen(user);

    for (const char *at = facts->accounts.data; at && (at = strstr(at, user)); at++)
        if ((at == facts->accounts.data || at[-1] == '\n') && at[length] == '\t')
            return true;
    return false;
}

enum error_code server_check_threads(const struct server_facts *facts, struct error *err)
{
    char value[64];

    server_variable(facts, "thread_handling", value, sizeof value);
    if (value[0] && strcasecmp(value, "one-thread-per-connection") != 0)
        return error_set(err, ERR_REFUSED,
                         "thread_handling is %s: waiting commits would fill that pool; set "
                         "one-thread-per-connection first",
                         value);
    return ERR_OK;
}
