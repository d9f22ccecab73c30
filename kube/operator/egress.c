#include "kube/operator/egress.h"

#define PORT_MAX 65535

json_t *egress_open_ports(const struct cluster *cluster, int server_port)
{
    const int galera[] = {server_port, 4444, 4567, 4568, PORT_MAX + 1},
              others[] = {server_port, PORT_MAX + 1};
    json_t *ports;
    int first = 1;

    if (!object_flag(cluster->spec, "networkPolicy.egress"))
        return NULL;
    /* Some networks ignore endPort. There DNS, the API server and buckets still work on their usual ports. */
    ports = json_pack("[{s:s} {s:i} {s:i} {s:i}]", "protocol", "UDP", "port", 53, "port", 443, "port", 6443);
    for (const int *closed = object_is(cluster->spec, "engine", "galera") ? galera : others;
         first <= PORT_MAX; first = *closed++ + 1)
        if (first < *closed)
            json_array_append_new(ports, json_pack("{s:i s:i}", "port", first, "endPort", *closed - 1));
    return ports;
}
