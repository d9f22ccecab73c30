#include "kube/api/cache.h"

#include <string.h>
#include <sys/param.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "kube/api/object.h"
#include "kube/contract.h"

#define METADATA                                                                                  \
    "metadata.name metadata.namespace metadata.uid metadata.resourceVersion metadata.generation " \
    "metadata.creationTimestamp metadata.deletionTimestamp metadata.ownerReferences "             \
    "metadata.labels." KUBE_CLUSTER_LABEL " metadata.annotations." KUBE_GROUP "/"
#define WATCH_S 300
#define RETRY_MS 1000u

#define EACH_KIND(kind, cache) \
    for (struct cache_kind *kind = (cache)->kinds; kind < (cache)->kinds + (cache)->count; kind++)

/* Where the objects of a list or a watch go. If the cache is selective, `groups` has an entry for just those that
 * are complete, or a string that says why one is too heavy. */
struct shelf {
    struct cache_kind *kind;
    json_t *groups;
};

/* ---- groups ---- */

static bool is_selective(const struct cache_kind *kind)
{
    return kind->cache->is_needed && kind->selector[0];
}

static enum error_code refuse_weight(const json_t *object, struct error *err)
{
    return error_set(err, ERR_INVALID,
                     "the %s %s is too large: the operator reads at most %d KB of a field, and %d KB of a "
                     "cluster's objects. Make it smaller",
                     object_text(object, "kind"), object_name(object), SIEVE_FIELD_MAX / 1024,
                     SIEVE_OBJECT_MAX / 1024);
}

static enum error_code weigh_group(const struct shelf *shelf, const char *group, struct error *err)
{
    json_t *heaviest = NULL, *object;
    long long weight = 0;
    const char *name;

    EACH_KIND (kind, shelf->kind->cache) {
        json_t *objects = json_object_get(kind == shelf->kind ? shelf->groups : kind->groups, group);

        json_object_foreach (kind->selector[0] ? objects : NULL, name, object) {
            weight += object_number(object, SIEVE_WEIGHT);
            if (object_number(object, SIEVE_WEIGHT) > object_number(heaviest, SIEVE_WEIGHT))
                heaviest = object;
        }
    }
    return weight > SIEVE_OBJECT_MAX ? refuse_weight(heaviest, err) : ERR_OK;
}

static void store_object(const struct shelf *shelf, json_t *object, bool deleted)
{
    const struct cache_kind *kind = shelf->kind;
    char key[2 * KUBE_NAME_BYTES];
    struct error err;
    json_t *group;

    object_put(object, "kind", json_string(kind->kind));
    snprintf(key, sizeof key, "%s/%s", object_text(object, "metadata.namespace"),
             kind->selector[0] ? object_label(object, KUBE_CLUSTER_LABEL) : object_name(object));
    if (!(group = json_object_get(shelf->groups, key)) && !is_selective(kind))
        json_object_set_new(shelf->groups, key, group = json_object());
    if (deleted || (is_selective(kind) && !kind->cache->is_needed(object))
            ? json_object_del(group, object_name(object)) == 0
            : json_object_set(group, object_name(object), object) == 0)
        json_object_set_new(kind->cache->changed, key, json_true());
    if (!is_selective(kind) && json_object_size(group) == 0)
        json_object_del(shelf->groups, key);
    if (is_selective(kind) && json_object_get(group, object_name(object)) &&
        weigh_group(shelf, key, &err) != ERR_OK)
        json_object_set_new(shelf->groups, key, json_string(err.text));
}

/* No event says that an object has left its group, if it only got another cluster's label. */
static void forget_former_label(const struct cache_kind *kind, const json_t *object)
{
    const char *prefix = SPRINTF("%s/", object_text(object, "metadata.namespace")), *key, *cluster;
    json_t *group;

    json_object_foreach (kind->groups, key, group)
        if ((cluster = text_after(key, prefix)) &&
            strcmp(cluster, object_label(object, KUBE_CLUSTER_LABEL)) != 0 &&
            json_object_del(group, object_name(object)) == 0)
            json_object_set_new(kind->cache->changed, key, json_true());
}

static bool cluster_exists(const struct cache *cache, const char *group)
{
    EACH_KIND (kind, cache)
        if (!kind->selector[0] && json_object_get(kind->groups, group))
            return true;
    return false;
}

static void forget_deleted_clusters(struct cache *cache)
{
    const char *group;
    json_t *ignored;
    void *next;

    json_object_foreach_safe (cache->changed, next, group, ignored) {
        if (cluster_exists(cache, group))
            continue;
        EACH_KIND (kind, cache)
            json_object_del(kind->groups, group);
        json_object_del(cache->changed, group);
    }
}

