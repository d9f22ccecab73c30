/* bgp.h - whether this host has a BGP session, as the kernel sees it: an established TCP connection with port 179
 * at either end. So it does not matter which routing daemon runs, and the agent needs no access to it. */
#ifndef MHA_VIP_BGP_H
#define MHA_VIP_BGP_H

#define BGP_PORT 179

/* 0: it has one. ENOENT: it has none. Any other errno: the kernel could not be asked (sock_diag(7)). */
int bgp_find_session(void);

#endif
