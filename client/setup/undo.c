/* The way back: what setup has replaced is put back, and the server is standalone again. The steps are those
 * of a plan, so that a dry run shows them. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/setup/arbiter.h"
#include "client/setup/carry/carry.h"
#include "client/setup/from_backup.h"
#include "client/setup/host/certificate.h"
#include "client/setup/host/units.h"
#include "client/setup/kind.h"
#include "client/setup/notice.h"
#include "client/setup/plan.h"
#include "client/setup/postgres/postgresql.h"
#include "client/setup/server.h"
#include "common/base/edit.h"
#include "common/base/text.h"
#include "common/net/keyring.h"
#include "common/net/service_call.h"

#define SERVER_FILE "/etc/my.cnf"

/* ---- the programs ---- */

static void stop_programs(struct setup_plan *plan)
{
    static const char *const units[] = {"mha4rdb-backup.service",
                                        "mha4rdb-agent.service",
                                        "mha4rdb-vipd.service",
                                        "mha4rdb-donate.socket",
                                        "mha4rdb-receive.socket",
                                        POSTGRESQL_RECEIVE_SOCKET,
                                        "mha4rdb-nodes.path",
                                        SERVICES_UNIT,
                                        NULL};
    bool has_arbiter = access(FILES_ARBITER, F_OK) == 0; /* which needs the last two */
    char list[512] = "";

    for (const char *const *unit = units; *unit; unit++)
        if (unit_is_in_use(*unit) && !(has_arbiter && strstr("mha4rdb-nodes.path " SERVICES_UNIT, *unit)))
            text_append(list, sizeof list, " %s", *unit);
    if (list[0])
        plan_add_command(plan, STEP_COMMAND,
                         strstr(list, "vipd") ? "stop the services; this also removes the virtual IP"
                                              : "stop the services",
                         "systemctl disable --now%s", list);
}

/* As mha4rdb, in a folder that is open to it: find(1) fails where it cannot return to the one it began in, as
 * root's own. */
#define FIND_AS_MHA4RDB "env --chdir=/ runuser -u mha4rdb -- find "

/* The votes and the identity, for the next cluster is another one. What rebuilds have set aside is in a
 * folder, and stays. */
static void forget_group(struct setup_plan *plan)
{
    static const char why[] = "delete this host's membership state";

    if (access(SETUP_IDENTITY, F_OK) == 0)
        plan_add_command(plan, STEP_COMMAND, why,
                         FIND_AS_MHA4RDB AGENT_DATA_DIR " -maxdepth 1 -type f -delete");
}

/* Or this host's next cluster could write to this one's backups. The key stays: they are useless without it. */
static void forget_repository(struct setup_plan *plan, const char *path, const char *aside)
{
    struct text text = {0};
    bool on = file_read(path, &text, NULL) == ERR_OK;

    if (on || file_read(aside, &text, NULL) == ERR_OK) {
        conf_set_string(&text, "repository", "");
        conf_set_string(&text, "identity", "");
        plan_add(plan, STEP_FILE, "keep the backup settings, without the repository", aside, &text);
    }
    if (on) /* an agent that finds the file expects backups */
        plan_add(plan, STEP_REMOVE, "switch backups off on this host; their key stays", path,
                 &(struct text){0});
    text_free(&text);
}

/* ---- files and units ---- */

/* From the server's own file only what setup has added goes: its operator may have changed it since. */
static enum error_code take_include_out(struct setup_plan *plan, struct error *err)
{
    const char *options = plan->host.options_file, *end = strrchr(options, '/');
    char line[SETUP_PATH_BYTES + 16], *last = NULL;
    struct text text = {0};
    enum error_code code = foreign_read(SERVER_FILE, 0, &text, err);

    snprintf(line, sizeof line, "!includedir %.*s\n", end ? (int)(end - options) : 0, options);
    for (char *at = text.data; code == ERR_OK && at && (at = strstr(at, line)); at++)
        if (at == text.data || at[-1] == '\n')
            last = at;
    if (last) {
        memmove(last, last + strlen(line), strlen(last + strlen(line)) + 1);
        text.size -= strlen(line);
        plan_add(plan, STEP_FILE, "without the line that setup added", SERVER_FILE, &text);
    }
    text_free(&text);
    return code;
}

static enum error_code put_back_file(void *context, const char *path, const char *copy, struct error *err)
{
    struct setup_plan *plan = context;
    struct text old = {0};
    char next_key[SETUP_PATH_BYTES + sizeof KEYRING_NEXT_SUFFIX];
    enum error_code code = ERR_OK;

    snprintf(next_key, sizeof next_key, "%s" KEYRING_NEXT_SUFFIX, path);
    if (setup_arbiter_uses(path, "") || (!copy && access(path, F_OK) != 0 && access(next_key, F_OK) != 0))
        return ERR_OK; /* 0.2.0 also listed an arbiter's files, which go with their clusters */
    if ((strcmp(path, CERTIFICATE_FILE) == 0 || strcmp(path, TLS_CA_FILE) == 0) &&
        certificate_stays_in_use(plan, path))
        return ERR_OK;
    if (strcmp(path, TLS_CA_KEY_FILE) == 0 && certificate_stays_in_use(plan, TLS_CA_FILE))
        return ERR_OK; /* it may be the only copy */
    if (plan->host.server == &db_postgresql && !strstr(path, FILES_CONFIGURATION "/") &&
        !strstr(path, "/etc/systemd/"))
        return ERR_OK; /* the server's own files: postgresql_plan_open */
    if (strstr(path, CARRY_SUFFIX ".cnf"))
        return ERR_OK;
    if (strcmp(path, FILES_GATE) == 0)
        return ERR_OK; /* the gate runs on, and tells balancers that this host does not serve */
    if (copy && strcmp(path, SERVER_FILE) == 0)
        return access(path, F_OK) == 0 ? take_include_out(plan, err) : ERR_OK;
    if (copy)
        code = file_read(copy, &old, err);
    if (code == ERR_OK)
        plan_add(plan, copy ? STEP_FILE : STEP_REMOVE, copy ? "as it was before" : "did not exist before",
                 path, &old);
    text_free(&old);
    if (code == ERR_OK && access(next_key, F_OK) == 0) /* a later cluster of that name would accept it */
        plan_add(plan, STEP_REMOVE, "the key that was to replace it", next_key, &(struct text){0});
    return code;
}

