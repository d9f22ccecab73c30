/* Process 1. Every event leads to one turn, which compares what runs with what the stage needs. */
#include "kube/pod/pod.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/digest.h"
#include "common/base/file.h"
#include "common/base/log.h"
#include "common/base/loop.h"
#include "common/base/note.h"
#include "common/base/program.h"
#include "common/status/galera.h"
#include "common/status/watch.h"
#include "kube/api/object.h"
#include "kube/declared/state.h"
#include "kube/pod/application.h"
#include "kube/pod/configure.h"
#include "kube/pod/output.h"
#include "kube/pod/volume.h"
#include "kube/tls.h"

#define TURN_US MS_TO_US(200)
#define INPUT_US MS_TO_US(1000)
#define STEADY_US MS_TO_US(3000) /* a program that has run for so long has started well */
#define DOUBLINGS_MAX 5
#define ARCHIVING_US MS_TO_US(4000) /* as long as the backup service waits for its last round */
#define ZONE_US MS_TO_US(5000)      /* from its start, how long a member waits to learn its zone */
#define FAREWELL_US MS_TO_US(500)

enum stage { LOCKING, MISPLACED, PREPARING, RUNNING, ARCHIVING, HANDING_OVER, STOPPING_SERVER, LEAVING };
enum {
    REPORTER,
    PREPARE,
    MEMBER,
    GATE,
    BACKUP,
    CERTIFICATE,
    APPLICATION,
    DECLARED,
    SECRET,
    SERVER_STOP,
    PROCESSES
};

struct process {
    struct pod_job job; /* job.run.child.pid 0: it does not run */
    struct event *printed;
    uint64_t started_us, again_us;
    unsigned failures; /* in a row, soon after its start */
    struct error end;
};

struct pod {
    struct kube_pod self;
    struct event_base *base;
    struct status_watch *watch;
    enum stage stage;
    struct process processes[PROCESSES];
    struct application application;
    struct declared_schedule declared;
    uint64_t now_us, input_us, leave_us, zone_us, password, backup_key;
    int lock, exit_status;
    bool found_member;
};

/* ---- processes ---- */

static bool is_running(const struct pod *pod, unsigned which)
{
    return pod->processes[which].job.run.child.pid != 0;
}

static void terminate_process(const struct pod *pod, unsigned which)
{
    if (is_running(pod, which)) /* not its group: the agent's dbworker has to outlive it */
        kill(pod->processes[which].job.run.child.pid, SIGTERM);
}

static void stop_pod(struct pod *pod)
{
    if (pod->stage >= ARCHIVING)
        return;
    pod->stage = ARCHIVING;
    pod->leave_us = pod->now_us + ARCHIVING_US;
    terminate_process(pod, PREPARE);
    terminate_process(pod, APPLICATION);
    terminate_process(pod, DECLARED);
    terminate_process(pod, SECRET);
    terminate_process(pod, BACKUP);
    terminate_process(pod, CERTIFICATE);
}

static void fail_pod(struct pod *pod, const char *why)
{
    pod->exit_status = volume_report_fatal(why);
    stop_pod(pod);
}

static void on_printed(evutil_socket_t fd, short what, void *context)
{
    (void)what;
    output_read(context, fd);
}

/* They stay open, since a program's children may outlive it and still log. */
static bool open_pipes(struct pod *pod)
{
    for (struct process *process = pod->processes; process < pod->processes + PROCESSES; process++) {
        struct pod_job *job = &process->job;

        job->lent_pipe = true;
        if (pipe2(job->pipe, O_CLOEXEC) != 0)
            return false;
        process->printed = event_new(pod->base, job->pipe[0], EV_READ | EV_PERSIST, on_printed, &job->output);
        if (!process->printed || event_add(process->printed, NULL) != 0)
            return false;
    }
    return true;
}

