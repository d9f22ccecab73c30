#include "agent/join/join.h"

#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "agent/api/api.h"
#include "agent/api/requests/table.h"
#include "agent/join/site.h"
#include "agent/join/steps.h"
#include "common/base/clock.h"
#include "common/base/ip_address.h"
#include "common/base/log.h"
#include "common/base/message.h"
#include "common/base/timer.h"
#include "common/net/invitation.h"
#include "common/net/service_call.h"

#define FORWARD_TIMEOUT_US 3000000u
#define USUAL_PORT 7420

/* One code. */
struct invited {
    struct join *join;
    struct net_group *group; /* NULL: a free slot */
    struct admission admission;
};

/* A host that waits for the leader's word. */
struct entering {
    LIST_ENTRY(entering) entry;
    const struct invited *invited;
    struct net_conn *conn;           /* NULL: gone */
    char text[ADMISSION_TEXT_BYTES]; /* its answer if the leader agrees */
};

struct join {
    struct agent *agent;
    struct forwards *forwards;
    struct checks *checks;
    struct timer *timer; /* the next code that is to be forgotten */
    struct invited invited[JOIN_CODES_MAX];
    struct service_calls service_calls;
    LIST_HEAD(entering_list, entering) entering;
};

/* ---- the codes ---- */

static void end_code(struct join *join, struct invited *invited)
{
    struct entering *entering;

    LIST_FOREACH(entering, &join->entering, entry)
    {
        if (entering->invited == invited)
            entering->conn = NULL; /* which ends without a callback */
    }
    net_group_free(invited->group);
    invited->group = NULL;
}

static void forget_old(void *context)
{
    struct join *join = context;
    uint64_t now_us = clock_now_us(), next_us = 0;

    for (unsigned i = 0; i < JOIN_CODES_MAX; i++) {
        struct invited *invited = &join->invited[i];
        uint64_t end_us = admission_end_us(&invited->admission);
        if (!invited->group)
            continue;
        if (now_us >= end_us) {
            end_code(join, invited);
        } else if (next_us == 0 || end_us < next_us) {
            next_us = end_us;
        }
    }
    timer_set(join->timer, next_us);
}

/* A free one, or the oldest that no host can use any more. */
static struct invited *find_slot(struct join *join)
{
    uint64_t now_us = clock_now_us();
    struct invited *oldest = NULL;

    for (unsigned i = 0; i < JOIN_CODES_MAX; i++) {
        struct invited *invited = &join->invited[i];
        if (!invited->group)
            return invited;
        if (now_us >= invited->admission.begun_us + ADMISSION_VALID_US &&
            (!oldest || invited->admission.begun_us < oldest->admission.begun_us))
            oldest = invited;
    }
    if (oldest)
        end_code(join, oldest);
    return oldest;
}

/* ---- questions ---- */

static void answer_and_close(struct net_conn *conn, Mha__JoinReply *reply)
{
    size_t size;
    uint8_t *bytes = message_pack(&reply->base, &size);

    if (bytes) {
        net_conn_send(conn, bytes, size);
        OPENSSL_cleanse(bytes, size);
    }
    free(bytes);
    net_conn_close(conn);
}

static void answer_text(struct net_conn *conn, const char *error, bool again)
{
    Mha__JoinReply reply = MHA__JOIN_REPLY__INIT;

    reply.error = (char *)error;
    reply.again = again;
    answer_and_close(conn, &reply);
}

/* Neither key alone is sure to reach every member then. */
static bool key_is_being_replaced(const struct agent *agent)
{
    return group_keyring(agent->group)->count > 1;
}

