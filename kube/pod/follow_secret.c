/* The command `secret`, which brings what the pod holds (held.h) in line with its copy of the Secret.
 *
 * The key is replaced as on hosts: it is added as the next one, and the old one goes once all members have shown it.
 * Passwords are set by the primary, in one transaction, when the plan says that all pods have them. A pod takes them
 * over as soon as its own server has them. */
#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/log.h"
#include "common/base/message.h"
#include "common/base/note.h"
#include "common/base/program.h"
#include "common/net/control_client.h"
#include "kube/api/object.h"
#include "kube/pod/held.h"
#include "kube/pod/key_step.h"
#include "kube/pod/output.h"
#include "kube/pod/server.h"
#include "kube/pod/volume.h"

#define NEXT_KEY POD_KEY KEYRING_NEXT_SUFFIX
#define TURN_MS 500u
#define MEMBER_MS 2000
#define CLIENT_TIMEOUT_S 120
#define PENDING_CHECK_MS 5000u
#define SET_CHECK_MS 60000u
#define SET_AGAIN_MS 15000u /* for a replica that has missed it, or was given older ones since */
#define FAILED_AGAIN_MS 2000u
#define DOUBLINGS_MAX 5
#define DENIED "ERROR 1045"

struct follower {
    struct kube_pod pod;
    struct pod_secret wanted;
    bool keys_unread;             /* the member has not read the files since they changed */
    char proof[KUBE_PROOF_BYTES]; /* the rest is about these values */
    const char *passwords;        /* as in KUBE_SECRET_FILE */
    uint64_t edited_us, checked_us, set_us;
    unsigned sets, failures; /* since the plan began to ask for it */
    struct error denied, failure;
};

/* ---- the key ---- */

/* NULL: the member did not answer, or refused. Otherwise it has `keys`, and is for control_client_reply_free. */
static Mha__ControlReply *ask_member(const struct kube_pod *pod, bool reload)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    Mha__KeyRequest key = MHA__KEY_REQUEST__INIT;
    Mha__ControlReply *reply = NULL;
    struct error ignored;

    key.reload = reload;
    message_set_body(&request.base, &key.base);
    if (control_client_ask_once(pod->arbiter ? CONTROL_ARBITER_SOCKET : CONTROL_SOCKET, &request, MEMBER_MS,
                                &reply, &ignored) == ERR_OK &&
        reply->keys)
        return reply;
    control_client_reply_free(reply);
    return NULL;
}

/* One step. false: there was none to take. */
static bool change_keys(struct follower *follower, const struct keyring *held)
{
    Mha__ControlReply *reply = held->count > 1 ? ask_member(&follower->pod, false) : NULL;
    enum key_step step =
        key_step_choose(held, key_fingerprint(follower->wanted.key), reply ? reply->keys : NULL,
                        (clock_now_us() - follower->edited_us) / MS_TO_US(1));

    control_client_reply_free(reply);
    if (step == KEY_STEP_DROP_OLD)
        return file_rename(NEXT_KEY, POD_KEY);
    if (step == KEY_STEP_SET_NEXT)
        return note_write(NEXT_KEY, follower->wanted.texts[KUBE_CLUSTER_KEY]);
    return step == KEY_STEP_DROP_NEXT && unlink(NEXT_KEY) == 0;
}

/* Whether the wanted key is now the only one. */
static bool follow_key(struct follower *follower)
{
    Mha__ControlReply *reply;
    struct keyring held;
    struct error err;

    if (keyring_read(POD_KEY, NULL, &held, &err) != ERR_OK)
        return false;
    if (!follower->keys_unread && !(follower->keys_unread = change_keys(follower, &held)))
        return held.count == 1 && keyring_find(&held, key_fingerprint(follower->wanted.key)) == 0;
    reply = ask_member(&follower->pod, true);
    follower->keys_unread = !reply;
    control_client_reply_free(reply);
    return false;
}

/* ---- the passwords ---- */

static enum error_code run_as_root(const struct db_profile *engine, const char *password, struct pod_job *job,
                                   struct error *err)
{
    struct text login = {0};
    enum error_code code;

