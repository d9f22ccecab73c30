#include "jobs/queue/owned.h"

#include <stdio.h>

#include "common/base/message.h"

void *owned_new(const ProtobufCMessageDescriptor *descriptor)
{
    void *message = memory_or_exit(malloc(descriptor->sizeof_message));

    protobuf_c_message_init(descriptor, message);
    return message;
}

void *owned_copy(const void *message)
{
    return memory_or_exit(message_copy(message));
}

void owned_free(void *message)
{
    protobuf_c_message_free_unpacked(message, NULL);
}

void *owned_array(size_t count, size_t size)
{
    return memory_or_exit(calloc(count + 1, size));
}

static void replace_text(char **field, char *text)
{
    if (*field != protobuf_c_empty_string)
        free(*field);
    *field = text;
}

void owned_set(char **field, const char *text)
{
    replace_text(field, text[0] ? owned_text(text) : (char *)protobuf_c_empty_string);
}

void owned_vprint(char **field, const char *format, va_list args)
{
    char *text;

    replace_text(field, memory_or_exit(vasprintf(&text, format, args) < 0 ? NULL : text));
}

void owned_print(char **field, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    owned_vprint(field, format, args);
    va_end(args);
}

void *owned_append(void *list, size_t *count, void *item)
{
    void **items = memory_or_exit(reallocarray(list, *count + 1, sizeof *items));

    items[(*count)++] = item;
    return items;
}

void *owned_remove(void *list, size_t *count, size_t i)
{
    void **items = list, *item = items[i];

    memmove(items + i, items + i + 1, (--*count - i) * sizeof *items);
    return item;
}

size_t owned_find_text(char *const *list, size_t count, const char *text)
{
    size_t i = 0;

    while (i < count && strcmp(list[i], text) != 0)
        i++;
    return i;
}
