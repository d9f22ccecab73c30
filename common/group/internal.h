/* internal.h - what the files of common/group share; nothing outside this folder includes it.
 *
 *   group.c      the owner's interface: open, close, ask, command
 *   engine.c     raft and store: an input, its output, one sync for all that waits
 *   snapshots.c  snapshots: the owner's, the leader's, the one on disk
 *   draft.c      a large group's snapshots, written in parts
 *   room.c       a large group's budget on the disk
 *   members.c    the membership that counts, its peers, and removed members
 *   change.c     the membership changed: by an operator, and what the leader does of itself
 *   generation.c a takeover without the old majority
 *   greeting.c   admission: what a greeting says, and the peers that were refused
 *   rights.c     what an arbiter's key is good for
 *   seal.c       how entries and snapshots pass through an arbiter unchanged
 *   rotation.c   when the old key may go
 *   peers.c      the other members: links, greetings, frames
 *   addresses.c  where a member is dialled
 *   formation.c  from configured nodes to a group that is formed */
#ifndef MHA_GROUP_INTERNAL_H
#define MHA_GROUP_INTERNAL_H

#include <sys/queue.h>

#include "common/base/child.h"
#include "common/base/data_dir.h"
#include "common/base/repeat.h"
#include "common/base/trace.h"
#include "common/group/group.h"
#include "common/group/membership.h"
#include "common/group/settings.h"
#include "common/group/votes.h"
#include "common/group/wire.h"
#include "common/net/net.h"
#include "common/net/refusals.h"
#include "common/raft/trace.h"
#include "common/store/store.h"

#define GROUP_PEERS_MAX (GROUP_NODES_MAX + RAFT_MEMBERS_MAX)
#define GROUP_FORMING_BYTES 512

struct peer { /* a slot; its name is "" while it is free */
    struct raft_group *group;
    char name[GROUP_NAME_BYTES];
    char address[GROUP_ADDRESS_BYTES];   /* see addresses.c */
    char announced[GROUP_ADDRESS_BYTES]; /* its own, by its last greeting; "": none */
    bool tries_announced;                /* the link dials that one instead */
    uint64_t logged_address;             /* a digest of the one that the membership had last; 0: none */
    uint64_t changed_us;                 /* when a connection, either way, last came or went */
    bool arbiter;
    bool configured;
    uint64_t id; /* the membership's once formed, see vouched_id; before that the one it last sent; 0: none */
    uint64_t vouched_id;    /* from a greeting with a newer membership than ours, that has both of us: we are
                               behind, and it may be the leader. 0: none */
    uint64_t vouched_index; /* that membership's */
    uint64_t former_until_us; /* it was removed and keeps its id until then, so that it can be notified; 0 */
    struct net_link *link;    /* our link to it */
    bool welcomed;            /* both greetings on our link fit: frames may go */
    bool unformed;            /* so it said in its last greeting on our link */
    struct net_conn *conn;    /* its link to us, after a fitting greeting; NULL: none */
    uint64_t generation;      /* by that greeting */
    bool has_arbiter_key;     /* as it last said or proved: what it stores must be sealed */
    bool takes_no_arbiter_key;
    bool has_greeted;
    enum vote_wish wish;
    struct site site;               /* by its last greeting */
    struct wire_rotation *rotation; /* its last report on `conn`, from malloc; NULL: none */
    uint64_t heard_us;
    char trouble[WIRE_REFUSED_BYTES]; /* why its greeting or ours did not fit; "" = nothing */
    uint64_t without_us_index; /* of its membership, which does not list us: we were removed, unless ours is
                                  newer. 0: none */
};

#define NON_MEMBERS_MAX 8
/* A non-member that sent or answered a greeting: an operator may admit it. */
struct non_member {
    char name[GROUP_NAME_BYTES]; /* "": a free slot */
    uint64_t id;
    char address[GROUP_ADDRESS_BYTES]; /* as it said itself; "" from an older program */
    bool arbiter;
    bool formed; /* it has been a member before */
    uint64_t seen_us;
};

struct pending_write {
    uint64_t write;
    uint64_t index; /* of its last entry; 0: none */
    uint64_t term;
};

/* A message that waits for a write. */
struct held_message {
    STAILQ_ENTRY(held_message) entry;
    uint64_t after_write;
    uint64_t to;
    struct wire_bytes bytes;
};
STAILQ_HEAD(held_messages, held_message);

