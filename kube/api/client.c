#include "kube/api/client.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/note.h"
#include "common/base/text.h"
#include "kube/api/object.h"
#include "kube/contract.h"

static const struct kind {
    const char *name, *version, *plural;
} kinds[] = {
    {"ConfigMap", "v1", "configmaps"},
    {"DatabaseCluster", KUBE_GROUP "/v1", "databaseclusters"},
    {"EndpointSlice", "discovery.k8s.io/v1", "endpointslices"},
    {"Event", "v1", "events"},
    {"MysqlCluster", KUBE_GROUP "/v1", "mysqlclusters"},
    {"NetworkPolicy", "networking.k8s.io/v1", "networkpolicies"},
    {"PersistentVolumeClaim", "v1", "persistentvolumeclaims"},
    {"Pod", "v1", "pods"},
    {"PodDisruptionBudget", "policy/v1", "poddisruptionbudgets"},
    {"Role", "rbac.authorization.k8s.io/v1", "roles"},
    {"RoleBinding", "rbac.authorization.k8s.io/v1", "rolebindings"},
    {"Secret", "v1", "secrets"},
    {"Service", "v1", "services"},
    {"ServiceAccount", "v1", "serviceaccounts"},
    {"StatefulSet", "apps/v1", "statefulsets"},
};

static const struct {
    const char *method, *header, *query;
} verbs[] = {
    [API_GET] = {"GET", "Accept: application/json", ""},
    [API_CREATE] = {"POST", "Content-Type: application/json", ""},
    [API_REPLACE] = {"PUT", "Content-Type: application/json", ""},
    [API_MERGE] = {"PATCH", "Content-Type: application/merge-patch+json", ""},
    [API_APPLY] = {"PATCH", "Content-Type: application/apply-patch+yaml", "?fieldManager=mha4rdb&force=true"},
    [API_DELETE] = {"DELETE", "Content-Type: application/json", ""},
};

static const struct kind *find_kind(const char *name)
{
    size_t i = 0;

    while (i + 1 < sizeof kinds / sizeof kinds[0] && strcmp(kinds[i].name, name) != 0)
        i++;
    assert(strcmp(kinds[i].name, name) == 0);
    return &kinds[i];
}

const char *api_version_of(const char *kind)
{
    return find_kind(kind)->version;
}

void api_path(const char *kind, const char *namespace, const char *name, char out[API_PATH_BYTES])
{
    const struct kind *found = find_kind(kind);

    snprintf(out, API_PATH_BYTES, "/%s/%s%s%s/%s%s%s", strchr(found->version, '/') ? "apis" : "api",
             found->version, namespace[0] ? "/namespaces/" : "", namespace, found->plural, name[0] ? "/" : "",
             name);
}

enum error_code api_prepare(CURL *curl, const char *path, struct error *err)
{
    const char *host = getenv("KUBERNETES_SERVICE_HOST"), *port = getenv("KUBERNETES_SERVICE_PORT");
    char url[API_PATH_BYTES + 512], server[256], token[8192];

    if (!curl)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    note_read(KUBE_ACCOUNT "/token", token, sizeof token); /* the kubelet replaces it every hour */
    token[strcspn(token, "\r\n")] = '\0';
    if (!host || !port || !token[0])
        return error_set(err, ERR_IO, "this is not a pod with a service account's token");
    snprintf(url, sizeof url, "https://%s%s",
             ip_host_print_port(host, (unsigned)atoi(port), server, sizeof server), path);
    curl_easy_reset(curl);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_NOPROXY, "*");
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, "mha4rdb-kube/" MHA_VERSION);
    curl_easy_setopt(curl, CURLOPT_CAINFO, KUBE_ACCOUNT "/ca.crt");
    curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    curl_easy_setopt(curl, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
    curl_easy_setopt(curl, CURLOPT_XOAUTH2_BEARER, token);
    /* With HTTP/2 a timeout would end only the stream, and the dead connection would be used again. */
    curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, 3000L);
    curl_easy_setopt(curl, CURLOPT_TCP_KEEPALIVE, 1L);
    curl_easy_setopt(curl, CURLOPT_TCP_KEEPIDLE, 5L);
    curl_easy_setopt(curl, CURLOPT_TCP_KEEPINTVL, 1L);
    return ERR_OK;
}

static size_t collect_body(const char *bytes, size_t size, size_t count, void *context)
{
    struct text *text = context;

    text_add_bytes(text, bytes, size * count);
    return text->failed ? 0 : size * count;
}

static CURLcode perform_request(struct api_client *client, enum api_verb verb, const json_t *body,
                                json_t **answer)
{
    struct curl_slist header = {(char *)verbs[verb].header, NULL};
    json_auto_t *sent = object_dump(body);
    struct text text = {0};
    CURLcode code;

    curl_easy_setopt(client->curl, CURLOPT_TIMEOUT_MS, client->timeout_ms);
    curl_easy_setopt(client->curl, CURLOPT_CUSTOMREQUEST, verbs[verb].method);
    curl_easy_setopt(client->curl, CURLOPT_HTTPHEADER, &header);
    curl_easy_setopt(client->curl, CURLOPT_WRITEFUNCTION, collect_body);
    curl_easy_setopt(client->curl, CURLOPT_WRITEDATA, &text);
    if (body)
        curl_easy_setopt(client->curl, CURLOPT_POSTFIELDS, json_string_value(sent));
    if ((code = curl_easy_perform(client->curl)) == CURLE_OK) {
        curl_easy_getinfo(client->curl, CURLINFO_RESPONSE_CODE, &client->status);
        *answer = json_loadb(text.data, text.size, JSON_ALLOW_NUL, NULL);
    }
    text_free(&text);
    return code;
}

enum error_code api_call(struct api_client *client, enum api_verb verb, const char *path, const json_t *body,
                         json_t **answer, struct error *err)
{
    json_auto_t *received = NULL;
    CURLcode code;

    client->status = 0;
    if (answer)
        *answer = NULL;
    if (!client->curl)
        client->curl = curl_easy_init();
    TRY(api_prepare(client->curl, SPRINTF("%s%s", path, verbs[verb].query), err));
    if ((code = perform_request(client, verb, body, &received)) != CURLE_OK)
        return error_set(err, ERR_IO, "no answer from the API server: %s", curl_easy_strerror(code));
    if (!received)
        return error_set(err, ERR_REFUSED, "the API server answered with HTTP status %ld", client->status);
    if (client->status / 100 != 2)
        return error_set(err, client->status == 409 || client->status == 429 ? ERR_BUSY : ERR_REFUSED, "%s",
                         object_text(received, "message"));
    if (answer)
        *answer = json_incref(received);
    return ERR_OK;
}
