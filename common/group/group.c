#include "common/group/group.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/group/formation.h"
#include "common/group/internal.h"

static enum error_code take_configuration(struct raft_group *group, const struct group_config *config,
                                          struct error *err)
{
    if (strlen(config->cluster) >= sizeof group->cluster || strlen(config->name) >= sizeof group->name ||
        config->node_count == 0 || config->node_count > GROUP_NODES_MAX)
        return error_set(err, ERR_INVALID,
                         "a cluster's configuration with a name too long, or without nodes");
    snprintf(group->cluster, sizeof group->cluster, "%s", config->cluster);
    snprintf(group->name, sizeof group->name, "%s", config->name);
    group->site = config->site;
    group->heartbeat_us = config->heartbeat_us;
    group->election_us = config->election_us;
    group->node_count = config->node_count;
    memcpy(group->nodes, config->nodes, config->node_count * sizeof config->nodes[0]);
    group->nodes_digest = formation_digest(group->nodes, group->node_count);
    return ERR_OK;
}

static enum error_code open_store(struct raft_group *group, const struct group_config *config,
                                  struct error *err)
{
    const struct files *files = config->files ? config->files : files_posix();
    const struct store_recovered *recovered;

    if (group->large)
        TRY(store_open_large(files, config->data_dir, group->cluster, group->name, config->floor_bytes,
                             &group->store, err));
    else
        TRY((group->small ? store_open_small : store_open)(files, config->data_dir, group->cluster,
                                                           group->name, &group->store, err));
    recovered = store_recovered(group->store);
    group->id = recovered->id;
    if (recovered->torn_tail_cut)
        log_notice("cluster \"%s\": the end of the log was torn by a crash and has been truncated; nothing "
                   "acknowledged was in it",
                   group->cluster);
    return ERR_OK;
}

static enum error_code open_group(struct raft_group *group, const struct group_config *config,
                                  struct error *err)
{
    group->keyring = *config->keyring;
    TRY(net_group_new(group->net, group->cluster, group->keyring.keys[0], &peers_callbacks, group,
                      &group->group, err));
    group->on_database_host = config->host_of != NULL;
    if (config->host_of)
        net_group_admit_arbiter(group->group, config->host_of);
    return net_group_set_keys(group->group, &group->keyring, err);
}

enum error_code group_open(struct event_base *base, struct net *net, const struct group_config *config,
                           const struct group_callbacks *callbacks, void *context, struct raft_group **out,
                           struct error *err)
{
    struct raft_group *group = calloc(1, sizeof *group);
    enum error_code failed;

    if (!group)
        return error_set(err, ERR_NO_MEMORY, "no memory for cluster \"%s\"", config->cluster);
    group->base = base;
    group->net = net;
    group->callbacks = *callbacks;
    group->context = context;
    group->small = config->small;
    group->large = config->large;
    group->trace = config->trace;
    snprintf(group->trace_name, sizeof group->trace_name, "%s/%s", config->cluster, config->name);
    failed = take_configuration(group, config, err);
    if (failed == ERR_OK)
        failed = engine_open(group, err);
    if (failed == ERR_OK)
        failed = open_store(group, config, err);
    if (failed == ERR_OK)
        failed = open_group(group, config, err);
    if (failed == ERR_OK) {
        net_group_set_silence(group->group, 2 * group->election_us / 1000);
        failed = peers_open(group, err);
    }
    if (failed == ERR_OK)
        failed = formation_restore(group, err);
    if (failed != ERR_OK) {
        group_close(group);
        return failed;
    }
    engine_note_change(group);
    *out = group;
    return ERR_OK;
}

void group_close(struct raft_group *group)
{
    if (!group)
        return;
    net_group_free(group->group);
    engine_close(group);
    store_close(group->store);
    explicit_bzero(&group->keyring, sizeof group->keyring);
    for (unsigned i = 0; i < group->peer_count; i++)
        rotation_take(&group->peers[i], NULL);
    free(group->cannot_store);
    free(group->cannot_compact);
    free(group);
}

const struct keyring *group_keyring(const struct raft_group *group)
{
    return &group->keyring;
}

enum error_code group_set_keys(struct raft_group *group, const struct keyring *keyring, struct error *err)
{
    TRY(net_group_set_keys(group->group, keyring, err));
    group->keyring = *keyring;
    group->sealing_key = 0;
    return ERR_OK;
}

/* ---- asking ---- */

bool group_formed(const struct raft_group *group)
{
    return group->formed;
}

bool group_is_connected(const struct raft_group *group)
{
    for (unsigned i = 0; i < group->peer_count; i++)
        if (peers_connected(&group->peers[i]))
            return true;
    return false;
}

const char *group_forming(const struct raft_group *group)
{
    formation_explain((struct raft_group *)group); /* the text is not part of what it knows */
    return group->forming;
}

uint64_t group_id(const struct raft_group *group)
{
    return group->id;
}

