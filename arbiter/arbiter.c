#include "arbiter/arbiter.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#include "common/base/file.h"
#include "common/base/log.h"
#include "common/base/notify.h"

uint64_t arbiter_descriptors_max(void)
{
    struct rlimit limit;

    return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : UINT64_MAX;
}

void arbiter_on_settled(struct arbiter *arbiter)
{
    char state[128];

    if (!arbiter->started && arbiter->running_count == 0) {
        arbiter->failed = true;
        event_base_loopbreak(arbiter->base);
        return;
    }
    if (!arbiter->started)
        log_notice("version %s, votes for %u cluster%s on %s", MHA_VERSION, arbiter->running_count,
                   arbiter->running_count == 1 ? "" : "s", arbiter->settings->listen);
    arbiter->started = true;
    snprintf(state, sizeof state, "READY=1\nSTATUS=Clusters running: %u of %u%s", arbiter->running_count,
             arbiter->cluster_count,
             arbiter->running_count < arbiter->cluster_count ? "; see mhactl check" : "");
    notify_manager(state);
    reload_finish(arbiter);
}

enum error_code arbiter_open(struct arbiter *arbiter, struct event_base *base,
                             struct arbiter_settings *settings, struct error *err)
{
    enum error_code failed = ERR_OK;

    memset(arbiter, 0, sizeof *arbiter);
    arbiter->base = base;
    arbiter->settings = settings;
    if (!file_make_folder(settings->data_dir, 0700, NULL))
        failed = error_set(err, ERR_IO,
                           "data_dir %s cannot be created: %s; create it, owned by this program's user",
                           settings->data_dir, strerror(errno));
    /* The control socket first: whose it is decides between two arbiters started by mistake. */
    if (failed == ERR_OK)
        failed =
            control_new(base, settings->control_socket, arbiter_on_request, arbiter, &arbiter->control, err);
    if (failed == ERR_OK && settings->trace.path[0])
        failed = trace_open(settings->trace.path, settings->trace.bytes_max, &arbiter->trace, err);
    if (failed == ERR_OK)
        failed = net_new(base, &arbiter->net, err);
    if (failed == ERR_OK)
        failed = net_listen(arbiter->net, settings->listen, err);
    if (failed == ERR_OK && (!reload_open(arbiter) || !clusters_open(arbiter)))
        failed = error_set(err, ERR_NO_MEMORY, "no memory for %u clusters", settings->cluster_count);
    if (failed != ERR_OK)
        arbiter_close(arbiter);
    return failed;
}

void arbiter_close(struct arbiter *arbiter)
{
    service_calls_stop(&arbiter->service_calls);
    reload_close(arbiter);
    clusters_close(arbiter);
    trace_close(arbiter->trace);
    net_free(arbiter->net);
    control_free(arbiter->control);
    memset(arbiter, 0, sizeof *arbiter);
}