static enum error_code enable_unit(void *context, const char *unit, struct error *err)
{
    (void)err;
    plan_add_command(context, STEP_COMMAND, "let systemd start the server again", "systemctl enable %s",
                     unit);
    return ERR_OK;
}

/* For a host that was set up by hand, only the samples show what to remove. */
static void remove_manual(struct setup_plan *plan, const char *conf)
{
    static const char *const secrets[] = {"key_file", "database.password_file",
                                          "database.replication_password_file"};
    const char *const files[] = {FILES_AGENT, FILES_VIPD, plan->host.options_file};
    char path[SETUP_PATH_BYTES];

    for (unsigned i = 0; conf && i < sizeof secrets / sizeof secrets[0]; i++)
        if (conf_get(conf, secrets[i], path, sizeof path) && access(path, F_OK) == 0)
            put_back_file(plan, path, NULL, NULL);
    for (unsigned i = 0; i < sizeof files / sizeof files[0]; i++)
        if (files[i][0] && access(files[i], F_OK) == 0)
            put_back_file(plan, files[i], NULL, NULL);
    if (plan->host.unit[0] && plan->host.server != &db_postgresql && plan->host.server != &db_none)
        enable_unit(plan, plan->host.unit, NULL);
}

/* ---- all of it ---- */

/* The last step on `path` becomes the last of all. */
static void move_to_end(struct setup_plan *plan, const char *path)
{
    unsigned i = plan->count;

    while (i > 0 && strcmp(plan->steps[i - 1].path, path) != 0)
        i--;
    if (i > 0) {
        const struct step step = plan->steps[i - 1];
        memmove(&plan->steps[i - 1], &plan->steps[i], (plan->count - i) * sizeof step);
        plan->steps[plan->count - 1] = step;
    }
}

static enum error_code plan_undo(struct setup_plan *plan, const char *conf, struct error *err)
{
    const struct undo_log_visitor visitor = {put_back_file, enable_unit, plan};
    struct server_facts facts = {0};
    const struct setup_kind *kind =
        conf ? setup_kind_of(plan->host.galera.member ? &db_galera : plan->host.server) : NULL;
    enum error_code code = kind ? kind->close(plan, &facts, err) : ERR_OK;

    stop_programs(plan);
    if (code == ERR_OK && kind)
        code = kind->release(plan, conf, err);
    forget_group(plan);
    forget_repository(plan, FILES_CONFIGURATION "/backup.conf", FILES_CONFIGURATION "/backup.conf.off");
    forget_repository(plan, FILES_CONFIGURATION "/backup-second.conf",
                      FILES_CONFIGURATION "/backup-second.conf.off");
    if (code == ERR_OK && access(SETUP_UNDO_LOG, F_OK) == 0)
        code = undo_log_visit(&visitor, err);
    /* Also where setup came later, and kept only what it has changed then. */
    if (code == ERR_OK && !undo_log_made(FILES_AGENT))
        remove_manual(plan, conf);
    if (code == ERR_OK && kind && kind->open)
        kind->open(plan, &facts);
    /* By that file a leave that goes on where another one failed knows that there is a server to open. */
    move_to_end(plan, FILES_AGENT);
    if (code == ERR_OK && plan->failed)
        code = error_set(err, ERR_NO_MEMORY, "no memory for a plan");
    if (code == ERR_OK)
        code = plan_check_files(plan, err);
    server_facts_free(&facts);
    return code;
}

enum error_code setup_undo(bool dry_run, FILE *out, struct error *err)
{
    struct setup_plan *plan = calloc(1, sizeof *plan);
    struct text conf = {0};
    bool database = access(FILES_AGENT, F_OK) == 0; /* else what a setup has begun */
    enum error_code code = ERR_OK;

    if (!plan)
        return error_set(err, ERR_NO_MEMORY, "no memory for a plan");
    if (database)
        code = file_read(FILES_AGENT, &conf, err);
    if (code == ERR_OK && database)
        code = setup_find(SETUP_DATABASE, "", "", "", &plan->host, err);
    if (postgresql_is_gone(&plan->host))
        code = ERR_OK;
    if (code == ERR_OK)
        code = plan_undo(plan, database ? conf.data : NULL, err);
    if (code == ERR_OK && out && plan->host.galera.member)
        notice_print(plan, out);
    if (code == ERR_OK && dry_run && out)
        setup_print(plan, out);
    else if (code == ERR_OK && !dry_run)
        code = setup_do(plan, out, err);
    if (code == ERR_OK && !dry_run) {
        undo_log_forget();
        source_forget();
    }
    text_free(&conf);
    setup_plan_free(plan);
    return code;
}
