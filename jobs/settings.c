#include "jobs/settings.h"

#include <event2/util.h>
#include <string.h>

#include "jobs/queue/queue.h"

#define GROUP_SUFFIX ".jobs"
/* With these, and 84 bytes for each job's record, a snapshot stays far below GROUP_LARGE_STATE_BYTES_MAX. */
#define JOBS_MOST 4000000
#define MB_MOST 512

static void read_networks(struct config_file *file, const config_setting_t *group, struct port_settings *out)
{
    const config_setting_t *list = config_setting_get_member(group, "allow");
    int count = !list ? 0 : config_setting_is_aggregate(list) ? config_setting_length(list) : 1;

    if (count > JOBS_NETWORKS_MAX)
        config_fail(file, list, "\"allow\" has more than %d networks; combine some", JOBS_NETWORKS_MAX);
    for (int i = 0; i < count && !file->failed; i++) {
        const config_setting_t *item =
            config_setting_is_aggregate(list) ? config_setting_get_elem(list, (unsigned)i) : list;
        const char *text = config_setting_get_string(item) ?: "";

        if (!network_parse(text, &out->networks[out->network_count++]))
            config_fail(
                file, list,
                "\"%s\" in \"allow\" is not a network; write it like \"192.0.2.0/24\" or \"2001:db8::/32\"",
                text);
    }
    if (count == 0 && (list || !out->tls.client_ca[0]))
        config_fail(file, config_place(group, "allow"),
                    "the protocol has no login, so say who may connect; add allow = [\"192.0.2.0/24\"], or "
                    "\"client_ca\" in its place");
}

static void read_port(struct config_file *file, const config_setting_t *group, struct port_settings *out)
{
    static const char *const keys[] = {"listen",    "allow",           "certificate", "key",
                                       "client_ca", "max_connections", NULL};
    struct certificate_files *tls = &out->tls;
    char host[GROUP_ADDRESS_BYTES];
    unsigned port;

    config_get_string(file, group, "listen", "0.0.0.0:11300", out->listen, sizeof out->listen);
    config_get_string(file, group, "certificate", "", tls->certificate, sizeof tls->certificate);
    config_get_string(file, group, "key", "", tls->key, sizeof tls->key);
    config_get_string(file, group, "client_ca", "", tls->client_ca, sizeof tls->client_ca);
    out->connections_max = config_get_unsigned(file, group, "max_connections", 1000, 1, QUEUE_CLIENTS_MAX);
    config_finish_group(file, group, keys);
    out->address_size = sizeof out->address;
    if (!config_parse_address(out->listen, host, sizeof host, &port) ||
        evutil_parse_sockaddr_port(out->listen, (struct sockaddr *)&out->address, &out->address_size) != 0)
        config_fail(file, config_place(group, "listen"),
                    "\"%s\" is not a numeric address with a port; write \"0.0.0.0:11300\" or \"[::]:11300\" "
                    "for all addresses",
                    out->listen);
    if ((tls->certificate[0] || tls->key[0] || tls->client_ca[0]) && (!tls->certificate[0] || !tls->key[0]))
        config_fail(file, group, "TLS needs both \"certificate\" and \"key\"; add what is missing");
    read_networks(file, group, out);
}

static void read_group(struct config_file *file, const config_setting_t *root, struct jobs_settings *out)
{
    struct group_settings *group = &out->group;

    group_settings_read(file, root, group);
    if (strlen(group->cluster) + sizeof GROUP_SUFFIX > sizeof group->cluster)
        config_fail(file, config_place(root, "cluster"),
                    "a cluster with jobs has a name of at most %zu characters",
                    sizeof group->cluster - sizeof GROUP_SUFFIX);
    text_append(group->cluster, sizeof group->cluster, GROUP_SUFFIX);
    config_get_string(file, root, "listen", "", out->listen, sizeof out->listen);
    for (unsigned i = 0; i < group->node_count; i++) {
        group->nodes[i].arbiter = false;
        if (!out->listen[0] && strcmp(group->nodes[i].name, group->node) == 0)
            memcpy(out->listen, group->nodes[i].address, sizeof out->listen);
    }
    config_show_default(file, root, "listen", out->listen);
}

enum error_code jobs_settings_read(const char *path, struct jobs_settings *out, struct error *err)
{
    static const char *const keys[] = {GROUP_SETTINGS_KEYS, "listen", "data_dir",  "log_level",
                                       "max_jobs",          "max_mb", "beanstalk", NULL};
    const config_setting_t *root, *port;
    struct config_file file;

    memset(out, 0, sizeof *out);
    if (config_file_open(&file, path, err) != ERR_OK)
        return config_file_close(&file);
    root = config_root_setting(&file.config);
    read_group(&file, root, out);
    config_get_string(&file, root, "data_dir", "/var/lib/mha4rdb/jobs", out->data_dir, sizeof out->data_dir);
    config_get_log_level(&file, root, &out->log_level);
    out->jobs_max = config_get_unsigned(&file, root, "max_jobs", 1000000, 1, JOBS_MOST);
    out->bytes_max = (uint64_t)config_get_unsigned(&file, root, "max_mb", 256, 1, MB_MOST) * 1024 * 1024;
    if ((port = config_get_group(&file, root, "beanstalk", false)))
        read_port(&file, port, &out->beanstalk);
    config_finish_group(&file, root, keys);
    return config_file_close(&file);
}
