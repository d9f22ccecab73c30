/* sieve.h - reads the API server's lists and watches as they arrive, and keeps only some fields. Pure.
 *
 * Anybody who can write an object chooses its size, and parsed JSON can be 80 times as large as its text. So
 * what is not wanted is never stored, and what is wanted is weighed before it is parsed. */
#ifndef MHA_KUBE_API_SIEVE_H
#define MHA_KUBE_API_SIEVE_H

#include <jansson.h>

#include "common/base/text.h"

/* Each object gets this field: roughly its bytes in memory. A field that is too heavy is left out, and the
 * object then weighs more than SIEVE_OBJECT_MAX. */
#define SIEVE_WEIGHT "weight"
#define SIEVE_FIELD_MAX (512 * 1024)
#define SIEVE_OBJECT_MAX (2 * 1024 * 1024)
#define SIEVE_DEPTH_MAX 8

/* The owner fills in the first four, and zeroes the rest. The functions borrow their JSON. */
struct sieve {
    /* Of an object, as for object_pick, but a last key may have dots. One that ends in "/" is a prefix. */
    const char *paths;
    void (*take_item)(void *context, json_t *object);
    /* A list's {metadata}, after its items, or a watch's {type, object}. */
    void (*take_document)(void *context, json_t *document);
    void *context;

    /* private */
    enum { SIEVE_BETWEEN, SIEVE_IN_KEY, SIEVE_AFTER_KEY, SIEVE_IN_VALUE } place;
    struct {
        json_t *object;
        size_t path_length;
    } open[SIEVE_DEPTH_MAX];
    unsigned depth, nesting;
    char path[256];
    size_t path_length, value_weight, weight;
    bool in_items, in_string, escaped, keeping, dropped;
    struct text value;
};

/* Of a field with this JSON as its value. */
size_t sieve_weigh(const char *json);
/* false: this is not what the API server sends. */
bool sieve_feed(struct sieve *sieve, const char *bytes, size_t size);
/* Gives up the document that is being read. The sieve can be used again. */
void sieve_reset(struct sieve *sieve);

#endif