    pod_server_login("root", password, &login);
    job->output = (struct output){.quiet = true};
    job->file = login.data;
    alarm(CLIENT_TIMEOUT_S);
    code = pod_job_run(
        job,
        engine == &db_postgresql
            ? ARGV(engine->client, "-XqAt", "-v", "ON_ERROR_STOP=1", "postgres")
            : ARGV(engine->client, "--defaults-file=" JOB_FILE, "--binary-mode", "--skip-reconnect", "-N"),
        err);
    alarm(0);
    text_free(&login);
    return code == ERR_OK ? code : error_set(err, code, "%s", output_cause(&job->output, 0));
}

/* The server may have either password for root. `yes` may be NULL. */
static enum error_code run_step(const struct follower *follower, const struct pod_secret *held,
                                enum passwords_step step, bool *yes, struct error *err)
{
    const struct pod_passwords *wanted = &follower->wanted.passwords;
    const struct db_profile *engine = engine_of(follower->pod.spec);
    struct text sql = {0};
    struct pod_job job = {0};
    enum error_code code;

    configure_passwords(&follower->pod, wanted, step, &sql);
    job.input = sql.data;
    code = sql.failed ? error_set(err, ERR_NO_MEMORY, "out of memory")
                      : run_as_root(engine, held->passwords.root, &job, err);
    if (code != ERR_OK && strstr(err->text, DENIED) && strcmp(held->passwords.root, wanted->root) != 0)
        code = run_as_root(engine, wanted->root, &job, err);
    text_free(&sql);
    if (yes)
        *yes = strcmp(job.output.last, "1") == 0;
    return code;
}

static bool holds_passwords(const struct follower *follower, const struct pod_secret *held,
                            enum kube_secret_value last)
{
    for (unsigned i = KUBE_REPLICATION_PASSWORD; i <= last; i++)
        if (strcmp(held->texts[i], follower->wanted.texts[i]) != 0)
            return false;
    return true;
}

static void set_passwords(struct follower *follower, const struct pod_secret *held)
{
    struct error err;

    if (run_step(follower, held, PASSWORDS_SET, NULL, &err) == ERR_OK) {
        log_notice("the passwords of the Secret %s-mha4rdb are set", follower->pod.cluster);
        follower->set_us = clock_now_us() + MS_TO_US(SET_AGAIN_MS << MIN(follower->sets, DOUBLINGS_MAX));
        follower->sets++;
        follower->failures = 0;
        follower->checked_us = 0;
    } else {
        follower->set_us =
            clock_now_us() + MS_TO_US(FAILED_AGAIN_MS << MIN(follower->failures, DOUBLINGS_MAX));
        follower->failures++;
        error_set(&follower->failure, err.code,
                  "the primary cannot set the passwords of the Secret %s-mha4rdb: %s", follower->pod.cluster,
                  err.text);
    }
}

static enum error_code take_over_passwords(const struct follower *follower, const struct pod_secret *held,
                                           struct error *err)
{
    if (engine_of(follower->pod.spec)->galera)
        TRY(run_step(follower, held, PASSWORDS_FOR_SST, NULL, err));
    TRY(held_take_passwords(&follower->pod, &follower->wanted, KUBE_ROOT_PASSWORD, err));
    log_notice("this pod now uses the new passwords of the Secret %s-mha4rdb", follower->pod.cluster);
    return ERR_OK;
}

/* A server that is down, starts or is full changes nothing of what is known. */
static void check_passwords(struct follower *follower, const struct pod_secret *held)
{
    const struct kube_pod *pod = &follower->pod;
    struct error err;
    bool set;

    follower->checked_us = clock_now_us();
    follower->denied = (struct error){0};
    if (run_step(follower, held, PASSWORDS_CHECK, &set, &err) != ERR_OK) {
        if (!strstr(err.text, DENIED))
            return;
        /* A replica may have replayed earlier ones. The primary then sets them again. */
        follower->passwords = KUBE_PASSWORDS_PENDING;
        error_set(&follower->denied, ERR_REFUSED,
                  "the server of %s refuses root.password of the Secret %s-mha4rdb. A server is given the "
                  "passwords when it starts; run: kubectl delete -n %s pod %s",
                  pod->name, pod->cluster, pod->namespace, pod->name);
        return;
    }
    if (set && !holds_passwords(follower, held, KUBE_ROOT_PASSWORD) &&
        take_over_passwords(follower, held, &err) != ERR_OK) {
        log_warning("%s", err.text);
        set = false;
    }
    follower->passwords = set ? KUBE_PASSWORDS_SET : KUBE_PASSWORDS_PENDING;
}

