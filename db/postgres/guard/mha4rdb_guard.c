/* mha4rdb_guard - a library for PostgreSQL's shared_preload_libraries, for versions 15 to 18: a client is
 * told "committed" only for what synchronous_standby_names has acknowledged.
 *
 * The server has two ways round that rule. A commit that is cancelled while it waits for its standbys returns
 * as committed, with a warning that drivers do not show (SyncRepWaitForLSN in syncrep.c). And any session may
 * lower synchronous_commit. So, for as long as a client's transaction commits:
 *
 *   - SIGINT, by which cancels and timeouts arrive, is blocked. It is delivered afterwards, and ends whatever
 *     the statement has left to do. A session that is terminated tells its client nothing, so that is left
 *     as the way to end a wait.
 *   - synchronous_commit is at least `on`. Setting it lower is no error, so applications run unchanged.
 *
 * The same goes for background workers. Those of subscriptions lower the setting by default, and confirm to
 * their publisher what they have committed, which is never sent again.
 *
 * It is compiled against the server's headers, and shares no code with the rest of mha4rdb. */
#include "postgres.h"

#include <signal.h>

#include "access/xact.h"
#include "access/xlog.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "replication/logicalworker.h"
#include "replication/syncrep.h"
#include "tcop/utility.h"
#include "utils/guc.h"

PG_MODULE_MAGIC;

#if PG_VERSION_NUM < 160000
void _PG_init(void); /* later fmgr.h declares it */
#endif

static char *exempt_role;
static bool guards_subscriptions = true;
static bool cancels_blocked;
static ProcessUtility_hook_type run_utility;

/* Autovacuum answers nobody, and lowers the setting on purpose. The agent writes its epoch record while the
 * server is still closed. The role that logged in counts, not one that was set afterwards. */
static bool is_guarded(void)
{
    char *role;
    bool exempt;

    if (MyBackendType != B_BACKEND)
        return MyBackendType == B_BG_WORKER;
    role = GetUserNameFromId(GetAuthenticatedUserId(), true);
    if (!role)
        return true; /* dropped since */
    exempt = strcmp(role, exempt_role) == 0;
    pfree(role);
    return !exempt;
}

static void block_cancels(bool block)
{
    sigset_t cancel;

    if (block == cancels_blocked)
        return;
    sigemptyset(&cancel);
    sigaddset(&cancel, SIGINT);
    sigprocmask(block ? SIG_BLOCK : SIG_UNBLOCK, &cancel, NULL);
    cancels_blocked = block;
}

/* Nothing is committed yet, so an error here rolls the transaction back. */
static void begin_commit(void)
{
    if (!is_guarded())
        return;
    /* As SET LOCAL: the session's own value returns with the transaction's end, after the wait. */
    if (synchronous_commit < SYNCHRONOUS_COMMIT_REMOTE_FLUSH)
        set_config_option("synchronous_commit", "on", PGC_USERSET, PGC_S_SESSION, GUC_ACTION_LOCAL, true,
                          ERROR, false);
    block_cancels(true);
    CHECK_FOR_INTERRUPTS(); /* a cancel that has arrived already would end the wait as well */
}

/* At the end of each transaction of a subscription's worker, its first included, which is over before it
 * connects to the publisher. */
static void guard_subscription(void)
{
    static bool has_waited;

    /* In the way that the worker sets it, and for good: it ends prepared transactions past all hooks. */
    if (synchronous_commit < SYNCHRONOUS_COMMIT_REMOTE_FLUSH)
        SetConfigOption("synchronous_commit", "on", PGC_BACKEND, PGC_S_OVERRIDE);
    if (has_waited)
        return;
    /* It will confirm all that this server has, also a commit over whose wait the last worker was ended. */
    begin_commit();
    HOLD_INTERRUPTS();
    SyncRepWaitForLSN(GetFlushRecPtr(NULL), true);
    RESUME_INTERRUPTS();
    CHECK_FOR_INTERRUPTS();
    has_waited = true;
}

static void on_transaction(XactEvent event, void *context)
{
    (void)context;
    if (event == XACT_EVENT_PRE_COMMIT && IsLogicalWorker() && !RecoveryInProgress())
        guard_subscription();
    if (event == XACT_EVENT_PRE_COMMIT || event == XACT_EVENT_PRE_PREPARE) {
        if (TransactionIdIsValid(GetTopTransactionIdIfAny())) /* else it has written nothing */
            begin_commit();
    } else if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_PREPARE || event == XACT_EVENT_ABORT) {
        block_cancels(false);
    }
}

static bool ends_prepared(const Node *statement)
{
    const TransactionStmt *control = (const TransactionStmt *)statement;

    return IsA(statement, TransactionStmt) &&
           (control->kind == TRANS_STMT_COMMIT_PREPARED || control->kind == TRANS_STMT_ROLLBACK_PREPARED);
}

/* These two wait within the statement, whose own transaction has no ID. */
static void on_utility(PlannedStmt *plan, const char *text, bool read_only_tree,
                       ProcessUtilityContext context, ParamListInfo parameters, QueryEnvironment *environment,
                       DestReceiver *receiver, QueryCompletion *completion)
{
    if (!ends_prepared(plan->utilityStmt)) {
        run_utility(plan, text, read_only_tree, context, parameters, environment, receiver, completion);
        return;
    }
    PG_TRY();
    {
        begin_commit();
        run_utility(plan, text, read_only_tree, context, parameters, environment, receiver, completion);
    }
    PG_FINALLY();
    {
        block_cancels(false);
    }
    PG_END_TRY();
}

void _PG_init(void)
{
    DefineCustomStringVariable("mha4rdb_guard.exempt_role", "The role of mha4rdb's agent.",
                               "Its commits may be cancelled, and need not wait for a standby.", &exempt_role,
                               "mha4rdb", PGC_SIGHUP, 0, NULL, NULL, NULL);
    /* For `mhactl check`: a server keeps the library that it was started with, whatever is installed. */
    DefineCustomBoolVariable("mha4rdb_guard.subscriptions", "The workers of subscriptions are guarded.", NULL,
                             &guards_subscriptions, true, PGC_INTERNAL, GUC_NO_SHOW_ALL | GUC_NO_RESET_ALL,
                             NULL, NULL, NULL);
    MarkGUCPrefixReserved("mha4rdb_guard");
    RegisterXactCallback(on_transaction, NULL);
    run_utility = ProcessUtility_hook ? ProcessUtility_hook : standard_ProcessUtility;
    ProcessUtility_hook = on_utility;
}
