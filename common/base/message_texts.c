#include "common/base/message_texts.h"

#include <string.h>

#include "common/base/private.h"

static size_t count_values(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field)
{
    const char *quantifier = (const char *)message + field->quantifier_offset;
    size_t count = 1;
    uint32_t chosen = field->id;

    if (field->label == PROTOBUF_C_LABEL_REPEATED)
        memcpy(&count, quantifier, sizeof count);
    else if (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF)
        memcpy(&chosen, quantifier, sizeof chosen);
    return chosen == field->id ? count : 0;
}

void message_change_texts(ProtobufCMessage *message, void (*change)(char *text))
{
    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        void *at = (char *)message + field->offset;
        void **values = field->label == PROTOBUF_C_LABEL_REPEATED ? *(void ***)at : at;

        for (size_t j = 0; j < count_values(message, field); j++)
            if (field->type == PROTOBUF_C_TYPE_STRING && values[j] && *(char *)values[j])
                change(values[j]);
            else if (field->type == PROTOBUF_C_TYPE_MESSAGE && values[j])
                message_change_texts(values[j], change);
    }
}

size_t message_hide_private(const ProtobufCMessageDescriptor *type, uint8_t *bytes, size_t size)
{
    ProtobufCMessage *message;

    if (!private_is_in(bytes, size))
        return size;
    message = protobuf_c_message_unpack(type, NULL, size, bytes);
    if (!message)
        return 0;
    message_change_texts(message, private_hide);
    size = protobuf_c_message_get_packed_size(message) <= size ? protobuf_c_message_pack(message, bytes) : 0;
    protobuf_c_message_free_unpacked(message, NULL);
    return size;
}
