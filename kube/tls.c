#include "kube/tls.h"

#include <ctype.h>
#include <string.h>

#include "common/base/note.h"
#include "kube/api/object.h"

#define NAME_BYTES 128

static const char *const stage_names[] = {"", "offered", "verified", "required"};

enum tls_stage kube_tls_stage(const char *name)
{
    enum tls_stage stage = TLS_REQUIRED;

    while (stage > TLS_OFF && strcmp(name, stage_names[stage]) != 0)
        stage--;
    return stage;
}

const char *kube_tls_stage_name(enum tls_stage stage)
{
    return stage_names[stage];
}

enum tls_stage kube_tls_stage_in(const json_t *document)
{
    return kube_tls_stage(object_text(document, KUBE_TLS_STAGE));
}

/* As the servers read it. Returns a part of `out`. */
static const char *normalise_name(const char *name, char out[NAME_BYTES])
{
    snprintf(out, NAME_BYTES, "%s", name);
    for (char *at = out; *at; at++)
        *at = *at == '-' ? '_' : (char)tolower((unsigned char)*at);
    return text_after(out, "loose_") ?: out;
}

bool kube_tls_is_required_by_settings(const json_t *spec)
{
    char name[NAME_BYTES], word[NAME_BYTES];
    const char *key;
    json_t *value;

    json_object_foreach (object_at(spec, "settings"), key, value)
        if (strcmp(normalise_name(key, name), "require_secure_transport") == 0 &&
            (json_integer_value(value) ||
             text_has_word("on true 1", normalise_name(object_text(value, ""), word))))
            return true;
    return false;
}

const char *kube_tls_clashing_setting(const json_t *spec)
{
    char buffer[NAME_BYTES];
    const char *key;
    json_t *value;

    json_object_foreach (object_at(spec, "settings"), key, value) {
        const char *name = normalise_name(key, buffer);

        /* MySQL loads only a certificate that its ssl_ca verifies. The others need that for clients alone. */
        if (text_has_word("ssl skip_ssl disable_ssl ssl_cert ssl_key ssl_cert_file ssl_key_file", name) ||
            (object_is(spec, "engine", "mysql") && strcmp(name, "ssl_ca") == 0))
            return key;
    }
    return NULL;
}

json_t *kube_tls_certificate_mark(const char *server)
{
    struct x509_facts facts;

    return x509_describe(server, 0, &facts) ? json_sprintf("%.16s", facts.fingerprint) : NULL;
}

json_t *kube_tls_trust_mark(const char *trusted)
{
    json_auto_t *text = json_string(trusted);

    return object_digest(text);
}

bool kube_tls_is_whole(const char *server)
{
    struct text key = {0};
    bool whole = x509_add_keys(server, server, 1, &key, NULL) == ERR_OK;

    x509_forget(&key);
    return whole;
}

struct x509_facts kube_tls_first_end(const char *pem)
{
    struct x509_facts first = {0}, each;

    for (unsigned i = 0; x509_describe(pem, i, &each); i++)
        if (i == 0 || each.until_s < first.until_s)
            first = each;
    return first;
}

bool kube_tls_is_urgent(const char *server, time_t now)
{
    return kube_tls_first_end(server).until_s - now < KUBE_TLS_URGENT_S;
}

json_t *kube_tls_report(void)
{
    return json_load_file(KUBE_TLS_REPORT_FILE, 0, NULL) ?: json_object();
}

void kube_tls_note_plan(const json_t *plan)
{
    if (plan) /* with a line break, since an empty file reads like a missing one */
        note_write(KUBE_TLS_PLAN_FILE, SPRINTF("%s\n", object_text(plan, KUBE_TLS_STAGE)));
}
