/* This host's PostgreSQL servers. Debian names each unit after a folder in /etc/postgresql; Red Hat's units,
 * and those of PostgreSQL's own RPMs, set PGDATA. */
#include <glob.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/setup/find.h"
#include "client/setup/host/files.h"
#include "client/setup/host/units.h"
#include "client/setup/postgres/postgresql.h"
#include "common/base/run.h"

#define UNIT_LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789@:._-\\"
#define PID_LINE_PORT 4 /* of postmaster.pid */
#define PID_LINE_SOCKET_FOLDER 5

/* systemctl prints NAME=value, in double quotes if it has blanks. */
static bool unit_variable(const char *unit, const char *name, char *value, size_t size)
{
    char all[4096];
    size_t length = strlen(name);

    unit_property(unit, "Environment", all, sizeof all);
    for (const char *at = all; (at = strstr(at, name)); at++) {
        char before = at == all ? ' ' : at[-1];
        if (at[length] == '=' && strchr(" \"", before)) {
            at += length + 1;
            snprintf(value, size, "%.*s", (int)strcspn(at, before == '"' ? "\"" : " "), at);
            return true;
        }
    }
    return false;
}

static bool has_file(const char *folder, const char *name)
{
    char path[2 * SETUP_PATH_BYTES];

    snprintf(path, sizeof path, "%s/%s", folder, name);
    return access(path, F_OK) == 0;
}

/* Sets `folder`, which holds postgresql.conf, and the programs and start_file of `server`. false: `unit` is
 * not a server's. */
static bool locate_server(const char *unit, char folder[SETUP_PATH_BYTES], struct setup_postgresql *server)
{
    char name[SETUP_NAME_BYTES], command[4096], *end;
    unsigned major;

    /* Debian's user postgres names the folders, and so the units, and root's commands will hold this name. */
    if (unit[strspn(unit, UNIT_LETTERS)])
        return false;
    if (sscanf(unit, "postgresql@%u-%63s", &major, name) == 2 && (end = strrchr(name, '.'))) {
        *end = '\0';
        snprintf(folder, SETUP_PATH_BYTES, "/etc/postgresql/%u/%s", major, name);
        snprintf(server->programs, sizeof server->programs, "/usr/lib/postgresql/%u/bin", major);
        if (has_file(folder, "postgresql.conf") && has_file(server->programs, "postgres")) {
            text_append(server->start_file, sizeof server->start_file, "%s/start.conf", folder);
            return true;
        }
    }
    if (!unit_variable(unit, "PGDATA", folder, SETUP_PATH_BYTES))
        return false;
    if ((end = strrchr(folder, '/')) && !end[1])
        *end = '\0';
    unit_property(unit, "ExecStart", command, sizeof command);
    if (sscanf(command, "{ path=%255s", server->programs) != 1 || !(end = strrchr(server->programs, '/')))
        return false;
    *end = '\0';
    return has_file(server->programs, "postgres");
}

static void list_unit(const char *unit, struct text *units)
{
    char folder[SETUP_PATH_BYTES];

    if (!(units->data && strstr(units->data, unit)) &&
        locate_server(unit, folder, &(struct setup_postgresql){0}))
        text_add(units, "%s\n", unit);
}

/* systemd lists only the units that it has loaded, so stopped servers are found by their files. */
void postgresql_list(struct text *units)
{
    char unit[SETUP_PATH_BYTES], name[SETUP_NAME_BYTES];
    struct text loaded = {0};
    glob_t found = {0};
    unsigned major;

    glob("{/etc/postgresql/*/*,/usr/pgsql-*}", GLOB_BRACE, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        if (sscanf(found.gl_pathv[i], "/etc/postgresql/%u/%63s", &major, name) == 2)
            snprintf(unit, sizeof unit, "postgresql@%u-%s.service", major, name);
        else if (sscanf(found.gl_pathv[i], "/usr/pgsql-%u", &major) == 1)
            snprintf(unit, sizeof unit, "postgresql-%u.service", major);
        else
            continue;
        list_unit(unit, units);
    }
    globfree(&found);
    run_capture(
        ARGV("systemctl", "show", "--property=Id", "--value", "postgresql.service", "postgresql*@*.service"),
        NULL, RUN_QUERY_MS, &loaded, NULL);
    for (char *rest = loaded.data, *line; (line = strsep(&rest, "\n"));)
        if (line[0])
            list_unit(line, units);
    text_free(&loaded);
}