/* ---- lists ---- */

static void take_item(void *shelf, json_t *object)
{
    store_object(shelf, object, false);
}

static enum error_code list_everything(struct cache_kind *kind, struct error *err)
{
    struct cache *cache = kind->cache;
    json_auto_t *groups = json_object();
    struct api_listing listing = {kind->kind,  cache->namespace, kind->selector,
                                  kind->paths, take_item,        &(struct shelf){kind, groups},
                                  ""};
    const char *group;
    json_t *ignored;

    EACH_KIND (clusters, cache)
        if (is_selective(kind) && !clusters->selector[0])
            json_object_foreach (clusters->groups, group, ignored)
                json_object_set_new(groups, group, json_object());
    TRY(api_list(cache->client, &listing, err));
    snprintf(kind->version, sizeof kind->version, "%s", listing.version);
    json_object_foreach (kind->groups, group, ignored) /* some may be gone */
        json_object_set_new(cache->changed, group, json_true());
    json_decref(kind->groups);
    kind->groups = json_incref(groups);
    return ERR_OK;
}

/* The watch may then still bring older news, but it ends at the same state or a later one. */
static enum error_code list_group(struct cache_kind *kind, const char *group, struct error *err)
{
    json_auto_t *groups = json_pack("{s:{}}", group);
    int length = (int)strcspn(group, "/");
    struct api_listing listing = {kind->kind,
                                  SPRINTF("%.*s", length, group),
                                  SPRINTF("labelSelector=" KUBE_CLUSTER_LABEL "%%3D%s", group + length + 1),
                                  kind->paths,
                                  take_item,
                                  &(struct shelf){kind, groups},
                                  ""};

    TRY(api_list(kind->cache->client, &listing, err));
    json_object_update(kind->groups, groups);
    return ERR_OK;
}

enum error_code cache_complete(struct cache *cache, const char *group, struct error *err)
{
    EACH_KIND (kind, cache) {
        json_t *objects;

        if (is_selective(kind) && !json_is_object(json_object_get(kind->groups, group)))
            TRY(list_group(kind, group, err));
        objects = json_object_get(kind->groups, group);
        if (json_is_string(objects))
            return error_set(err, ERR_INVALID, "%s", json_string_value(objects));
        objects = json_object_iter_value(json_object_iter(objects));
        if (object_number(objects, SIEVE_WEIGHT) > SIEVE_OBJECT_MAX) /* the resource is kept all the same */
            return refuse_weight(objects, err);
    }
    return ERR_OK;
}

/* ---- watches ---- */

static void take_event(void *context, json_t *event)
{
    struct cache_kind *kind = context;
    json_t *object = object_at(event, "object");

    if (!object_at(object, "metadata.resourceVersion")) {
        kind->refusal = (long)object_number(object, "code");
        error_set(&kind->ending, ERR_REFUSED, "the API server ended the watch: %s",
                  object_text(object, "message"));
        return;
    }
    if (!object_is(event, "type", "BOOKMARK")) {
        if (is_selective(kind))
            forget_former_label(kind, object);
        store_object(&(struct shelf){kind, kind->groups}, object, object_is(event, "type", "DELETED"));
    }
    snprintf(kind->version, sizeof kind->version, "%s", object_text(object, "metadata.resourceVersion"));
    kind->failures = 0;
}

static void ignore_item(void *context, json_t *object)
{
    (void)context;
    (void)object;
}

static size_t take_bytes(const char *bytes, size_t size, size_t count, void *context)
{
    struct cache_kind *kind = context;

    return sieve_feed(&kind->sieve, bytes, size * count) && kind->ending.code == ERR_OK ? size * count : 0;
}

/* After one failure it goes on at once, unless the last attempt was within RETRY_MS. */
static void put_off_retry(struct cache_kind *kind, unsigned asked_ms)
{
    uint64_t now_us = clock_now_us();
    unsigned wait_ms =
        kind->failures ? MIN(RETRY_MS << MIN(kind->failures, 8u), kind->cache->retry_max_ms) : 0;

    wait_ms -= (unsigned)(now_us % (wait_ms / 2 + 1)); /* so that not all come back together */
    kind->retry_us = MAX(kind->retry_us, now_us + MS_TO_US(MAX(wait_ms, asked_ms)));
    kind->failures++;
}

