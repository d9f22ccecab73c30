/* This host's MariaDB or MySQL server. */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/setup/encryption.h"
#include "client/setup/find.h"
#include "client/setup/galera/galera.h"
#include "client/setup/mysql/mysql.h"
#include "common/base/distribution.h"
#include "common/base/run.h"

/* ---- its unit ---- */

/* "Name=value" of one unit's properties. */
static void get_property(const char *block, const char *name, char *value, size_t size)
{
    size_t length = strlen(name);

    value[0] = '\0';
    for (const char *line = block; *line && *line != '\n';) {
        size_t end = strcspn(line, "\n");
        if (strncmp(line, name, length) == 0 && line[length] == '=')
            snprintf(value, size, "%.*s", (int)(end - length - 1), line + length + 1);
        line += end + (line[end] == '\n');
    }
}

/* Only these are ever run to ask for their version: a wrapper might ignore the question and start a server.
 */
static bool is_server_program(const char *root, const char *path)
{
    static const char *const names[] = {"mariadbd", "mysqld", "mariadbd-debug", "mysqld-debug"};
    char full[2 * SETUP_PATH_BYTES];
    struct stat facts;

    snprintf(full, sizeof full, "%s%s", root, path);
    if (path[0] != '/' || stat(full, &facts) != 0 || !S_ISREG(facts.st_mode) || !(facts.st_mode & 0111))
        return false;
    for (unsigned i = 0; i < sizeof names / sizeof names[0]; i++)
        if (strcmp(strrchr(path, '/') + 1, names[i]) == 0)
            return true;
    return false;
}

static bool program_in_command(const char *root, const char *unit, char *program, size_t size)
{
    static const char between_words[] = " \t\"'`;&|()=";
    char command[4096];

    get_property(unit, "ExecStart", command, sizeof command);
    for (const char *word = command; *word; word += strspn(word, between_words)) {
        size_t length = strcspn(word, between_words);
        snprintf(program, size, "%.*s", (int)length, word);
        if (is_server_program(root, program))
            return true;
        word += length;
    }
    return false;
}

static bool program_of_process(const char *root, const char *unit, char *program, size_t size)
{
    char pid[16], link[2 * SETUP_PATH_BYTES];
    ssize_t length;

    get_property(unit, "MainPID", pid, sizeof pid);
    snprintf(link, sizeof link, "%s/proc/%s/exe", root, pid);
    length = readlink(link, program, size - 1);
    if (length < 0)
        return false;
    program[length] = '\0';
    program[strcspn(program, " ")] = '\0'; /* " (deleted)", after an upgrade */
    return is_server_program(root, program);
}

static bool program_in_usual_place(const char *root, const char *unit, char *program, size_t size)
{
    static const char *const folders[] = {"/usr/sbin", "/usr/libexec", "/usr/bin", "/usr/local/sbin",
                                          "/usr/local/mysql/bin"};
    char id[SETUP_NAME_BYTES];

    get_property(unit, "Id", id, sizeof id);
    for (unsigned i = 0; i < sizeof folders / sizeof folders[0]; i++) {
        snprintf(program, size, "%s/%s", folders[i],
                 strcmp(id, "mariadb.service") == 0 ? "mariadbd" : "mysqld");
        if (is_server_program(root, program))
            return true;
    }
    return false;
}

bool find_program(const char *root, const char *unit, char *program, size_t size)
{
    return program_in_command(root, unit, program, size) || program_of_process(root, unit, program, size) ||
           program_in_usual_place(root, unit, program, size);
}

/* Reads a loaded unit. A name may be an alias of another unit: Id is the unit's own. */
static enum error_code read_unit(const char *block, struct setup_host *host, char *program, size_t size,
                                 struct error *err)
{
    struct text version = {0};
    char state[32];
    enum error_code code;

    get_property(block, "Id", host->unit, sizeof host->unit);
    get_property(block, "User", host->unit_user, sizeof host->unit_user);
    get_property(block, "ActiveState", state, sizeof state);
    host->runs = strcmp(state, "active") == 0;
    if (!find_program("", block, program, size))
        return error_set(
            err, ERR_REFUSED,
            "%s exists, but neither mariadbd nor mysqld is in its ExecStart, its main process or "
            "/usr/sbin: install the server, or start it: systemctl start %s",
            host->unit, host->unit);
    code = find_ask_program(host->unit_user, ARGV(program, "--version"), &version, err);
    if (code == ERR_OK)
        host->server = db_profile_identify(version.data, host->version);
    if (code == ERR_OK && !host->server)
        code = error_set(err, ERR_REFUSED, "%s --version printed no version: %.*s", program,
                         (int)strcspn(version.data, "\n"), version.data);
    text_free(&version);
    return code;
}

static enum error_code find_unit(struct setup_host *host, char *program, size_t size, struct error *err)
{
    struct text units = {0};
    enum error_code code =
        run_capture(ARGV("systemctl", "show", "--property=Id,LoadState,ActiveState,ExecStart,MainPID,User",
                         "mariadb.service", "mysqld.service", "mysql.service"),
                    NULL, RUN_QUERY_MS, &units, err);

