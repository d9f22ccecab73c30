/* settings.h - arbiter.conf. */
#ifndef MHA_ARBITER_SETTINGS_H
#define MHA_ARBITER_SETTINGS_H

#include "common/base/log.h"
#include "common/group/settings.h"

#define ARBITER_CLUSTERS_MAX 10000
#define ARBITER_FILE_MB_MAX 32

struct arbiter_settings {
    char path[GROUP_PATH_BYTES]; /* of the file */
    char listen[GROUP_ADDRESS_BYTES];
    char data_dir[GROUP_PATH_BYTES];
    char control_socket[GROUP_PATH_BYTES];
    enum log_level log_level;
    struct trace_settings trace; /* of all clusters */
    unsigned cluster_count;
    struct group_settings *clusters; /* owned: arbiter_settings_free */
    void *by_name;                   /* tsearch(3) */
};

/* ERR_INVALID, ERR_IO: "file:line: problem; remedy". Freed with arbiter_settings_free in every case. */
enum error_code arbiter_settings_read(const char *path, struct arbiter_settings *out, struct error *err);
/* The same for a program that is to use them: also ERR_REFUSED if a directory belongs to another node. */
enum error_code arbiter_settings_load(const char *path, struct arbiter_settings *out, struct error *err);
/* NULL: there is none. */
const struct group_settings *arbiter_settings_find(const struct arbiter_settings *settings,
                                                   const char *cluster);
void arbiter_settings_free(struct arbiter_settings *settings);

/* For tsearch(3), on structures that begin with a cluster's name. */
int arbiter_compare_names(const void *a, const void *b);

#endif
