#include "jobs/try/trials.h"

#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/status/addresses.h"
#include "common/status/status.h"
#include "jobs/queue/memory.h"
#include "jobs/try/passage.h"

#define AGAIN_US 2000000u /* after a failure, or when an application has been refused */
#define WAIT_US 5000000u  /* at least */
#define WAIT_ELECTIONS 2
#define LOOK_US 250000u
#define BARE_CLIENT QUEUE_CLIENTS_MAX /* the port's trials have higher numbers */

static const struct {
    const char *cause, *remedy;
} refusals[] = {
    [PORT_REFUSED_NOTHING] =
        {"", "journalctl -u mha4rdb-jobs   (on that host; check its firewall and the certificate too)"},
    [PORT_REFUSED_CONNECTION] = {": all connections are in use",
                                 "close idle clients, or raise max_connections in jobs.conf"},
    [PORT_REFUSED_DRAINING] = {": the host has had SIGUSR1",
                               "systemctl restart mha4rdb-jobs   (on that host)"},
    [PORT_REFUSED_ROOM] = {": the queue is full", "let the workers catch up"},
    [PORT_REFUSED_TUBE] = {": there are 10,000 tubes, and no new one can be made",
                           "mhactl job list   (a tube goes once it has no job and no client)"},
};

struct trial {
    struct passage passage;
    bool under_way;
    uint64_t began_us, ended_us; /* of the last one */
};

struct trials {
    struct jobs_cluster *cluster;
    struct member *member;
    struct port *port;
    struct event *work;
    SSL_CTX *tls;
    struct trial own, primarys;
    struct ip_address own_address, primarys_address; /* family 0: there is none to try */
    uint64_t look_us;
    bool hurried;
};

/* ---- where to try ---- */

/* Only a virtual one can be. */
static bool is_elsewhere(const Mha__StatusReply *status, const char *host)
{
    struct status_address addresses[STATUS_ADDRESSES_MAX];

    for (unsigned i = status_addresses(status, addresses); i-- > 0;)
        if (ip_host_equal(addresses[i].address, host))
            return !addresses[i].holder || !addresses[i].holder->self;
    return ip_host_equal(status->vip, host) && strcmp(status->vip_holder, status->self) != 0;
}

static bool listens_on_family(const struct port_settings *settings, int family)
{
    struct ip_address address;

    return family == AF_INET || !ip_address_parse(settings->host, &address) || address.family == AF_INET6;
}

static struct ip_address find_own_address(const struct trials *trials, const Mha__StatusReply *status)
{
    const struct port_settings *settings = &trials->cluster->settings->beanstalk;
    struct ip_address address = {0};

    if (!trials->port || is_elsewhere(status, settings->host))
        return address;
    if (!trials->cluster->health.own.access.on_all_addresses)
        ip_address_parse(settings->host, &address);
    else if (is_elsewhere(status, status->vip) || !ip_address_parse(status->vip, &address) ||
             !listens_on_family(settings, address.family))
        ip_address_parse("127.0.0.1", &address);
    return address;
}

/* Nothing is sent. */
static struct ip_address source_towards(const struct ip_address *target)
{
    struct sockaddr_storage address;
    socklen_t size = ip_address_to_socket(target, 1, &address);
    int fd = socket(target->family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool known = fd >= 0 && connect(fd, (struct sockaddr *)&address, size) == 0 &&
                 getsockname(fd, (struct sockaddr *)&address, &size) == 0;

    if (fd >= 0)
        close(fd);
    return ip_address_from_socket(known ? (struct sockaddr *)&address : NULL);
}

/* An address that nobody can reach is a matter for the try of writing. */
static struct ip_address find_primarys_address(const struct trials *trials, const Mha__StatusReply *status)
{
    const struct jobs_cluster *cluster = trials->cluster;
    const Mha__NodeStatus *primary = status_primary(status);
    const struct access *access =
        &health_report_named(&cluster->health, primary ? primary->name : "")->access;
    const struct access *own = &cluster->health.own.access;
    struct ip_address address = {0}, source;
    char host[GROUP_ADDRESS_BYTES];
    unsigned number;