/* By its last report; failing that, it is assumed to be set up like this node. */
static void describe_namesake(const struct agent *agent, const struct group_member *namesake,
                              char host[GROUP_ADDRESS_BYTES], Mha__JoinReply *reply)
{
    const struct policy_node *node = policy_find_named(&agent->step.input, namesake->name);
    unsigned port;

    if (node && node->report) {
        reply->namesake_host = node->report->database_host;
        reply->namesake_port = node->report->database_port;
    } else if (config_parse_address(namesake->address, host, GROUP_ADDRESS_BYTES, &port)) {
        reply->namesake_host = host;
        reply->namesake_port = agent->settings->database.port;
    }
}

/* A file that listed both the host and such a predecessor might have two arbiters, or one address twice. */
static void leave_out_node(Mha__JoinReply *reply, const char *name)
{
    size_t kept = 0;

    for (size_t i = 0; i < reply->n_nodes; i++)
        if (strcmp(reply->nodes[i]->name, name) != 0)
            reply->nodes[kept++] = reply->nodes[i];
    reply->n_nodes = kept;
}

static void give_settings(const struct invited *invited, struct net_conn *conn,
                          const struct admission_cluster *cluster, const Mha__JoinRequest *asked)
{
    const struct admission *admission = &invited->admission;
    const struct admission_place place = admission_find_place(admission, cluster, asked);
    Mha__JoinReply reply = MHA__JOIN_REPLY__INIT;
    struct join_settings *settings;

    if (key_is_being_replaced(invited->join->agent)) { /* the code is older than that */
        answer_text(conn,
                    "the cluster's key is being replaced; run `mhactl key finish` or `mhactl key cancel` on "
                    "the host that gave the code, and join again",
                    false);
        return;
    }
    settings = join_settings_new(invited->join->agent, admission, cluster, asked, &reply);
    if (!settings) {
        answer_text(conn, "the agent is out of memory", true);
        return;
    }
    if (reply.error[0]) {
        answer_text(conn, reply.error, reply.again);
    } else {
        bool queue_only = invited->join->agent->settings->database.kind->queue_only;

        log_notice("%s (%s) gets the %s key%s, by a code for %s", admission->name, admission->host,
                   admission_gives_full_key(admission, cluster, asked) ? "cluster's" : "arbiter's",
                   admission->arbiter || queue_only ? "" : " and passwords",
                   admission->arbiter ? "an arbiter"
                   : queue_only       ? "a queue host"
                                      : "a database host");
        reply.replaces = (char *)admission->replaces;
        char host[GROUP_ADDRESS_BYTES];
        if (place.predecessor && !place.predecessor->arbiter && !admission->arbiter &&
            strcmp(admission->replaces, admission->name) == 0)
            describe_namesake(invited->join->agent, place.predecessor, host, &reply);
        if (place.predecessor_first)
            leave_out_node(&reply, admission->replaces);
        answer_and_close(conn, &reply);
    }
    join_settings_free(settings);
}

static void on_leader_answered(void *context, const Mha__ControlReply *reply)
{
    struct entering *entering = context;

    /* Done or not, it asks again until it is a member. */
    if (entering->conn) {
        net_conn_set_user(entering->conn, NULL);
        answer_text(entering->conn,
                    !reply            ? "the cluster's leader did not respond"
                    : reply->error[0] ? reply->error
                                      : entering->text,
                    true);
    }
    LIST_REMOVE(entering, entry);
    free(entering);
}

static void begin_waiting(struct entering *entering, const struct invited *invited, struct net_conn *conn)
{
    entering->invited = invited;
    entering->conn = conn;
    LIST_INSERT_HEAD(&invited->join->entering, entering, entry);
    net_conn_set_user(conn, entering);
}

/* `answered` gets the result as its context. NULL: it could not be sent. */
static struct entering *forward_for_host(const struct invited *invited, struct net_conn *conn, uint64_t to,
                                         Mha__ControlRequest *request, forward_answered answered)
{
    struct join *join = invited->join;
    struct entering *entering = calloc(1, sizeof *entering);

    if (!entering || !forward_send(join->forwards, to, request, FORWARD_TIMEOUT_US, answered, entering)) {
        free(entering);
        return NULL;
    }
    begin_waiting(entering, invited, conn);
    return entering;
}

