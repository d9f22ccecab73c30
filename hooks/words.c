/* words.c - an event in the words of each tool: arguments and environment. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/status/status.h"
#include "hooks/event.h"

const char *const hook_style_names[HOOK_STYLES] = {"",    "patroni",    "keepalived",
                                                   "mha", "mha-report", "mha-stop"};

/* What each style calls the event; NULL: it has no word for it. */
static const char *const words[HOOK_KINDS][HOOK_STYLES] = {
    [HOOK_BEFORE_SWITCHOVER] = {""},
    [HOOK_FAILOVER_BEGUN] = {""},
    [HOOK_PROMOTED] = {"", "on_role_change", "MASTER", "start", "succeeded", "stop"},
    [HOOK_DEMOTED] = {"", "on_role_change", "BACKUP", "stop"},
    [HOOK_FENCED] = {"", "on_stop", "FAULT"},
    [HOOK_FAILOVER_FAILED] = {"", NULL, NULL, NULL, "failed"},
};

bool hook_event_has_words(enum hook_kind kind, enum hook_style style)
{
    return words[kind][style] != NULL;
}

bool hook_event_concerns(const struct hook_event *event, enum hook_style style)
{
    return style != STYLE_MHA_STOP || event->old.name[0];
}

struct list {
    char **texts;
    size_t count, room;
    bool failed;
};

__attribute__((format(printf, 2, 3))) static void add_word(struct list *list, const char *format, ...)
{
    va_list arguments;
    int length;

    if (list->count + 2 > list->room) {
        size_t room = 2 * list->room + 32;
        char **texts = realloc(list->texts, room * sizeof *texts);

        if (!texts) {
            list->failed = true;
            return;
        }
        list->texts = texts;
        list->room = room;
    }
    va_start(arguments, format);
    length = vasprintf(&list->texts[list->count], format, arguments);
    va_end(arguments);
    if (length < 0)
        list->failed = true;
    else
        list->count++;
    list->texts[list->count] = NULL;
}

static char **finish_list(struct list *list)
{
    if (!list->failed)
        return list->texts;
    hook_event_free_texts(list->texts);
    return NULL;
}

void hook_event_free_texts(char **texts)
{
    for (char **text = texts; text && *text; text++)
        free(*text);
    free(texts);
}

/* ---- arguments ---- */

static void add_mha_place(struct list *list, const char *which, const struct event_place *place)
{
    if (!place->name[0])
        return;
    add_word(list, "--%s_host=%s", which, place->host);
    add_word(list, "--%s_ip=%s", which, place->host);
    add_word(list, "--%s_port=%u", which, place->port);
}

static void add_report(struct list *list, const struct hook_event *event, const char *outcome)
{
    const struct event_place *old = &event->old, *new = &event->new;

    add_word(list, "--orig_master_host=%s", old->host);
    if (new->name[0]) {
        add_word(list, "--new_master_host=%s", new->host);
        add_word(list, "--new_slave_hosts=%s", event->new_replicas);
    }
    add_word(list, "--subject=%s: %s %s", event->cluster, event->change, outcome);
    if (new->name[0])
        add_word(list, "--body=The primary of %s is %s (%s), epoch %" PRIu64 ". %s%s: %s", event->cluster,
                 new->name, new->address, event->epoch, old->name[0] ? "It was " : "", old->name,
                 event->reason);
    else
        add_word(list, "--body=%s", event->reason);
}

char **hook_event_arguments(const struct hook_event *event, enum hook_style style, const char *program)
{
    const char *word = words[event->kind][style];
    struct list list = {0};

    add_word(&list, "%s", program);
    switch (style) {
    case STYLE_PLAIN:
        break;
    case STYLE_PATRONI:
        add_word(&list, "%s", word);
        add_word(&list, "%s", event->kind == HOOK_DEMOTED ? "replica" : "primary");
        add_word(&list, "%s", event->cluster);
        break;
    case STYLE_KEEPALIVED:
        add_word(&list, "INSTANCE");
        add_word(&list, "%s", event->cluster);
        add_word(&list, "%s", word);
        add_word(&list, "100");
        break;
    case STYLE_MHA:
    case STYLE_MHA_STOP:
        add_word(&list, "--command=%s", word);
        add_mha_place(&list, "orig_master", &event->old);
        if (style == STYLE_MHA)
            add_mha_place(&list, "new_master", &event->new);
        break;
    case STYLE_MHA_REPORT:
        add_report(&list, event, word);
        break;
    }
    return finish_list(&list);
}

/* ---- environment ---- */

/* What is ours alone: a program that spoke to the service manager would speak for us. */
static bool is_own_variable(const char *variable)
{
    static const char *const own[] = {"NOTIFY_SOCKET=", "JOURNAL_STREAM=", "MHA4RDB_", "ORC_"};

    for (size_t i = 0; i < sizeof own / sizeof own[0]; i++)
        if (strncmp(variable, own[i], strlen(own[i])) == 0)
            return true;
    return false;
}

