/* doubt_record.h - the replicated state's list of nodes whose data is in doubt. doubt.h has the rules. */
#ifndef MHA_CLUSTER_DOUBT_RECORD_H
#define MHA_CLUSTER_DOUBT_RECORD_H

#include <stdbool.h>
#include <stdint.h>

#include "cluster.pb-c.h"

#define DOUBTS_MAX 16
#define DOUBT_REASON_BYTES 256
#define DOUBT_NAME_BYTES 64

/* As the message Doubt. */
struct doubt {
    uint64_t node;
    bool only_copy;
    uint64_t epoch;
    char reason[DOUBT_REASON_BYTES];
    char name[DOUBT_NAME_BYTES];
};

struct doubt_record {
    unsigned count;
    struct doubt list[DOUBTS_MAX]; /* one for each node and each name at most */
};

const struct doubt *doubt_record_find(const struct doubt_record *record, uint64_t node); /* NULL: none */
/* The node's own, or else that of an earlier member with its name. NULL: none. */
const struct doubt *doubt_record_find_named(const struct doubt_record *record, uint64_t node,
                                            const char *name);
/* Adding `doubt` would change nothing: the first reason stays, unless a later one has more at stake. */
bool doubt_record_covers(const struct doubt_record *record, const struct doubt *doubt);
/* It takes the place of one with its name. NULL: added. Otherwise why not (static text). */
const char *doubt_record_add(struct doubt_record *record, const struct doubt *doubt);
/* false: it was not listed. */
bool doubt_record_remove(struct doubt_record *record, uint64_t node);

/* `out` points into `doubt` afterwards. */
void doubt_to_message(const struct doubt *doubt, Mha__Doubt *out);
/* false: it has something that this program does not know. */
bool doubt_from_message(const Mha__Doubt *message, struct doubt *out);

#endif
