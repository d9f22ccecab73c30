/* level.h - the feature level: what replicated commands and the replicated state may hold.
 *
 * All data members apply the same log. A field that one of them skipped would make its state diverge
 * silently, so each refuses what it does not know, and none writes what some member cannot read:
 *
 *   - A node's report says up to which level its program understands (NodeReport.feature_level; 0, as from
 *     the first release: LEVEL_FIRST).
 *   - The level in force is kept in the replicated state. cluster_command_pack leaves out what is newer.
 *   - The leader raises it by a command (policy_raise_level), once every data member has been heard for
 *     LEVEL_CALM_US without a break, and understands more. One that is away holds it back. Until then each
 *     program may be downgraded; afterwards an older one is refused.
 *   - It never goes back.
 *   - A program that meets what it does not know goes on voting and storing, takes no active role, and says
 *     why (group_cannot_apply, policy_stand_back).
 *
 * To add something to cluster.proto's commands or state: give it the next level if LEVEL_NEWEST is released
 * already, name it below, and write it only from that level on; what a guard in state.c means for all may
 * change only with `state->level`. An absent field means what was so before. Reports, requests and replies
 * need no level: a program ignores the fields that it does not know there. */
#ifndef MHA_CLUSTER_LEVEL_H
#define MHA_CLUSTER_LEVEL_H

#define LEVEL_FIRST 1u            /* the first release, commit e9840e4 */
#define LEVEL_EXCLUSION_REASON 2u /* why a node's data are replaced; the level itself */
#define LEVEL_HISTORY 3u          /* when a change of primary was, who asked for it, how long nobody served */
#define LEVEL_SETTINGS 4u         /* settings that are changed while the cluster runs (dynamic.h) */
#define LEVEL_OPERATIONS 5u /* priorities, the reason for maintenance, the virtual IP, restores, Galera */
#define LEVEL_DOUBT 6u      /* doubts about a copy of the data (doubt.h); sites; a forced bootstrap */

/* What this program understands. The tests build one from the future. */
#ifndef LEVEL_NEWEST
#define LEVEL_NEWEST 6u
#endif

#define LEVEL_CALM_US 10000000u

#endif
