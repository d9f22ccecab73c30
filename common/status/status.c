#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "common/base/text.h"
#include "common/status/galera.h"
#include "common/status/jobs.h"
#include "common/status/status.h"
#include "common/status/tries.h"
#include "common/status/writes_hang.h"

const Mha__NodeStatus *status_find_node(const Mha__StatusReply *status, uint64_t id)
{
    for (size_t i = 0; i < status->n_nodes; i++) {
        if (status->nodes[i]->id == id && id != 0)
            return status->nodes[i];
    }
    return NULL;
}

const Mha__NodeStatus *status_find_name(const Mha__StatusReply *status, const char *name)
{
    for (size_t i = 0; i < status->n_nodes; i++) {
        if (strcmp(status->nodes[i]->name, name) == 0)
            return status->nodes[i];
    }
    return NULL;
}

const char *status_node_name(const Mha__StatusReply *status, uint64_t id)
{
    const Mha__NodeStatus *node = status_find_node(status, id);

    if (id == 0)
        return "";
    if (node)
        return node->name;
    for (size_t i = 0; status->state && i < status->state->n_history; i++) {
        const Mha__Change *change = status->state->history[i];
        const char *name = change->from == id ? change->from_name : change->to == id ? change->to_name : "";
        if (name[0])
            return name;
    }
    return "unknown";
}

const Mha__NodeStatus *status_primary(const Mha__StatusReply *status)
{
    if (!status->state || !status->state->primary)
        return NULL;
    return status_find_node(status, status->state->primary->node);
}

uint64_t status_epoch(const Mha__StatusReply *status)
{
    return status->state && status->state->primary ? status->state->primary->epoch : 0;
}

bool status_primary_open(const Mha__StatusReply *status)
{
    return status->state && status->state->primary && status->state->primary->opened;
}

const Mha__Switchover *status_switchover(const Mha__StatusReply *status)
{
    const Mha__Switchover *switchover = status->state ? status->state->switchover : NULL;
    return switchover && switchover->id != 0 ? switchover : NULL;
}

const Mha__VipChange *status_vip_change(const Mha__StatusReply *status)
{
    const Mha__VipChange *change = status->state ? status->state->vip : NULL;
    return change && change->n_awaited > 0 ? change : NULL;
}

const Mha__Pause *status_pause(const Mha__StatusReply *status)
{
    const Mha__Pause *pause = status->state ? status->state->pause : NULL;
    return pause && pause->id != 0 ? pause : NULL;
}

const Mha__Force *status_force(const Mha__StatusReply *status)
{
    const Mha__Force *force = status->state ? status->state->force : NULL;
    return force && force->id != 0 ? force : NULL;
}

bool status_has_open_primary(const Mha__StatusReply *status)
{
    const Mha__NodeStatus *primary = status_primary(status);

    if (!status->formed || !status->has_quorum || !primary || !status_primary_open(status))
        return false;
    if (!primary->self && !primary->reachable)
        return false;
    /* The replicated state says "opened" until the next promotion: also of a server that has restarted, and
     * on a member that has not caught up with the log yet. Only a pause keeps a primary open beyond its term.
     */
    if (primary->database && (primary->database->state != MHA__DB_STATE__DB_UP || !primary->database->open))
        return false;
    if (node_galera(primary) && !primary->in_sync)
        return false;
    if (status->term > status_epoch(status) && !status_pause(status))
        return false;
    return status->vip[0] == '\0' || strcmp(status->vip_holder, primary->name) == 0;
}

bool status_writes_hang(const Mha__StatusReply *status)
{
    const Mha__DbObservation *database =
        status_has_open_primary(status) ? status_primary(status)->database : NULL;

    return database && database->acknowledgement_wait_ms >= WRITES_HANG_MS;
}

bool status_takes_writes(const Mha__StatusReply *status)
{
    return status_has_open_primary(status) && !status_writes_hang(status);
}

const Mha__Finding *status_why_unwritable(const Mha__StatusReply *status)
{
    const Mha__NodeStatus *primary = status_takes_writes(status) ? status_primary(status) : NULL;

    for (size_t i = 0; primary && i < primary->n_findings; i++)
        if (try_stake_of(primary->findings[i]->name) == TRY_STAKE_WRITES)
            return primary->findings[i];
    return NULL;
}

bool status_is_serving(const Mha__StatusReply *status)
{
    return status_takes_writes(status) && !status_why_unwritable(status);
}

bool status_is_arbiters(const Mha__StatusReply *status)
{
    for (size_t i = 0; i < status->n_nodes; i++) {
        if (status->nodes[i]->self)
            return status->nodes[i]->kind == MHA__MEMBER_KIND__MEMBER_ARBITER;
    }
    return false;
}

bool status_is_fine(const Mha__StatusReply *status)
{
    if (status_is_arbiters(status))
        return status->formed && status->has_quorum && status->leader[0] != '\0';
    return status_is_serving(status);
}

/* `other`: for a value without a name, such as one from a newer program. */
static const char *name_in(const char *const *names, size_t count, unsigned value, const char *other)
{
    return value < count && names[value] ? names[value] : other;
}

