/* commits.h - what the agent and the dbworker agree on about a primary's commits. */
#ifndef MHA_DB_COMMITS_H
#define MHA_DB_COMMITS_H

/* After so long without a commit, the dbworker makes one. */
#define COMMITS_IDLE_MS 10000

#endif
