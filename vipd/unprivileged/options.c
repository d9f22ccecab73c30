/* The command line, and the settings against what this host has (settings.h). */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/program.h"
#include "vipd/own.h"
#include "vipd/unprivileged/settings.h"

#define DEFAULT_CONFIG "/etc/mha4rdb/vipd.conf"

static const char usage[] =
    "Usage: mha4rdb-vipd [-c FILE] [-t | -T] [-V] [-h]\n"
    "Holds the virtual IPs named in its configuration while the agent's leases last.\n\n"
    "  -c FILE  read FILE instead of " DEFAULT_CONFIG "\n"
    "  -t       check the configuration and exit: 0 if it is valid, 2 if not\n"
    "  -T       the same, and print the settings in force, defaults included\n"
    "  -V       print the version and exit\n"
    "  -h       print this and exit\n\n"
    "SIGTERM removes the addresses and exits. See mha4rdb-vipd(8).\n";

/* ERR_INVALID: one of the virtual IPs is the host's own. A kernel that does not answer says nothing against
 * them. */
static enum error_code check_own_addresses(const struct vipd_settings *settings, const char *config,
                                           struct error *err)
{
    const struct vipd_address_settings *address = NULL;
    const struct netlink_ip *own = NULL;
    char interface[IFNAMSIZ];
    struct netlink netlink;

    if (netlink_open(&netlink, NULL) != ERR_OK)
        return ERR_OK;
    for (unsigned i = 0; i < settings->address_count && !own; i++) {
        address = &settings->addresses[i];
        own = own_find(&netlink, &address->address, true);
    }
    netlink_close(&netlink);
    if (!own)
        return ERR_OK;
    if (!if_indextoname((unsigned)own->index, interface))
        strcpy(interface, "?");
    return error_set(
        err, ERR_INVALID,
        "%s:%u: %s is this host's own address (%s/%u on %s), and vipd would remove it; choose an unused "
        "address. If this host is not reached through it, remove it first: ip address del %s/%u dev %s",
        config, address->line, address->text, address->text, own->prefix_length, interface, address->text,
        own->prefix_length, interface);
}

int vipd_settings_deliver(int argc, char **argv, int keeper)
{
    struct program program = {.name = "mha4rdb-vipd", .usage = usage, .config_path = DEFAULT_CONFIG};
    struct vipd_settings settings;
    struct error err;
    int status;

    if (!program_read_options(&program, argc, argv, &status))
        return status;
    if (vipd_settings_read(program.config_path, &settings, &err) != ERR_OK ||
        check_own_addresses(&settings, program.config_path, &err) != ERR_OK) {
        log_error("%s", err.text);
        return PROGRAM_EXIT_USAGE;
    }
    if (program.check_only)
        return EXIT_SUCCESS;
    log_set_level(settings.log_level);
    if (geteuid() != 0 && settings.run_as_named && settings.run_as_uid != geteuid())
        log_notice(
            "run_as has no effect: vipd was started as user %u, and stays that user; to choose another, "
            "set User= with: systemctl edit mha4rdb-vipd",
            (unsigned)geteuid());
    return send(keeper, &settings, sizeof settings, MSG_NOSIGNAL) < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
