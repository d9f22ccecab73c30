#include "tests/sim/arena.h"

#include <assert.h>
#include <stdlib.h>

static void *take_part(void *data, size_t size)
{
    struct arena *arena = data;
    void *part = (char *)arena->bytes + arena->used;

    size = (size + sizeof(max_align_t) - 1) / sizeof(max_align_t) * sizeof(max_align_t);
    if (size > sizeof arena->bytes - arena->used)
        return NULL;
    arena->used += size;
    return part;
}

static void leave_part(void *data, void *part)
{
    (void)data, (void)part;
}

struct arena *arena_take(struct arenas *arenas)
{
    struct arena *arena = arenas->free;

    if (arena) {
        arenas->free = arena->next;
    } else {
        arena = malloc(sizeof *arena);
        assert(arena != NULL);
        arena->all = arenas->all;
        arenas->all = arena;
        arena->allocator = (ProtobufCAllocator){take_part, leave_part, arena};
    }
    arena->holders = 1;
    arena->used = 0;
    return arena;
}

void arena_release(struct arenas *arenas, struct arena *arena)
{
    if (arena == NULL || --arena->holders > 0)
        return;
    arena->next = arenas->free;
    arenas->free = arena;
}

void arenas_free(struct arenas *arenas)
{
    while (arenas->all) {
        struct arena *arena = arenas->all;
        arenas->all = arena->all;
        free(arena);
    }
    arenas->free = NULL;
}