const Mha__Finding *node_finding_at(const Mha__NodeStatus *node, size_t index)
{
    if (index < node->n_findings)
        return node->findings[index];
    return index == node->n_findings ? node->doubt : NULL;
}

const char *status_kind_name(Mha__MemberKind kind)
{
    return kind == MHA__MEMBER_KIND__MEMBER_ARBITER ? "arbiter" : "data";
}

const char *status_change_name(Mha__ChangeKind kind)
{
    static const char *const names[] = {[MHA__CHANGE_KIND__CHANGE_FIRST_START] = "first start",
                                        [MHA__CHANGE_KIND__CHANGE_FAILOVER] = "failover",
                                        [MHA__CHANGE_KIND__CHANGE_SWITCHOVER] = "switchover",
                                        [MHA__CHANGE_KIND__CHANGE_RESTART] = "restart",
                                        [MHA__CHANGE_KIND__CHANGE_FORCED] = "forced failover",
                                        [MHA__CHANGE_KIND__CHANGE_LOSSY_FAILOVER] = "lossy failover",
                                        [MHA__CHANGE_KIND__CHANGE_RESTORE] = "restore"};

    return name_in(names, sizeof names / sizeof names[0], kind, "unknown");
}

const char *status_database_name(Mha__DbState state)
{
    static const char *const names[] = {[MHA__DB_STATE__DB_DOWN] = "down",
                                        [MHA__DB_STATE__DB_HUNG] = "hung",
                                        [MHA__DB_STATE__DB_UP] = "up",
                                        [MHA__DB_STATE__DB_REFUSED] = "refused"};

    return name_in(names, sizeof names / sizeof names[0], state, "unknown");
}

const char *status_trouble_name(Mha__DbTrouble kind)
{
    static const char *const names[] = {
        [MHA__DB_TROUBLE__DB_TROUBLE_DISK_FULL] = "disk full",
        [MHA__DB_TROUBLE__DB_TROUBLE_READ_ONLY_FILES] = "file system is read-only",
        [MHA__DB_TROUBLE__DB_TROUBLE_WRITES_HELD] = "writes are held up",
        [MHA__DB_TROUBLE__DB_TROUBLE_NO_CONNECTION_FREE] = "no connection is free",
        [MHA__DB_TROUBLE__DB_TROUBLE_APPLIER_STOPPED] = "applier stopped",
        [MHA__DB_TROUBLE__DB_TROUBLE_REPLICATION_REFUSED] = "replication account refused",
        [MHA__DB_TROUBLE__DB_TROUBLE_RECEIVER_FAILS] = "receiver stopped",
        [MHA__DB_TROUBLE__DB_TROUBLE_ACCOUNT_REFUSED] = "account refused",
        [MHA__DB_TROUBLE__DB_TROUBLE_NOT_IN_LOG] = "not in its source's log"};

    return name_in(names, sizeof names / sizeof names[0], kind, "");
}

/* 1234567890 -> "1.2 GB" */
static void describe_bytes(uint64_t bytes, char *text, size_t size)
{
    static const char *const units[] = {"bytes", "kB", "MB", "GB", "TB", "PB", "EB"};
    double value = (double)bytes;
    unsigned i = 0;

    for (; value >= 1000 && i < sizeof units / sizeof units[0] - 1; i++)
        value /= 1000;
    snprintf(text, size, i ? "%.1f %s" : "%.0f %s", value, units[i]);
}

/* The total is an estimate: a copy may come to more. */
static unsigned percent_done(uint64_t done, uint64_t total)
{
    return done >= total ? 100 : (unsigned)((double)done * 100 / (double)total);
}

void status_append_progress(uint64_t done_bytes, uint64_t total_bytes, char *text, size_t size)
{
    char done[32], total[32];

    describe_bytes(done_bytes, done, sizeof done);
    describe_bytes(total_bytes, total, sizeof total);
    if (total_bytes)
        text_append(text, size, ": %s of %s (%u %%)", done, total, percent_done(done_bytes, total_bytes));
    else if (done_bytes)
        text_append(text, size, ": %s", done);
}

void rebuild_describe(const Mha__NodeStatus *node, char *text, size_t size)
{
    const Mha__RebuildState *rebuild = node->rebuild;

    text[0] = '\0';
    if (!rebuild || rebuild->phase[0] == '\0')
        return;
    snprintf(text, size, "%s, from %s", rebuild->phase, rebuild->donor);
    status_append_progress(rebuild->done_bytes, rebuild->total_bytes, text, size);
}

void status_wall_time(uint64_t since_1970_us, char text[STATUS_TIME_BYTES])
{
    time_t seconds = (time_t)(since_1970_us / 1000000);
    struct tm utc;
    size_t used = 0;

    text[0] = '\0';
    if (since_1970_us && gmtime_r(&seconds, &utc))
        used = strftime(text, STATUS_TIME_BYTES, "%Y-%m-%dT%H:%M:%S", &utc);
    if (used)
        snprintf(text + used, STATUS_TIME_BYTES - used, ".%03uZ", (unsigned)(since_1970_us / 1000 % 1000));
}

