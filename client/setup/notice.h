/* notice.h - what a plan changes for applications, announced before any step runs. */
#ifndef MHA_CLIENT_SETUP_NOTICE_H
#define MHA_CLIENT_SETUP_NOTICE_H

#include "client/setup/plan.h"
#include "client/setup/server.h"

/* One item, in whole sentences. A STEP_RESTART of a running server needs none: its `why` is announced, from
 * the first ": " on. */
void plan_notice(struct setup_plan *plan, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Adds the items for MariaDB or MySQL, by comparing `options`, the file it will get, with what it has now.
 * A stopped server gets every item that could apply. Pure. */
void notice_options(struct setup_plan *plan, const char *options, const struct server_facts *facts);
/* false: there is nothing to announce, and nothing was printed. */
bool notice_print(const struct setup_plan *plan, FILE *out);
/* For a database host that has inherited a list of poolers from `inviter`: their password does not come along. */
void notice_print_poolers(const struct setup_spec *spec, const char *inviter, FILE *out);

#endif
