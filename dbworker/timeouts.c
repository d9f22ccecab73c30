#include "dbworker/timeouts.h"

#define CLOSE_LONGEST_US 3600000000ULL
#define WELL_AGAIN_US 1000000

static const struct {
    uint64_t limit_us;
    bool gives_way;
} operations[DB_OPS] = {
    [DB_OP_CLOSE] = {0, true},
    [DB_OP_FREEZE] = {10000000, false},
    [DB_OP_DRAIN] = {CLOSE_LONGEST_US, true},
    [DB_OP_FOLLOW] = {45000000, true},
    [DB_OP_PROMOTE] = {20000000, false},
    [DB_OP_OPEN] = {10000000, false},
    [DB_OP_SET_COMMIT_RULE] = {10000000, false},
    [DB_OP_SET_ACKNOWLEDGING] = {10000000, false},
    [DB_OP_GALERA] = {25000000, false},
};

uint64_t timeout_operation_us(enum db_op op, uint64_t timeout_us)
{
    if (op == DB_OP_CLOSE)
        return timeout_us < CLOSE_LONGEST_US ? timeout_us : CLOSE_LONGEST_US;
    return operations[op].limit_us;
}

bool timeout_gives_way(enum db_op op)
{
    return operations[op].gives_way;
}

uint64_t timeout_late_us(uint64_t since_us, uint64_t now_us)
{
    return since_us && now_us > since_us ? now_us - since_us : 0;
}

uint64_t timeout_next_us(uint64_t since_us, uint64_t now_us, const struct timeouts *timeouts,
                         uint64_t interval_us)
{
    uint64_t late = since_us + timeouts->standstill_us, too_late = since_us + timeouts->timeout_us, next;

    if (since_us == 0)
        return UINT64_MAX;
    if (now_us < since_us + timeouts->standstill_us / 2)
        return since_us + timeouts->standstill_us / 2;
    if (now_us < late)
        return late;
    next = late + ((now_us - late) / interval_us + 1) * interval_us;
    return now_us < too_late && next > too_late ? too_late : next;
}

uint64_t timeout_again_us(uint64_t timeout_us)
{
    return timeout_us < WELL_AGAIN_US ? timeout_us : WELL_AGAIN_US;
}

enum hang_verdict timeout_judge_hang(Mha__DbState state, uint64_t unanswered_us, uint64_t hung_us,
                                     uint64_t now_us, uint64_t timeout_us)
{
    if (unanswered_us && state != MHA__DB_STATE__DB_UP)
        return HANG_UNCHANGED;
    if (state == MHA__DB_STATE__DB_HUNG && now_us < hung_us + timeout_again_us(timeout_us))
        return HANG_SETTLES;
    return HANG_NONE;
}
