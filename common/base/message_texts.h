/* message_texts.h - all the strings of a protobuf message, at any depth. */
#ifndef MHA_BASE_MESSAGE_TEXTS_H
#define MHA_BASE_MESSAGE_TEXTS_H

#include <protobuf-c/protobuf-c.h>

/* Of a message that was unpacked. `change` may shorten each one that is not empty. */
void message_change_texts(ProtobufCMessage *message, void (*change)(char *text));

/* Takes the private text (private.h) out of a packed message of that type, in place. Returns its new size; 0 if it
 * has some but cannot be unpacked. */
size_t message_hide_private(const ProtobufCMessageDescriptor *type, uint8_t *bytes, size_t size);

#endif
