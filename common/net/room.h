/* room.h - a budget of memory for the connections of a listener.
 *
 * A TLS handshake takes some 45 KB until the other side has answered. One that does not fit waits in line,
 * with its bytes still in the kernel. Meanwhile a connection that has stalled for ROOM_TIMEOUT_MS is
 * evicted, so a burst of clients that are merely far away loses nobody. Once more than half as many were
 * evicted as are stalling, and until the line is empty, each gets only so much time that the line is through
 * in ROOM_WAIT_MS: a crowd that stalls delays a newcomer, but cannot keep it out.
 *
 * Connections that grow after they were admitted may use the spare bytes. Beyond those the largest goes. */
#ifndef MHA_NET_ROOM_H
#define MHA_NET_ROOM_H

#include <event2/event.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#define ROOM_HANDSHAKE_BYTES (46 * 1024)
#define ROOM_TIMEOUT_MS 400
#define ROOM_WAIT_MS 400
#define ROOM_RESTING_KEPT 8

enum room_use {
    ROOM_NONE,   /* it holds nothing */
    ROOM_WAITS,  /* in line; set by room_enter alone */
    ROOM_STALLS, /* in the middle of something, and it is the other side's turn */
    ROOM_RESTS,  /* between requests: evicted for a newcomer while more than ROOM_RESTING_KEPT rest */
    ROOM_STAYS   /* never evicted for a newcomer */
};

/* A part of each connection. It begins as zeros with `owner` set; the other fields are the room's. */
struct room_seat {
    void *owner;
    TAILQ_ENTRY(room_seat) entry;
    enum room_use use;
    size_t bytes;
    uint64_t since_us;
};

struct room_rules {
    size_t bytes, spare_bytes;
    void (*admit)(void *owner); /* its wait is over, and it holds ROOM_HANDSHAKE_BYTES; called by the loop */
    void (*evict)(void *owner); /* must end the connection and call room_leave */
};

struct room;

/* `rules` outlives it. NULL: no memory. */
struct room *room_new(struct event_base *base, const struct room_rules *rules);
void room_free(struct room *room); /* NULL is allowed; all seats have left */

/* Before a handshake. true: it may begin, and holds ROOM_HANDSHAKE_BYTES. false: `admit` will say when. */
bool room_enter(struct room *room, struct room_seat *seat);
/* What it holds now; with 0 bytes it leaves. Its time begins again when `use` changes. */
void room_hold(struct room *room, struct room_seat *seat, enum room_use use, size_t bytes);
/* It has finished a step, so its time begins again. Not for single bytes, which anybody can dribble. */
void room_progress(struct room *room, struct room_seat *seat);
void room_leave(struct room *room, struct room_seat *seat); /* also one that holds nothing */
/* Evicts until the spare bytes suffice, but never the last one. To be called after room_hold, at a point
 * where any connection may end. */
void room_trim(struct room *room);
bool room_is_wanted(const struct room *room); /* somebody waits */

#endif
