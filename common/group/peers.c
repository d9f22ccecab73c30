/* The other members. Each has our link to it, for what we send, and its link to us, for what it sends. The
 * first frame of either is a greeting (Hello) and its answer; nothing else goes before both fit. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/group/formation.h"
#include "common/group/rights.h"

struct peer *peers_by_name(struct raft_group *group, const char *name)
{
    for (unsigned i = 0; i < group->peer_count && name[0] != '\0'; i++)
        if (strcmp(group->peers[i].name, name) == 0)
            return &group->peers[i];
    return NULL;
}

struct peer *peers_by_id(struct raft_group *group, uint64_t id)
{
    for (unsigned i = 0; i < group->peer_count && id != 0; i++)
        if (group->peers[i].id == id)
            return &group->peers[i];
    return NULL;
}

bool peers_connected(const struct peer *peer)
{
    return peer->welcomed && net_link_up(peer->link);
}

const char *peers_trouble(const struct peer *peer)
{
    if (peers_connected(peer))
        return "";
    if (peer->trouble[0] != '\0')
        return peer->trouble;
    return net_link_up(peer->link) ? "connected, waiting for its greeting" : net_link_trouble(peer->link);
}

bool peers_send(struct raft_group *group, uint64_t to, const struct wire_bytes *bytes)
{
    struct peer *peer = peers_by_id(group, to);

    return peer && peers_connected(peer) && net_link_send(peer->link, bytes->data, bytes->size);
}

static void note_greeting(struct peer *peer, const struct wire_hello *hello)
{
    peer->takes_no_arbiter_key = !hello->knows_arbiter_key;
    peer->has_greeted = true;
    peer->site = hello->site;
    if (!group_name_valid(peer->site.name)) /* it is shown to people */
        peer->site = (struct site){0};
}

static void learn_membership(struct raft_group *group, const struct wire_hello *hello, bool limited)
{
    if (hello->formed && (!limited || rights_may_found(group, &hello->membership)))
        formation_learn(group, hello->name, &hello->membership);
}

/* ---- our link ---- */

static void set_trouble(struct peer *peer, const char *why)
{
    if (strcmp(peer->trouble, why) != 0) {
        snprintf(peer->trouble, sizeof peer->trouble, "%s", why);
        log_warning("cluster \"%s\": no connection with %s (%s): %s", peer->group->cluster, peer->name,
                    peer->address, why);
    }
    engine_note_change(peer->group);
}

static void on_link_up(void *context, struct net_link *link)
{
    struct peer *peer = net_link_user(link);
    struct wire_bytes bytes;

    (void)context;
    peer->welcomed = false;
    if (!greeting_pack(peer->group, peer->name, "", &bytes)) {
        net_link_reset(link);
        return;
    }
    net_link_send(link, bytes.data, bytes.size);
    free(bytes.data);
}

static void refuse_answer(struct peer *peer, const char *why)
{
    set_trouble(peer, why);
    net_link_reset(peer->link);
}

static void on_answer(struct peer *peer, const struct wire_hello *hello)
{
    struct raft_group *group = peer->group;
    bool limited = rights_are_limited(group, net_link_by_arbiter_key(peer->link));
    char why[WIRE_REFUSED_BYTES];

    if (generation_follow(group, hello, limited))
        return;
    greeting_judge(group, hello, limited, why);
    peer->without_us_index = limited ? 0 : greeting_lacks_us(group, hello);
    if (why[0] == '\0' && strcmp(hello->name, peer->name) != 0)
        snprintf(why, sizeof why, "%s responds there; correct its address in `nodes`", hello->name);
    /* Our own judgement first: it names the remedy from this side. */
    if (why[0] != '\0' || hello->refused[0] != '\0') {
        refuse_answer(peer, why[0] ? why : hello->refused);
        return;
    }
    peer->welcomed = true;
    peer->has_arbiter_key |= limited;
    note_greeting(peer, hello);
    addresses_confirm(peer);
    peer->unformed = !hello->formed;
    peer->heard_us = clock_now_us();
    peer->trouble[0] = '\0';
    if (!group->formed)
        peer->id = hello->id;
    log_info("cluster \"%s\": connected with %s (%s)", group->cluster, peer->name, peer->address);
    learn_membership(group, hello, limited);
    formation_try(group);
    engine_note_change(group);
}

