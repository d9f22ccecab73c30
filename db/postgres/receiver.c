#include "db/postgres/receiver.h"

#include <string.h>

#include "common/base/clock.h"
#include "db/postgres/postgres.h"

/* An empty primary_conninfo ends the receiver only once replay has used up what was received. */
#define RECEIVER_US 5000

/* Between two waits the startup process may be about to ask for a receiver, by the old setting. From any wait
 * but the one for a receiver, and from each record that it replays, it goes on by reading the new one. */
static bool asks_for_no_receiver(const struct pg_probe *probe, uint64_t replayed_before)
{
    return probe->startup_waits[0] ? strcmp(probe->startup_waits, "RecoveryWalStream") != 0
                                   : probe->replayed > replayed_before;
}

enum error_code pg_end_receiver(struct pg_session *session, struct pg_probe *probe, pg_next_probe *next,
                                void *context, struct error *err)
{
    /* whatever it shows: its file may have a source that was never loaded */
    enum error_code code = pg_set(session, "primary_conninfo", "", err);
    uint64_t end_us = clock_now_us() + RECEIVER_US, replayed = UINT64_MAX;
    unsigned seen_gone = 0;

    while (code == ERR_OK && probe->standby && seen_gone < 2 &&
           (code = next(context, probe, err)) == ERR_OK) {
        seen_gone = probe->has_receiver ? 0 : seen_gone + asks_for_no_receiver(probe, replayed);
        replayed = probe->replayed;
        if (probe->has_receiver && clock_now_us() >= end_us) {
            code = pg_run(session, "SELECT mha4rdb.end_receiver()", NULL, err);
            if (pg_met_lock(session, code)) /* on a catalogue; replay ends the receiver, too */
                code = ERR_OK;
            end_us = clock_now_us() + 10 * RECEIVER_US;
        }
    }
    return code;
}
