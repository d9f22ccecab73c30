/* verify_record.h - the try `verify`: what `mhactl verify` found last, and how far an unfinished run has got.
 *
 * Each agent keeps the newest record in a file, and repeats it to the others. So it needs no quorum, and
 * reaches a host that was away. No decision depends on it. */
#ifndef MHA_API_TRIES_VERIFY_RECORD_H
#define MHA_API_TRIES_VERIFY_RECORD_H

#include "agent/api/requester.h"

struct verify_record *verify_record_new(struct agent *agent); /* NULL: no memory */
void verify_record_free(struct verify_record *record);        /* NULL is allowed */
/* Keeps a packed VerifyRecord, unless it is older or unreadable. */
void verify_record_take(struct verify_record *record, ProtobufCBinaryData packed);
void verify_record_answer(const struct verify_record *record, const struct requester *requester);
void verify_record_step(struct verify_record *record); /* after each step of the agent */
void verify_record_report(struct verify_record *record, struct tries *out);

#endif
