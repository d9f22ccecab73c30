#include <string.h>
#include <sys/socket.h>

#include "client/ctl/client_config.h"
#include "client/ctl/verbs.h"
#include "client/setup/setup.h"
#include "common/base/io.h"
#include "common/base/ip_address.h"
#include "common/net/dial.h"

#define GATE_TIMEOUT_MS 2000

/* ---- the command line ---- */

static const struct {
    const char *option, *kinds;
} uses[] = {
    {"listen", "haproxy pgbouncer"},
    {"balancer", "pgbouncer libpq jdbc"},
    {"readers", "pgbouncer libpq jdbc"},
    {"ca", "pgbouncer libpq jdbc"},
    {"database", "libpq jdbc"},
    {"driver", "jdbc"},
    {"gate-port", "haproxy"},
    {"gate-ca", "haproxy"},
    {"no-check", "haproxy"},
};

static enum error_code read_place(const struct command_line *line, const char *name, struct client_place *out,
                                  struct error *err)
{
    const char *text = option_value(line, name);

    if (!text || (strlen(text) < 100 && client_place_parse(text, out)))
        return ERR_OK;
    return error_set(err, ERR_INVALID, "--%s %s: write 192.0.2.50, 192.0.2.50:5432 or [2001:db8::50]:5432",
                     name, text);
}

static enum error_code read_wishes(const struct command_line *line, struct client_wishes *out,
                                   struct error *err)
{
    const char *gate_port = option_value(line, "gate-port");

    *out = (struct client_wishes){.kind = line->words[0],
                                  .database = option_text(line, "database"),
                                  .ca = option_text(line, "ca"),
                                  .gate_ca = option_text(line, "gate-ca"),
                                  .driver = option_text(line, "driver"),
                                  .gate_port = SETUP_GATE_PORT,
                                  .readers = option_is_given(line, "readers")};
    if (!text_has_word(CLIENT_CONFIG_KINDS, out->kind))
        return error_set(err, ERR_INVALID, "%s", line->usage->lacking);
    for (size_t i = 0; i < sizeof uses / sizeof uses[0]; i++)
        if (option_is_given(line, uses[i].option) && !text_has_word(uses[i].kinds, out->kind))
            return error_set(err, ERR_INVALID, "--%s has no meaning for %s; omit it", uses[i].option,
                             out->kind);
    if (out->driver[0] && !text_has_word("mariadb mysql", out->driver))
        return error_set(err, ERR_INVALID, "--driver %s: write mariadb or mysql", out->driver);
    if (gate_port && !ctl_parse_number(gate_port, 65535, &out->gate_port))
        return error_set(err, ERR_INVALID, "--gate-port %s: give a number from 1 to 65535", gate_port);
    TRY(read_place(line, "listen", &out->listen, err));
    TRY(read_place(line, "balancer", &out->balancer, err));
    if (out->balancer.port && !out->balancer.host[0])
        return error_set(err, ERR_INVALID, "--balancer needs a host, as in 127.0.0.1:%u", out->balancer.port);
    return ERR_OK;
}

/* ---- the gates ---- */

/* Only a gate that goes by the request's route finds fault with this parameter. With HTTPS we only connect: the
 * CA's file is on the balancer's host. */
static enum error_code ask_gate(const char *host, const struct client_wishes *wishes, struct error *err)
{
    static const char question[] = "HEAD /replica?lag=x HTTP/1.0\r\n\r\n";
    char answer[sizeof "HTTP/1.1 400 "] = "";
    int fd;

    TRY(dial_blocking(host, wishes->gate_port, GATE_TIMEOUT_MS, &fd, err));
    if (!wishes->gate_ca[0] && send(fd, question, sizeof question - 1, MSG_NOSIGNAL) > 0 &&
        recv(fd, answer, sizeof answer - 1, MSG_WAITALL) < 0)
        answer[0] = '\0';
    io_close(&fd);
    if (wishes->gate_ca[0] || strcmp(answer, "HTTP/1.1 400 ") == 0)
        return ERR_OK;
    return error_set(err, ERR_IO,
                     text_after(answer, "HTTP/") ? "%s is another program, or a listener with a fixed `route`"
                                                 : "%s does not answer in HTTP (for HTTPS, add --gate-ca)",
                     IP_HOST_PORT(host, wishes->gate_port));
}

/* A host whose gate does not answer would get no clients after a failover, and nothing shows that before. */
static enum error_code check_gates(const struct client_cluster *cluster, const struct client_wishes *wishes,
                                   struct text *notes, struct error *err)
{
    for (const struct client_server *it = cluster->servers; it < cluster->servers + cluster->server_count;
         it++) {
        struct error why;

        if (!it->reachable)
            text_add(notes, "%s is unreachable, so its gate was not tried\n", CLIENT_WORD(it->name));
        else if (ask_gate(it->place.host, wishes, &why) != ERR_OK)
            return error_set(
                err, ERR_REFUSED,
                "HAProxy needs the gate of %s: %s\n"
                "If it is off, run: mhactl service on gate\n"
                "For another port add --gate-port, and if only the balancer may reach it, --no-check",
                CLIENT_WORD(it->name), why.text);
    }
    return ERR_OK;
}

