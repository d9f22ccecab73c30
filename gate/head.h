/* head.h - the status line and the header of an answer. Pure. */
#ifndef MHA_GATE_HEAD_H
#define MHA_GATE_HEAD_H

#include <time.h>

#include "gate/answer.h"

#define HEAD_BYTES_MAX 2048

/* `stays`: the connection takes another request. Returns the length, with the empty line; 0: it is too long.
 */
size_t head_write(const struct gate_answer *answer, bool stays, time_t now, char out[HEAD_BYTES_MAX]);

#endif
