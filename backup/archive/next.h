/* next.h - what the service on this host should do now. Pure.
 *
 * The hosts agree without a lease. An epoch has one primary, which archives and prunes. Copies and
 * verifications are due by what the repository holds, and two at once do no harm. */
#ifndef MHA_BACKUP_ARCHIVE_NEXT_H
#define MHA_BACKUP_ARCHIVE_NEXT_H

#include "backup/repository/repository.h"
#include "common/base/moment.h"
#include "common/status/view.h"

#define SECONDS(count) ((uint64_t)(count)*SECOND_US)
#define HOURS(count) (SECONDS(count) * 3600)

enum duty { DUTY_ARCHIVE, DUTY_SURVEY, DUTY_COPY, DUTY_VERIFY, DUTY_PRUNE, DUTY_COUNT };

/* The last phase of a copy. The primary hurries while a host reports it. */
extern const char next_awaiting_log[];

/* What is known of the newest copy that is not damaged. */
struct newest_copy {
    unsigned long version;      /* of its server (base/version.h) */
    char gap[ERROR_TEXT_BYTES]; /* why it cannot reach the end of the log; "": it can */
    char uncovered[ERROR_TEXT_BYTES];
    bool incomplete, is_unsigned;
};

/* The whole copies of the newest line. Times are wall clock; 0: never. */
struct survey {
    unsigned line;      /* 0: there is none */
    uint64_t copied_us; /* the newest that is not damaged */
    struct newest_copy newest;
    unsigned recent;                /* how many began in the last 24 hours */
    uint64_t verified_us;           /* the last success */
    struct outcome outcome;         /* of that */
    unsigned damaged;               /* copies with damaged files or log, since the last that passed */
    uint64_t damaged_us;            /* when the newest of those began */
    bool log_damaged;               /* after the newest copy */
    bool contested;                 /* a second writer has just been refused (rival.h) */
    bool signed_only;               /* the repository is (trust.h) */
    uint64_t counted_us;            /* when missing files were last looked for; not wall clock */
    char failure[ERROR_TEXT_BYTES]; /* why the last verification failed; "": it did not */
};

struct duty_state {
    bool running;
    bool prompted; /* something has changed since it last began */
    uint64_t began_us, ended_us;
    uint64_t wanted_us; /* since when; 0: it is not */
    unsigned failures;  /* in a row */
    char error[ERROR_TEXT_BYTES];
};

/* Zeroed at first, except for the settings. */
struct next {
    const struct backup_settings *settings;
    struct duty_state duties[DUTY_COUNT];
    struct survey survey;
    uint64_t epoch;       /* in which this host archives; 0: it does not */
    uint64_t epoch_us;    /* since when */
    uint64_t reports;     /* a digest of what the hosts say about the repository */
    uint64_t copy_at_us;  /* the caller's: the last scheduled time, wall clock */
    uint64_t overdue_us;  /* the caller's: the one before that */
    bool all_sign;        /* no member can be of a release that does not */
    bool copying_by_hand; /* the caller's: on this host */
    uint64_t stop_us;     /* set by the caller when the stop signal arrives; 0 until then */
};

/* Call before next_is_due. */
void next_observe(struct next *next, const struct status_view *view);
bool next_is_due(const struct next *next, const struct status_view *view, enum duty duty);
void next_began(struct next *next, enum duty duty, uint64_t now_us);
/* `error` is "" after success, and NULL if the duty was cancelled. */
void next_ended(struct next *next, enum duty duty, const char *error, uint64_t now_us);
void next_surveyed(struct next *next, const struct survey *survey);
/* After stop_us: whether a round that reports `archived_us` has all that was acknowledged before the stop. */
bool next_covers_stop(const struct next *next, const struct status_view *view, uint64_t archived_us);
/* After stop_us: whether to wait for such a round, which is for 4 s at most. `archived_us` is this host's. */
bool next_delays_stop(const struct next *next, const struct status_view *view, uint64_t archived_us);
/* For BackupState; "": none. */
const char *next_archive_error(const struct next *next);

/* Returns the copy whose `failure` is still to be read, or NULL. */
const struct copy_entry *next_summarise(const struct line *line, uint64_t wall_us, struct survey *out);
/* The copy whose files and log should be counted now, or NULL. `line` may be only its end; `survey` is its summary. */
struct copy_entry *next_copy_to_count(const struct backup_settings *settings, const struct line *line,
                                      const struct survey *survey, uint64_t now_us);
/* The line that must end because no copy gets past the damage in its log; 0: none. */
unsigned next_broken_line(const struct next *next, const struct status_view *view);
/* The epoch in which this node is the primary, even if it is closed for the moment; 0: it is not. */
uint64_t next_own_epoch(const struct status_view *view);
/* Why a line whose last piece is of `epoch` must end there; NULL: it may go on. */
const char *next_why_new_line(const Mha__StatusReply *status, uint64_t epoch);
/* Why no copy can be made here; NULL: one can. */
const char *next_why_no_copy(const struct status_view *view);
/* Why a copy or a verification must stop; NULL: it need not. `epoch`: next_own_epoch when it began. */
const char *next_why_give_way(const struct status_view *view, uint64_t epoch);
/* The time_us of a piece, whose goal was settled at `settled_us`. `complete`: it reaches that goal. */
uint64_t next_piece_time(uint64_t previous_us, uint64_t latest_us, uint64_t settled_us, bool complete);
/* How often the repository is read, and how often an idle archive stores an empty piece. */
uint64_t next_survey_period_us(const struct backup_settings *settings);
uint64_t next_idle_period_us(const struct backup_settings *settings);
/* The last scheduled time by the local clock, and the seconds from that to the next. They read the time zone. */
uint64_t next_last_scheduled_us(const struct cron *schedule, uint64_t wall_us);
uint32_t next_scheduled_gap_s(const struct cron *schedule, uint64_t wall_us);

#endif
