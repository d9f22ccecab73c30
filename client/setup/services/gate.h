/* gate.h - the gate of a host without a virtual IP, by which a balancer finds the primary. */
#ifndef MHA_CLIENT_SETUP_SERVICES_GATE_H
#define MHA_CLIENT_SETUP_SERVICES_GATE_H

#include "client/setup/setup.h"

#define GATE_UNIT "mha4rdb-gate.service"
/* Status codes only, since nobody logs in. On all addresses: some balancers send their checks to their own. */
#define GATE_LISTENERS GATE_LISTENERS_AT(SETUP_GATE_PORT)
#define GATE_LISTENERS_AT(port) "( { listen = \":" GATE_DIGITS(port) "\"; routes = \"health\"; } )"
#define GATE_DIGITS(number) #number

/* `text` is what gate.conf is to be. ERR_REFUSED: it opens no port, or another program has one of them. */
enum error_code gate_check_ports(const char *text, struct error *err);

#endif
