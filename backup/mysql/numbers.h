/* numbers.h - arithmetic on MariaDB's GTID states, for a restore. Pure. */
#ifndef MHA_BACKUP_MYSQL_NUMBERS_H
#define MHA_BACKUP_MYSQL_NUMBERS_H

#include "common/base/text.h"
#include "db/position/position.h"

#define NUMBERS_JUMP 1000000000u
/* The jump is this server's. No node may have its id, so the result does not seem to hold what was abandoned. */
#define NUMBERS_JUMP_SERVER 1u

/* The last transaction of each domain, as gtid_slave_pos has them. */
void numbers_newest(const struct position *state, struct position *out);
/* The part of `until` that a copy at `copied` holds. A copy's state is exact in the last number of each domain,
 * but can understate a server that wrote both during and after the copy. */
void numbers_held(const struct position *copied, const struct position *until, struct position *out);
/* Moves every domain beyond `state` and all `ends`. false: too many items, or the numbers are used up. */
bool numbers_jump(struct position *state, const struct position *ends, size_t end_count);
/* The server's BINLOG.state: one item a line. */
void numbers_write_state(const struct position *state, struct text *out);
/* A server_id that has written none of `state`: an applier skips its own transactions. */
uint32_t numbers_unused_server(const struct position *state);

#endif
