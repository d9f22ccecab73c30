#include "backup/base/spare_memory.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "common/base/io.h"
#include "common/base/text.h"

#define CGROUP "/sys/fs/cgroup/"

/* On the first line that begins with `key`; 0: there is none. */
static uint64_t read_number(const char *path, const char *key)
{
    FILE *file = fopen(path, "re");
    const char *rest = NULL;
    char line[128];

    if (!file)
        return 0;
    while (!rest && fgets(line, sizeof line, file))
        rest = text_after(line, key);
    fclose(file);
    return rest ? strtoull(rest, NULL, 10) : 0;
}

/* /proc/meminfo ignores a container's limit. Its usage includes cached files, which a database keeps at that limit. */
static uint64_t container_room_bytes(void)
{
    static const struct {
        const char *limit, *usage, *statistics, *active, *inactive;
    } versions[] = {
        {CGROUP "memory.max", CGROUP "memory.current", CGROUP "memory.stat", "active_file ",
         "inactive_file "},
        {CGROUP "memory/memory.limit_in_bytes", CGROUP "memory/memory.usage_in_bytes",
         CGROUP "memory/memory.stat", "total_active_file ", "total_inactive_file "},
    };

    for (size_t i = 0; i < sizeof versions / sizeof versions[0]; i++) {
        uint64_t room = read_number(versions[i].limit, "");

        if (!room)
            continue;
        room += read_number(versions[i].statistics, versions[i].active) +
                read_number(versions[i].statistics, versions[i].inactive);
        uint64_t used = read_number(versions[i].usage, "");
        return room - MIN(room, used);
    }
    return UINT64_MAX;
}

uint64_t spare_memory_mb(void)
{
    uint64_t host_mb = read_number("/proc/meminfo", "MemAvailable:") >> 10,
             container_mb = container_room_bytes() >> 20;

    return MIN(host_mb, container_mb);
}

void spare_memory_yield(void)
{
    int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

    if (fd >= 0)
        dprintf(fd, "1000");
    io_close(&fd);
}