/* Unless it runs, or has to wait after a failure. */
static void start_process(struct pod *pod, unsigned which, const char *const *argv)
{
    struct process *process = &pod->processes[which];
    struct pod_job *job = &process->job;

    if (is_running(pod, which) || pod->now_us < process->again_us)
        return;
    job->output = (struct output){.quiet = which == APPLICATION};
    process->started_us = pod->now_us;
    if (pod_job_start(job, argv, &process->end) != ERR_OK) {
        log_error("%s", process->end.text);
        process->again_us = pod->now_us + STEADY_US;
        return;
    }
    job->name = argv[1] ?: argv[0];
}

static void finish_preparation(struct pod *pod, const struct process *process)
{
    if (process->job.run.result.status == 0) {
        pod->application.pending = access(POD_APPLICATION_PENDING, F_OK) == 0;
        pod->stage = RUNNING;
    } else if (process->job.run.result.status == PROGRAM_EXIT_FATAL) { /* it has said why */
        pod->exit_status = PROGRAM_EXIT_FATAL;
        stop_pod(pod);
    } else {
        fail_pod(pod, process->end.text);
    }
}

static void note_process_ended(struct pod *pod, unsigned which)
{
    struct process *process = &pod->processes[which];
    const struct pod_job *job = &process->job;

    if (pod_job_finish(&process->job, &process->end) == ERR_OK)
        error_set(&process->end, ERR_OK, "%s has ended", job->name);
    if (pod->stage >= ARCHIVING && which != REPORTER)
        return;
    if (which == PREPARE) {
        finish_preparation(pod, process);
    } else if (which == APPLICATION) {
        const char *why = job->run.result.status > 0 ? job->output.last
                                                     : "setting up the application's account did not finish";

        if (job->run.result.status == APPLICATION_EXIT_BEHIND)
            why = "";
        application_ended(&pod->application, job->run.result.status == 0 ? NULL : why, pod->now_us);
        if (job->run.result.status == 0)
            unlink(POD_APPLICATION_PENDING);
    } else if (which == DECLARED) {
        declared_ended(&pod->declared, job->run.result.status == 0, pod->now_us);
    } else if (which == MEMBER && job->run.result.status == PROGRAM_EXIT_USAGE) {
        fail_pod(pod, process->end.text);
    } else if (pod->stage != LEAVING) {
        process->failures = pod->now_us < process->started_us + STEADY_US ? process->failures + 1 : 0;
        process->again_us =
            process->failures ? pod->now_us + (TURN_US << MIN(process->failures - 1, DOUBLINGS_MAX)) : 0;
        log_warning("%s; starting it again", process->end.text);
    }
}

static void reap_children(struct pod *pod)
{
    siginfo_t info = {0};

    while (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0 && info.si_pid) {
        unsigned which = 0;

        while (which < PROCESSES && pod->processes[which].job.run.child.pid != info.si_pid)
            which++;
        if (which < PROCESSES)
            note_process_ended(pod, which);
        else
            waitpid(info.si_pid, NULL, 0);
    }
}

/* ---- stages ---- */

/* The operator restarts the pod for a new formation, which ends the wait. */
static enum error_code inspect_volume(struct pod *pod, struct error *err)
{
    char owner[KUBE_NAME_BYTES];

    kube_note_write(KUBE_NOTE_START, "");
    TRY(volume_follow_formation(&pod->self, err));
    pod->found_member = volume_is_member(&pod->self);
    pod->stage = volume_find_owner(&pod->self, owner) ? MISPLACED : PREPARING;
    if (pod->stage == MISPLACED)
        kube_note_write(
            KUBE_NOTE_START,
            SPRINTF("its volume was that of %s, so it is left as it is until the cluster is formed "
                    "again; if another pod serves, delete the claim data-%s and its pod",
                    owner, pod->self.name));
    return volume_describe(&pod->self, pod->found_member, owner, err);
}

