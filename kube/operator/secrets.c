#include "kube/operator/secrets.h"

#include <string.h>
#include <sys/random.h>

#include "common/base/text.h"
#include "kube/operator/cluster.h"
#include "kube/pod/output.h"

#define KEY_BYTES 32
#define PASSWORD_BYTES 16 /* MySQL takes 32 characters for replication */

static json_t *make_random(size_t size)
{
    uint8_t bytes[KEY_BYTES];
    char text[2 * KEY_BYTES + 1] = "";

    if (getrandom(bytes, size, 0) != (ssize_t)size)
        return NULL;
    text_to_hex(text, bytes, size);
    return json_string(text);
}

static json_t *make_age_identity(void)
{
    struct pod_job job = {.output.quiet = true};

    if (pod_job_run(&job, ARGV(KUBE_PROGRAMS "/bin/age-keygen"), NULL) != ERR_OK ||
        !strstr(job.output.last, "AGE-SECRET-KEY-"))
        return NULL;
    return json_sprintf("%s\n", job.output.last);
}

static json_t *generate_value(const char *key)
{
    if (strcmp(key, "backup.key") == 0)
        return make_age_identity();
    return make_random(strcmp(key, "cluster.key") == 0 ? KEY_BYTES : PASSWORD_BYTES);
}

static bool describes_service(const char *key)
{
    return strcmp(key, "host") == 0 || strcmp(key, "port") == 0;
}

enum error_code secrets_complete(json_t *secret, const json_t *existing, bool in_use, struct error *err)
{
    json_t *data = object_at(secret, "stringData"), *value;
    const char *key;
    void *next;
    bool foreign = existing && strcmp(object_label(existing, KUBE_MANAGER_LABEL), "mha4rdb") != 0;

    if (foreign)
        json_object_del(object_at(secret, "metadata.labels"), KUBE_MANAGER_LABEL);

    json_object_foreach_safe (data, next, key, value) {
        bool exists = json_string_length(json_object_get(object_at(existing, "data"), key)) > 0;

        if (json_string_length(value) > 0 && (!(foreign && exists) || describes_service(key)))
            continue;
        if (exists)
            json_object_del(data, key);
        else if (in_use && strcmp(key, "password") != 0) /* the primary sets the application's again */
            return error_set(err, ERR_REFUSED,
                             "%s is missing, and the volumes need the old one; restore the Secret, or copy "
                             "its files from " KUBE_SECRETS " in a running pod",
                             key);
        else if (json_object_set_new(data, key, generate_value(key)) != 0)
            return error_set(err, ERR_IO, "cannot generate %s", key);
    }
    return ERR_OK;
}
