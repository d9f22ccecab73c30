/* table.h - the kind of each request in ControlRequest of control.proto. */
#ifndef MHA_API_REQUESTS_TABLE_H
#define MHA_API_REQUESTS_TABLE_H

#include "agent/api/requests/kind.h"

#define REQUEST_KINDS(ROW)                \
    ROW(STATUS, request_status)           \
    ROW(WATCH, request_watch)             \
    ROW(VERSION, request_version)         \
    ROW(CHECK, request_check)             \
    ROW(KEY, request_key)                 \
    ROW(BACKUP, request_backup)           \
    ROW(JOBS, request_jobs)               \
    ROW(INVITE, request_invite)           \
    ROW(MEMBER, request_member)           \
    ROW(INIT, request_init)               \
    ROW(SWITCHOVER, request_switchover)   \
    ROW(FAILOVER, request_failover)       \
    ROW(PAUSE, request_pause)             \
    ROW(RESUME, request_resume)           \
    ROW(MAINTENANCE, request_maintenance) \
    ROW(PRIORITY, request_priority)       \
    ROW(TRUST, request_trust)             \
    ROW(VERIFY, request_verify)           \
    ROW(REBUILD, request_rebuild)         \
    ROW(DONATE, request_donate)           \
    ROW(RESTORE, request_restore)         \
    ROW(CONFIG, request_config)           \
    ROW(VIP, request_vip)                 \
    ROW(SERVICES, request_services)       \
    ROW(RELOAD, request_unknown) /* an arbiter's */

#define REQUEST_DECLARE(body, kind) extern const struct request_kind kind;
REQUEST_KINDS(REQUEST_DECLARE)

/* request_unknown, if this version does not know it: that is the admin's, and is left to the leader. */
const struct request_kind *request_kind_of(const Mha__ControlRequest *asked);
/* The request in a few printable words. */
void request_describe(const Mha__ControlRequest *asked, char *text, size_t size);

#endif
