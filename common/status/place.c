#include "common/status/place.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

unsigned place_split(const char *address, char *host, size_t size)
{
    const char *colon = strrchr(address, ':');
    size_t length = colon ? (size_t)(colon - address) : strlen(address);
    unsigned long port = colon ? strtoul(colon + 1, NULL, 10) : 0;

    if (length >= 2 && address[0] == '[' && address[length - 1] == ']') {
        address++;
        length -= 2;
    }
    snprintf(host, size, "%.*s", (int)length, address);
    return port <= 65535 ? (unsigned)port : 0;
}

unsigned place_of_node(const Mha__NodeStatus *node, char *host, size_t size)
{
    if (node->database_host[0])
        snprintf(host, size, "%s", node->database_host);
    else
        place_split(node->address, host, size);
    return node->database_port;
}
