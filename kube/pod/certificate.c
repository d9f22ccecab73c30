#include "kube/pod/certificate.h"

#include <string.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/note.h"
#include "common/base/program.h"
#include "common/net/x509.h"
#include "common/status/json.h"
#include "kube/api/object.h"
#include "kube/pod/output.h"
#include "kube/pod/server.h"
#include "kube/pod/tls_options.h"
#include "kube/pod/volume.h"

#define RETRY_S 3
#define STARTED_FILE KUBE_RUN "/certificate.started"

/* New; "" if it is missing, or no text. */
static json_t *read_file(const char *path)
{
    static char text[KUBE_TLS_PEM_BYTES];

    note_read(path, text, sizeof text);
    return json_string(text) ?: json_string("");
}

static bool must_hold(void)
{
    json_auto_t *own = NULL;

    if (access(KUBE_TLS_INPUT "/hold", F_OK) != 0)
        return false;
    own = read_file(POD_TLS_SERVER);
    return !kube_tls_is_urgent(json_string_value(own), time(NULL));
}

/* New. `hold` is read last, since the kubelet may replace the files meanwhile. */
static json_t *read_input(const struct kube_pod *pod)
{
    json_t *input = json_object();
    char stage[32];

    object_put(input, "server", read_file(KUBE_TLS_INPUT "/server"));
    object_put(input, "trusted", read_file(KUBE_TLS_INPUT "/trusted"));
    object_put(input, "hold", json_boolean(must_hold()));
    note_read(KUBE_TLS_PLAN_FILE, stage, sizeof stage);
    object_put(input, KUBE_TLS_STAGE,
               stage[0] ? json_stringn(stage, strcspn(stage, "\n"))
                        : json_incref(object_at(pod->plan, KUBE_TLS_STAGE)));
    return input;
}

static enum error_code write_copy(const char *path, const char *text, bool *changed, struct error *err)
{
    json_auto_t *old = read_file(path);

    *changed |= !object_is(old, "", text);
    return object_is(old, "", text) ? ERR_OK : volume_write(path, text, err);
}

/* A Secret that is missing or damaged changes nothing. `report` gets what has been taken over. */
static enum error_code copy_input(const struct kube_pod *pod, const json_t *input, json_t *report,
                                  bool *changed, struct error *err)
{
    json_auto_t *old_server = read_file(POD_TLS_SERVER), *old_trusted = read_file(POD_TLS_TRUSTED);
    bool holds = object_flag(input, "hold");
    const char *server = holds ? json_string_value(old_server) : object_text(input, "server");
    struct text text = {0};
    enum error_code code;

    tls_options_for_server(pod->spec, kube_tls_stage_in(input), &text);
    code = text.failed ? error_set(err, ERR_NO_MEMORY, "out of memory")
                       : write_copy(POD_TLS_OPTIONS, text.data, changed, err);
    text_clear(&text);
    if (holds)
        x509_add_certificates(json_string_value(old_trusted), X509_ALL, &text, NULL);
    if (code == ERR_OK && kube_tls_is_whole(server) &&
        x509_add_certificates(object_text(input, "trusted"), X509_ALL, &text, NULL) == ERR_OK &&
        (code = write_copy(POD_TLS_TRUSTED, text.data, changed, err)) == ERR_OK &&
        (code = write_copy(POD_TLS_SERVER, server, changed, err)) == ERR_OK) {
        object_put(report, "certificate", kube_tls_certificate_mark(server));
        object_put(report, "trusted", kube_tls_trust_mark(object_text(input, "trusted")));
    }
    text_free(&text);
    return code;
}

static enum error_code write_report(const json_t *report, struct error *err)
{
    json_auto_t *text = object_dump(report);

    return write_copy(KUBE_TLS_REPORT_FILE, json_string_value(text), &(bool){false}, err);
}

static int find_key_kind(void)
{
    json_auto_t *server = read_file(POD_TLS_SERVER);
    struct x509_facts facts = {0};

    x509_describe(json_string_value(server), 0, &facts);
    return facts.key_kind;
}

enum error_code certificate_prepare(const struct kube_pod *pod, struct error *err)
{
    json_auto_t *input = NULL, *report = NULL;

    if (kube_tls_stage_in(pod->spec) == TLS_OFF)
        return ERR_OK;
    unlink(STARTED_FILE); /* it outlives the container, whose server has gone */
    input = read_input(pod);
    report = kube_tls_report();
    json_object_del(report, "failure");
    TRY(copy_input(pod, input, report, &(bool){false}, err));
    if (!object_at(report, "certificate"))
        return error_set(err, ERR_REFUSED, "the Secret %s-mha4rdb-tls has no certificate yet", pod->cluster);
    object_put(report, "keyKind", json_integer(find_key_kind()));
    return write_report(report, err);
}

static enum error_code reload_server(const json_t *spec, struct error *err)
{
    const char *const *reload = tls_options_of(spec)->reload;
    struct pod_job job = {.output.quiet = true};

    return pod_job_run(&job, ARGV(POD_SELF, "sql", reload[0], reload[1]), err);
}

static void report_failure(const struct error *err)
{
    json_auto_t *report = kube_tls_report();

    if (!object_is(report, "failure", err->text))
        log_warning("cannot load the certificate: %s", err->text);
    object_put(report, "failure", text_to_json(err->text));
    write_report(report, NULL);
}

/* Galera reloads into the same context, where OpenSSL keeps one certificate for each kind of key. So it may go on
 * presenting the old one, whose CA must stay trusted. */
static void check_key_kind(const struct kube_pod *pod, json_t *report)
{
    if (!tls_options_of(pod->spec)->has_provider || object_number(report, "keyKind") == find_key_kind())
        return;
    object_put(report, "keyKind", json_integer(-1));
    json_object_del(report, "certificate");
    object_put(report, "failure",
               json_sprintf("Galera takes another kind of key only when it starts; run: kubectl rollout "
                            "restart -n %s statefulset %s",
                            pod->namespace, pod->cluster));
}

/* A server that is down holds up nobody. It may be starting with the old files, so it stays `stale`. */
static enum error_code follow_input(const struct kube_pod *pod, const json_t *input, json_t *report,
                                    bool *stale, struct error *err)
{
    TRY(copy_input(pod, input, report, stale, err));
    if (*stale && pod_server_accepts(engine_of(pod->spec))) {
        *stale = reload_server(pod->spec, err) != ERR_OK;
        if (!*stale)
            log_notice("the server has read its certificate and its CAs again");
        else if (!tls_options_is_unready(pod->spec, err->text))
            return err->code;
    }
    check_key_kind(pod, report);
    return write_report(report, err);
}

int certificate_main(void)
{
    static struct kube_pod pod;
    json_t *done = NULL, *report = kube_tls_report();
    /* An earlier process may have ended between its copy and the reload. */
    bool stale = access(STARTED_FILE, F_OK) == 0;

    if (!engine_enter(&pod))
        return PROGRAM_EXIT_USAGE;
    note_write(STARTED_FILE, "");
    json_object_del(report, "failure");
    for (;; sleep(stale ? RETRY_S : 1)) {
        json_auto_t *input = read_input(&pod);
        struct error err;

        if (!stale && json_equal(input, done))
            continue;
        if (follow_input(&pod, input, report, &stale, &err) != ERR_OK) {
            report_failure(&err);
            continue;
        }
        json_decref(done);
        done = json_incref(input);
    }
}