static void ask_leader(const struct invited *invited, struct net_conn *conn, struct join_next *next)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    struct join *join = invited->join;
    struct agent *agent = join->agent;
    struct proposal proposal;

    request.body_case = MHA__CONTROL_REQUEST__BODY_MEMBER;
    request.member = &next->change;
    if (agent->raft.role == RAFT_LEADER) {
        request_accept(&request_member, agent, &request, &proposal);
        answer_text(conn, proposal.error[0] ? proposal.error : next->text, true);
        return;
    }
    struct entering *entering =
        agent->raft.leader ? forward_for_host(invited, conn, agent->raft.leader, &request, on_leader_answered)
                           : NULL;
    if (entering)
        memcpy(entering->text, next->text, sizeof entering->text);
    else
        answer_text(conn, "no leader of the cluster is reachable; see mhactl status there", true);
}

static void carry_out_step(const struct invited *invited, struct net_conn *conn, struct join_next *next)
{
    Mha__JoinReply reply = MHA__JOIN_REPLY__INIT;

    reply.member = true;
    if (next->what == JOIN_NEXT_DONE)
        answer_and_close(conn, &reply);
    else if (next->what == JOIN_NEXT_CHANGE)
        ask_leader(invited, conn, next);
    else
        answer_text(conn, next->text, next->what == JOIN_NEXT_WAIT);
}

static void admit_host(const struct invited *invited, struct net_conn *conn,
                       const struct admission_cluster *cluster, const Mha__JoinRequest *asked)
{
    struct group_non_member seen[GROUP_NON_MEMBERS_MAX];
    unsigned count = group_non_members(invited->join->agent->group, seen, GROUP_NON_MEMBERS_MAX);
    struct join_next next;
    bool presented = false;

    for (unsigned i = 0; i < count; i++)
        presented |= strcmp(seen[i].name, asked->name) == 0 && strcmp(seen[i].address, asked->address) == 0 &&
                     seen[i].arbiter == asked->arbiter;
    join_next_to_enter(&invited->admission, cluster, asked, presented, clock_now_us(), &next);
    carry_out_step(invited, conn, &next);
}

static void take_over_member(const struct invited *invited, struct net_conn *conn,
                             const struct admission_cluster *cluster, const Mha__JoinRequest *asked)
{
    struct agent *agent = invited->join->agent;
    Mha__StatusReply *status = api_status_make(agent, 0);
    struct join_next next = {.what = JOIN_NEXT_WAIT, .text = "the members are being changed"};

    if (!status) {
        answer_text(conn, "the agent is out of memory", true);
        return;
    }
    if (group_settled(agent->group))
        join_next_to_take_over(&invited->admission, cluster, asked, status, &next);
    api_status_free(status);
    carry_out_step(invited, conn, &next);
}

static void answer_configuration(struct net_conn *conn, const Mha__ControlReply *read)
{
    Mha__JoinReply reply = MHA__JOIN_REPLY__INIT;

    reply.error = read ? read->error : (char *)"the primary's agent did not respond";
    reply.again = reply.error[0] != '\0';
    if (read)
        reply.configuration = read->configuration;
    answer_and_close(conn, &reply);
}

static void on_configuration(void *context, const Mha__ControlReply *reply)
{
    struct entering *entering = context;

    if (entering->conn) {
        net_conn_set_user(entering->conn, NULL);
        answer_configuration(entering->conn, reply);
    }
    LIST_REMOVE(entering, entry);
    free(entering);
}

/* 0: it is this node, or cannot be reached; the new host may be its replacement. */
static uint64_t other_primary(struct agent *agent)
{
    const struct policy_input *input = &agent->step.input;

    agent_gather(agent);
    for (unsigned i = 0; i < input->node_count; i++)
        if (input->nodes[i].id == agent->state.primary.node && !input->nodes[i].self &&
            policy_node_reachable(input, &input->nodes[i]))
            return input->nodes[i].id;
    return 0;
}

