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

    *host = (struct service_host){0};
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

/* Only jobs run on an arbiter, which has a file and a unit for each of its clusters. */
struct daemon service_daemon(const struct service *service, const struct service_host *host)
{
    return service->on_arbiter ? jobs_host_daemon(&host->member) : service->daemon;
}

bool service_is_on(const struct service *service, const struct service_host *host)
{
    const struct daemon daemon = service_daemon(service, host);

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
    enum error_code code = config_file_open(&file, service_daemon(service, host).file, err);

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

enum error_code service_foresee(const struct service *service, const Mha__ServiceOffer *offer,
                                const struct service_host *host, struct text *text, struct error *err)
{
    const char *file = service_daemon(service, host).file;
    const char *aside = SPRINTF("%s.off", file); /* from when it was switched off */
    bool there = access(file, F_OK) == 0;

    if (there || access(aside, F_OK) == 0)
        TRY(file_read(there ? file : aside, text, err));
    if (!there && text->size && service->lapses)
        conf_remove(text, service->lapses);
    return add_settings(service, offer, host, text, err);
}

/* `old` NULL: there is no file. */
static enum error_code bring_into_line(const struct service *service, const struct daemon *daemon,
                                       const char *old, const char *text, bool *changed, struct error *err)
{
    if (old && strcmp(old, text) == 0 && (service->spared ? daemon_is_up : daemon_is_current)(daemon))
        return ERR_OK;
    TRY(daemon->program ? daemon_put_into_force(daemon, old, text, err) : daemon_start(daemon, err));
    *changed = true;
    return ERR_OK;
}

enum error_code service_refresh(const struct service *service, const struct service_host *host, bool *changed,
                                struct error *err)
{
    const struct daemon daemon = service_daemon(service, host);
    int lock = file_lock(FILES_CONFIGURATION);
    struct text text = {0};
    enum error_code code = file_read(daemon.file, &text, err);

    *changed = false;
    if (code == ERR_OK)
        code = bring_into_line(service, &daemon, text.data, text.data, changed, err);
    text_free(&text);
    io_close(&lock);
    return code;
}

static enum error_code take_locked(const struct service *service, const Mha__ServiceOffer *offer,
                                   const struct service_host *host, bool *changed, struct error *err)
{
    const struct daemon daemon = service_daemon(service, host);
    bool is_on = service_is_on(service, host);
    struct text old = {0}, text = {0};
    enum error_code code = access(daemon.file, F_OK) == 0 ? file_read(daemon.file, &old, err) : ERR_OK;

    if (code == ERR_OK)
        code = service_foresee(service, offer, host, &text, err);
    if (code == ERR_OK && service->prepare)
        code = service->prepare(offer, host, err);
    if (code == ERR_OK && service->start)
        code = service->start(offer, text.data, is_on, err);
    if (code == ERR_OK && service->start && !is_on)
        *changed = true;
    else if (code == ERR_OK)
        code =
            bring_into_line(service, &daemon, old.data, service->start ? old.data : text.data, changed, err);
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
    if (strcmp(offer->name, SERVICE_QUESTION) == 0)
        return ERR_OK;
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
