#include "client/setup/services/service.h"

#include <string.h>
#include <unistd.h>

#include "client/setup/host/files.h"
#include "client/setup/host/units.h"
#include "common/base/edit.h"
#include "common/base/io.h"

#define HEADING "# See mha4rdb.conf(5).\n"

const struct service *service_named(const char *name)
{
    for (const struct service *service = services; service->name; service++)
        if (strcmp(service->name, name) == 0)
            return service;
    return NULL;
}

enum error_code service_host_find(const char *cluster, struct service_host *host, struct error *err)
{
    struct setup_spec spec = {0};
    struct text conf = {0};
    unsigned port;

    host->address[0] = '\0';
    TRY(jobs_host_find(cluster, &host->member, err));
    if (!host->member.arbiter && file_read(FILES_AGENT, &conf, NULL) == ERR_OK) {
        conf_get(conf.data, "node", spec.node, sizeof spec.node);
        setup_read_nodes(conf.data, &spec);
    }
    for (unsigned i = 0; i < spec.node_count; i++)
        if (strcmp(spec.nodes[i].name, spec.node) == 0)
            config_parse_address(spec.nodes[i].address, host->address, sizeof host->address, &port);
    text_free(&conf);
    return ERR_OK;
}

/* An arbiter has a file and a unit for each of its clusters. */
static struct daemon daemon_of(const struct service *service, const struct service_host *host)
{
    struct daemon daemon = service->daemon;

    if (host->member.arbiter) {
        daemon.file = host->member.file;
        daemon.unit = host->member.unit;
    }
    return daemon;
}

bool service_is_on(const struct service *service, const struct service_host *host)
{
    const struct daemon daemon = daemon_of(service, host);

    if (host->member.arbiter && !service->on_arbiter)
        return false;
    return service->stays ? service->stays() : access(daemon.file, F_OK) == 0 && unit_is_in_use(daemon.unit);
}

/* ---- offering ---- */

static enum error_code read_settings(const struct service *service, const struct service_host *host,
                                     struct service_offer *offer, struct error *err)
{
    const struct service_move move = {&service->keys, host->address, host->address, &offer->settings,
                                      &offer->left_out};
    struct config_file file;
    enum error_code code = config_file_open(&file, daemon_of(service, host).file, err);

    text_add(&offer->settings, HEADING);
    if (code == ERR_OK)
        service_settings_move(&file.config, &move);
    if (code == ERR_OK && service->add_secrets)
        code = service->add_secrets(&file.config, offer, err);
    config_file_close(&file);
    return code;
}

enum error_code service_make_offer(const struct service *service, const struct service_host *host,
                                   struct service_offer *offer, struct error *err)
{
    Mha__ServiceOffer *message = &offer->message;

    *offer =
        (struct service_offer){.message = MHA__SERVICE_OFFER__INIT, .secrets = MHA__SERVICE_SECRETS__INIT};
    message->name = (char *)service->name;
    if (service->stays)
        return ERR_OK;
    TRY(read_settings(service, host, offer, err));
    if (offer->settings.failed || offer->left_out.failed || offer->key.failed || offer->rclone_config.failed)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    message->settings = offer->settings.data;
    message->address = (char *)host->address;
    message->left_out = offer->left_out.data ?: (char *)"";
    message->repository = offer->repository;
    offer->secrets.key = offer->key.data;
    offer->secrets.rclone_config = offer->rclone_config.data ?: (char *)"";
    if (offer->key.size)
        message->secrets = &offer->secrets;
    return ERR_OK;
}

void service_offer_free(struct service_offer *offer)
{
    if (offer->key.data)
        explicit_bzero(offer->key.data, offer->key.size);
    if (offer->rclone_config.data)
        explicit_bzero(offer->rclone_config.data, offer->rclone_config.size);
    text_free(&offer->settings);
    text_free(&offer->left_out);
    text_free(&offer->key);
    text_free(&offer->rclone_config);
}

/* ---- taking ---- */

/* `text` holds this host's own settings so far. */
static enum error_code add_settings(const struct service *service, const Mha__ServiceOffer *offer,
                                    const struct service_host *host, struct text *text, struct error *err)
{
    struct service_keys keys = service->keys;
    struct text refused = {0};
    char value[SETUP_PATH_BYTES * 16];
    enum error_code code;

    if (!text->size)
        text_add(text, HEADING);
    if (host->member.arbiter) { /* it serves no applications, so no group passes */
        keys.inner = NULL;
        keys.follows = " port ";
        conf_set_string(text, "cluster", host->member.cluster);
    }
    code = service_settings_take(
        offer->settings, &(struct service_move){&keys, offer->address, host->address, text, &refused}, err);
    text_free(&refused);
    if (code == ERR_OK && service->needs && !conf_get(text->data, service->needs, value, sizeof value))
        return error_set(err, ERR_REFUSED, "%s has no `%s`, and the other host's is for that host alone",
                         service->daemon.file, service->needs);
    return code;
}

static enum error_code take_locked(const struct service *service, const Mha__ServiceOffer *offer,
                                   const struct service_host *host, bool *changed, struct error *err)
{
    const struct daemon daemon = daemon_of(service, host);
    const char *aside = SPRINTF("%s.off", daemon.file); /* from when it was switched off */
    bool there = access(daemon.file, F_OK) == 0, is_on = service_is_on(service, host);
    struct text old = {0}, text = {0};
    enum error_code code =
        there || access(aside, F_OK) == 0 ? file_read(there ? daemon.file : aside, &old, err) : ERR_OK;

    text_add(&text, "%s", old.data ?: "");
    if (code == ERR_OK)
        code = add_settings(service, offer, host, &text, err);
    if (code == ERR_OK && service->prepare)
        code = service->prepare(offer, err);
    if (code == ERR_OK && service->start)
        code = service->start(offer, text.data, is_on, err);
    else if (code == ERR_OK)
        code = daemon_put_into_force(&daemon, there ? old.data : NULL, text.data, err);
    *changed = code == ERR_OK && (!is_on || (!service->start && strcmp(old.data, text.data) != 0));
    text_free(&old);
    text_free(&text);
    return code;
}

enum error_code service_take(const Mha__ServiceOffer *offer, const struct service_host *host, bool *changed,
                             struct error *err)
{
    const struct service *service = service_named(offer->name);
    enum error_code code;
    int lock;

    *changed = false;
    if (!service)
        return error_set(err, ERR_REFUSED, "mha4rdb " MHA_VERSION " does not know that service; upgrade it");
    if (service->stays)
        return error_set(err, ERR_REFUSED, "a host takes no programs from another");
    if (host->member.arbiter && !service->on_arbiter)
        return error_set(err, ERR_REFUSED, "an arbiter does not run it");
    lock = file_lock(FILES_CONFIGURATION);
    code = take_locked(service, offer, host, changed, err);
    io_close(&lock);
    return code;
}
