#include <inttypes.h>

#include "client/ctl/table.h"
#include "client/ctl/verbs.h"

static void set_ms(struct table *table, unsigned column, uint64_t us)
{
    table_set(table, column, CTL_PLAIN, "%" PRIu64 ".%" PRIu64, us / 1000, us % 1000 / 100);
}

void history_print(const struct ctl *ctl, const Mha__StatusReply *status)
{
    static const char *const headings[] = {"ID",     "AT",      "KIND",     "FROM",      "TO",
                                           "EPOCH",  "BY",      "OUTAGE",   "DETECTED",  "ELECTED",
                                           "FROZEN", "DRAINED", "PROMOTED", "ANNOUNCED", "REASON"};
    static const Mha__Phases no_phases = MHA__PHASES__INIT;
    static struct table table; /* too large for the stack's taste */
    size_t count = status->state ? status->state->n_history : 0;

    if (count == 0) {
        fprintf(ctl->out, "No change of primary yet.\n");
        return;
    }
    table_start(&table, 15, headings);
    for (size_t i = 0; i < count; i++) {
        const Mha__Change *change = status->state->history[i];
        const Mha__Phases *phases = change->phases ? change->phases : &no_phases;
        char at[STATUS_TIME_BYTES];
        status_wall_time(change->at_us, at);
        table_add_row(&table);
        table_set(&table, 0, CTL_PLAIN, "%" PRIu64, change->id);
        table_set(&table, 1, CTL_PLAIN, at[0] ? "%.19sZ" : "-", at);
        table_set(&table, 2, CTL_PLAIN, "%s", status_change_name(change->kind));
        table_set(&table, 3, CTL_PLAIN, "%s", change->from ? status_node_name(status, change->from) : "-");
        table_set(&table, 4, CTL_BOLD, "%s", status_node_name(status, change->to));
        table_set(&table, 5, CTL_PLAIN, "%" PRIu64, change->epoch);
        table_set(&table, 6, CTL_PLAIN, "%s", change->by[0] ? change->by : "-");
        if (change->outage_us)
            set_ms(&table, 7, change->outage_us);
        else
            table_set(&table, 7, change->complete ? CTL_PLAIN : CTL_YELLOW, "%s",
                      change->complete ? "-" : "unfinished");
        set_ms(&table, 8, phases->detected_us);
        set_ms(&table, 9, phases->elected_us);
        set_ms(&table, 10, phases->frozen_us);
        set_ms(&table, 11, phases->drained_us);
        set_ms(&table, 12, phases->promoted_us);
        set_ms(&table, 13, phases->announced_us);
        table_set(&table, 14, CTL_PLAIN, "%s", change->reason);
    }
    table_print(&table, ctl);
    fprintf(ctl->out, "\n"
                      "Durations are in milliseconds (\"-\": unknown); the newest change is last.\n");
    for (size_t i = 0; i < count; i++) {
        const Mha__Change *change = status->state->history[i];
        if (change->may_have_lost[0])
            fprintf(ctl->out, "Change %" PRIu64 " may have lost acknowledged writes: %s.\n", change->id,
                    change->may_have_lost);
    }
    for (size_t i = 0; i < status->n_nodes; i++)
        if (status->nodes[i]->doubt)
            fprintf(ctl->out, "The data on %s is in doubt; %s.\n", status->nodes[i]->name,
                    status->nodes[i]->doubt->problem);
}

static enum ctl_exit show_history(struct ctl *ctl, const struct command_line *line)
{
    Mha__ControlReply *reply;
    const Mha__NodeStatus *self;
    enum ctl_exit result;
    bool arbiter;

    (void)line;
    result = ctl_ask_status(ctl, "", STATUS_AS_KNOWN, &reply);
    if (result != CTL_OK)
        return result;
    self = status_find_name(reply->status, reply->status->self);
    arbiter = self && self->kind == MHA__MEMBER_KIND__MEMBER_ARBITER;
    if (arbiter) /* scripts get the empty list and the exit status that they always got */
        fprintf(ctl->json ? ctl->err : ctl->out,
                "An arbiter keeps no history; run this on a database host.\n");
    if (ctl->json)
        result = ctl_print_json(ctl, history_to_json(reply->status));
    else if (!arbiter)
        history_print(ctl, reply->status);
    control_client_reply_free(reply);
    return result;
}

static const struct usage usage = {
    .name = "history",
    .purpose = "list the changes of primary and how long they took",
    .examples = {"history"},
};
const struct ctl_verb ctl_history = {&usage, VERB_ASKS, .run = show_history};
