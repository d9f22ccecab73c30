#include "dbworker/standstill.h"

#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <time.h>

#include "common/base/file.h"
#include "db/server_process.h"

/* Between two samples; what is more is this program's own standstill. */
#define SEEN_US 50000
/* So few requests in all that time are no work: the kernel has some of its own for a disk where all else
 * waits. A busy one was seen to complete a hundred and more. */
#define MOVES_MIN 8
/* A limit for a server with thousands of clients; its own, and those of the agent, are the oldest and come first. */
#define THREADS_MAX 1000

void standstill_forget(struct standstill *still)
{
    *still = (struct standstill){0};
}

/* Whether a thread of it waits for a disk, and none is held by a debugger, which copies a process's memory or
 * its stacks and lets it go on. */
bool standstill_waits_for_disk(pid_t pid)
{
    struct dirent *entry;
    bool waits = false;
    unsigned count = 0;
    DIR *folder;

    folder = opendir(SPRINTF("/proc/%d/task", (int)pid));
    while (folder && count < THREADS_MAX && (entry = readdir(folder))) {
        uint64_t page_faults;
        char state;
        if (entry->d_name[0] == '.')
            continue;
        count++;
        state = server_process_state(pid, entry->d_name, &page_faults);
        waits = waits || state == 'D';
        if (state == 't') {
            waits = false;
            break;
        }
    }
    if (folder)
        closedir(folder);
    return waits;
}

uint64_t standstill_cpu_us(pid_t pid)
{
    struct timespec used;
    clockid_t id;

    if (clock_getcpuclockid(pid, &id) != 0 || clock_gettime(id, &used) != 0)
        return 0;
    return (uint64_t)used.tv_sec * 1000000 + (uint64_t)used.tv_nsec / 1000;
}

char standstill_thread_state(pid_t pid, pid_t thread, uint64_t *ticks)
{
    char stat[1024], state = '\0';
    uint64_t user = 0, system = 0;
    bool found = file_read_small(SPRINTF("/proc/%d/task/%d/stat", (int)pid, (int)thread), stat, sizeof stat);
    const char *end = found ? strrchr(stat, ')') : NULL;

    if (end)
        sscanf(end, ") %c %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %" SCNu64 " %" SCNu64, &state, &user,
               &system);
    *ticks = user + system;
    return state;
}

static bool is_in_disk_wait(pid_t pid, const void *unused)
{
    uint64_t page_faults;

    (void)unused;
    return server_process_state(pid, NULL, &page_faults) == 'D';
}

static bool any_waits_for_disk(pid_t pid, bool has_children)
{
    return standstill_waits_for_disk(pid) ||
           (has_children && server_process_has_child(pid, is_in_disk_wait, NULL));
}

bool standstill_is_awake(pid_t pid, bool has_children)
{
    uint64_t page_faults;
    char state = server_process_state(pid, NULL, &page_faults);

    return (state == 'R' || state == 'S') && !any_waits_for_disk(pid, has_children);
}

/* Requests of all kinds (kernel: Documentation/block/stat.rst; flushes since 5.5). false: a file system
 * without a device of its own (NFS, btrfs, ZFS), of which nothing is known. */
static bool add_completed(dev_t disk, uint64_t *sum)
{
    char text[512];
    uint64_t reads, writes, flushes = 0;

    file_read_small(SPRINTF("/sys/dev/block/%u:%u/stat", major(disk), minor(disk)), text, sizeof text);
    if (sscanf(text, "%" SCNu64 " %*s %*s %*s %" SCNu64 " %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %" SCNu64,
               &reads, &writes, &flushes) < 2)
        return false;
    *sum += reads + writes + flushes;
    return true;
}

static bool disks_completed(const dev_t disks[DB_DISKS_MAX], uint64_t *sum)
{
    *sum = 0;
    for (int i = 0; i < DB_DISKS_MAX && disks[i]; i++)
        if (!add_completed(disks[i], sum))
            return false;
    return disks[0] != 0;
}

/* By anybody: of a server's children the page faults are not counted. proc_vmstat(5) */
static uint64_t pages_swapped_in(void)
{
    FILE *file = fopen("/proc/vmstat", "re");
    char line[128];
    uint64_t pages = 0;

    while (file && fgets(line, sizeof line, file) && sscanf(line, "pswpin %" SCNu64, &pages) != 1)
        ;
    if (file)
        fclose(file);
    return pages;
}

enum standstill_cause standstill_sample(struct standstill *still, pid_t pid, bool has_children,
                                        const dev_t disks[DB_DISKS_MAX], uint64_t now_us, uint64_t enough_us)
{
    uint64_t page_faults, completed;
    bool stopped = server_process_state(pid, NULL, &page_faults) == 'T', first = still->sampled_us == 0;
    uint64_t passed_us = first ? 0 : now_us - still->sampled_us;
    bool known = disks_completed(disks, &completed), moved;

    completed += page_faults + (has_children ? pages_swapped_in() : 0);
    moved = !first && known && completed >= still->completed + MOVES_MIN;
    still->sampled_us = now_us;
    if (first || (!stopped && (!known || moved)))
        still->still_us = 0;
    else
        still->still_us += passed_us < SEEN_US ? passed_us : SEEN_US;
    if (moved)
        still->moved_us = now_us;
    if (still->still_us == 0)
        still->completed = completed;
    if (still->still_us > still->longest_us)
        still->longest_us = still->still_us;
    if (still->still_us < enough_us)
        return STANDSTILL_NONE;
    if (stopped)
        return STANDSTILL_STOPPED;
    if (any_waits_for_disk(pid, has_children))
        return STANDSTILL_DISK;
    still->still_us = 0;
    return STANDSTILL_NONE;
}
