/* message_replay.h - the messages of a trace (agent/cluster/trace_message.h), read back. */
#ifndef MHA_SIM_MESSAGE_REPLAY_H
#define MHA_SIM_MESSAGE_REPLAY_H

#include "agent/cluster/trace_message.h"

/* Freed with protobuf_c_message_free_unpacked(.., NULL). NULL: no memory. */
ProtobufCMessage *trace_message_read(const struct words *words, const char *prefix,
                                     const ProtobufCMessageDescriptor *descriptor);

#endif