static void end_watch(struct cache_kind *kind, unsigned asked_ms)
{
    if (kind->watch)
        curl_multi_remove_handle(kind->cache->multi, kind->watch);
    curl_easy_cleanup(kind->watch);
    kind->watch = NULL;
    sieve_reset(&kind->sieve);
    if (kind->ending.code == ERR_OK) {
        kind->failures = 0;
    } else {
        put_off_retry(kind, asked_ms);
        if (strcmp(kind->ending.text, kind->trouble.text) != 0)
            log_warning("cannot watch %s objects: %s", kind->kind, kind->ending.text);
    }
    kind->trouble = kind->ending;
    kind->ending = (struct error){0};
}

static enum error_code begin_watch(struct cache_kind *kind, struct error *err)
{
    char path[API_PATH_BYTES];

    kind->retry_us = clock_now_us() + MS_TO_US(RETRY_MS);
    kind->cache->client->status = kind->cache->client->retry_after_ms = 0;
    if (!kind->version[0])
        TRY(list_everything(kind, err));
    api_path(kind->kind, kind->cache->namespace, "", path);
    text_append(path, sizeof path, "?watch=1&allowWatchBookmarks=1&timeoutSeconds=%d&resourceVersion=%s&%s",
                WATCH_S, kind->version, kind->selector);
    TRY(api_prepare(kind->watch = curl_easy_init(), path, err));
    curl_easy_setopt(kind->watch, CURLOPT_TIMEOUT, WATCH_S + 10L);
    curl_easy_setopt(kind->watch, CURLOPT_FAILONERROR, 1L);
    curl_easy_setopt(kind->watch, CURLOPT_WRITEFUNCTION, take_bytes);
    curl_easy_setopt(kind->watch, CURLOPT_WRITEDATA, kind);
    curl_easy_setopt(kind->watch, CURLOPT_PRIVATE, kind);
    if (curl_multi_add_handle(kind->cache->multi, kind->watch) != CURLM_OK)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    return ERR_OK;
}

static long status_of_watch(const struct cache_kind *kind)
{
    long status = 0;

    if (kind->watch)
        curl_easy_getinfo(kind->watch, CURLINFO_RESPONSE_CODE, &status);
    return status;
}

static void note_end(struct cache_kind *kind, CURLcode code)
{
    bool by_event = kind->ending.code != ERR_OK;

    if (!by_event)
        kind->refusal = code == CURLE_HTTP_RETURNED_ERROR ? status_of_watch(kind) : 0;
    /* An event says 504 if the version lies in the future, as after etcd was restored. */
    if (kind->refusal == 410 || (by_event && kind->refusal == 504))
        kind->version[0] = '\0';
    if (!by_event && kind->refusal)
        error_set(&kind->ending, ERR_REFUSED, API_STATUS_TEXT, kind->refusal);
    else if (!by_event && code != CURLE_OK)
        error_set(&kind->ending, ERR_IO, "%s", curl_easy_strerror(code));
    end_watch(kind, api_retry_after_ms(kind->watch));
}

static void set_up_cache(struct cache *cache)
{
    cache->multi = curl_multi_init();
    cache->changed = json_object();
    EACH_KIND (kind, cache) {
        kind->cache = cache;
        snprintf(kind->paths, sizeof kind->paths, METADATA " %s", kind->fields);
        kind->sieve = (struct sieve){
            .paths = kind->paths, .take_item = ignore_item, .take_document = take_event, .context = kind};
    }
}

bool cache_wait(struct cache *cache, int timeout_ms)
{
    const CURLMsg *message;
    size_t watched = 0;
    int count;

    if (!cache->multi)
        set_up_cache(cache);
    EACH_KIND (kind, cache) {
        if (!kind->watch && clock_now_us() >= kind->retry_us && begin_watch(kind, &kind->ending) != ERR_OK) {
            kind->refusal = cache->client->status;
            end_watch(kind, cache->client->retry_after_ms);
        }
    }
    /* Each round reads only so much from a socket: take the whole backlog before anything is decided. */
    for (int round = 0, ready = 1; ready > 0 && round < 1000; round++) {
        curl_multi_poll(cache->multi, NULL, 0, round ? 0 : timeout_ms, &ready);
        curl_multi_perform(cache->multi, &count);
    }
    while ((message = curl_multi_info_read(cache->multi, &count))) {
        char *kind;

        curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &kind);
        note_end((struct cache_kind *)kind, message->data.result);
    }
    EACH_KIND (kind, cache) {
        if (status_of_watch(kind) == 200) {
            kind->refusal = 0;
            watched++;
        }
    }
    if (cache->is_needed)
        forget_deleted_clusters(cache);
    return watched == cache->count;
}

json_t *cache_group(const struct cache *cache, const char *group)
{
    json_t *objects = json_object();

    EACH_KIND (kind, cache)
        object_put(objects, kind->kind, json_copy(json_object_get(kind->groups, group)));
    return objects;
}