static void on_link_frame(void *context, struct net_link *link, const uint8_t *data, size_t size)
{
    struct peer *peer = net_link_user(link);
    struct wire_frame frame;
    struct error err;

    (void)context;
    if (peer->group->failed)
        return;
    if (wire_unpack_frame(data, size, &frame, &err) != ERR_OK) {
        refuse_answer(peer, err.text);
        return;
    }
    if (frame.kind != WIRE_HELLO || peer->welcomed)
        refuse_answer(peer,
                      "it sent an unexpected response to our greeting; is its version the same as ours?");
    else
        on_answer(peer, &frame.hello);
    wire_free_frame(&frame);
}

static void on_link_down(void *context, struct net_link *link, const char *why)
{
    struct peer *peer = net_link_user(link);

    (void)context;
    if (peer->welcomed) {
        log_notice("cluster \"%s\": lost %s (%s): %s", peer->group->cluster, peer->name, peer->address, why);
        peer->changed_us = clock_now_us();
    }
    peer->welcomed = false;
    engine_note_change(peer->group);
}

/* ---- its link to us ---- */

static void on_accepted(void *context, struct net_conn *conn)
{
    (void)context;
    net_conn_set_user(conn, NULL); /* until its greeting */
}

static void on_greeting(struct raft_group *group, struct net_conn *conn, const struct wire_hello *hello)
{
    struct wire_bytes bytes;
    struct peer *peer;
    const struct net_keys *keys = net_conn_keys(conn);
    bool limited = rights_are_limited(group, net_conn_by_arbiter_key(conn));
    char why[WIRE_REFUSED_BYTES];

    if (generation_follow(group, hello, limited) && group->failed)
        return;
    greeting_judge(group, hello, limited, why);
    if (why[0] == '\0' && strcmp(hello->to, group->name) != 0)
        snprintf(why, sizeof why,
                 "%s expects \"%s\" at this address, but this is %s; correct the address there", hello->name,
                 hello->to, group->name);
    if (why[0] == '\0') /* before our answer, which then says that we are formed */
        learn_membership(group, hello, limited);
    peer = peers_by_name(group, hello->name);
    if (group->failed)
        return;
    if (why[0] == '\0' && !peer)
        snprintf(why, sizeof why, "%s is not a member", hello->name);
    if (greeting_pack(group, "", why, &bytes)) {
        net_conn_send(conn, bytes.data, bytes.size);
        free(bytes.data);
    }
    if (why[0] != '\0') {
        refusals_log(&group->refusals, clock_now_us(), net_conn_peer_address(conn), why);
        net_conn_close(conn);
        return;
    }
    if (peer->conn) {
        net_conn_set_user(peer->conn, NULL);
        net_conn_close(peer->conn); /* an older one, from before it dialled again */
    }
    peer->conn = conn;
    peer->generation = hello->membership.generation;
    peer->has_arbiter_key = limited;
    for (unsigned i = 0; i < keys->count; i++)
        peer->has_arbiter_key |= keys->for_arbiter[i];
    note_greeting(peer, hello);
    peer->changed_us = clock_now_us();
    addresses_announce(peer, hello->address);
    rotation_take(peer, NULL);
    group->sealing_key = 0; /* it may have had other keys in between */
    peer->heard_us = clock_now_us();
    net_conn_set_user(conn, peer);
    net_link_hurry(peer->link);
    engine_note_change(group);
}

static void pass_message(const struct peer *peer, bool limited, const uint8_t *data, size_t size)
{
    const struct raft_group *group = peer->group;
    void (*take)(void *, uint64_t, const void *, size_t) =
        limited || peer->arbiter ? group->callbacks.arbiter_message : group->callbacks.message;

    if (group->formed && peer->id != 0 && take)
        take(group->context, peer->id, data, size);
}

