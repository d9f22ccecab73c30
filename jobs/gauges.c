#include "jobs/gauges.h"

#include <string.h>
#include <sys/param.h>

/* Release 0.3.0 takes the zero for the start of a JobHealth, and drops what it cannot unpack as one. */
static const uint8_t prefix[] = {0, 0xf};

static struct gauge *find_gauge(struct gauges *gauges, uint64_t id)
{
    for (unsigned i = 0; i < gauges->count; i++)
        if (gauges->others[i].id == id)
            return &gauges->others[i];
    return NULL;
}

void gauges_follow(struct gauges *gauges, const struct raft_status *raft)
{
    for (unsigned i = gauges->count; i-- > 0;) {
        unsigned k = 0;

        while (k < raft->peer_count && raft->peers[k].id != gauges->others[i].id)
            k++;
        if (k == raft->peer_count)
            gauges->others[i] = gauges->others[--gauges->count];
    }
    for (unsigned k = 0; k < raft->peer_count; k++)
        if (!find_gauge(gauges, raft->peers[k].id))
            gauges->others[gauges->count++] = (struct gauge){.id = raft->peers[k].id, .wants_one = true};
}

size_t gauges_pack(const struct gauges *gauges, const struct gauge *to, const struct gauge *own, bool urgent,
                   uint64_t now_us, uint8_t out[GAUGE_BYTES_MAX])
{
    Mha__JobGauge message = MHA__JOB_GAUGE__INIT;

    message.host = gauges->id;
    message.sent_us = now_us;
    if (gauges_are_valid(gauges, to->heard_us, now_us))
        message.echo_us = to->sent_us + (now_us - to->heard_us);
    message.urgent = urgent;
    message.wall_us = own->wall_us;
    message.agreed_us = own->agreed_us;
    message.bytes_max = own->room.bytes_max;
    message.reserved_bytes = own->room.reserved_bytes;
    message.free_bytes = own->room.free_bytes;
    message.floor_bytes = own->room.floor_bytes;
    message.crowded = own->room.crowded;
    message.stuck = own->room.stuck;
    message.wanted_index = own->room.wanted_index;
    memcpy(out, prefix, sizeof prefix);
    return sizeof prefix + mha__job_gauge__pack(&message, out + sizeof prefix);
}

static void note_reading(const struct gauges *gauges, struct gauge *gauge, const Mha__JobGauge *message,
                         uint64_t now_us)
{
    /* The echo may be a little ahead, since the sender's clock has its own rate. */
    bool prompt = message->echo_us &&
                  MAX(message->echo_us, now_us) - MIN(message->echo_us, now_us) <= gauges->prompt_us;

    /* It has no reading of ours yet, most likely. */
    gauge->wants_one |=
        message->urgent || !message->echo_us || (prompt && !gauges_are_valid(gauges, gauge->read_us, now_us));
    gauge->heard_us = now_us;
    gauge->sent_us = message->sent_us;
    gauge->room = (struct gauge_room){message->bytes_max,   message->reserved_bytes, message->free_bytes,
                                      message->floor_bytes, message->crowded,        message->stuck,
                                      message->wanted_index};
    if (!prompt || MAX(message->wall_us, message->agreed_us) > INT64_MAX / 2)
        return;
    gauge->asked_us = MIN(message->echo_us, now_us);
    gauge->read_us = now_us;
    gauge->wall_us = message->wall_us;
    gauge->agreed_us = message->agreed_us;
}

bool gauges_take(struct gauges *gauges, uint64_t arbiter, const void *data, size_t size, uint64_t now_us)
{
    Mha__JobGauge *message;
    struct gauge *gauge;

    if (size < sizeof prefix || memcmp(data, prefix, sizeof prefix) != 0)
        return false;
    message = mha__job_gauge__unpack(NULL, size - sizeof prefix, (const uint8_t *)data + sizeof prefix);
    if (message && arbiter)
        message->agreed_us = 0;
    if (message && (!arbiter || message->host == arbiter) && (gauge = find_gauge(gauges, message->host)))
        note_reading(gauges, gauge, message, now_us);
    mha__job_gauge__free_unpacked(message, NULL);
    return true;
}
