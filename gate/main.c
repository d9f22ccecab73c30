/* main.c - mha4rdb-gate: answers unauthenticated clients about this member of the cluster, over HTTP, HTTPS
 * and HAProxy's agent check.
 *
 * A process and a user of its own: whatever comes from the network, the agent is not where it arrives. */
#include <event2/event.h>
#include <signal.h>
#include <string.h>

#include "common/base/loop.h"
#include "common/base/memory.h"
#include "common/base/notify.h"
#include "common/base/program.h"
#include "common/net/certificate.h"
#include "gate/memory.h"
#include "gate/remote.h"
#include "gate/server.h"

#define DEFAULT_CONFIG "/etc/mha4rdb/gate.conf"

static const char usage[] = "usage: mha4rdb-gate [-c FILE] [-r] [-t | -T] [-V] [-h]\n"
                            "  -c FILE  configuration (default " DEFAULT_CONFIG ")\n"
                            "  -r       listen for mhactl on other machines instead of HTTP\n"
                            "  -t       check the configuration and exit\n"
                            "  -T       the same, and print the settings in force, defaults included\n"
                            "  -V       print the version and exit\n"
                            "  -h       this text\n";

/* With the certificates, which a start reads, too. */
static int check_certificates(const struct gate_settings *settings)
{
    for (unsigned i = 0; i < settings->listener_count; i++) {
        struct certificate *certificate = NULL;
        struct error err;

        if (settings->listeners[i].tls.certificate[0] &&
            certificate_open(&settings->listeners[i].tls, GATE_USER, &certificate, &err) != ERR_OK) {
            log_error("%s", err.text);
            return PROGRAM_EXIT_USAGE;
        }
        certificate_free(certificate);
    }
    return 0;
}

static int check_remote(const struct gate_settings *settings)
{
    uint8_t key[NET_KEY_BYTES];
    struct error err;
    enum error_code code = client_key_read_secret(settings->client_key_file, key, &err);

    explicit_bzero(key, sizeof key);
    if (code != ERR_OK)
        log_error("%s", err.text);
    return code == ERR_OK ? 0 : PROGRAM_EXIT_USAGE;
}

/* What the two kinds of the program need of the file. */
static enum error_code check_use(const struct gate_settings *settings, bool for_remote, struct error *err)
{
    if (for_remote && !settings->remote.listen[0])
        return error_set(err, ERR_INVALID,
                         "remote access is not configured; add remote = { listen = \":%d\"; }; to gate.conf, "
                         "or stop this program: nothing needs it",
                         CLIENT_KEY_PORT);
    if (!for_remote && settings->listener_count == 0)
        return error_set(err, ERR_INVALID,
                         "gate.conf has no HTTP listener; add listeners = ( { listen = \":8008\"; } ); or "
                         "stop this program: nothing needs it");
    return ERR_OK;
}

static int run_gate(const struct gate_settings *settings, bool for_remote)
{
    struct event_base *base = event_base_new();
    struct program_signals signals = {0};
    struct status_watch *watch =
        base && !for_remote ? status_watch_new(base, settings->observe_socket) : NULL;
    struct server *server = NULL;
    struct remote *remote = NULL;
    struct error err;
    int status = PROGRAM_EXIT_FATAL;

    signal(SIGPIPE, SIG_IGN);
    if (watch)
        status_watch_count_hooks(watch, settings->hooks_state);
    if (!base || (!watch && !for_remote) || !program_watch_signals(&signals, base, program_exit_loop, base)) {
        log_error("no memory for the event loop");
    } else if ((for_remote ? remote_open(base, settings, &remote, &err)
                           : gate_server_open(base, settings, watch, &server, &err)) != ERR_OK) {
        log_error("%s", err.text);
    } else {
        if (for_remote)
            log_notice("version %s, listening on %s", MHA_VERSION, settings->remote.listen);
        else
            log_notice("version %s, %u listeners", MHA_VERSION, settings->listener_count);
        notify_manager("READY=1");
        memory_release_startup();
        event_base_dispatch(base);
        status = 0;
    }
    remote_free(remote);
    gate_server_free(server);
    status_watch_free(watch);
    program_forget_signals(&signals);
    loop_free_base(base);
    return status;
}

int main(int argc, char **argv)
{
    static struct gate_settings settings;
    struct program_option remote = {.letter = 'r', .is_flag = true};
    struct program program = {.name = "mha4rdb-gate",
                              .usage = usage,
                              .config_path = DEFAULT_CONFIG,
                              .own = &remote,
                              .own_count = 1};
    bool for_remote;
    struct error err;
    int status;

    memory_prepare();
    if (!program_read_options(&program, argc, argv, &status))
        return status;
    for_remote = remote.value != NULL;
    log_open(for_remote ? "mha4rdb-remote" : "mha4rdb-gate", LOG_LEVEL_INFO);
    if (gate_settings_read(program.config_path, &settings, &err) != ERR_OK) {
        log_error("%s", err.text);
        return PROGRAM_EXIT_USAGE;
    }
    if (program.check_only && !for_remote)
        return check_certificates(&settings);
    if (check_use(&settings, for_remote, &err) != ERR_OK) {
        log_error("%s", err.text);
        return PROGRAM_EXIT_USAGE;
    }
    if (program.check_only)
        return check_remote(&settings);
    log_set_level(settings.log_level);
    return run_gate(&settings, for_remote);
}
