/* contract.h - what the operator and its pods agree on. A cluster keeps its programs when the operator is
 * upgraded, so all of this may be added to but never changed.
 *
 * They never connect to each other. Three JSON documents pass through the API server:
 *
 * The spec (KUBE_SPEC_FILE) is fixed for a pod's life. It has these fields of the resource's spec, as the API
 * server defaulted them: engine, raftConfig, settings, application, backup and, if the plan says so,
 * restore. defaultImage is there if the resource names no image, and hugePages if it requests any.
 * An arbiter's has only raftConfig.
 *
 * The plan (KUBE_PLAN_FILE, from the ConfigMap NAME-plan) changes while pods run:
 *   formation  1, and one more each time the user has the group formed again. A volume whose Raft state is
 *              of a lower one gives that state up, and keeps its database.
 *   formed     false: the pods form the group. true: an empty volume may only join it.
 *   size       the number of database pods, NAME-0 and so on; any number up to 7 while it is scaled
 *   arbiter    whether NAME-arbiter-0 exists
 *   restore    no volume has data, and NAME-0 is to restore the backup
 *   order      {verb: add|remove|replace|switchover|init, node, id, term}, for the leader of that term. `id`
 *              is the identity to admit; a switchover's `node` may be "".
 *   declared   {databases, accounts} of the spec, with each generated Secret as a passwordSecretName. Missing: the
 *              operator is an earlier one, and nothing is taken back.
 *   initSQL    the spec's, while the cluster is new. NAME-0 runs it once it has `due`: the other volumes are empty.
 *   passwords  {proof, setBy, onPrimary}, while a server lacks the passwords of the Secret with that proof. The pod
 *              `setBy` is to set them; `onPrimary`: the primary has them.
 *
 * Each pod writes its report (reporter/report.h) under its own name into the ConfigMap NAME-reports. */
#ifndef MHA_KUBE_CONTRACT_H
#define MHA_KUBE_CONTRACT_H

#include <jansson.h>
#include <stdbool.h>

#include "common/base/error.h"
#include "common/base/ip_address.h"
#include "common/base/site.h"

#define KUBE_GROUP "mha4rdb.io"
#define KUBE_CLUSTER_LABEL KUBE_GROUP "/cluster"
#define KUBE_FORMATION KUBE_GROUP "/formation" /* an annotation of slices and claims */
#define KUBE_EPOCH KUBE_GROUP "/epoch"         /* ... of slices */

#define KUBE_PODS_MAX 7
#define KUBE_ARBITER_SUFFIX "-arbiter-0"
#define KUBE_MEMBER_HOST "%s.%s-members.%s.svc" /* pod, cluster, namespace */
#define KUBE_NAME_BYTES 64
/* A slice has one family. NAME-primary and NAME-replicas have the members' own; the slices of a second family
 * have this after their names. */
#define KUBE_SECOND_SUFFIX "-2"

/* A container's programs share its CPU time, and busy sessions must not starve the agent of it. These give the
 * ratios that CPUWeight gives on a host. */
#define KUBE_SERVER_NICE 10
#define KUBE_BACKUP_NICE 17

/* Writable, as is /tmp. Only KUBE_DATA outlives the pod; the others outlive its container. */
#define KUBE_DATA "/data"
#define KUBE_RUN "/run/mha4rdb"
#define KUBE_ETC "/etc/mha4rdb"
#define KUBE_HOSTS_FILE "/etc/hosts" /* a mount point, so it is written in place */
#define KUBE_BACKUP_CLAIM "/backups"
#define KUBE_OBSERVE_SOCKET KUBE_RUN "/observe.sock"

/* Read-only. Secrets have mode 0440, and belong to root and the pod's group. */
#define KUBE_PROGRAMS "/mha4rdb"
#define KUBE_ACCOUNT "/var/run/secrets/kubernetes.io/serviceaccount"
#define KUBE_INPUT "/mha4rdb-input"
#define KUBE_SPEC_FILE KUBE_INPUT "/spec.json"
#define KUBE_PLAN_FILE KUBE_INPUT "/plan.json"
/* cluster.key; in database pods also db.password, replication.password, root.password and backup.key */
#define KUBE_SECRETS KUBE_INPUT "/secret"
#define KUBE_APPLICATION_PASSWORD KUBE_INPUT "/application/password"
#define KUBE_BACKUP_INPUT KUBE_INPUT "/backup"   /* for a bucket: AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY */
#define KUBE_RESTORE_INPUT KUBE_INPUT "/restore" /* the same, and backup.key */
#define KUBE_RESTORE_CLAIM "/restore"

