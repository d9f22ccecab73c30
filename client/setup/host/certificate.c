#include "client/setup/host/certificate.h"

#include <glob.h>
#include <pwd.h>
#include <string.h>
#include <unistd.h>

#include "common/net/x509.h"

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

enum error_code certificate_save(const char *path, const char *user, const char *pem, struct error *err)
{
    const struct passwd *owner = find_owner(path, user, err);

    if (!owner)
        return ERR_REFUSED;
    return file_replace(path,
                        &(struct file_order){.data = pem,
                                             .size = strlen(pem),
                                             .mode = 0600,
                                             .owner = &(struct file_owner){owner->pw_uid, owner->pw_gid}},
                        err);
}

enum error_code certificate_create(const char *path, const char *user, const char *name, struct error *err)
{
    struct text pem = {0};
    enum error_code code = x509_make_lone(name[0] ? name : "mha4rdb", time(NULL), &pem, err);

    if (code == ERR_OK)
        code = certificate_save(path, user, pem.data, err);
    x509_forget(&pem);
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
            used = !(file_is_same(files.gl_pathv[i], ours) && undo_log_made(ours)) && /* that one goes too */
                   will_mention(plan, files.gl_pathv[i], path);
    globfree(&files);
    return used;
}