void group_status(struct raft_group *group, struct raft_status *out)
{
    if (group->raft) {
        raft_trace_status(&group->tracer, group->raft, clock_now_us(), out);
        /* The owner decides by what it has applied: with an entry of this term that is all of earlier terms.
         * What its own proposals add to it comes a moment after it is committed, at once on a quick disk. */
        if (group->applied_term != out->term || group->applied_index < out->current_index ||
            group->cannot_apply[0])
            out->ready = out->current = false;
    } else {
        memset(out, 0, sizeof *out);
        out->waits_for = "the group is not formed yet";
    }
}

const char *group_cannot_store(const struct raft_group *group)
{
    return group->cannot_store ?: "";
}

const char *group_cannot_compact(const struct raft_group *group)
{
    return group->cannot_compact ?: "";
}

const char *group_cannot_apply(const struct raft_group *group)
{
    return group->cannot_apply;
}

/* This node is always among those that are told, though the group may not (or not yet) have it; another
 * identity in its name is not. */
static bool is_told(const struct raft_group *group, const struct group_membership_member *member)
{
    return member->id == group->id || strcmp(member->name, group->name) != 0;
}

unsigned group_member_count(const struct raft_group *group)
{
    unsigned count = 1;

    if (!group->formed)
        return group->node_count;
    for (unsigned i = 0; i < group->membership.count; i++)
        count +=
            is_told(group, &group->membership.members[i]) && group->membership.members[i].id != group->id;
    return count;
}

static const struct group_membership_member *told_member(const struct raft_group *group, unsigned i)
{
    for (unsigned k = 0; k < group->membership.count; k++)
        if (is_told(group, &group->membership.members[k]) && i-- == 0)
            return &group->membership.members[k];
    return NULL; /* this node, which is not in it */
}

void group_member_at(const struct raft_group *group, unsigned i, struct group_member *out)
{
    const struct group_membership_member *member = group->formed ? told_member(group, i) : NULL;
    const struct group_node *node = group->formed ? addresses_own_node(group) : &group->nodes[i];
    const struct peer *peer;

    memset(out, 0, sizeof *out);
    out->trouble = out->calls_from = "";
    if (member) {
        out->id = member->id;
        out->name = member->name;
        out->address = member->address;
        out->arbiter = member->arbiter;
        out->voter = member->voter;
        out->voteless = member->voteless;
    } else {
        out->name = node->name;
        out->address = node->address;
        out->arbiter = node->arbiter;
        out->voter = !group->formed;
        out->outside = group->formed;
    }
    if (strcmp(out->name, group->name) == 0) {
        out->id = group->id;
        out->self = true;
        out->site = &group->site;
        out->connected = out->calls = true;
        out->address = node->address; /* an operator may have changed it since the log got it */
        out->outside = out->outside || group->removed;
        return;
    }
    peer = peers_by_name((struct raft_group *)group, out->name);
    out->id = peer->id;
    out->address = peer->address;
    out->calls = peer->conn != NULL;
    out->calls_from = peer->conn ? net_conn_peer_address(peer->conn) : "";
    out->connected = peers_connected(peer);
    out->heard_us = peer->heard_us;
    out->trouble = peers_trouble(peer);
    out->other_key = !peer->trouble[0] && net_link_other_key(peer->link);
    out->takes_no_arbiter_key = peer->takes_no_arbiter_key;
    out->site = peer->has_greeted ? &peer->site : NULL;
}

bool group_member_keys(const struct raft_group *group, const char *name, struct net_keys *out)
{
    const struct peer *peer = peers_by_name((struct raft_group *)group, name);

    *out = peer && peer->conn ? *net_conn_keys(peer->conn) : (struct net_keys){0};
    if (strcmp(name, group->name) != 0)
        return peer && peer->conn;
    for (out->count = 0; out->count < group->keyring.count; out->count++) {
        out->fingerprints[out->count] = keyring_fingerprint(&group->keyring, out->count);
        out->for_arbiter[out->count] = group->keyring.derived_from[out->count] != 0;
    }
    return true;
}

bool group_member_has_full_key(const struct raft_group *group, const char *name)
{
    const struct peer *peer = peers_by_name((struct raft_group *)group, name);

    return peer && peer->conn && !peer->has_arbiter_key;
}

bool group_only_votes(const struct raft_group *group)
{
    const struct group_membership_member *self = group_membership_by_id(&group->membership, group->id);

    return keyring_has_arbiter_key(&group->keyring) || (self && self->arbiter);
}

/* ---- commanding ---- */

static enum error_code explain_raft_code(enum raft_code code, struct error *err)
{
    switch (code) {
    case RAFT_OK:
        return ERR_OK;
    case RAFT_NOT_LEADER:
        return error_set(err, ERR_NOT_LEADER, "this node is not the leader of the group");
    case RAFT_BUSY:
        return error_set(
            err, ERR_BUSY,
            "the group is busy: too much is uncommitted, leadership is being handed over, or the "
            "lease is not released yet; try again");
    case RAFT_NO_MEMORY:
        return error_set(err, ERR_NO_MEMORY, "no memory for an entry");
    case RAFT_INVALID:
        break;
    }
    return error_set(err, ERR_INVALID, "an entry too large, or a member that cannot lead");
}

