#include "jobs/health.h"

#include <ifaddrs.h>
#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/config.h"
#include "jobs/member.h"

#define VALID_US 3000000u

static const struct health_report none;

void health_begin(struct health *health, uint64_t election_us)
{
    *health = (struct health){
        .election_us = election_us, .started_us = clock_now_us(), .served_us = clock_now_us()};
}

void health_note_leader(struct health *health, const char *leader)
{
    snprintf(health->leader, sizeof health->leader, "%s", leader);
    if (!leader[0])
        return;
    health->served_us = clock_now_us();
    if (!health->recovery_ms)
        health->recovery_ms = (health->served_us - health->started_us) / 1000 + 1;
}

static bool is_overdue(const struct health *health)
{
    return clock_now_us() > health->served_us + MEMBER_PATIENCE * health->election_us;
}

const char *health_why_stopped(const struct health *health)
{
    const struct raft_group *group = health->group;

    /* The others' first refusals advise commands, although their leader admits this host within seconds. */
    if (!group_formed(group))
        return is_overdue(health) ? group_forming(group) : "this host is still joining the other members";
    if (group_removed(group)[0])
        return "this host has been removed from the queue's members";
    if (group_cannot_apply(group)[0])
        return group_cannot_apply(group);
    if (!health->leader[0] && group_cannot_store(group)[0])
        return group_cannot_store(group);
    return is_overdue(health) ? "this host has no leader of the queue, or has not caught up with it" : "";
}

static void find_own_addresses(struct health_report *own)
{
    struct ifaddrs *all;

    if (getifaddrs(&all) != 0)
        return;
    own->address_count = 0;
    for (const struct ifaddrs *one = all; one && own->address_count < HEALTH_ADDRESSES_MAX;
         one = one->ifa_next) {
        own->addresses[own->address_count] = ip_address_from_socket(one->ifa_addr);
        own->address_count += ip_address_is_unicast(&own->addresses[own->address_count]);
    }
    freeifaddrs(all);
}

static void take_addresses(struct health_report *report, const Mha__JobHealth *message)
{
    report->address_count = 0;
    for (size_t i = 0; i < message->n_addresses && i < HEALTH_ADDRESSES_MAX; i++)
        if (message->addresses[i].len == 4 || message->addresses[i].len == 16)
            report->addresses[report->address_count++] = ip_address_from_bytes(
                message->addresses[i].len == 4 ? AF_INET : AF_INET6, message->addresses[i].data);
}

bool health_parse_endpoint(const char *endpoint, struct ip_address *out)
{
    char host[GROUP_ADDRESS_BYTES];
    unsigned port;

    return config_parse_address(endpoint, host, sizeof host, &port) && ip_address_parse(host, out);
}

bool health_knows_address(const struct health *health, const struct ip_address *address)
{
    for (unsigned i = 0; i <= GROUP_TOLD_MAX; i++) {
        const struct health_report *report = i < GROUP_TOLD_MAX ? &health->others[i] : &health->own;

        for (unsigned k = 0; k < report->address_count; k++)
            if (ip_address_equal(&report->addresses[k], address))
                return true;
    }
    return false;
}

void health_tell(struct health *health, bool knows_cluster)
{
    const struct raft_group *group = health->group;
    const char *const troubles[][2] = {
        {"cannot store jobs: ", group_cannot_store(group)},
        {"cannot save a snapshot, so its log grows: ", group_cannot_compact(group)},
        {"has stopped: ", group_cannot_apply(group)},
        {"", is_overdue(health) ? "has no leader, or has not caught up with it" : ""}};
    Mha__JobHealth message = MHA__JOB_HEALTH__INIT;
    struct access *access = &health->own.access;
    char networks[JOBS_NETWORKS_MAX][ACCESS_TEXT_BYTES], *allow[JOBS_NETWORKS_MAX];
    ProtobufCBinaryData addresses[HEALTH_ADDRESSES_MAX];
    uint8_t bytes[HEALTH_TROUBLE_BYTES + sizeof networks + 2 * ACCESS_TEXT_BYTES +
                  sizeof health->own.addresses] = {0};

    health->own.trouble[0] = '\0';
    for (size_t i = 0; i < sizeof troubles / sizeof troubles[0] && !health->own.trouble[0]; i++)
        if (troubles[i][1][0])
            snprintf(health->own.trouble, sizeof health->own.trouble, "%s%s", troubles[i][0], troubles[i][1]);
    message.trouble = health->own.trouble;
    message.sends_gauges = true;
    message.knows_cluster = knows_cluster;
    message.port_open = health->own.port_open;
    message.access = access->way;
    message.on_all_addresses = access->on_all_addresses;
    message.allow = allow;
    for (; message.n_allow < access->network_count; message.n_allow++)
        allow[message.n_allow] =
            access_print_network(&access->networks[message.n_allow], networks[message.n_allow]);
    find_own_addresses(&health->own);
    message.addresses = addresses;
    for (struct ip_address *own = health->own.addresses; message.n_addresses < health->own.address_count;
         own++)
        addresses[message.n_addresses++] = (ProtobufCBinaryData){ip_address_size(own), own->bytes};
    health->own.heard_us = clock_now_us();
    if (group_formed(group))
        group_send(health->group, 0, bytes, 1 + mha__job_health__pack(&message, bytes + 1));
}

