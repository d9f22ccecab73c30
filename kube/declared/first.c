/* spec.initSQL, on a server that only this process can reach. */
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/note.h"
#include "common/base/run.h"
#include "common/status/json.h"
#include "db/password.h"
#include "kube/api/object.h"
#include "kube/declared/apply.h"
#include "kube/declared/declared.h"
#include "kube/declared/dialect.h"
#include "kube/declared/input.h"
#include "kube/pod/configure.h"
#include "kube/pod/server.h"

#define WAIT_S 1
#define CORRECTION_S 3
#define START_POLL_MS 200
#define START_POLLS_MAX 1500

/* `failed`: it needs the user. */
static void tell_state(const char *text, bool failed)
{
    json_auto_t *result = json_pack("{s:o*}", "initSQL", failed ? text_to_json(text) : NULL);
    json_auto_t *dump = object_dump(result);

    kube_note_write(KUBE_NOTE_START, text);
    note_write(KUBE_DECLARED_FILE, object_text(dump, ""));
}

/* *input is {declared, scripts}, or NULL if nothing is to run. ERR_BUSY: the operator cannot tell yet. */
static enum error_code fetch_input(struct api_client *api, const struct kube_pod *pod, json_t **input,
                                   struct error *err)
{
    json_auto_t *plan = NULL;
    json_auto_t *scripts = json_array();

    json_decrefp(input);
    TRY(input_fetch_plan(api, pod, &plan, err));
    if (!object_at(plan, "initSQL"))
        return ERR_OK;
    if (!object_flag(plan, "initSQL.due"))
        return error_set(err, ERR_BUSY, "waiting for the other pods to find their volumes empty");
    TRY(input_fetch_scripts(api, pod, object_at(plan, "initSQL"), scripts, err));
    *input = json_pack("{s:O? s:O}", "declared", object_at(plan, "declared"), "scripts", scripts);
    return ERR_OK;
}

static enum error_code wait_for_server(const struct db_profile *engine, struct run *server, struct error *err)
{
    for (unsigned i = 0; i < START_POLLS_MAX; i++) {
        if (run_poll(server, START_POLL_MS))
            return error_set(err, ERR_REFUSED, "%s %s: %s", engine->server, server->result.how,
                             server->result.cause);
        if (pod_server_accepts(engine) && declared_run_statement(engine, "", NULL, NULL, err) == ERR_OK)
            return ERR_OK;
    }
    return error_set(err, ERR_TIMEOUT, "%s does not accept a login", engine->server);
}

static enum error_code set_up_application(const json_t *spec, struct error *err)
{
    const struct db_profile *engine = engine_of(spec);
    char password[DB_TEXT_BYTES];
    struct text sql = {0};
    enum error_code code;

    TRY(password_read(KUBE_APPLICATION_PASSWORD, password, sizeof password, err));
    configure_application(spec, CONFIGURE_SET_UP, password, &sql);
    code = sql.failed ? error_set(err, ERR_NO_MEMORY, "out of memory")
                      : declared_run_client(engine, dialect_of(engine)->client, "", sql.data, NULL, err);
    text_free(&sql);
    return code;
}

/* The scripts find all that is declared. `failure` gets a script's, with any declaration's that may explain it. */
static enum error_code run_scripts(const json_t *spec, const json_t *input,
                                   char failure[DECLARED_TROUBLES_BYTES], struct error *err)
{
    const struct db_profile *engine = engine_of(spec);
    const struct dialect *dialect = dialect_of(engine);
    json_auto_t *application = json_pack("{s:s}", "account", object_text(spec, "application.user"));
    char troubles[DECLARED_TROUBLES_BYTES] = "";
    struct error why;
    json_t *script;
    size_t i;

    TRY(set_up_application(spec, err));
    declared_apply(spec, object_at(input, "declared"), NULL, troubles);
    TRY(declared_run_statement(engine, dialect->before_scripts, application, NULL, err));
    setenv("PGOPTIONS", SPRINTF("-c role=%s", object_text(application, "account")),
           1); /* which outlasts a \connect */
    json_array_foreach (object_at(input, "scripts"), i, script) {
        tell_state(SPRINTF("running spec.initSQL: %s", object_text(script, "name")), false);
        if (declared_run_client(engine, dialect->script_client, object_text(spec, "application.database"),
                                object_text(script, "sql"), NULL, &why) != ERR_OK) {
            text_append(failure, DECLARED_TROUBLES_BYTES, "%s: %s%s%s", object_text(script, "name"), why.text,
                        troubles[0] ? "; before that: " : "", troubles);
            break;
        }
    }
    unsetenv("PGOPTIONS");
    return failure[0] ? ERR_OK
                      : declared_run_statement(engine, dialect->after_scripts, application, NULL, err);
}

static enum error_code run_with_private_server(const json_t *spec, const json_t *input,
                                               char failure[DECLARED_TROUBLES_BYTES], struct error *err)
{
    const struct db_profile *engine = engine_of(spec);
    struct run_order order = {.argv = dialect_of(engine)->private_server,
                              .input = "",
                              .out = RUN_KEPT,
                              .err = RUN_KEPT,
                              .dies_with_parent = true};
    struct run server;
    enum error_code code;

    TRY(run_start(&server, &order, err));
    code = wait_for_server(engine, &server, err);
    if (code == ERR_OK)
        code = run_scripts(spec, input, failure, err);
    if (server.child.pid)
        kill(server.child.pid, engine->stop_signal);
    run_finish(&server);
    if (code == ERR_OK && server.result.status != 0)
        code =
            error_set(err, ERR_REFUSED, "%s %s: %s", engine->server, server.result.how, server.result.cause);
    run_stop(&server);
    unlink(NEW_DATA
           "/postmaster.opts"); /* or PostgreSQL would count as a former primary, with these options */
    return code;
}

enum error_code declared_initialise(const struct kube_pod *pod, struct error *err)
{
    static struct api_client api = {.timeout_ms = 10000};
    json_auto_t *input = NULL;
    json_auto_t *latest = NULL;
    char failure[DECLARED_TROUBLES_BYTES] = "";

    if (pod->ordinal != 0 || !object_at(pod->plan, "initSQL"))
        return ERR_OK;
    for (; fetch_input(&api, pod, &input, err) != ERR_OK;
         sleep(err->code == ERR_BUSY ? WAIT_S : CORRECTION_S))
        tell_state(SPRINTF("spec.initSQL has not run: %s", err->text), err->code != ERR_BUSY);
    tell_state("initialising the database", false);
    if (input && run_with_private_server(pod->spec, input, failure, err) != ERR_OK)
        return error_set(err, ERR_REFUSED, "cannot run spec.initSQL: %s", SPRINTF("%s", err->text));
    if (!failure[0])
        return ERR_OK;
    tell_state(
        SPRINTF("spec.initSQL failed, and runs again on an empty database once you have corrected it: %s",
                failure),
        true);
    while (fetch_input(&api, pod, &latest, err) != ERR_OK || json_equal(latest, input))
        sleep(CORRECTION_S);
    tell_state("initialising the database", false);
    return error_set(err, ERR_BUSY, "spec.initSQL has changed");
}
