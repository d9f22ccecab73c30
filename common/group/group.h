/* group.h - a running member of one group: raft + store + net on a libevent loop.
 *
 * The agent has one; the arbiter has one for each cluster that it serves, all on one struct net (one
 * listening port, the cluster chosen by the TLS identity). It turns events into raft inputs and carries out
 * the outputs in the order that raft.h demands; one fdatasync covers all that waited. It forms the group on a
 * first start (formation.h). From then on the membership in the log says who is a member and who votes; the
 * configured nodes are where to dial first (addresses.c).
 *
 * All callbacks come from the loop, never from inside a call of the owner's. Inside one the owner may call
 * everything but group_close. A command of the owner's that has no effect brings no `changed`. */
#ifndef MHA_GROUP_GROUP_H
#define MHA_GROUP_GROUP_H

#include <event2/event.h>
#include <protobuf-c/protobuf-c.h>

#include "common/base/error.h"
#include "common/base/site.h"
#include "common/base/trace.h"
#include "common/net/net.h"
#include "common/raft/raft.h"
#include "common/raft/trace.h"
#include "common/store/files.h"

#define GROUP_NAME_BYTES 64
#define GROUP_ADDRESS_BYTES 128
#define GROUP_APPLICATION_BYTES_MAX (256 * 1024)

/* A member as the configuration file names it. */
struct group_node {
    char name[GROUP_NAME_BYTES];
    char address[GROUP_ADDRESS_BYTES]; /* host:port, [v6]:port */
    bool arbiter;
    bool joins; /* a formed group lets it in: it takes no part in the forming */
};

struct group_config {
    const char *cluster;
    const char *name;              /* one of nodes[] */
    const struct keyring *keyring; /* copied */
    const char *host_of; /* a database host: the cluster whose arbiter's key it derives; else NULL */
    const char *data_dir;
    struct site site;
    uint64_t heartbeat_us;
    uint64_t election_us;
    unsigned node_count;
    const struct group_node *nodes;
    struct trace
        *trace; /* every input and output of raft goes there, too (common/raft/trace.h); NULL: none */
    const struct files *files; /* NULL: the real ones */
    bool small;                /* an arbiter's, which has thousands: store_open_small, timer_new_light */
    bool
        large; /* a state of up to GROUP_LARGE_STATE_BYTES_MAX; needs the real files and a process with one thread */
    uint64_t floor_bytes; /* of a large one: store_open_large */
};

struct group_callbacks {
    /* A committed COMMAND entry, in order, each once since group_open; at a start from the entry behind the
     * snapshot that is on disk. What was agreed on is never skipped: with ERR_NEWER (a newer program's
     * command) this member applies nothing from here on, but goes on voting and storing
     * (group_cannot_apply); with any other ERR_* it stops with that text. */
    enum error_code (*apply)(void *context, uint64_t index, uint64_t term, const void *data, size_t size,
                             struct error *err);
    /* Something in group_status or group_member changed. Batched: once per loop turn. */
    void (*changed)(void *context);
    /* Bytes that a database host's group_send carried. */
    void (*message)(void *context, uint64_t from, const void *data, size_t size);
    /* An arbiter's. It takes only what it lists (rights.h). NULL: nothing. */
    void (*arbiter_message)(void *context, uint64_t from, const void *data, size_t size);
    /* For a group whose nodes are all configured as data nodes: is that one on an arbiter's host? Once it has an
     * arbiter's key, the leader makes it an arbiter. NULL: each node says what it is. */
    bool (*is_arbiter)(void *context, const char *name);
    /* A database host's, for group_needs_old_key on all members: writes why something else on this host cannot do
     * with only the key of that fingerprint yet, or leaves `why` alone. NULL: there is nothing else. */
    void (*needs_old_key)(void *context, uint64_t key, char *why, size_t size);
    /* The store failed, or an invariant: the owner logs and exits with status 1. */
    void (*fatal)(void *context, const char *why);
    /* The owner's state as of what was applied last, packed, from malloc: for a snapshot. false: no memory,
     * ask again later. NULL: this owner has no state (an arbiter): its log gets shorter by the snapshots that
     * a leader sends. */
    bool (*pack_state)(void *context, uint8_t **state, size_t *size);
    /* A `large` group's, in place of that. write_state is called in a forked process, three times. state_bytes is quick,
     * and no less than what write_state would append. */
    void (*write_state)(void *context, ProtobufCBuffer *out);
    size_t (*state_bytes)(void *context);
    /* Take this state instead of the one that was applied so far: of the snapshot on disk, right after a
     * start, or of one that the leader sent. ERR_*: as for `apply`. NULL: no state. */
    enum error_code (*restore_state)(void *context, uint64_t index, const void *state, size_t size,
                                     struct error *err);
    /* The result of group_read; `done` false: the leadership is lost, and with it the read. */
    void (*read_done)(void *context, uint64_t read, bool done);
};

