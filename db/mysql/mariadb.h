/* mariadb.h - shared by the files of the MariaDB adapter, beside sql.h: mariadb.c (the table, probing),
 * mariadb_words.c (names), mariadb_fence.c, mariadb_rule.c (commit rule), mariadb_replica.c, mariadb_own.c
 * and mariadb_scan.c (what was written on a replica), mariadb_number.c (its server_id), mariadb_resend_ack.c,
 * mariadb_health.c, mariadb_locks.c, mariadb_password.c, mariadb_check.c, mariadb_programs.c. */
#ifndef MHA_DB_MYSQL_MARIADB_H
#define MHA_DB_MYSQL_MARIADB_H

#include "db/mysql/sql.h"

/* The timeout of commits under `acks` = 0, where a replica that follows is waited for at most this long. */
#define RULE_NO_TIMEOUT_MS "1"

/* mariadb.c */
/* Writes the probe's row; a refusal, or a lock in its way, becomes the trouble of `probed`. */
enum error_code mariadb_write_probe(struct adapter *adapter, struct session *session,
                                    struct probe_result *probed, struct error *err);

/* mariadb_words.c */
extern const struct sql_status_names mariadb_status_names;

/* mariadb_replica.c */
adapter_operation mariadb_freeze;
adapter_operation mariadb_follow;
enum error_code mariadb_number_on(struct session *session, struct error *err);
enum error_code mariadb_executed(struct session *session, struct position *out, struct error *err);

/* mariadb_scan.c */

/* A statement as the log shows it: FLUSH, ANALYZE TABLE and the like. */
bool mariadb_changes_no_data(const char *statement);
/* Where the log ends; before the probe that it is for. */
enum error_code mariadb_log_place(struct session *session, struct mariadb_log_place *out, struct error *err);
/* The transactions of one server in one domain, after `before` and up to `last`; and what was found. */
struct mariadb_scan {
    struct position_item last;
    uint64_t before;

    bool changes;   /* one of them is more than such a statement, or was not found */
    uint64_t gap;   /* the first of them that another server's with a higher number follows; 0: none */
    uint64_t taken; /* the first of them that no other server's transaction follows; 0: none */
};
/* From `from` to the end of the file of `now`. ERR_REFUSED: that is purged, or too long. */
enum error_code mariadb_scan_log(struct session *session, const struct mariadb_log_place *from,
                                 const struct mariadb_log_place *now, struct mariadb_scan *scan,
                                 struct error *err);

/* mariadb_own.c */

/* Whether any server's transaction in the item's domain has reached its number. */
bool mariadb_has_number(const struct position *position, const struct position_item *item);
/* What is noted on this server so far, whatever a dump has made of the table. */
enum error_code mariadb_ask_unchanged(struct session *session, struct mariadb_unchanged *out,
                                      struct error *err);
/* The probe has no connection: the next one may be to other data, whose table is to be read. */
void mariadb_forget_unchanged(struct adapter *adapter);
/* After a probe: restores the table if a dump has replaced it. Fails only with ERR_IO. */
enum error_code mariadb_restore_unchanged(struct session *session, struct mariadb_own *own,
                                          struct error *err);
void mariadb_leave_out(const struct mariadb_unchanged *list, struct position *position);
/* Notes those of `unlogged` that `executed` has passed, and adds what is noted to a state. Fails only with ERR_IO. */
enum error_code mariadb_note_unlogged(struct session *session, struct mariadb_own *own,
                                      const struct position *unlogged, const struct position *executed,
                                      struct error *err);
void mariadb_add_unlogged(const struct mariadb_unchanged *list, struct position *state);
/* What one probe has shown. */
struct mariadb_own_probe {
    bool closed;
    uint32_t server_id;
    struct mariadb_log_place place;
    const struct position *applied; /* gtid_slave_pos */
    const struct replica_status *replica;
};
/* Reads in the log what is new there of a closed server's own, and takes out of `executed` what changed no
 * data. ERR_TIMEOUT: the table is locked, and has not been read yet. */
