/* readers.h - the addresses for read traffic: which node holds each (design, section 7). Pure.
 *
 *   reader_fitness.c  every node judges whether its own server should be read from
 *   reader_grants.c   the leader gives each address to one fit node
 *   reader_leases.c   that node turns the grant into a lease for its vipd, or gives the address up
 *
 * All of it travels in the nodes' reports (ReaderReport of agent.proto), and nothing is in the log. A lease is
 * longer than a failover, so readers on a healthy replica notice none. No two are live at once:
 *
 *   - A grant quotes the stamp of the holder's last report. The holder counts the lease from that stamp, less a
 *     margin, and the leader from the arrival of that report.
 *   - The leader gives an address to another node once that count has run out, or once the holder reports that
 *     the address is gone and that it will refuse every grant that may still be on its way.
 *   - A new leader waits for the length of a lease, unless a node shows that it has the live one, or all show
 *     that they have none.
 *
 * The leader grants the addresses of its own file, and those that nodes in other sites claim.
 *
 * The same rules serve every kind of server, Galera too. */
#ifndef MHA_CLUSTER_READERS_H
#define MHA_CLUSTER_READERS_H

#include "agent/cluster/policy.h"
#include "agent/vip/settings.h"

#define READERS_LEASE_ELECTIONS 3
/* Only after a replica has been fit for so many E does an address move to it that has a holder. */
#define READERS_STEADY_ELECTIONS 3
#define READERS_MARKS 5
#define READERS_GRANTS_MAX (3 * VIP_READERS_MAX) /* of all sites together */

/* What the edge knows of one address. */
struct reader_fact {
    const Mha__VipState *vip; /* as vipd said last, with the address */
    bool connected;
    uint64_t released_epoch; /* as policy_input.vip_released_epoch */
    bool turns_away;         /* it is here, and new connections through it keep failing */
};

struct reader_facts {
    uint64_t run; /* differs with each start of the agent; not 0 */
    uint64_t lag_most_us;
    bool fall_back;
    unsigned count; /* 0: the rest means nothing */
    struct reader_fact addresses[VIP_READERS_MAX];
};

struct reader_fitness {
    bool current;         /* it has been seen to keep up, and has not fallen behind since */
    uint64_t in_touch_us; /* when it last knew a leader */
    uint64_t astray_us;   /* since when it does not replicate from a primary that serves; 0: it does */
    uint64_t steady_us;   /* since when it is a fit replica that replicates; 0: it is not */
    uint64_t epoch;       /* of the primary that the marks are of */
    uint64_t compared_us; /* the own observation that was last compared with them */
    unsigned mark_count;  /* where the primary's log ended, as far as this server has not applied that */
    struct {
        uint64_t at_us;
        struct position end;
    } marks[READERS_MARKS]; /* the oldest first */
    const char *why_not;    /* static text; "": it is fit; NULL: not judged yet */
};

struct reader_lease {
    bool known;          /* vipd has said what an earlier agent left */
    uint64_t until_us;   /* 0: none */
    uint64_t epoch;      /* vipd was last given a lease under it */
    uint64_t given_us;   /* no lease that this agent gave to vipd ends later */
    uint64_t void_us;    /* grants with an earlier stamp are refused */
    uint64_t failing_us; /* since when it is leased, and not in service; 0: not so */
    uint64_t failed_us;  /* when it was last given up for that */
    unsigned failures;   /* in a row */
    /* It was given up because readers were turned away: by which start of the server, and until when a spell of
     * service does not undo `failures`; 0: it was not. */
    uint64_t turned_away_by, probation_us;
};

struct reader_grant {
    bool inherited; /* an earlier leader may have given it to anybody */
    uint64_t node;  /* 0: nobody */
    uint64_t run;   /* of its agent */
    uint64_t stamp_us, length_us;
    uint64_t until_us; /* by then every lease has run out */
    uint64_t floor_us; /* ... and those of its earlier runs, which a release does not speak for */
    bool revoked;
};

/* Zeroed at first. Leases and claims are as reader_facts.addresses. */
struct readers {
    uint64_t inherited_us; /* no lease of an earlier agent on this host ends later */
    struct reader_fitness fitness;
    struct reader_lease leases[VIP_READERS_MAX];

    uint64_t term; /* of the leadership that made the grants; 0: this node does not lead */
    uint64_t membership_index, members_changed_us;
    struct reader_grant grants[READERS_GRANTS_MAX];
    char granted[READERS_GRANTS_MAX]
                [VIP_ADDRESS_BYTES]; /* the address of each; "": none. The own ones come first */
    bool for_other_sites; /* a node there has claimed an address, so this one takes part even without any */

    bool news; /* others wait for it: report at once */
    Mha__ReaderReport report;
    Mha__ReaderClaim claims[VIP_READERS_MAX], *claim_pointers[VIP_READERS_MAX];
    Mha__ReaderGrant sent[READERS_GRANTS_MAX], *sent_pointers[READERS_GRANTS_MAX];
};

/* One turn. Afterwards vipd is to get leases[].until_us under leases[].epoch, or a release where that is 0 and
 * leases[].known. input->self->report->readers must be what readers_report returned. */
void readers_decide(struct readers *readers, const struct reader_facts *facts,
                    const struct policy_input *input);
/* For the own NodeReport; points into `readers`. NULL if no site has addresses. */
Mha__ReaderReport *readers_report(struct readers *readers, const struct reader_facts *facts,
                                  const struct raft_status *raft, uint64_t election_us, uint64_t now_us);
/* None of the addresses is here, as far as this agent can see to that. */
bool readers_are_gone(const struct readers *readers, const struct reader_facts *facts, uint64_t now_us);
/* This node has given that address up because it turned readers away, and is still passed over for that. */
bool readers_turned_away(const struct readers *readers, const char *address);
/* What a node last reported of an address; NULL: nothing. */
const Mha__ReaderClaim *readers_claim_of(const struct policy_node *node, const char *address);

/* ---- between the files ---- */
void readers_judge(struct reader_fitness *fitness, const struct reader_facts *facts,
                   const struct policy_input *input, bool leased);
/* The claims of a node in another site; NULL: it is not there, or has none. */
const Mha__ReaderReport *readers_of_other_site(const struct policy_input *input,
                                               const struct policy_node *node);
void readers_grant(struct readers *readers, const struct reader_facts *facts,
                   const struct policy_input *input);

#endif