static void give_configuration(const struct invited *invited, struct net_conn *conn)
{
    struct join *join = invited->join;
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    Mha__CheckRequest check = MHA__CHECK_REQUEST__INIT;
    Mha__ControlReply own = MHA__CONTROL_REPLY__INIT;
    uint64_t primary = other_primary(join->agent);

    check.local = check.regular = check.configuration = true;
    request.body_case = MHA__CONTROL_REQUEST__BODY_CHECK;
    request.check = &check;
    if (!primary) {
        checks_configuration(join->checks, &own);
        answer_configuration(conn, &own);
    } else if (!forward_for_host(invited, conn, primary, &request, on_configuration)) {
        answer_configuration(conn, NULL);
    }
}

static void on_offers(void *context, Mha__ServicesReply *offered)
{
    Mha__JoinReply reply = MHA__JOIN_REPLY__INIT;
    struct entering *entering = context;

    reply.gives_services = true; /* a frame must not be empty */
    reply.error = offered->error;
    reply.n_offers = offered->n_offers;
    reply.offers = offered->offers;
    if (entering->conn) {
        net_conn_set_user(entering->conn, NULL);
        answer_and_close(entering->conn, &reply);
    }
    LIST_REMOVE(entering, entry);
    free(entering);
}

/* The code, and not the host, says whether it is an arbiter, which gets no service that has a secret. */
static void give_services(const struct invited *invited, struct net_conn *conn)
{
    Mha__ServicesRequest request = MHA__SERVICES_REQUEST__INIT;
    struct entering *entering = calloc(1, sizeof *entering);
    struct join *join = invited->join;

    if (!entering) {
        answer_text(conn, "the agent is out of memory", true);
        return;
    }
    request.cluster = (char *)join->agent->settings->group.cluster;
    request.for_arbiter = invited->admission.arbiter;
    begin_waiting(entering, invited, conn);
    service_call(&join->service_calls, join->agent->base, &request, on_offers, entering);
}

static struct admission_cluster describe_cluster(struct agent *agent,
                                                 struct group_member members[GROUP_TOLD_MAX])
{
    const struct db_kind *kind = agent->settings->database.kind;
    const struct vip_settings *vips = &agent->settings->vips;
    struct admission_cluster cluster = {.self = agent->settings->group.node,
                                        .server_kind = kind->mariadb ? "mariadb" : kind->name,
                                        .galera = kind->galera,
                                        .queue_only = kind->queue_only,
                                        .new_vips = vips->additional.count || vips->readers.count ||
                                                    strchr(agent->settings->vip_address, ':'),
                                        .verifies = agent->settings->database.replication_ca_file[0],
                                        .accounts_per_node =
                                            db_distinguishes_nodes(&agent->settings->database),
                                        .data_max = AGENT_DATA_NODES_MAX,
                                        .level = agent->state.level,
                                        .primary = agent->state.primary.node,
                                        .count = group_member_count(agent->group),
                                        .members = members};

    agent_gather(agent);
    for (unsigned i = 0; i < cluster.count; i++) {
        group_member_at(agent->group, i, &members[i]);
        if (!members[i].site)
            members[i].site = placements_find(&agent->state.placements, members[i].name);
        cluster.arbiter_key |= members[i].arbiter && members[i].calls &&
                               !group_member_has_full_key(agent->group, members[i].name);
    }
    return cluster;
}

