/* The address by which the members reach this host, and its free ports. */
#include <string.h>

#include "client/setup/find.h"
#include "client/setup/host/files.h"
#include "client/setup/host/network.h"
#include "common/base/edit.h"
#include "common/base/io.h"

static enum error_code choose_only(const struct network *network, const struct own_address **chosen,
                                   struct error *err)
{
    char several[400];

    if ((*chosen = network_choose_only(network, several, sizeof several)))
        return ERR_OK;
    if (!several[0])
        return error_set(err, ERR_REFUSED,
                         "this host has no lasting address that other hosts could reach; see: ip address");
    return error_set(err, ERR_INVALID,
                     "this host has several addresses (%s): name the one at which the other members reach it "
                     "with --address",
                     several);
}

static enum error_code choose_toward(const struct network *network, const char *toward,
                                     const struct own_address **chosen, struct error *err)
{
    struct ip_address to, source;

    if (strcmp(toward, FIND_ALONE) == 0 && (*chosen = network_choose_alone(network)))
        return ERR_OK;
    if (strcmp(toward, FIND_ALONE) == 0 || strcmp(toward, SETUP_ANYWHERE) == 0)
        return choose_only(network, chosen, err);
    if (!ip_address_parse(toward, &to))
        return error_set(err, ERR_INVALID, "%s is not " IP_ADDRESS_WANTED, toward);
    source = network_source(&to);
    if ((*chosen = network_choose(network, &to, &source)))
        return ERR_OK;
    if (network_find(network, &to))
        return error_set(err, ERR_REFUSED,
                         "%s is this host's own address: a virtual IP must be unused, and join needs the "
                         "address of another host",
                         toward);
    if (to.family == AF_INET6 && source.family)
        return error_set(err, ERR_REFUSED,
                         "this host reaches %s only from a temporary, deprecated, tentative or link-local "
                         "address: give it a static one in that subnet first",
                         toward);
    return error_set(err, ERR_REFUSED,
                     "no interface of this host has an address that can reach %s: give it one in that subnet "
                     "first. For a routed virtual IP, add --interface lo --address OWN_ADDRESS",
                     toward);
}

static enum error_code choose_named(const struct network *network, const char *own, bool alone,
                                    const struct own_address **chosen, struct error *err)
{
    struct ip_address address;
    unsigned ignored;

    if (!ip_address_parse_prefix(own, &address, &ignored))
        return error_set(err, ERR_INVALID, "--address %s is not " IP_ADDRESS_WANTED, own);
    if (!(*chosen = network_find(network, &address)))
        return error_set(err, ERR_INVALID, "this host does not have the address %s; see: ip address", own);
    if ((*chosen)->kind > OWN_AUTOMATIC || (ip_address_is_loopback(&address) && !alone))
        return error_set(err, ERR_INVALID, "%s is a %s address: the members need a static one of this host",
                         own,
                         (*chosen)->kind == OWN_VIRTUAL   ? "virtual"
                         : (*chosen)->kind == OWN_PASSING ? "temporary, deprecated, tentative or link-local"
                                                          : "loopback");
    return ERR_OK;
}

/* A member keeps its address: the virtual IP may be of the other family, or on its loopback by now. */
static const struct own_address *choose_previous_address(const struct network *network, bool alone)
{
    char value[SETUP_ADDRESS_BYTES] = "";
    const struct own_address *chosen;
    struct text conf = {0};

    if (file_read(FILES_AGENT, &conf, NULL) == ERR_OK)
        conf_get(conf.data, "database.host", value, sizeof value);
    text_free(&conf);
    return choose_named(network, value, alone, &chosen, NULL) == ERR_OK ? chosen : NULL;
}

enum error_code find_address(enum setup_role role, const char *toward, const char *own,
                             struct setup_host *host, struct error *err)
{
    const struct own_address *chosen = NULL;
    const bool alone = strcmp(toward, FIND_ALONE) == 0;
    struct network network;
    enum error_code code = network_read(&network, err);

    if (code == ERR_OK && own[0])
        code = choose_named(&network, own, alone, &chosen, err);
    else if (code == ERR_OK && !(role == SETUP_FIRST && (chosen = choose_previous_address(&network, alone))))
        code = choose_toward(&network, toward, &chosen, err);
    if (code == ERR_OK) {
        ip_address_print(&chosen->address, host->address);
        snprintf(host->interface, sizeof host->interface, "%s", chosen->interface);
        host->prefix = chosen->prefix;
    }
    network_free(&network);
    return code;
}

static bool is_in_use(int family, unsigned port)
{
    struct sockaddr_storage address;
    socklen_t size = ip_address_to_socket(&(struct ip_address){.family = family}, port, &address);
    int fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool in_use = fd >= 0 && (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) != 0 ||
                              bind(fd, (struct sockaddr *)&address, size) != 0);

    io_close(&fd);
    return in_use;
}

bool find_port_is_free(unsigned port)
{
    return !is_in_use(AF_INET, port) && !is_in_use(AF_INET6, port);
}
