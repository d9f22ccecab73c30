/* remedy.h - what a person can do about one of the services, put in the words of the place where the program runs.
 *
 * On a host that is a command of systemd's. The operator's pods (MHA4RDB_POD and MHA4RDB_NAMESPACE are set) have no
 * systemd, so there it is kubectl's. Such a remedy is rendered where the message is made. What else holds only on hosts, such
 * as mhactl and the files of settings, is reworded on its way into a finding or one of the operator's conditions.
 * What never runs in a pod (setup, vipd, hooks, jobs, the remote service) names systemd directly. */
#ifndef MHA_BASE_REMEDY_H
#define MHA_BASE_REMEDY_H

#include <stdbool.h>
#include <stddef.h>

#define REMEDY_BYTES 1024

enum remedy_kind {
    REMEDY_READ_LOG, /* also for starting a service: a pod keeps trying, and its log says why it fails */
    REMEDY_RESTART_SERVICE, /* also for a reload: the pod is deleted, and a primary hands over first */
};

struct remedy {
    enum remedy_kind kind; /* what is done in a pod */
    const char *on_host;   /* the command, with any note that holds only under systemd */
    const char *node;      /* whose service it is; NULL: this one's */
    const char *condition; /* holds everywhere, and follows the command in brackets; NULL: none */
};

bool remedy_is_for_pod(void);
/* Returns `text`, which is cut to fit. */
const char *remedy_render(const struct remedy *remedy, char text[REMEDY_BYTES]);

/* Pure. Puts a message for hosts in the words of Kubernetes, cut to fit. A second call changes nothing. */
void remedy_reword(const char *cluster, const char *namespace, char *text, size_t size);
/* The same, if this program runs in a pod. */
void remedy_reword_in_pod(char *text, size_t size);

/* REMEDY(REMEDY_READ_LOG, "journalctl -u mha4rdb-agent", .node = name). It lasts until the end of the block. */
#define REMEDY(...) remedy_render(&(const struct remedy){.kind = __VA_ARGS__}, (char[REMEDY_BYTES]){0})

#endif