static void on_member_frame(struct peer *peer, const struct net_conn *conn, struct wire_frame *frame)
{
    struct raft_group *group = peer->group;
    bool limited = rights_are_limited(group, net_conn_by_arbiter_key(conn));
    const char *why_not = rights_judge_frame(peer, limited, frame);

    if (why_not) {
        refusals_log(&group->refusals, clock_now_us(), net_conn_peer_address(conn), why_not);
        return;
    }
    if (peer->generation != group->membership.generation)
        return; /* one of the two was not formed when they greeted */
    peer->heard_us = clock_now_us();
    switch (frame->kind) {
    case WIRE_RAFT:
        if (frame->raft.from == peer->id && frame->raft.to == group->id)
            engine_receive(group, &frame->raft);
        return;
    case WIRE_FORM:
        formation_learn(group, peer->name, &frame->form);
        return;
    case WIRE_APPLICATION:
        pass_message(peer, limited, frame->application.data, frame->application.size);
        return;
    case WIRE_ROTATION:
        rotation_take(peer, &frame->rotation);
        return;
    case WIRE_HELLO:
        return; /* not reached: on_frame */
    }
}

static void on_frame(void *context, struct net_conn *conn, const uint8_t *data, size_t size)
{
    struct raft_group *group = context;
    struct peer *peer = net_conn_user(conn);
    struct wire_frame frame;
    struct error err;

    if (group->failed)
        return;
    if (wire_unpack_frame(data, size, &frame, &err) != ERR_OK) {
        refusals_log(&group->refusals, clock_now_us(), net_conn_peer_address(conn), err.text);
        if (peer)
            peer->conn = NULL;
        net_conn_close(conn);
        return;
    }
    if ((frame.kind == WIRE_HELLO) != (peer == NULL)) {
        refusals_log(&group->refusals, clock_now_us(), net_conn_peer_address(conn),
                     "it sent a greeting at the wrong time; is its version the same as ours?");
        if (peer)
            peer->conn = NULL;
        net_conn_close(conn);
    } else if (peer) {
        on_member_frame(peer, conn, &frame);
    } else {
        on_greeting(group, conn, &frame.hello);
    }
    wire_free_frame(&frame);
}

static void on_closed(void *context, struct net_conn *conn, const char *why)
{
    struct peer *peer = net_conn_user(conn);

    (void)context;
    (void)why;
    if (peer && peer->conn == conn) {
        peer->conn = NULL;
        peer->changed_us = clock_now_us();
    }
}

const struct net_callbacks peers_callbacks = {
    .accepted = on_accepted,
    .frame = on_frame,
    .closed = on_closed,
    .link_up = on_link_up,
    .link_frame = on_link_frame,
    .link_down = on_link_down,
};

/* ---- who they are ---- */

enum error_code peers_add(struct raft_group *group, const char *name, const char *address, bool arbiter,
                          bool configured, struct error *err)
{
    struct peer *peer;
    unsigned slot = 0;

    while (slot < group->peer_count && group->peers[slot].name[0] != '\0')
        slot++;
    if (slot == GROUP_PEERS_MAX)
        return error_set(err, ERR_INVALID, "more than %d members", GROUP_PEERS_MAX);
    peer = &group->peers[slot];
    memset(peer, 0, sizeof *peer);
    peer->group = group;
    peer->arbiter = arbiter;
    peer->configured = configured;
    TRY(net_link_new(group->group, address, peer, &peer->link, err));
    snprintf(peer->name, sizeof peer->name, "%s", name);
    snprintf(peer->address, sizeof peer->address, "%s", address);
    if (slot == group->peer_count)
        group->peer_count++;
    return ERR_OK;
}

void peers_reset(struct peer *peer)
{
    peer->welcomed = false;
    net_link_reset(peer->link);
    if (peer->conn) {
        net_conn_set_user(peer->conn, NULL);
        net_conn_close(peer->conn);
        peer->conn = NULL;
    }
}

void peers_drop(struct peer *peer)
{
    peers_reset(peer);
    rotation_take(peer, NULL);
    net_link_free(peer->link);
    memset(peer, 0, sizeof *peer);
}

enum error_code peers_open(struct raft_group *group, struct error *err)
{
    for (unsigned i = 0; i < group->node_count; i++) {
        const struct group_node *node = &group->nodes[i];
        if (strcmp(node->name, group->name) != 0)
            TRY(peers_add(group, node->name, node->address, node->arbiter, true, err));
    }
    return ERR_OK;
}
