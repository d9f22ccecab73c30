#include "agent/api/tries/takeover.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/api/tries/commands.h"
#include "common/base/clock.h"
#include "common/base/log.h"

#define AGAIN_US 4000000u /* after a failure: one that passes must be gone before it would be shown */
#define SAID_BYTES_MAX 4096

struct takeover_try {
    struct agent *agent;
    const struct server_check *server;
    struct try_record check, commands;

    struct command_question questions[COMMAND_QUESTIONS_MAX];
    unsigned count;
    bool partly;   /* some command cannot be tried */
    unsigned next; /* the one that `watch` is asking, if that runs */
    struct run_watch watch;
    uint64_t due_us;
};

/* ---- the commands ---- */

static void fail_question(struct takeover_try *takeover, const char *remedy, const char *said)
{
    const struct command_question *question = &takeover->questions[takeover->next];
    const char *failed = strstr(said, "Failed"), *line = failed ? failed : said;
    uint64_t now_us = clock_now_us();

    try_fail(&takeover->commands, now_us, remedy, "database.%s would fail for %s: %.*s", question->key,
             question->unit[0] ? question->unit : question->program, (int)strcspn(line, "\n"), line);
    takeover->due_us = now_us + AGAIN_US;
}

static void on_answer(void *context);

/* Goes on until a program has to be waited for, or the try has ended. */
static void ask_questions(struct takeover_try *takeover)
{
    for (; takeover->next < takeover->count; takeover->next++) {
        const struct command_question *question = &takeover->questions[takeover->next];
        const char *argv[COMMAND_ARGUMENTS_MAX];
        const struct run_order order = {.argv = argv,
                                        .in = RUN_NULL,
                                        .out = RUN_KEPT,
                                        .err = RUN_KEPT,
                                        .timeout_ms = RUN_QUERY_MS,
                                        .context = takeover};
        struct error err;

        if (question->ask == ASK_PROGRAM && access(question->program, X_OK) == 0)
            continue;
        if (question->ask == ASK_PROGRAM) {
            fail_question(takeover, "install that program, or let the agent's user run it", strerror(errno));
            return;
        }
        commands_word_question(question, argv);
        if (run_watch_start(&takeover->watch, takeover->agent->base, &order, on_answer, &err) != ERR_OK)
            fail_question(takeover, NO_REMEDY, err.text);
        return;
    }
    try_pass(&takeover->commands, clock_now_us());
}

static void judge_answer(struct takeover_try *takeover, const struct run_result *result, const char *said)
{
    const struct command_question *question = &takeover->questions[takeover->next];
    char remedy[REMEDY_BYTES];

    switch (commands_judge_answer(question, takeover->count - takeover->next, result->status, said, remedy)) {
    case ANSWER_REFUSED:
        fail_question(takeover, remedy, said[0] ? said : result->how);
        return;
    case ANSWER_NOT_UNDERSTOOD:
        log_warning("%s cannot be asked whether the agent may start and stop its server", question->program);
        takeover->count = takeover->next;
        takeover->partly = true;
        break;
    case ANSWER_ALLOWED:
        takeover->next++;
        break;
    }
    ask_questions(takeover);
}

/* No answer in time is no refusal. If that goes on, the try is overdue. */
static void on_answer(void *context)
{
    struct takeover_try *takeover = context;
    const struct run_result result = takeover->watch.run.result;
    struct text said = {0};

    run_add_file(takeover->watch.run.kept, SAID_BYTES_MAX, &said);
    run_watch_stop(&takeover->watch);
    if (result.timed_out)
        takeover->due_us = clock_now_us();
    else
        judge_answer(takeover, &result, said.data ? said.data : "");
    text_free(&said);
}

/* ---- both parts ---- */

void takeover_try_step(struct takeover_try *takeover)
{
    const struct agent *agent = takeover->agent;
    const Mha__DbObservation *db = agent->step.input.db;
    bool due = agent->worker && db && db->state == MHA__DB_STATE__DB_UP && agent->state.primary.opened &&
               !agent->step.stopping;
    uint64_t now_us = clock_now_us();

    try_set_due(&takeover->check, due, now_us);
    try_set_due(&takeover->commands, due, now_us);
    if (!due) {
        run_watch_stop(&takeover->watch);
        /* Not in the moment in which a new primary begins to serve. */
        takeover->due_us = now_us + AGAIN_US;
        return;
    }
    if (takeover->server->ended_us > takeover->check.due_since_us)
        try_pass(&takeover->check, takeover->server->ended_us);
    if (now_us < takeover->due_us || takeover->watch.gone)
        return;
    takeover->due_us = now_us + try_interval_us(TRY_TAKEOVER);
    takeover->next = 0;
    ask_questions(takeover);
}

void takeover_try_report(const struct takeover_try *takeover, struct tries *out)
{
    const struct agent *agent = takeover->agent;
    const struct policy_node *self = agent->step.input.self;
    const char *node = agent->settings->group.node, *outcome = takeover->partly ? "partly" : NULL;
    uint64_t now_us = clock_now_us();
    struct tries own = {0};

    tries_add(&own, TRIED(TRY_TAKEOVER, .node = node, .outcome = outcome), &takeover->check, now_us);
    tries_add(&own, TRIED(TRY_TAKEOVER, .node = node, .subject = "commands", .outcome = outcome),
              &takeover->commands, now_us);
    for (size_t i = 0; self && i < own.count; i++)
        if (self->id != agent->state.primary.node || try_is_broken(own.items[i]))
            tries_take(out, "", own.items[i]);
    out->incomplete |= own.incomplete;
    tries_free(&own);
}

static const Mha__Finding *fault_of(const struct verdict_findings *faults, const char *node)
{
    for (size_t i = 0; i < faults->count; i++) {
        const Mha__Finding *fault = faults->items[i];
        if (fault->fatal && strcmp(fault->node, node) == 0 &&
            !finding_is(fault->name, FINDING_CANNOT_TAKE_OVER) &&
            try_stake_of(fault->name) == TRY_STAKE_TAKEOVER)
            return fault;
    }
    return NULL;
}

void takeover_try_blame(struct tries *tries, const struct verdict_findings *faults)
{
    const Mha__TryResult check = try_result_of(TRIED(TRY_TAKEOVER));
    struct tries marked = {.incomplete = tries->incomplete};

    for (size_t i = 0; i < tries->count; i++) {
        Mha__TryResult result = *tries->items[i];
        const Mha__Finding *fault = fault_of(faults, result.node);

        if (fault && strcmp(result.name, check.name) == 0 && !result.subject[0]) {
            result.failure = fault->problem;
            result.remedy = fault->remedy;
        }
        tries_take(&marked, "", &result);
    }
    tries_free(tries);
    *tries = marked;
}

struct takeover_try *takeover_try_new(const struct server_check *server)
{
    struct takeover_try *takeover = calloc(1, sizeof *takeover);

    if (!takeover)
        return NULL;
    takeover->agent = server->agent;
    takeover->server = server;
    takeover->count =
        commands_list_questions(&server->agent->settings->database, takeover->questions, &takeover->partly);
    return takeover;
}

void takeover_try_free(struct takeover_try *takeover)
{
    if (takeover)
        run_watch_stop(&takeover->watch);
    free(takeover);
}