static void take_question(struct invited *invited, struct net_conn *conn, const Mha__JoinRequest *asked)
{
    struct group_member members[GROUP_TOLD_MAX];
    const struct admission_cluster cluster = describe_cluster(invited->join->agent, members);
    struct admission *admission = &invited->admission;
    char error[ADMISSION_TEXT_BYTES];

    if (!admission_judge(admission, &cluster, asked, net_conn_peer_address(conn), clock_now_us(), error)) {
        log_warning("%s presented an invitation code and was refused: %s", net_conn_peer_address(conn),
                    error);
        /* A namesake that has just lost power still looks alive. */
        struct group_member namesake;
        answer_text(conn, error,
                    asked->step == MHA__JOIN_STEP__JOIN_STEP_SETTINGS &&
                        agent_member_named(invited->join->agent, asked->name, &namesake) && !namesake.self &&
                        strcmp(namesake.address, asked->address) != 0);
    } else if (asked->step == MHA__JOIN_STEP__JOIN_STEP_SETTINGS) {
        give_settings(invited, conn, &cluster, asked);
    } else if (asked->step == MHA__JOIN_STEP__JOIN_STEP_ENTER) {
        admit_host(invited, conn, &cluster, asked);
    } else if (asked->step == MHA__JOIN_STEP__JOIN_STEP_TAKE_OVER) {
        take_over_member(invited, conn, &cluster, asked);
    } else if (asked->step == MHA__JOIN_STEP__JOIN_STEP_CONFIGURATION && !invited->admission.arbiter) {
        give_configuration(invited, conn);
    } else if (asked->step == MHA__JOIN_STEP__JOIN_STEP_SERVICES) {
        give_services(invited, conn);
    } else {
        answer_text(conn, "this version does not know the request; install the same version on both hosts",
                    false);
    }
}

/* ---- connections ---- */

static void on_accepted(void *context, struct net_conn *conn)
{
    (void)context;
    net_conn_set_user(conn, NULL);
}

static void on_frame(void *context, struct net_conn *conn, const uint8_t *data, size_t size)
{
    struct invited *invited = context;
    Mha__JoinRequest *asked =
        size <= JOIN_REQUEST_BYTES_MAX ? mha__join_request__unpack(NULL, size, data) : NULL;

    if (net_conn_user(conn)) { /* it waits for an answer: one question is all */
        mha__join_request__free_unpacked(asked, NULL);
        return;
    }
    if (!asked)
        answer_text(conn, "the request cannot be read; install the same version on both hosts", false);
    else
        take_question(invited, conn, asked);
    mha__join_request__free_unpacked(asked, NULL);
}

static void on_closed(void *context, struct net_conn *conn, const char *why)
{
    struct entering *entering = net_conn_user(conn);

    (void)context;
    (void)why;
    if (entering)
        entering->conn = NULL;
}

/* ---- for the control socket ---- */

static void describe_address(const struct agent *agent, char *out, size_t size)
{
    const struct group_settings *group = &agent->settings->group;
    char host[GROUP_ADDRESS_BYTES];
    unsigned port;

    for (unsigned i = 0; i < group->node_count; i++)
        if (strcmp(group->nodes[i].name, group->node) == 0)
            snprintf(out, size, "%s", group->nodes[i].address);
    if (config_parse_address(out, host, sizeof host, &port) && port == USUAL_PORT)
        snprintf(out, size, "%s", host);
}

static enum error_code open_code(struct invited *invited, char text[INVITATION_TEXT_BYTES], struct error *err)
{
    static const struct net_callbacks callbacks = {
        .accepted = on_accepted, .frame = on_frame, .closed = on_closed};
    uint8_t code[INVITATION_BYTES], key[NET_KEY_BYTES];
    char identity[NET_CLUSTER_BYTES];
    enum error_code failed;

    TRY(invitation_new(code, err));
    invitation_write(code, text);
    invitation_derive(code, identity, key);
    failed =
        net_group_new(invited->join->agent->net, identity, key, &callbacks, invited, &invited->group, err);
    OPENSSL_cleanse(code, sizeof code);
    OPENSSL_cleanse(key, sizeof key);
    return failed;
}

