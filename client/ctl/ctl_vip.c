#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "client/ctl/ctl.h"
#include "client/setup/files.h"
#include "client/setup/run.h"
#include "client/setup/vip_edit.h"
#include "common/base/ip_address.h"

#define PACKET_BYTES_MAX 4096 /* vipd.proto */
#define REQUEST_MS 5000       /* a check is not acted on when it is older */
#define RESTART_MS 30000

/* ---- serve: root's end of mha4rdb-vip.socket, on standard input ---- */

/* NULL: none came. */
static Mha__VipEdit *receive(void)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    uint8_t packet[PACKET_BYTES_MAX];
    ssize_t size = poll(&input, 1, REQUEST_MS) == 1 ? recv(input.fd, packet, sizeof packet, 0) : 0;

    return size > 0 ? mha__vip_edit__unpack(NULL, (size_t)size, packet) : NULL;
}

static bool respond(const struct ctl *ctl, enum error_code code, struct error *err)
{
    Mha__VipEdited reply = MHA__VIP_EDITED__INIT;
    uint8_t packet[PACKET_BYTES_MAX];

    reply.ok = code == ERR_OK;
    if (!reply.ok) {
        reply.error = err->text;
        fprintf(ctl->err, "%s\n", err->text);
    }
    send(STDIN_FILENO, packet, mha__vip_edited__pack(&reply, packet), MSG_NOSIGNAL);
    return reply.ok;
}

static enum error_code save(const struct ctl *ctl, const char *folder, const char *address, bool restart,
                            struct error *err)
{
    enum error_code code = vip_edit_save(folder, address, err);

    if (code != ERR_OK)
        return code;
    fprintf(ctl->err, "the virtual IP in agent.conf and vipd.conf is now %s\n", address);
    return restart ? run(RUN("systemctl", "try-restart", "mha4rdb-vipd.service"), NULL, RESTART_MS, NULL, err)
                   : ERR_OK;
}

static enum ctl_exit serve(struct ctl *ctl, int argc, char **argv)
{
    const char *folder = FILES_CONFIGURATION;
    const struct ctl_option options[] = {{.name = "directory", .value = &folder}, {0}};
    Mha__VipEdit *check, *order = NULL;
    struct error err;

    if (!ctl_read_options(ctl, argc, argv, options))
        return CTL_USAGE;
    if (!(check = receive()))
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl vip serve: no request received; only mha4rdb-vip.socket runs this\n");
    if (respond(ctl, vip_edit_check(folder, check, &err), &err) && (order = receive()) && order->save)
        respond(ctl, save(ctl, folder, check->address, order->restart, &err), &err);
    mha__vip_edit__free_unpacked(check, NULL);
    mha__vip_edit__free_unpacked(order, NULL);
    return CTL_OK;
}

/* ---- set ---- */

enum ctl_exit ctl_vip(struct ctl *ctl, int argc, char **argv)
{
    Mha__VipSetRequest request = MHA__VIP_SET_REQUEST__INIT;
    char text[IP_ADDRESS_TEXT_BYTES];
    struct ip_address address;

    if (argc >= 2 && strcmp(argv[1], "serve") == 0)
        return serve(ctl, argc - 1, argv + 1);
    if (argc < 3 || strcmp(argv[1], "set") != 0 || argv[2][0] == '-')
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl vip: use `mhactl vip set ADDRESS`; `mhactl status` shows the current one\n");
    request.address = argv[2];
    argv[2] = argv[0];
    if (!ctl_read_options(ctl, argc - 2, argv + 2, NULL))
        return CTL_USAGE;
    if (!ip_address_parse(request.address, &address))
        return ctl_fail(ctl, CTL_USAGE, "mhactl vip set: \"%s\" %s\n", request.address,
                        strchr(request.address, '/')
                            ? "has a prefix length; leave it out, as each host keeps the one in its vipd.conf"
                            : "is not " IP_ADDRESS_WANTED);
    ip_address_print(&address, text);
    request.address = text;
    return ctl_command(ctl, &request.base, CTL_COMMAND_TIMEOUT_MS);
}
