/* arena.h - where the parts of one unpacked message lie: shared by all who hold the message, given back as a
 * whole, and used again. What is still held when the cluster ends is freed with it: a message that never
 * arrives has nobody to give it back. */
#ifndef MHA_SIM_ARENA_H
#define MHA_SIM_ARENA_H

#include <protobuf-c/protobuf-c.h>
#include <stddef.h>

#define ARENA_BYTES 12288

struct arena {
    struct arena *next; /* of those that are free */
    struct arena *all;  /* of all */
    unsigned holders;
    ProtobufCAllocator allocator; /* for unpack; nothing of it is freed one by one */
    size_t used;
    max_align_t bytes[ARENA_BYTES / sizeof(max_align_t)];
};

struct arenas {
    struct arena *free, *all;
};

/* Empty, with one holder. */
struct arena *arena_take(struct arenas *arenas);
static inline void arena_hold(struct arena *arena)
{
    arena->holders++;
}
/* NULL: nothing. */
void arena_release(struct arenas *arenas, struct arena *arena);
void arenas_free(struct arenas *arenas);

#endif
