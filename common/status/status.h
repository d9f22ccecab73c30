/* status.h - what a StatusReply means, for mhactl, the gate and the hooks alike. Pure. */
#ifndef MHA_STATUS_STATUS_H
#define MHA_STATUS_STATUS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "control.pb-c.h"

const Mha__NodeStatus *status_find_node(const Mha__StatusReply *status, uint64_t id);
const Mha__NodeStatus *status_find_name(const Mha__StatusReply *status, const char *name);
/* The name of member `id`; "" for 0, "unknown" for one that the reply does not list. */
const char *status_node_name(const Mha__StatusReply *status, uint64_t id);
/* NULL: there is none yet. */
const Mha__NodeStatus *status_primary(const Mha__StatusReply *status);
uint64_t status_epoch(const Mha__StatusReply *status); /* 0: no primary yet */
bool status_primary_open(const Mha__StatusReply *status);
/* NULL when nothing of the kind is under way. */
const Mha__Switchover *status_switchover(const Mha__StatusReply *status);
const Mha__VipChange *status_vip_change(const Mha__StatusReply *status);
const Mha__Pause *status_pause(const Mha__StatusReply *status);
const Mha__Force *status_force(const Mha__StatusReply *status);
/* Formed, a quorum, a primary that is reachable and whose server is open now, the address (if there is one)
 * held by that node. */
bool status_has_open_primary(const Mha__StatusReply *status);
/* There is one, and its commits have waited for WRITES_HANG_MS. */
bool status_writes_hang(const Mha__StatusReply *status);
/* There is one, and its commits do not hang. For programs that act: what they do must not depend on a try. */
bool status_takes_writes(const Mha__StatusReply *status);
/* It takes writes, but the try of writing (tries.h) says this. NULL: it does not, or nothing is said. */
const Mha__Finding *status_why_unwritable(const Mha__StatusReply *status);
/* Clients can write: it takes writes, and no try says otherwise. */
bool status_is_serving(const Mha__StatusReply *status);
/* The status comes from an arbiter, which sees the members but knows no database, primary or VIP. */
bool status_is_arbiters(const Mha__StatusReply *status);
/* For an arbiter: the group has a leader and a quorum. For an agent: it serves. */
bool status_is_fine(const Mha__StatusReply *status);
#define STATUS_WHY_BYTES 2048
/* After any one further failure a node would still serve. false: `why` says what is missing, for a person. */
bool status_bears_a_failure(const Mha__StatusReply *status, char *why, size_t size);
/* For people and their monitoring: it would, and no other promise is broken. */
bool status_is_redundant(const Mha__StatusReply *status, char *why, size_t size);
/* Members other than the primary that could take over now, as the configured durability demands. */
unsigned status_count_successors(const Mha__StatusReply *status);
/* Those of the regular check, then the doubt about its data. NULL: there are no more. */
const Mha__Finding *node_finding_at(const Mha__NodeStatus *node, size_t index);
const char *status_kind_name(Mha__MemberKind kind);
const char *status_change_name(Mha__ChangeKind kind);
const char *status_database_name(Mha__DbState state);
uint64_t status_phases_total_us(const Mha__Phases *phases);
/* "2026-12-31T23:59:59.123Z"; "" for 0. */
#define STATUS_TIME_BYTES 32
void status_wall_time(uint64_t since_1970_us, char text[STATUS_TIME_BYTES]);
/* A GTID list or set cut to what tells a person where the node stands: the last event of each domain, of each
 * server with the beginning of its UUID, the last timeline; "..." where it does not fit. "-" when empty. */
void status_short_position(const char *position, char *text, size_t size);
/* The same, but where it does not fit, the part that the primary writes to is kept. */
void status_moving_position(const Mha__StatusReply *status, const char *position, char *text, size_t size);

/* Appends ": 1.2 GB of 3.4 GB (35 %)", as far as that is known. */
void status_append_progress(uint64_t done_bytes, uint64_t total_bytes, char *text, size_t size);
/* One node's rebuild in a few words, "copying from db1: 1.2 of 3.4 GB (35 %)"; "" when none runs. */
void rebuild_describe(const Mha__NodeStatus *node, char *text, size_t size);
const char *status_trouble_name(Mha__DbTrouble kind); /* "" for none and what has no name */
/* The request changes nothing, so another host may be asked when one fails in the middle. */
bool request_is_read_only(const Mha__ControlRequest *request);

#endif
