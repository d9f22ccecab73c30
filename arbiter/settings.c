#include "arbiter/settings.h"

#include <openssl/crypto.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/group/verify.h"

_Static_assert(offsetof(struct group_settings, cluster) == 0, "arbiter_compare_names");

int arbiter_compare_names(const void *a, const void *b)
{
    return strcmp(a, b);
}

const struct group_settings *arbiter_settings_find(const struct arbiter_settings *settings,
                                                   const char *cluster)
{
    struct group_settings *const *found = tfind(cluster, &settings->by_name, arbiter_compare_names);

    return found ? *found : NULL;
}

static void read_cluster(struct config_file *file, const config_setting_t *setting,
                         struct arbiter_settings *out)
{
    static const char *const known[] = {GROUP_SETTINGS_KEYS, NULL};
    struct group_settings *cluster = &out->clusters[out->cluster_count];

    if (!config_setting_is_group(setting)) {
        config_fail(file, setting,
                    "an element of \"clusters\" must be a group; write { cluster = \"...\"; ... }");
        return;
    }
    group_settings_read(file, setting, cluster);
    config_finish_group(file, setting, known);
    if (file->failed)
        return;
    for (unsigned i = 0; i < cluster->node_count; i++)
        if (strcmp(cluster->nodes[i].name, cluster->node) == 0 && !cluster->nodes[i].arbiter)
            config_fail(file, config_setting_get_member(setting, "node"),
                        "\"%s\" is a data node of cluster \"%s\", and this program hosts no database; name "
                        "the arbiter, or "
                        "add arbiter = true to it in \"nodes\"",
                        cluster->node, cluster->cluster);
    if (strcmp(cluster->cluster, ".") == 0 || strcmp(cluster->cluster, "..") == 0)
        config_flag(
            file, config_place(setting, "cluster"),
            "a cluster named \"%s\" cannot have a directory of its own in data_dir; choose another name",
            cluster->cluster);
    if (arbiter_settings_find(out, cluster->cluster))
        config_fail(file, config_place(setting, "cluster"),
                    "cluster \"%s\" is listed twice; name each cluster once", cluster->cluster);
    else if (!tsearch(cluster, &out->by_name, arbiter_compare_names))
        config_fail(file, setting, "out of memory");
    out->cluster_count++;
}

static void read_clusters(struct config_file *file, const config_setting_t *root,
                          struct arbiter_settings *out)
{
    const config_setting_t *clusters = config_get_list(file, root, "clusters", true);
    int count = clusters ? config_setting_length(clusters) : 0;

    if (file->failed)
        return;
    if (count == 0) {
        config_fail(file, clusters, "\"clusters\" is empty; add the cluster that this arbiter votes for");
        return;
    }
    if (count > ARBITER_CLUSTERS_MAX) {
        config_fail(file, clusters,
                    "one arbiter serves at most %d clusters, not %d; give the others another arbiter",
                    ARBITER_CLUSTERS_MAX, count);
        return;
    }
    out->clusters = calloc((size_t)count, sizeof *out->clusters);
    if (!out->clusters) {
        config_fail(file, clusters, "no memory for %d clusters; name fewer", count);
        return;
    }
    for (int i = 0; i < count && !file->failed; i++)
        read_cluster(file, config_setting_get_elem(clusters, (unsigned)i), out);
}

static void read_root(struct config_file *file, struct arbiter_settings *out)
{
    static const char *const known[] = {
        "listen", "data_dir", "control_socket", "log_level", "clusters", TRACE_SETTINGS_KEYS, NULL};
    const config_setting_t *root = config_root_setting(&file->config);
    char host[GROUP_ADDRESS_BYTES];
    unsigned port;

    config_get_string(file, root, "listen", NULL, out->listen, sizeof out->listen);
    if (!file->failed && (!config_parse_address(out->listen, host, sizeof host, &port) || port == 0))
        config_fail(file, config_setting_get_member(root, "listen"),
                    "\"%s\" is not an address to listen on; write host:port or [v6]:port", out->listen);
    config_check_address(file, config_place(root, "listen"), out->listen);
    config_get_string(file, root, "data_dir", "/var/lib/mha4rdb/arbiter", out->data_dir,
                      sizeof out->data_dir);
    config_get_string(file, root, "control_socket", "/run/mha4rdb/arbiter.sock", out->control_socket,
                      sizeof out->control_socket);
    config_get_log_level(file, root, &out->log_level);
    trace_settings_read(file, root, &out->trace);
    read_clusters(file, root, out);
    config_finish_group(file, root, known);
}

enum error_code arbiter_settings_read(const char *path, struct arbiter_settings *out, struct error *err)
{
    struct config_file file;

    memset(out, 0, sizeof *out);
    snprintf(out->path, sizeof out->path, "%s", path);
    if (config_file_open_large(&file, path, ARBITER_FILE_MB_MAX, err) == ERR_OK)
        read_root(&file, out);
    return config_file_close(&file);
}

enum error_code arbiter_settings_load(const char *path, struct arbiter_settings *out, struct error *err)
{
    char dir[GROUP_PATH_BYTES + GROUP_NAME_BYTES];
    enum error_code code = arbiter_settings_read(path, out, err);

    for (unsigned i = 0; code == ERR_OK && i < out->cluster_count; i++) {
        const struct group_settings *cluster = &out->clusters[i];

        snprintf(dir, sizeof dir, "%s/%s", out->data_dir, cluster->cluster);
        if (group_check_owner(dir, cluster->cluster, cluster->node, err) != ERR_OK)
            code = error_prefix(err, "%s", path);
    }
    return code;
}

static void keep(void *cluster)
{
    (void)cluster;
}

void arbiter_settings_free(struct arbiter_settings *settings)
{
    tdestroy(settings->by_name, keep);
    settings->by_name = NULL;
    if (settings->clusters)
        OPENSSL_cleanse(settings->clusters, settings->cluster_count * sizeof *settings->clusters);
    free(settings->clusters);
    settings->clusters = NULL;
    settings->cluster_count = 0;
}
