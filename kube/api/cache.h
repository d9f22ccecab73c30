/* cache.h - a copy of some objects, kept current by listing and then watching them. It reconnects by itself.
 *
 * Objects are grouped by "NAMESPACE/CLUSTER". Only the fields that are asked for are kept, and lists are read
 * in pages, so memory does not depend on what else others put into these objects. */
#ifndef MHA_KUBE_API_CACHE_H
#define MHA_KUBE_API_CACHE_H

#include "common/base/text.h"
#include "kube/api/client.h"

struct cache_kind {
    const char *kind;
    const char *selector; /* a query. "": every object, and each is a cluster; else its label names that */
    const char *fields;   /* as for object_pick; the metadata that matters is always kept */

    json_t *groups; /* {"NAMESPACE/CLUSTER": {NAME: object}}; NULL before the first list */

    /* private */
    struct cache *cache;
    CURL *watch;
    struct text line;
    char version[64]; /* where the watch goes on; "": it must list */
    uint64_t retry_us;
    struct error trouble;
};

/* The owner fills in the first four, and keeps it in one place until the program ends. */
struct cache {
    struct api_client *client;
    const char *namespace; /* "": all */
    struct cache_kind *kinds;
    size_t count;

    json_t *changed; /* has a key for each group that changed, until the owner removes it */
    CURLM *multi;
};

/* Waits up to that long for news, and takes them. false: some kind is not being watched, and the cause was
 * logged. */
bool cache_wait(struct cache *cache, int timeout_ms);
/* {KIND: {NAME: object}}: new, and valid until the next wait. */
json_t *cache_group(const struct cache *cache, const char *group);

#endif
