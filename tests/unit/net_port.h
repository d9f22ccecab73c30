/* net_port.h - the port that a net has got. */
#ifndef TESTS_UNIT_NET_PORT_H
#define TESTS_UNIT_NET_PORT_H

#include "common/net/internal.h"

static inline unsigned net_port(const struct net *net)
{
    return net->port;
}

#endif
