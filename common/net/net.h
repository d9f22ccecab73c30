/* net.h - authenticated frames between members, on libevent.
 *
 * TLS 1.3 only, external PSK (RFC 8446 2.2, 4.2.11; psk_dhe_ke, TLS_AES_128_GCM_SHA256): the identity is the
 * cluster's name, the key its shared 256-bit key. One listening socket serves any number of clusters; the
 * handshake picks the key by the identity. Frames: u32 big-endian length (1 .. NET_FRAME_BYTES_MAX), then
 * that many bytes. An unfinished handshake, an oversized frame, or a silent start is closed after
 * NET_HANDSHAKE_MS; at most NET_UNAUTHENTICATED_MAX unauthenticated connections are held, the oldest goes
 * first. A refusal is logged once per address and reason, at most every minute.
 *
 * A group may have two keys (keyring.h). The dialler names its keys by their fingerprints in an extension of
 * its ClientHello, says which one it uses, and tries the second one at once where the first is refused. A
 * program that does not know the extension ignores it, and one that does not send it means the key in force.
 *
 * A database host also has the arbiter's key of each of them (net_group_admit_arbiter), and dials with those
 * once the others are refused. Each connection tells which kind its peer has proved.
 *
 * A link is one dialled connection, kept up with backoff (20 ms first, doubled up to half the silence below,
 * with jitter), for sending to one peer; what the peer sends comes in on the peer's own link to us (an
 * accepted connection). A link whose peer acknowledges nothing for that silence is broken (TCP_USER_TIMEOUT)
 * and dialled again; an unanswered dial is given up after a quarter of it and repeated at once, so that a
 * healed cut is noticed soon.
 *
 * Addresses are numeric, or names: a name to listen on is resolved once, by own_name.h; a name to
 * dial is asked for at every dial, without blocking, from /etc/hosts and the servers of /etc/resolv.conf as
 * they are then (evdns, so no other nsswitch source). Nothing waits for the answer but the first dial: the
 * others go to the addresses that are known already.
 *
 * Everything runs on the owner's event_base, on one thread. Callbacks come from the loop, never from inside a
 * call into this header; inside one, all calls are allowed but net_group_free and net_free. net_new ignores
 * SIGPIPE for the process. */
#ifndef MHA_NET_NET_H
#define MHA_NET_NET_H

#include <event2/event.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/error.h"
#include "common/net/keyring.h"

#define NET_FRAME_BYTES_MAX (1024 * 1024)
#define NET_HANDSHAKE_MS 2000
#define NET_SILENCE_MS 2000 /* the default and the most */
#define NET_SILENCE_MIN_MS 400
#define NET_UNAUTHENTICATED_MAX 64
#define NET_CONNS_MAX 64                      /* accepted connections per group; the newest is refused */
#define NET_QUEUE_BYTES_MAX (4 * 1024 * 1024) /* what may wait on one connection */
#define NET_IDENTITY_BYTES 128 /* a name for the handshake: a cluster's, or another one (client_key.h) */

struct net;       /* the TLS context, the listener, the clusters it serves */
struct net_group; /* one cluster on it */
struct net_link;  /* our connection to one peer */
struct net_conn;  /* a connection that a peer made to us */

enum error_code net_new(struct event_base *base, struct net **out, struct error *err);
void net_free(struct net *net);
/* `address` is host:port; port 0 takes a free one. ERR_INVALID: not an address; ERR_BUSY: in use;
 * ERR_IO. */
enum error_code net_listen(struct net *net, const char *address, struct error *err);
/* Like net_listen, on a socket that is already listening; the net takes it over. */
enum error_code net_listen_on(struct net *net, int fd, struct error *err);
/* For a listener with a bound on its memory; before it listens. A handshake begins only when its ClientHello
 * is whole (hello.h) and there is room (memory_budget.h). Frames that come in have
 * NET_LIMITED_FRAME_BYTES_MAX at most. When more than NET_LIMITED_QUEUES_BYTES wait in all connections
 * together, the one with the most is closed. ERR_NO_MEMORY. */
enum error_code net_limit_memory(struct net *net, struct error *err);
#define NET_LIMITED_FRAME_BYTES_MAX (128 * 1024)
#define NET_LIMITED_QUEUES_BYTES (192 * 1024)