/* A snapshot that a child is writing, or that the leader is sending. */
struct draft {
    struct child child;
    struct event *ended;          /* NULL: there is no child */
    int handle;                   /* the store's */
    uint64_t begun_us, log_bytes; /* when the child began, and the log's size then */
    uint64_t chunk_us;            /* when the leader's last chunk came; 0: none is expected */
    struct store_filling filling; /* of the leader's */
    uint64_t index, term;
    struct group_membership membership;
};

struct raft_group {
    struct event_base *base;
    struct net *net;
    struct net_group *group;
    struct keyring keyring;
    bool on_database_host;
    bool snapshot_needs_seal;           /* that of the chunk which raft is being given */
    uint64_t sealing_key, sealed_index; /* as in struct wire_rotation; key 0: not all members have it */
    uint64_t rotation_us;               /* when the next report is due */
    struct group_callbacks callbacks;
    void *context;

    char cluster[GROUP_NAME_BYTES];
    char name[GROUP_NAME_BYTES];
    struct site site;
    uint64_t heartbeat_us;
    uint64_t election_us;
    unsigned node_count;
    struct group_node nodes[GROUP_NODES_MAX];
    uint64_t nodes_digest;

    uint64_t id;
    bool formed;
    struct group_membership membership;
    char forming[GROUP_FORMING_BYTES];

    unsigned peer_count;
    struct peer peers[GROUP_PEERS_MAX];
    struct refusals refusals;
    struct non_member non_members[NON_MEMBERS_MAX];
    bool removed;          /* as last logged */
    uint64_t listed_index; /* of the newest membership with this node that a greeting has shown */
    uint64_t noted_index;  /* membership_index + 1 when the members were noted last; 0: not yet */
    uint64_t noted_us;
    bool note_again;          /* the last note came soon after the one before */
    uint64_t change_again_us; /* the leader's next try to go on with a change */

    bool small, large;
    struct store *store;
    struct raft *raft; /* NULL until formed; its inputs and outputs go through the tracer */
    struct raft_tracer tracer;
    struct trace *trace; /* NULL: none */
    char trace_name[2 * GROUP_NAME_BYTES];
    struct event *flush;
    struct event *sync; /* the flush that waits for the disk */
    bool output_due; /* raft has had inputs and its output is not taken yet: the flush comes in this turn */
    bool output_notifies; /* ... and the owner hears of a change whatever comes out */
    unsigned due_entries; /* for which room is reserved and which are not written yet */
    size_t due_bytes;     /* of data in them */
    struct timer *timer;
    struct repeat stood_still, sync_was_slow; /* as last logged */
    struct group_stalls stalls;
    struct pending_write *writes; /* appended, not synced */
    unsigned write_count;
    unsigned write_room;
    uint64_t durable_write;
    struct held_messages held;
    struct raft_read reads[RAFT_READS_MAX]; /* what they came to, until the end of this flush */
    unsigned read_count;
    unsigned reads_open; /* begun by the owner, and not yet reported to it */
    uint64_t commit_index;
    uint64_t applied_index;
    uint64_t applied_term;                      /* of the entry at applied_index */
    uint64_t applied_us;                        /* when that was */
    struct group_membership applied_membership; /* as of applied_index */
    struct wire_snapshot restore;               /* takes the state's place before anything else is applied;
                                                   memory NULL: none */
    uint64_t snapshot_index;                    /* of the snapshot on disk */
    size_t snapshot_bytes;
    struct group_membership snapshot_membership;
    struct draft draft;
    uint64_t wanted_index;     /* see group_want_snapshot */
    uint64_t reserve_again_us; /* until then the leader's entries are refused without a try */
    uint64_t hold_again_us;    /* after the disk had too little room to set aside: not before this */
    uint64_t membership_index; /* of the entry that `membership` comes from, or of the snapshot */
    struct group_membership membership_before; /* the one before it, committed as all but the newest are */
    bool membership_dirty;                     /* the log has changed in a way that may have changed it */
    unsigned inputs, inputs_before;            /* of Raft, counted; and as of the last turn with a sync due */
    unsigned turns_without_sync;
    uint64_t rest_until_us;
    char *cannot_store,
        *cannot_compact;        /* from malloc, as an arbiter has thousands of groups; NULL: it can */
    uint64_t compact_again_us;  /* after a failed try: not before this */
    uint64_t campaign_delay_us; /* as commanded last */
    uint64_t full_logged_us;    /* when "disk full" was logged last */
    bool changed;
    char cannot_apply[ERROR_TEXT_BYTES]; /* "": it can */
    bool failed;
    bool fatal_told;
    char why_failed[ERROR_TEXT_BYTES];
};