/* After a forced deletion the previous pod may still run, and its processes cannot be seen from here. */
static void lock_volume(struct pod *pod)
{
    struct error err;
    int why;

    if (pod->lock < 0)
        pod->lock = open(KUBE_DATA "/lock", O_RDWR | O_CREAT | O_CLOEXEC, 0660);
    why = pod->lock >= 0 && flock(pod->lock, LOCK_EX | LOCK_NB) == 0 ? 0 : errno;
    if (!why) {
        if (inspect_volume(pod, &err) != ERR_OK)
            fail_pod(pod, err.text);
    } else if (why == EWOULDBLOCK) {
        kube_note_write(KUBE_NOTE_START, "waiting for the previous pod to release the volume");
    } else if (why == EACCES && volume_check_user(KUBE_DATA "/lock", &err) != ERR_OK) {
        fail_pod(pod, err.text);
    } else {
        error_set(&err, ERR_IO, "user %u cannot lock the volume: %s%s", geteuid(), strerror(why),
                  why == EACCES ? "; check its owner and spec.podSecurityContext" : "");
        fail_pod(pod, err.text);
    }
}

/* The service checks at its start that the key is the repository's. */
static void follow_backup_key(struct pod *pod)
{
    char key[KUBE_SECRET_BYTES];
    uint64_t before = pod->backup_key;

    note_read(KUBE_SECRETS "/backup.key", key, sizeof key);
    pod->backup_key = digest_text(DIGEST_BEGIN, key);
    if (pod->backup_key != before)
        terminate_process(pod, BACKUP);
}

/* A member that has had to start without its zone is restarted with it. */
static void follow_zone(struct pod *pod)
{
    char site[SITE_NAME_BYTES];

    if (access(KUBE_ZONE_FILE, F_OK) != 0)
        return;
    pod->zone_us = 0;
    note_read(KUBE_ZONE_FILE, site, sizeof site);
    if (strcmp(site, pod->self.site) == 0)
        return;
    memcpy(pod->self.site, site, sizeof site);
    if (volume_configure_member(&pod->self, NULL, NULL) == ERR_OK)
        terminate_process(pod, MEMBER);
    else
        pod->self.site[0] = '\0';
}

/* The kubelet replaces these files. A member learns of other members from its group, and ignores the plan. */
static void read_input(struct pod *pod)
{
    json_t *plan = json_load_file(KUBE_PLAN_FILE, 0, NULL);
    char password[2 * DB_TEXT_BYTES];
    bool changed = false;

    pod->input_us = pod->now_us + INPUT_US;
    follow_backup_key(pod);
    follow_zone(pod);
    note_read(KUBE_APPLICATION_PASSWORD, password, sizeof password);
    pod->password = digest_bytes(DIGEST_BEGIN, password, strlen(password));
    volume_describe(&pod->self, pod->found_member, "", NULL);
    if (!plan)
        return;
    if (object_number(plan, "formation") > object_number(pod->self.plan, "formation")) {
        log_notice("the group is being formed again; restarting");
        stop_pod(pod);
    }
    json_decref(pod->self.plan);
    pod->self.plan = plan;
    if (pod->stage == RUNNING && !volume_is_member(&pod->self) &&
        volume_configure_member(&pod->self, &changed, NULL) == ERR_OK && changed)
        terminate_process(pod, MEMBER);
}

static void write_start_note(const struct pod *pod, const struct status_view *view)
{
    const Mha__NodeStatus *self = status_view_self(view);
    const Mha__GaleraState *galera = node_galera(self);
    bool server_is_up = !status_view_not_up(view);
    char text[ERROR_TEXT_BYTES];

    if (server_is_up || (galera && galera->phase == MHA__GALERA_PHASE__GALERA_WAITING))
        unlink(POD_SERVER_FAILURE);
    note_read(POD_SERVER_FAILURE, text, sizeof text);
    if (text[0])
        configure_blame_setting(pod->self.spec, text, sizeof text);
    /* The launcher outlives a server that fails to start. */
    if (galera && galera->phase == MHA__GALERA_PHASE__GALERA_WAITING && galera->error[0])
        snprintf(text, sizeof text, "%s", self->health);
    for (unsigned which = GATE; which >= MEMBER; which--) {
        const struct process *process = &pod->processes[which];

        if (process->failures && process->end.code &&
            (!is_running(pod, which) || pod->now_us < process->started_us + STEADY_US))
            memcpy(text, process->end.text, sizeof text);
    }
    kube_note_write(KUBE_NOTE_START, text);
}

