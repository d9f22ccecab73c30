/* cache.h - a copy of some objects, kept current by listing and then watching them.
 *
 * Objects are grouped by "NAMESPACE/CLUSTER". Only the fields that are asked for are kept (sieve.h). A watch that
 * breaks goes on where it was, ever later while it fails; objects are listed again only if the server has lost that
 * place. */
#ifndef MHA_KUBE_API_CACHE_H
#define MHA_KUBE_API_CACHE_H

#include "kube/api/client.h"
#include "kube/api/sieve.h"

#define CACHE_PATHS_BYTES 1024

struct cache_kind {
    const char *kind;
    const char *selector; /* a query. "": every object, and each is a cluster; else its label names that */
    const char *fields;   /* as for object_pick; the metadata that matters is always kept */

    json_t *groups; /* {"NAMESPACE/CLUSTER": {NAME: object}}; NULL before the first list */
    long refusal;   /* the HTTP status that ended the last attempt; 0: none, or it is being watched again */

    /* private */
    struct cache *cache;
    CURL *watch;
    struct sieve sieve;
    char paths[CACHE_PATHS_BYTES];
    char version[64]; /* where the watch goes on; "": it must list */
    uint64_t retry_us;
    unsigned failures;
    struct error ending, trouble;
};

/* The owner fills in the first six, and keeps it in one place until the program ends. */
struct cache {
    struct api_client *client;
    const char *namespace;    /* "": all */
    struct cache_kind *kinds; /* the clusters' come first */
    size_t count;
    unsigned retry_max_ms; /* unless the server asks for more */
    /* NULL: every object is kept. Else a group exists only while its cluster does, has only the objects that this
     * accepts, and needs cache_complete. */
    bool (*is_needed)(const json_t *object);

    json_t *changed; /* has a key for each group that changed, until the owner removes it */
    CURLM *multi;
};

/* Waits up to that long for news, and takes them. false: some kind is not being watched; a failure was logged. */
bool cache_wait(struct cache *cache, int timeout_ms);
/* Lists those objects of a group that were passed over before its cluster appeared. Until that has succeeded,
 * nothing may be concluded from the group. ERR_INVALID: it weighs more than SIEVE_OBJECT_MAX, and the text names the
 * heaviest object. Else as api_call. */
enum error_code cache_complete(struct cache *cache, const char *group, struct error *err);
/* {KIND: {NAME: object}}: new, and valid until the next wait. */
json_t *cache_group(const struct cache *cache, const char *group);

#endif
