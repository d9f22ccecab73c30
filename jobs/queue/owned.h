/* owned.h - protobuf messages as data structures. They are built as protobuf-c unpacks them, so that it can
 * free them. No allocation fails (memory.h). */
#ifndef MHA_JOBS_OWNED_H
#define MHA_JOBS_OWNED_H

#include <protobuf-c/protobuf-c.h>
#include <stdarg.h>
#include <stdbool.h>
#include <string.h>

#include "jobs/queue/memory.h"

void *owned_new(const ProtobufCMessageDescriptor *descriptor);
void *owned_copy(const void *message);
void owned_free(void *message); /* NULL is allowed */
void *owned_array(size_t count, size_t size);

/* The new text may be made from the old one. */
void owned_set(char **field, const char *text);
void owned_print(char **field, const char *format, ...) __attribute__((format(printf, 2, 3)));
void owned_vprint(char **field, const char *format, va_list args) __attribute__((format(printf, 2, 0)));

/* For a repeated field of messages or texts. It takes the item, and does not free one that is removed. */
#define OWNED_ADD(message, field, item) \
    ((message)->field = owned_append((message)->field, &(message)->n_##field, (item)))
#define OWNED_REMOVE(message, field, i) owned_remove((message)->field, &(message)->n_##field, (i))
void *owned_append(void *list, size_t *count, void *item);
void *owned_remove(void *list, size_t *count, size_t i); /* returns the item */
/* `count`: it is not there. */
size_t owned_find_text(char *const *list, size_t count, const char *text);

static inline char *owned_text(const char *text)
{
    return memory_or_exit(strdup(text));
}

#endif
