/* sockets.h - the socket options and addresses that connections between members need. */
#ifndef MHA_NET_SOCKETS_H
#define MHA_NET_SOCKETS_H

#include <stddef.h>
#include <sys/socket.h>

#define SOCKETS_ADDRESS_BYTES 72
#define SOCKETS_ANY "*" /* every address of this host, in the families that its kernel has */

/* TCP_NODELAY, keepalive, and TCP_USER_TIMEOUT: a connection whose peer acknowledges nothing for `silence_ms`
 * is broken, so that a silent cut does not linger after it has healed. Options that the kernel refuses are
 * skipped. */
void sockets_prepare(int fd, unsigned silence_ms);
/* A TCP listener that does not block. `host`: an address, or SOCKETS_ANY; "::" serves IPv4 too, whatever this
 * host's default is. Returns 0, or an errno; EADDRNOTAVAIL also for what is no address. */
int sockets_listen(const char *host, unsigned port, int backlog, int *fd);
/* 0: not known. */
unsigned sockets_local_port(int fd);
/* "1.2.3.4:5" or "[::1]:5". */
void sockets_address_text(const struct sockaddr *address, socklen_t size, char text[SOCKETS_ADDRESS_BYTES]);
/* From now on `fd` is readable only when so many bytes wait, or at its end. The default is 1. */
void sockets_wake_at(int fd, size_t bytes);

#endif
