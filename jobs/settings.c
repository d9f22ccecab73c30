#include "jobs/settings.h"

#include <string.h>

#include "common/net/control_client.h"
#include "common/net/sockets.h"
#include "jobs/queue/queue.h"

#define GROUP_SUFFIX ".jobs"
#define ARBITER_FILE_MB_MAX 64
/* With these, and 88 bytes for each job's record, a snapshot stays below GROUP_LARGE_STATE_BYTES_MAX. */
#define JOBS_MOST 3000000
#define MB_MOST 512
#define FREE_MB_MOST 10000000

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
        struct network *network = &out->networks[out->network_count++];

        if (!ip_address_parse_prefix(text, &network->address, &network->prefix_length))
            config_fail(
                file, list,
                "\"%s\" in \"allow\" is not a network; write it like \"192.0.2.0/24\" or \"2001:db8::/32\"",
                text);
        else if (network->address.family == AF_INET6 && !strpbrk(out->host, ":" SOCKETS_ANY))
            config_warn(file, list,
                        "%s is allowed, but \"listen\" is an IPv4 address; write listen = \"*:%u\"", text,
                        out->port);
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

    config_get_string(file, group, "listen", "*:11300", out->listen, sizeof out->listen);
    config_get_string(file, group, "certificate", "", tls->certificate, sizeof tls->certificate);
    config_get_string(file, group, "key", "", tls->key, sizeof tls->key);
    config_get_string(file, group, "client_ca", "", tls->client_ca, sizeof tls->client_ca);
    out->connections_max = config_get_unsigned(file, group, "max_connections", 1000, 1, QUEUE_CLIENTS_MAX);
    config_finish_group(file, group, keys);
    if (!config_parse_address(out->listen, out->host, sizeof out->host, &out->port) || !out->port ||
        (strcmp(out->host, SOCKETS_ANY) != 0 && !ip_address_parse(out->host, &(struct ip_address){0})))
        config_fail(file, config_place(group, "listen"),
                    "\"%s\" is not a numeric address with a port; write \"*:11300\" for all addresses",
                    out->listen);
    if ((tls->certificate[0] || tls->key[0] || tls->client_ca[0]) && (!tls->certificate[0] || !tls->key[0]))
        config_fail(file, group, "TLS needs both \"certificate\" and \"key\"; add what is missing");
    read_networks(file, group, out);
}

static void name_beside(const char *path, const char *name, char out[GROUP_PATH_BYTES])
{
    snprintf(out, GROUP_PATH_BYTES, "%.*s%s", (int)(basename(path) - path), path, name);
}

static void read_arbiters_cluster(struct config_file *file, struct jobs_settings *out)
{
    const config_setting_t *clusters =
        config_get_list(file, config_root_setting(&file->config), "clusters", true);
    const char *name;

    for (int i = 0; clusters && i < config_setting_length(clusters); i++) {
        const config_setting_t *cluster = config_setting_get_elem(clusters, (unsigned)i);

        if (config_setting_lookup_string(cluster, "cluster", &name) && strcmp(name, out->cluster) == 0) {
            group_settings_read(file, cluster, &out->group);
            return;
        }
    }
    config_fail(file, clusters, "this arbiter has no cluster \"%s\"; correct \"cluster\" in %s", out->cluster,
                out->path);
}

static void read_agents_cluster(struct config_file *file, struct jobs_settings *out)
{
    const config_setting_t *root = config_root_setting(&file->config);
    const config_setting_t *database = config_get_group(file, root, "database", false);

    group_settings_read(file, root, &out->group);
    memcpy(out->cluster, out->group.cluster, sizeof out->cluster);
    config_get_string(file, root, "control_socket", CONTROL_SOCKET, out->agent_socket,
                      sizeof out->agent_socket);
    name_beside(out->agent_socket, JOBS_SOCKET_NAME, out->socket);
    name_beside(out->path, "backup.conf", out->backup_path);
    if (database)
        config_get_string(file, database, "stop", NULL, out->stop_command, sizeof out->stop_command);
}

