#include "jobs/queue/heap.h"

#include <stdbool.h>

#include "jobs/queue/memory.h"

#define ROOM_MIN 4

static bool is_before(const struct heap_item *a, const struct heap_item *b)
{
    return a->key != b->key ? a->key < b->key : a->tie < b->tie;
}

static void put_item(struct heap *heap, uint32_t at, struct heap_item item)
{
    heap->items[at] = item;
    item.node->place = at + 1;
}

/* Moves the gap at `at` to where `item` belongs, and fills it. */
static void sift_item(struct heap *heap, uint32_t at, struct heap_item item)
{
    for (; at > 0 && is_before(&item, &heap->items[(at - 1) / 2]); at = (at - 1) / 2)
        put_item(heap, at, heap->items[(at - 1) / 2]);
    for (uint32_t child; (child = 2 * at + 1) < heap->count; at = child) {
        child += child + 1 < heap->count && is_before(&heap->items[child + 1], &heap->items[child]);
        if (!is_before(&heap->items[child], &item))
            break;
        put_item(heap, at, heap->items[child]);
    }
    put_item(heap, at, item);
}

static void resize_heap(struct heap *heap, uint32_t room)
{
    heap->items = memory_or_exit(reallocarray(heap->items, room, sizeof *heap->items));
    heap->room = room;
}

void heap_set(struct heap *heap, struct heap_node *node, uint64_t key, uint64_t tie)
{
    if (key == HEAP_NO_KEY) {
        heap_remove(heap, node);
        return;
    }
    if (!node->place && heap->count == heap->room)
        resize_heap(heap, heap->room ? 2 * heap->room : ROOM_MIN);
    sift_item(heap, node->place ? node->place - 1 : heap->count++, (struct heap_item){key, tie, node});
}

void heap_remove(struct heap *heap, struct heap_node *node)
{
    uint32_t place = node->place;

    if (!place)
        return;
    node->place = 0;
    if (place <= --heap->count)
        sift_item(heap, place - 1, heap->items[heap->count]);
    if (heap->room > ROOM_MIN && heap->count < heap->room / 4)
        resize_heap(heap, heap->room / 2);
}

void heap_free(struct heap *heap)
{
    free(heap->items);
    *heap = (struct heap){0};
}
