/* recurrence.h - whether something that is harmless once has become a lasting fault. Pure: no clock, no I/O.
 *
 * Each time that it happens is an episode, with a weight in seconds. An episode is remembered for 120 times its
 * weight, so short ones must follow each other closely to add up. It is a fault once the episodes that are
 * remembered weigh RECURRENCE_FAULT_US. That ends when it has stayed away for twice as long as it lately did, and
 * for at least RECURRENCE_QUIET_MIN_US. */
#ifndef MHA_CLUSTER_RECURRENCE_H
#define MHA_CLUSTER_RECURRENCE_H

#include <stdbool.h>
#include <stdint.h>

#define RECURRENCE_FAULT_US 10000000u
#define RECURRENCE_QUIET_MIN_US 30000000u
#define RECURRENCE_EPISODES_MAX 32

/* Zeroed at first. */
struct recurrence {
    unsigned count;
    struct recurrence_episode {
        uint64_t began_us, weight_us;
    } episodes[RECURRENCE_EPISODES_MAX]; /* the newest last */
    uint64_t seen_us;                    /* when it last held; 0: never */
    uint64_t waited_us;                  /* by the last call; for an event, whether it held */
    bool counts;                         /* the newest episode is the one of seen_us */
};

/* Call one of these two whenever there is news. An episode that begins while it is `excused` does not count. */

/* Something has waited for so long; 0: nothing does. A shorter wait than the last is a new one. It weighs its
 * length, up to 4 s, so it takes at least three. */
void recurrence_note_wait(struct recurrence *recurrence, uint64_t waited_us, bool excused, uint64_t now_us);
/* However long it holds, it weighs 2.5 s: it takes four within five minutes. A flicker makes no new episode. */
void recurrence_note_event(struct recurrence *recurrence, bool holds, bool excused, uint64_t now_us);

bool recurrence_is_fault(const struct recurrence *recurrence, uint64_t now_us);
/* Nothing of it can add to a fault any more. */
bool recurrence_is_forgotten(const struct recurrence *recurrence, uint64_t now_us);
/* When it counts as over, if it came `gap_us` after the time before and began at `began_us`. */
uint64_t recurrence_over_us(uint64_t began_us, uint64_t gap_us);

#define RECURRENCE_WORDS_BYTES 48
/* Of a fault: "4 times in 35 s" */
void recurrence_describe(const struct recurrence *recurrence, char text[RECURRENCE_WORDS_BYTES]);

#endif
