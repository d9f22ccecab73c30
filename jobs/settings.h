/* settings.h - jobs.conf, read whole before anything is opened; docs/jobs.md documents every key. */
#ifndef MHA_JOBS_SETTINGS_H
#define MHA_JOBS_SETTINGS_H

#include "common/group/settings.h"
#include "common/net/certificate.h"
#include "jobs/networks.h"

#define JOBS_USER "mha4rdb"
#define JOBS_NETWORKS_MAX 64

struct port_settings {
    char listen[GROUP_ADDRESS_BYTES]; /* "": the port is closed */
    struct sockaddr_storage address;
    int address_size;
    struct network networks[JOBS_NETWORKS_MAX];
    unsigned network_count; /* 0: any, since clients need a certificate */
    struct certificate_files tls;
    unsigned connections_max;
};

struct jobs_settings {
    /* Its name is the cluster's with ".jobs", so that no agent is ever taken for a member. None of its nodes is
     * an arbiter: that host keeps the queue like any other, which takes less memory than storing its log. */
    struct group_settings group;
    char listen[GROUP_ADDRESS_BYTES];
    char data_dir[GROUP_PATH_BYTES];
    enum log_level log_level;
    uint64_t jobs_max, bytes_max;
    struct port_settings beanstalk;
};

/* ERR_INVALID or ERR_IO with "file:line: problem; remedy". */
enum error_code jobs_settings_read(const char *path, struct jobs_settings *out, struct error *err);

#endif
