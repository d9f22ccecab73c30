#include "kube/pod/galera.h"

#include <inttypes.h>
#include <string.h>

#include "common/base/digest.h"
#include "common/base/edit.h"
#include "kube/api/object.h"
#include "kube/pod/tls_options.h"

#define GROUP_NAME_BYTES 32 /* Galera's limit */

static bool is_tunable(const char *option)
{
    static const char *const beginnings[] = {
        "gcache.size", "gcache.page_size", "gcache.keep_pages_size", "gcs.fc_", "evs.", "cert."};

    for (size_t i = 0; i < sizeof beginnings / sizeof beginnings[0]; i++)
        if (strncmp(option, beginnings[i], strlen(beginnings[i])) == 0)
            return true;
    return false;
}

enum error_code galera_check_provider_options(const char *options, struct error *err)
{
    for (; *(options += strspn(options, "; ")); options += strcspn(options, ";"))
        if (!is_tunable(options))
            return error_set(err, ERR_INVALID,
                             "spec.settings." GALERA_PROVIDER_OPTIONS
                             " may set only gcache's sizes, gcs.fc_*, evs.* and cert.*; remove %.*s",
                             (int)strcspn(options, "=; "), options);
    return ERR_OK;
}

/* Galera keeps dialling a lost peer's address, which Kubernetes gives to other pods, and it admits any server
 * with the same group name. So that name differs between namespaces, and between formations. */
static void name_group(const struct kube_pod *pod, char name[GROUP_NAME_BYTES])
{
    uint64_t digest = digest_text(digest_text(DIGEST_BEGIN, pod->namespace), pod->cluster);
    char formation[24];

    snprintf(formation, sizeof formation, "%lld", object_number(pod->plan, "formation"));
    snprintf(name, GROUP_NAME_BYTES, "%.14s-%016" PRIx64, pod->cluster, digest_text(digest, formation));
}

void galera_fill_sample(const struct kube_pod *pod, const struct pod_server *server, struct text *options)
{
    char text[2 * DB_TEXT_BYTES];

    option_set(options, "wsrep_provider", server->provider);
    option_set(options, GALERA_PROVIDER_OPTIONS,
               SPRINTF(GALERA_DEFAULT_OPTIONS "%s", tls_options_for_provider(pod->spec)));
    option_set(options, "wsrep_node_name", pod->name);
    snprintf(text, sizeof text, strchr(pod->address, ':') ? "[%s]" : "%s", pod->address);
    option_set(options, "wsrep_node_address", text);
    name_group(pod, text);
    option_set(options, "wsrep_cluster_name", text);
    /* The agent gives the peers' current addresses with each start. An empty list would mean a bootstrap. */
    snprintf(text, sizeof text, "gcomm://%s-members.%s.svc", pod->cluster, pod->namespace);
    option_set(options, "wsrep_cluster_address", text);
    /* By password, since the pod's user may have any number and name. */
    snprintf(text, sizeof text, POD_COPY_USER ":%s", server->passwords.agent);
    configure_option("wsrep_sst_auth", text, options);
}
