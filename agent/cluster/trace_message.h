/* trace_message.h - protobuf messages as words of a trace (common/base/text.h): `name=value`, nested ones as
 * `outer.inner=value`, repeated ones as `name[0]=value`; what is 0, false or empty is left out. */
#ifndef MHA_CLUSTER_TRACE_MESSAGE_H
#define MHA_CLUSTER_TRACE_MESSAGE_H

#include <protobuf-c/protobuf-c.h>

#include "common/base/text.h"

/* `prefix`: "" or one that ends with a dot. Numbers, booleans, enums, strings and messages. */
void trace_message_write(struct text *text, const char *prefix, const ProtobufCMessage *message);
/* The size of one element of a repeated field. */
size_t trace_message_value_size(const ProtobufCFieldDescriptor *field);

#endif
