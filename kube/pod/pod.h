/* pod.h - process 1 of a pod, and the commands that go with it. They do what systemd and `mhactl setup` do on
 * a host. Each takes its own name as argv[0], and returns the exit status. */
#ifndef MHA_KUBE_POD_POD_H
#define MHA_KUBE_POD_POD_H

#include "kube/contract.h"

#define POD_SELF KUBE_PROGRAMS "/bin/mha4rdb-kube"
#define POD_SERVER_DATA KUBE_DATA "/server" /* exists only once it is complete */
#define POD_AGENT_DATA KUBE_DATA "/agent"
#define POD_ARBITER_DATA KUBE_DATA "/arbiter"
#define POD_MYSQL_OPTIONS KUBE_ETC "/my.cnf"
#define POD_KEY KUBE_ETC "/cluster.key" /* the passwords are beside it: held.h */
#define POD_INIT_FILE KUBE_ETC "/init.sql"
#define POD_ROOT_LOGIN KUBE_ETC "/root.cnf" /* for MySQL's and MariaDB's clients */
#define POD_PLUGINS KUBE_ETC "/plugin"
#define POD_MYSQL_SOCKET KUBE_RUN "/mysqld.sock"
#define POD_COPY_USER "mha4rdb-copy" /* mariadb-backup's account; POD_MYSQL_OPTIONS has its password */
/* Runs the script that follows. That account may not ask for mariadb-donate's checkpoint. */
#define POD_COPY_ENV \
    "env MYSQL_HOME=" KUBE_ETC " MHA4RDB_CHECKPOINT_LOGIN=--defaults-file=" POD_ROOT_LOGIN " "
#define POD_TERMINATION_LOG "/dev/termination-log"

/* Locks the volume, runs `prepare`, and keeps the reporter, the agent or arbiter, the gate and the backup
 * service running. They all get the environment of engine_set_environment. On SIGTERM the backup service
 * archives once more while the pod still serves. Then the agent hands over, the server stops, and the reporter goes last. */
int pod_main(void);
/* Checks the image and the volume, writes the configuration, and initialises or restores an empty volume. */
int prepare_main(int argc, char **argv);
/* start | follow | stop | kill: the commands of agent.conf. Each returns when it is done. */
int server_main(int argc, char **argv);
/* check | ensure: succeeds if the application can log in over the network. If it cannot by the socket either,
 * `ensure` sets its password, or creates a missing account with its database. The reason for a failure is printed. */
int application_main(int argc, char **argv);
/* Follows edits of the Secret NAME-mha4rdb, for as long as the pod runs. */
int secret_main(void);
/* [ARGUMENT...]: becomes the server's client, as its superuser. */
int sql_main(int argc, char **argv);
/* [ARGUMENT...]: becomes the server's dump tool, which prints the application's database as SQL. */
int dump_main(int argc, char **argv);
/* Ends the sessions of clients on the network, unless the server is writable. */
int disconnect_main(void);
/* FOLDER [--rclone]: copies KUBE_PROGRAMS there, and adds the pod's `hosts`, `passwd` and `mysql`. */
int install_main(int argc, char **argv);

/* Why the server last ended by itself. `server` writes it, and `pod` removes it once the server is up. */
#define POD_SERVER_FAILURE KUBE_RUN "/server.failure"
/* Exists from a volume's initialisation, or the account's recreation, until the application has logged in. */
#define POD_APPLICATION_PENDING KUBE_DATA "/application.pending"

#endif
