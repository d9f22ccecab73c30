/* compare.h - what concerns several nodes, compared: pure functions of what each node said of itself.
 *
 * `mhactl check` asks every node for its own findings and its facts (CheckFacts); here the facts are
 * compared: server_ids that must differ, versions and settings that must agree, wall clocks, keys, the
 * virtual IP, and room on the disks. Findings name the node that needs correcting. */
#ifndef MHA_API_COMPARE_COMPARE_H
#define MHA_API_COMPARE_COMPARE_H

#include <stdint.h>

#include "common/base/site.h"
#include "common/status/finding.h"
#include "control.pb-c.h"

struct compare_node {
    const char *name;
    bool arbiter;
    bool self;                      /* the node that was asked: the others' clocks are compared with its */
    const Mha__ControlReply *reply; /* NULL: it has not answered */
    const char *trouble;            /* why not, as far as the one that was asked knows; "" */
    bool other_key;                 /* `trouble` is that it has another key */
    bool connected;                 /* to the node that was asked */
    bool only_calls;                /* it connects to the node that was asked, which cannot connect to it */
    bool only_answers;              /* the other way round */
    bool voter;
    bool never_promoted;
    struct site site; /* as committed */
    const char *address;
    bool two_keys; /* it has a next key beside the one in force (common/net/keyring.h) */
    bool full_key; /* it has the cluster's key, and no arbiter's */
    bool takes_no_arbiter_key;
    uint64_t asked_us, answered_us; /* CLOCK_REALTIME here when it was asked, and when the answer came */
};

struct compare_input {
    unsigned count;
    const struct compare_node *nodes;
    const char *primary; /* node name; "": none */
    bool primary_open;
    const char *vip;                 /* without prefix length; "": none */
    const struct vip_settings *vips; /* the further ones; may be NULL */
    unsigned port;                   /* of the primary's database */
    const char *cluster, *key_file;  /* for remedies */
    bool unmanaged;                  /* a Galera node has no agent yet */
    bool switchover;                 /* the nodes are its two ends, and only what is to refuse it is fatal */
};

/* Wall clocks that are further apart are reported: a second, beyond what the messages' transit time
 * explains. */
#define COMPARE_CLOCK_US 1000000

/* With less room on its disk a member is near the end of what it can store. */
#define COMPARE_DISK_FREE_MB 64

/* `out` has the nodes' own findings, of which some may become fatal. */
void compare_nodes(const struct compare_input *input, struct findings *out);
/* The part of that which applications would notice after a switchover. */
void compare_alike(const struct compare_input *input, struct findings *out);

/* For a host that cannot follow `mhactl vip set`. */
#define COMPARE_VIP_CHANGE_REMEDY \
    "mhactl status   (after correcting the cause: the agent retries at least once a minute)"
/* For a vipd that is not connected; `why` as vip_state.reason has it. */
const char *compare_vipd_remedy(const char *why);
/* For a node (NULL: this one) that could not be checked. Returns `remedy`. */
const char *compare_retry_remedy(const char *node, char remedy[REMEDY_BYTES]);

/* "10.11.6-MariaDB-log", "8.4.3": the series (major * 100 + minor) and the patch level. false: no version. */
bool compare_version(const char *text, unsigned *series, unsigned *patch);

#endif