static void write_settings_note(const struct pod *pod, bool primary)
{
    static const char *const files[] = {[CATALOGUE_MARIADB] = NULL,
                                        [CATALOGUE_MYSQL] = POD_SERVER_DATA "/mysqld-auto.cnf",
                                        [CATALOGUE_POSTGRESQL] = POD_SERVER_DATA "/postgresql.auto.conf"};
    const char *file = pod->self.arbiter ? NULL : files[engine_of(pod->self.spec)->catalogue];
    json_auto_t *persisted = NULL;
    struct text overrides = {0}, note = {0};

    if (!file)
        return;
    if (file_read(file, &overrides, NULL) == ERR_OK) {
        if (file == files[CATALOGUE_MYSQL])
            persisted = json_loads(overrides.data, 0, NULL);
        configure_kept_limits(&pod->self, overrides.data, primary, &note);
        if (!note.size)
            configure_hidden_setting(&pod->self, overrides.data, persisted, &note);
    }
    kube_note_write(KUBE_NOTE_SETTINGS, note.data ?: "");
    text_free(&overrides);
    text_free(&note);
}

static void tend_application(struct pod *pod, const struct status_view *view)
{
    enum application_role role = !status_view_not_primary(view)   ? APPLICATION_PRIMARY
                                 : !status_view_not_replica(view) ? APPLICATION_REPLICA
                                                                  : APPLICATION_NONE;
    const char *verb = is_running(pod, APPLICATION)
                           ? NULL
                           : application_next(&pod->application, role, pod->password, pod->now_us);

    if (role != pod->application.role) /* its result would not count, and a failover needs the processor */
        terminate_process(pod, APPLICATION);
    if (verb)
        start_process(pod, APPLICATION, ARGV(POD_SELF, "application", verb));
    if (role == APPLICATION_REPLICA) /* the password can change without this pod now */
        unlink(KUBE_PROOF_FILE);
    kube_note_write(KUBE_NOTE_APPLICATION, application_note(&pod->application, role));
}

static void tend_declarations(struct pod *pod, const struct status_view *view)
{
    bool primary = !status_view_not_primary(view);
    char wanted[DECLARED_DIGEST_BYTES];

    note_read(DECLARED_WANTED_FILE, wanted, sizeof wanted);
    if (!primary)
        terminate_process(pod, DECLARED);
    if (!status_view_not_replica(view)) /* the server can change without this pod now */
        unlink(KUBE_DECLARED_FILE);
    if (!is_running(pod, DECLARED) && declared_is_due(&pod->declared, primary, wanted, pod->now_us))
        start_process(pod, DECLARED, ARGV(POD_SELF, "declared"));
}

static void keep_running(struct pod *pod)
{
    struct status_view view = {0};

    if (pod->watch)
        status_watch_view(pod->watch, &view);
    write_start_note(pod, &view);
    write_settings_note(pod, !status_view_not_primary(&view));
    tend_application(pod, &view);
    tend_declarations(pod, &view);
    start_process(pod, MEMBER, ARGV(pod->self.arbiter ? "mha4rdb-arbiter" : "mha4rdb-agent"));
    start_process(pod, SECRET, ARGV(POD_SELF, "secret"));
    if (pod->self.arbiter || (!pod->watch && access(KUBE_OBSERVE_SOCKET, F_OK) != 0))
        return;
    if (!pod->watch)
        pod->watch = status_watch_new(pod->base, KUBE_OBSERVE_SOCKET);
    start_process(pod, GATE, ARGV("mha4rdb-gate"));
    if (object_at(pod->self.spec, "backup"))
        start_process(pod, BACKUP, ARGV(POD_SELF, "backup"));
    if (kube_tls_stage_in(pod->self.spec) != TLS_OFF)
        start_process(pod, CERTIFICATE, ARGV(POD_SELF, "certificate"));
}

