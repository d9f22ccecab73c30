/* settings.h - which settings of a service's file go to another host. Pure.
 *
 * The host that offers and the one that takes use the same sieve, so the taker believes nothing. Only listed names
 * pass, and none of them is a path or a command. A group with any other name stays behind whole: without its
 * `client_ca`, say, it would open a port that was protected. */
#ifndef MHA_CLIENT_SETUP_SERVICES_SETTINGS_H
#define MHA_CLIENT_SETUP_SERVICES_SETTINGS_H

#include "common/base/config.h"

/* Each is names with blanks between them; NULL: none. */
struct service_keys {
    const char *shared;  /* at the top of the file. The taker keeps those that it has, except: */
    const char *follows; /* paths whose values are replaced */
    const char *grows;   /* lists of strings that only gain entries */
    const char *inner;   /* within groups */
    const char *own;     /* each host's own, or another service's: passed over without a word */
};

struct service_move {
    const struct service_keys *keys;
    const char *from, *to; /* the two hosts' addresses: a `listen` at the one becomes the other */
    struct text *target;   /* the text of a file, which is edited; never empty */
    struct text *left_out; /* gets the names of what stays behind, with commas */
};

void service_settings_move(const config_t *source, const struct service_move *move);
/* The same for another host's text. ERR_INVALID: it cannot be read, or includes a file. */
enum error_code service_settings_take(const char *text, const struct service_move *move, struct error *err);

#endif
