#include "kube/api/client.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "common/base/note.h"
#include "common/base/text.h"
#include "kube/api/object.h"
#include "kube/api/sieve.h"
#include "kube/contract.h"

#define PAGE_OBJECTS 25
#define RETRY_AFTER_MAX_S 300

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

unsigned api_retry_after_ms(CURL *curl)
{
    curl_off_t seconds = 0;

    curl_easy_getinfo(curl, CURLINFO_RETRY_AFTER, &seconds);
    return (unsigned)MAX(0, MIN(seconds, RETRY_AFTER_MAX_S)) * 1000;
}

/* The body of a success goes to the sieve, or else into `text` if it is wanted. That of a failure always does. */
struct receiver {
    struct api_client *client;
    struct sieve *sieve;
    bool wanted, too_large;
    struct text text;
};

static size_t receive_body(const char *bytes, size_t size, size_t count, void *context)
{
    struct receiver *receiver = context;
    long status = 0;

    size *= count;
    curl_easy_getinfo(receiver->client->curl, CURLINFO_RESPONSE_CODE, &status);
    if (status / 100 == 2 && !receiver->wanted)
        return !receiver->sieve || sieve_feed(receiver->sieve, bytes, size) ? size : 0;
    receiver->too_large = receiver->text.size + size > API_ANSWER_MAX;
    if (!receiver->too_large)
        text_add_bytes(&receiver->text, bytes, size);
    return receiver->too_large || receiver->text.failed ? 0 : size;
}

static CURLcode perform_request(struct receiver *receiver, enum api_verb verb, const json_t *body,
                                json_t **answer)
{
    struct curl_slist header = {(char *)verbs[verb].header, NULL};
    struct api_client *client = receiver->client;
    json_auto_t *sent = object_dump(body);
    CURLcode code;

    curl_easy_setopt(client->curl, CURLOPT_TIMEOUT_MS, client->timeout_ms);
    curl_easy_setopt(client->curl, CURLOPT_CUSTOMREQUEST, verbs[verb].method);
    curl_easy_setopt(client->curl, CURLOPT_HTTPHEADER, &header);
    curl_easy_setopt(client->curl, CURLOPT_WRITEFUNCTION, receive_body);
    curl_easy_setopt(client->curl, CURLOPT_WRITEDATA, receiver);
    if (body)
        curl_easy_setopt(client->curl, CURLOPT_POSTFIELDS, json_string_value(sent));
    if ((code = curl_easy_perform(client->curl)) == CURLE_OK) {
        curl_easy_getinfo(client->curl, CURLINFO_RESPONSE_CODE, &client->status);
        client->retry_after_ms = api_retry_after_ms(client->curl);
        *answer = json_loadb(receiver->text.data, receiver->text.size, JSON_ALLOW_NUL, NULL);
    }
    text_free(&receiver->text);
    return code;
}

static enum error_code send_request(struct receiver *receiver, enum api_verb verb, const char *path,
                                    const json_t *body, json_t **answer, struct error *err)
{
    struct api_client *client = receiver->client;
    json_auto_t *received = NULL;
    enum error_code refusal;
    CURLcode code;

    client->status = client->retry_after_ms = 0;
    if (!client->curl)
        client->curl = curl_easy_init();
    TRY(api_prepare(client->curl, SPRINTF("%s%s", path, verbs[verb].query), err));
    code = perform_request(receiver, verb, body, &received);
    if (receiver->too_large)
        return error_set(err, ERR_REFUSED, "it has more than %d KB; make it smaller, or delete it",
                         API_ANSWER_MAX / 1024);
    if (code != CURLE_OK)
        return error_set(err, ERR_IO, "no answer from the API server: %s", curl_easy_strerror(code));
    refusal = client->status == 409 || client->status == 429 ? ERR_BUSY : ERR_REFUSED;
    if (!received && (answer || client->status / 100 != 2))
        return error_set(err, refusal, API_STATUS_TEXT, client->status);
    if (client->status / 100 != 2)
        return error_set(err, refusal, "%s", object_text(received, "message"));
    if (answer)
        *answer = json_incref(received);
    return ERR_OK;
}

enum error_code api_call(struct api_client *client, enum api_verb verb, const char *path, const json_t *body,
                         json_t **answer, struct error *err)
{
    if (answer)
        *answer = NULL;
    return send_request(&(struct receiver){.client = client, .wanted = answer != NULL}, verb, path, body,
                        answer, err);
}

struct paging {
    struct api_listing *listing;
    json_t *page; /* the last that was read to its end */
};

static void take_item(void *context, json_t *object)
{
    const struct paging *paging = context;

    paging->listing->take(paging->listing->context, object);
}

static void take_page(void *context, json_t *page)
{
    struct paging *paging = context;

    json_decref(paging->page);
    paging->page = json_incref(page);
}

enum error_code api_list(struct api_client *client, struct api_listing *listing, struct error *err)
{
    struct paging paging = {listing, NULL};
    struct sieve sieve = {
        .paths = listing->paths, .take_item = take_item, .take_document = take_page, .context = &paging};
    enum error_code code;

    do {
        char path[API_PATH_BYTES];

        api_path(listing->kind, listing->namespace, "", path);
        text_append(path, sizeof path, "?limit=%d&continue=%s&%s", PAGE_OBJECTS,
                    object_text(paging.page, "metadata.continue"), listing->selector);
        take_page(&paging, NULL);
        code = send_request(&(struct receiver){.client = client, .sieve = &sieve}, API_GET, path, NULL, NULL,
                            err);
        sieve_reset(&sieve);
        if (code == ERR_OK && !object_at(paging.page, "metadata.resourceVersion"))
            code = error_set(err, ERR_IO, "the API server's list is incomplete");
    } while (code == ERR_OK && object_text(paging.page, "metadata.continue")[0]);
    snprintf(listing->version, sizeof listing->version, "%s",
             object_text(paging.page, "metadata.resourceVersion"));
    json_decref(paging.page);
    return code;
}