static void take_access(struct access *access, const Mha__JobHealth *message)
{
    snprintf(access->way, sizeof access->way, "%s", message->access);
    access->on_all_addresses = message->on_all_addresses;
    for (size_t i = 0; i < message->n_allow && i < JOBS_NETWORKS_MAX; i++) {
        struct network *network = &access->networks[access->network_count];

        access->network_count +=
            ip_address_parse_prefix(message->allow[i], &network->address, &network->prefix_length);
    }
}

static Mha__JobHealth *unpack_report(const uint8_t *bytes, size_t size)
{
    return size > 0 && bytes[0] == 0 ? mha__job_health__unpack(NULL, size - 1, bytes + 1) : NULL;
}

/* In the place of that member's last one, or else of the oldest. */
static struct health_report *begin_report(struct health *health, uint64_t from, const char *trouble)
{
    struct health_report *report = &health->others[0];

    for (unsigned i = 1; i < GROUP_TOLD_MAX && report->id != from; i++)
        if (health->others[i].id == from || health->others[i].heard_us < report->heard_us)
            report = &health->others[i];
    *report = (struct health_report){.id = from, .heard_us = clock_now_us()};
    snprintf(report->trouble, sizeof report->trouble, "%s", trouble);
    return report;
}

bool health_take(struct health *health, uint64_t from, const void *data, size_t size)
{
    Mha__JobHealth *message = unpack_report(data, size);
    struct health_report *report;
    bool older;

    if (!message)
        return false;
    older = !message->sends_gauges;
    report = begin_report(health, from, message->trouble);
    report->knows_cluster = message->knows_cluster;
    report->port_open = message->port_open;
    take_access(&report->access, message);
    take_addresses(report, message);
    mha__job_health__free_unpacked(message, NULL);
    return older;
}

void health_take_arbiters(struct health *health, uint64_t from, const void *data, size_t size)
{
    Mha__JobHealth *message = unpack_report(data, size);
    struct health_report *report;
    struct group_member member;

    if (!message)
        return;
    report = begin_report(health, from, message->trouble);
    mha__job_health__free_unpacked(message, NULL);
    for (unsigned i = 0; i < group_member_count(health->group); i++) {
        group_member_at(health->group, i, &member);
        if (member.id == from)
            report->address_count = health_parse_endpoint(member.calls_from, &report->addresses[0]);
    }
}

const struct health_report *health_report_of(const struct health *health, const struct group_member *member)
{
    if (member->self)
        return &health->own;
    for (unsigned i = 0; i < GROUP_TOLD_MAX; i++)
        if (health->others[i].id == member->id && clock_now_us() < health->others[i].heard_us + VALID_US)
            return &health->others[i];
    return &none;
}

const struct health_report *health_report_named(const struct health *health, const char *name)
{
    struct group_member member;

    for (unsigned i = 0; i < group_member_count(health->group); i++) {
        group_member_at(health->group, i, &member);
        if (strcmp(member.name, name) != 0)
            continue;
        return health_report_of(health, &member);
    }
    return &none;
}

const char *health_trouble_of(const struct health *health, const struct group_member *member)
{
    if (member->self) /* that it has stopped is a fault of its own */
        return health_why_stopped(health)[0] ? "" : health->own.trouble;
    return health_report_of(health, member)->trouble;
}