static void set_port(char address[GROUP_ADDRESS_BYTES], unsigned port)
{
    char *colon = strrchr(address, ':');

    snprintf(colon, (size_t)(address + GROUP_ADDRESS_BYTES - colon), ":%u", port);
}

/* Its other settings are for the agent or the arbiter to judge. */
static enum error_code read_members_file(unsigned port, struct jobs_settings *out, struct error *err)
{
    struct group_settings *group = &out->group;
    char path[GROUP_PATH_BYTES], listen[GROUP_ADDRESS_BYTES] = "";
    struct config_file file;

    name_beside(out->path, out->on_arbiter ? "arbiter.conf" : "agent.conf", path);
    if (config_file_open_large(&file, path, ARBITER_FILE_MB_MAX, err) != ERR_OK)
        return config_file_close(&file);
    (out->on_arbiter ? read_arbiters_cluster : read_agents_cluster)(&file, out);
    config_get_string(&file, config_root_setting(&file.config), "listen", "", listen, sizeof listen);
    if (strlen(group->cluster) + sizeof GROUP_SUFFIX > sizeof group->cluster)
        config_fail(&file, NULL, "a cluster with jobs has a name of at most %zu characters",
                    sizeof group->cluster - sizeof GROUP_SUFFIX);
    text_append(group->cluster, sizeof group->cluster, GROUP_SUFFIX);
    for (unsigned i = 0; i < group->node_count && !file.failed; i++) {
        set_port(group->nodes[i].address, port);
        if (!strchr(listen, ':') && strcmp(group->nodes[i].name, group->node) == 0)
            memcpy(listen, group->nodes[i].address, sizeof listen);
    }
    if (!out->listen[0] && !file.failed)
        set_port(memcpy(out->listen, listen, sizeof listen), port);
    return config_file_close(&file);
}

static void read_root(struct config_file *file, struct jobs_settings *out, unsigned *port)
{
    static const char *const keys[] = {"cluster",       "port",      "listen", "data_dir",
                                       "log_level",     "max_jobs",  "max_mb", "min_free_mb",
                                       "script_socket", "beanstalk", NULL};
    const config_setting_t *root = config_root_setting(&file->config), *group;
    char data_dir[GROUP_PATH_BYTES];

    config_get_string(file, root, "cluster", "", out->cluster, sizeof out->cluster);
    out->on_arbiter = out->cluster[0];
    snprintf(data_dir, sizeof data_dir, "/var/lib/mha4rdb/jobs%s%s", out->on_arbiter ? "-" : "",
             out->cluster);
    *port = config_get_unsigned(file, root, "port", 7424, 1, 65535);
    config_get_string(file, root, "listen", "", out->listen, sizeof out->listen);
    config_get_string(file, root, "data_dir", data_dir, out->data_dir, sizeof out->data_dir);
    config_get_log_level(file, root, &out->log_level);
    out->jobs_max = config_get_unsigned(file, root, "max_jobs", 1000000, 1, JOBS_MOST);
    out->bytes_max = (uint64_t)config_get_unsigned(file, root, "max_mb", 256, 1, MB_MOST) * 1024 * 1024;
    out->floor_bytes =
        (uint64_t)config_get_unsigned(file, root, "min_free_mb", 0, 0, FREE_MB_MOST) * 1024 * 1024;
    config_get_string(file, root, "script_socket", "/run/mha4rdb-script.sock", out->script_socket,
                      sizeof out->script_socket);
    if ((group = config_get_group(file, root, "beanstalk", false)))
        read_port(file, group, &out->beanstalk);
    config_finish_group(file, root, keys);
}

enum error_code jobs_settings_read(const char *path, struct jobs_settings *out, struct error *err)
{
    struct config_file file;
    unsigned port = 0;

    memset(out, 0, sizeof *out);
    snprintf(out->path, sizeof out->path, "%s", path);
    if (config_file_open(&file, path, err) == ERR_OK)
        read_root(&file, out, &port);
    if (config_file_close(&file) != ERR_OK)
        return err->code;
    config_show(NULL); /* -T is about jobs.conf */
    return read_members_file(port, out, err);
}
