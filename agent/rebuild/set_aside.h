/* set_aside.h - where a rebuild saved its node's errant transactions (mha4rdb-rebuild(8)), for the agent's
 * report.
 */
#ifndef MHA_REBUILD_SET_ASIDE_H
#define MHA_REBUILD_SET_ASIDE_H

#include <stddef.h>

/* The newest folder below <data_dir>/set-aside; "": there is none. */
void set_aside_find_newest(const char *data_dir, char *path, size_t size);

#endif
