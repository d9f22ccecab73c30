/* policy_story.h - stories of whole clusters: a text file with times in the margin and the trace under each
 * command (as in story.h and story_file.h), run on the models of cluster.h; its checkers look on at every
 * step. Times of the models that a story does not set are fixed, not drawn.
 *
 *   cluster A B X [E=1s] [H=100ms] [net=1ms] [probe-timeout=2s] [start=500ms] [write=10ms] [seed=1] [no-vip]
 *           [mariadb | mysql | postgresql] [rejoin-auto] [shared-account] [copy=500ms]
 *           [available=10s]      durability, and lag_most
 *           [unsynced]           MySQL with sync_received = false
 *           [east=AB] [west=CD] [north=X] [south=E]   sites, and with them the newest programs
 *           [apart=10ms] [distant=south] [far=50ms]   one way between sites, and to the distant one
 *                                 the first line; all hosts are off
 *   on A B X | off A              power
 *   kill WHAT A                   server, agent, worker, vipd: SIGKILL; the service manager starts the last
 *                                 three again, but for
 *   stays-down A                  ... this host's agent
 *   stop WHAT A 3s                the same with SIGSTOP and SIGCONT; `host`: all of them
 *   restart A                     its server, by hand, in place
 *   compact A                     its agent takes a snapshot of the state
 *   crash A after 3 steps         its agent, that many steps of its raft later
 *   told-to-stop A                SIGTERM to its agent
 *   install A B | put-back A      the newest programs, or older ones, for the next start of its agent
 *   site A west | none            in its file, for the next start of its agent; it stands where it stood
 *   syncs-again A                 sync_received = true, for the next start of its agent
 *   late-lease A                  its vipd reads the last lease of the agent before only now
 *   cut A | B X, cut A > B, heal, delay KIND A > B 3s, drop KIND A > B        as in story.h
 *   applier A held 3s             received, not applied
 *   applier A busy 3s             the same, and its dbworker predicts that
 *   replication to B 300ms        on its way to it for that much longer
 *   disk A hangs | works          the server's: every write hangs
 *   log A lost | works            its binary log was removed: no replica that connects gets anything
 *   errant A [60]                 a transaction of the server's own, or so many
 *   skips A                       MariaDB: a statement there takes the place of the next one that it applies
 *   goes-back A 20                a backup is restored while it is off: so many transactions are gone
 *   promotion-loses A 5           its next promotion drops its last transactions
 *   promotes-itself A 5           PostgreSQL ends its recovery so many transactions early, on a new timeline
 *   rule-removed A                by hand: its commits wait for nobody
 *   reset A                       its binary log and GTIDs, by hand
 *   replicates-anew A [mute]      STOP SLAVE; START SLAVE by hand; mute: with its acknowledgements switched off
 *   replicates-no-more A          STOP SLAVE by hand
 *   reconnects A                  its receiver does, and its source does not notice that the connection broke
 *   checkpointer A busy 3s        PostgreSQL's: it reads no new settings for so long
 *   walsender to B busy 3s        the same
 *   applies-late A                its applier is told to stay behind, for hours
 *   fails A OPERATION | works A   each of fence, close, freeze, drain, follow, promote, open, rule
 *   fails A record                PostgreSQL's promotion begins its timeline, and then fails
 *   address A refused | accepted  by the kernel
 *   start A fails | works         the command that starts its server
 *   switchover to B [timeout=10s] [refused]
 *   failover to B [old-primary-is-off] [refused]
 *   pause 60s | resume
 *   set NAME VALUE [refused] | unset NAME   mhactl config; the checkers go by the first line
 *   had-data A 10                 so many transactions, before the cluster was
 *   runs-already A [writable | from B]   its server, started and set up by somebody else
 *   init A [discard-others] [refused]    mhactl init
 *   rebuild A [refused] | drain A [refused] | cancel A
 *   maintenance A on | off [refused], priority A 2 [refused]     0: never promoted
 *   restore B [refused | killed]  mhactl restore --over
 *   archive A fails | works
 *   rebuilds fail | work          before they have destroyed anything
 *   quiet | busy                  clients write, or not
 *   two-sites always | if-healthy  which commits must be in two sites from now on; I22 is the second
 *   mark
 *   expect WHAT [within TIME | for TIME]
 *
 * WHAT:
 *   serves A | none               it answers commits at the address
 *   primary A, sync A B, acks 1   as committed
 *   leader A
 *   aside A | no-aside A          it is rebuilt or drained, as committed
 *   open A | closed A, address A | no-address A, up A | down A (the server), follows A (the primary, now)
 *   in-place A                    its server was last started in place, not to follow
 *   waits A TEXT                  why its agent does not do more
 *   says A TEXT                   the summary of its status
 *   if-one-fails A TEXT           what it says of the next failure
 *   outcome TEXT                  of the last request
 *   change KIND                   the last one: first-start, failover, switchover, restart, forced
 *   changes 1, answers A | no-answers A, gap 300ms (at most), term-growth 1   since the mark
 *   outage-within 50ms            the history's outage is the gap since the mark, give or take so much */
#ifndef MHA_SIM_POLICY_STORY_H
#define MHA_SIM_POLICY_STORY_H

#include <stdbool.h>
#include <stddef.h>

/* false: `problem` says which line expected what. */
bool policy_story_run(const char *path, char *problem, size_t problem_bytes);

#endif
