#include "common/net/refusals.h"

#include <string.h>

#include "common/base/clock.h"
#include "common/base/digest.h"
#include "common/base/log.h"

#define MINUTE_US MS_TO_US(60000)

void refusals_log(struct refusals *refusals, uint64_t now_us, const char *address, const char *reason)
{
    const char *port = strrchr(address, ':');
    size_t host_bytes = port ? (size_t)(port - address) : strlen(address);
    /* A collision costs one log line. */
    uint64_t key = digest_bytes(digest_bytes(DIGEST_BEGIN, address, host_bytes), reason, strlen(reason)) | 1;
    unsigned oldest = 0;

    for (unsigned i = 0; i < REFUSALS_KEPT; i++) {
        if (refusals->kept[i].key == key) {
            if (now_us - refusals->kept[i].logged_us < MINUTE_US)
                return;
            oldest = i;
            break;
        }
        if (refusals->kept[i].logged_us < refusals->kept[oldest].logged_us)
            oldest = i;
    }
    if (refusals->minute_us == 0 || now_us - refusals->minute_us >= MINUTE_US) {
        refusals->minute_us = now_us;
        refusals->logged = 0;
    }
    if (refusals->logged > REFUSALS_PER_MINUTE)
        return;
    refusals->kept[oldest].key = key;
    refusals->kept[oldest].logged_us = now_us;
    if (refusals->logged++ == REFUSALS_PER_MINUTE)
        log_warning("too many refused connections to log; no more are logged this minute");
    else
        log_warning("connection with %s refused: %s", address, reason);
}
