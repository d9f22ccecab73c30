/* tuple.h - a list of values of any bytes, as one harmless word: a dot before each value, which is in hexadecimal.
 *
 * A table's name and a key's value travel like this, so each node quotes them itself. Pure. */
#ifndef MHA_DB_TUPLE_H
#define MHA_DB_TUPLE_H

#include "common/base/text.h"

void tuple_add(struct text *tuple, const void *value, size_t size);
/* Replaces `value` with the first one, which is a string too, and moves *tuple on. false: there is none, or no memory. */
bool tuple_take(const char **tuple, struct text *value);
/* For a person, cut to fit: "shop.orders", or "17, abc" for values, of which unprintable ones stay hexadecimal. */
void tuple_describe(const char *tuple, bool is_name, char *out, size_t size);

#endif
