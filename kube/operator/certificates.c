#include "kube/operator/certificates.h"

#include <string.h>

#include "common/net/x509.h"
#include "kube/operator/encryption.h"
#include "kube/pod/tls_options.h"

#define YEAR_S (365 * X509_DAY_S)
/* Time left. A certificate is renewed long before its end, so that a cluster outlives its operator. */
#define RENEW_S (X509_SERVER_S - YEAR_S)
#define FRESH_S (X509_SERVER_S - 30 * X509_DAY_S)
#define GIVEN_BYTES_MAX (KUBE_TLS_PEM_BYTES / 4)
#define PEM_END "-----END CERTIFICATE-----"

static const struct x509_terms terms = {.ca_s = X509_CA_S, .server_s = X509_SERVER_S, .elliptic = true};

struct renewal {
    const struct cluster *cluster;
    const struct certificates *all;
    time_t now;
    const char *current; /* served's `server`; "": there is none, or it is damaged */
    struct text names;   /* for a certificate of ours */
    struct text next;    /* what is to replace it; empty: nothing */
    struct text issuers; /* of that, or of the one that we will issue some day */
};

static long long time_left_s(const char *pem, time_t now)
{
    return kube_tls_first_end(pem).until_s - now;
}

/* The rest of the chain, or else the certificate itself, which is then self-signed. */
static void add_own_issuers(const char *server, struct text *out)
{
    if (x509_add_certificates(text_after(strstr(server, PEM_END), PEM_END), X509_ALL, out, NULL) != ERR_OK)
        x509_add_certificates(server, 1, out, NULL);
}

/* ---- from our own CA ---- */

static void list_names(const struct cluster *cluster, const char *domain, struct text *out)
{
    char writers[SERVICE_NAME_BYTES], readers[SERVICE_NAME_BYTES];
    const char *services[] = {cluster_service_name(cluster, true, writers),
                              cluster_service_name(cluster, false, readers),
                              SPRINTF("*.%s-members", cluster->name)};
    json_t *name;
    size_t i;

    for (i = 0; i < sizeof services / sizeof services[0]; i++) {
        text_add(out, "%s\n%s.%s\n%s.%s.svc\n", services[i], services[i], cluster->namespace, services[i],
                 cluster->namespace);
        if (domain[0])
            text_add(out, "%s.%s.svc.%s\n", services[i], cluster->namespace, domain);
    }
    json_array_foreach (object_at(cluster->spec, "tls.names"), i, name)
        text_add(out, "%s\n", json_string_value(name));
}

/* Its successor is made just after a renewal, so that applications have until the next one to learn of it. */
static bool authority_is_due(const struct renewal *renewal)
{
    const json_t *authority = renewal->all->authority;
    long long left_s = time_left_s(object_text(authority, "certificate"), renewal->now);

    return left_s < X509_SERVER_S ||
           (left_s < X509_SERVER_S + 2 * YEAR_S && time_left_s(renewal->current, renewal->now) > FRESH_S) ||
           !kube_tls_is_whole(
               SPRINTF("%s%s", object_text(authority, "certificate"), object_text(authority, "key")));
}

static enum error_code replace_authority(const struct renewal *renewal, struct error *err)
{
    struct text certificate = {0}, key = {0};
    enum error_code code =
        x509_make_ca(&terms, renewal->cluster->name, renewal->now, &certificate, &key, err);

    if (code == ERR_OK) {
        object_put(renewal->all->authority, "certificate", json_string(certificate.data));
        object_put(renewal->all->authority, "key", json_string(key.data));
    }
    text_free(&certificate);
    x509_forget(&key);
    return code;
}

/* A certificate outlives the loss of its CA's key, since applications may know only that CA. */
static enum error_code issue_next(struct renewal *renewal, struct error *err)
{
    const json_t *authority = renewal->all->authority;

    if (authority_is_due(renewal))
        TRY(replace_authority(renewal, err));
    TRY(x509_add_certificates(object_text(authority, "certificate"), 1, &renewal->issuers, err));
    list_names(renewal->cluster, renewal->all->domain, &renewal->names);
    if (object_is(renewal->all->served, "names", renewal->names.data) &&
        time_left_s(renewal->current, renewal->now) > RENEW_S)
        return ERR_OK;
    return x509_issue(&terms, renewal->issuers.data, object_text(authority, "key"), renewal->cluster->name,
                      renewal->names.data, renewal->now, &renewal->next, err);
}