/* ---- one server ---- */

static enum error_code read_setting(const char *user, const char *program, const char *folder,
                                    const char *name, char value[SETUP_PATH_BYTES], struct error *err)
{
    struct text said = {0};
    enum error_code code = find_ask_program(user, ARGV(program, "-C", name, "-D", folder), &said, err);

    if (code == ERR_OK && said.size >= SETUP_PATH_BYTES - SETUP_NAME_BYTES) /* room for a file's name */
        code = error_set(err, ERR_REFUSED, "the server's %s is too long for setup: %s", name, said.data);
    if (code == ERR_OK)
        snprintf(value, SETUP_PATH_BYTES, "%.*s", (int)strcspn(said.data, "\n"), said.data);
    text_free(&said);
    return code;
}

/* A running server knows best: its command line overrides the files. */
static void read_pid_file(const struct setup_postgresql *server, char port[SETUP_PATH_BYTES],
                          char sockets[SETUP_PATH_BYTES])
{
    char path[2 * SETUP_PATH_BYTES];
    struct text text = {0};
    unsigned number = 1;

    snprintf(path, sizeof path, "%s/postmaster.pid", server->data);
    foreign_read(path, server->uid, &text, NULL);
    for (char *rest = text.data, *line; (line = strsep(&rest, "\n")); number++)
        if (line[0] && (number == PID_LINE_PORT || number == PID_LINE_SOCKET_FOLDER))
            snprintf(number == PID_LINE_PORT ? port : sockets, SETUP_PATH_BYTES, "%s", line);
    text_free(&text);
}

/* That name is not the choice of the server's user, and a link of root's there vouches for its target. */
static void prefer_usual_name(const char *folder, const char *name, char path[SETUP_PATH_BYTES])
{
    char usual[SETUP_PATH_BYTES] = "";

    text_append(usual, sizeof usual, "%s/%s", folder, name);
    if (file_is_same(usual, path))
        memcpy(path, usual, sizeof usual);
}

static enum error_code read_settings(const char *program, const char *folder, struct setup_host *host,
                                     struct error *err)
{
    struct setup_postgresql *server = &host->postgresql;
    char port[SETUP_PATH_BYTES], sockets[SETUP_PATH_BYTES];
    const struct {
        const char *name;
        char *value;
    } wanted[] = {{"data_directory", server->data},     {"config_file", server->config_file},
                  {"hba_file", server->hba_file},       {"ident_file", server->ident_file},
                  {"unix_socket_directories", sockets}, {"port", port}};

    for (unsigned i = 0; i < sizeof wanted / sizeof wanted[0]; i++)
        TRY(read_setting(server->owner, program, folder, wanted[i].name, wanted[i].value, err));
    prefer_usual_name(folder, "postgresql.conf", server->config_file);
    prefer_usual_name(folder, "pg_hba.conf", server->hba_file);
    prefer_usual_name(folder, "pg_ident.conf", server->ident_file);
    if (host->runs)
        read_pid_file(server, port, sockets);
    host->port = (unsigned)strtoul(port, NULL, 10);
    text_append(host->socket, sizeof host->socket, "%.*s/.s.PGSQL.%u", (int)strcspn(sockets, ","), sockets,
                host->port);
    text_append(host->options_file, sizeof host->options_file, "%s/mha4rdb.conf", folder);
    return ERR_OK;
}

static enum error_code read_version(const char *program, struct setup_host *host, struct error *err)
{
    struct text said = {0};
    enum error_code code = find_ask_program(host->postgresql.owner, ARGV(program, "--version"), &said, err);

