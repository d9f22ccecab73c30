/* spare_memory.h - the memory that a restoring server may take beside the live one. */
#ifndef MHA_BACKUP_BASE_SPARE_MEMORY_H
#define MHA_BACKUP_BASE_SPARE_MEMORY_H

#include <stdint.h>

/* What the host has available, or what is left below a container's limit if that is less. 0: not known. */
uint64_t spare_memory_mb(void);
/* If memory runs out, the kernel is to kill this process and its children, and not the live server. */
void spare_memory_yield(void);

#endif