struct net_callbacks {
    /* A peer's authenticated connection: frames arrive in order until closed. `conn` lives until `closed`
     * returns. */
    void (*accepted)(void *context, struct net_conn *conn);
    void (*frame)(void *context, struct net_conn *conn, const uint8_t *data, size_t size);
    void (*closed)(void *context, struct net_conn *conn, const char *why);
    /* Our own links. */
    void (*link_up)(void *context, struct net_link *link);
    void (*link_frame)(void *context, struct net_link *link, const uint8_t *data, size_t size);
    void (*link_down)(void *context, struct net_link *link, const char *why);
};

/* `callbacks` must outlive the group; `cluster` and `key` are copied. ERR_INVALID: no such name can be, or it
 * is served already. */
enum error_code net_group_new(struct net *net, const char *cluster, const uint8_t key[NET_KEY_BYTES],
                              const struct net_callbacks *callbacks, void *context, struct net_group **out,
                              struct error *err);
/* A group of all whose identity no other group has, for keys that are derived of one secret: `derive` makes
 * the key that belongs to an identity; false: there is none. One for each net. */
typedef bool (*net_derive)(void *context, const char *identity, uint8_t key[NET_KEY_BYTES]);
enum error_code net_group_new_derived(struct net *net, net_derive derive,
                                      const struct net_callbacks *callbacks, void *context,
                                      struct net_group **out, struct error *err);
/* Other keys from now on. Connections that were accepted with a key that is gone are closed. Links dial again
 * at once, without a link_down, so that the peers learn of the change. ERR_NO_MEMORY: nothing has changed. */
enum error_code net_group_set_keys(struct net_group *group, const struct keyring *keyring, struct error *err);
/* From the next net_group_set_keys on, the keys of the arbiter of `cluster` are good, too. */
void net_group_admit_arbiter(struct net_group *group, const char *cluster);
/* For connections from now on, bounded to the limits above. A group with a short election timeout wants a
 * short one. */
void net_group_set_silence(struct net_group *group, uint64_t silence_ms);
void net_group_free(struct net_group *group); /* closes its links and connections without callbacks */

/* Dials from the next loop turn on, for ever. `user` is the caller's own, read back with net_link_user. */
enum error_code net_link_new(struct net_group *group, const char *address, void *user, struct net_link **out,
                             struct error *err);
void net_link_free(struct net_link *link);
void *net_link_user(const struct net_link *link);
bool net_link_up(const struct net_link *link);
/* The shortest that the kernel has measured in the last minutes; 0: it is not up, or nothing is known. */
uint32_t net_link_round_trip_us(const struct net_link *link);
/* false: not up, or more than 4 MiB already wait: dropped. */
bool net_link_send(struct net_link *link, const void *data, size_t size);
/* Nothing that was sent is still in this process (nor is it, where the link is not up). */
bool net_link_sent(const struct net_link *link);
/* Drop the connection and dial again after the backoff (a refused Hello, say). No link_down follows. */
void net_link_reset(struct net_link *link);
/* The peer was just heard: if the link waits for its next dial, dial now. */
void net_link_hurry(struct net_link *link);
/* The link is down because the peer has another key. */
bool net_link_other_key(const struct net_link *link);
/* It is up, and the peer has proved no more than an arbiter's key. */
bool net_link_by_arbiter_key(const struct net_link *link);
/* Why the link is not up, for a person; "" when it is. */
const char *net_link_trouble(const struct net_link *link);

/* false: more than NET_QUEUE_BYTES_MAX already wait: dropped. */
bool net_conn_send(struct net_conn *conn, const void *data, size_t size);
/* Nothing that was sent is still in this process. */
bool net_conn_sent(const struct net_conn *conn);
/* What was sent before still leaves, in NET_HANDSHAKE_MS or not at all. The caller's `conn` ends here; no
 * `closed` follows. */
void net_conn_close(struct net_conn *conn);
void net_conn_set_user(struct net_conn *conn, void *user);
void *net_conn_user(const struct net_conn *conn);
/* host:port, as the peer's socket has it. */
const char *net_conn_peer_address(const struct net_conn *conn);
/* The name that it has proved to know the key of. */
const char *net_conn_identity(const struct net_conn *conn);
/* It has proved no more than an arbiter's key. */
bool net_conn_by_arbiter_key(const struct net_conn *conn);
/* The keys that it says it had when it dialled. */
struct net_keys {
    unsigned count; /* 0: an older program */
    uint64_t fingerprints[KEYRING_KEYS_MAX];
    bool for_arbiter[KEYRING_KEYS_MAX];
};
const struct net_keys *net_conn_keys(const struct net_conn *conn);

#endif