/* ---- from the user's Secret ---- */

static const char *given_file(const struct renewal *renewal, const char *name)
{
    return json_string_value(json_object_get(renewal->all->given, name)) ?: "";
}

/* All that the cluster can have, so that scaling is safe. */
static enum error_code check_member_names(const struct renewal *renewal, struct error *err)
{
    const struct cluster *cluster = renewal->cluster;
    char list[KUBE_PODS_MAX * 4 * KUBE_NAME_BYTES] = "";

    EACH_INSTANCE (instance, cluster)
        if (!instance->arbiter)
            text_append(list, sizeof list, KUBE_MEMBER_HOST "\n", instance->name, cluster->name,
                        cluster->namespace);
    if (x509_check(renewal->next.data, renewal->issuers.data, list, false, renewal->now, NULL) == ERR_OK)
        return ERR_OK;
    return error_set(err, ERR_REFUSED,
                     "tls.crt lacks the name by which replicas verify the primary; add " KUBE_MEMBER_HOST
                     " to its DNS names",
                     "*", cluster->name, cluster->namespace);
}

/* `known` gets every certificate of the Secret: the root may be in either file. */
static enum error_code check_given(struct renewal *renewal, struct text *known, struct error *err)
{
    const char *chain = given_file(renewal, "tls.crt"), *authorities = given_file(renewal, "ca.crt");
    bool galera = object_is(renewal->cluster->spec, "engine", "galera");
    struct x509_facts leaf;

    if (!renewal->all->given)
        return error_set(err, ERR_REFUSED, "it does not exist");
    if (x509_add_certificates(chain, X509_ALL, known, err) != ERR_OK)
        return error_prefix(err, "tls.crt");
    if (authorities[0] && x509_add_certificates(authorities, X509_ALL, known, err) != ERR_OK)
        return error_prefix(err, "ca.crt");
    TRY(x509_add_certificates(chain, 1, &renewal->next, err));
    if (x509_add_keys(given_file(renewal, "tls.key"), chain, 1, &renewal->next, err) != ERR_OK)
        return error_prefix(err, "tls.key");
    if (x509_check(chain, known->data, "", galera, renewal->now, err) != ERR_OK) {
        if (strstr(err->text, "chain ends"))
            text_append(err->text, sizeof err->text, "; put the root CA into ca.crt");
        return error_prefix(err, "tls.crt");
    }
    if (tls_options_of(renewal->cluster->spec)->binds_logins && x509_describe(chain, 0, &leaf) &&
        !leaf.has_digest)
        return error_set(err, ERR_REFUSED,
                         "tls.crt is signed with Ed25519 or Ed448, with which PostgreSQL's logins fail; have "
                         "it issued by a CA with an ECDSA or RSA key");
    TRY(x509_add_issuers(chain, known->data, renewal->now, &renewal->issuers, err));
    if (renewal->next.size + renewal->issuers.size > GIVEN_BYTES_MAX)
        return error_set(err, ERR_REFUSED, "its chain and key have more than %d bytes", GIVEN_BYTES_MAX);
    return galera ? ERR_OK : check_member_names(renewal, err);
}

static enum error_code take_given(struct renewal *renewal, struct error *err)
{
    struct text known = {0};
    enum error_code code = check_given(renewal, &known, err);

    text_free(&known);
    return code == ERR_OK ? code
                          : error_prefix(err, "cannot use the Secret %s",
                                         object_text(renewal->cluster->spec, "tls.secretName"));
}

/* ---- handing it to the pods ---- */

static bool all_pods_have(const struct cluster *cluster, const char *field, json_t *mark)
{
    json_auto_t *taken = mark;

    return !encryption_find_behind(cluster, field, taken);
}

/* A turn may write the Secrets and not get as far as the ConfigMap. A new cluster has no applications yet. */
static bool applications_have(const struct renewal *renewal, const char *trusted)
{
    return (!renewal->current[0] && !renewal->all->published[0]) ||
           x509_holds_all(encryption_stored_authorities(renewal->cluster), trusted);
}

static void store_next(const struct renewal *renewal)
{
    json_t *served = renewal->all->served;

    object_put(served, "server", json_string(renewal->next.data));
    json_object_del(served, "names");
    object_put(served, "names", json_string(renewal->names.data));
}

