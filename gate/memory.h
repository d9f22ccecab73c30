/* memory.h - the memory of the gate's process: what only its start needed, and what OpenSSL holds. */
#ifndef MHA_GATE_MEMORY_H
#define MHA_GATE_MEMORY_H

#include <stddef.h>

/* Before any use of OpenSSL. */
void memory_prepare(void);
/* Unmaps the libraries' pages; those that are still needed come back by themselves. For the borders of work
 * that is done once: relocations and the reading of settings and certificates touch 1.5 MB that answering
 * does not. The next answer takes a millisecond or two longer. */
void memory_give_back(void);
/* What OpenSSL has allocated and not freed. The difference across a call is what that call has kept. */
size_t memory_of_tls(void);

#endif
