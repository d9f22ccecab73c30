/* joining.h - the state of one `mhactl join`, and its stages. A stage that fails has printed why. */
#ifndef MHA_CLIENT_CTL_JOINING_H
#define MHA_CLIENT_CTL_JOINING_H

#include "client/ctl/join_exchange.h"
#include "client/ctl/verbs.h"
#include "client/setup/from_backup.h"
#include "client/setup/setup.h"
#include "client/setup/tls/tls.h"

#define JOIN_POLL_US 200000
#define JOIN_UNCHANGED "This host is already a member: nothing was changed.\n"
/* The steps that the cluster takes, for changes.h. */
#define JOIN_NOTE_ENTER "become a member"
#define JOIN_NOTE_COPY "copy the primary's data"
#define JOIN_NOTE_TAKE_OVER "take the place of %s"

struct joining {
    struct ctl *ctl;
    const char *host, *node, *address, *server;
    struct option_values interfaces;
    char code[2 * INVITATION_TEXT_BYTES]; /* as it was typed; "": none */
    bool arbiter, dry_run, no_vip;
    bool is_member; /* already, and it has no valid code: of `spec` only the names are known */
    bool runs_garbd;
    bool keep_settings, gives_configuration, gives_services, uses_jobs;
    char backups[512];             /* the repository; "": the cluster has none */
    Mha__JoinReply *configuration; /* NULL: none */
    Mha__JoinReply *services;      /* the offers, or why there are none; NULL: not asked for */
    struct join_listener listener;
    struct backup_source source;
    struct tls_options tls;
    struct setup_host here;
    struct setup_spec spec;
    char own_address[SETUP_ADDRESS_BYTES];
    char replaces[SETUP_NAME_BYTES]; /* "": nobody */
};

/* ---- the code, and doing without one (join_again.c) ---- */

/* From --code, which is overwritten, or --code-file. ERR_INVALID. */
enum error_code join_take_code(struct joining *joining, const struct command_line *line, struct error *err);
/* Sets and returns `is_member`: whether this host is in one cluster with the host that it is to ask. */
bool join_find_membership(struct joining *joining);
/* At the end of a dry run: notes what the cluster would do, and says so if nothing at all would change. */
void join_foresee(const struct joining *joining);

/* ---- the site and its virtual IPs (join_site.c); ERR_INVALID, ERR_REFUSED ---- */

/* Puts what the command line says into spec.site and spec.vips. */
enum error_code join_read_site(struct joining *joining, const struct command_line *line, struct error *err);
/* Completes both from the settings, and prints what the operator should know of the site. */
enum error_code join_take_site(struct joining *joining, const Mha__JoinReply *reply, struct error *err);
/* Once the cluster's name is known: a repeated join changes neither. */
enum error_code join_compare_site(struct joining *joining, struct error *err);

/* ---- requests to the inviting agent (join_requests.c) ---- */

/* Prints the error, and returns its exit status. */
enum ctl_exit join_fail(const struct joining *joining, const struct error *err);
/* Fills in `spec`, `replaces`, `gives_configuration`, `uses_jobs` and `backups`; or only sets `is_member`. */
enum ctl_exit join_get_settings(struct joining *joining);
/* Sets spec.configuration to the primary's settings and access rules, unless this server keeps its own. It
 * points into `configuration`, which the caller frees. */
enum ctl_exit join_get_configuration(struct joining *joining);
/* Sets `services`, which the caller frees. Early, since a copy of the data may outlast the code. */
enum ctl_exit join_get_services(struct joining *joining);
/* Has this host admitted as a member. */
enum ctl_exit join_enter(const struct joining *joining);
/* Has it take the place of the member that it replaces. */
enum ctl_exit join_take_over(const struct joining *joining);
/* Keeps the code valid. */
void join_remind(const struct joining *joining);

/* ---- services (join_services.c) ---- */

/* Before anything is changed: sets spec.gate_is_offered, and refuses if a host that needs the gate could not run it. */
enum ctl_exit join_choose_gate(struct joining *joining);
/* Twice: once the host is set up, and once it is a member. What it cannot bring is printed, and is no failure,
 * except for the gate of a host without a virtual IP. */
enum ctl_exit join_bring_services(const struct joining *joining, bool is_member);
/* Whether the inviting host has told this run that it has that service. */
bool join_knows_of_service(const struct joining *joining, const char *name);

/* ---- what an interrupted join has still to do, which a run without a valid code is not told (join_note.c) ---- */

/* Once the host is set up. `replaces` "": nobody. */
enum error_code join_note_write(const struct joining *joining, const char *replaces, struct error *err);
bool join_note_has_service(const struct joining *joining, const char *name);
/* The member that this host was to replace, if that is still one; or else "". */
void join_note_find_predecessor(const struct joining *joining, char name[SETUP_NAME_BYTES]);
/* Refuses while there is such a member, and otherwise deletes the note. */
enum ctl_exit join_note_close(const struct joining *joining);

/* ---- waiting (join_wait.c) ---- */

/* After join_enter: waits until the host is ready, and prints the result. */
enum ctl_exit join_become_member(const struct joining *joining);

#endif