    if (code == ERR_OK && sscanf(said.data, "%*s %*s %63[0-9.]", host->version) != 1)
        code = error_set(err, ERR_REFUSED, "%s --version printed no version", program);
    text_free(&said);
    return code;
}

/* Not simply the owner of data_directory: the server's user can name any folder there. */
static enum error_code find_server_user(const char *unit, const char *program, const char *folder,
                                        struct setup_postgresql *server, struct error *err)
{
    const struct passwd *entry;
    struct file_owner owner = {0};

    unit_property(unit, "User", server->owner, sizeof server->owner);
    if (server->owner[0] && (entry = getpwnam(server->owner)))
        owner.uid = entry->pw_uid;
    if (owner.uid == 0 && foreign_find_owner(server->config_file, &owner) && owner.uid == 0) {
        TRY(read_setting("", program, folder, "data_directory", server->data, err));
        foreign_find_owner(server->data, &owner);
    }
    if (owner.uid == 0 || !(entry = getpwuid(owner.uid)))
        return error_set(err, ERR_REFUSED,
                         "cannot tell the user of %s: give %s and the data directory to that user", unit,
                         server->config_file);
    server->uid = owner.uid;
    snprintf(server->owner, sizeof server->owner, "%s", entry->pw_name);
    return ERR_OK;
}

enum error_code postgresql_find(const char *unit, struct setup_host *host, struct error *err)
{
    struct setup_postgresql *server = &host->postgresql;
    char folder[SETUP_PATH_BYTES], program[2 * SETUP_PATH_BYTES];
    struct stat data;

    if (geteuid() != 0)
        return error_set(err, ERR_REFUSED, "this changes the host's files and services: run this as root");
    host->server = &db_postgresql;
    snprintf(host->unit, sizeof host->unit, "%s", unit);
    host->runs = unit_is(unit, "ActiveState", "active");
    if (!locate_server(unit, folder, server))
        return error_set(err, ERR_REFUSED, "%s is not the unit of a PostgreSQL server on this host", unit);
    if (!has_file(folder, "postgresql.conf"))
        return error_set(
            err, ERR_REFUSED,
            "%s has no database in %s yet; create one: %s/%.*s-setup %sinitdb && systemctl start %s", unit,
            folder, server->programs, (int)strcspn(unit, ".@"), unit,
            strstr(server->programs, "pgsql-") ? "" : "--", unit);
    text_append(server->config_file, sizeof server->config_file, "%s/postgresql.conf", folder);
    snprintf(program, sizeof program, "%s/postgres", server->programs);
    TRY(find_server_user(unit, program, folder, server, err));
    TRY(read_version(program, host, err));
    TRY(read_settings(program, folder, host, err));
    if (stat(server->data, &data) != 0 || data.st_uid != server->uid)
        return error_set(err, ERR_REFUSED,
                         "the data directory %s is missing, or does not belong to the server's user, %s",
                         server->data, server->owner);
    return ERR_OK;
}

bool postgresql_has_named(const struct setup_host *host, const char *path)
{
    static const char *const usual[] = {"/postgresql.conf", "/pg_hba.conf", "/pg_ident.conf"};
    const struct setup_postgresql *server = &host->postgresql;
    const char *const files[] = {server->config_file, server->hba_file, server->ident_file};
    const char *ours = strrchr(host->options_file, '/');
    size_t folder = ours ? (size_t)(ours - host->options_file) : 0;

    for (unsigned i = 0; i < sizeof files / sizeof files[0]; i++)
        if (files[i][0] && text_after(path, files[i]) &&
            (strncmp(files[i], host->options_file, folder) != 0 || strcmp(files[i] + folder, usual[i]) != 0))
            return true;
    return server->data[0] && text_after(text_after(path, server->data), "/");
}

bool postgresql_is_gone(const struct setup_host *host)
{
    return host->server == &db_postgresql && !host->postgresql.config_file[0];
}
