#include "client/setup/services/gate.h"

#include <stdlib.h>
#include <string.h>

#include "client/setup/find.h"
#include "client/setup/host/files.h"
#include "client/setup/host/units.h"
#include "common/base/edit.h"

enum error_code gate_check_ports(const char *text, struct error *err)
{
    static const char *const lists[] = {"listeners", "agent_checks"};
    bool runs = unit_is(GATE_UNIT, "ActiveState", "active"), any = false;

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        struct conf_element element = {0};

        while (conf_next_element(text, lists[i], &element)) {
            char listen[300];
            const char *colon = conf_get(text + element.begin + 1, "listen", listen, sizeof listen)
                                    ? strrchr(listen, ':')
                                    : NULL;
            unsigned port = colon ? (unsigned)strtoul(colon + 1, NULL, 10) : 0;

            any = true;
            if (port && !runs && !find_port_is_free(port))
                return error_set(
                    err, ERR_REFUSED,
                    "port %u is in use, and the gate is to answer a balancer's health checks there: stop "
                    "that program (ss -ltnp shows it), or first write " FILES_GATE " with another port",
                    port);
        }
    }
    return any ? ERR_OK
               : error_set(
                     err, ERR_REFUSED,
                     "the gate is to answer a balancer's health checks, but none of the cluster's listeners "
                     "can be copied to this host: first write " FILES_GATE " here");
}
