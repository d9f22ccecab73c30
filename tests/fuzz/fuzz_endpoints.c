/* The list of endpoints that an application gives libmha4rdb. fuzz: runs=30000 max_len=600
 *
 * Without a key a host is parsed but never resolved, so only sockets are accepted. */
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>

#include "client/lib/endpoint.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup((const char *)data, size);
    struct endpoints endpoints;
    struct why why = {0};
    int code;

    FUZZ_CHECK(text, "there is memory");
    code = endpoints_read(text, NULL, &endpoints, &why);
    FUZZ_CHECK(code == 0 || (code == MHA4RDB_EINVAL && why.text[0]), "a refusal says why");
    FUZZ_CHECK(endpoints.count <= ENDPOINTS_MAX, "the list is bounded");
    for (unsigned i = 0; code == 0 && i < endpoints.count; i++) {
        const struct sockaddr_un *address = (const void *)&endpoints.items[i].address;

        FUZZ_CHECK(address->sun_path[0] == '/' && strcmp(address->sun_path, endpoints.items[i].name) == 0,
                   "a socket's path is absolute and whole");
    }
    endpoints_clear(&endpoints);
    free(text);
    return 0;
}
