#include "kube/declared/input.h"

#include <string.h>

#include "common/base/text.h"
#include "kube/api/object.h"

enum error_code input_take_password(const json_t *secret, const char *key, char out[INPUT_PASSWORD_BYTES],
                                    struct error *err)
{
    json_auto_t *decoded = object_decode(secret, key);
    size_t size = json_string_length(decoded);
    json_auto_t *text = NULL;

    if (size == 0)
        return error_set(err, ERR_INVALID, "the Secret %s has nothing under the key %s", object_name(secret),
                         key);
    if (size >= INPUT_PASSWORD_BYTES)
        return error_set(err, ERR_INVALID, "the password in the Secret %s has more than %d bytes",
                         object_name(secret), INPUT_PASSWORD_BYTES - 1);
    memcpy(out, json_string_value(decoded), size + 1);
    text = json_string(out);
    if (text && !text_mark_size(out) && strcspn(out, "\r\n") == size)
        return ERR_OK;
    return error_set(err, ERR_INVALID,
                     "the password in the Secret %s %s, so clients cannot log in with it; store it again, as "
                     "printf %%s writes it",
                     object_name(secret),
                     !text || strlen(out) < size ? "is not UTF-8 text"
                     : text_mark_size(out)       ? "has a byte order mark"
                                                 : "has a line break");
}

static enum error_code add_script(json_t *scripts, const char *name, const json_t *sql, struct error *err)
{
    const char *text = object_text(sql, "");
    size_t place = 0;

    if (!sql || strlen(text) != json_string_length(sql))
        return error_set(err, ERR_INVALID, "%s is not UTF-8 text; save it as that, without compression",
                         name);
    while (place < json_array_size(scripts) &&
           strcmp(object_text(json_array_get(scripts, place), "name"), name) < 0)
        place++;
    json_array_insert_new(scripts, place,
                          json_pack("{s:s s:s}", "name", name, "sql", text + text_mark_size(text)));
    return ERR_OK;
}

enum error_code input_take_scripts(const json_t *config_map, json_t *scripts, struct error *err)
{
    const char *key;
    json_t *value;

    /* kubectl puts a file there if it is not UTF-8. */
    json_object_foreach (object_at(config_map, "binaryData"), key, value)
        TRY(add_script(scripts, key, NULL, err));
    json_object_foreach (object_at(config_map, "data"), key, value)
        TRY(add_script(scripts, key, value, err));
    if (json_array_size(scripts) == 0)
        return error_set(err, ERR_INVALID, "the ConfigMap %s is empty", object_name(config_map));
    return ERR_OK;
}

static enum error_code fetch_object(struct api_client *api, const struct kube_pod *pod, const char *kind,
                                    const char *name, json_t **object, struct error *err)
{
    char path[API_PATH_BYTES];

    api_path(kind, pod->namespace, name, path);
    if (api_call(api, API_GET, path, NULL, object, err) == ERR_OK)
        return ERR_OK;
    return api->status == 404 ? error_set(err, ERR_REFUSED, "the %s %s does not exist", kind, name)
                              : error_prefix(err, "cannot read the %s %s", kind, name);
}

/* As a list, which the Role of every release allows. */
enum error_code input_fetch_plan(struct api_client *api, const struct kube_pod *pod, json_t **plan,
                                 struct error *err)
{
    json_auto_t *list = NULL;
    char path[API_PATH_BYTES];

    *plan = NULL;
    api_path("ConfigMap", pod->namespace, "", path);
    text_append(path, sizeof path, "?fieldSelector=metadata.name%%3D%s-plan", pod->cluster);
    if (api_call(api, API_GET, path, NULL, &list, err) != ERR_OK)
        return error_prefix(err, "cannot read the ConfigMap %s-plan", pod->cluster);
    *plan = json_loads(object_text(list, "items.0.data.plan"), 0, NULL);
    return *plan ? ERR_OK : error_set(err, ERR_REFUSED, "the ConfigMap %s-plan has no plan", pod->cluster);
}

json_t *input_fetch_passwords(struct api_client *api, const struct kube_pod *pod, const json_t *declared,
                              char troubles[DECLARED_TROUBLES_BYTES])
{
    char password[INPUT_PASSWORD_BYTES];
    json_t *passwords = json_object(), *account;
    struct error err;
    size_t i;

    json_array_foreach (object_at(declared, "accounts"), i, account) {
        const char *name = object_text(account, "name"),
                   *secret_name = object_text(account, "passwordSecretName");
        json_auto_t *secret = NULL;

        if (!secret_name[0])
            continue;
        if (fetch_object(api, pod, "Secret", secret_name, &secret, &err) != ERR_OK ||
            input_take_password(secret,
                                json_string_value(object_at(account, "passwordSecretKey")) ?: "password",
                                password, &err) != ERR_OK) {
            declared_add_trouble(troubles, SPRINTF("cannot set the password of %s: %s", name, err.text));
            continue;
        }
        json_object_set_new(passwords, name, json_pack("{s:s}", "password", password));
    }
    return passwords;
}

enum error_code input_fetch_scripts(struct api_client *api, const struct kube_pod *pod, const json_t *section,
                                    json_t *scripts, struct error *err)
{
    json_auto_t *config_map = NULL;

    if (!object_at(section, "configMapName"))
        return add_script(scripts, "text", object_at(section, "text"), err);
    TRY(fetch_object(api, pod, "ConfigMap", object_text(section, "configMapName"), &config_map, err));
    return input_take_scripts(config_map, scripts, err);
}