    if (code != ERR_OK) {
        text_free(&units);
        return error_prefix(err, "setup needs systemd");
    }
    code = error_set(err, ERR_REFUSED,
                     "there is no database server here: install one first, for example with `%s` or `%s`. "
                     "For the job queue alone, add --no-database",
                     INSTALL_COMMAND("mariadb-server mariadb-backup"), INSTALL_COMMAND("postgresql"));
    for (const char *block = units.data; code != ERR_OK && block;) {
        const char *next = strstr(block, "\n\n");
        char state[32];
        get_property(block, "LoadState", state, sizeof state);
        if (strcmp(state, "loaded") == 0)
            code = read_unit(block, host, program, size, err);
        block = next ? next + 2 : NULL;
    }
    text_free(&units);
    return code == ERR_OK ? find_check_version(host->server, host->version, err) : code;
}

/* ---- its option files ---- */

static const struct place {
    const struct db_profile *server;
    const char *folder;
    const char *includer;
} places[] = {
    {&db_mariadb, "/etc/mysql/mariadb.conf.d", "/etc/mysql/my.cnf"},
    {&db_mysql, "/etc/mysql/mysql.conf.d", "/etc/mysql/my.cnf"},
    {&db_mariadb, "/etc/my.cnf.d", "/etc/my.cnf"},
    {&db_mysql, "/etc/my.cnf.d", "/etc/my.cnf"},
};

/* MySQL's own RPM has /etc/my.cnf, which includes nothing, and no folder. */
static bool place_exists(const char *root, const struct place *place)
{
    char path[2 * SETUP_PATH_BYTES];
    struct stat facts;
    bool folder;

    snprintf(path, sizeof path, "%s%s", root, place->folder);
    folder = stat(path, &facts) == 0 && S_ISDIR(facts.st_mode);
    snprintf(path, sizeof path, "%s%s", root, place->includer);
    return folder || (strcmp(place->includer, "/etc/my.cnf") == 0 && stat(path, &facts) == 0);
}

static bool includes_folder(const char *root, const char *file, const char *folder)
{
    char path[2 * SETUP_PATH_BYTES];
    struct text text = {0};
    size_t length = strlen(folder);
    bool found = false;

    snprintf(path, sizeof path, "%s%s", root, file);
    if (foreign_read(path, 0, &text, NULL) == ERR_OK)
        for (const char *line = text.data; line && !found; line = strchr(line, '\n')) {
            line += strspn(line, " \t\n");
            if (strncmp(line, "!includedir", 11) == 0) {
                line += 11 + strspn(line + 11, " \t");
                found = strncmp(line, folder, length) == 0 && strchr("/ \t\r\n", line[length]);
            }
        }
    text_free(&text);
    return found;
}

enum error_code find_options_folder(const char *root, struct setup_host *host, struct error *err)
{
    for (unsigned i = 0; i < sizeof places / sizeof places[0]; i++) {
        const struct place *place = &places[i];
        if (place->server != host->server || !place_exists(root, place))
            continue;
        snprintf(host->options_file, sizeof host->options_file, "%s/zz-mha4rdb.cnf", place->folder);
        if (!includes_folder(root, "/etc/my.cnf", place->folder) &&
            !includes_folder(root, "/etc/mysql/my.cnf", place->folder))
            snprintf(host->options_includer, sizeof host->options_includer, "%s", place->includer);
        return ERR_OK;
    }
    return error_set(err, ERR_REFUSED,
                     "cannot tell where the server's option files belong: there is neither /etc/my.cnf nor a "
                     "folder in /etc/mysql");
}

enum error_code find_check_includer(const char *root, const struct setup_host *host, struct error *err)
{
    const char *file = host->options_includer, *ours = host->options_file;

    if (strcmp(file, "/etc/mysql/my.cnf") != 0 || includes_folder(root, file, "/etc/mysql/mariadb.conf.d"))
        return ERR_OK;
    return error_set(
        err, ERR_REFUSED,
        "%s does not read %s, which setup writes. Move any files in that folder that you do not want, "
        "then end my.cnf with the line: !includedir %.*s",
        file, ours, (int)(strrchr(ours, '/') - ours), ours);
}

/* "socket    /run/mysqld/mysqld.sock" of --verbose --help: what the option files say, whether it runs or not.
 */
bool find_setting(const char *help, const char *name, char *value, size_t size)
{
    size_t length = strlen(name);

    for (const char *line = help; line; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (strncmp(line, name, length) == 0 && line[length] == ' ') {
            line += length + strspn(line + length, " ");
            snprintf(value, size, "%.*s", (int)strcspn(line, "\n"), line);
            return true;
        }
    }
    return false;
}

static enum error_code find_settings(const char *program, struct setup_host *host, struct error *err)
{
    /* Some versions make the binary log's index even so. */
    struct text help = {0};
    char port[16];
    enum error_code code =
        find_ask_program(host->unit_user, ARGV(program, "--verbose", "--help", "--skip-log-bin"), &help, err);

    if (code == ERR_OK && (!find_setting(help.data, "socket", host->socket, sizeof host->socket) ||
                           !find_setting(help.data, "port", port, sizeof port)))
        code = error_set(err, ERR_REFUSED, "%s --verbose --help does not name its socket and port", program);
    if (code == ERR_OK)
        host->port = (unsigned)strtoul(port, NULL, 10);
    if (code == ERR_OK)
        encryption_read_options(help.data, host);
    if (code == ERR_OK && host->server == &db_mariadb)
        galera_find(help.data, host);
    text_free(&help);
    return code;
}

enum error_code find_mysql(struct setup_host *host, struct error *err)
{
    char program[SETUP_PATH_BYTES];

    TRY(find_unit(host, program, sizeof program, err));
    TRY(find_options_folder("", host, err));
    return find_settings(program, host, err);
}
