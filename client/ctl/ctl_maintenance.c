#include <string.h>

#include "client/ctl/ctl.h"

enum ctl_exit ctl_maintenance(struct ctl *ctl, int argc, char **argv)
{
    Mha__MaintenanceRequest maintenance = MHA__MAINTENANCE_REQUEST__INIT;
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    const struct ctl_option options[] = {{0}};

    if (argc < 3 || argv[1][0] == '-' || (strcmp(argv[2], "on") != 0 && strcmp(argv[2], "off") != 0)) {
        fprintf(ctl->err, "mhactl maintenance: name the node, then on or off: mhactl maintenance NODE on, "
                          "mhactl maintenance NODE off\n");
        return CTL_USAGE;
    }
    maintenance.node = argv[1];
    maintenance.over = strcmp(argv[2], "off") == 0;
    if (!ctl_read_options(ctl, argc - 2, argv + 2, options))
        return CTL_USAGE;
    request.body_case = MHA__CONTROL_REQUEST__BODY_MAINTENANCE;
    request.maintenance = &maintenance;
    return ctl_command(ctl, &request, CTL_COMMAND_TIMEOUT_MS);
}
