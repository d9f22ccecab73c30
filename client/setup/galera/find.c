/* What this host has of Galera, and what kind of cluster `mhactl setup` makes of that. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/setup/galera/galera.h"
#include "client/setup/host/units.h"
#include "client/setup/mysql/mysql.h"
#include "common/base/edit.h"
#include "common/base/io.h"
#include "common/base/note.h"

#define CLUSTER_NAME_MAX 32 /* gcomm's limit for a group */

/* ---- files ---- */

static const char *first_present(const char *const *paths)
{
    while (*paths && access(*paths, F_OK) != 0)
        paths++;
    return *paths ? *paths : "";
}

static void find_packages(struct setup_galera_host *galera)
{
    static const char *const providers[] = {"/usr/lib/galera/libgalera_smm.so",
                                            "/usr/lib64/galera-4/libgalera_smm.so",
                                            "/usr/lib64/galera/libgalera_smm.so", NULL};
    static const char *const tools[][2] = {{"/usr/bin/mariadb-backup", "mariadb-backup"},
                                           {"/usr/bin/socat", "socat"},
                                           {"/usr/bin/wsrep_sst_mariabackup", "mariadb-server-galera"}};

    snprintf(galera->provider, sizeof galera->provider, "%s", first_present(providers));
    if (!galera->provider[0])
        text_append(galera->missing, sizeof galera->missing, " galera-4");
    for (unsigned i = 0; i < sizeof tools / sizeof tools[0]; i++)
        if (access(tools[i][0], X_OK) != 0)
            text_append(galera->missing, sizeof galera->missing, " %s", tools[i][1]);
}

static bool file_has_option(const char *path, const char *name)
{
    struct text text = {0};
    char value[4096];
    bool has =
        foreign_read(path, 0, &text, NULL) == ERR_OK && option_get(text.data, name, value, sizeof value);

    text_free(&text);
    return has;
}

static void find_own_start(struct setup_host *host)
{
    char paths[4096], *rest = paths;

    unit_property(host->unit, "DropInPaths", paths, sizeof paths);
    for (const char *path; (path = strsep(&rest, " "));)
        if (strncmp(path, "/etc/", 5) == 0 && file_has_option(path, "ExecStart"))
            snprintf(host->galera.own_start, sizeof host->galera.own_start, "%s", path);
}

void galera_find(const char *help, struct setup_host *host)
{
    struct setup_galera_host *galera = &host->galera;
    char on[8];

    galera->member = file_agent_has("database.kind", "galera");
    galera->managed = galera->member && access(SETUP_IDENTITY, F_OK) == 0;
    if (file_has_option(host->options_file, "wsrep_provider"))
        galera->options = GALERA_OPTIONS_OURS;
    else if (find_setting(help, "wsrep-on", on, sizeof on) && strcmp(on, "TRUE") == 0)
        galera->options = GALERA_OPTIONS_THEIRS;
    find_setting(help, "datadir", galera->datadir, sizeof galera->datadir);
    find_packages(galera);
    find_own_start(host);
    if (galera->member) { /* its unit is active while only the launcher runs */
        int fd = io_connect(host->socket, SOCK_STREAM);
        host->runs = fd >= 0;
        io_close(&fd);
    }
}

/* ---- the server ---- */

static unsigned listening_port(const char *rows)
{
    const char *listen = strstr(rows, "gmcast.listen_addr = ");
    const char *colon = listen ? memrchr(listen, ':', strcspn(listen, ";\n")) : NULL;
    unsigned port = colon ? (unsigned)strtoul(colon + 1, NULL, 10) : 0;

    return port ? port : GALERA_PORT;
}

void galera_read_answers(const char *rows, struct setup_galera_host *galera)
{
    const struct server_facts facts = {.variables.data = (char *)rows};

    galera->runs =
        server_variable_is(&facts, "wsrep_on", "ON") && !server_variable_is(&facts, "wsrep_provider", "none");
    if (galera->runs && galera->options == GALERA_OPTIONS_NONE) /* from its command line */
        galera->options = GALERA_OPTIONS_THEIRS;
    galera->ready = server_variable_is(&facts, "wsrep_ready", "ON") &&
                    server_variable_is(&facts, "wsrep_cluster_status", "Primary");
    galera->encrypted = strstr(rows, "socket.ssl = YES") || strstr(rows, "gmcast.listen_addr = ssl:");
    galera->port = listening_port(rows);
    server_variable(&facts, "wsrep_cluster_state_uuid", galera->uuid, sizeof galera->uuid);
    server_variable(&facts, "wsrep_cluster_name", galera->name, sizeof galera->name);
}

