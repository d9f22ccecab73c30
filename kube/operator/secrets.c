#include "kube/operator/secrets.h"

#include <string.h>
#include <sys/param.h>
#include <sys/random.h>

#include "common/base/text.h"
#include "kube/operator/standing.h"
#include "kube/pod/output.h"

#define KEY_BYTES 32
#define PASSWORD_BYTES 14 /* MySQL takes 32 characters for replication */
#define CLASSES "Aa1-"    /* all that a server which validates passwords asks for */
#define PUT_BACK_S 10     /* somebody may be deleting it in order to create another */

static json_t *make_random(const char *prefix, size_t size)
{
    uint8_t bytes[KEY_BYTES];
    char text[2 * KEY_BYTES + 1] = "";

    if (getrandom(bytes, size, 0) != (ssize_t)size)
        return NULL;
    text_to_hex(text, bytes, size);
    return json_sprintf("%s%s", prefix, text);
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
    return strcmp(key, "cluster.key") == 0 ? make_random("", KEY_BYTES)
                                           : make_random(CLASSES, PASSWORD_BYTES);
}

static bool describes_service(const char *key)
{
    return strcmp(key, "host") == 0 || strcmp(key, "port") == 0;
}

size_t secrets_decode(const json_t *secret, const char *key, char out[KUBE_SECRET_BYTES])
{
    json_auto_t *bytes = object_decode(secret, key);
    size_t length = MIN(json_string_length(bytes), KUBE_SECRET_BYTES - 1);

    memcpy(out, json_string_value(bytes), length);
    out[length] = '\0';
    return length;
}

static json_t *find_value(const json_t *secret, const char *key)
{
    json_t *value = json_object_get(object_at(secret, "data"), key);

    return json_string_length(value) > 0 ? value : NULL;
}

static bool is_foreign(const json_t *secret)
{
    return secret && strcmp(object_label(secret, KUBE_MANAGER_LABEL), "mha4rdb") != 0;
}

bool secrets_lack_value(const json_t *existing, const json_t *wanted)
{
    const char *key;
    json_t *value;

    if (!json_object_get(object_at(wanted, "stringData"), "cluster.key"))
        return false;
    json_object_foreach (object_at(wanted, "stringData"), key, value)
        if (!find_value(existing, key))
            return true;
    return false;
}

static unsigned age_of_secret_s(const struct cluster *cluster)
{
    return standing_age_of(cluster, "secret", json_boolean(cluster_object(cluster, "Secret", "-mha4rdb")));
}

/* Not one that the user made: whatever manages that has to put it back. */
void secrets_remember(const struct cluster *cluster)
{
    const json_t *secret = cluster_object(cluster, "Secret", "-mha4rdb");

    age_of_secret_s(cluster);
    if (is_foreign(secret))
        json_object_del(cluster->memory, "secret");
    else if (find_value(secret, "backup.key"))
        object_put(cluster->memory, "secret.data", json_incref(object_at(secret, "data")));
}

/* Those of 0.3.0, which do not give a server the passwords of a new Secret. */
static bool pods_have_old_programs(const struct cluster *cluster)
{
    EACH_INSTANCE (instance, cluster)
        if (instance->report && !object_at(instance->report, "secret"))
            return true;
    return false;
}

/* While no pod says which programs it has. The plan is not written as long as the Secret is refused. */
static bool volumes_may_get_old_programs(const struct cluster *cluster)
{
    const json_t *image =
        object_at(cluster->spec, "programsImage") ?: object_at(cluster->plan, "programsImage");
    bool unmarked = false;

    EACH_INSTANCE (instance, cluster) {
        if (instance->report)
            return false;
        unmarked = unmarked || (!instance->arbiter && instance_has_joined(instance) &&
                                !instance_follows_secret(instance));
    }
    return unmarked && !object_is(image, "", cluster->programs_image);
}

/* A new backup.key would overwrite the last copies of the old one. */
static bool pods_have_backup_key(const struct cluster *cluster)
{
    EACH_INSTANCE (instance, cluster)
        if (!instance->arbiter && instance_has_started(instance))
            return true;
    return false;
}

static enum error_code check_new_value(const struct cluster *cluster, const char *key, bool for_backups,
                                       struct error *err)
{
    const char *missing = SPRINTF("%s is missing, and %s need the old one; restore the Secret", key,
                                  for_backups ? "any backups" : "the volumes");

    if (pods_have_old_programs(cluster) || (for_backups && pods_have_backup_key(cluster)))
        return error_set(err, ERR_REFUSED, "%s, or copy its files from " KUBE_SECRETS " in a running pod",
                         missing);
    if (volumes_may_get_old_programs(cluster))
        return error_set(err, ERR_REFUSED, "%s, or set spec.programsImage to %s to have a new one generated",
                         missing, cluster->programs_image);
    return ERR_OK;
}

/* Gives `secret` a value for that key, which `existing` lacks. */
static enum error_code supply_value(const struct cluster *cluster, json_t *secret, const json_t *existing,
                                    const char *key, struct error *err)
{
    bool for_backups = strcmp(key, "backup.key") == 0;
    json_t *former = existing && !for_backups ? NULL : find_value(object_at(cluster->memory, "secret"), key);

    if (former && !existing && age_of_secret_s(cluster) < PUT_BACK_S)
        return error_set(err, ERR_REFUSED,
                         "it is missing; restore the Secret, or wait %d s for the operator to do so",
                         PUT_BACK_S);
    if (former) {
        if (!object_at(secret, "data"))
            object_put(secret, "data", json_object());
        json_object_set(object_at(secret, "data"), key, former);
        json_object_del(object_at(secret, "stringData"), key);
        return ERR_OK;
    }
    if (strcmp(key, "password") != 0) /* the primary sets the application's again */
        TRY(check_new_value(cluster, key, for_backups, err));
    if (json_object_set_new(object_at(secret, "stringData"), key, generate_value(key)) != 0)
        return error_set(err, ERR_IO, "cannot generate %s", key);
    return ERR_OK;
}

enum error_code secrets_complete(const struct cluster *cluster, json_t *secret, const json_t *existing,
                                 struct error *err)
{
    json_t *data = object_at(secret, "stringData"), *value;
    const char *key;
    void *next;
    bool foreign = is_foreign(existing);

    if (foreign)
        json_object_del(object_at(secret, "metadata.labels"), KUBE_MANAGER_LABEL);

    json_object_foreach_safe (data, next, key, value) {
        bool exists = find_value(existing, key) != NULL;

        if (json_string_length(value) > 0 && (!(foreign && exists) || describes_service(key)))
            continue;
        if (exists)
            json_object_del(data, key);
        else
            TRY(supply_value(cluster, secret, existing, key, err));
    }
    return ERR_OK;
}