/* Returns whether the next certificate has to wait. */
static bool hand_over(const struct renewal *renewal)
{
    json_t *served = renewal->all->served;
    struct text own = {0}, trusted = {0};
    bool differs = renewal->next.size && strcmp(renewal->next.data, renewal->current) != 0;
    bool known, familiar, switches;

    add_own_issuers(renewal->current, &own);
    if (!all_pods_have(renewal->cluster, "certificate", kube_tls_certificate_mark(renewal->current)) &&
        x509_add_certificates(object_text(served, "trusted"), X509_ALL, &trusted, NULL) != ERR_OK)
        x509_add_certificates(renewal->all->published, X509_ALL, &trusted, NULL);
    x509_add_certificates(own.data, X509_ALL, &trusted, NULL);
    x509_add_certificates(renewal->issuers.data, X509_ALL, &trusted, NULL);
    known = all_pods_have(renewal->cluster, "trusted", kube_tls_trust_mark(trusted.data ?: "")) &&
            applications_have(renewal, trusted.data);
    familiar = x509_holds_all(own.data, renewal->issuers.data);
    switches = differs && (known || familiar || kube_tls_is_urgent(renewal->current, renewal->now));
    if (known)
        json_object_del(served, "hold");
    else if (switches && !renewal->current[0]) /* only the pods know whether theirs is urgent */
        object_put(served, "hold", json_string("true"));
    if (switches)
        store_next(renewal);
    object_put(served, "trusted", json_string(trusted.data));
    text_free(&own);
    text_free(&trusted);
    return (differs && !switches) || object_at(served, "hold");
}

static void note_trouble(json_t *state, const char *reason, const char *message)
{
    object_put(state, "trouble", json_pack("{s:s s:s}", "reason", reason, "message", message));
}

static void note_failure(const struct renewal *renewal, const struct error *failure, json_t *state)
{
    const struct x509_facts used = kube_tls_first_end(object_text(renewal->all->served, "server"));
    char message[SENTENCE_BYTES];

    snprintf(message, sizeof message, "%s", failure->text);
    if (used.until_s)
        text_append(message, sizeof message, "; the pods keep their certificate, which is valid until %s",
                    used.until);
    note_trouble(state, "BadCertificate", message);
}

static void note_expiry(const struct renewal *renewal, json_t *state)
{
    const struct x509_facts next = kube_tls_first_end(renewal->next.data);
    enum x509_urgency urgency = x509_urgency_of(next.until_s - renewal->now, next.until_s - next.from_s);
    char message[SENTENCE_BYTES];

    if (!next.until_s || urgency == X509_IN_TIME)
        return;
    snprintf(message, sizeof message,
             "%s in the Secret %s expires at %s, and then no replica can connect; renew it", next.subject,
             object_text(renewal->cluster->spec, "tls.secretName"), next.until);
    if (urgency == X509_FATAL)
        note_trouble(state, ENCRYPTION_EXPIRES, message);
    else
        object_put(state, "warning", json_string(message));
}

json_t *certificates_renew(const struct cluster *cluster, const struct certificates *all, time_t now)
{
    json_auto_t *before = json_incref(object_at(all->served, "server"));
    struct renewal renewal = {cluster, all, now,
                              .current =
                                  kube_tls_is_whole(object_text(before, "")) ? object_text(before, "") : ""};
    json_t *state = json_object();
    struct error failure = {0};

    /* With the root in its chain, MariaDB's clients accept it without being given the CA. */
    if ((object_at(cluster->spec, "tls.secretName") ? take_given : issue_next)(&renewal, &failure) !=
            ERR_OK ||
        (renewal.next.size &&
         x509_add_certificates(renewal.issuers.data, X509_ALL, &renewal.next, &failure) != ERR_OK)) {
        x509_forget(&renewal.next);
        text_free(&renewal.issuers);
    }
    if (renewal.current[0] || renewal.next.size) {
        object_put(state, "waits", json_boolean(hand_over(&renewal)));
        object_put(state, "certificate", kube_tls_certificate_mark(object_text(all->served, "server")));
        object_put(state, "trusted", kube_tls_trust_mark(object_text(all->served, "trusted")));
    }
    object_put(state, "published",
               json_incref(object_at(all->served, "trusted"))
                   ?: all->published[0] ? json_string(all->published)
                                        : NULL);
    if (failure.code != ERR_OK)
        note_failure(&renewal, &failure, state);
    else
        note_expiry(&renewal, state);
    text_free(&renewal.names);
    text_free(&renewal.issuers);
    x509_forget(&renewal.next);
    return state;
}
