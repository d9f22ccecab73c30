/* heap.h - a priority queue of things that know their place in it. Pure.
 *
 * The order is by key, then by tie. No two things in a heap have the same tie, so the first one does not depend
 * on the order in which they came: a member that loaded a snapshot chooses like one that did not. */
#ifndef MHA_JOBS_HEAP_H
#define MHA_JOBS_HEAP_H

#include <stddef.h>
#include <stdint.h>

#define HEAP_NO_KEY UINT64_MAX

/* The first member of the thing, which is in one heap at most. */
struct heap_node {
    uint32_t place; /* from 1; 0: in none */
};

struct heap_item {
    uint64_t key, tie;
    struct heap_node *node;
};

/* Zeroed: empty. */
struct heap {
    struct heap_item *items;
    uint32_t count, room;
};

/* Adds the thing, or moves it. HEAP_NO_KEY removes it. */
void heap_set(struct heap *heap, struct heap_node *node, uint64_t key, uint64_t tie);
/* Does nothing if it is in no heap. */
void heap_remove(struct heap *heap, struct heap_node *node);
/* Leaves the things alone. */
void heap_free(struct heap *heap);

/* NULL: it is empty. */
static inline void *heap_first(const struct heap *heap)
{
    return heap->count ? heap->items[0].node : NULL;
}

static inline uint64_t heap_first_key(const struct heap *heap)
{
    return heap->count ? heap->items[0].key : HEAP_NO_KEY;
}

#endif
