#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "client/ctl/verbs.h"
#include "client/setup/host/files.h"
#include "client/setup/site.h"
#include "client/setup/vip/edit.h"
#include "common/base/ip_address.h"
#include "common/base/run.h"

#define PACKET_BYTES_MAX 4096 /* vipd.proto */
#define REQUEST_MS 5000       /* a check is not acted on when it is older */
#define RESTART_MS 30000

/* ---- serve: root's end of mha4rdb-vip.socket, on standard input ---- */

/* NULL: none came. */
static Mha__VipEdit *receive_edit(void)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    uint8_t packet[PACKET_BYTES_MAX];
    ssize_t size = poll(&input, 1, REQUEST_MS) == 1 ? recv(input.fd, packet, sizeof packet, 0) : 0;

    return size > 0 ? mha__vip_edit__unpack(NULL, (size_t)size, packet) : NULL;
}

static bool send_outcome(const struct ctl *ctl, enum error_code code, struct error *err)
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

static enum error_code save_address(const struct ctl *ctl, const char *folder, const char *address,
                                    bool restart, struct error *err)
{
    TRY(vip_edit_save(folder, address, err));
    fprintf(ctl->err, "the virtual IP in agent.conf and vipd.conf is now %s\n", address);
    return restart ? run_capture(ARGV("systemctl", "try-restart", "mha4rdb-vipd.service"), NULL, RESTART_MS,
                                 NULL, err)
                   : ERR_OK;
}

static enum ctl_exit serve_edit(struct ctl *ctl, const struct command_line *line)
{
    const char *folder =
        option_is_given(line, "directory") ? option_value(line, "directory") : FILES_CONFIGURATION;
    Mha__VipEdit *check, *order = NULL;
    struct error err;

    if (!(check = receive_edit()))
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl vip serve: no request received; only mha4rdb-vip.socket runs this\n");
    if (send_outcome(ctl, vip_edit_check(folder, check, &err), &err) && (order = receive_edit()) &&
        order->save)
        send_outcome(ctl, save_address(ctl, folder, check->address, order->restart, &err), &err);
    mha__vip_edit__free_unpacked(check, NULL);
    mha__vip_edit__free_unpacked(order, NULL);
    return CTL_OK;
}

/* ---- set ---- */

static enum ctl_exit set_address(struct ctl *ctl, const struct command_line *line)
{
    Mha__VipSetRequest request = MHA__VIP_SET_REQUEST__INIT;
    char text[IP_ADDRESS_TEXT_BYTES];
    struct ip_address address;
    struct error err;
    struct site site;

    if (setup_site_read(option_value(line, "site"), false, &site, &err) != ERR_OK)
        return ctl_fail(ctl, CTL_USAGE, "mhactl vip set: %s\n", err.text);
    request.site = site.name;
    request.address = line->words[0];
    if (!ip_address_parse(request.address, &address))
        return ctl_fail(ctl, CTL_USAGE, "mhactl vip set: \"%s\" %s\n", request.address,
                        strchr(request.address, '/')
                            ? "has a prefix length; leave it out, as each host keeps the one in its vipd.conf"
                            : "is not " IP_ADDRESS_WANTED);
    ip_address_print(&address, text);
    request.address = text;
    return ctl_command(ctl, &request.base, CTL_COMMAND_TIMEOUT_MS);
}

static const struct usage_option set_options[] = {
    {"site", "NAME", .help = "only on the hosts of this site; needed if the sites' addresses differ"}, {0}};

static const struct usage set_usage = {
    .name = "vip set",
    .purpose = "change the virtual IP on all database hosts, without a failover",
    .words = {{.value = "ADDRESS", .help = "an unused address of the same family, without a prefix length"}},
    .lacking = "use `mhactl vip set ADDRESS`; `mhactl status` shows the current one",
    .options = set_options,
    .examples = {"vip set 192.0.2.20", "vip set 198.51.100.20 --site west"},
};
static const struct ctl_verb set_command = {&set_usage, VERB_ASKS, .run = set_address};

static const struct usage_option serve_options[] = {
    {"directory", "DIR", .help = "where agent.conf and vipd.conf are; default: /etc/mha4rdb",
     .offers = OFFER_FILES},
    {0}};

static const struct usage serve_usage = {
    .name = "vip serve",
    .purpose = "edit this host's files for vip set; only mha4rdb-vip.socket runs this",
    .options = serve_options,
    .examples = {"vip serve"},
};
static const struct ctl_verb serve_command = {&serve_usage, VERB_ASKS, .run = serve_edit};

static const struct ctl_verb *const commands[] = {&set_command, &serve_command, NULL};
static const struct usage usage = {.name = "vip", .purpose = "change the virtual IP on all hosts"};
const struct ctl_verb ctl_vip = {&usage, VERB_ASKS, .commands = commands};
