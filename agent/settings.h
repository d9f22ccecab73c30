/* settings.h - agent.conf, read whole before anything is touched; mha4rdb.conf(5) documents every key. */
#ifndef MHA_AGENT_SETTINGS_H
#define MHA_AGENT_SETTINGS_H

#include "agent/cluster/policy.h"
#include "agent/vip/vip.h"
#include "common/base/log.h"
#include "common/group/settings.h"
#include "db/rebuild_settings.h"
#include "db/settings.h"

/* The limit on data nodes, in agent.conf and in the group. */
#define AGENT_DATA_NODES_MAX 7

struct agent_settings {
    struct group_settings group;
    struct trace_settings trace;
    char data_dir[GROUP_PATH_BYTES];
    char control_socket[GROUP_PATH_BYTES];
    char operate_socket[GROUP_PATH_BYTES]; /* "": none, as with the next two */
    char observe_socket[GROUP_PATH_BYTES];
    char remote_socket[GROUP_PATH_BYTES];
    char hooks_socket[GROUP_PATH_BYTES]; /* of mha4rdb-hooks; "": nobody is asked */
    bool remote_admin;
    char listen[GROUP_ADDRESS_BYTES]; /* default: the own address in nodes */
    enum log_level log_level;
    char vip_address[VIP_ADDRESS_BYTES]; /* "": no virtual IP */
    struct vip_settings vips;            /* the other addresses */
    char vip_socket[GROUP_PATH_BYTES];
    char vip_change_socket[GROUP_PATH_BYTES];
    struct db_settings database;
    unsigned switchover_timeout_ms;
    bool durability_available;
    unsigned lag_most_ms;
    bool rejoin_auto;
    struct rebuild_settings rebuild;
    unsigned pause_length_ms;
    unsigned takeover_most_ms; /* cluster/brake.h; 0: no bound */
    /* What is no reason not to start, "file:line: problem; remedy"; "": nothing */
    char trouble[ERROR_TEXT_BYTES];
};

/* Reading, -T, `mhactl check`, `join` and `mhactl config` all go by this table. The limits of a
 * dynamic setting also decide which entries of the log are valid: changing them needs a feature level. */
extern const struct setting agent_setting_rows[];

/* MariaDB's copies are made by the packaged scripts, mariadb-donate and mariadb-receive: named, or by all
 * appearances behind `mha4rdb-rebuild connect`. What other commands need is not known here, nor where one
 * searches that sets a PATH. */
bool agent_settings_copies(const struct agent_settings *settings);

/* ERR_INVALID or ERR_IO with "file:line: problem; remedy". */
enum error_code agent_settings_read(const char *path, struct agent_settings *out, struct error *err);

#endif
