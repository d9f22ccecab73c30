/* service.h - the optional services of a host, as a table: what one host offers of each, and how another takes it.
 * For root.
 *
 * `mhactl join` takes all that its inviter offers, and `mhactl service on` sends one offer to each member. An offer
 * is another host's word: it chooses no file, unit, program or user here, and replaces a key that is in use only
 * in a join, which root runs here. */
#ifndef MHA_CLIENT_SETUP_SERVICES_SERVICE_H
#define MHA_CLIENT_SETUP_SERVICES_SERVICE_H

#include "client/setup/host/daemon.h"
#include "client/setup/jobs_host.h"
#include "client/setup/services/settings.h"
#include "services.pb-c.h"

#define SERVICES_MAX 8
/* An offer of this name changes nothing: it asks whether a host would take offers. */
#define SERVICE_QUESTION "?"

struct service_host {
    struct jobs_host member;           /* its cluster, and whether it is the arbiter there */
    char address[SETUP_ADDRESS_BYTES]; /* its own; "" on an arbiter */
    FILE *joins;                       /* not NULL: it is joining, and root reads this */
};

/* An offer with the memory behind it. It points into itself. */
struct service_offer {
    Mha__ServiceOffer message;
    Mha__ServiceSecrets secrets;
    struct text settings, left_out, key, rclone_config;
    char repository[1024];
};

struct service {
    const char *name;
    struct daemon daemon; /* unless `on_arbiter`: ask service_daemon */
    struct service_keys keys;
    const char *needs; /* a setting without which it has nothing to do; NULL: none */
    const char
        *defaults;      /* its settings where `mhactl service on` finds none; NULL: they come from options */
    const char *lapses; /* a setting that is forgotten while the service is off, since all must agree on it */
    bool on_arbiter;
    bool spared;       /* it is restarted only if an offer changes its file */
    bool needs_member; /* it cannot start before the host is one */
    /* What to run on a host that does not take it. */
    const char *by_hand;
    /* Not NULL: it never goes to another host, and is only named, if this says that it is in use. */
    bool (*stays)(void);

    /* All three may be NULL. The first adds what is not in the file, whose settings it gets. */
    enum error_code (*add_secrets)(const config_t *settings, struct service_offer *offer, struct error *err);
    /* Before the daemon is started. */
    enum error_code (*prepare)(const Mha__ServiceOffer *offer, const struct service_host *host,
                               struct error *err);
    /* Writes its file, which is to be `text`, and starts it, unless it is on. */
    enum error_code (*start)(const Mha__ServiceOffer *offer, const char *text, bool is_on, struct error *err);
};

extern const struct service services[];                /* table.c; ends with name NULL */
const struct service *service_named(const char *name); /* NULL: none */

/* Errors as in jobs_host_find. */
enum error_code service_host_find(const char *cluster, struct service_host *host, struct error *err);
/* It may point into `host`. */
struct daemon service_daemon(const struct service *service, const struct service_host *host);
/* It is meant to run here, whether or not it does. */
bool service_is_on(const struct service *service, const struct service_host *host);

/* Of a service that is on here. service_offer_free follows in any case. */
enum error_code service_make_offer(const struct service *service, const struct service_host *host,
                                   struct service_offer *offer, struct error *err);
void service_offer_free(struct service_offer *offer);

/* The file that service_take would write, for the caller to free. It changes nothing. Errors as there. */
enum error_code service_foresee(const struct service *service, const Mha__ServiceOffer *offer,
                                const struct service_host *host, struct text *text, struct error *err);
/* Makes a service that is on run with its files as they are now. *changed: it did not. Errors as in service_take. */
enum error_code service_refresh(const struct service *service, const struct service_host *host, bool *changed,
                                struct error *err);
/* Switches it on, or brings the settings that follow the cluster up to date. *changed: it did not run with them.
 * ERR_REFUSED, ERR_INVALID, ERR_IO: why it cannot run here. */
enum error_code service_take(const Mha__ServiceOffer *offer, const struct service_host *host, bool *changed,
                             struct error *err);

#endif
