#include "common/net/room.h"

#include <stdlib.h>

#include "common/base/clock.h"

#define LOOK_AGAIN_US 5000

TAILQ_HEAD(seat_list, room_seat);

struct room {
    const struct room_rules *rules;
    struct event *turn;
    struct seat_list line, holders; /* the oldest first */
    unsigned counts[ROOM_STAYS + 1];
    unsigned longest_line; /* since it was last empty */
    unsigned stalled;      /* so many were evicted for that since then */
    size_t bytes;
};

static void look_in(struct room *room, unsigned us)
{
    struct timeval time = {.tv_usec = us};

    if (room_is_wanted(room))
        evtimer_add(room->turn, &time);
}

static bool has_space(const struct room *room)
{
    return room->bytes + ROOM_HANDSHAKE_BYTES <= room->rules->bytes;
}

static void stand_up(struct room *room, struct room_seat *seat)
{
    if (seat->use == ROOM_NONE)
        return;
    TAILQ_REMOVE(seat->use == ROOM_WAITS ? &room->line : &room->holders, seat, entry);
    room->counts[seat->use]--;
    room->bytes -= seat->bytes;
    seat->use = ROOM_NONE;
    seat->bytes = 0;
    if (!room_is_wanted(room)) {
        room->longest_line = 0;
        room->stalled = 0;
    }
}

static void sit_down(struct room *room, struct room_seat *seat, enum room_use use, size_t bytes)
{
    stand_up(room, seat);
    TAILQ_INSERT_TAIL(use == ROOM_WAITS ? &room->line : &room->holders, seat, entry);
    room->counts[use]++;
    room->bytes += bytes;
    seat->use = use;
    seat->bytes = bytes;
    seat->since_us = clock_now_us();
}

/* The line moves on by as many as stall each time this has passed. */
static uint64_t share_us(const struct room *room)
{
    uint64_t seats = room->counts[ROOM_STALLS] + 1;

    return MS_TO_US(ROOM_WAIT_MS) * seats / (seats + room->longest_line);
}

static struct room_seat *overdue(const struct room *room)
{
    bool spares_resting = room->counts[ROOM_RESTS] <= ROOM_RESTING_KEPT && room->counts[ROOM_STALLS] > 0;
    uint64_t now_us = clock_now_us(), short_us = share_us(room);
    bool crowd_stalls = room->stalled > room->counts[ROOM_STALLS] / 2;
    uint64_t timeout_us = crowd_stalls ? short_us : MS_TO_US(ROOM_TIMEOUT_MS);
    struct room_seat *seat;

    TAILQ_FOREACH(seat, &room->holders, entry)
    {
        if ((seat->use == ROOM_STALLS && now_us >= seat->since_us + timeout_us) ||
            (seat->use == ROOM_RESTS && !spares_resting && now_us >= seat->since_us + short_us))
            return seat;
    }
    return NULL;
}

/* One in each turn of the loop: what the others have sent meanwhile is read before they are judged. */
static void on_turn(evutil_socket_t fd, short what, void *context)
{
    struct room *room = context;
    struct room_seat *seat;

    (void)fd;
    (void)what;
    while (room_is_wanted(room) && !has_space(room) && (seat = overdue(room))) {
        room->stalled += seat->use == ROOM_STALLS;
        room->rules->evict(seat->owner);
    }
    seat = TAILQ_FIRST(&room->line);
    /* Those who stay may take all the room; one handshake at a time must still be possible. */
    if (!seat || (!has_space(room) && room->counts[ROOM_STALLS] + room->counts[ROOM_RESTS] > 0)) {
        look_in(room, LOOK_AGAIN_US);
        return;
    }
    sit_down(room, seat, ROOM_STALLS, ROOM_HANDSHAKE_BYTES);
    look_in(room, 0);
    room->rules->admit(seat->owner);
}

bool room_enter(struct room *room, struct room_seat *seat)
{
    if (!room_is_wanted(room) && has_space(room)) {
        sit_down(room, seat, ROOM_STALLS, ROOM_HANDSHAKE_BYTES);
        return true;
    }
    sit_down(room, seat, ROOM_WAITS, 0);
    if (room->counts[ROOM_WAITS] > room->longest_line)
        room->longest_line = room->counts[ROOM_WAITS];
    look_in(room, 0);
    return false;
}

void room_hold(struct room *room, struct room_seat *seat, enum room_use use, size_t bytes)
{
    if (bytes == 0) {
        stand_up(room, seat);
    } else if (use != seat->use) {
        sit_down(room, seat, use, bytes);
    } else {
        room->bytes = room->bytes - seat->bytes + bytes;
        seat->bytes = bytes;
    }
    if (has_space(room))
        look_in(room, 0);
}

void room_progress(struct room *room, struct room_seat *seat)
{
    if (seat->bytes)
        sit_down(room, seat, seat->use, seat->bytes);
}

void room_leave(struct room *room, struct room_seat *seat)
{
    room_hold(room, seat, ROOM_NONE, 0);
}

void room_trim(struct room *room)
{
    while (room->bytes > room->rules->bytes + room->rules->spare_bytes) {
        struct room_seat *seat, *largest = TAILQ_FIRST(&room->holders);

        if (!TAILQ_NEXT(largest, entry))
            return;
        TAILQ_FOREACH(seat, &room->holders, entry)
        {
            if (seat->bytes > largest->bytes)
                largest = seat;
        }
        room->rules->evict(largest->owner);
    }
}

bool room_is_wanted(const struct room *room)
{
    return room->counts[ROOM_WAITS] > 0;
}

struct room *room_new(struct event_base *base, const struct room_rules *rules)
{
    struct room *room = calloc(1, sizeof *room);

    if (!room)
        return NULL;
    room->rules = rules;
    TAILQ_INIT(&room->line);
    TAILQ_INIT(&room->holders);
    room->turn = evtimer_new(base, on_turn, room);
    if (!room->turn) {
        free(room);
        return NULL;
    }
    return room;
}

void room_free(struct room *room)
{
    if (!room)
        return;
    event_free(room->turn);
    free(room);
}
