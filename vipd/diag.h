/* diag.h - the TCP connections of a local address, as the kernel lists them (sock_diag(7)). */
#ifndef MHA_VIPD_DIAG_H
#define MHA_VIPD_DIAG_H

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdint.h>

#include "vipd/segment.h"

#define DIAG_BUFFER_BYTES 32768 /* the kernel's largest dump packet */

/* Those that the server has not closed yet. */
#define DIAG_STATES_OPEN (1u << TCP_ESTABLISHED | 1u << TCP_CLOSE_WAIT)

/* Asks for the sockets of both families, as a server that listens on :: has its IPv4 connections in IPv6
 * sockets. `states`: bits by number. 0 or an errno. */
int diag_ask(int netlink, const struct ip_address *address, uint32_t states);
/* What a message of the answer is: 0, a connection; ENODATA, the end of the list; else the kernel's errno. */
int diag_problem(const struct nlmsghdr *message);
/* The whole list, one by one. 0 or an errno. Uses memory of its own: one at a time in a process. */
int diag_list(const struct ip_address *address, uint32_t states,
              void (*found)(void *context, const struct inet_diag_msg *connection), void *context);
/* From the address to the client. */
struct segment_ends diag_ends(const struct inet_diag_msg *connection);

#endif