/* A member takes a snapshot, and restarts its log after it, once one of these limits is reached since the
 * last one. It waits for a quiet moment, so as not to delay a failover, but not beyond twice the limit. So
 * the log stays under about 1 MiB on disk (wal.h: WAL_SEGMENT_BYTES), even with a member that was away: what
 * that lacks is sent as a snapshot. An arbiter follows within RAFT_ARBITER_BEHIND entries. */
#define GROUP_COMPACT_ENTRIES 256
#define GROUP_COMPACT_BYTES (96 * 1024)
#define GROUP_COMPACT_QUIET_US 1000000u /* nothing was applied for so long */
/* room.c has the limits of a `large` group. */
#define GROUP_LARGE_STATE_BYTES_MAX (RAFT_SNAPSHOT_BYTES_MAX - 65536)

struct raft_group;

/* The group of a node as far as it is known: from the membership once formed, from the configuration before.
 */
struct group_member {
    uint64_t id; /* 0: not known yet */
    const char *name;
    const char *address;
    bool arbiter;
    bool voter;    /* false: let in, and catching up, or the second one, which waits for a third */
    bool voteless; /* ... or it is not to get a vote (votes.h) */
    bool self;
    bool outside;              /* this node, which the group has not let in, or has removed */
    bool connected;            /* our connection to it is up */
    bool calls;                /* its connection to us is up */
    const char *calls_from;    /* the other end of that, as host:port; "" */
    uint64_t heard_us;         /* the last frame from it; 0: never */
    const char *trouble;       /* why it is not connected, for a person; "" */
    bool other_key;            /* `trouble` is that it has another key */
    bool takes_no_arbiter_key; /* by its last greeting: an older program */
    const struct site *site;   /* likewise; NULL: there has been none */
};

/* A non-member that connected recently; `replaces` says which command would admit it. */
struct group_non_member {
    uint64_t id;
    const char *name;
    const char *address;
    bool arbiter;
    bool replaces; /* a member has its name: member replace; else: member add */
    uint64_t seen_us;
};
#define GROUP_NON_MEMBERS_MAX 8

enum error_code group_open(struct event_base *base, struct net *net, const struct group_config *config,
                           const struct group_callbacks *callbacks, void *context, struct raft_group **out,
                           struct error *err);
void group_close(struct raft_group *group);

/* The keys that count now; group_set_keys is net_group_set_keys. */
const struct keyring *group_keyring(const struct raft_group *group);
enum error_code group_set_keys(struct raft_group *group, const struct keyring *keyring, struct error *err);
/* Those of a member, as its connection to us names them. false: it has no such connection. */
bool group_member_keys(const struct raft_group *group, const char *name, struct net_keys *out);
/* That member connects with the cluster's key, and has no arbiter's. */
bool group_member_has_full_key(const struct raft_group *group, const char *name);
/* With two keys: may an arbiter hold entries that a database host lacks, and could not check with only the new
 * one? Then `why` says so, for a person. */
bool group_needs_old_key(struct raft_group *group, char *why, size_t size);
/* This member is an arbiter, or has an arbiter's key: it proposes nothing, and makes no snapshot. */
bool group_only_votes(const struct raft_group *group);

bool group_formed(const struct raft_group *group);
/* Why it is not formed yet, for a person; "" when formed. */
const char *group_forming(const struct raft_group *group);
uint64_t group_id(const struct raft_group *group);
/* `ready` and `current` stay false on a member that cannot apply what is committed. */
void group_status(struct raft_group *group, struct raft_status *out);
/* Why nothing is applied any more, for a person: until a newer program is started here; "" = all is. */
const char *group_cannot_apply(const struct raft_group *group);
/* Why the last entry or snapshot could not be stored, for a person; "" once one could. */
const char *group_cannot_store(const struct raft_group *group);
const char *group_cannot_compact(const struct raft_group *group);
/* How a `large` group stands on this member's disk (room.c). Only the owner can keep its state within it. */
struct group_room {
    uint64_t disk_bytes, free_bytes, floor_bytes, least_bytes, reserved_bytes; /* as in struct store_room */
    uint64_t state_bytes_max; /* of a state whose peak leaves the floor free */
    bool crowded;          /* the log outruns the snapshot that is being written: large entries are to wait */
    bool stuck;            /* the log is that long, and waiting will not help */
    uint64_t wanted_index; /* an arbiter on a tight disk needs a snapshot that covers this entry; 0: none */
};
struct group_room group_room(const struct raft_group *group);
/* The highest `wanted_index` of the others. A leader makes that snapshot at once, unless it has one or is sending one. */
void group_want_snapshot(struct raft_group *group, uint64_t index);
/* This node, which the group may not have, and its members: GROUP_TOLD_MAX at most. */
#define GROUP_TOLD_MAX (RAFT_MEMBERS_MAX + 1)
unsigned group_member_count(const struct raft_group *group);
void group_member_at(const struct raft_group *group, unsigned i, struct group_member *out);