    if (!primary || primary->self || !status_is_serving(status) || status_switchover(status) ||
        !access->on_all_addresses || strcmp(access->way, own->way) != 0)
        return address;
    if (status->vip[0] && strcmp(status->vip_holder, primary->name) == 0)
        ip_address_parse(status->vip, &address);
    else if (!status->vip[0] && config_parse_address(primary->address, host, sizeof host, &number))
        ip_address_parse(host, &address);
    if (!address.family || !listens_on_family(&cluster->settings->beanstalk, address.family))
        return (struct ip_address){0};
    source = source_towards(&address);
    return access_names(access, &source) ? address : (struct ip_address){0};
}

/* What was tried at another address, or of another primary, says nothing any more. */
static void forget_trial(struct trial *trial, struct try_record *record, uint64_t now_us)
{
    passage_end(&trial->passage);
    *trial = (struct trial){0};
    try_set_due(record, false, now_us);
}

static void look_at_cluster(struct trials *trials, uint64_t now_us)
{
    struct jobs_tried *tried = &trials->cluster->tried;
    const Mha__StatusReply *status = jobs_cluster_status(trials->cluster);
    bool due = status && !health_why_stopped(&trials->cluster->health)[0];
    const char *primary = due && status_primary(status) ? status_primary(status)->name : "";
    struct ip_address none = {0}, own = due ? find_own_address(trials, status) : none,
                      primarys = due ? find_primarys_address(trials, status) : none;

    if (!due || memcmp(&own, &trials->own_address, sizeof own) != 0)
        forget_trial(&trials->own, &tried->own, now_us);
    if (strcmp(primary, tried->primary) != 0 || memcmp(&primarys, &trials->primarys_address, sizeof own) != 0)
        forget_trial(&trials->primarys, &tried->primarys, now_us);
    trials->own_address = own;
    trials->primarys_address = primarys;
    snprintf(tried->primary, sizeof tried->primary, "%s", primary);
    try_set_due(&tried->own, due, now_us);
    try_set_due(&tried->primarys, primarys.family != 0, now_us);
}

/* ---- trying ---- */

/* true: it is to begin now. */
static bool take_turn(struct trial *trial, const struct try_record *record, bool hurried, uint64_t now_us)
{
    uint64_t at_us = hurried || record->failing_since_us ? trial->ended_us + AGAIN_US
                                                         : trial->began_us + try_interval_us(TRY_JOB);

    if (trial->under_way || !record->due_since_us || (trial->began_us && now_us < at_us))
        return false;
    trial->began_us = now_us;
    return trial->under_way = true;
}

/* true: it has just ended. */
static bool watch_trial(const struct trials *trials, struct trial *trial, uint64_t now_us)
{
    uint64_t wait_us = MAX(WAIT_US, WAIT_ELECTIONS * trials->cluster->settings->group.election_us);
    struct passage *passage = &trial->passage;

    if (!trial->under_way)
        return false;
    passage_step(passage);
    if (!passage->over && now_us >= trial->began_us + wait_us && passage->socket) {
        passage_give_up(passage, (unsigned)(wait_us / 1000000));
    } else if (!passage->over && now_us >= trial->began_us + wait_us) {
        snprintf(passage->failure, sizeof passage->failure, "the queue has committed nothing within %u s",
                 (unsigned)(wait_us / 1000000));
        passage->over = true;
    }
    trial->under_way = !passage->over;
    trial->ended_us = now_us;
    return passage->over;
}

static void begin_own_trial(struct trials *trials)
{
    Mha__JobCommand command = MHA__JOB_COMMAND__INIT;

    trials->hurried = false;
    passage_end(&trials->own.passage);
    command.client = BARE_CLIENT;
    if (!trials->own_address.family)
        member_submit(trials->member, &command);
    else
        passage_begin(&trials->own.passage, trials->work,
                      &(struct passage_order){trials->own_address, trials->cluster->settings->beanstalk.port,
                                              trials->port, trials->tls});
}

static void record_trial(struct try_record *record, const struct passage *passage, const char *remedy,
                         uint64_t now_us)
{
    if (passage->failure[0])
        try_fail(record, now_us, remedy, "%s%s", passage->failure, refusals[passage->refusal].cause);
    else
        try_pass(record, now_us);
}

void trials_step(struct trials *trials)
{
    struct jobs_tried *tried = &trials->cluster->tried;
    uint64_t now_us = clock_now_us();

    if (now_us >= trials->look_us) {
        trials->look_us = now_us + LOOK_US;
        look_at_cluster(trials, now_us);
    }
    trials->hurried |= trials->port && port_take_refusals(trials->port);
    if (watch_trial(trials, &trials->own, now_us)) {
        tried->refusal = trials->own.passage.refusal;
        record_trial(&tried->own, &trials->own.passage, refusals[tried->refusal].remedy, now_us);
    }
    if (watch_trial(trials, &trials->primarys, now_us))
        record_trial(&tried->primarys, &trials->primarys.passage,
                     "open that port in the firewall, for the database hosts as for applications", now_us);
    if (member_is_serving(trials->member) && take_turn(&trials->own, &tried->own, trials->hurried, now_us))
        begin_own_trial(trials);
    if (take_turn(&trials->primarys, &tried->primarys, false, now_us))
        passage_begin(&trials->primarys.passage, trials->work,
                      &(struct passage_order){.address = trials->primarys_address,
                                              .number = trials->cluster->settings->beanstalk.port});
}

void trials_replied(struct trials *trials, const struct reply *reply)
{
    if (!trials)
        return;
    if (reply->command->client != BARE_CLIENT && trials->port)
        port_run_trial(trials->port, reply->command);
    else if (!trials->own_address.family)
        trials->own.passage.over = true;
}

struct trials *trials_new(struct jobs_cluster *cluster, struct member *member, struct port *port,
                          struct event *work)
{
    struct trials *trials = memory_or_exit(malloc(sizeof *trials));

    *trials = (struct trials){.cluster = cluster, .member = member, .port = port, .work = work};
    if (port && cluster->settings->beanstalk.tls.certificate[0])
        trials->tls = memory_or_exit(SSL_CTX_new(TLS_client_method()));
    return trials;
}

void trials_free(struct trials *trials)
{
    if (!trials)
        return;
    forget_trial(&trials->own, &trials->cluster->tried.own, 0);
    forget_trial(&trials->primarys, &trials->cluster->tried.primarys, 0);
    SSL_CTX_free(trials->tls);
    free(trials);
}
