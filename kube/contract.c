#include "kube/contract.h"

#include <errno.h>
#include <openssl/hmac.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/note.h"
#include "common/base/private.h"
#include "common/base/text.h"
#include "common/status/json.h"

#define NOTE_PATH KUBE_RUN "/%s.note"
#define NOTE_BYTES 1024

static const char *const note_names[KUBE_NOTES] = {"start",   "application", "backup", "order",
                                                   "service", "settings",    "secret"};

void kube_note_write(enum kube_note note, const char *text)
{
    char path[64], old[NOTE_BYTES], *shown = SPRINTF("%s", text);

    private_hide(shown); /* it goes into the status and the events */
    snprintf(path, sizeof path, NOTE_PATH, note_names[note]);
    note_read(path, old, sizeof old);
    if (strncmp(old, shown, sizeof old - 1) == 0)
        return;
    if (text[0])
        log_notice("%s", text);
    if (!note_write(path, shown))
        log_error("cannot write %s: %s", path, strerror(errno));
}

json_t *kube_notes_read(void)
{
    json_t *notes = json_object();

    for (unsigned i = 0; i < KUBE_NOTES; i++) {
        char path[64], text[NOTE_BYTES];

        snprintf(path, sizeof path, NOTE_PATH, note_names[i]);
        note_read(path, text, sizeof text);
        if (text[0])
            json_object_set_new(notes, note_names[i], text_to_json(text));
    }
    return notes;
}

void kube_password_proof(const char *cluster_key, const char *password, char proof[KUBE_PROOF_BYTES])
{
    uint8_t digest[EVP_MAX_MD_SIZE] = {0};

    HMAC(EVP_sha256(), cluster_key, (int)strlen(cluster_key), (const uint8_t *)password, strlen(password),
         digest, NULL);
    text_to_hex(proof, digest, KUBE_PROOF_BYTES / 2);
}

const char *const kube_secret_names[KUBE_SECRET_VALUES] = {"cluster.key", "replication.password",
                                                           "db.password", "root.password"};

void kube_secret_proof(char values[KUBE_SECRET_VALUES][KUBE_SECRET_BYTES], char proof[KUBE_PROOF_BYTES])
{
    char chained[KUBE_PROOF_BYTES + KUBE_SECRET_BYTES + 1];

    proof[0] = '\0';
    for (unsigned i = KUBE_CLUSTER_KEY + 1; i < KUBE_SECRET_VALUES; i++) {
        snprintf(chained, sizeof chained, "%s:%s", proof, values[i]);
        kube_password_proof(values[KUBE_CLUSTER_KEY], chained, proof);
    }
}

const char *kube_family_of(const char *address)
{
    struct ip_address parsed;

    return !ip_address_parse(address, &parsed) ? "" : parsed.family == AF_INET6 ? "IPv6" : "IPv4";
}

static enum error_code choose_address(const char *addresses, const char *family,
                                      char out[IP_ADDRESS_TEXT_BYTES], struct error *err)
{
    for (const char *rest = addresses; *rest; rest += strspn(rest, ",")) {
        snprintf(out, IP_ADDRESS_TEXT_BYTES, "%.*s", (int)strcspn(rest, ","), rest);
        if (strcmp(kube_family_of(out), family) == 0)
            return ERR_OK;
        rest += strcspn(rest, ",");
    }
    return error_set(
        err, ERR_INVALID,
        "the Services have %s, but this pod's network gave it only %s; recreate the resource with "
        "spec.ipFamilies set to what the pods have",
        family, addresses);
}

enum error_code kube_pod_choose_addresses(struct kube_pod *pod, const char *addresses, const char *families,
                                          struct error *err)
{
    char first[8] = "", second[8] = "";

    sscanf(families ?: kube_family_of(addresses), "%7[^,],%7s", first, second);
    TRY(choose_address(addresses, first, pod->address, err));
    return second[0] ? choose_address(addresses, second, pod->second_address, err) : ERR_OK;
}

enum error_code kube_pod_read(struct kube_pod *out, struct error *err)
{
    const char *families = getenv("MHA4RDB_FAMILIES"), *addresses;
    const struct {
        const char *name, **value;
    } variables[] = {{"MHA4RDB_CLUSTER", &out->cluster},
                     {"MHA4RDB_NAMESPACE", &out->namespace},
                     {"MHA4RDB_POD", &out->name},
                     {"MHA4RDB_POD_UID", &out->uid},
                     {families ? "MHA4RDB_POD_IPS" : "MHA4RDB_POD_IP", &addresses},
                     {"MHA4RDB_NODE", &out->node}};
    json_error_t why;
    const char *suffix;

    *out = (struct kube_pod){0};
    for (size_t i = 0; i < sizeof variables / sizeof variables[0]; i++)
        if (!(*variables[i].value = getenv(variables[i].name)))
            return error_set(err, ERR_INVALID, "%s is not set: this command runs only in the operator's pods",
                             variables[i].name);
    suffix = out->name + strnlen(out->name, strlen(out->cluster));
    out->arbiter = strcmp(suffix, KUBE_ARBITER_SUFFIX) == 0;
    out->ordinal = (unsigned)abs(atoi(suffix));
    if (!(out->spec = json_load_file(KUBE_SPEC_FILE, 0, &why)) ||
        !(out->plan = json_load_file(KUBE_PLAN_FILE, 0, &why)))
        return error_set(err, ERR_INVALID, "%s: %s", why.source, why.text);
    return kube_pod_choose_addresses(out, addresses, families, err);
}

void kube_pod_free(struct kube_pod *pod)
{
    json_decref(pod->spec);
    json_decref(pod->plan);
    *pod = (struct kube_pod){0};
}