/* What the agent cannot know. Each is a sentence for the user, which appears in the resource's conditions. */
enum kube_note {
    KUBE_NOTE_START,       /* why the agent or the server is not running: "restoring: 1.2 GB of 3.4 GB" */
    KUBE_NOTE_APPLICATION, /* why the application cannot log in; on the primary it makes Ready false */
    KUBE_NOTE_BACKUP,      /* why the backup service is not running */
    KUBE_NOTE_ORDER,       /* why the operator's order failed */
    KUBE_NOTE_SERVICE,     /* why the Services could not be updated */
    KUBE_NOTE_SETTINGS,    /* which of spec.settings are not in effect; it makes UpToDate false */
    KUBE_NOTE_SECRET,      /* why the values of NAME-mha4rdb are not in effect; so does this */
    KUBE_NOTES,
};

/* "" withdraws it. A change is logged. One process or thread writes each note. */
void kube_note_write(enum kube_note note, const char *text);
/* {"start": "...", ...} without the withdrawn ones; a new reference. */
json_t *kube_notes_read(void);

/* Tells the operator which of the application's passwords is in effect. It is keyed by the cluster's key, so
 * whoever can read the reports learns nothing. Both arguments are as the Secrets have them. */
#define KUBE_PROOF_BYTES 17
#define KUBE_PROOF_FILE \
    KUBE_RUN "/password.proof" /* of the last one that worked on this pod as the primary */
void kube_password_proof(const char *cluster_key, const char *password, char proof[KUBE_PROOF_BYTES]);

/* What process 1 has found on the volume, which is the report's `volume`. It exists once the volume is locked.
 *   formation  the highest of the plans that it has seen
 *   member     it has the Raft state of a formed group; found: it had that when the container started
 *   data       its database has been a member's
 *   owner      present if its Raft state is another pod's, as in a snapshot. The pod then waits for a new formation. */
#define KUBE_VOLUME_FILE KUBE_RUN "/volume.json"

/* The report's `declared`, which is {} without this file.
 *   digest   of the plan's `declared` that this pod has last applied, as the primary (declared/state.h)
 *   trouble  why some of that is not in effect
 *   initSQL  why that has failed, or cannot run */
#define KUBE_DECLARED_FILE KUBE_RUN "/declared.json"

/* The values of NAME-mha4rdb that can be rotated, as the Secret has them, up to a zero byte or that size. */
enum kube_secret_value {
    KUBE_CLUSTER_KEY,
    KUBE_REPLICATION_PASSWORD,
    KUBE_DB_PASSWORD,
    KUBE_ROOT_PASSWORD,
    KUBE_SECRET_VALUES,
};
#define KUBE_SECRET_BYTES 1024
extern const char *const kube_secret_names[KUBE_SECRET_VALUES];
void kube_secret_proof(char values[KUBE_SECRET_VALUES][KUBE_SECRET_BYTES], char proof[KUBE_PROOF_BYTES]);

/* The report's `secret`, which is {} until the pod has looked:
 *   proof      of its copy of the Secret
 *   passwords  whether its server has those, and it uses them; missing: that is not known yet
 *   oldKey     present while it has another key than that copy's */
#define KUBE_SECRET_FILE KUBE_RUN "/secret.json"
#define KUBE_PASSWORDS_SET "set"
#define KUBE_PASSWORDS_PENDING "pending"
/* The plan's `passwords`, from the reporter: the mounted plan can be a minute old. */
#define KUBE_PASSWORDS_FILE KUBE_RUN "/passwords.json"

/* The zone of this pod's node, which is its site; empty: it has none. The reporter writes it once in a pod's life,
 * as soon as it has found the pod in the members' slices. */
#define KUBE_ZONE_FILE KUBE_RUN "/zone"

/* Kubernetes' name for the family of that address: "IPv4" or "IPv6"; "" if it is no address. */
const char *kube_family_of(const char *address);

/* This pod. The strings are those of the environment: MHA4RDB_CLUSTER, _NAMESPACE, _POD, _POD_UID and _NODE. */
struct kube_pod {
    const char *cluster, *namespace, *name, *uid, *node;
    char address[IP_ADDRESS_TEXT_BYTES];        /* for the members, the servers and the first slices */
    char second_address[IP_ADDRESS_TEXT_BYTES]; /* only for clients of a second family; "": there is none */
    char site[SITE_NAME_BYTES];                 /* from KUBE_ZONE_FILE, and only in process 1; "": none */
    bool arbiter;
    unsigned ordinal;
    json_t *spec, *plan; /* as they were when read */
};

/* Pure. Takes the pod's addresses from MHA4RDB_POD_IPS, one for each of MHA4RDB_FAMILIES; both lists have commas.
 * Kubernetes orders a pod's addresses as its node's, which need not be the Services' order. An earlier operator
 * gives only MHA4RDB_POD_IP, and no `families` (NULL). ERR_INVALID: the pod lacks one. */
enum error_code kube_pod_choose_addresses(struct kube_pod *pod, const char *addresses, const char *families,
                                          struct error *err);

/* ERR_INVALID: this is not one of the operator's pods, or it lacks an address. Call kube_pod_free in either case. */
enum error_code kube_pod_read(struct kube_pod *out, struct error *err);
void kube_pod_free(struct kube_pod *pod);

#endif