enum error_code mariadb_sort_own(struct session *session, struct mariadb_own *own,
                                 const struct mariadb_own_probe *probe, struct position *executed,
                                 struct error *err);
/* The applier has stopped at a number that such a transaction has taken. */
bool mariadb_may_pass(const struct replica_status *status, const struct mariadb_unchanged *unchanged,
                      const struct position *executed, const struct position *applied);
/* It goes on behind that. */
enum error_code mariadb_pass(struct adapter *adapter, struct session *session, bool receiver_runs,
                             struct error *err);

/* mariadb_fence.c */
enum error_code mariadb_read_only(struct adapter *adapter, struct session *session, uint64_t deadline_us,
                                  struct error *err);
enum error_code mariadb_writable(struct session *session, struct error *err);
enum error_code mariadb_fence(struct adapter *adapter, uint64_t deadline_us, struct error *err);

/* mariadb_locks.c */
enum error_code mariadb_try_locks(struct session *session, bool closed, const char **lock, struct error *err);

/* mariadb_health.c */
enum error_code mariadb_ask_log(struct adapter *adapter, enum log_answer *answer, struct error *err);
enum error_code mariadb_housekeeping(struct adapter *adapter, struct error *err);
enum error_code mariadb_write_closed(struct adapter *adapter, struct error *err);
enum error_code mariadb_diagnose(struct adapter *adapter, struct diagnosis *out, struct error *err);
enum error_code mariadb_expel(struct adapter *adapter, char *who, size_t size, struct error *err);

/* mariadb_number.c */
#define MARIADB_SERVER_ID_MAX 131071u
/* server_id as it is configured, whatever the server goes by now. */
uint32_t mariadb_own_number(uint32_t server_id);
/* Between two runs of the receiver: the number of one that stands by, or its own again. ERR_REFUSED: its own
 * is larger than MARIADB_SERVER_ID_MAX. */
enum error_code mariadb_take_number(struct session *session, bool standing_by, struct error *err);
/* Its own number again, once nothing is received any more and before anything is written: a promotion that is
 * refused earlier leaves it as it was. */
enum error_code mariadb_leave_replication(struct session *session, struct error *err);

/* mariadb_password.c */
/* The argument of STATEMENT_PASSWORD_MASKED on this session; "": the password is to be sent as it is. */
enum error_code mariadb_mask_password(struct session *session, const char *password, char *masked,
                                      size_t size, struct error *err);

/* mariadb_resend_ack.c */
enum error_code mariadb_resend_ack(struct adapter *adapter, struct error *err);

/* mariadb_rule.c */
/* No replica can connect, and maybe no client: a dump thread that was killed does not end. Setting the rule 0,
 * though it is in force, ends that. */
enum error_code mariadb_senders_stuck(struct session *session, bool *out, struct error *err);
/* For the probe, while semi-sync reads as off: if the statement that switches it off hangs, whoever sent it, the
 * dump threads are ended, which lets it finish. No commit waits then, and the replicas connect again. */
enum error_code mariadb_wake_ack_receiver(struct session *session, struct error *err);
/* For the probe: ends the old dump thread of a replica that has connected again, if that cannot end by itself. */
enum error_code mariadb_end_replaced_senders(const struct adapter *adapter, struct session *session,
                                             struct error *err);
enum error_code mariadb_rule(struct session *session, unsigned acks, struct error *err);
/* For an acknowledgement, or it cannot be seen. */
bool mariadb_commits_wait(struct session *session);

/* mariadb_programs.c */
/* The first program of mariadb-donate and mariadb-receive that is in none of `folders` ("/a:/b"); NULL: none
 * is missing. */
const char *mariadb_missing_program(const char *folders);
enum error_code mariadb_check_programs(struct session *session, struct findings *out, struct error *err);

/* mariadb_check.c */
extern const struct sql_check mariadb_check;
enum error_code mariadb_check_boot(struct session *session, bool booted_writable, struct findings *out,
                                   struct error *err);
enum error_code mariadb_check_folder(struct session *session, struct findings *out, struct error *err);

#endif
