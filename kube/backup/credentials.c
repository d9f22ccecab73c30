#include "kube/backup/credentials.h"

#include <curl/curl.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/log.h"
#include "common/base/moment.h"
#include "common/base/note.h"
#include "common/base/text.h"
#include "kube/api/object.h"
#include "kube/contract.h"

#define AGENT_URL "AWS_CONTAINER_CREDENTIALS_FULL_URI"
#define AGENT_TOKEN "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"
#define HEADER "Authorization: "
#define FETCH_MS 5000L
#define AGAIN_MIN_US (5 * SECOND_US)
#define AGAIN_MAX_US (300 * SECOND_US)

static bool is_set(const char *variable)
{
    return (getenv(variable) ?: "")[0] != '\0';
}

/* `body` has room for all that is accepted, and stays a string. */
static enum error_code ask_agent(char *body, size_t size, struct error *err)
{
    char header[8192] = HEADER, why[CURL_ERROR_SIZE] = "";
    CURLcode code = CURLE_OUT_OF_MEMORY;
    long status = 0;
    FILE *answer;
    CURL *curl;

    if (!file_read_small(getenv(AGENT_TOKEN), header + strlen(HEADER), sizeof header - strlen(HEADER)))
        return error_set(err, ERR_IO, "cannot read %s: %s", getenv(AGENT_TOKEN), strerror(errno));
    header[strcspn(header, "\r\n")] = '\0';
    answer = fmemopen(body, size - 1, "w");
    curl = curl_easy_init();
    if (answer && curl) {
        struct curl_slist headers = {header, NULL};

        curl_easy_setopt(curl, CURLOPT_URL, getenv(AGENT_URL));
        curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
        curl_easy_setopt(curl, CURLOPT_NOPROXY, "*");
        curl_easy_setopt(curl, CURLOPT_CAINFO, KUBE_PROGRAMS "/ca-certificates.crt");
        curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
        curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, FETCH_MS);
        curl_easy_setopt(curl, CURLOPT_HTTPHEADER, &headers);
        curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, why);
        curl_easy_setopt(curl, CURLOPT_WRITEDATA, answer);
        code = curl_easy_perform(curl);
        curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    }
    curl_easy_cleanup(curl);
    if (answer)
        fclose(answer);
    if (code != CURLE_OK)
        return error_set(err, ERR_IO, "%s", why[0] ? why : curl_easy_strerror(code));
    if (status != 200)
        return error_set(err, ERR_IO, "HTTP status %ld: %.*s", status, (int)MIN(strcspn(body, "\r\n"), 300),
                         body);
    return ERR_OK;
}

/* A run of rclone keeps the keys that it began with, so they are renewed after a quarter of their life. */
static enum error_code fetch_keys(struct credentials *credentials, struct error *err)
{
    char body[2 * sizeof credentials->session] = "";
    uint64_t now_us = clock_wall_us(), end_us = 0;
    json_auto_t *keys = NULL;

    credentials->again_us = clock_now_us() + AGAIN_MIN_US;
    TRY(ask_agent(body, sizeof body, err));
    keys = json_loads(body, 0, NULL);
    if (!object_text(keys, "AccessKeyId")[0] || !object_text(keys, "SecretAccessKey")[0])
        return error_set(err, ERR_IO, "its answer has none");
    snprintf(credentials->key_id, sizeof credentials->key_id, "%s", object_text(keys, "AccessKeyId"));
    snprintf(credentials->key, sizeof credentials->key, "%s", object_text(keys, "SecretAccessKey"));
    snprintf(credentials->session, sizeof credentials->session, "%s", object_text(keys, "Token"));
    if (moment_parse(object_text(keys, "Expiration"), &end_us, err) == ERR_OK && end_us > now_us)
        credentials->again_us = clock_now_us() + MAX(AGAIN_MIN_US, MIN((end_us - now_us) / 4, AGAIN_MAX_US));
    return ERR_OK;
}

static enum error_code renew_keys(struct credentials *credentials, struct error *err)
{
    struct error *answer = &credentials->answer;
    bool worked = answer->code == ERR_OK;

    if (clock_now_us() >= credentials->again_us && (answer->code = fetch_keys(credentials, answer))) {
        error_prefix(answer, "Pod Identity gave no keys at %s", getenv(AGENT_URL));
        if (worked)
            log_warning("%s", answer->text);
    }
    return answer->code == ERR_OK ? ERR_OK : error_set(err, answer->code, "%s", answer->text);
}

enum error_code credentials_update(struct credentials *credentials, const json_t *section, const char *input,
                                   struct error *err)
{
    const char *cluster = getenv("MHA4RDB_CLUSTER");

    if (!object_flag(section, "bucket.useServiceAccount")) {
        note_read(SPRINTF("%s/" BUCKET_KEY_ID, input), credentials->key_id, sizeof credentials->key_id);
        note_read(SPRINTF("%s/" BUCKET_KEY, input), credentials->key, sizeof credentials->key);
        return ERR_OK;
    }
    credentials->region = getenv("AWS_REGION");
    credentials->by_token = is_set("AWS_ROLE_ARN") && is_set("AWS_WEB_IDENTITY_TOKEN_FILE");
    if (credentials->by_token)
        return ERR_OK;
    if (is_set(AGENT_URL) && is_set(AGENT_TOKEN))
        return renew_keys(credentials, err);
    return error_set(
        err, ERR_INVALID,
        "bucket.useServiceAccount is set, but the pod was created without a cloud role. Name one "
        "in spec.serviceAccountAnnotations; or associate one with the ServiceAccount %s-mha4rdb, "
        "and run: kubectl rollout restart -n %s statefulset %s",
        cluster, getenv("MHA4RDB_NAMESPACE"), cluster);
}
