/* queue_pack.h - a job queue's whole state in one piece of memory. */
#ifndef MHA_TEST_QUEUE_PACK_H
#define MHA_TEST_QUEUE_PACK_H

#include <stdlib.h>

#include "jobs/queue/queue.h"

/* *state is from malloc. false: no memory. */
static inline bool queue_pack(const struct queue *queue, uint8_t **state, size_t *size)
{
    ProtobufCBufferSimple buffer = {.base.append = protobuf_c_buffer_simple_append,
                                    .alloced = 4096,
                                    .data = malloc(4096),
                                    .must_free_data = true};

    if (buffer.data)
        queue_write(queue, &buffer.base);
    *state = buffer.data;
    *size = buffer.len;
    return buffer.data != NULL;
}

#endif
