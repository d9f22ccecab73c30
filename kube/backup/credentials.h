/* credentials.h - what a bucket is entered with: the Secret's keys, or with useServiceAccount the cloud role that
 * EKS's webhook has given the pod. Nothing else is ever asked, so a missing role cannot become the node's.
 *
 * With IRSA, rclone exchanges the pod's token itself. The keys of Pod Identity are fetched here, because Debian 12's
 * rclone can neither read that token nor ask that address. */
#ifndef MHA_KUBE_BACKUP_CREDENTIALS_H
#define MHA_KUBE_BACKUP_CREDENTIALS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/base/error.h"

#define BUCKET_KEY_ID "AWS_ACCESS_KEY_ID"
#define BUCKET_KEY "AWS_SECRET_ACCESS_KEY"

struct credentials {
    bool by_token; /* IRSA: there are no keys */
    char key_id[512], key[512], session[8192];
    const char *region; /* the pod's; NULL: unknown */
    uint64_t again_us;  /* until then the last answer holds */
    struct error answer;
};

/* Cheap enough for every second; it blocks for up to 5 s when it fetches. `section` is spec.backup or spec.restore,
 * and `input` the folder with its Secret. ERR_INVALID: the pod has no role. ERR_IO: it got no keys. */
enum error_code credentials_update(struct credentials *credentials, const json_t *section, const char *input,
                                   struct error *err);

#endif
