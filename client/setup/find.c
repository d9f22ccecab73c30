#include "client/setup/find.h"

#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/setup/host/files.h"
#include "client/setup/host/units.h"
#include "client/setup/mysql/mysql.h"
#include "client/setup/postgres/postgresql.h"
#include "client/setup/queue/queue.h"
#include "common/base/edit.h"
#include "common/base/io.h"
#include "common/base/quote.h"
#include "common/base/run.h"

/* ---- the server's program ---- */

enum error_code find_check_version(const struct db_profile *server, const char *version, struct error *err)
{
    const char *needed = db_profile_upgrade(server, db_profile_number(version));

    if (needed)
        return error_set(err, ERR_REFUSED, "the server here is %s %s: %s or later is needed", server->product,
                         version, needed);
    return ERR_OK;
}

enum error_code find_ask_program(const char *user, const char *const *argv, struct text *out,
                                 struct error *err)
{
    const char *words[16] = {"runuser", "-u", user, "--", "env", "--chdir=/"};
    const struct passwd *entry;
    struct file_owner owner;

    if (!user[0] && foreign_find_owner(argv[0], &owner) && owner.uid != 0) {
        if (!(entry = getpwuid(owner.uid)))
            return error_set(err, ERR_REFUSED, "%s belongs to an unknown user; run: chown root %s", argv[0],
                             PASTED(SHELL, argv[0]));
        words[2] = entry->pw_name;
    }
    for (unsigned i = 0; argv[i] && i + 7 < sizeof words / sizeof words[0]; i++)
        words[i + 6] = argv[i];
    return run_capture(words[2][0] && geteuid() == 0 ? words : argv, NULL, RUN_QUERY_MS, out, err);
}

/* ---- all of it ---- */

/* Before a code is used up that was meant for another host. */
static enum error_code find_package(enum setup_role role, struct error *err)
{
    struct text sample = {0};
    enum error_code code =
        file_read_sample(role == SETUP_ARBITER ? "arbiter.conf" : "agent.conf", &sample, NULL);

    text_free(&sample);
    if (code == ERR_OK)
        return ERR_OK;
    return role == SETUP_ARBITER
               ? error_set(err, ERR_REFUSED,
                           "the package mha4rdb-arbiter is not installed here; the command with --arbiter is "
                           "for the arbiter's host")
               : error_set(err, ERR_REFUSED,
                           "the package mha4rdb is not installed here; on "
                           "the arbiter's host, use the command with --arbiter");
}

static enum error_code find_member_server(const char *wanted, struct setup_host *host, struct error *err)
{
    char kind[SETUP_NAME_BYTES] = "", start[1024] = "", unit[SETUP_NAME_BYTES] = "";
    struct text conf = {0};
    const char *word;
    enum error_code code = ERR_OK;

    if (file_read(FILES_AGENT, &conf, NULL) == ERR_OK) {
        conf_get(conf.data, "database.kind", kind, sizeof kind);
        conf_get(conf.data, "database.start", start, sizeof start);
    }
    text_free(&conf);
    if ((word = strstr(start, "systemctl")) && (word = strstr(word, "postgresql")))
        snprintf(unit, sizeof unit, "%.*s", (int)strcspn(word, " ;&|'\\"), word);
    if (unit[0] && !strstr(unit, ".service"))
        text_append(unit, sizeof unit, ".service");
    if (strcmp(kind, db_none.name) == 0)
        queue_find(host);
    else if (strcmp(kind, "postgresql") != 0)
        code = find_mysql(host, err);
    else if (unit[0])
        code = postgresql_find(unit, host, err);
    else
        code = error_set(
            err, ERR_REFUSED,
            "database.start in " FILES_AGENT
            " names no PostgreSQL unit, so this host must be managed by hand: see mha4rdb-postgresql(7)");
    if (code == ERR_OK ? strncmp(host->unit, wanted, strlen(wanted)) != 0 : postgresql_is_gone(host))
        return error_set(err, ERR_REFUSED, "this host is already set up for %s%s: run `mhactl leave%s` first",
                         host->unit, code == ERR_OK ? "" : ", whose database is gone",
                         access(SETUP_IDENTITY, F_OK) == 0 ? "" : " --removed");
    return code;
}

/* Without our package for it, PostgreSQL is no rival to the other servers. */
static enum error_code find_new_server(const char *wanted, struct setup_host *host, struct error *err)
{
    struct find_candidate candidates[32];
    struct setup_host mysql = *host;
    struct text units = {0};
    enum error_code code = find_mysql(&mysql, err);
    bool supported = access("/usr/libexec/mha4rdb/postgresql-unit", F_OK) == 0,
         has_mysql = mysql.server != NULL;
    unsigned count = 0, chosen = 0;

    if (has_mysql)
        text_add(&units, "%s\n", mysql.unit);
    if (supported || wanted[0] || !mysql.unit[0])
        postgresql_list(&units);
    for (char *rest = units.data, *unit;
         count < sizeof candidates / sizeof candidates[0] && (unit = strsep(&rest, "\n")) && unit[0];
         count++) {
        snprintf(candidates[count].unit, sizeof candidates[count].unit, "%s", unit);
        candidates[count].runs = unit_is(unit, "ActiveState", "active");
    }
    text_free(&units);
    if (count == 0)
        return err->code;
    TRY(find_choose(candidates, count, wanted, &chosen, err));
    if (has_mysql && chosen == 0) {
        *host = mysql;
        return code;
    }
    if (!supported)
        return error_set(err, ERR_REFUSED,
                         "%s is a PostgreSQL server: install the package mha4rdb-postgresql first",
                         candidates[chosen].unit);
    return postgresql_find(candidates[chosen].unit, host, err);
}

enum error_code setup_find(enum setup_role role, const char *toward, const char *own, const char *unit,
                           struct setup_host *host, struct error *err)
{
    *host = (struct setup_host){0};
    if (gethostname(host->node, sizeof host->node - 1) == 0)
        host->node[strcspn(host->node, ".")] = '\0';
    host->agent_configured = access(FILES_AGENT, F_OK) == 0;
    if (toward[0]) {
        TRY(find_package(role, err));
        TRY(find_address(role, toward, own, host, err));
    }
    if (role == SETUP_ARBITER)
        return ERR_OK;
    if (host->agent_configured)
        return find_member_server(unit, host, err);
    if (strcmp(unit, QUEUE_UNIT) != 0)
        return find_new_server(unit, host, err);
    queue_find(host);
    return ERR_OK;
}
