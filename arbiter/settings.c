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

/* Makes room for all of them. */
static void check_cluster_count(const struct setting_reading *at)
{
    struct arbiter_settings *out = at->record;
    int count = config_setting_length(at->given);

    if (count == 0)
        setting_fail(at, "\"clusters\" is empty; add the cluster that this arbiter votes for");
    else if (count > ARBITER_CLUSTERS_MAX)
        setting_fail(at, "one arbiter serves at most %d clusters, not %d; give the others another arbiter",
                     ARBITER_CLUSTERS_MAX, count);
    else if (!out->clusters && !(out->clusters = calloc((size_t)count, sizeof *out->clusters)))
        setting_fail(at, "no memory for %d clusters; name fewer", count);
}

static void check_cluster(const struct setting_reading *at)
{
    const struct group_settings *cluster = at->record;

    if (!group_settings_self(cluster)->arbiter)
        setting_fail_at(at, "node",
                        "\"%s\" is a data node of cluster \"%s\", and this program hosts no database; name "
                        "the arbiter, or add arbiter = true to it in \"nodes\"",
                        cluster->node, cluster->cluster);
    if (strcmp(cluster->cluster, ".") == 0 || strcmp(cluster->cluster, "..") == 0)
        config_flag(
            at->file, config_place(at->group, "cluster"),
            "a cluster named \"%s\" cannot have a directory of its own in data_dir; choose another name",
            cluster->cluster);
}

static const struct setting cluster_rows[] = {
    {.type = SETTING_PART, .rows = group_setting_rows},
    {.check = check_cluster},
};

static void read_cluster(const struct setting_reading *at, const config_setting_t *setting)
{
    struct arbiter_settings *out = at->record;
    struct group_settings *cluster;

    check_cluster_count(at);
    if (!config_setting_is_group(setting))
        config_fail(at->file, setting,
                    "an element of \"clusters\" must be a group; write { cluster = \"...\"; ... }");
    if (at->file->failed)
        return;
    cluster = &out->clusters[out->cluster_count++];
    settings_read(at->file, setting, cluster_rows, cluster);
    if (arbiter_settings_find(out, cluster->cluster))
        config_fail(at->file, config_place(setting, "cluster"),
                    "cluster \"%s\" is listed twice; name each cluster once", cluster->cluster);
    else if (!tsearch(cluster, &out->by_name, arbiter_compare_names))
        config_fail(at->file, setting, "out of memory");
}

static void check_listen(const struct setting_reading *at)
{
    char host[GROUP_ADDRESS_BYTES];
    unsigned port;

    if (!config_parse_address(at->text, host, sizeof host, &port) || port == 0)
        setting_fail(at, "\"%s\" is not an address to listen on; write host:port or [v6]:port", at->text);
    config_check_address(at->file, at->given, at->text);
}

#define AT(member) SETTING_FIELD(struct arbiter_settings, member)
static const struct setting rows[] = {
    {"listen", SETTING_TEXT, AT(listen), .flags = SETTING_REQUIRED, .check = check_listen},
    {"data_dir", SETTING_TEXT, AT(data_dir), .text = "/var/lib/mha4rdb/arbiter"},
    {"control_socket", SETTING_TEXT, AT(control_socket), .text = "/run/mha4rdb/arbiter.sock"},
    SETTING_LOG_LEVEL(struct arbiter_settings),
    {NULL, SETTING_PART, AT(trace), .rows = trace_setting_rows},
    {"clusters", SETTING_LIST, .flags = SETTING_REQUIRED, .each = read_cluster, .check = check_cluster_count},
    {0},
};

enum error_code arbiter_settings_read(const char *path, struct arbiter_settings *out, struct error *err)
{
    struct config_file file;

    memset(out, 0, sizeof *out);
    snprintf(out->path, sizeof out->path, "%s", path);
    if (config_file_open_large(&file, path, ARBITER_FILE_MB_MAX, err) == ERR_OK)
        settings_read(&file, config_root_setting(&file.config), rows, out);
    return config_file_close(&file);
}

enum error_code arbiter_settings_load(const char *path, struct arbiter_settings *out, struct error *err)
{
    TRY(arbiter_settings_read(path, out, err));
    for (unsigned i = 0; i < out->cluster_count; i++) {
        const struct group_settings *cluster = &out->clusters[i];

        if (group_check_owner(SPRINTF("%s/%s", out->data_dir, cluster->cluster), cluster->cluster,
                              cluster->node, err) != ERR_OK)
            return error_prefix(err, "%s", path);
    }
    return ERR_OK;
}

static void keep_cluster(void *cluster)
{
    (void)cluster;
}

void arbiter_settings_free(struct arbiter_settings *settings)
{
    tdestroy(settings->by_name, keep_cluster);
    settings->by_name = NULL;
    if (settings->clusters)
        OPENSSL_cleanse(settings->clusters, settings->cluster_count * sizeof *settings->clusters);
    free(settings->clusters);
    settings->clusters = NULL;
    settings->cluster_count = 0;
}