static enum error_code check_running(const struct raft_group *group, struct error *err)
{
    if (group->failed)
        return error_set(err, ERR_IO, "this member has failed and stops: %s", group->why_failed);
    if (!group->raft)
        return error_set(err, ERR_NOT_LEADER, "%s", group_forming(group));
    return ERR_OK;
}

enum error_code group_propose(struct raft_group *group, const void *data, size_t size, uint64_t *index,
                              struct error *err)
{
    struct error ignored;
    enum error_code failed;

    err = err ? err : &ignored;
    failed = check_running(group, err);
    if (failed == ERR_OK && size > RAFT_ENTRY_BYTES_MAX - GROUP_SEAL_BYTES)
        failed = explain_raft_code(RAFT_INVALID, err);
    if (failed == ERR_OK && keyring_has_arbiter_key(&group->keyring))
        failed = explain_raft_code(RAFT_NOT_LEADER, err);
    if (failed == ERR_OK)
        failed = engine_reserve(group, 1, size, err);
    if (failed == ERR_OK) {
        failed = explain_raft_code(raft_trace_propose(&group->tracer, group->raft, clock_now_us(),
                                                      RAFT_ENTRY_COMMAND, data, size, index),
                                   err);
        engine_step_for_owner(group);
    }
    return failed;
}

enum error_code group_read(struct raft_group *group, uint64_t *read, struct error *err)
{
    enum error_code failed = check_running(group, err);

    if (failed == ERR_OK && group->cannot_apply[0])
        failed = error_set(err, ERR_NEWER, "%s", group->cannot_apply);
    if (failed == ERR_OK && group->reads_open == RAFT_READS_MAX)
        failed = error_set(err, ERR_BUSY, "%d reads are open already; try again", RAFT_READS_MAX);
    if (failed == ERR_OK) {
        failed = explain_raft_code(raft_trace_read(&group->tracer, group->raft, clock_now_us(), read), err);
        group->reads_open += !failed;
        engine_step_for_owner(group);
    }
    return failed;
}

static bool pack_application(const struct raft_group *group, const void *data, size_t size,
                             struct wire_bytes *bytes)
{
    struct error err;

    if (group->failed)
        return false;
    if (wire_pack_application(data, size, bytes, &err) == ERR_OK)
        return true;
    log_warning("cluster \"%s\": a message to other members was not sent: %s", group->cluster, err.text);
    return false;
}

void group_send(struct raft_group *group, uint64_t to, const void *data, size_t size)
{
    struct wire_bytes bytes;

    if (!pack_application(group, data, size, &bytes))
        return;
    for (unsigned i = 0; i < group->peer_count; i++) {
        const struct peer *peer = &group->peers[i];
        if (peer->id != 0 && (to == 0 ? !peer->arbiter : peer->id == to))
            peers_send(group, peer->id, &bytes);
    }
    free(bytes.data);
}

bool group_send_spare(struct raft_group *group, uint64_t to, const void *data, size_t size)
{
    const struct peer *peer = peers_by_id(group, to);
    struct wire_bytes bytes;
    bool sent;

    if (!peer || !net_link_sent(peer->link) || !pack_application(group, data, size, &bytes))
        return false;
    sent = peers_send(group, to, &bytes);
    free(bytes.data);
    return sent;
}

bool group_sent(const struct raft_group *group)
{
    if (group->output_due)
        return false;
    for (unsigned i = 0; i < group->peer_count; i++)
        if (group->peers[i].link && !net_link_sent(group->peers[i].link)) /* NULL: dropped (peers_drop) */
            return false;
    return true;
}

void group_end_lease(struct raft_group *group)
{
    if (!group->raft || group->failed)
        return;
    raft_trace_end_lease(&group->tracer, group->raft, clock_now_us());
    engine_step_for_owner(group);
}

void group_released(struct raft_group *group)
{
    if (!group->raft || group->failed)
        return;
    raft_trace_released(&group->tracer, group->raft, clock_now_us());
    engine_step_for_owner(group);
}

enum error_code group_transfer(struct raft_group *group, uint64_t to, struct error *err)
{
    enum error_code failed = check_running(group, err);

    if (failed == ERR_OK) {
        failed = explain_raft_code(raft_trace_transfer(&group->tracer, group->raft, clock_now_us(), to), err);
        engine_step_for_owner(group);
    }
    return failed;
}

enum error_code group_renew_term(struct raft_group *group, struct error *err)
{
    enum error_code failed = check_running(group, err);

    if (failed == ERR_OK) {
        failed = explain_raft_code(raft_trace_renew_term(&group->tracer, group->raft, clock_now_us()), err);
        engine_step_for_owner(group);
    }
    return failed;
}

void group_set_campaign_delay(struct raft_group *group, uint64_t delay_us)
{
    if (!group->raft || group->failed || delay_us == group->campaign_delay_us)
        return;
    group->campaign_delay_us = delay_us;
    raft_trace_set_campaign_delay(&group->tracer, group->raft, clock_now_us(), delay_us);
    engine_step_for_owner(group);
}
