/* held.h - the cluster's key and the passwords that a pod runs with.
 *
 * They are its own copies, in KUBE_ETC. The kubelets update the mounted Secret at different times, and whatever it
 * says, so a value is taken over only when the cluster is ready for it (follow_secret.c). A new pod has nothing
 * else to go by: it takes the Secret's, and its server is given them as it starts. */
#ifndef MHA_KUBE_POD_HELD_H
#define MHA_KUBE_POD_HELD_H

#include "common/net/keyring.h"
#include "kube/pod/configure.h"

/* The values in one folder. An arbiter has only the key. */
struct pod_secret {
    char texts[KUBE_SECRET_VALUES][KUBE_SECRET_BYTES]; /* as the Secret has them */
    uint8_t key[NET_KEY_BYTES];
    struct pod_passwords passwords;
};

/* From KUBE_SECRETS or KUBE_ETC. ERR_INVALID: a value cannot be used, but `texts` and the proof are there. ERR_IO. */
enum error_code held_read(const struct kube_pod *pod, const char *folder, struct pod_secret *out,
                          struct error *err);
/* Takes the Secret's values, unless an earlier container of this pod holds some. */
enum error_code held_prepare(const struct kube_pod *pod, struct error *err);
/* Takes over the passwords of `from` up to `last`, which is KUBE_REPLICATION_PASSWORD or KUBE_ROOT_PASSWORD. */
enum error_code held_take_passwords(const struct kube_pod *pod, const struct pod_secret *from,
                                    enum kube_secret_value last, struct error *err);

#endif
