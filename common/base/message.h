/* message.h - protobuf messages: given a body, packed and copied on the heap. */
#ifndef MHA_BASE_MESSAGE_H
#define MHA_BASE_MESSAGE_H

#include <protobuf-c/protobuf-c.h>
#include <stdlib.h>
#include <string.h>

/* From malloc, even for an empty message. NULL, with *size 0: no memory. */
static inline uint8_t *message_pack(const ProtobufCMessage *message, size_t *size)
{
    uint8_t *bytes = malloc(protobuf_c_message_get_packed_size(message) + 1);

    *size = bytes ? protobuf_c_message_pack(message, bytes) : 0;
    return bytes;
}

/* Puts `body` into the oneof of `message`. No two of its members may have the same type: the body's own says
 * which one it is. */
static inline void message_set_body(ProtobufCMessage *message, const ProtobufCMessage *body)
{
    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];

        if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) && field->descriptor == body->descriptor) {
            memcpy((char *)message + field->quantifier_offset, &field->id, sizeof field->id);
            memcpy((char *)message + field->offset, &body, sizeof body);
        }
    }
}

/* Freed as one that was unpacked. NULL: no memory. */
static inline void *message_copy(const ProtobufCMessage *message)
{
    size_t size;
    uint8_t *bytes = message_pack(message, &size);
    void *copy = bytes ? protobuf_c_message_unpack(message->descriptor, NULL, size, bytes) : NULL;

    free(bytes);
    return copy;
}

#endif