uint64_t status_phases_total_us(const Mha__Phases *phases)
{
    return phases->detected_us + phases->elected_us + phases->frozen_us + phases->drained_us +
           phases->promoted_us + phases->announced_us;
}

struct domain_end {
    unsigned long domain;
    unsigned long server;
    unsigned long long sequence;
};

/* Reads one "domain-server-sequence" and moves *text behind it and its comma. */
static bool read_item(const char **text, struct domain_end *item)
{
    int length = 0;

    if (sscanf(*text, "%lu-%lu-%llu%n", &item->domain, &item->server, &item->sequence, &length) != 3)
        return false;
    *text += length;
    if (**text != ',' && **text != '\0')
        return false;
    *text += **text == ',';
    return true;
}

#define DOMAINS_SHOWN_MAX 8
#define DOMAIN_END_BYTES sizeof ",18446744073709551615-18446744073709551615-18446744073709551615"

/* false: not a GTID list, or one of more domains than are shown. */
static bool read_ends(const char *position, struct domain_end ends[DOMAINS_SHOWN_MAX], unsigned *count)
{
    *count = 0;
    while (*position) {
        struct domain_end item;
        unsigned i = 0;
        if (!read_item(&position, &item))
            return false;
        while (i < *count && ends[i].domain != item.domain)
            i++;
        if (i == DOMAINS_SHOWN_MAX)
            return false;
        if (i == *count)
            ends[(*count)++] = item;
        else if (item.sequence > ends[i].sequence)
            ends[i] = item;
    }
    return true;
}

#define UUID_BYTES 36 /* 8-4-4-4-12 */
#define UUID_SHOWN 8

static bool is_uuid(const char *text)
{
    for (unsigned i = 0; i < UUID_BYTES; i++)
        if (i == 8 || i == 13 || i == 18 || i == 23 ? text[i] != '-' : !isxdigit((unsigned char)text[i]))
            return false;
    return text[UUID_BYTES] == ':';
}

/* A GTID set's "uuid:1-5:7-9,..." as "the uuid's beginning:9,..."; false: something else. */
static bool shorten_set(const char *position, char *text, size_t size)
{
    size_t used = 0;

    text[0] = '\0';
    for (const char *item = position; *item;) {
        size_t length = strcspn(item, ","), last = length;
        if (!is_uuid(item))
            return false;
        while (last > UUID_BYTES && isdigit((unsigned char)item[last - 1]))
            last--;
        if (used < size)
            used += (size_t)snprintf(text + used, size - used, "%s%.*s:%.*s", used ? "," : "", UUID_SHOWN,
                                     item, (int)(length - last), item + last);
        item += length + (item[length] == ',');
    }
    return position[0] != '\0';
}

void status_short_position(const char *position, char *text, size_t size)
{
    struct domain_end ends[DOMAINS_SHOWN_MAX];
    char whole[DOMAINS_SHOWN_MAX * DOMAIN_END_BYTES] = "-";
    unsigned count;
    size_t used = 0;

    if (read_ends(position, ends, &count)) {
        for (unsigned i = 0; i < count; i++)
            used += (size_t)snprintf(whole + used, sizeof whole - used, "%s%lu-%lu-%llu", i ? "," : "",
                                     ends[i].domain, ends[i].server, ends[i].sequence);
    } else if (strchr(position, '@') && strchr(position, ',')) {
        snprintf(whole, sizeof whole, "%s", strrchr(position, ',') + 1);
    } else if (!shorten_set(position, whole, sizeof whole)) {
        snprintf(whole, sizeof whole, "%s", position);
    }
    if (snprintf(text, size, "%s", whole) >= (int)size)
        memcpy(text + size - 4, "...", 4);
}

void status_moving_position(const Mha__StatusReply *status, const char *position, char *text, size_t size)
{
    const char *record =
        status->state && status->state->primary ? status->state->primary->epoch_position : "";
    size_t source = strcspn(record, "-") + 1; /* the domain, or the beginning of the UUID */
    char whole[DOMAINS_SHOWN_MAX * DOMAIN_END_BYTES], *rest;

    status_short_position(position, text, size);
    status_short_position(position, whole, sizeof whole);
    if (strlen(whole) < size)
        return;
    for (const char *item = strtok_r(whole, ",", &rest); item; item = strtok_r(NULL, ",", &rest))
        if (strncmp(item, record, is_uuid(record) ? UUID_SHOWN : source) == 0)
            snprintf(text, size, "%s,...", item);
}

bool request_is_read_only(const Mha__ControlRequest *request)
{
    return request->body_case == MHA__CONTROL_REQUEST__BODY_STATUS ||
           request->body_case == MHA__CONTROL_REQUEST__BODY_WATCH ||
           request->body_case == MHA__CONTROL_REQUEST__BODY_CHECK ||
           request->body_case == MHA__CONTROL_REQUEST__BODY_VERSION ||
           (request->body_case == MHA__CONTROL_REQUEST__BODY_JOBS && request->jobs &&
            jobs_request_only_reads(request->jobs));
}
