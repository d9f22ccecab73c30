#include "kube/operator/certificate_store.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/note.h"
#include "common/base/text.h"
#include "common/status/json.h"
#include "kube/operator/certificates.h"
#include "kube/operator/encryption.h"
#include "kube/operator/owners.h"

#define OWN_PACE_US MS_TO_US(600000)
#define GIVEN_PACE_US MS_TO_US(10000)
#define RETRY_US MS_TO_US(2000)

/* A pod's resolver searches svc.DOMAIN. */
static void find_domain(char out[256])
{
    char resolver[4096];
    const char *found;

    note_read("/etc/resolv.conf", resolver, sizeof resolver);
    if (!(found = strstr(resolver, " svc.")) || sscanf(found, " svc.%255[-.a-z0-9]", out) != 1)
        out[0] = '\0';
    if (text_ends_with(out, "."))
        out[strlen(out) - 1] = '\0';
}

/* New. */
static json_t *decode_data(const json_t *secret)
{
    json_t *data = json_object(), *value;
    const char *key;

    json_object_foreach (object_at(secret, "data"), key, value)
        json_object_set_new(data, key, object_decode(secret, key));
    return data;
}

/* *secret is NULL if it does not exist. */
static enum error_code read_secret(struct api_client *api, const struct cluster *cluster, const char *name,
                                   json_t **secret, struct error *err)
{
    char path[API_PATH_BYTES];

    api_path("Secret", cluster->namespace, name, path);
    if (api_call(api, API_GET, path, NULL, secret, err) == ERR_OK || api->status == 404)
        return ERR_OK;
    return error_prefix(err, "Secret %s", name);
}

static enum error_code read_own_secret(struct api_client *api, const struct cluster *cluster,
                                       const char *suffix, json_t **secret, struct error *err)
{
    TRY(read_secret(api, cluster, SPRINTF("%s%s", cluster->name, suffix), secret, err));
    if (*secret &&
        (!owners_is_needed(*secret) || strcmp(object_label(*secret, KUBE_CLUSTER_LABEL), cluster->name) != 0))
        return error_set(err, ERR_REFUSED,
                         "Secret %s: it exists and is not this cluster's; delete it, or choose another name",
                         object_name(*secret));
    return ERR_OK;
}

/* It has no owner, so that applications need no new CA if the resource is created again. */
static enum error_code write_own_secret(struct api_client *api, const struct cluster *cluster,
                                        const char *suffix, const json_t *existing, json_t *data,
                                        struct error *err)
{
    const char *name = SPRINTF("%s%s", cluster->name, suffix), *key;
    json_auto_t *old = decode_data(existing);
    json_auto_t *body = NULL;
    char path[API_PATH_BYTES];
    json_t *value;

    if (json_equal(old, data))
        return ERR_OK;
    body = json_pack("{s:s s:s s:{s:s s:O* s:{s:s s:s}} s:O s:{}}", "apiVersion", "v1", "kind", "Secret",
                     "metadata", "name", name, "resourceVersion",
                     object_at(existing, "metadata.resourceVersion"), "labels", KUBE_CLUSTER_LABEL,
                     cluster->name, KUBE_MANAGER_LABEL, "mha4rdb", "stringData", data, "data");
    json_object_foreach (old, key, value)
        if (!json_object_get(data, key))
            json_object_set_new(object_at(body, "data"), key, json_null());
    api_path("Secret", cluster->namespace, existing ? name : "", path);
    if (api_call(api, existing ? API_MERGE : API_CREATE, path, body, NULL, err) != ERR_OK)
        return error_prefix(err, "Secret %s", name);
    return ERR_OK;
}

static enum error_code renew_secrets(struct api_client *api, const struct cluster *cluster, struct error *err)
{
    json_auto_t *authority = NULL, *served = NULL, *given = NULL;
    json_auto_t *authority_data = NULL, *served_data = NULL, *given_data = NULL, *state = NULL;
    char domain[256];

    TRY(read_own_secret(api, cluster, CERTIFICATE_SERVED_SUFFIX, &served, err));
    if (object_at(cluster->spec, "tls.secretName"))
        TRY(read_secret(api, cluster, object_text(cluster->spec, "tls.secretName"), &given, err));
    else
        TRY(read_own_secret(api, cluster, CERTIFICATE_AUTHORITY_SUFFIX, &authority, err));
    authority_data = decode_data(authority);
    served_data = decode_data(served);
    given_data = given ? decode_data(given) : NULL;
    find_domain(domain);
    state = certificates_renew(cluster,
                               &(struct certificates){authority_data, served_data, given_data,
                                                      object_text(cluster->memory, "tls.published"), domain},
                               time(NULL));
    TRY(write_own_secret(api, cluster, CERTIFICATE_AUTHORITY_SUFFIX, authority, authority_data, err));
    TRY(write_own_secret(api, cluster, CERTIFICATE_SERVED_SUFFIX, served, served_data, err));
    object_put(cluster->memory, "tls", json_incref(state));
    return ERR_OK;
}

/* New: a digest of what the renewal depends on, apart from the time and the user's Secret. */
static json_t *digest_inputs(const struct cluster *cluster)
{
    json_auto_t *inputs = json_pack(
        "[s O? O? O?]", encryption_stored_authorities(cluster),
        object_at(cluster->resource, "metadata.generation"),
        object_at(cluster_object(cluster, "Secret", CERTIFICATE_AUTHORITY_SUFFIX),
                  "metadata.resourceVersion"),
        object_at(cluster_object(cluster, "Secret", CERTIFICATE_SERVED_SUFFIX), "metadata.resourceVersion"));

    EACH_INSTANCE (instance, cluster)
        json_array_append_new(inputs,
                              json_pack("[O? b b]", object_at(instance->report, "tls"),
                                        instance_is_running(instance), object_is_terminating(instance->pod)));
    return object_digest(inputs);
}

static void renew_if_due(struct api_client *api, const struct cluster *cluster)
{
    json_auto_t *inputs = digest_inputs(cluster);
    const char *stored = encryption_stored_authorities(cluster);
    uint64_t pace_us = object_at(cluster->spec, "tls.secretName") ? GIVEN_PACE_US : OWN_PACE_US;
    struct error err;

    if (json_equal(inputs, object_at(cluster->memory, "tls.inputs")) &&
        (long long)cluster->now_us < object_number(cluster->memory, "tls.due"))
        return;
    if (!object_at(cluster->memory, "tls"))
        object_put(cluster->memory, "tls.published", stored[0] ? json_string(stored) : NULL);
    if (renew_secrets(api, cluster, &err) != ERR_OK) {
        pace_us = RETRY_US;
        object_put(cluster->memory, "tls.trouble",
                   json_pack("{s:s s:o}", "reason", "Refused", "message", text_to_json(err.text)));
    }
    object_put(cluster->memory, "tls.inputs", json_incref(inputs));
    object_put(cluster->memory, "tls.due", json_integer((json_int_t)(cluster->now_us + pace_us)));
}

enum error_code certificate_store_update(struct api_client *api, const struct cluster *cluster,
                                         const json_t *plan, struct error *err)
{
    if (!encryption_is_used(cluster, plan)) {
        json_object_del(cluster->memory, "tls");
        return ERR_OK;
    }
    renew_if_due(api, cluster);
    if (!cluster->plan && !cluster_object(cluster, "StatefulSet", "") &&
        !object_at(cluster->memory, "tls.certificate"))
        return error_set(err, ERR_REFUSED, "%s", object_text(cluster->memory, "tls.trouble.message"));
    return ERR_OK;
}