/* The invitation points into `sites` and the cluster's members. */
static void describe_sites(const struct admission *admission, const struct admission_cluster *cluster,
                           char sites[JOIN_SITES_BYTES], Mha__Invitation *out)
{
    join_list_sites(cluster, sites);
    out->sites = sites;
    for (unsigned i = 0; i < cluster->count; i++) {
        const struct site *site = join_inherited_site(&cluster->members[i], admission->arbiter);

        if (strcmp(cluster->members[i].name, admission->replaces) != 0)
            continue;
        out->site = (char *)site->name;
        out->distant = site->distant;
    }
}

void join_invite(struct join *join, const struct requester *requester, const Mha__InviteRequest *asked)
{
    struct agent *agent = join->agent;
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;
    Mha__Invitation invitation = MHA__INVITATION__INIT;
    char text[INVITATION_TEXT_BYTES], address[GROUP_ADDRESS_BYTES] = "";
    struct admission admission = {
        .arbiter = asked->arbiter, .full_key = asked->full_key, .begun_us = clock_now_us()};
    struct group_member members[GROUP_TOLD_MAX];
    const struct admission_cluster cluster = describe_cluster(agent, members);
    char error[ADMISSION_TEXT_BYTES], sites[JOIN_SITES_BYTES];
    struct invited *invited;
    struct error err;

    if (!group_formed(agent->group)) {
        requester_reply_text(agent, requester, group_forming(agent->group), "");
        return;
    }
    if (key_is_being_replaced(agent)) {
        requester_reply_text(
            agent, requester,
            "the cluster's key is being replaced; run `mhactl key finish` or `mhactl key cancel` here first",
            "");
        return;
    }
    if (group_removed(agent->group)[0]) {
        requester_reply_text(agent, requester, group_removed(agent->group), "");
        return;
    }
    if (asked->replace[0] && !admission_replace(&admission, &cluster, asked->replace, error)) {
        requester_reply_text(agent, requester, error, "");
        return;
    }
    describe_address(agent, address, sizeof address);
    if (cluster.queue_only && ip_host_is_loopback(address)) {
        requester_reply_text(
            agent, requester,
            SPRINTF("no other host can reach this cluster at %s; let the workers finish its jobs, "
                    "run `mhactl leave`, and set it up again with --address or --vip",
                    address),
            "");
        return;
    }
    invited = find_slot(join);
    if (!invited) {
        requester_reply_text(agent, requester, "too many codes are in use; they expire after 15 minutes", "");
        return;
    }
    invited->join = join;
    invited->admission = admission;
    if (open_code(invited, text, &err) != ERR_OK) {
        requester_reply_text(agent, requester, err.text, "");
        return;
    }
    forget_old(join); /* sets the timer */
    describe_sites(&admission, &cluster, sites, &invitation);
    invitation.code = text;
    invitation.replaces = admission.replaces;
    invitation.no_database = cluster.queue_only;
    invitation.address = address;
    invitation.valid_s = ADMISSION_VALID_US / 1000000;
    reply.invitation = &invitation;
    requester_reply(agent, requester, &reply);
    OPENSSL_cleanse(text, sizeof text);
}

/* ---- life ---- */

struct join *join_new(struct agent *agent, struct forwards *forwards, struct checks *checks)
{
    struct join *join = calloc(1, sizeof *join);

    if (!join)
        return NULL;
    join->agent = agent;
    join->forwards = forwards;
    join->checks = checks;
    LIST_INIT(&join->entering);
    join->timer = timer_new(agent->base, forget_old, join);
    if (join->timer)
        return join;
    free(join);
    return NULL;
}

void join_free(struct join *join)
{
    if (!join)
        return;
    service_calls_stop(&join->service_calls);
    while (!LIST_EMPTY(&join->entering)) {
        struct entering *entering = LIST_FIRST(&join->entering);
        forward_forget(join->forwards, entering);
        LIST_REMOVE(entering, entry);
        free(entering);
    }
    for (unsigned i = 0; i < JOIN_CODES_MAX; i++)
        net_group_free(join->invited[i].group);
    timer_free(join->timer);
    free(join);
}
