/* `mhactl job work`: its arguments, and all that can be refused before a job is taken. */
#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <string.h>
#include <unistd.h>

#include "client/ctl/job_crew.h"
#include "client/ctl/jobs.h"
#include "common/base/config.h"
#include "common/base/io.h"
#include "common/base/ip_address.h"
#include "common/base/moment.h"
#include "common/base/program_path.h"

#define TRIES 5
#define DELAY_S 10
#define PORT 11300

static enum error_code read_rules(const struct command_line *line, struct crew_order *order,
                                  struct error *err)
{
    const char *workers = option_value(line, "workers"), *tries = option_value(line, "tries");
    const char *delay = option_value(line, "delay");
    uint64_t delay_us = DELAY_S * SECOND_US;

    order->workers = 1;
    order->rules = (struct worker_rules){.tube = option_value(line, "tube") ?: "default",
                                         .tries = TRIES,
                                         .until_empty = option_is_given(line, "until-empty")};
    if (!jobs_tube_is_valid(order->rules.tube))
        return error_set(err, ERR_INVALID,
                         "--tube takes up to %d letters, digits and -+/;.$_(), without - in front",
                         JOBS_TUBE_BYTES_MAX);
    if (workers && !ctl_parse_number(workers, CREW_WORKERS_MAX, &order->workers))
        return error_set(err, ERR_INVALID, "--workers takes a number from 1 to %d", CREW_WORKERS_MAX);
    if (tries && !ctl_parse_number(tries, JOBS_TRIES_MAX, &order->rules.tries))
        return error_set(err, ERR_INVALID, "--tries takes a number from 1 to %d", JOBS_TRIES_MAX);
    if (delay && (!moment_parse_span(delay, &delay_us) || delay_us < SECOND_US || delay_us > 7 * DAY_US))
        return error_set(err, ERR_INVALID, "--delay takes a number with a unit, from 1s to 7d");
    order->rules.delay_s = (uint32_t)(delay_us / SECOND_US);
    return ERR_OK;
}

/* ---- the command ---- */

/* Otherwise each job would fail in turn, and the whole tube be buried. */
static enum error_code check_command(const char *name, struct error *err)
{
    char path[PATH_MAX], head[256] = "", *interpreter, *after;
    int fd;

    if (!program_path_find(NULL, name, path) || access(path, X_OK) != 0)
        return error_set(
            err, ERR_INVALID, "%s cannot be run: %s", name,
            strchr(name, '/') && access(name, F_OK) == 0 ? "it is not a file that this user may execute"
            : strchr(name, ' ')
                ? "there is no such program; give each argument as a word of its own, or use sh -c"
                : "there is no such program");
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0 && read(fd, head, sizeof head - 1) < 0)
        head[0] = '\0';
    io_close(&fd);
    head[strcspn(head, "\n")] = '\0';
    if (!text_after(head + text_mark_size(head), "#!"))
        return ERR_OK;
    if (text_mark_size(head) || strchr(head, '\r'))
        return error_set(err, ERR_INVALID, "%s cannot be run: it %s", path,
                         text_mark_size(head) ? "begins with a byte-order mark; save it without"
                                              : "has Windows line endings; save it with LF");
    interpreter = strtok_r(head + 2, " \t", &after);
    if (interpreter && text_ends_with(interpreter, "/env") && access(interpreter, X_OK) == 0)
        interpreter = strtok_r(NULL, " \t", &after);
    if (interpreter && interpreter[0] != '-' && !strchr(interpreter, '=') &&
        !program_path_find(NULL, interpreter, NULL))
        return error_set(err, ERR_INVALID, "%s cannot be run: its interpreter %s is not installed", path,
                         interpreter);
    return ERR_OK;
}

/* ---- the way to the queue ---- */

static enum error_code add_place(struct crew_order *order, const char *text, struct error *err)
{
    struct client_place *place = &order->places[order->place_count];

    if (order->place_count++ == CREW_PLACES_MAX)
        return error_set(err, ERR_INVALID, "--address can be given %d times", CREW_PLACES_MAX);
    if (!client_place_parse(text, place) || !place->host[0])
        return error_set(err, ERR_INVALID,
                         "--address %s: give a host, with or without a port, as in 192.0.2.10:%d", text,
                         PORT);
    place->port = place->port ?: PORT;
    return ERR_OK;
}

/* Every member serves the whole queue, so its own workers need no address that moves. */
static enum ctl_exit find_own_port(struct ctl *ctl, struct crew_order *order)
{
    const Mha__JobsRequest request = MHA__JOBS_REQUEST__INIT;
    struct client_place *place = &order->places[order->place_count++];
    struct ip_address address;
    Mha__ControlReply *reply;
    enum ctl_exit result;
    bool open;

