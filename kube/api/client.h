/* client.h - blocking requests to the API server, as this pod's service account. One thread uses a client. */
#ifndef MHA_KUBE_API_CLIENT_H
#define MHA_KUBE_API_CLIENT_H

#include <curl/curl.h>
#include <jansson.h>

#include "common/base/error.h"

#define API_PATH_BYTES 2048
#define API_ANSWER_MAX (1024 * 1024) /* bytes; not of a list */
#define API_STATUS_TEXT "the API server answered with HTTP status %ld"

enum api_verb { API_GET, API_CREATE, API_REPLACE, API_MERGE, API_APPLY, API_DELETE };

/* Zeroed at first, but for the timeout. */
struct api_client {
    long timeout_ms;
    long status;             /* HTTP's, of the last request; 0: there was no answer */
    unsigned retry_after_ms; /* for how long that answer asked us to wait */
    CURL *curl;              /* keeps the connection */
};

struct api_listing {
    const char *kind, *namespace;
    const char *selector; /* a query */
    const char *paths;    /* what to keep of each object: sieve.h */
    void (*take)(void *context, json_t *object);
    void *context;
    char version[64]; /* the result: where a watch goes on */
};

/* `kind` is one that this program uses. `namespace` "": all. `name` "": the collection; it may be followed
 * by a subresource. */
void api_path(const char *kind, const char *namespace, const char *name, char out[API_PATH_BYTES]);
const char *api_version_of(const char *kind);

/* `body` and `answer` may be NULL; *answer is new, and NULL after an error. ERR_IO: no answer. ERR_BUSY: the
 * object has changed or exists, or the request must wait. ERR_REFUSED: anything else, with the server's words,
 * or an *answer above API_ANSWER_MAX. */
enum error_code api_call(struct api_client *client, enum api_verb verb, const char *path, const json_t *body,
                         json_t **answer, struct error *err);
/* Lends each object to `take`, page by page. Errors as above; some objects may have been taken by then. */
enum error_code api_list(struct api_client *client, struct api_listing *listing, struct error *err);

/* From the header Retry-After of that request's answer; 0: it had none. */
unsigned api_retry_after_ms(CURL *curl);
/* Resets `curl` to a GET of `path`, with today's token. */
enum error_code api_prepare(CURL *curl, const char *path, struct error *err);

#endif
