/* volume.h - the pod's files. Only the holder of the volume's lock may change them. */
#ifndef MHA_KUBE_POD_VOLUME_H
#define MHA_KUBE_POD_VOLUME_H

#include "kube/pod/configure.h"

/* Replaces the file whole, with mode 0600. */
enum error_code volume_write(const char *path, const char *text, struct error *err);
/* The same, unless it is up to date. Frees `text`. `changed` may be NULL. */
enum error_code volume_update(const char *path, struct text *text, bool *changed, struct error *err);
enum error_code volume_read_sample(const char *name, char *out, size_t size, struct error *err);
/* Logs why the container ends, and leaves that for the operator. Returns the exit status. */
int volume_report_fatal(const char *text);

/* Whether the Raft state belongs to a formed group. */
bool volume_is_member(const struct kube_pod *pod);
/* Whether it has ever been a member's, so that its database may be the only copy. */
bool volume_has_data(const struct kube_pod *pod);
/* The other pod whose Raft state this is, as after a snapshot was restored to another claim. false: none. */
bool volume_find_owner(const struct kube_pod *pod, char owner[KUBE_NAME_BYTES]);
/* Writes KUBE_VOLUME_FILE, unless it is up to date. `owner` may be "". */
enum error_code volume_describe(const struct kube_pod *pod, bool found_member, const char *owner,
                                struct error *err);
/* ERR_REFUSED: another user than the pod's owns that file. */
enum error_code volume_check_user(const char *path, struct error *err);
/* Writes agent.conf or arbiter.conf, unless it is up to date. `changed` may be NULL. */
enum error_code volume_configure_member(const struct kube_pod *pod, bool *changed, struct error *err);
/* Discards the Raft state if the plan's formation is later than the volume's. */
enum error_code volume_follow_formation(const struct kube_pod *pod, struct error *err);

/* ---- shell.c ---- */

/* Lets `kubectl exec POD -- mysql` log in, with the application's current password. A failure is only logged. */
void volume_configure_shell(const struct kube_pod *pod);

/* ---- database.c ---- */

/* Makes POD_SERVER_DATA fit to start, by initialising or restoring it if there is none. ERR_REFUSED: it is
 * another server's, or a program failed. An empty text: the restore has reported its own failure. */
enum error_code volume_prepare_database(const struct kube_pod *pod, const struct pod_server *server,
                                        struct error *err);

#endif
