/* memory.h - counts the memory that OpenSSL holds. */
#ifndef MHA_GATE_MEMORY_H
#define MHA_GATE_MEMORY_H

#include <stddef.h>

/* Before any use of OpenSSL. */
void memory_prepare(void);
/* What OpenSSL has allocated and not freed. The difference across a call is what that call has kept. */
size_t memory_of_tls(void);

#endif
