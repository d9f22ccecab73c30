#include "gate/memory.h"

#include <malloc.h>
#include <openssl/crypto.h>
#include <stdlib.h>

#include "common/base/memory.h"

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

void memory_prepare(void)
{
    CRYPTO_set_mem_functions(tls_malloc, tls_realloc, tls_free);
    memory_release_startup();
}

size_t memory_of_tls(void)
{
    return tls_bytes;
}
