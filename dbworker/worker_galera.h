/* worker_galera.h - what the three worker_galera*.c files share. The other parts call them through worker.h. */
#ifndef MHA_DBWORKER_WORKER_GALERA_H
#define MHA_DBWORKER_WORKER_GALERA_H

#include <limits.h>

#include "common/base/run.h"
#include "common/base/timer.h"
#include "db/server_process.h"
#include "dbworker/task.h"
#include "dbworker/view_note.h"
#include "dbworker/worker.h"
#include "dbworker/write_progress.h"
#include "launcher.pb-c.h"

struct galera_stop {
    bool under_way, killed;
    bool awaits_launcher; /* the one that ran when the stop began is still there */
    struct server_process server;
    struct run stop_command, kill_command;
    uint64_t deadline_us, sampled_us, cpu_us;
};

struct worker_galera {
    struct timer *timer;
    struct event *event;                /* of the connection to the launcher; NULL: none */
    Mha__LauncherReport *report;        /* the last on that connection, with a state; NULL: none */
    char unreachable[PROBE_TEXT_BYTES]; /* why a launcher that may be there cannot be asked */
    uint64_t connect_us;                /* not before then */
    bool ordered;                       /* a start is unanswered, so the server may be running */
    uint64_t ordered_us;
    uint64_t answered_incarnation; /* the last server that answered a probe */
    pid_t answered_pid;
    struct galera_stop stop;

    struct write_progress progress;

    struct view_note kept;
    bool had_view, left_view; /* the server that answers now has been in a Primary view, and has left that */
    char note_path[PATH_MAX];
    bool unsaved, save_failed;
    struct task save_task;
    struct view_note saving; /* the job's argument and result */
    int save_errno;

    bool news; /* for the agent */
    Mha__GaleraPhase reported_phase;
    /* what an observation points to */
    Mha__GaleraState state;
    Mha__GaleraView view;
    Mha__GaleraMember members[GALERA_MEMBERS_MAX], *member_list[GALERA_MEMBERS_MAX];
};

bool worker_galera_state_start(struct worker *worker);
/* The agent has ordered a start, so it has dealt with a view that was made by hand. */
void worker_forget_by_hand(struct worker *worker);
/* Begins to stop the server and the launcher, unless that is under way. */
void worker_stop_galera(struct worker *worker, bool kill);
void worker_see_galera_stop(struct worker *worker);

#endif
