#include "gate/memory.h"

#include <link.h>
#include <malloc.h>
#include <openssl/crypto.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

static size_t tls_bytes;

static size_t size_of(void *block)
{
    return block ? malloc_usable_size(block) + sizeof(size_t) : 0;
}

static void tls_free(void *block, const char *file, int line)
{
    (void)file;
    (void)line;
    tls_bytes -= size_of(block);
    free(block);
}

static void *tls_realloc(void *block, size_t size, const char *file, int line)
{
    size_t before = size_of(block);

    if (size == 0) {
        tls_free(block, file, line);
        return NULL;
    }
    block = realloc(block, size);
    if (block)
        tls_bytes += size_of(block) - before;
    return block;
}

static void *tls_malloc(size_t size, const char *file, int line)
{
    return tls_realloc(NULL, size, file, line);
}

/* Segments that are never written come back from their files when they are used. The program's own are left
 * alone: little of them is for the start only, and a debugger's breakpoints would be lost. */
static int give_back(struct dl_phdr_info *object, size_t size, void *context)
{
    uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE);

    (void)size;
    (void)context;
    for (unsigned i = 0; object->dlpi_name[0] && i < object->dlpi_phnum; i++) {
        const ElfW(Phdr) *segment = &object->dlpi_phdr[i];
        uintptr_t begin = (object->dlpi_addr + segment->p_vaddr + page - 1) / page * page;
        uintptr_t end = (object->dlpi_addr + segment->p_vaddr + segment->p_filesz) / page * page;

        if (segment->p_type == PT_LOAD && !(segment->p_flags & PF_W) && begin < end)
            (void)madvise((void *)begin, end - begin, MADV_DONTNEED);
    }
    return 0;
}

void memory_give_back(void)
{
    dl_iterate_phdr(give_back, NULL);
}

void memory_prepare(void)
{
    CRYPTO_set_mem_functions(tls_malloc, tls_realloc, tls_free);
    memory_give_back();
}

size_t memory_of_tls(void)
{
    return tls_bytes;
}
