#include "kube/declared/apply.h"

#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "common/base/log.h"
#include "common/base/run.h"
#include "common/base/secret.h"
#include "kube/api/object.h"
#include "kube/declared/dialect.h"
#include "kube/declared/steps.h"
#include "kube/pod/configure.h"

#define WORDS_MAX 16
#define UNKNOWN_BYTES 12

enum error_code declared_run_client(const struct db_profile *engine, const char *const *arguments,
                                    const char *database, const char *sql, struct text *answer,
                                    struct error *err)
{
    const char *words[WORDS_MAX] = {POD_SELF, "sql"}, **next = words + 2;
    const char *chosen = SPRINTF("--database=%s", database);
    struct run_order order = {.argv = words,
                              .input = sql,
                              .out = answer ? RUN_ANSWER : RUN_NULL,
                              .err = RUN_KEPT,
                              .dies_with_parent = true};
    enum error_code code = ERR_OK;
    struct run run;

    while (*arguments)
        *next++ = *arguments++;
    if (engine->database_variable) /* as an argument it could be a connection string */
        setenv(engine->database_variable, database[0] ? database : "postgres", 1);
    else if (database[0])
        *next = chosen;
    TRY(run_start(&run, &order, err));
    run_finish(&run);
    if (run.result.status != 0)
        code = error_set(err, ERR_REFUSED, "%s", run.result.cause[0] ? run.result.cause : run.result.how);
    else if (answer && !run_add_file(run.answer, SIZE_MAX, answer))
        code = error_set(err, ERR_NO_MEMORY, "out of memory");
    run_stop(&run);
    return code;
}

/* Frees `sql`. */
static enum error_code run_own_sql(const struct db_profile *engine, const char *database, struct text *sql,
                                   struct text *answer, struct error *err)
{
    enum error_code code = sql->failed ? error_set(err, ERR_NO_MEMORY, "out of memory")
                                       : declared_run_client(engine, dialect_of(engine)->client, database,
                                                             sql->data, answer, err);

    text_free(sql);
    return code;
}

enum error_code declared_run_statement(const struct db_profile *engine, const char *statement,
                                       const json_t *item, struct text *answer, struct error *err)
{
    struct text sql = {0};

    dialect_begin(engine, &sql);
    configure_fill(&sql, engine, statement, NULL, item);
    return run_own_sql(engine, "", &sql, answer, err);
}

static enum error_code survey_ledger(const struct db_profile *engine, json_t *rows, struct error *err)
{
    json_auto_t *fields = json_pack("{s:s}", "survey", dialect_of(engine)->survey);
    struct text answer = {0};
    enum error_code code =
        declared_run_statement(engine, dialect_of(engine)->if_ledger, fields, &answer, err);
    char *rest = answer.data;

    for (const char *line; code == ERR_OK && (line = strsep(&rest, "\n"));)
        if (line[0] && json_array_append_new(rows, json_loads(line, 0, NULL)) != 0)
            code = error_set(err, ERR_CORRUPT, "the client printed something other than JSON");
    text_free(&answer);
    return code;
}

/* The steps from `first` on that are for the same database, or only that one. */
static enum error_code run_steps(const struct db_profile *engine, const json_t *steps, size_t first,
                                 bool alone, struct error *err)
{
    const char *database = object_text(json_array_get(steps, first), "database");
    struct text sql = {0};

    secret_keep(object_text(json_array_get(steps, first), "secret"));
    dialect_begin(engine, &sql);
    for (size_t i = first; i < (alone ? first + 1 : json_array_size(steps)); i++) {
        if (!object_is(json_array_get(steps, i), "database", database))
            continue;
        sql.failed |= !object_at(json_array_get(steps, i), "sql");
        text_add(&sql, "%s", object_text(json_array_get(steps, i), "sql"));
    }
    return run_own_sql(engine, database, &sql, NULL, err);
}

/* Those inside a database are always due, so they share a session unless one of them fails. */
static void run_all_steps(const struct db_profile *engine, const json_t *steps,
                          char troubles[DECLARED_TROUBLES_BYTES])
{
    json_auto_t *passed = json_object();
    struct error err;
    json_t *step;
    size_t i;

    json_array_foreach (steps, i, step) {
        const char *database = object_text(step, "database"), *what = object_text(step, "what");

        if (database[0] && !json_object_get(passed, database))
            json_object_set_new(passed, database,
                                json_boolean(run_steps(engine, steps, i, false, &err) == ERR_OK));
        if (json_is_true(json_object_get(passed, database)))
            continue;
        if (object_at(step, "refusal"))
            declared_add_trouble(troubles, SPRINTF("cannot %s: %s", what, object_text(step, "refusal")));
        else if (run_steps(engine, steps, i, true, &err) != ERR_OK)
            declared_add_trouble(troubles, SPRINTF("cannot %s: %s", what, err.text));
        else if (!database[0])
            log_info("done: %s", what);
    }
}

void declared_apply(const json_t *spec, const json_t *declared, const json_t *passwords,
                    char troubles[DECLARED_TROUBLES_BYTES])
{
    json_auto_t *rows = json_array();
    json_auto_t *steps = NULL;
    char unknown[4 + 2 * UNKNOWN_BYTES + 1] = "Aa1-"; /* whatever a plugin demands of a password */
    uint8_t bytes[UNKNOWN_BYTES];
    struct error err = {.text = "there are no random bytes"};

    if (getrandom(bytes, sizeof bytes, 0) != sizeof bytes ||
        survey_ledger(engine_of(spec), rows, &err) != ERR_OK) {
        declared_add_trouble(troubles, SPRINTF("cannot compare the server with the spec: %s", err.text));
        return;
    }
    text_to_hex(unknown + strlen(unknown), bytes, sizeof bytes);
    steps = declared_steps(&(struct declarations){spec, declared, passwords, unknown}, rows);
    run_all_steps(engine_of(spec), steps, troubles);
}
