/* backup.h - spec.backup and spec.restore in a database pod. Both commands run mha4rdb-backup. */
#ifndef MHA_KUBE_BACKUP_BACKUP_H
#define MHA_KUBE_BACKUP_BACKUP_H

/* mha4rdb-kube backup: waits until the repository is this cluster's, then runs the service until SIGTERM.
 * With --take-over it only makes this cluster the owner. */
int kube_backup_main(int argc, char **argv);

/* mha4rdb-kube restore DIRECTORY, which is missing or empty. The result has the source's accounts. The cause of
 * a failure is in the start note and the termination log. */
int kube_restore_main(int argc, char **argv);

#endif
