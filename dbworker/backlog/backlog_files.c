#include "dbworker/backlog/backlog_files.h"

#define HEAD_BYTES 1000     /* of a transaction: they may arrive before the rest */
#define STILL_US 200000     /* about one regular probe */
#define ORIGIN (1ull << 60) /* bytes are counted from here, so that earlier files have room below */

static uint64_t file_of(uint64_t place)
{
    return place >> PROBE_LOG_FILE_SHIFT;
}

static uint64_t offset_of(uint64_t place)
{
    return place - (file_of(place) << PROBE_LOG_FILE_SHIFT);
}

static bool file_is_known(const struct backlog *backlog, uint64_t place)
{
    return file_of(place) >= backlog->first_file && file_of(place) <= backlog->last_file;
}

/* Of a place in a known file, even beyond what is believed to be its end. */
static uint64_t unclamped_at(const struct backlog *backlog, uint64_t place)
{
    return backlog->begins[file_of(place) % BACKLOG_FILES] + offset_of(place);
}

uint64_t backlog_bytes_at(const struct backlog *backlog, uint64_t place)
{
    uint64_t file = file_of(place), bytes = unclamped_at(backlog, place);
    uint64_t end = file < backlog->last_file ? backlog->begins[(file + 1) % BACKLOG_FILES] : bytes;
    return bytes < end ? bytes : end;
}

/* Overestimates if relay logs older than the applier's remain. */
static uint64_t unread_relay_log(const struct probe_result *probed)
{
    return probed->relay_log_bytes > probed->relay_log_applied
               ? probed->relay_log_bytes - probed->relay_log_applied
               : 0;
}

/* Where the receiver's file begins, if the relay logs before the applier's have been deleted. */
static uint64_t begin_by_unread(const struct backlog *backlog, const struct probe_result *probed)
{
    return unclamped_at(backlog, probed->applied_log) + unread_relay_log(probed) -
           offset_of(probed->received_log);
}

/* No server tells where a file of its source ended, and it is often a large transaction that ends one. So the
 * rest of it is what the relay logs have grown by, less what has arrived of the new file. If that is negative, old
 * ones were deleted meanwhile. */
static uint64_t find_begin(const struct backlog *backlog, const struct probe_result *probed)
{
    uint64_t begin = backlog->received + probed->relay_log_bytes - backlog->relay_log_bytes -
                     offset_of(probed->received_log);

    if (begin < backlog->received && probed->relay_log_bytes && file_is_known(backlog, probed->applied_log))
        begin = begin_by_unread(backlog, probed);
    return begin > backlog->received ? begin : backlog->received;
}

/* A MySQL that keeps up deletes old relay logs just when such a transaction arrives, which hides that much of it.
 * It has usually done so by the time that its applier stands still in the part of the file that no probe saw arrive.
 * false: the old relay logs were deleted late, and have been counted as backlog. That is ignored while a large
 * transaction's rows are known, since the estimate then goes by those. */
static bool correct_begin(struct backlog *backlog, const struct probe_result *probed)
{
    uint64_t *begin = &backlog->begins[backlog->last_file % BACKLOG_FILES], found;

    if (!probed->relay_log_bytes || !file_is_known(backlog, probed->applied_log) ||
        file_of(probed->applied_log) + 1 != backlog->last_file ||
        probed->applied_log != backlog->applied_log || backlog->busy_us < STILL_US ||
        unclamped_at(backlog, probed->applied_log) + HEAD_BYTES < backlog->seen_end)
        return true;
    found = begin_by_unread(backlog, probed);
    if (found > *begin + BACKLOG_BULK_BYTES) {
        backlog->first_ends = found;
        *begin = found;
        if (backlog->large.count) /* it is the rest of that burst */
            backlog->burst_begins = backlog->large.waiting[backlog->large.count - 1].begin;
    }
    return found + BACKLOG_BULK_BYTES >= *begin || backlog->large.count;
}

bool backlog_follow_files(struct backlog *backlog, const struct probe_result *probed)
{
    uint64_t place = probed->received_log, file = file_of(place), begin;

    if (!backlog->probed_us || file < backlog->last_file || file - backlog->last_file >= BACKLOG_FILES ||
        (file == backlog->last_file &&
         (backlog_bytes_at(backlog, place) < backlog->received || !correct_begin(backlog, probed)))) {
        backlog->first_file = backlog->last_file = file;
        backlog->begins[file % BACKLOG_FILES] = ORIGIN;
        return false;
    }
    if (file == backlog->last_file)
        return true;
    begin = find_begin(backlog, probed);
    backlog->seen_end =
        backlog->received - backlog->applied < BACKLOG_BULK_BYTES ? backlog->received : UINT64_MAX;
    while (backlog->last_file < file)
        backlog->begins[++backlog->last_file % BACKLOG_FILES] = begin;
    if (backlog->last_file - backlog->first_file >= BACKLOG_FILES)
        backlog->first_file = backlog->last_file - BACKLOG_FILES + 1;
    return true;
}

/* In a file from before this worker's time, the applier has all of the relay log before it that it has not passed.
 * That is too much where applied relay logs are kept, so it is only used there. */
uint64_t backlog_find_applier(const struct backlog *backlog, const struct probe_result *probed, bool goes_on,
                              uint64_t received)
{
    uint64_t unread = unread_relay_log(probed);
    uint64_t latest = backlog->begins[backlog->first_file % BACKLOG_FILES];

    if (file_is_known(backlog, probed->applied_log))
        return backlog_bytes_at(backlog, probed->applied_log);
    if (goes_on && file_of(probed->applied_log) == file_of(backlog->applied_log) &&
        probed->applied_log >= backlog->applied_log)
        return backlog->applied + (probed->applied_log - backlog->applied_log);
    return received - unread < latest ? received - unread : latest;
}

bool backlog_applier_jumps(const struct backlog *backlog, const struct probe_result *probed)
{
    return !file_is_known(backlog, backlog->applied_log) &&
           file_of(probed->applied_log) != file_of(backlog->applied_log);
}
