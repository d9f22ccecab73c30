#include "db/orphans.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>

#include "db/server_process.h"

/* proc_sysvipc(5): "key shmid perms size cpid lpid nattch ..." */
static bool segment_is_in_use(pid_t creator)
{
    FILE *file = fopen("/proc/sysvipc/shm", "re");
    char line[512];
    bool found = false;

    while (file && !found && fgets(line, sizeof line, file)) {
        int pid;
        unsigned long attached;
        found =
            sscanf(line, "%*s %*s %*s %*s %d %*s %lu", &pid, &attached) == 2 && pid == creator && attached;
    }
    if (file)
        fclose(file);
    return found;
}

bool orphans_remain(pid_t pid)
{
    uint64_t page_faults;

    /* /proc may hide other users' processes, and kill() does not. A zombie has exited. */
    if (pid <= 1 ||
        ((kill(pid, 0) == 0 || errno != ESRCH) && server_process_state(pid, NULL, &page_faults) != 'Z'))
        return false;
    return segment_is_in_use(pid);
}