/* What an entry must leave of RAFT_ENTRY_BYTES_MAX, for its way through an arbiter (seal.h). */
#define GROUP_SEAL_BYTES 35
/* ERR_NOT_LEADER, ERR_BUSY. Committed or not is seen by apply (or a change of term). */
enum error_code group_propose(struct raft_group *group, const void *data, size_t size, uint64_t *index,
                              struct error *err);
/* To one member, or with to = 0 to every data member; dropped where there is no connection (bounded queue),
 * like any datagram. */
void group_send(struct raft_group *group, uint64_t to, const void *data, size_t size);
/* What nobody waits for, so that it delays no heartbeat: false if something else is on its way to that
 * member, or there is no connection. */
bool group_send_spare(struct raft_group *group, uint64_t to, const void *data, size_t size);
/* All that was sent to members has left this process. */
bool group_sent(const struct raft_group *group);

/* Changes the membership by one. The leader admits only a node that it has seen connect; the newcomer gets
 * its vote from the current leader once it has caught up. The second member gets it together with the third,
 * because neither of two voters is a majority. GROUP_REPLACE removes the name's old identity and admits the
 * one that connects now. Done: see group_member and group_settled. ERR_NOT_LEADER; ERR_BUSY: not now;
 * ERR_REFUSED: against a rule. The owner first checks its own rules on which members must stay.
 */
enum group_change { GROUP_ADD, GROUP_REMOVE, GROUP_REPLACE };
enum error_code group_change_member(struct raft_group *group, enum group_change change, const char *name,
                                    struct error *err);
/* Is the membership that group_member reports committed, with nothing left to do? */
bool group_settled(const struct raft_group *group);
/* What is left to do, for a person; "". In `text`. */
const char *group_changing(const struct raft_group *group, char *text, size_t size);
/* Notes in the file "nodes" beside the control socket that the members have changed, once nothing is left to
 * do; at a start, too. For the unit that keeps `nodes` in the configuration up to date. To be called at each
 * `changed`.
 */
void group_note_members(struct raft_group *group, const char *control_socket);
/* Why this node takes no part any more, for a person; "" for a member. */
const char *group_removed(const struct raft_group *group);
/* Is our connection to any other member up? */
bool group_is_connected(const struct raft_group *group);
/* This node reaches other members, but none of them connects to it: it hears nothing, and what it knows of the
 * cluster is out of date. Then `text` says so, for a person; otherwise it is left alone. */
bool group_is_unreachable(const struct raft_group *group, char *text, size_t size);
/* How often this program was late by half an election time: a little more, and leases end and others
 * campaign, though nothing but this host was at fault. */
struct group_stalls {
    uint64_t machine; /* busy or paused: this program stalled */
    uint64_t disk;    /* syncing the log took so long */
};
struct group_stalls group_stalls(const struct raft_group *group);
/* How many were written to `out`. */
unsigned group_non_members(const struct raft_group *group, struct group_non_member *out, unsigned most);

/* A linearizable read: everything that was committed anywhere before this call is applied here when
 * callbacks.read_done says so. ERR_NOT_LEADER; ERR_BUSY: too many, or the leadership is a moment old;
 * ERR_NEWER: this member cannot apply what is committed. */
enum error_code group_read(struct raft_group *group, uint64_t *read, struct error *err);

/* A `large` group syncs nothing before `until_us`, and so acknowledges nothing: well under an election timeout,
 * or it loses its leader. 0 ends that. */
void group_rest(struct raft_group *group, uint64_t until_us);

void group_end_lease(struct raft_group *group);
void group_released(struct raft_group *group);
enum error_code group_transfer(struct raft_group *group, uint64_t to, struct error *err);
enum error_code group_renew_term(struct raft_group *group, struct error *err);
void group_set_campaign_delay(struct raft_group *group, uint64_t delay_us);

#endif
