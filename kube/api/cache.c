#include "kube/api/cache.h"

#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "kube/api/object.h"
#include "kube/contract.h"

#define METADATA "name namespace uid resourceVersion generation deletionTimestamp ownerReferences"
#define PAGE_OBJECTS 25
#define WATCH_S 300
#define RETRY_MS 1000

static json_t *trim_object(const struct cache_kind *kind, const json_t *object)
{
    json_t *kept = object_pick(object, kind->fields), *annotations = json_object(), *value;
    const char *key;

    json_object_foreach (object_at(object, "metadata.annotations"), key, value)
        if (strncmp(key, KUBE_GROUP "/", strlen(KUBE_GROUP "/")) == 0)
            json_object_set(annotations, key, value);
    object_put(kept, "kind", json_string(kind->kind));
    object_put(kept, "metadata.annotations", annotations);
    json_object_update_new(object_at(kept, "metadata"), object_pick(object_at(object, "metadata"), METADATA));
    return kept;
}

static void store_object(struct cache_kind *kind, json_t *groups, const json_t *object, bool deleted)
{
    char key[2 * KUBE_NAME_BYTES];
    json_t *group;

    snprintf(key, sizeof key, "%s/%s", object_text(object, "metadata.namespace"),
             kind->selector[0] ? object_label(object, KUBE_CLUSTER_LABEL) : object_name(object));
    if (!(group = json_object_get(groups, key)))
        json_object_set_new(groups, key, group = json_object());
    if (deleted)
        json_object_del(group, object_name(object));
    else
        json_object_set_new(group, object_name(object), trim_object(kind, object));
    if (json_object_size(group) == 0)
        json_object_del(groups, key);
    json_object_set_new(kind->cache->changed, key, json_true());
}

static void remember_version(struct cache_kind *kind, const json_t *object)
{
    snprintf(kind->version, sizeof kind->version, "%s", object_text(object, "metadata.resourceVersion"));
}

static enum error_code list_objects(struct cache_kind *kind, struct error *err)
{
    json_auto_t *groups = json_object();
    json_auto_t *page = NULL;

    do {
        char path[API_PATH_BYTES];
        json_t *object;
        size_t i;

        api_path(kind->kind, kind->cache->namespace, "", path);
        text_append(path, sizeof path, "?limit=%d&continue=%s&%s", PAGE_OBJECTS,
                    object_text(page, "metadata.continue"), kind->selector);
        json_decref(page);
        TRY(api_call(kind->cache->client, API_GET, path, NULL, &page, err));
        json_array_foreach (object_at(page, "items"), i, object)
            store_object(kind, groups, object, false);
    } while (object_text(page, "metadata.continue")[0]);
    remember_version(kind, page);
    json_object_update(kind->cache->changed, kind->groups); /* some may be gone */
    json_decref(kind->groups);
    kind->groups = json_incref(groups);
    return ERR_OK;
}

/* false: the watch cannot go on, usually because its version is too old. */
static bool take_event(struct cache_kind *kind)
{
    json_auto_t *event = json_loadb(kind->line.data, kind->line.size, JSON_ALLOW_NUL, NULL);
    const json_t *object = object_at(event, "object");

    text_free(&kind->line);
    if (!object || object_is(event, "type", "ERROR"))
        return false;
    if (!object_is(event, "type", "BOOKMARK"))
        store_object(kind, kind->groups, object, object_is(event, "type", "DELETED"));
    remember_version(kind, object);
    return true;
}

static size_t take_bytes(const char *bytes, size_t size, size_t count, void *context)
{
    struct cache_kind *kind = context;

    for (const char *end = bytes + size * count; bytes < end;) {
        const char *newline = memchr(bytes, '\n', (size_t)(end - bytes)), *next = newline ? newline + 1 : end;

        text_add_bytes(&kind->line, bytes, (size_t)(next - bytes));
        if (kind->line.failed || (newline && !take_event(kind)))
            return 0;
        bytes = next;
    }
    return size * count;
}

static void end_watch(struct cache_kind *kind, const struct error *err)
{
    if (kind->watch)
        curl_multi_remove_handle(kind->cache->multi, kind->watch);
    curl_easy_cleanup(kind->watch);
    kind->watch = NULL;
    text_free(&kind->line);
    if (err->code != ERR_OK) {
        kind->version[0] = '\0';
        if (strcmp(err->text, kind->trouble.text) != 0)
            log_warning("cannot watch %s objects: %s", kind->kind, err->text);
    }
    kind->trouble = *err;
}

static enum error_code begin_watch(struct cache_kind *kind, struct error *err)
{
    char path[API_PATH_BYTES];

    kind->retry_us = clock_now_us() + MS_TO_US(RETRY_MS);
    if (!kind->version[0])
        TRY(list_objects(kind, err));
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

static void take_ends(struct cache *cache)
{
    const CURLMsg *message;
    int left;

    while ((message = curl_multi_info_read(cache->multi, &left))) {
        CURLcode code = message->data.result;
        struct error err = {0};
        char *kind;

        curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &kind);
        if (code != CURLE_OK)
            error_set(&err, ERR_IO, "%s; listing them again",
                      code == CURLE_WRITE_ERROR ? "the API server ended the watch"
                                                : curl_easy_strerror(code));
        end_watch((struct cache_kind *)kind, &err);
    }
}

bool cache_wait(struct cache *cache, int timeout_ms)
{
    int running = 0;

    if (!cache->multi) {
        cache->multi = curl_multi_init();
        cache->changed = json_object();
    }
    for (struct cache_kind *kind = cache->kinds; kind < cache->kinds + cache->count; kind++) {
        struct error err;

        kind->cache = cache;
        if (!kind->watch && clock_now_us() >= kind->retry_us && begin_watch(kind, &err) != ERR_OK)
            end_watch(kind, &err);
    }
    /* Each round reads only so much from a socket: take the whole backlog before anything is decided. */
    for (int round = 0, ready = 1; ready > 0 && round < 1000; round++) {
        curl_multi_poll(cache->multi, NULL, 0, round ? 0 : timeout_ms, &ready);
        curl_multi_perform(cache->multi, &running);
    }
    take_ends(cache);
    return (size_t)running == cache->count;
}

json_t *cache_group(const struct cache *cache, const char *group)
{
    json_t *objects = json_object();

    for (size_t i = 0; i < cache->count; i++)
        object_put(objects, cache->kinds[i].kind,
                   json_incref(json_object_get(cache->kinds[i].groups, group)));
    return objects;
}