static unsigned check_pace_ms(const struct follower *follower, bool planned)
{
    if (follower->denied.code)
        return PENDING_CHECK_MS;
    if (!follower->passwords)
        return TURN_MS;
    if (strcmp(follower->passwords, KUBE_PASSWORDS_SET) == 0)
        return SET_CHECK_MS;
    return planned ? 0 : PENDING_CHECK_MS;
}

static void follow_passwords(struct follower *follower)
{
    json_auto_t *plan = json_load_file(KUBE_PASSWORDS_FILE, 0, NULL);
    bool planned = object_is(plan, "proof", follower->proof);
    struct pod_secret held;
    struct error err;

    if (held_read(&follower->pod, KUBE_ETC, &held, &err) != ERR_OK)
        return;
    if (!holds_passwords(follower, &held, KUBE_ROOT_PASSWORD))
        follower->passwords = KUBE_PASSWORDS_PENDING;
    if (!planned || !object_is(plan, "setBy", follower->pod.name))
        follower->set_us = follower->sets = follower->failures = 0;
    else if (clock_now_us() >= follower->set_us)
        set_passwords(follower, &held);
    /* A replica that was away at that moment can learn of it in no other way. */
    if (planned && object_flag(plan, "onPrimary") &&
        !holds_passwords(follower, &held, KUBE_REPLICATION_PASSWORD) &&
        held_take_passwords(&follower->pod, &follower->wanted, KUBE_REPLICATION_PASSWORD, &err) != ERR_OK)
        log_warning("%s", err.text);
    if ((!follower->checked_us ||
         clock_now_us() >= follower->checked_us + MS_TO_US(check_pace_ms(follower, planned))) &&
        access(engine_socket(engine_of(follower->pod.spec)), F_OK) == 0)
        check_passwords(follower, &held);
}

/* ---- a turn ---- */

static void publish_state(const struct follower *follower, bool old_key, const char *note)
{
    json_auto_t *state = json_pack("{s:s s:s* s:o*}", "proof", follower->proof, "passwords",
                                   follower->passwords, "oldKey", old_key ? json_true() : NULL);
    json_auto_t *dumped = object_dump(state);
    struct text text = {0};

    kube_note_write(KUBE_NOTE_SECRET, note);
    text_add(&text, "%s", json_string_value(dumped));
    volume_update(KUBE_SECRET_FILE, &text, NULL, NULL);
}

static void follow_secret(struct follower *follower)
{
    struct error err;
    enum error_code code = held_read(&follower->pod, KUBE_SECRETS, &follower->wanted, &err);
    bool old_key;

    if (code == ERR_IO) /* the kubelet is replacing it */
        return;
    if (strcmp(follower->proof, follower->wanted.passwords.proof) != 0) {
        memcpy(follower->proof, follower->wanted.passwords.proof, KUBE_PROOF_BYTES);
        follower->passwords = NULL;
        follower->edited_us = clock_now_us();
        follower->checked_us = follower->set_us = follower->sets = follower->failures = 0;
        follower->denied = (struct error){0};
    }
    if (code != ERR_OK) {
        follower->passwords = KUBE_PASSWORDS_PENDING;
        publish_state(follower, false, err.text);
        return;
    }
    old_key = !follow_key(follower);
    if (!follower->pod.arbiter)
        follow_passwords(follower);
    /* A single failure may be a switchover's doing. */
    publish_state(follower, old_key,
                  follower->denied.code || follower->failures < 2 ? follower->denied.text
                                                                  : follower->failure.text);
}

int secret_main(void)
{
    static struct follower follower;
    struct error err;

    if (kube_pod_read(&follower.pod, &err) != ERR_OK) {
        log_error("%s", err.text);
        return PROGRAM_EXIT_USAGE;
    }
    follower.keys_unread = access(NEXT_KEY, F_OK) == 0;
    for (;; usleep(MS_TO_US(TURN_MS)))
        follow_secret(&follower);
}