/* ---- printing ---- */

static enum error_code make_config(const Mha__StatusReply *status, const struct client_wishes *wishes,
                                   bool checks, struct text *config, struct text *notes, struct error *err)
{
    struct client_cluster cluster;

    TRY(client_cluster_read(status, &cluster, notes, err));
    TRY(client_config_render(&cluster, wishes, config, notes, err));
    if (checks)
        TRY(check_gates(&cluster, wishes, notes, err));
    return config->failed || notes->failed ? error_set(err, ERR_NO_MEMORY, "out of memory") : ERR_OK;
}

static enum ctl_exit print_config(struct ctl *ctl, const char *kind, struct text *config,
                                  const struct text *notes)
{
    json_t *list = ctl->json ? json_array() : NULL;

    for (const char *line = notes->data ?: ""; *line; line = text_next_line(line)) {
        const char *note = SPRINTF("%.*s", (int)strcspn(line, "\n"), line);

        if (ctl->json)
            json_array_append_new(list, text_to_json(note));
        else
            fprintf(ctl->err, "mhactl client-config: %s\n", note);
    }
    if (!ctl->json) {
        if (fputs(config->data, ctl->out) < 0 || fflush(ctl->out) != 0)
            return ctl_fail(ctl, CTL_REFUSED, "mhactl client-config: the output cannot be written\n");
        return CTL_OK;
    }
    if (!*text_next_line(config->data)) /* a connection string, which is used as it is */
        config->data[config->size - 1] = '\0';
    return ctl_print_json(ctl,
                          json_pack("{s:s, s:s, s:o}", "kind", kind, "text", config->data, "notes", list));
}

static enum ctl_exit show_client_config(struct ctl *ctl, const struct command_line *line)
{
    struct text config = {0}, notes = {0};
    struct client_wishes wishes;
    Mha__ControlReply *reply;
    enum ctl_exit result;
    enum error_code code;
    struct error err;

    if (read_wishes(line, &wishes, &err) != ERR_OK)
        return ctl_fail(ctl, CTL_USAGE, "mhactl client-config: %s\n", err.text);
    result = ctl_ask_status(ctl, "", STATUS_AS_KNOWN, &reply);
    if (result != CTL_OK)
        return result;
    code = make_config(reply->status, &wishes,
                       strcmp(wishes.kind, "haproxy") == 0 && !option_is_given(line, "no-check"), &config,
                       &notes, &err);
    if (code == ERR_OK)
        result = print_config(ctl, wishes.kind, &config, &notes);
    else
        result = ctl_fail(ctl, code == ERR_INVALID ? CTL_USAGE : CTL_REFUSED, "mhactl client-config: %s\n",
                          err.text);
    text_free(&config);
    text_free(&notes);
    control_client_reply_free(reply);
    return result;
}

static const struct usage_option options[] = {
    {"listen", "ADDRESS", .help = "where HAProxy or PgBouncer listens: a host, :PORT or both"},
    {"balancer", "ADDRESS", .help = "connect through the balancer at this HOST or HOST:PORT"},
    {"readers", .help = "lead to the replicas instead of the primary"},
    {"database", "NAME", .help = "the database in a connection string"},
    {"ca", "FILE", .help = "verify the servers with this CA, a file on the client's host",
     .offers = OFFER_FILES},
    {"driver", "mariadb|mysql", .help = "whose JDBC driver; default: the server's own",
     .choices = "mariadb mysql"},
    {"gate-port", "PORT", .help = "the gate's port; default: 8008"},
    {"gate-ca", "FILE", .help = "the gate uses HTTPS; its CA, a file on HAProxy's host",
     .offers = OFFER_FILES},
    {"no-check", .help = "do not try whether the gates answer"},
    {0}};

static const struct usage usage = {
    .name = "client-config",
    .purpose = "print a proxy's configuration or a connection string",
    .words = {{.value = "haproxy|pgbouncer|libpq|jdbc", .choices = CLIENT_CONFIG_KINDS}},
    .lacking = "say what to print: haproxy, pgbouncer, libpq or jdbc",
    .options = options,
    .examples = {"client-config haproxy", "client-config pgbouncer --balancer 127.0.0.1",
                 "client-config libpq --database shop --ca /etc/shop/ca.pem"},
};
const struct ctl_verb ctl_client_config = {&usage, VERB_ASKS, .run = show_client_config};
