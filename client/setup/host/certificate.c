#include "client/setup/host/certificate.h"

#include <glob.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <pwd.h>
#include <string.h>
#include <unistd.h>

/* Applications see this certificate too. Every driver supports RSA, and a longer key slows each login. */
#define KEY_BITS 2048
#define CLOCK_SKEW_S (24 * 3600)
#define NO_EXPIRY "99991231235959Z" /* RFC 5280, 4.1.2.5; nothing would renew it */

static const struct passwd *find_owner(const char *path, const char *user, struct error *err)
{
    const struct passwd *owner = getpwnam(user);

    if (!owner)
        error_set(err, ERR_REFUSED, "%s must belong to the server's user, but there is no user \"%s\"", path,
                  user);
    return owner;
}

enum error_code plan_certificate(struct setup_plan *plan, const char *path, const char *user,
                                 struct error *err)
{
    struct text text = {0};

    if (access(path, F_OK) == 0)
        return ERR_OK;
    if (!find_owner(path, user, err))
        return ERR_REFUSED;
    text_add(&text, "%s", user);
    plan_add(plan, STEP_CERTIFICATE, "a key and a self-signed certificate, to encrypt replication", path,
             &text);
    return ERR_OK;
}

static bool sign_certificate(X509 *certificate, EVP_PKEY *key, const char *name)
{
    X509_NAME *subject = X509_get_subject_name(certificate);
    uint64_t serial = 0;

    return RAND_bytes((unsigned char *)&serial, sizeof serial) == 1 &&
           X509_set_version(certificate, X509_VERSION_3) &&
           ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate), serial | 1) &&
           X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC, (const unsigned char *)name, -1, -1, 0) &&
           X509_set_issuer_name(certificate, subject) &&
           X509_gmtime_adj(X509_getm_notBefore(certificate), -CLOCK_SKEW_S) &&
           ASN1_TIME_set_string_X509(X509_getm_notAfter(certificate), NO_EXPIRY) &&
           X509_set_pubkey(certificate, key) && X509_sign(certificate, key, EVP_sha256()) > 0;
}

static enum error_code save_pem(const char *path, const struct passwd *user, const X509 *certificate,
                                const EVP_PKEY *key, struct error *err)
{
    struct file_order order = {.mode = 0600, .owner = &(struct file_owner){user->pw_uid, user->pw_gid}};
    BIO *pem = BIO_new(BIO_s_secmem()); /* wiped when it is freed */
    enum error_code code;
    char *bytes;

    if (pem && PEM_write_bio_X509(pem, certificate) &&
        PEM_write_bio_PrivateKey(pem, key, NULL, NULL, 0, NULL, NULL)) {
        order.size = (size_t)BIO_get_mem_data(pem, &bytes);
        order.data = bytes;
        code = file_replace(path, &order, err);
    } else {
        code = error_set(err, ERR_NO_MEMORY, "out of memory for %s", path);
    }
    BIO_free(pem);
    return code;
}

enum error_code certificate_create(const char *path, const char *user, const char *name, struct error *err)
{
    const struct passwd *owner = find_owner(path, user, err);
    enum error_code code;
    X509 *certificate;
    EVP_PKEY *key;

    if (!owner)
        return ERR_REFUSED;
    key = EVP_RSA_gen(KEY_BITS);
    certificate = X509_new();
    if (key && certificate && sign_certificate(certificate, key, name[0] ? name : "mha4rdb"))
        code = save_pem(path, owner, certificate, key, err);
    else
        code = error_set(err, ERR_IO, "%s: OpenSSL cannot generate a key and a certificate", path);
    X509_free(certificate);
    EVP_PKEY_free(key);
    return code;
}

static bool will_mention(const struct setup_plan *plan, const char *file, const char *path)
{
    struct text text = {0};
    bool found;

    for (unsigned i = plan->count; i-- > 0;)
        if (file_is_same(plan->steps[i].path, file))
            return plan->steps[i].text && strstr(plan->steps[i].text, path);
    found = plan_read(plan, file, &text, NULL) == ERR_OK && strstr(text.data, path);
    text_free(&text);
    return found;
}

bool certificate_stays_in_use(const struct setup_plan *plan, const char *path)
{
    const char *ours = plan->host.options_file, *name = strrchr(ours, '/');
    const char *data = plan->host.postgresql.data;
    char pattern[3 * SETUP_PATH_BYTES];
    bool used = false;
    glob_t files = {0};

    if (!name)
        return false;
    snprintf(pattern, sizeof pattern, "{%.*s/{.,..,../conf.d},%s}/*.{cnf,conf}", (int)(name - ours), ours,
             data[0] ? data : "/etc");
    if (glob(pattern, GLOB_BRACE, NULL, &files) == 0)
        for (size_t i = 0; i < files.gl_pathc && !used; i++)
            used = will_mention(plan, files.gl_pathv[i], path);
    globfree(&files);
    return used;
}
