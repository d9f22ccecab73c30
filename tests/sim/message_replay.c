#include "tests/sim/message_replay.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEY_BYTES 128

/* false: no memory. */
static bool read_value(const struct words *words, const char *key, const char *found,
                       const ProtobufCFieldDescriptor *field, void *value)
{
    switch (field->type) {
    case PROTOBUF_C_TYPE_UINT32:
    case PROTOBUF_C_TYPE_ENUM:
        *(uint32_t *)value = (uint32_t)strtoul(found, NULL, 10);
        return true;
    case PROTOBUF_C_TYPE_UINT64:
        *(uint64_t *)value = strtoull(found, NULL, 10);
        return true;
    case PROTOBUF_C_TYPE_BOOL:
        *(protobuf_c_boolean *)value = found[0] == '1';
        return true;
    case PROTOBUF_C_TYPE_STRING:
        *(char **)value = strdup(found);
        return *(char **)value != NULL;
    case PROTOBUF_C_TYPE_MESSAGE: {
        char prefix[KEY_BYTES + 2];
        snprintf(prefix, sizeof prefix, "%s.", key);
        *(ProtobufCMessage **)value = trace_message_read(words, prefix, field->descriptor);
        return *(ProtobufCMessage **)value != NULL;
    }
    default:
        return true;
    }
}

static bool read_repeated(const struct words *words, const char *prefix, ProtobufCMessage *message,
                          const ProtobufCFieldDescriptor *field)
{
    char **list = (char **)((char *)message + field->offset);
    size_t *count = (size_t *)((char *)message + field->quantifier_offset);
    char key[KEY_BYTES];
    for (;; (*count)++) {
        snprintf(key, sizeof key, "%s%s[%zu]", prefix, field->name, *count);
        const char *found = words_find(words, key);
        if (found == NULL)
            return true;
        char *grown = realloc(*list, (*count + 1) * trace_message_value_size(field));
        if (grown == NULL)
            return false;
        *list = grown;
        memset(grown + *count * trace_message_value_size(field), 0, trace_message_value_size(field));
        if (!read_value(words, key, found, field, grown + *count * trace_message_value_size(field)))
            return false;
    }
}

ProtobufCMessage *trace_message_read(const struct words *words, const char *prefix,
                                     const ProtobufCMessageDescriptor *descriptor)
{
    ProtobufCMessage *message = calloc(1, descriptor->sizeof_message);
    bool good = message != NULL;
    if (good)
        protobuf_c_message_init(descriptor, message);
    for (unsigned i = 0; good && i < descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &descriptor->fields[i];
        char key[KEY_BYTES];
        snprintf(key, sizeof key, "%s%s", prefix, field->name);
        const char *found = words_find(words, key);
        if (field->label == PROTOBUF_C_LABEL_REPEATED)
            good = read_repeated(words, prefix, message, field);
        else if (found != NULL)
            good = read_value(words, key, found, field, (char *)message + field->offset);
    }
    if (!good && message != NULL) {
        protobuf_c_message_free_unpacked(message, NULL);
        message = NULL;
    }
    return message;
}
