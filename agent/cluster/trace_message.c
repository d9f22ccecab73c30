#include "agent/cluster/trace_message.h"

#include <inttypes.h>
#include <stdio.h>

#define KEY_BYTES 128

static const void *field_at(const ProtobufCMessage *message, unsigned offset)
{
    return (const char *)message + offset;
}

static void write_value(struct text *text, const char *prefix, const char *key,
                        const ProtobufCFieldDescriptor *field, const void *value, bool always)
{
    switch (field->type) {
    case PROTOBUF_C_TYPE_UINT32:
    case PROTOBUF_C_TYPE_ENUM:
        if (always || *(const uint32_t *)value != 0)
            text_add(text, " %s%s=%" PRIu32, prefix, key, *(const uint32_t *)value);
        break;
    case PROTOBUF_C_TYPE_UINT64:
        if (always || *(const uint64_t *)value != 0)
            text_add(text, " %s%s=%" PRIu64, prefix, key, *(const uint64_t *)value);
        break;
    case PROTOBUF_C_TYPE_BOOL:
        if (always || *(const protobuf_c_boolean *)value)
            text_add(text, " %s%s=%d", prefix, key, *(const protobuf_c_boolean *)value != 0);
        break;
    case PROTOBUF_C_TYPE_STRING: {
        const char *string = *(char *const *)value;
        if (always || (string != NULL && string[0] != '\0')) {
            text_add(text, " %s%s=", prefix, key);
            text_add_value(text, string == NULL ? "" : string);
        }
        break;
    }
    case PROTOBUF_C_TYPE_MESSAGE: {
        const ProtobufCMessage *inner = *(ProtobufCMessage *const *)value;
        char inner_prefix[KEY_BYTES + 2];
        if (inner == NULL)
            break;
        snprintf(inner_prefix, sizeof inner_prefix, "%s%s.", prefix, key);
        text_add(text, " %s%s", prefix, key); /* it is there, with whatever it says */
        trace_message_write(text, inner_prefix, inner);
        break;
    }
    default: /* no trace has any */
        break;
    }
}

size_t trace_message_value_size(const ProtobufCFieldDescriptor *field)
{
    switch (field->type) {
    case PROTOBUF_C_TYPE_UINT64:
        return sizeof(uint64_t);
    case PROTOBUF_C_TYPE_BOOL:
        return sizeof(protobuf_c_boolean);
    case PROTOBUF_C_TYPE_STRING:
    case PROTOBUF_C_TYPE_MESSAGE:
        return sizeof(void *);
    default:
        return sizeof(uint32_t);
    }
}

void trace_message_write(struct text *text, const char *prefix, const ProtobufCMessage *message)
{
    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        const void *value = field_at(message, field->offset);
        char key[KEY_BYTES];
        if (field->label != PROTOBUF_C_LABEL_REPEATED) {
            write_value(text, prefix, field->name, field, value, false);
            continue;
        }
        size_t count = *(const size_t *)field_at(message, field->quantifier_offset);
        for (size_t n = 0; n < count; n++) {
            snprintf(key, sizeof key, "%s[%zu]", field->name, n);
            write_value(text, prefix, key, field,
                        *(const char *const *)value + n * trace_message_value_size(field), true);
        }
    }
}
