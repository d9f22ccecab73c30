#include "client/lib/view.h"

#include <stdlib.h>
#include <string.h>

#include "common/status/drained.h"
#include "common/status/galera.h"

/* ---- one node ---- */

static uint64_t primary_id(const Mha__StatusReply *told)
{
    return told->state && told->state->primary ? told->state->primary->node : 0;
}

static uint64_t epoch_of(const Mha__StatusReply *told)
{
    return told->state && told->state->primary ? told->state->primary->epoch : 0;
}

static enum mha4rdb_role role_of(const Mha__StatusReply *told, const Mha__NodeStatus *node)
{
    if (node->kind == MHA__MEMBER_KIND__MEMBER_ARBITER)
        return MHA4RDB_ARBITER;
    if (node->id && node->id == primary_id(told))
        return MHA4RDB_PRIMARY;
    return strcmp(node->role, "replica") == 0 ? MHA4RDB_REPLICA : MHA4RDB_UNKNOWN;
}

static bool is_usable(const Mha__StatusReply *told, const Mha__NodeStatus *node, enum mha4rdb_role role)
{
    const Mha__DbObservation *database = node->database;

    if (!database || database->state != MHA__DB_STATE__DB_UP || !(node->self || node->reachable))
        return false;
    if (role == MHA4RDB_PRIMARY)
        return strcmp(node->role, "primary") == 0 && database->open;
    return role == MHA4RDB_REPLICA && !database->open && database->receiving && database->applying &&
           !node_is_drained(told, node) &&
           (!database->galera || (node->in_sync && galera_state_is_ready(database->galera)));
}

/* ---- the whole ---- */

/* Texts lie behind the nodes, in the same piece of memory; without memory they are measured only. */
struct texts {
    char *at;
    size_t size;
};

static const char *keep_text(struct texts *texts, const char *text)
{
    size_t size = strlen(text) + 1;
    char *copy = texts->at;

    texts->size += size;
    if (!copy)
        return NULL;
    texts->at += size;
    return memcpy(copy, text, size);
}

static void fill_node(const Mha__StatusReply *told, const Mha__NodeStatus *node, struct texts *texts,
                      struct mha4rdb_node *out)
{
    *out = (struct mha4rdb_node){.name = keep_text(texts, node->name),
                                 .role = role_of(told, node),
                                 .in_sync = node->in_sync,
                                 .lag_ms = -1};
    if (out->role == MHA4RDB_ARBITER)
        return;
    out->host = node->database_host[0] ? keep_text(texts, node->database_host) : NULL;
    out->port = node->database_port;
    out->usable = node->database_host[0] && out->port && is_usable(told, node, out->role);
    if (out->role == MHA4RDB_REPLICA && out->usable)
        out->lag_ms = (int64_t)node->database->lag_ms;
}

static void fill_view(const Mha__StatusReply *told, struct texts *texts, struct mha4rdb_view *shown,
                      struct mha4rdb_node *nodes)
{
    const Mha__Pause *pause = told->state ? told->state->pause : NULL;

    shown->cluster = keep_text(texts, told->cluster);
    shown->epoch = epoch_of(told);
    shown->paused = pause && pause->id;
    shown->vip = told->vip[0] ? keep_text(texts, told->vip) : NULL;
    shown->nodes = told->n_nodes;
    for (size_t i = 0; i < told->n_nodes; i++) {
        struct mha4rdb_node node;
        fill_node(told, told->nodes[i], texts, nodes ? &nodes[i] : &node);
    }
}

static void lower_deadline(uint64_t *until_us, uint64_t at_us)
{
    if (at_us < *until_us)
        *until_us = at_us;
}

/* Ends what the time has ended, and says when the next thing will end. */
static void end_by_time(const Mha__StatusReply *told, uint64_t heard_us, uint64_t now_us, struct view *view)
{
    view->until_us = UINT64_MAX;
    view->shown.fresh = now_us < heard_us + VIEW_STALE_US;
    if (view->shown.fresh)
        lower_deadline(&view->until_us, heard_us + VIEW_STALE_US);
    for (size_t i = 0; i < told->n_nodes; i++) {
        struct mha4rdb_node *node = &view->nodes[i];
        if (node->role != MHA4RDB_PRIMARY || !node->usable)
            continue;
        if (told->nodes[i]->self && now_us >= told->primary_until_us) {
            node->usable = 0;
            continue;
        }
        if (told->nodes[i]->self)
            lower_deadline(&view->until_us, told->primary_until_us);
        view->shown.primary = node;
    }
}

static bool same_text(const char *a, const char *b)
{
    return a == b || (a && b && strcmp(a, b) == 0);
}

static bool same_node(const struct mha4rdb_node *a, const struct mha4rdb_node *b)
{
    return same_text(a->name, b->name) && same_text(a->host, b->host) && a->port == b->port &&
           a->role == b->role && a->usable == b->usable && a->in_sync == b->in_sync;
}

/* But for lags. */
static bool is_same(const struct view *a, const struct view *b)
{
    const struct mha4rdb_view *x = &a->shown, *y = &b->shown;

    if (!same_text(x->cluster, y->cluster) || x->epoch != y->epoch || x->fresh != y->fresh ||
        x->paused != y->paused || !same_text(x->vip, y->vip) || x->nodes != y->nodes)
        return false;
    for (size_t i = 0; i < x->nodes; i++)
        if (!same_node(&a->nodes[i], &b->nodes[i]))
            return false;
    return true;
}

struct view *view_make(const Mha__StatusReply *told, uint64_t heard_us, uint64_t now_us,
                       const struct view *before)
{
    struct texts texts = {NULL, 0};
    struct mha4rdb_view measured;
    size_t nodes_size = told->n_nodes * sizeof(struct mha4rdb_node);
    struct view *view;

    fill_view(told, &texts, &measured, NULL);
    view = calloc(1, sizeof *view + nodes_size + texts.size);
    if (!view)
        return NULL;
    texts.at = (char *)view->nodes + nodes_size;
    fill_view(told, &texts, &view->shown, view->nodes);
    end_by_time(told, heard_us, now_us, view);
    view->references = 1;
    if (before) {
        view->turn = __atomic_load_n(&before->turn, __ATOMIC_RELAXED);
        view->change = before->change + !is_same(before, view);
    }
    return view;
}

struct view *view_share(struct view *view)
{
    __atomic_add_fetch(&view->references, 1, __ATOMIC_RELAXED);
    return view;
}

void mha4rdb_view_free(const struct mha4rdb_view *shown)
{
    struct view *view = (struct view *)shown;

    if (view && __atomic_sub_fetch(&view->references, 1, __ATOMIC_ACQ_REL) == 0)
        free(view);
}

enum view_word view_judge(const Mha__StatusReply *told, const Mha__StatusReply *known, bool fresh,
                          unsigned endpoints)
{
    if (known && fresh && epoch_of(told) < epoch_of(known))
        return VIEW_PASS_OVER;
    if (told->has_quorum || endpoints == 1)
        return VIEW_TAKE;
    return known && fresh ? VIEW_PASS_OVER : VIEW_TAKE_AND_GO;
}