/* ---- engine.c ---- */
enum error_code engine_open(struct raft_group *group, struct error *err); /* the events */
void engine_close(struct raft_group *group);
/* Starts raft from the membership and what the store held. */
enum error_code engine_start(struct raft_group *group, const struct store_recovered *recovered,
                             struct error *err);
/* Drops raft and all that waits for it. It can be started again. */
void engine_stop(struct raft_group *group);
/* After every input to raft. What comes of all inputs of a loop turn is one output: it is carried out at the
 * turn's end, up to the write, and the rest in the next one, if there is a write. */
void engine_step(struct raft_group *group);
/* A step after one of the owner's commands. The owner is notified only if it had an effect, so that one that
 * repeats its command on every change does not loop for ever. */
void engine_step_for_owner(struct raft_group *group);
/* Carries out what is due now, for a caller that must see its input's effect on the membership, or needs the
 * disk space to be up to date. */
void engine_take_output(struct raft_group *group);
void engine_receive(struct raft_group *group, const struct raft_message *message);
/* Is there room on the disk for so many more entries, beside those that wait to be written? Before the input
 * that brings them. */
enum error_code engine_reserve(struct raft_group *group, unsigned entry_count, size_t bytes,
                               struct error *err);
/* Takes the result of asking the store for room, and returns it. Any error but ERR_BUSY ends the member. */
enum error_code engine_note_room(struct raft_group *group, enum error_code failed, struct error *err);
/* The owner will be notified of a change, or of the group's end, before this loop turn or the next one
 * ends. */
void engine_note_change(struct raft_group *group);
void engine_fail(struct raft_group *group, const char *why);
/* Takes an apply or restore callback's result: ERR_NEWER ends the applying, anything else the member. */
void engine_not_applied(struct raft_group *group, enum error_code code, const char *why);

/* ---- snapshots.c ---- */
/* For raft_config. */
bool snapshots_decode_membership(const void *data, size_t size, struct raft_membership *out);
bool snapshots_decode(const void *data, size_t size, struct raft_membership *out);
/* What a start finds on disk (already unpacked), before raft begins; takes its memory. */
void snapshots_begin(struct raft_group *group, struct wire_snapshot *snapshot);
/* A large group's is then used from a mapping of its file, in place of the copy that the store has read. */
enum error_code snapshots_map(struct raft_group *group, struct raft_snapshot *snapshot, struct error *err);
void snapshots_drop_restore(struct raft_group *group);
/* With its seal. */
enum error_code snapshots_pack(const struct raft_group *group, const struct wire_snapshot *snapshot,
                               struct wire_bytes *bytes, struct error *err);
/* One from the leader, durably. */
enum error_code snapshots_save(struct raft_group *group, const struct raft_snapshot *snapshot,
                               struct error *err);
/* Before anything is applied: a snapshot that came takes the state's place. */
void snapshots_restore(struct raft_group *group);
/* After something was applied: makes one and shortens the log, if it is time. */
void snapshots_compact(struct raft_group *group);

/* For one of its own that is on disk: shortens raft's log. ERR_NO_MEMORY, ERR_INTERNAL. */
enum error_code snapshots_adopt(struct raft_group *group, const struct raft_snapshot *snapshot,
                                const struct group_membership *membership, struct error *err);
/* None was saved, and the log goes on as it is. */
void snapshots_postpone(struct raft_group *group, const char *why);

/* ---- draft.c ---- */
/* Starts a snapshot of what is applied now. */
void draft_begin(struct raft_group *group);
/* Without a draft it does nothing. */
void draft_discard(struct raft_group *group);
/* For raft_config. */
bool draft_spool(void *context, const struct raft_message *chunk, struct raft_snapshot *whole);
/* Is one under way that another must not replace? */
bool draft_is_busy(const struct raft_group *group, uint64_t now_us);

