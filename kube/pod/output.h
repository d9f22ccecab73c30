/* output.h - programs whose output is passed on to the pod's log, and searched for why they failed. */
#ifndef MHA_KUBE_POD_OUTPUT_H
#define MHA_KUBE_POD_OUTPUT_H

#include <stdint.h>

#include "common/base/run.h"

#define OUTPUT_CAUSE_BYTES 400

/* Zeroed at first. */
struct output {
    bool quiet; /* nothing is passed on */
    char line[4096];
    size_t size;
    char last[OUTPUT_CAUSE_BYTES];   /* the last line */
    char errors[OUTPUT_CAUSE_BYTES]; /* the latest run of errors; its first is usually the cause */
    uint64_t error_us;
};

/* Pure. */
void output_note_line(struct output *output, const char *line, uint64_t now_us);
/* Pure. The recent errors, or else the last line. */
const char *output_cause(const struct output *output, uint64_t now_us);
/* Pure. The count in a cgroup's memory.events (v2) or memory.oom_control (v1); 0 if it has none. */
unsigned long output_oom_kills(const char *events);
/* Takes what the pipe holds, without waiting. */
void output_read(struct output *output, int fd);

/* Zeroed at first, but for what is wanted. */
struct pod_job {
    const char *input; /* its standard input */
    const char *file;  /* what it finds in JOB_FILE: for passwords */
    struct output output;
    struct run run; /* its result is there after pod_job_finish */
    int pipe[2];
    bool lent_pipe; /* the caller has opened it, and closes it */
    bool serves;    /* it is the server, whose errors can quote rows */
    const char *name;
    unsigned long oom_kills; /* the container's, when the job started */
};
#define JOB_FILE "/dev/fd/3"

/* The program dies with this process. argv[0] must outlive the job. After ERR_OK, pod_job_finish is due. */
enum error_code pod_job_start(struct pod_job *job, const char *const *argv, struct error *err);
/* Waits for output or its end, at most so long; -1: without a limit. */
bool pod_job_has_ended(struct pod_job *job, int timeout_ms);
/* Waits for its end. ERR_REFUSED: it failed, and the text has the cause. */
enum error_code pod_job_finish(struct pod_job *job, struct error *err);
enum error_code pod_job_run(struct pod_job *job, const char *const *argv, struct error *err);

#endif