/* The history keeps an operator's --reason with the requester: "ada@db1 (new kernel)". */
static void add_reason(struct list *list, const struct hook_event *event)
{
    const char *host = strchr(event->by, '@');
    const char *given = host ? strstr(host, " (") : NULL;

    if (given && given[strlen(given) - 1] == ')')
        add_word(list, "MHA4RDB_REASON=%s: %.*s", event->reason, (int)strlen(given) - 3, given + 2);
    else
        add_word(list, "MHA4RDB_REASON=%s", event->reason);
}

static void add_own_variables(struct list *list, const struct hook_event *event)
{
    add_word(list, "MHA4RDB_EVENT=%s", hook_names[event->kind]);
    add_word(list, "MHA4RDB_EVENT_ID=%s", event->id);
    add_word(list, "MHA4RDB_CLUSTER=%s", event->cluster);
    add_word(list, "MHA4RDB_NODE=%s", event->node);
    add_word(list, "MHA4RDB_ROLE=%s", event->role);
    add_word(list, "MHA4RDB_EPOCH=%" PRIu64, event->epoch);
    add_word(list, "MHA4RDB_KIND=%s", event->change);
    add_reason(list, event);
    add_word(list, "MHA4RDB_BY=%s", event->by);
    add_word(list, "MHA4RDB_AT=%s", event->at);
    add_word(list, "MHA4RDB_OLD_PRIMARY=%s", event->old.name);
    add_word(list, "MHA4RDB_OLD_PRIMARY_ADDRESS=%s", event->old.address);
    add_word(list, "MHA4RDB_NEW_PRIMARY=%s", event->new.name);
    add_word(list, "MHA4RDB_NEW_PRIMARY_ADDRESS=%s", event->new.address);
    add_word(list, "MHA4RDB_VIP=%s", event->vip);
    add_word(list, "MHA4RDB_DATA_LOSS=%s", event->may_lose ? "possible" : "none");
    if (event->outage_us)
        add_word(list, "MHA4RDB_DURATION_MS=%" PRIu64, event->outage_us / 1000);
    else
        add_word(list, "MHA4RDB_DURATION_MS=");
}

static const char *orchestrator_command(const struct hook_event *event)
{
    if (strcmp(event->change, status_change_name(MHA__CHANGE_KIND__CHANGE_SWITCHOVER)) == 0)
        return "graceful-master-takeover";
    return strcmp(event->change, status_change_name(MHA__CHANGE_KIND__CHANGE_FORCED)) == 0
               ? "force-master-failover"
               : "";
}

static void add_orchestrators(struct list *list, const struct hook_event *event)
{
    bool successful = event->kind == HOOK_PROMOTED || event->kind == HOOK_DEMOTED;

    add_word(list, "ORC_FAILURE_TYPE=DeadMaster");
    add_word(list, "ORC_INSTANCE_TYPE=master");
    add_word(list, "ORC_IS_MASTER=true");
    add_word(list, "ORC_IS_CO_MASTER=false");
    add_word(list, "ORC_IS_DOWNTIMED=%s", event->old.in_maintenance ? "true" : "false");
    add_word(list, "ORC_AUTO_MASTER_RECOVERY=%s", event->paused ? "false" : "true");
    add_word(list, "ORC_AUTO_INTERMEDIATE_MASTER_RECOVERY=false");
    add_word(list, "ORC_FAILURE_DESCRIPTION=%s", event->reason);
    add_word(list, "ORC_COMMAND=%s", orchestrator_command(event));
    add_word(list, "ORC_FAILED_HOST=%s", event->old.host);
    add_word(list, "ORC_FAILED_PORT=%u", event->old.port);
    add_word(list, "ORC_FAILURE_CLUSTER=%s", event->old.address);
    add_word(list, "ORC_FAILURE_CLUSTER_ALIAS=%s", event->cluster);
    add_word(list, "ORC_FAILURE_CLUSTER_DOMAIN=%s", event->vip);
    add_word(list, "ORC_COUNT_REPLICAS=%u", event->replica_count);
    add_word(list, "ORC_REPLICA_HOSTS=%s", event->replicas);
    add_word(list, "ORC_LOST_REPLICAS=%s", event->lost);
    add_word(list, "ORC_ORCHESTRATOR_HOST=%s", event->node);
    add_word(list, "ORC_RECOVERY_UID=%s", event->recovery);
    add_word(list, "ORC_IS_SUCCESSFUL=%s", successful ? "true" : "false");
    if (!event->new.name[0])
        return;
    add_word(list, "ORC_SUCCESSOR_HOST=%s", event->new.host);
    add_word(list, "ORC_SUCCESSOR_PORT=%u", event->new.port);
    add_word(list, "ORC_SUCCESSOR_ALIAS=%s", event->new.name);
}

char **hook_event_environment(const struct hook_event *event, const char *const *inherited)
{
    struct list list = {0};

    for (; *inherited; inherited++)
        if (!is_own_variable(*inherited))
            add_word(&list, "%s", *inherited);
    add_own_variables(&list, event);
    add_orchestrators(&list, event);
    return finish_list(&list);
}