    if (ctl->endpoints)
        return ctl_fail(
            ctl, CTL_USAGE,
            "mhactl job work: workers use the queue's own port, not --endpoints; add --address HOST\n");
    result = job_ask(ctl, &request, &reply);
    if (result == CTL_UNREACHABLE)
        fprintf(ctl->err, "mhactl job work: on a machine that is no member, add --address HOST\n");
    if (result != CTL_OK)
        return result;
    open = reply->jobs->summary &&
           config_parse_address(reply->jobs->summary->listen, place->host, sizeof place->host, &place->port);
    control_client_reply_free(reply);
    if (!open)
        return ctl_fail(
            ctl, CTL_REFUSED,
            "mhactl job work: the port for applications is closed on this host; to open it to this "
            "host's users, run: mhactl job on --allow 127.0.0.1\n");
    if (!ip_address_parse(place->host, &address) || ip_address_is_any(&address))
        snprintf(place->host, sizeof place->host, "127.0.0.1");
    return CTL_OK;
}

static enum error_code refuse_file(const char *option, const char *path, struct error *err)
{
    return error_set(err, ERR_INVALID, "--%s %s: %s", option, path,
                     access(path, R_OK) != 0 ? strerror(errno) : ERR_reason_error_string(ERR_peek_error()) ?: "it cannot be used");
}

static enum error_code prepare_tls(const struct command_line *line, SSL_CTX **out, struct error *err)
{
    const char *ca = option_value(line, "tls-ca"), *certificate = option_value(line, "tls-cert");
    const char *key = option_value(line, "tls-key");

    if ((certificate && !ca) || (key && !certificate))
        return error_set(err, ERR_INVALID, "%s",
                         key && !certificate ? "--tls-key needs --tls-cert" : "--tls-cert needs --tls-ca");
    if (!ca)
        return ERR_OK;
    if (!(*out = SSL_CTX_new(TLS_client_method())))
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    SSL_CTX_set_verify(*out, SSL_VERIFY_PEER, NULL);
    if (SSL_CTX_load_verify_locations(*out, ca, NULL) != 1)
        return refuse_file("tls-ca", ca, err);
    if (certificate && SSL_CTX_use_certificate_chain_file(*out, certificate) != 1)
        return refuse_file("tls-cert", certificate, err);
    if (certificate && SSL_CTX_use_PrivateKey_file(*out, key ?: certificate, SSL_FILETYPE_PEM) != 1)
        return refuse_file("tls-key", key ?: certificate, err);
    return ERR_OK;
}

static enum error_code read_order(const struct command_line *line, struct crew_order *order,
                                  struct error *err)
{
    const struct option_values *addresses = option_values(line, "address");

    if (line->word_count == 0)
        return error_set(err, ERR_INVALID,
                         "say what to run for each job: mhactl job work --tube NAME -- COMMAND");
    TRY(read_rules(line, order, err));
    TRY(check_command(line->words[0], err));
    for (unsigned i = 0; i < addresses->count; i++)
        TRY(add_place(order, addresses->values[i], err));
    return prepare_tls(line, &order->tls, err);
}

static enum ctl_exit work_on_tube(struct ctl *ctl, const struct command_line *line)
{
    const char **argv = calloc((size_t)line->word_count + 1, sizeof *argv);
    struct crew_order order = {.argv = argv};
    struct error err = {.text = "out of memory"};
    enum ctl_exit result = CTL_OK;

    if (!argv || read_order(line, &order, &err) != ERR_OK)
        result = ctl_fail(ctl, CTL_USAGE, "mhactl job work: %s\n", err.text);
    else if (!order.place_count)
        result = find_own_port(ctl, &order);
    if (argv && result == CTL_OK) {
        memcpy(argv, line->words, (size_t)line->word_count * sizeof *argv);
        result = job_crew_run(ctl, &order);
    }
    SSL_CTX_free(order.tls);
    free(argv);
    return result;
}

static const struct usage_option options[] = {
    {"tube", "NAME", .help = "the tube to take jobs from, instead of \"default\""},
    {"workers", "N", .help = "how many commands run at once; default: 1"},
    {"tries", "N", .help = "a job is buried after so many failures; default: 5"},
    {"delay", "SPAN", .help = "before the second try, doubling with each; default: 10s"},
    {"until-empty", .help = "end once no job is ready"},
    {"address", "HOST[:PORT]", .help = "the virtual IP, or each member; default: this host", .repeats = true},
    {"tls-ca", "FILE", .help = "connect with TLS, and verify the queue by this CA", .offers = OFFER_FILES},
    {"tls-cert", "FILE", .help = "with --tls-ca: a client certificate", .offers = OFFER_FILES},
    {"tls-key", "FILE", .help = "its key, unless that is in the same file", .offers = OFFER_FILES},
    {0}};

static const struct usage usage = {
    .name = "job work",
    .purpose = "run a command for each job of a tube",
    .words = {{.value = "[--] COMMAND [ARGUMENT...]",
               .help = "it gets the payload as its standard input; exit status 0 deletes the job",
               .offers = OFFER_FILES}},
    .place = WORDS_ANYWHERE,
    .options = options,
    .examples = {"job work --tube mail --workers 4 -- sendmail -t",
                 "job work --address 192.0.2.10 --tube mail --until-empty -- cat"},
};
const struct ctl_verb ctl_job_work = {&usage, VERB_ASKS, .run = work_on_tube};