/* ---- room.c ---- */
/* After something was applied: sets room aside for the state as it is now. */
void room_follow(struct raft_group *group);
/* After a new snapshot, and once raft has let go of the old one. */
void room_give_back(struct raft_group *group);
bool room_wants_snapshot(const struct raft_group *group, bool quiet);
/* false: no entry is taken until the snapshot that is being written is done. */
bool room_log_may_grow(struct raft_group *group);

/* ---- rotation.c ---- */
void rotation_tick(struct raft_group *group, uint64_t now_us);
/* NULL forgets the last one. */
void rotation_take(struct peer *peer, const struct wire_rotation *report);

/* ---- members.c ---- */
/* The membership that counts, if it has changed: the newest in the log, or the snapshot's. */
void members_follow(struct raft_group *group);
/* Gives the peers the ids of the membership; makes peers of members that are not configured, and drops
 * those that are neither. */
enum error_code members_learn(struct raft_group *group, struct error *err);
/* Timers: have removed members been notified, and has this node been removed? */
void members_tick(struct raft_group *group, uint64_t now_us);
bool members_has(const struct group_membership *membership, const char *name, uint64_t id);
/* The member of that name. One whose removal is not committed is still a member: the removal may fail, and
 * may need that very member to commit. NULL: none. */
const struct group_membership_member *members_find(const struct raft_group *group, const char *name);

/* ---- addresses.c ---- */
const struct group_node *addresses_own_node(const struct raft_group *group);
/* The membership that counts has this address for the peer. */
void addresses_follow_log(struct peer *peer, const char *address);
/* Its greeting names this address as its own. */
void addresses_announce(struct peer *peer, const char address[GROUP_ADDRESS_BYTES]);
/* The peer has answered on our link. */
void addresses_confirm(struct peer *peer);
void addresses_tick(struct peer *peer, uint64_t now_us);

/* ---- change.c ---- */
/* On the leader: the next step of a change under way, if it is possible now. */
void change_step(struct raft_group *group, uint64_t now_us);

/* ---- generation.c ---- */
/* It has only a membership: the group's first, or that of a member that has just followed. */
bool generation_lacks_state(const struct wire_snapshot *snapshot);
/* Before a greeting is judged. true: it is of a later generation; all connections have been reset, and this member has
 * followed, or failed. */
bool generation_follow(struct raft_group *group, const struct wire_hello *hello, bool limited);
/* Writes `why` if the two are of different generations. */
void generation_judge(const struct raft_group *group, const struct wire_hello *hello,
                      char why[WIRE_REFUSED_BYTES]);

/* ---- greeting.c ---- */
bool greeting_pack(const struct raft_group *group, const char *to, const char *refused,
                   struct wire_bytes *out);
/* Both sides ask this of the other's greeting. "" in `why`: it fits; then peers_by_name has it. What does not
 * fit and might be let in is remembered. `limited`: as rights_are_limited. */
void greeting_judge(struct raft_group *group, const struct wire_hello *hello, bool limited,
                    char why[WIRE_REFUSED_BYTES]);
/* It refuses us, and its membership is newer than ours and does not list us: its index; otherwise 0. */
uint64_t greeting_lacks_us(const struct raft_group *group, const struct wire_hello *hello);
/* NULL: none of that name was seen lately. */
const struct non_member *greeting_non_member(const struct raft_group *group, const char *name,
                                             uint64_t now_us);
void greeting_forget(struct raft_group *group, uint64_t id);

/* ---- peers.c ---- */
extern const struct net_callbacks peers_callbacks;
enum error_code peers_open(struct raft_group *group, struct error *err);
struct peer *peers_by_name(struct raft_group *group, const char *name);
struct peer *peers_by_id(struct raft_group *group, uint64_t id);
/* false: there is no connection, or too much waits on it. */
bool peers_send(struct raft_group *group, uint64_t to, const struct wire_bytes *bytes);
bool peers_connected(const struct peer *peer);
const char *peers_trouble(const struct peer *peer);
enum error_code peers_add(struct raft_group *group, const char *name, const char *address, bool arbiter,
                          bool configured, struct error *err);
/* Ends its connections, both ways; it greets again. */
void peers_reset(struct peer *peer);
void peers_drop(struct peer *peer); /* the slot is free then */

#endif