/* The pod's grace period is the only limit: a large server needs time for a clean shutdown. Whatever still runs
 * at the end dies with this process. */
static void wind_down_pod(struct pod *pod)
{
    if (pod->stage == ARCHIVING &&
        (!is_running(pod, BACKUP) || !is_running(pod, MEMBER) || pod->now_us >= pod->leave_us)) {
        pod->stage = HANDING_OVER;
        terminate_process(pod, MEMBER);
    }
    if (pod->stage == HANDING_OVER && !is_running(pod, MEMBER)) {
        pod->stage = STOPPING_SERVER;
        status_watch_free(pod->watch);
        pod->watch = NULL;
        terminate_process(pod, GATE);
        if (!pod->self.arbiter)
            start_process(pod, SERVER_STOP, ARGV(POD_SELF, "server", "stop"));
    }
    if (pod->stage == STOPPING_SERVER && !is_running(pod, SERVER_STOP)) {
        pod->stage = LEAVING;
        pod->leave_us = pod->now_us + FAREWELL_US;
        terminate_process(pod, REPORTER);
    }
    if (pod->stage == LEAVING &&
        (pod->now_us >= pod->leave_us || (!is_running(pod, REPORTER) && !is_running(pod, BACKUP))))
        event_base_loopbreak(pod->base);
}

static void run_turn(evutil_socket_t number, short what, void *context)
{
    struct pod *pod = context;

    pod->now_us = clock_now_us();
    if ((what & EV_SIGNAL) && number != SIGCHLD)
        stop_pod(pod);
    reap_children(pod);
    if (pod->stage != LEAVING)
        start_process(pod, REPORTER, ARGV(POD_SELF, "reporter"));
    if (pod->stage == LOCKING)
        lock_volume(pod);
    if (pod->stage == PREPARING)
        start_process(pod, PREPARE, ARGV(POD_SELF, "prepare", "--volume-locked"));
    if (pod->stage == RUNNING && (pod->now_us >= pod->input_us || !is_running(pod, MEMBER)))
        read_input(pod);
    if (pod->stage == RUNNING && pod->now_us >= pod->zone_us)
        keep_running(pod);
    wind_down_pod(pod);
}

int pod_main(void)
{
    static struct pod pod = {.lock = -1};
    static struct program_signals signals;
    static struct event *timer, *child;
    struct error err;

    if (getpid() != 1) { /* or the server would outlive the volume's lock */
        log_error("this command must be process 1 of its container; do not set shareProcessNamespace");
        return PROGRAM_EXIT_USAGE;
    }
    if (kube_pod_read(&pod.self, &err) != ERR_OK)
        return volume_report_fatal(err.text);
    if (!pod.self.arbiter && !engine_of(pod.self.spec))
        return volume_report_fatal("these programs do not know spec.engine; change spec.programsImage");
    pod.zone_us = clock_now_us() + ZONE_US;
    umask(027);
    engine_set_environment(engine_of(pod.self.spec));
    unlink(POD_SERVER_FAILURE);
    unlink(KUBE_VOLUME_FILE);
    if (!(pod.base = event_base_new()) || !open_pipes(&pod) ||
        !program_watch_signals(&signals, pod.base, run_turn, &pod) ||
        !(child = evsignal_new(pod.base, SIGCHLD, run_turn, &pod)) || event_add(child, NULL) != 0 ||
        !(timer = event_new(pod.base, -1, EV_PERSIST, run_turn, &pod)) || loop_add_after(timer, TURN_US) != 0)
        return volume_report_fatal("cannot create the event loop");
    event_active(child, EV_SIGNAL, 1);
    event_base_dispatch(pod.base);
    return pod.exit_status;
}