enum error_code galera_ask(struct setup_host *host, struct error *err)
{
    /* A node outside a Primary component answers nothing but SHOW and SET. */
    static const char questions[] =
        "SHOW GLOBAL VARIABLES LIKE 'wsrep%';\nSHOW GLOBAL STATUS LIKE 'wsrep%';\n";
    struct text rows = {0};
    enum error_code code;

    if (host->server != &db_mariadb || !host->runs || geteuid() != 0) /* setup_plan asks for root */
        return ERR_OK;
    code = server_ask(host, questions, &rows, err);
    if (code == ERR_OK && rows.data)
        galera_read_answers(rows.data, &host->galera);
    text_free(&rows);
    return code;
}

/* ---- the cluster ---- */

static const struct field description_fields[] = {
    FIELD_OF_CHARS(struct setup_galera, name), FIELD(struct setup_galera, port, UNSIGNED),
    FIELD(struct setup_galera, created, BOOL), FIELD(struct setup_galera, encrypted, BOOL), FIELD_END};

void galera_read_description(const char *line, struct setup_galera *galera)
{
    char first[GALERA_DESCRIPTION_BYTES];
    struct words words;

    snprintf(first, sizeof first, "%.*s", (int)strcspn(line, "\n"), line);
    if (words_read(&words, first))
        fields_read(&words, "", description_fields, galera);
    words_free(&words);
}

void galera_write_description(const struct setup_galera *galera, struct text *line)
{
    text_add(line, "galera");
    fields_write(line, "", description_fields, galera);
    text_add(line, "\n");
}

static enum error_code check_choices(const struct setup_host *host, const struct galera_choices *choices,
                                     bool on, struct error *err)
{
    if (choices->galera && host->server != &db_mariadb)
        return error_set(err, ERR_REFUSED, "--galera needs MariaDB, but this host has %s",
                         host->server->product);
    if (on && host->agent_configured && !host->galera.member)
        return error_set(err, ERR_REFUSED,
                         "this host is already set up, without Galera: run `mhactl leave` first");
    if (choices->several_writers && !on)
        return error_set(err, ERR_INVALID, "--several-writers is only for Galera: add --galera");
    if (choices->several_writers && host->galera.managed &&
        !file_agent_has("database.several_writers", "true"))
        return error_set(
            err, ERR_REFUSED,
            "--several-writers applies only to a new cluster: set several_writers in " FILES_AGENT
            " on all database hosts, and restart their agents");
    return ERR_OK;
}

enum error_code galera_apply_choices(struct setup_spec *spec, const struct setup_host *host,
                                     const struct galera_choices *choices, struct error *err)
{
    static const struct setup_setting several = {"database.several_writers", "true"};
    const struct setup_galera_host *here = &host->galera;
    struct setup_galera *galera = &spec->galera;
    char line[GALERA_DESCRIPTION_BYTES] = "";

    galera->on = choices->galera || here->member || here->runs || (!host->runs && here->options);
    TRY(check_choices(host, choices, galera->on, err));
    if (!galera->on)
        return ERR_OK;
    if (choices->several_writers)
        spec->settings[spec->setting_count++] = several;
    if (here->member)
        note_read(GALERA_DESCRIPTION_FILE, line, sizeof line);
    if (line[0] || here->managed) {
        galera_read_description(line, galera);
    } else if (here->runs) {
        memcpy(galera->name, here->name, sizeof galera->name);
        galera->port = here->port;
        galera->encrypted = here->encrypted;
    } else {
        snprintf(galera->name, sizeof galera->name, "%.*s", CLUSTER_NAME_MAX, spec->cluster);
        galera->port = GALERA_PORT;
        galera->created = true;
        galera->encrypted = !choices->no_tls;
    }
    if (choices->no_tls && galera->encrypted)
        return error_set(err, ERR_REFUSED,
                         "this Galera cluster already encrypts, and --no-tls applies only to a new one");
    return ERR_OK;
}
